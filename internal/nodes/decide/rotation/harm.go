package rotation

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// WhyNotDrain returns why a drain of c would do harm now: a pod may not be evicted (N-27), or a workload has too few other
// ready pods (N-29). Such a node is left for later as long as it has another chance. The pods of the rotations in ahead move first.
func (s *Snapshot) WhyNotDrain(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) Reason {
	why := s.whyImageKeeps(p, c, now)
	if why == "" {
		if r := s.whyDrainWaits(p, c, now, ahead); r.Applies() {
			return r
		}
		// This comes last, because it reads the replicas of all workloads.
		why = s.whyLastPodStays(c, now)
	}
	if why == "" {
		return s.whyJobGoesFirst(p, c, now)
	}
	return Reason{Code: reason.WorkloadAtRisk, Message: why}
}

// whyDrainWaits has the reasons that the last window of c can end. forceBlockedNodes ends a refusal to evict, but no doubt about a successor (N-28).
func (s *Snapshot) whyDrainWaits(p *Policy, c *NodeClaim, now time.Time, ahead []*Rotation) Reason {
	blockers := s.BlockersOf(p, c, now)
	if len(blockers) > 0 && s.WayFor(p, c, now).Paced { // each step waits for what passes (N-260)
		blockers = pods.Lasting(blockers)
	}
	r := Reason{Code: reason.DrainBlocked, Message: JoinBlockers(blockers), Passes: len(pods.Lasting(blockers)) == 0, Until: s.OnNode(c.NodeName).ProtectionEnds(now)}
	if len(blockers) == 0 {
		r = Reason{Code: reason.WorkloadAtRisk, Message: s.whyWorkloadIsAtRisk(p, c, now, ahead...)}
	}
	if r.Message == "" {
		return Reason{}
	}
	r.Message += s.describeWait(p, c, now)
	last, expires := p.LastChance(c.Life(), now)
	if !expires || now.Before(last) {
		r.Until = times.EarlierOf(r.Until, last)
		return r
	}
	const mightNotReturn = "; this is the last chance before the node expires, but a pod might not come back"
	if slices.ContainsFunc(blockers, func(b pods.Blocker) bool { return b.PreventsReturn }) {
		r.Message += mightNotReturn
		return r
	}
	if r.Code == reason.DrainBlocked {
		if left := p.unlessForced(c, r); left.Applies() {
			return left
		}
	}
	if s.staysInLastWindow(c, now) {
		r.Message += mightNotReturn
		return r
	}
	if r.Code != reason.DrainBlocked && len(ahead) > 0 { // the nodes of a group must not take a workload down together
		return r
	}
	return Reason{}
}

// staysInLastWindow reports whether other pods have shown that a serving pod of the node would not come back. The fault may be repaired before the
// node expires (N-29, N-153).
func (s *Snapshot) staysInLastWindow(c *NodeClaim, now time.Time) bool {
	d := s.departureFrom(c, now)
	return d.HasLastPodOfCrashing(now) || s.whyLossHolds(c.NodeName, true, now) != ""
}

// WaitsForLastWindow reports whether pods that stay down, such as a standby, keep a node until its last window (N-29).
func (s *Snapshot) WaitsForLastWindow(c *NodeClaim, now time.Time) bool {
	d := s.departureFrom(c, now)
	return c.ExpireAfter != nil && d.WhyTooFewAreUp(func(r workload.Pod) bool { return !r.Fails(now) }) != "" && s.whyLastPodStays(c, now) == ""
}

func (s *Snapshot) departureFrom(c *NodeClaim, now time.Time) workload.Departure {
	d := workload.Departure{Node: c.NodeName, On: s.OnNode(c.NodeName), ReplicasOf: s.Siblings, ReadyBefore: s.readyBefore}
	if c.IsPaced() {
		d.PacedSince = c.StartedAt(now)
	}
	return d
}

// unlessForced returns what is left of a blocked drain in the last window of c (N-28).
func (p *Policy) unlessForced(c *NodeClaim, blocked Reason) Reason {
	switch {
	case p.ForceBlockedNodes && c.GracePeriod != nil:
		return Reason{}
	case p.ForceBlockedNodes:
		blocked.Message += "; nothing would end the drain, because the NodeClaim has no terminationGracePeriod"
	case !blocked.Passes:
		blocked.Message += "; this is the last chance before the node expires, and the policy does not force it (surge.forceBlockedNodes)"
	}
	return blocked
}

// WorkloadAtRisk says which workload must not lose its pods on the node of c now, or returns "". It is about workloads
// with other pods. If a PodDisruptionBudget selects the pod, that decides instead.
func (s *Snapshot) WorkloadAtRisk(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) string {
	if !c.IsPaced() { // else lossHoldsPace has asked
		if why := s.whyLossHolds(c.NodeName, false, now); why != "" {
			return why
		}
	}
	d := s.departureFrom(c, now)
	if len(d.On.Budgets)+len(d.On.Unguarded) == 0 {
		return ""
	}
	if s.WayFor(p, c, now).Paced {
		return d.WhyTooFewAreUp(func(r workload.Pod) bool { return s.isLeaving(r.Node) || !r.Fails(now) })
	}
	for _, o := range ahead {
		d.Ahead = append(d.Ahead, workload.Neighbour{Node: o.node, On: s.OnNode(o.node)})
	}
	var drained []string
	for _, other := range s.Elsewhere {
		drained = append(drained, other.Draining...)
		if !c.IsPaced() { // two paced nodes would wait for each other
			drained = append(drained, other.Paced...)
		}
	}
	if why := d.WhyNotAtOnce(drained); why != "" {
		return why
	}
	for _, other := range s.Elsewhere {
		if len(other.Evicted) == 0 || times.HasPassed(other.StuckAt, now) {
			continue
		}
		if w, found := d.WithoutSuccessor(other.Evicted); found {
			return fmt.Sprintf("%s lacks a pod since a drain in NodePool %s, and has no PodDisruptionBudget", w, other.NodePool)
		}
	}
	return d.WhyTooFewAreUp(func(workload.Pod) bool { return false })
}

// isLeaving reports whether a node of any NodePool is being drained. Karpenter taints the node a moment after its NodeClaim
// was deleted.
func (s *Snapshot) isLeaving(n workload.Node) bool {
	draining := slices.ContainsFunc(s.Elsewhere, func(r RotationElsewhere) bool { return slices.Contains(r.Draining, n.Claim) })
	return n.Leaving || draining
}
