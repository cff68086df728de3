package cases

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// A drifted node waits for a Job, and uses up Karpenter's default budget. The plan names that price, and its advice removes it (N-505).
func TestEmptyNodesGoWhileADrainWaits(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, false, withGentleDrains, withTimedStops)
	p, control := c.newPool(t, "ci"), c.newPool(t, "control")
	for _, each := range []*pool{p, control} {
		np := drawnNode{name: each.name}.nodePool()
		kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmpty, "5s")(np)
		each.Apply(t, kit.Namespace(each.name), np)
	}

	// Each Job needs a node of its own.
	const milli = 1500
	release := p.startJob("release", milli)
	u := p.govern()
	p.drift("")
	p.awaitOnlyJobs(1)
	room := p.awaitRoomFor(release)

	// The first build uses that room, and the others get new nodes.
	var builds []corev1.Pod
	for i := range 3 {
		builds = append(builds, p.startJob(fmt.Sprint("build-", i), milli))
	}
	inControl := control.startJob("build", milli)
	for _, build := range builds {
		p.finishJob(build)
	}
	p.await("empty nodes that Karpenter could remove", func() bool { return p.countConsolidatable() >= len(builds) })
	control.finishJob(inControl)
	control.await("the end of the empty node in the other pool", func() bool { return len(control.claims()) == 0 })
	before := len(p.claims())
	if staying := p.countConsolidatable(); staying < len(builds) {
		t.Fatalf("only %d empty nodes have stayed, so the plan names a price that does not exist", staying)
	}

	const advice = "add the disruption budget " + exposure.BudgetForEmptyNodes
	plan := func() string { return strings.Join(strings.Fields(u.Run("bin/tasuki plan "+p.name)), " ") }
	if text := plan(); !strings.Contains(text, advice) {
		t.Fatalf("the plan has no advice: %s", text)
	}
	budgets, err := yaml.YAMLToJSON([]byte("[{nodes: 10%, reasons: " + exposure.ReasonsOfOtherBudgets + "}, " + exposure.BudgetForEmptyNodes + "]"))
	kit.Must(t, err)
	p.patch(p.nodePool(), `{"spec": {"disruption": {"budgets": %s}}}`, budgets)
	advised := time.Now()
	p.await("the end of the empty nodes, except for the room of the Job", func() bool { return len(p.claims()) <= 2 })
	t.Logf("%d of %d nodes have gone %.0f s after the advice; the room for the Job was %s", before-len(p.claims()), before, time.Since(advised).Seconds(), room)
	if text := plan(); strings.Contains(text, advice) {
		t.Errorf("the plan repeats its advice: %s", text)
	}
	if !p.finishJob(release) {
		t.Fatal("the Job was ended")
	}
	p.awaitReplacement()

	// The new budgets stop no rotation, and Karpenter does not take its spare node for an empty one.
	p.Apply(t, p.workload("web", 1).Deployment())
	p.await("the pod of web", func() bool {
		return slices.ContainsFunc(p.pods(), func(pod corev1.Pod) bool { return pod.Labels["app"] == "web" && lab.IsReady(&pod) })
	})
	p.await("one node", func() bool { return len(p.claims()) == 1 })
	p.beginChange()
	u.Run("bin/tasuki rotate nodepool " + p.name)
	p.awaitReplacement()
	p.expectFewest(map[string]int{"web": 1})
	if marks := p.nodePool().Annotations; marks[record.AnnotationLastRotation] == "" {
		t.Errorf("no rotation has succeeded: %v", marks)
	}
}

// awaitRoomFor returns the NodeClaim that Karpenter has launched for a Job that still runs on its old node.
func (p *pool) awaitRoomFor(job corev1.Pod) (name string) {
	p.t.Helper()
	p.await("the room for "+job.Name, func() bool {
		all := p.claims()
		i := slices.IndexFunc(all, func(c karpv1.NodeClaim) bool { return !p.old.Has(c.Name) })
		if i >= 0 {
			name = all[i].Name
		}
		return i >= 0
	})
	return name
}

// countConsolidatable returns how many nodes that stay have had no new or ended pod for the pool's consolidateAfter.
func (p *pool) countConsolidatable() (n int) {
	for _, c := range p.claims() {
		if c.DeletionTimestamp == nil && c.StatusConditions().IsTrue(karpv1.ConditionTypeConsolidatable) {
			n++
		}
	}
	return n
}
