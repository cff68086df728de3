package cases

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// In these cases Karpenter or tasuki rolls out a machine image. The test plays the kubelet, because KWOK starts a pod on any image.
func init() {
	maps.Copy(badWeekCases, scenarios{
		"image-is-bad":               long(func(p *pool) { badImageIsReverted(p, karpv1.ConsolidationPolicyWhenEmpty) }),
		"image-is-bad-consolidation": long(func(p *pool) { badImageIsReverted(p, karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized) }),
		"image-meets-a-majority":     long(imageMeetsAMajority),
		"image-is-accepted":          long(imageIsAccepted),
		"image-leaves-a-pod-unready": long(podIsUnreadyBesideADatabase),
		"image-follows-a-late-crash": long(imageFollowsALateCrash),
		"image-has-too-few-turns":    long(imageHasTooFewTurns),
	})
}

const (
	goodImage, badImage = "good", "bad"
	startsAtOnce        = `"ready": true, "state": {"running": {}}`
	runsUnready         = `"state": {"running": {}}`
)

// rollout is a pool whose single replicas crash on badImage.
type rollout struct {
	*pool
	singles []string
	healthy string // the status of a container on a good image; empty means recovered
}

// deployRollout gives each single replica a node of its own. The ballast comes first, and leaves room for one on each node.
func (p *pool) deployRollout(nodes int, consolidation karpv1.ConsolidationPolicy) (rollout, *kit.User) {
	r, ballast := rollout{pool: p}, p.workload("ballast", nodes)
	ballast.Milli = 1300
	p.Apply(p.t, kit.Namespace(p.name), ballast.Deployment())
	p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, "lab-small"), kit.WithImage(goodImage), kit.WithConsolidation(consolidation, "0s")))
	p.awaitPods(nodes)
	for i := range nodes {
		single := p.workload(fmt.Sprint("single", i), 1)
		single.Milli, single.Start = 500, never
		r.singles = append(r.singles, single.Name)
		p.Apply(p.t, single.Deployment())
	}
	r.playUntil("ready pods", func() bool {
		return len(p.pods()) == 2*nodes && !slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool { return !lab.IsReady(&pod) })
	})
	u := p.adopt()
	p.setWindow(2*time.Hour, 6*time.Hour)
	p.beginChange()
	return r, u
}

func (r rollout) setImage(image string) {
	r.patch(r.nodePool(), `{"spec": {"template": {"metadata": {"labels": {%q: %q}}}}}`, kit.ImageLabel, image)
}

// startPods lets each new single replica run or crash.
func (r rollout) startPods() {
	imageOf := map[string]string{}
	for _, c := range r.claims() {
		imageOf[c.Status.NodeName] = c.Labels[kit.ImageLabel]
	}
	delete(imageOf, "")
	for _, pod := range r.pods() {
		image := imageOf[pod.Spec.NodeName]
		if image == "" || pod.Status.Phase != corev1.PodPending || !slices.Contains(r.singles, pod.Labels["app"]) {
			continue
		}
		ready, state := corev1.ConditionTrue, cmp.Or(r.healthy, recovered)
		if image == badImage {
			ready, state = corev1.ConditionFalse, crashes
		}
		status := fmt.Appendf(nil, `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}],
			"containerStatuses": [{"name": "c", "image": "pause", %s}]}}`, ready, time.Now().UTC().Format(time.RFC3339), state)
		kit.Must(r.t, client.IgnoreNotFound(r.Client.Status().Patch(r.t.Context(), &pod, client.RawPatch(types.MergePatchType, status))))
	}
}

// playUntil has time for the five minutes in which a gentle drain waits for a successor.
func (r rollout) playUntil(what string, holds func() bool) {
	r.t.Helper()
	began := time.Now()
	hasCome := kit.Poll(9*time.Minute, time.Second, func() bool {
		r.startPods()
		return holds()
	})
	if !hasCome {
		r.t.Fatalf("no %s: %v are down, and the pool has the annotations %v", what, r.down(), r.nodePool().Annotations)
	}
	r.t.Logf("%s after %s", what, time.Since(began).Round(time.Second))
}

// down returns the single replicas without a ready pod.
func (r rollout) down() []string {
	all := r.pods()
	return slices.DeleteFunc(slices.Clone(r.singles), func(name string) bool {
		return slices.ContainsFunc(all, func(pod corev1.Pod) bool { return pod.Labels["app"] == name && lab.IsReady(&pod) })
	})
}

// victims returns the single replicas that have had a gap since the image was changed.
func (r rollout) victims() []string {
	return slices.DeleteFunc(slices.Clone(r.singles), func(name string) bool { return r.app(name).Fewest(r.changed, time.Now()) > 0 })
}

func (r rollout) countKeptForImage() int {
	return r.countNodes(func(n corev1.Node) bool { return isProtected(n) && n.Annotations[record.AnnotationKeptFor] == "image" })
}

// N-347, N-348
func badImageIsReverted(p *pool, consolidation karpv1.ConsolidationPolicy) {
	r, u := p.deployRollout(6, consolidation)
	r.setImage(badImage)
	r.playUntil("marks", func() bool { return r.countKeptForImage() == 5 })
	p.patch(p.workload("ballast", 0).Deployment(), `{"spec": {"replicas": 0}}`)
	r.playUntil("a victim", func() bool { return len(r.victims()) > 0 })
	afterNextDrain := time.Now().Add(90 * time.Second)
	r.playUntil("time for the next drain", func() bool { return time.Now().After(afterNextDrain) })

	victims := r.victims()
	if len(victims) != 1 || r.countKeptForImage() != 5 || slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool { return pods.IsHandedOver(&pod) }) {
		p.t.Fatalf("%v have had a gap, and %d nodes are kept; want one victim, five nodes, and no further move", victims, r.countKeptForImage())
	}
	status := strings.Join(strings.Fields(u.Run("bin/tasuki status --all "+p.name)), " ")
	p.t.Log(status)
	for _, want := range []string{"needs a person", p.name + "/" + victims[0], "revert the image", "tasuki unfreeze " + p.name} {
		if !strings.Contains(strings.ToLower(status), want) || strings.Contains(status, "interrupt none") {
			p.t.Errorf("the status gives an all-clear, or lacks %q:\n%s", want, status)
		}
	}
	p.expectPerson(u)

	r.setImage(goodImage)
	r.playUntil("recovery", func() bool {
		return len(r.down()) == 0 && r.countKeptForImage() == 0 && p.nodePool().Annotations[record.AnnotationSuspectImage] == ""
	})
}

// Each member of a StatefulSet needs a node of its own. The first one crashes on the bad image, and a good one reaches all three (N-443).
func imageMeetsAMajority(p *pool) {
	r, members := rollout{pool: p, singles: []string{"registry"}, healthy: startsAtOnce}, p.workload("registry", 3)
	members.Milli, members.Start = 200, never
	set := members.StatefulSet()
	set.Spec.PodManagementPolicy, set.Spec.VolumeClaimTemplates = appsv1.ParallelPodManagement, nil
	apart := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: members.Selector()}
	set.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{apart}}}
	p.Apply(p.t, kit.Namespace(p.name), set, kit.Pool(p.name, kit.WithImage(goodImage), kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmpty, "0s")))
	past := func() *kit.Pods { return p.app(members.Name) }
	r.playUntil("ready members", func() bool { return past().Ready() == 3 })
	u := p.adopt()
	p.setWindow(2*time.Hour, 6*time.Hour)
	p.beginChange()

	r.setImage(badImage)
	r.playUntil("a suspicion", func() bool { return record.ReadSuspicion(p.nodePool().Annotations).Name == members.Name })
	afterNextDrain := time.Now().Add(90 * time.Second)
	r.playUntil("time for the next drain", func() bool { return time.Now().After(afterNextDrain) })
	if kept := r.countKeptForImage(); past().Ready() != 2 || kept != 2 {
		p.t.Fatalf("%d members are ready, and %d nodes are kept; want 2 and 2", past().Ready(), kept)
	}
	p.expectPerson(u)

	r.setImage("repaired")
	r.playUntil("the next image on all nodes", func() bool {
		lacksImage := func(c karpv1.NodeClaim) bool { return c.Labels[kit.ImageLabel] != "repaired" }
		return past().Ready() == 3 && !slices.ContainsFunc(p.claims(), lacksImage)
	})
	if fewest := past().Fewest(p.changed, time.Now()); fewest < 2 {
		p.t.Errorf("only %d members were ready", fewest)
	}
}

// After tasuki unfreeze, the next victim stops the drift again.
func imageIsAccepted(p *pool) {
	r, u := p.deployRollout(4, karpv1.ConsolidationPolicyWhenEmpty)
	r.setImage(badImage)
	r.playUntil("marks", func() bool { return r.countKeptForImage() == 3 })
	first := record.ReadSuspicion(p.nodePool().Annotations)
	p.t.Log(u.Run("bin/tasuki unfreeze " + p.name))
	r.playUntil("the end of the marks", func() bool { return r.countKeptForImage() == 0 })
	r.playUntil("new marks", func() bool { return r.countKeptForImage() == 2 })
	if second := record.ReadSuspicion(p.nodePool().Annotations); second.Name == first.Name {
		p.t.Errorf("%s stops the drift again", first.Name)
	}
}

// The drift stands for the revert of a bad image. The plan looks half an hour ahead, because no test can make a pod older (N-316).
func podIsUnreadyBesideADatabase(p *pool) {
	p.deploy(1, p.labelledDatabase("orders", 300)...)
	u := p.adoptWithClosedWindow()
	p.deploy(2, p.workload("checkout", 1).Deployment())
	pod := p.awaitPod("checkout", func(pod corev1.Pod) bool { return pod.Labels["app"] == "checkout" })
	p.reportContainer(pod, runsUnready)
	p.drift("")
	p.awaitDrift()

	plan := u.Run("bin/tasuki plan --all " + p.name + " --at " + time.Now().Add(31*time.Minute).UTC().Format(time.RFC3339) + " || echo needs a person")
	commands := regexp.MustCompile(`kubectl cordon [^;]*`).FindString(strings.Join(strings.Fields(plan), " "))
	if commands == "" || !strings.HasSuffix(plan, "needs a person\n") {
		p.t.Fatalf("the plan needs nobody, or prints no commands:\n%s", plan)
	}
	u.Run(commands + " --wait=false")
	p.awaitPods(2)
	p.expectFewest(map[string]int{"orders": 1})
}

// The record of the rotation is made nine days older, in place of a wait (N-350).
func imageFollowsALateCrash(p *pool) {
	preview, web := p.workload("preview", 1), p.workload("web", 2)
	preview.Milli, web.Milli = 1200, 1200
	p.deploy(3, preview.Deployment(), web.Deployment())
	u := p.adoptWithImages(`{"cooldownAfter": "0s"}`)
	isPreview := func(pod corev1.Pod) bool { return pod.Labels["app"] == "preview" }
	p.beginChange()
	u.Run("bin/tasuki rotate " + p.awaitPod("preview", isPreview).Spec.NodeName)
	p.await("the first rotation", func() bool { return len(p.oldClaims()) == 2 && !p.isRotating() })

	longAgo := time.Now().AddDate(0, 0, -9).UTC().Format(time.RFC3339)
	p.patch(p.nodePool(), `{"metadata": {"annotations": {%q: %q, %q: %[2]q}}}`, record.AnnotationLastRotation, longAgo, record.AnnotationLastDrain)
	p.reportContainer(p.awaitPod("preview", isPreview), crashes)
	ofWeb := p.old
	p.drift("")
	p.old = ofWeb
	p.awaitReplacement()
	p.expectFewest(map[string]int{"web": 1})
}

// The cooldown leaves the window one turn, so Karpenter gets the other two nodes (N-314).
func imageHasTooFewTurns(p *pool) {
	p.deploy(3, slices.Concat(p.labelledDatabase("orders", 1200), p.labelledDatabase("mail", 1200), p.labelledDatabase("wiki", 1200))...)
	p.adoptWithClosedWindow()
	p.setSurge(`{"cooldownAfter": "4h"}`)
	p.drift("")
	p.awaitDrift()
	p.setWindow(time.Minute, 3*time.Hour)
	p.awaitReplacement()
	p.expectMoves(3)
}
