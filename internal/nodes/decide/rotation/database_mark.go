package rotation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Karpenter's drain cannot be taken back. So a node keeps its mark in an open window if that drain would harm a database (N-514).

// AddWindowClaim notes that a pod of AddWindowPod has a PersistentVolumeClaim.
func (s *Snapshot) AddWindowClaim(node string) {
	if s.hasWindowClaim == nil {
		s.hasWindowClaim = map[string]bool{}
	}
	s.hasWindowClaim[node] = true
}

// mayKeepForDatabase reports whether only the pods of the node can say that it needs no such mark. It asks for nothing.
func (s *Snapshot) mayKeepForDatabase(c *NodeClaim) bool {
	p := s.Governance.Policy
	if p == nil || p.Measure.Continuous || c == nil || len(s.WindowWorkloads[c.NodeName]) == 0 {
		return false
	}
	mayForceBudget := c.GracePeriod != nil && (p.WaitForPods || s.overridesOn(p, c))
	return mayForceBudget || s.hasWindowClaim[c.NodeName]
}

// KeepsDatabase reports whether the node of c stays protected in an open window.
func (s *Snapshot) KeepsDatabase(c *NodeClaim, now time.Time) bool {
	if !s.mayKeepForDatabase(c) || s.crashesOnDrifted(c.NodeName, now) {
		return false
	}
	return s.hasDataAtStake(c.NodeName) || s.movesPastBudget(c, now)
}

// hasDataAtStake reports whether the claim or the volume of a pod that has waited for the window is being deleted. Without that wait, Karpenter
// might have moved the pod before the deletion.
func (s *Snapshot) hasDataAtStake(node string) bool {
	return slices.ContainsFunc(s.PodsOn(node), func(pod *corev1.Pod) bool {
		return s.isWindowPod(node, pod) && workload.ObstacleInClaims(pod, s.ClaimsFor(pod)).PreventsReturn()
	})
}

// movesPastBudget reports whether a rotation can move a pod with a closed budget, now or later. Karpenter would wait for the budget, and end the
// pod only at the end of the terminationGracePeriod, at any hour.
func (s *Snapshot) movesPastBudget(c *NodeClaim, now time.Time) bool {
	p, node := s.Governance.Policy, c.NodeName
	isOverridden := func(pod *corev1.Pod) bool { return s.overridesOn(p, c) && s.overrideIn(p, node)(pod, now).Applies() }
	switchesOver := func(pod *corev1.Pod) bool { return p.WaitForPods && databases.IsPrimary(pod) && s.WantsStandby(pod) }
	canMove := func(pod *corev1.Pod) bool {
		_, isClosed := databases.ClosedBudgetOf(pod, s.BudgetsOn(node))
		return isClosed && s.isWindowPod(node, pod) && (isOverridden(pod) || switchesOver(pod))
	}
	if c.GracePeriod == nil || !slices.ContainsFunc(s.PodsOn(node), canMove) || s.isHeldUpForGood(p, node, now) {
		return false
	}
	n := s.Nodes[node]
	hadNoChance := func(pod *corev1.Pod) bool {
		return switchesOver(pod) && databases.WasUnsettledAt(n.lastBudgetWait(now), s.InstancesOf(pod), now)
	}
	staysClosed := n.WasCordonedInVain() && pods.CordonMayOpenBudget(s.BlockersOf(p, c, now))
	return !staysClosed || slices.ContainsFunc(s.PodsOn(node), hadNoChance)
}

// noteDatabases finds the nodes that may be kept ForDatabase. It asks for nothing.
func (p *Protection) noteDatabases() {
	if p.isWindowShut || len(p.pool.WindowWorkloads) == 0 || p.pool.IsStopped(p.now) {
		return
	}
	p.mayHaveDatabase = map[string]*NodeClaim{}
	for i := range p.pool.NodeClaims {
		if c := &p.pool.NodeClaims[i]; p.pool.mayKeepForDatabase(c) {
			p.mayHaveDatabase[c.NodeName] = c
		}
	}
}

// asksForDatabase reports whether the pods of a node have to be read: before it loses another mark, and while Karpenter wants it.
func (p *Protection) asksForDatabase(n Node) bool {
	c := p.mayHaveDatabase[n.Name]
	hasOtherMark := n.keptFor() != "" && n.keptFor() != ForDatabase
	return c != nil && (hasOtherMark || !c.Drifted.IsZero())
}

// addDatabaseFacts leaves a node its protection until its pods are read.
func (p *Protection) addDatabaseFacts(n Node, seen occupancy, isJudged bool, f *nodeFacts) {
	switch {
	case p.mayHaveDatabase[n.Name] == nil:
	case isJudged:
		f.hasDatabase = seen.hasDatabase
	case n.keptFor() == ForDatabase:
		f.hasDatabase = true
	case n.keptFor() != "":
		f.isWindowShut = true
	}
}
