package rotation

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// This file says which program replaces a drifted node that has waited for the window because of a labelled pod (N-314). If the marks went at
// the opening, Karpenter's drains and tasuki's rotations would run side by side, and both would launch nodes. So only the nodes without a
// turn in this window go to Karpenter.

// replacesDriftedItself reports whether the rotations of the open window get on, so that such nodes can wait for their turn.
func (p *Protection) replacesDriftedItself() bool {
	s, policy := p.pool, p.pool.Governance.Policy
	if len(s.WindowWorkloads) == 0 || p.isWindowShut {
		return false
	}
	for why := range s.AllReasonsNotToStart(policy, nil, p.now) {
		switch why.Code {
		case reason.Disruption, reason.MaxRotations, reason.Cooldown, reason.FailurePause:
		default:
			return false
		}
	}
	return len(p.group) > 0 || p.now.Before(p.latestStart())
}

// latestStart returns by when the next rotation has to begin. If none does, whatever the cause, Karpenter gets the rest of the window.
func (p *Protection) latestStart() time.Time {
	pool, policy := &p.pool.NodePool, p.pool.Governance.Policy
	o, _ := policy.Windows.At(p.now)
	success, _ := pool.LastRotation().Past(p.now)
	failure, _ := pool.LastFailure().Past(p.now)
	opened := times.LaterOf(o.Start, pool.Freeze().At)
	rested := times.LaterOf(success.Add(policy.CooldownAfter), failure)
	return times.LaterOf(opened, rested).Add(idleTimeIn(o))
}

// idleTimeIn returns after how long without a start the rotations of a window count as stalled.
func idleTimeIn(o window.Occurrence) time.Duration { return min(longestPause, o.End.Sub(o.Start)/2) }

// turnsInWindow returns the due NodeClaims whose rotations are expected to begin in the open window, by name. It asks for nothing.
func (p *Protection) turnsInWindow() map[string]bool {
	s, policy := p.pool, p.pool.Governance.Policy
	var queue []*NodeClaim
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		isUnderWay := slices.ContainsFunc(p.group, func(r *Rotation) bool { return r.Claim == c.Name })
		if !isUnderWay && p.mayBeCandidate(c) {
			queue = append(queue, c)
		}
	}
	slices.SortFunc(queue, CompareDeadlines)

	o, _ := policy.Windows.At(p.now)
	atATime := max(1, policy.UsualGroupLimit(s.NodePool, len(s.NodeClaims)).Nodes)
	round := times.AddDurations(policy.ThroughputFor(s.NodePool).TRotEst, policy.CooldownAfter)
	first := p.beginOfRound(round)
	turns := map[string]bool{}
	for _, c := range queue {
		roundsAhead := (len(p.group) + len(turns)) / atATime
		start := times.LaterOf(p.now, first.Add(times.MultiplyDuration(round, roundsAhead)))
		if times.HasPassed(o.End, start) {
			break
		}
		if !policy.IsTooLate(c, start) {
			turns[c.Name] = true
		}
	}
	return turns
}

// beginOfRound returns when the rotations under way began, or else when the next ones may. A round that takes too long counts as ending now.
func (p *Protection) beginOfRound(round time.Duration) (began time.Time) {
	if len(p.group) == 0 {
		success, _ := p.pool.NodePool.LastRotation().Past(p.now)
		return times.LaterOf(p.now, success.Add(p.pool.Governance.Policy.CooldownAfter))
	}
	began = p.now
	for _, r := range p.group {
		began = times.EarlierOf(began, r.began())
	}
	return times.LaterOf(began, p.now.Add(-round))
}

// hasWaitedForWindow reports whether a labelled pod has kept the drifted NodeClaim c until this window. After a failed attempt, Karpenter may try.
func (p *Protection) hasWaitedForWindow(c *NodeClaim) bool {
	return p.pool.keepsFromDrift(c, p.now) && c.RetryCount() == 0
}

// mayBeCandidate reports whether c is due, and only its pods can hold it up.
func (p *Protection) mayBeCandidate(c *NodeClaim) bool {
	s, policy := p.pool, p.pool.Governance.Policy
	var standing Code
	s.Knows(func() { standing, _, _ = s.StandingOf(policy, c, p.now) })
	return standing == reason.Eligible || standing == reason.NotRead || standing.Scope() == reason.OfPods
}

// keepsFromDrift reports whether the label keeps a drifted node from Karpenter. A node that drifts in an open window has no mark.
func (s *Snapshot) keepsFromDrift(c *NodeClaim, now time.Time) bool {
	if !s.isKeptBetweenWindows(c.NodeName) || s.WindowPodsCrash(c.NodeName, now) {
		return false
	}
	o, isOpen := s.Governance.Policy.Windows.At(now)
	return !isOpen || c.Drifted.Before(o.Start)
}

// LeftToKarpenter returns the drifted NodeClaims with labelled pods that Karpenter may replace now. A forecast does not play that.
func (s *Snapshot) LeftToKarpenter(now time.Time) (claims []string) {
	p := s.Protection(now)
	if p.isWindowShut {
		return nil
	}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		isFree := c.Deleting.IsZero() && !c.isInFlight() && !s.Nodes[c.NodeName].hasDoNotDisrupt()
		if isFree && p.leftToDrift[c.NodeName] && s.hasWindowPod(c.NodeName) && !s.KeepsDatabase(c, now) {
			claims = append(claims, c.Name)
		}
	}
	slices.Sort(claims)
	return claims
}
