package rotation

import (
	"maps"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// startOrWait starts a rotation, or lets a node wait for its pods.
func (s *Snapshot) startOrWait(p *Policy, now time.Time) Decision {
	v := s.SurveyClaims(p, now)
	d := s.decideStart(p, v, nil, now)
	d.Plan = append(d.Plan, s.waitSteps(p, v, now)...)
	return d
}

// waitSteps returns the step that cordons a node which is due and held up: until its jobs have ended (N-170), or so that a
// PodDisruptionBudget may open (N-212). At most one node of the pool waits like this.
func (s *Snapshot) waitSteps(p *Policy, v PoolSurvey, now time.Time) []Step {
	if _, open := p.Windows.At(now); !p.WaitForPods || !open || s.WhyOnHold(p, now).Applies() {
		return nil
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(s.Nodes)), Node.waitsForPods) {
		return nil
	}
	inTurn := slices.SortedStableFunc(slices.Values(v.heldUp), func(a, b *NodeClaim) int { // N-213
		return s.Nodes[a.NodeName].lastBudgetWait(now).Compare(s.Nodes[b.NodeName].lastBudgetWait(now))
	})
	for _, c := range inTurn {
		n, blockers := s.Nodes[c.NodeName], s.BlockersOf(p, c, now)
		if _, full := s.HeadroomFinding(p, c); full { // then pods that restart may need this node
			continue
		}
		if n.protectedFor() != "" { // the surge node of a stuck drain
			continue
		}
		f := Facts{NodeClaim: c.Name, Node: c.NodeName, Reason: JoinBlockers(blockers), ForBudget: CordonMayOpenBudget(blockers), Timeout: p.PreDrainTimeout}
		if onlyJobs(blockers) && v.First() == nil || f.ForBudget && s.mayWaitForBudget(p, c, v, now) {
			return []Step{awaitPods(n, f, now)}
		}
	}
	return nil
}

// endWaits returns the steps that let nodes take pods again that wait: when the window closes, unless the policy says
// otherwise, when somebody has stopped the pool, when the node is no longer due, and when a budget has not opened in time.
// Without a policy no node waits.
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
		if c := s.ClaimOnNode(name); mayWait && c != nil && !s.budgetWaitIsOver(p, c, now) && !s.waitsInVain(p, c, now) {
			if standing, _, _ := s.StandingOf(p, c, now); standing == reason.Eligible || standing.Scope() == reason.OfPods {
				continue
			}
		}
		steps = append(steps, unprotectNode(n, n.Claim))
	}
	return steps
}

// waitsInVain reports whether a protected pod on the node of c never starts, and so never ends. The node must not keep the turn (N-170).
func (s *Snapshot) waitsInVain(p *Policy, c *NodeClaim, now time.Time) bool {
	return slices.ContainsFunc(s.BlockersOf(p, c, now), func(b pods.Blocker) bool { return b.NeverStarts })
}
