package rotation

import (
	"maps"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// waitSteps returns the step that lets long jobs end in peace (N-170). If only jobs that must not be evicted hold up the nodes that
// are due, the first of these nodes takes no new pods until its jobs have ended. At most one node of the pool waits like this.
func (s *Snapshot) waitSteps(p *Policy, v PoolSurvey, now time.Time) []Step {
	_, open := p.Windows.At(now)
	waiting := slices.ContainsFunc(slices.Collect(maps.Values(s.Nodes)), Node.waitsForPods)
	if !p.WaitForPods || !open || waiting || len(v.candidates) > 0 || s.WhyOnHold(p, now).Applies() {
		return nil
	}
	for _, c := range v.heldUp {
		n, blockers := s.Nodes[c.NodeName], s.BlockersOf(p, c, now)
		_, full := s.HeadroomFinding(p, c) // then pods that restart may need this node
		if full || len(blockers) == 0 || slices.ContainsFunc(blockers, func(b pods.Blocker) bool { return !b.Ends }) {
			continue
		}
		return []Step{awaitPods(n, Facts{NodeClaim: c.Name, Node: c.NodeName, Reason: JoinBlockers(blockers)}, now)}
	}
	return nil
}

// endWaits returns the steps that let nodes take pods again that wait for their jobs: when the window closes, unless the policy says
// otherwise, when somebody has stopped the pool, and when the node is no longer due. Without a policy no node waits.
func (s *Snapshot) endWaits(p *Policy, now time.Time) []Step {
	mayWait := false
	if p != nil && p.WaitForPods && !s.WhyOnHold(p, now).Applies() {
		_, open := p.Windows.At(now)
		mayWait = open || p.KeepCordoned
	}
	var steps []Step
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		n := s.Nodes[name]
		if !n.waitsForPods() {
			continue
		}
		if c := s.ClaimOnNode(name); mayWait && c != nil {
			if standing, _, _ := s.StandingOf(p, c, now); standing == Eligible || standing == DrainBlocked || standing == WorkloadAtRisk {
				continue
			}
		}
		steps = append(steps, unprotectNode(n, n.Claim))
	}
	return steps
}
