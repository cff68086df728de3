package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

func withGentleDrains(o *kit.Options) { o.Values = append(o.Values, kit.GentleDrains) }

var gentleClusters = share(withGentleDrains)

// No pool drifts in these clusters, because their cases count launches. For a drifted node, Karpenter also launches nodes for the pending pods
// of all other pools. If its provisioner does so at the same moment, these pools get two.
var clustersWithoutDrift = share(withGentleDrains)

// Other programs drain the nodes of these cases (N-330).
func TestGentleDrains(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	scenarios{
		"kubectl-drain":       inCI(kubectlDrains),
		"ansible-drain":       long(ansibleRepeatsItsTask),
		"ansible-once":        long(ansibleAsksOnce),
		"deleted-nodeclaim":   inCI(nodeClaimIsDeleted),
		"deleted-nodepool":    inCI(nodePoolIsDeleted),
		"renamed-nodepool":    long(nodePoolIsRenamed),
		"pool-without-policy": long(ungovernedPoolIsDeleted),
		"reboot":              long(nodeIsRebooted),
		"abandoned-drain":     long(drainIsAbandoned),
		"evictions-pass":      inCI(evictionsPass),
		"quota-for-one-more":  long(quotaHasRoomForOne),
		"beside-a-rotation":   long(drainBesideARotation),
		"mark-is-forbidden":   long(markIsForbidden),
		"grace-period":        long(callerNamesAGracePeriod),
		"slow-admission":      long(admissionIsSlow),
		"rights":              inCI(tokenMayOnlyPublishAndMark),
	}.playIn(t, clustersWithoutDrift, (*cluster).newPool)
}

// Karpenter's disruptions depend on the whole cluster, so each of these has its own.
func TestGentleDisruptions(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	scenarios{
		"consolidation-replaces": long(consolidationReplaces),
		"drift":                  long(nodeDrifts),
		"expiry":                 long(nodeExpires),
		"fifty-singles":          long(fiftySingles),
	}.playAlone(t, (*cluster).newPool, withGentleDrains)
}

// govern applies the policy of the README, which leaves drift to Karpenter.
func (p *pool) govern() *kit.User {
	p.t.Helper()
	u := p.User(p.t)
	u.Init(p.name, kit.NeedsPerson, kit.PersonNeeded)
	u.ApplyPolicy()
	p.await("the status of the policy", func() bool {
		return strings.Contains(u.Run("bin/tasuki status "+p.name), "Gentle drains work")
	})
	p.beginChange()
	return u
}

// singles returns two Deployments with one replica.
func (p *pool) singles() []client.Object {
	plain, guarded := p.workload("plain", 1), p.workload("guarded", 1)
	plain.Start, guarded.Start = 10*time.Second, 15*time.Second
	return []client.Object{plain.Deployment(), guarded.Deployment()}
}

// deploySingles also gives one of them a budget that allows no eviction. Karpenter neither consolidates such a node, nor replaces it for drift.
func (p *pool) deploySingles() *kit.User {
	p.t.Helper()
	budget := p.workload("guarded", 1).Budget(0)
	budget.Spec.MaxUnavailable, budget.Spec.MinAvailable = nil, new(intstr.FromInt(1))
	p.deploy(2, append(p.singles(), budget)...)
	return p.govern()
}

func (p *pool) drainCommand() string {
	return "kubectl drain --ignore-daemonsets " + p.oldClaims()[0].Status.NodeName + " 2>&1"
}

// expectGentleDrain waits until the old nodes have no pods. Then no workload has had a gap, no pod is handed over, and so many nodes were launched.
func (p *pool) expectGentleDrain(launches int) {
	p.t.Helper()
	p.await("empty nodes", func() bool {
		return !slices.ContainsFunc(p.oldClaims(), func(c karpv1.NodeClaim) bool { return len(p.podsOn(c.Status.NodeName)) > 0 })
	})
	p.expectNoGap()
	p.expectLaunches(launches)
}

func (p *pool) podsOn(node string) []corev1.Pod {
	return slices.DeleteFunc(p.pods(), func(pod corev1.Pod) bool { return pod.Spec.NodeName != node })
}

func (p *pool) expectNoGap() {
	p.t.Helper()
	var all appsv1.DeploymentList
	kit.Must(p.t, p.Client.List(p.t.Context(), &all, client.InNamespace(p.namespace)))
	p.awaitPods(len(all.Items))
	p.awaitHistory()
	var past kit.Record
	past.Update(p.History.Versions())
	for _, d := range all.Items {
		if gaps := past.App(p.namespace, d.Name).Gaps(p.changed); len(gaps) > 0 {
			p.t.Errorf("%s had the gaps %+v", d.Name, gaps)
		}
	}
	p.expectNoTrace()
}

// expectNoTrace checks that no pod is handed over or has a mark.
func (p *pool) expectNoTrace() {
	p.t.Helper()
	for _, pod := range p.pods() {
		if metav1.GetControllerOf(&pod).Kind == "Deployment" || pod.Annotations[record.AnnotationHandedOverAt]+pod.Annotations[record.AnnotationDoNotDisrupt] != "" {
			p.t.Errorf("pod %s has the owners %v and the annotations %v", pod.Name, pod.OwnerReferences, pod.Annotations)
		}
	}
}

func (p *pool) expectLaunches(want int) {
	p.t.Helper()
	launched := sets.New[string]()
	for _, c := range lab.VersionsOf(p.History, func(c *karpv1.NodeClaim) bool { return c.Labels[karpv1.NodePoolLabelKey] == p.name }) {
		if !c.CreationTimestamp.Time.Before(p.changed.Truncate(time.Second)) {
			launched.Insert(c.Name)
		}
	}
	if len(launched) != want {
		p.t.Errorf("Karpenter launched %v, want %d nodes", sets.List(launched), want)
	}
}

func (p *pool) evict(pod corev1.Pod, options metav1.DeleteOptions, how ...client.SubResourceCreateOption) error {
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}, DeleteOptions: &options}
	return p.Client.SubResource("eviction").Create(p.t.Context(), &pod, eviction, how...)
}

func (p *pool) podOf(app string) corev1.Pod {
	all := p.pods()
	return all[slices.IndexFunc(all, func(pod corev1.Pod) bool { return pod.Labels["app"] == app })]
}

func (p *pool) cordon(node string, isCordoned bool) {
	p.patch(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, `{"spec": {"unschedulable": %t}}`, isCordoned)
}

// stopConsolidation keeps Karpenter from draining a node that the case has half emptied.
func (p *pool) stopConsolidation() {
	p.patch(p.nodePool(), `{"spec": {"disruption": {"consolidateAfter": "Never"}}}`)
}

func kubectlDrains(p *pool) {
	u := p.deploySingles()
	if out := u.Run(p.drainCommand()); !strings.Contains(out, "starts its new pod first") {
		p.t.Errorf("kubectl does not say why it waits:\n%s", out)
	}
	p.expectGentleDrain(1)
	p.expectMoves(2)
	if events := u.Run("kubectl get events -n " + p.name + " --field-selector reason=EvictionDelayed,involvedObject.kind=Pod -o name"); strings.Count(events, "\n") != 2 {
		p.t.Errorf("want an Event for each pod, got:\n%s", events)
	}
}

func nodeClaimIsDeleted(p *pool) {
	p.deploySingles()
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &p.claims()[0]))
	p.expectGentleDrain(1)
	p.expectMoves(2)
	for _, pod := range lab.VersionsOf(p.History, p.owns) {
		if metav1.GetControllerOf(pod).Kind == "Deployment" && !strings.HasSuffix(pod.Annotations[record.AnnotationDoNotDisrupt], "s") {
			p.t.Fatalf("pod %s is handed over without the timed mark: %v", pod.Name, pod.Annotations)
		}
	}
}

// Karpenter 1.16 drains a node for a reboot under a taint of its own. Its KWOK provider cannot reboot, so the case makes Karpenter's writes.
func nodeIsRebooted(p *pool) {
	p.deploy(2, p.singles()...)
	p.stopConsolidation()
	p.govern()
	claim := &p.claims()[0]
	p.User(p.t).Run("kubectl taint node " + claim.Status.NodeName + " karpenter.sh/rebooting:NoSchedule")
	old := p.podOf("plain")
	p.askOnce(old)
	p.await("the end of the old pod", func() bool { return len(p.podsOn(old.Spec.NodeName)) == 1 })
	p.expectNoGap()

	// This limit leaves a pod no more than its time to stop.
	p.patch(claim, `{"metadata": {"annotations": {"karpenter.sh/reboot-termination-grace-period": "30s"}}}`)
	requested := fmt.Appendf(nil, `[{"op": "add", "path": "/status/conditions/-", "value":
		{"type": "Rebooting", "status": "True", "reason": "RebootRequested", "message": "", "lastTransitionTime": %q}}]`, time.Now().Format(time.RFC3339))
	kit.Must(p.t, p.Client.Status().Patch(p.t.Context(), claim, client.RawPatch(types.JSONPatchType, requested)))
	time.Sleep(3 * time.Second) // the controller has a cache
	kit.Must(p.t, p.evict(p.podOf("guarded"), metav1.DeleteOptions{}))
}

// A policy of the cluster forbids do-not-disrupt on pods. That may cost a launch, but no gap.
func markIsForbidden(p *pool) {
	p.deploySingles()
	p.deny("UPDATE", "pods", `object.metadata.?annotations[?"karpenter.sh/do-not-disrupt"].hasValue()`)
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &p.claims()[0]))
	p.await("the end of the node", func() bool { return len(p.oldClaims()) == 0 })
	p.expectNoGap()
}

// The caller asks once. The move ends by itself while the node stays cordoned, and is taken back when it does not.
func drainIsAbandoned(p *pool) {
	slow := p.workload("slow", 1)
	slow.Start = 40 * time.Second
	p.deploy(2, p.workload("quick", 1).Deployment(), slow.Deployment())
	p.stopConsolidation()
	p.govern()
	quick, old := p.podOf("quick"), p.podOf("slow")
	p.cordon(old.Spec.NodeName, true)
	p.askOnce(quick)
	p.await("the end of the old pod", func() bool { return len(p.podsOn(old.Spec.NodeName)) == 1 })
	p.expectMoves(1) // nobody has asked for the other one

	p.askOnce(old)
	p.cordon(old.Spec.NodeName, false)
	p.await("the return of the pod", func() bool { return len(p.handedOver()) == 0 })
	if p.expectNoGap(); p.podOf("slow").UID != old.UID {
		p.t.Error("the pod has left a node that stays")
	}
}

func (p *pool) askOnce(pod corev1.Pod) {
	p.t.Helper()
	if err := p.evict(pod, metav1.DeleteOptions{}); !apierrors.IsTooManyRequests(err) {
		p.t.Fatalf("the eviction of %s gets %v, want 429", pod.Name, err)
	}
	p.await("the hand-over", func() bool {
		return p.past().Created(time.Now().Add(-5*time.Second)) > 0 || p.handedOver()[pod.Labels["app"]] != nil
	})
}

// These evictions start no second pod.
func evictionsPass(p *pool) {
	optedOut, recreated := p.workload("opted-out", 1).Deployment(), p.workload("recreated", 1).Deployment()
	optedOut.Annotations, recreated.Spec.Strategy.Type = map[string]string{record.AnnotationHandOver: "false"}, appsv1.RecreateDeploymentStrategyType
	p.deploy(6, optedOut, recreated, p.workload("two", 2).Deployment(), p.workload("stays", 1).Deployment(), p.workload("descheduled", 1).Deployment())
	p.stopConsolidation()
	u := p.govern()
	passes := func(what string, pod corev1.Pod, options metav1.DeleteOptions, how ...client.SubResourceCreateOption) {
		err := p.evict(pod, options, how...)
		if err != nil && !apierrors.IsConflict(err) {
			p.t.Errorf("%s: %v", what, err)
		}
	}
	stays := p.podOf("stays")
	passes("on a node that is not drained", p.podOf("descheduled"), metav1.DeleteOptions{})
	p.cordon(stays.Spec.NodeName, true)
	passes("a dry run", stays, metav1.DeleteOptions{}, client.DryRunAll)
	passes("a dry run in the options", stays, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}})
	passes("another UID", stays, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions("of-an-earlier-pod")})
	u.Run(p.drainCommand() + " --dry-run=server --pod-selector app=stays")
	for _, app := range []string{"opted-out", "recreated", "two"} {
		p.evictNeighbour(p.podOf(app))
	}
	for _, pod := range lab.VersionsOf(p.History, p.owns) {
		if metav1.GetControllerOf(pod).Kind == "Deployment" || pod.UID == stays.UID && pod.DeletionTimestamp != nil {
			p.t.Fatalf("pod %s has moved", pod.Name)
		}
	}
	p.patch(&p.policies()[0], `{"spec": {"surge": {"restartSingleReplicas": {"enabled": false}}}}`)
	if status := u.Run("bin/tasuki status --all " + p.name); strings.Contains(status, "Gentle drains work") || !strings.Contains(status, "still have gaps") {
		p.t.Errorf("status promises what the policy does not ask for:\n%s", status)
	}
}

// The second caller asks only once, so the sweep ends its move. That knows no more of the request than another replica would.
func callerNamesAGracePeriod(p *pool) {
	u := p.deploySingles()
	p.stopConsolidation()
	plain, guarded := p.podOf("plain"), p.podOf("guarded")
	u.Run(p.drainCommand() + " --grace-period=120 --pod-selector app=plain")
	if err := p.evict(guarded, *metav1.NewDeleteOptions(7)); !apierrors.IsTooManyRequests(err) {
		p.t.Fatalf("the eviction gets %v, want 429", err)
	}
	p.expectGentleDrain(1)
	long, short := p.stopOf(plain, time.Now()).grace, p.stopOf(guarded, time.Now()).grace
	if long != 120*time.Second || short != 30*time.Second { // only an eviction that passes can shorten it
		p.t.Errorf("the pods get %s and %s to stop", long, short)
	}
}

// Each dry run takes longer than tasuki may wait with its answer.
func admissionIsSlow(p *pool) {
	recreated := p.workload("recreated", 1).Deployment()
	recreated.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	p.deploy(5, recreated, p.workload("web", 3).Deployment(), p.workload("single", 1).Deployment())
	p.stopConsolidation()
	exempt := p.newPool(p.t, p.name+"-exempt")
	exempt.deploy(1, exempt.workload("other", 1).Deployment())
	exempt.govern()
	exempt.setSurge(`{"restartSingleReplicas": {"enabled": false}}`)
	p.govern()
	p.addWebhook(func(*admissionv1.AdmissionRequest) bool { time.Sleep(4 * time.Second); return true })
	p.cordon(p.podOf("single").Spec.NodeName, true)
	p.evictNeighbour(p.podOf("web"))
	p.evictNeighbour(p.podOf("recreated"))
	for _, pod := range []corev1.Pod{p.podOf("single"), exempt.podOf("other")} {
		p.cordon(pod.Spec.NodeName, true)
		err := p.evict(pod, metav1.DeleteOptions{})
		if apierrors.IsTooManyRequests(err) != (pod.Labels["app"] == "single") {
			p.t.Errorf("the eviction of %s gets %v", pod.Name, err)
		}
	}
}

func quotaHasRoomForOne(p *pool) {
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "pods"}}
	quota.Spec.Hard = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("4")}
	p.deploy(3, quota, p.workload("a", 1).Deployment(), p.workload("b", 1).Deployment(), p.workload("c", 1).Deployment())
	p.govern().Run(p.drainCommand())
	p.expectGentleDrain(1)
}

// A person drains a node while tasuki replaces it.
func drainBesideARotation(p *pool) {
	u := p.deploySingles()
	command := p.drainCommand()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.await("the first hand-over", func() bool { return len(p.handedOver()) > 0 })
	u.Run(command)
	p.awaitReplacement()
	p.expectNoGap()
	p.expectMoves(2)
}

// A large pod has made a second node necessary, and leaves. Then the pods of both nodes fit on one, but not together with their successors.
// They have do-not-disrupt: "false", as some charts render it.
func consolidationDeletes(p *pool) {
	single := func(name string, milli int, mark string) *appsv1.Deployment {
		w := p.workload(name, 1)
		w.Milli, w.Start = milli, 20*time.Second
		w.Change = func(t *corev1.PodTemplateSpec) { t.Annotations[record.AnnotationDoNotDisrupt] = mark }
		return w.Deployment()
	}
	ballast := single("ballast", 800, "false")
	p.deploy(3, single("shop", 450, "false"), single("wiki", 450, "false"), ballast)
	p.Apply(p.t, single("db", 800, "true"))
	p.hurryPods(4)
	p.awaitPods(4)
	p.govern()
	kit.Must(p.t, p.Client.Delete(p.t.Context(), ballast))
	p.await("one node", func() bool { return len(p.claims()) == 1 })
	p.awaitPods(3)
	p.expectFewest(map[string]int{"shop": 1, "wiki": 1, "db": 1})
	p.expectLaunches(0)
	p.expectMoves(2)
}

// A large pod has made a large node necessary, and leaves.
func consolidationReplaces(p *pool) {
	ballast := p.workload("ballast", 1)
	ballast.Milli = 2500
	p.Apply(p.t, kit.Namespace(p.name), ballast.Deployment())
	p.Apply(p.t, p.singles()...)
	p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small", "lab-large")))
	p.awaitPods(3)
	p.govern()
	kit.Must(p.t, p.Client.Delete(p.t.Context(), ballast.Deployment()))
	p.expectGentleDrain(1)
}

func nodeDrifts(p *pool) {
	p.deploy(2, p.singles()...)
	p.govern()
	p.drift("")
	p.expectGentleDrain(1)
}

// The first node has a short life, and the pool is frozen, so that tasuki does not replace it.
func nodeExpires(p *pool) {
	np := kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small"), kit.WithBudget("10%", false))
	np.Annotations = map[string]string{record.AnnotationFreeze: time.Now().Add(time.Hour).Format(time.RFC3339)}
	np.Spec.Template.Spec.ExpireAfter, np.Spec.Template.Spec.TerminationGracePeriod = karpv1.MustParseNillableDuration("70s"), &metav1.Duration{Duration: 5 * time.Minute}
	p.Apply(p.t, kit.Namespace(p.name), np)
	p.Apply(p.t, p.singles()...)
	p.awaitPods(2)
	p.patch(np, `{"spec": {"template": {"spec": {"expireAfter": "720h"}}}}`)
	if p.govern(); len(p.old) != 1 {
		p.t.Fatal("the node has expired before the policy was applied")
	}
	p.expectGentleDrain(1)
}

func fiftySingles(p *pool) {
	var all []client.Object
	for i := range 50 {
		w := p.workload(fmt.Sprint("app", i), 1)
		w.Milli, w.Mebibytes = 30, 16
		all = append(all, w.Deployment())
	}
	p.deploy(len(all), all...)
	u := p.govern()
	if len(p.old) != 1 {
		p.t.Fatalf("the pods are on the nodes %v", p.describeNodes())
	}
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &p.claims()[0]))
	p.expectGentleDrain(1)
	p.expectMoves(50)
	p.t.Logf("Karpenter's drain took %s", time.Since(p.changed).Round(time.Second))

	p.beginChange()
	u.Run(p.drainCommand())
	p.expectGentleDrain(1)
	p.expectMoves(50)
	p.t.Logf("kubectl drain took %s", time.Since(p.changed).Round(time.Second))
}

// evictNeighbour evicts a pod beside a single replica that nobody evicts. Only the first request may wait, for the eviction of that one (N-338).
func (p *pool) evictNeighbour(pod corev1.Pod) {
	p.t.Helper()
	err := p.evict(pod, metav1.DeleteOptions{})
	if apierrors.IsTooManyRequests(err) {
		time.Sleep(5 * time.Second) // as kubectl does
		err = p.evict(pod, metav1.DeleteOptions{})
	}
	if err != nil && !apierrors.IsConflict(err) {
		p.t.Errorf("the eviction of %s gets %v", pod.Name, err)
	}
}
