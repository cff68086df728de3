package cases

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// In these cases Karpenter wants the drifted node of a labelled pod, and needs only a moment without the mark.
func init() {
	maps.Copy(badWeekCases, scenarios{
		"image-waits-for-the-window": long(imageWaitsForTheWindow),
		"image-comes-in-the-window":  long(imageComesInTheWindow),
	})
}

// Karpenter's drift in another pool also launches a node for a placeholder that is pending, and waits for it. Here, that node takes an hour to boot.
func TestBadWeekAlone(t *testing.T) {
	t.Parallel()
	scenarios{"window-closes-on-an-attempt": long(windowClosesOnAnAttempt)}.playAlone(t, (*cluster).newPool, withGentleDrains)
}

// expectUnbrokenMark checks every version of a Node, from its first mark until its drain.
func (p *pool) expectUnbrokenMark(node string) {
	p.t.Helper()
	hadMark := false
	for _, n := range lab.VersionsOf(p.History, func(n *corev1.Node) bool { return n.Name == node && n.DeletionTimestamp == nil }) {
		if hadMark && !isProtected(*n) {
			p.t.Fatalf("node %s has lost its mark: %v", node, n.Annotations)
		}
		hadMark = isProtected(*n)
	}
	if !hadMark {
		p.t.Errorf("node %s has never had the mark", node)
	}
}

// slowDownNewNodes also lets the nodes drift.
func (p *pool) slowDownNewNodes(boot time.Duration) {
	p.SetBootTime(p.t, p.name, boot)
	p.patch(p.nodePool(), `{"spec": {"template": {"spec": {"nodeClassRef": {"name": %q}}}}}`, p.name)
	p.awaitDrift()
}

// N-315
func windowClosesOnAnAttempt(p *pool) {
	control := p.control()
	p.deploy(1, p.labelledDatabase("orders", 300)...)
	node := p.pods()[0].Spec.NodeName
	u := p.adopt()
	p.closeBudget(`["Drifted"]`)
	p.setWindow(-time.Hour, 3*time.Hour)
	p.beginChange()
	p.slowDownNewNodes(time.Hour)
	u.Run("bin/tasuki rotate " + node)
	p.await("the launch", func() bool { return len(p.claims()) == 2 })
	p.patch(p.nodePool(), `{"spec": {"disruption": {"budgets": [{"nodes": "10%%"}]}}}`)

	p.setWindow(-4*time.Hour, time.Minute)
	p.await("the end of the attempt", func() bool { return !p.isRotating() && len(p.claims()) == 1 })
	p.expectOnlyControlGoes(control)
	p.expectUnbrokenMark(node)
	p.expectMoves(0)
}

// N-314
func imageWaitsForTheWindow(p *pool) {
	const nodes = 3
	for i := range nodes {
		p.deploy(i+1, p.labelledDatabase(fmt.Sprint("db", i), 1300)...)
	}
	u := p.adoptWithClosedWindow()
	p.setSurge(`{"cooldownAfter": "20s"}`)
	p.drift("")
	p.awaitDrift()
	p.expectInPlan(u, "surge, drifted")

	p.setWindow(time.Minute, 4*time.Hour)
	p.await("the first rotation", p.isRotating)
	p.awaitReplacement()
	launched := map[string]bool{}
	for _, c := range lab.VersionsOf(p.History, func(c *karpv1.NodeClaim) bool { return c.Labels[karpv1.NodePoolLabelKey] == p.name }) {
		launched[c.Name] = true
		if c.DeletionTimestamp != nil && c.Annotations[record.AnnotationState] == "" {
			p.t.Fatalf("Karpenter has removed NodeClaim %s", c.Name)
		}
	}
	if len(launched) != 2*nodes {
		p.t.Errorf("%d nodes were launched to replace %d", len(launched)-nodes, nodes)
	}
	p.expectMoves(nodes)
}

// N-314
func imageComesInTheWindow(p *pool) {
	p.deploy(1, p.labelledDatabase("orders", 300)...)
	u := p.adopt()
	p.setWindow(-time.Hour, 3*time.Hour)
	p.beginChange()
	p.slowDownNewNodes(time.Minute)
	p.expectInPlan(u, "Karpenter may replace 1 drifted node")
	p.awaitReplacement()
	if at := p.nodePool().Annotations[record.AnnotationLastRotation]; at != "" {
		p.t.Errorf("tasuki has replaced a node at %s", at)
	}
}

func (p *pool) expectInPlan(u *kit.User, want string) {
	p.t.Helper()
	plan := u.Run("bin/tasuki plan --all " + p.name)
	if !strings.Contains(plan, want) {
		p.t.Errorf("the plan lacks %q:\n%s", want, plan)
	}
}
