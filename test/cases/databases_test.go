package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The budgets of these databases allow no eviction, and nobody edits one (N-510 to N-515).
func TestDatabasesMoveInWindow(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	c := startCluster(t, false, withGentleDrains, func(o *kit.Options) { o.Lab.PodDeleteDelay = time.Second })
	c.ExpectNoDeniedReads(t)
	for name, play := range map[string]struct {
		tier tier.Tier
		run  func(*pool)
	}{
		"databases":        {tier.Long, imageReachesDatabases},
		"databases-token":  {tier.CI, tokenMayDeleteOnlyDatabases},
		"databases-grace":  {tier.Long, databaseGetsItsGracePeriod},
		"databases-claim":  {tier.CI, deletedClaimKeepsItsPod},
		"databases-backup": {tier.Long, databaseMovesAfterItsBackup},
	} {
		t.Run(name, func(t *testing.T) {
			tier.Declare(t, play.tier)
			t.Parallel()
			play.run(c.newPool(t, name))
		})
	}
}

// chartDatabase has one replica, a volume and minAvailable: 1.
func (p *pool) chartDatabase(name string, change func(*corev1.PodTemplateSpec)) []client.Object {
	db := p.workload(name, 1)
	db.Change = change
	return append(db.Volume(0, kit.ZoneB), db.ClosedBudget(), db.StatefulSet())
}

// deploymentDatabase is the same as a Deployment.
func (p *pool) deploymentDatabase(name string) []client.Object {
	db := p.workload(name, 1)
	db.Change = func(t *corev1.PodTemplateSpec) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + name + "-0"}
		t.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
	}
	return append(db.Volume(0, kit.ZoneB), db.ClosedBudget(), db.Deployment())
}

func (p *pool) deployWithGrace(grace time.Duration, objects ...client.Object) {
	np := kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small"), kit.Require(corev1.LabelTopologyZone, kit.ZoneB))
	np.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: grace}
	p.Apply(p.t, kit.Namespace(p.name))
	p.Apply(p.t, append(objects, np)...)
}

// governLater follows the README, with a window that is closed now.
func (p *pool) governLater() *kit.User {
	u := p.User(p.t)
	u.InitWithWindow(p.name, "daily 02:00-06:00")
	u.ApplyPolicy()
	p.setWindow(2*time.Hour, 6*time.Hour)
	return u
}

func imageReachesDatabases(p *pool) {
	p.deployWithGrace(24*time.Hour, slices.Concat(p.chartDatabase("mail", nil), p.chartDatabase("wiki", nil), p.deploymentDatabase("cache"))...)
	operator := p.startPostgres(map[string]int{"notes": 1, "orders": 3})
	p.awaitPods(7)
	u := p.governLater()
	p.await("an all-clear", func() bool {
		return strings.Contains(u.Run("bin/tasuki status "+p.name, kit.NeedsPerson, kit.PersonNeeded), "Drains can interrupt none")
	})
	u.Run("bin/tasuki plan --fail-on-gaps " + p.name)

	// Karpenter replaces the nodes of the standbys at once.
	p.drift("")
	p.await("the end of all nodes that are not kept", func() bool { return len(p.oldClaims()) == p.countNodes(isKeptFor("window")) })
	p.awaitPods(7)
	lone := map[string]int{"mail": 1, "wiki": 1, "cache": 1, "notes": 1}
	p.expectFewest(lone)
	if n := operator.switchovers.Load(); n > 0 {
		p.t.Errorf("%d switchovers before the window", n)
	}

	p.setWindow(time.Minute, 4*time.Hour)
	p.awaitReplacement()
	p.awaitPods(7)
	if n := operator.switchovers.Load(); n != 1 || operator.failovers.Load() > 0 {
		p.t.Errorf("%d switchovers and %d failovers, want one switchover", n, operator.failovers.Load())
	}
	p.expectOneAtATime("mail", "wiki", "cache", "notes")
	for name := range lone {
		p.await("the record of the gap of "+name, func() bool { return strings.Contains(u.Run("bin/tasuki history "+p.name), p.name+"/"+name) })
		const fields = " -o custom-columns=:involvedObject.name,:message --field-selector reason=BudgetOverridden"
		if events := u.Run("kubectl get events -n " + p.name + fields); !strings.Contains(events, "\n"+name+" ") || !strings.Contains(events, "RotationPolicy "+p.name) {
			p.t.Errorf("no Event on the owner of %s names the policy:\n%s", name, events)
		}
	}
}

// expectOneAtATime checks that each workload has had one gap, and none together with another.
func (p *pool) expectOneAtATime(names ...string) {
	var all []kit.Gap
	for _, name := range names {
		gaps := p.app(name).Gaps(p.changed)
		if len(gaps) != 1 {
			p.t.Errorf("%s had the gaps %v, want one", name, gaps)
		}
		all = append(all, gaps...)
	}
	slices.SortFunc(all, func(a, b kit.Gap) int { return a.From.Compare(b.From) })
	for i := 1; i < len(all); i++ {
		if all[i].From.Sub(all[i-1].From) < all[i-1].Length {
			p.t.Errorf("two databases were down together: %v", all)
		}
	}
}

// The pod needs longer to stop than the node's terminationGracePeriod.
func databaseGetsItsGracePeriod(p *pool) {
	const stop = 70 * time.Second
	p.deployWithGrace(30*time.Second, p.chartDatabase("mail", func(t *corev1.PodTemplateSpec) {
		t.Annotations[lab.StopAnnotation], t.Spec.TerminationGracePeriodSeconds = fmt.Sprint(stop.Seconds()), new(int64(90))
	})...)
	p.awaitPods(1)
	old, u := p.podOf("mail"), p.govern()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.await("the deletion", func() bool { return p.firstDeleted(&old) != nil })
	time.Sleep(stop - 10*time.Second)
	var now corev1.Pod
	kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(&old), &now))
	if now.UID != old.UID || *now.DeletionGracePeriodSeconds != 90 || p.oldClaims()[0].DeletionTimestamp != nil {
		p.t.Error("the pod has not got its 90 seconds, or its node is being deleted")
	}
	p.awaitReplacement()
}

func tokenMayDeleteOnlyDatabases(p *pool) {
	config, err := p.Lab.AdminConfig()
	kit.Must(p.t, err)
	config.Impersonate.UserName = lab.ControllerUser
	controller, err := client.New(config, client.Options{})
	kit.Must(p.t, err)
	set := p.workload("members", 2)
	p.deploy(7, slices.Concat(
		p.chartDatabase("mail", nil), p.deploymentDatabase("cache"), set.Volume(0, kit.ZoneB), set.Volume(1, kit.ZoneB),
		p.chartDatabase("protected", func(t *corev1.PodTemplateSpec) { t.Annotations[record.AnnotationDoNotDisrupt] = "true" }),
		p.chartDatabase("exempt", func(t *corev1.PodTemplateSpec) { t.Labels[pods.LabelMoveInWindow] = "false" }),
		[]client.Object{set.StatefulSet(), p.workload("web", 1).Deployment()},
	)...)
	p.AwaitPolicies(p.t)
	try := func(pod corev1.Pod, options ...client.DeleteOption) error {
		return controller.Delete(p.t.Context(), &pod, append(options, client.DryRunAll)...)
	}
	byUID := func(pod corev1.Pod) client.DeleteOption { return client.Preconditions{UID: &pod.UID} }
	mail := p.podOf("mail")
	refused := map[string]error{
		"without a UID":               try(mail),
		"with a shorter grace period": try(mail, byUID(mail), client.GracePeriodSeconds(1)),
		"at once":                     try(mail, byUID(mail), client.GracePeriodSeconds(0)),
	}
	for _, pod := range p.pods() {
		err := try(pod, byUID(pod))
		if slices.Contains([]string{"mail", "cache"}, pod.Labels["app"]) || pod.Name == "members-0" {
			kit.Must(p.t, err)
		} else {
			refused[pod.Name] = err
		}
	}
	for what, err := range refused {
		if !strings.Contains(fmt.Sprint(err), "tasuki-databases-only") {
			p.t.Errorf("%s: %v", what, err)
		}
	}
}
