package cases

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// Five databases get a new node in zone A, and two replicas get free room in zone B. The scheduler prefers the empty new node for the replicas,
// whose successors come first. The databases would then land on the second node that is due, and move again (N-47, N-291).
func TestDatabasesMoveOnce(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, true, withGentleDrains, func(o *kit.Options) { o.Lab.PodDeleteDelay = time.Second })
	p := c.newPool(t, "one-move")
	databases := []string{"cart", "mail", "orders", "stock", "wiki"}
	api, worker := p.sized("api", 700).Deployment(), p.sized("worker", 700).Deployment()

	p.Apply(t, kit.Namespace(p.name))
	p.Apply(t, api, worker, p.inZone("web", 100, kit.ZoneA))
	for _, name := range databases {
		db := p.sized(name, 300)
		db.Change = func(t *corev1.PodTemplateSpec) {
			t.Labels[pods.LabelMoveInWindow] = "false" // held pods would leave after the others, one at a time
			t.Annotations[lab.StopAnnotation] = "5"
		}
		p.Apply(t, append(db.Volume(0, kit.ZoneA), db.StatefulSet())...)
	}
	p.Apply(t, kit.Pool(p.name, kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmpty, "Never"),
		kit.Require(corev1.LabelInstanceTypeStable, "lab-small", "m5.2xlarge"), kit.Require(corev1.LabelTopologyZone, kit.ZoneA, kit.ZoneB)))
	p.awaitPods(8)
	p.expectNodes("m5.2xlarge on-demand")
	first := p.podOf("web").Spec.NodeName

	// The other replicas fill a node of their own, so that all pods of the first node can leave in one step.
	p.cordon(first, true)
	p.addInZone("filler", 450, kit.ZoneB)
	for _, replicated := range []client.Object{api, worker} {
		p.patch(replicated, `{"spec": {"replicas": 2}}`)
	}
	p.awaitPods(11)
	p.addInZone("young", 450, kit.ZoneB)
	second := p.addInZone("half", 900, kit.ZoneA)
	p.cordon(first, false)
	p.expectNodes(small, small, small, "m5.2xlarge on-demand")

	u := p.govern()
	for _, claim := range p.claims() {
		if node := claim.Status.NodeName; node != first && node != second {
			p.old.Delete(claim.Name)
		}
	}
	p.setWindow(2*time.Hour, 6*time.Hour) // both nodes are due before the first rotation begins
	u.Run("bin/tasuki rotate " + first)
	u.Run("bin/tasuki rotate " + second)
	p.setWindow(-time.Hour, 4*time.Hour)
	p.awaitReplacement()
	p.awaitPods(13)
	for _, name := range databases {
		if gaps := p.app(name).Gaps(p.changed); len(gaps) != 1 {
			t.Errorf("%s had the gaps %v, want one", name, gaps)
		}
	}
	p.expectFewest(map[string]int{"api": 1, "worker": 1, "web": 1, "half": 1})
	p.expectMoves(9)
}

func (p *pool) sized(name string, milli int) kit.Workload {
	w := p.workload(name, 1)
	w.Milli = milli
	return w
}

// inZone returns a Deployment with one replica.
func (p *pool) inZone(name string, milli int, zone string) client.Object {
	w := p.sized(name, milli)
	w.Change = func(t *corev1.PodTemplateSpec) { t.Spec.NodeSelector[corev1.LabelTopologyZone] = zone }
	return w.Deployment()
}

// addInZone creates such a Deployment, and returns the node of its pod.
func (p *pool) addInZone(name string, milli int, zone string) string {
	p.t.Helper()
	before := len(p.pods())
	p.Apply(p.t, p.inZone(name, milli, zone))
	p.awaitPods(before + 1)
	return p.podOf(name).Spec.NodeName
}
