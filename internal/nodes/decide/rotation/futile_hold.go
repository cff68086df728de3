package rotation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
	"github.com/tasuki-io/tasuki/internal/window"
)

// If no window will replace a drifted node, the mark of the window only turns its drift into its expiry (N-431). Both stop the pods outside the
// window, but the drift launches their next node first, and waits while it gets none.

// foreseenExpiry is how far ahead tasuki plan warns of an expiry by default. A node with more time keeps its mark, because nobody was warned.
const foreseenExpiry = 30 * 24 * time.Hour

// outlook says whether a window will replace a drifted node before it expires.
type outlook int

const (
	replacedInWindow outlook = iota
	replacedUnlessHeldUp
	missesAllWindows
)

// noteOutlooks judges the drifted nodes that wait for a window. It asks for nothing.
func (p *Protection) noteOutlooks() {
	s, policy := p.pool, p.pool.Governance.Policy
	hasWindows := policy.Invalid == "" && !poolIsFrozen(s, nil, nil, p.now).Applies()
	if !p.isWindowShut || !hasWindows || s.NodePool.KeepsDrifted || s.driftBegan().IsZero() {
		return
	}
	next, opens := policy.Windows.Next(p.now)
	if !opens {
		return
	}
	horizon := p.now.Add(foreseenExpiry)
	firstDrift := next.Start
	if len(s.NodePool.NoDrift) > 0 {
		firstDrift = policy.FirstChanceOfKarpenter(s.NodePool.NoDrift, next.Start, horizon)
	}
	p.outlooks = map[string]outlook{}
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		waits := s.hasWindowPod(c.NodeName) || s.Nodes[c.NodeName].IsKeptForWindow()
		switch {
		case !waits, c.Drifted.IsZero(), c.ExpireAfter == nil, c.Deadline().After(horizon):
		case times.HasPassed(firstDrift, c.Deadline()):
		case !policy.mayStartBeforeExpiry(s.NodePool, c, next.Start):
			p.outlooks[c.NodeName] = missesAllWindows
		case c.GracePeriod != nil && !policy.ForceBlockedNodes: // without a grace period, Karpenter's drift leaves a blocked node alone, too
			p.outlooks[c.NodeName] = replacedUnlessHeldUp
		}
	}
}

// mayStartBeforeExpiry reports whether the policy lets a rotation of c begin in one of the windows from an opening on.
func (p *Policy) mayStartBeforeExpiry(pool NodePool, c *NodeClaim, opening time.Time) bool {
	if c.Deadline().Before(opening) || !p.CanStart(pool) {
		return false
	}
	isLongEnough := func(o window.Occurrence) bool { return !p.IsTooLate(c, o.Start) }
	return !p.FinishInWindow || slices.ContainsFunc(p.Windows.Between(opening, c.Deadline()), isLongEnough)
}

// isHeldUpForGood reports whether a pod keeps every rotation from the node until a person edits it or its budget. The delay of an override passes.
func (s *Snapshot) isHeldUpForGood(p *Policy, node string, now time.Time) bool {
	on := s.OnNode(node)
	neverLeaves := func(pod *corev1.Pod) bool {
		staysClosed := func(b pods.Budget) bool {
			return b.Selects(pod) && b.Expected <= b.Desired && now.Sub(b.ClosedSince) >= pods.RecoveryTime
		}
		staysProtected := pods.HasDoNotDisrupt(pod, now) && !pods.CanEnd(pod) && pods.ProtectedUntil(pod, now).IsZero()
		// With waitForPods, a cordon may open the budget (N-212).
		return staysProtected || (!p.WaitForPods && slices.ContainsFunc(on.Budgets, staysClosed))
	}
	// The fates cost reads and dry runs. They are needed because a hand-over or a hook can move such a pod.
	if !slices.ContainsFunc(on.Pods, neverLeaves) {
		return false
	}
	holdsUp := func(f workload.Fate) bool { return len(f.Blockers) > 0 && neverLeaves(f.Pod) && !f.Override.Applies() }
	return slices.ContainsFunc(s.FatesOn(p, s.ClaimOnNode(node), now), holdsUp)
}

// podsDecideHold reports whether only the pods of a node can say whether its protection is futile.
func (p *Protection) podsDecideHold(node string) bool {
	return p.outlooks[node] == replacedUnlessHeldUp || (p.outlooks[node] == missesAllWindows && p.pool.hasWindowClaim[node])
}

// judgeHold asks for the pods of such a node. If its drain would erase data, each hour until its expiry is one in which a person can save that.
func (p *Protection) judgeHold(node string) (isFutile bool) {
	if p.pool.hasDataAtStake(node) {
		return false
	}
	return p.outlooks[node] == missesAllWindows || p.pool.isHeldUpForGood(p.pool.Governance.Policy, node, p.now)
}

// isHoldFutile reports whether no window would end the protection of a node. If its pods are not read, its mark says so.
func (p *Protection) isHoldFutile(n Node, seen occupancy, isJudged bool) bool {
	if !p.podsDecideHold(n.Name) {
		return p.outlooks[n.Name] == missesAllWindows
	}
	if isJudged {
		return seen.isHoldFutile
	}
	return n.keptFor() == "" && n.protectedFor() == ""
}

// FirstChanceOfKarpenter returns when Karpenter may first drain a pod that moves only in a window: the node is not protected (N-315), and none of
// these budgets is active. It returns the zero time if that is not between the two times.
func (p *Policy) FirstChanceOfKarpenter(closed []terms.BudgetPeriod, from, to time.Time) time.Time {
	for _, o := range p.Windows.Between(from, to) {
		shuts := to
		if !o.End.IsZero() {
			shuts = o.End.Add(-MarginOfWindow(o.End.Sub(o.Start)))
		}
		if at := FirstTimeWithout(closed, times.LaterOf(from, o.Start), shuts); !at.IsZero() {
			return at
		}
	}
	return time.Time{}
}

// FirstTimeWithout returns the first time at which none of the periods is active. It returns the zero time if they cover all the time until end.
func FirstTimeWithout(periods []terms.BudgetPeriod, at, end time.Time) time.Time {
	for at.Before(end) {
		next := at
		for _, period := range periods {
			if until, isActive := period.End(at); isActive {
				next = times.LaterOf(next, times.EarlierOf(until, end))
			}
		}
		if next.Equal(at) {
			return at
		}
		at = next
	}
	return time.Time{}
}
