package cases

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var frozenFor = flag.Duration("cases.frozen", 0, "how long the old pods have to serve after a freeze, when Karpenter is at rest")

// protectionCases have spare room and Karpenter's default consolidation (N-310 to N-313).
var protectionCases = scenarios{
	"nodes-wait-for-their-turn":     inCI(nodesWaitForTheirTurn),
	"successor-needs-a-second-node": long(successorNeedsSecondNode),
	"image-of-a-single-is-gone":     long(func(p *pool) { successorsFail(p, 1) }),
	"machine-image-is-broken":       inCI(func(p *pool) { successorsFail(p, 3) }),
	"others-cause-gaps":             inCI(othersCauseGaps),
}

// Karpenter consolidates one node of a cluster at a time, so these cases share theirs with no others.
func TestProtection(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	protectionCases.playIn(t, share(), (*cluster).newPool)
}

// The first new node has room for all pods, and the first rotation begins before the other requests.
func nodesWaitForTheirTurn(p *pool) {
	var all []client.Object
	singles := map[string]int{}
	for i := range 6 {
		w := p.workload(fmt.Sprint("app", i), 1)
		w.Milli, w.Start = 800, 10*time.Second
		all, singles[w.Name] = append(all, w.Deployment()), 1
	}
	p.deploy(6, all...)
	p.launchSlowly("lab-large")
	u := p.adopt()
	p.setSurge(`{"cooldownAfter": "30s"}`) // enough for a consolidation
	p.request(&p.claims()[0])
	p.await("a launch", func() bool { return len(p.claims()) == 4 })
	old := slices.DeleteFunc(p.claims(), func(c karpv1.NodeClaim) bool { return c.Labels[corev1.LabelInstanceTypeStable] != "lab-small" })
	for _, c := range old {
		if !p.old.Has(c.Name) {
			p.patch(&c, requestNow) // on a busy machine, two commands can take longer than the new node
			p.old.Insert(c.Name)
		}
	}
	p.await("two marked nodes", func() bool {
		return p.countNodes(func(n corev1.Node) bool {
			return n.Labels[placeholder.LabelDue] != "" && isProtected(n) && !n.Spec.Unschedulable
		}) == 2
	})
	p.expectStatus(u, "while rotations go on")
	p.awaitReplacement()
	p.expectFewest(singles)
	p.expectMoves(6)
	p.awaitNoProtection()
}

// The real successor is larger than its dry run, so its placeholder is too small.
func successorNeedsSecondNode(p *pool) {
	jvm, web, fill := p.workload("jvm", 1), p.workload("web", 2), p.workload("fill", 2)
	jvm.Milli, fill.Milli, web.Start = 200, 500, 20*time.Second
	jvm.Change = func(t *corev1.PodTemplateSpec) { t.Annotations[lab.OutgrowsDryRunAnnotation] = "true" }
	p.deploy(1, jvm.Deployment())
	p.recommend("1400m", "object.metadata.labels.app == 'jvm' && !request.dryRun")
	p.Apply(p.t, web.Deployment(), fill.Deployment())
	p.awaitPods(5)
	p.rotate(p.adopt())
	p.expectFewest(map[string]int{"jvm": 1, "web": 1, "fill": 1})
	protected := map[string]bool{}
	for _, n := range lab.VersionsOf(p.History, func(n *corev1.Node) bool { return n.Labels[karpv1.NodePoolLabelKey] == p.name && isProtected(*n) }) {
		protected[n.Name] = true
	}
	if len(protected) < 3 || slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool { return !protected[pod.Spec.NodeName] }) {
		p.t.Errorf("only %v were protected, want the old node and the two that have its pods", protected)
	}
	p.awaitNoProtection()
}

// Only the first pods of "driver" start. The other workloads can leave the old node nearly empty.
func successorsFail(p *pool, replicas int) {
	driver := p.workload("driver", replicas)
	driver.Start = never
	p.deploy(3, p.neighbours()...)
	p.startOnce(driver, driver.Deployment())
	u := p.adopt()
	p.setSurge(`{"readyTimeout": "90s", "verify": {"timeout": "1m"}}`)
	p.request(&p.claims()[0])
	p.awaitEntry(history.Failure, "driver")
	p.awaitRest()
	time.Sleep(*frozenFor)
	p.expectFewest(map[string]int{"driver": max(1, replicas-1)})
	u.Run("bin/tasuki unfreeze " + p.name)
	p.release(u)
}

// A person deletes a node that waits, and a pod that tolerates every taint ends with the node that is replaced.
func othersCauseGaps(p *pool) {
	tolerant, victim := p.workload("tolerant", 1), p.workload("victim", 1)
	tolerant.Milli, victim.Milli = 1500, 1500
	tolerant.Change = func(pod *corev1.PodTemplateSpec) {
		pod.Spec.Tolerations, pod.Annotations[record.AnnotationHandOver] = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}, "false"
	}
	p.deploy(1, tolerant.Deployment())
	first := p.claims()[0]
	p.Apply(p.t, victim.Deployment())
	p.awaitPods(2)
	second := slices.DeleteFunc(p.claims(), func(c karpv1.NodeClaim) bool { return c.Name == first.Name })[0]
	p.launchSlowly("lab-small")
	u := p.adopt()
	p.request(&first)
	p.await("a launch", func() bool { return len(p.claims()) == 3 })
	u.Run("bin/tasuki rotate " + second.Status.NodeName)
	requested := time.Now()
	p.await("its protection", func() bool { return p.countNodes(isProtected) >= 2 })
	p.t.Log("the protection came after", time.Since(requested))
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &second))
	p.awaitReplacement()
	var got []string
	want := []string{"success", "tolerant", "removed", "victim"}
	if !kit.Wait(time.Minute, func() bool {
		h, err := p.inspector().History(p.t.Context(), []string{p.name})
		kit.Must(p.t, err)
		got = nil
		for _, e := range h.Entries {
			got = append(got, string(e.Outcome))
			for _, gap := range slices.DeleteFunc(e.Gaps, func(g history.Gap) bool { return g.Duration == "" || g.IsOpen }) {
				got = append(got, gap.Name)
			}
		}
		return slices.Equal(got, want)
	}) {
		p.t.Errorf("the history has %q, want %q:\n%s", got, want, u.Run("bin/tasuki history "+p.name))
	}
}

// launchSlowly gives the next nodes this type and a time to boot. Karpenter leaves the nodes that drift to tasuki.
func (p *pool) launchSlowly(instanceType string) {
	p.SetBootTime(p.t, p.name, 30*time.Second)
	p.Apply(p.t, kit.Pool(p.name, kit.Require(corev1.LabelInstanceTypeStable, instanceType), kit.Require(corev1.LabelTopologyZone, kit.ZoneB),
		kit.WithNodeClass(p.name), kit.WithBudget("10%", false)))
}

func (p *pool) setSurge(fields string) {
	p.patch(&v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.name}}, `{"spec": {"surge": %s}}`, fields)
}

func isProtected(n corev1.Node) bool { return n.Annotations[karpv1.DoNotDisruptAnnotationKey] != "" }

func (p *pool) countNodes(match func(corev1.Node) bool) int {
	var nodes corev1.NodeList
	kit.Must(p.t, p.Client.List(p.t.Context(), &nodes, client.MatchingLabels{karpv1.NodePoolLabelKey: p.name}))
	return len(slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool { return !match(n) }))
}

func (p *pool) awaitNoProtection() {
	p.t.Helper()
	if !kit.Wait(time.Minute, func() bool { return p.countNodes(isProtected) == 0 }) {
		p.t.Errorf("%d nodes are still protected", p.countNodes(isProtected))
	}
}

func (p *pool) expectStatus(u *kit.User, want string) {
	p.t.Helper()
	if status := u.Run("bin/tasuki status --all " + p.name); !strings.Contains(status, want) {
		p.t.Errorf("the status lacks %q:\n%s", want, status)
	}
}
