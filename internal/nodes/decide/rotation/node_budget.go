package rotation

import (
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// GroupLimit says how many nodes of a pool may be replaced at the same time.
type GroupLimit struct {
	Nodes  int
	Budget *terms.NodeBudget // that makes it fewer than the policy wants; nil if none does
}

// Cause returns a remark for messages that names the budget, or "" if the policy sets the limit.
func (l GroupLimit) Cause() string {
	if l.Budget == nil {
		return ""
	}
	return fmt.Sprintf("; spec.disruption.budgets of the NodePool (%s) limits a group to %d", l.Budget.Text, l.Nodes)
}

// GroupLimit returns the limit that the policy and the active budgets set now (N-200, N-210). One node is always allowed, because
// no budget keeps a node from expiring.
func (s *Snapshot) GroupLimit(p *Policy, now time.Time) GroupLimit {
	limit := GroupLimit{Nodes: p.NodesAtATime(s.CountNodesWithoutSurges(now))}
	if p.Way().Overlaps { // a broken image reaches few nodes (N-286)
		limit.Nodes = min(limit.Nodes, 1+s.NodePool.pacedSuccesses(p, now))
	}
	size, broken := s.CountForBudgets(now)
	for i, b := range s.NodePool.NodeBudgets {
		if allowed := max(1, b.Allows(size)-broken); allowed < limit.Nodes {
			if _, active := b.End(now); active {
				limit = GroupLimit{allowed, &s.NodePool.NodeBudgets[i]}
			}
		}
	}
	return limit
}

// CountForBudgets returns the number of nodes that a percentage refers to, and how many broken or stuck nodes use up a budget. As in Karpenter,
// a node that is still starting counts for neither.
func (s *Snapshot) CountForBudgets(now time.Time) (size, broken int) {
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if c.isEmptied() {
			continue
		}
		if c.Ready {
			size++
		}
		if n, ok := s.Nodes[c.NodeName]; ok && c.Ready && !n.Ready && c.Deleting.IsZero() || s.IsStuck(c, now) {
			broken++
		}
	}
	return min(size, s.CountNodesWithoutSurges(now)), broken
}

// UsualGroupLimit returns the limit for a healthy pool of this size. It leaves out budgets with a schedule.
func (p *Policy) UsualGroupLimit(pool NodePool, size int) GroupLimit {
	limit := GroupLimit{Nodes: p.NodesAtATime(size)}
	for i, b := range pool.NodeBudgets {
		if b.Starts == nil && b.Allows(size) < limit.Nodes {
			limit = GroupLimit{b.Allows(size), &pool.NodeBudgets[i]}
		}
	}
	return limit
}

// nextBudgetChange returns when a budget with a schedule begins or ends next, or the zero time.
func (n *NodePool) nextBudgetChange(now time.Time) (next time.Time) {
	for _, b := range n.NodeBudgets {
		change, active := b.End(now)
		if !active {
			change = b.NextStart(now)
		}
		if change.After(now) { // not if the schedule starts again all the time
			next = times.EarlierOf(next, change)
		}
	}
	return next
}

// whyGroupIsFull returns a reason if the drain would be one disruption too many (N-203).
func (r *Underway) whyGroupIsFull() Reason {
	limit := r.Pool.GroupLimit(r.policy, r.now)
	tolerated := limit.Nodes - 1
	for _, o := range r.others {
		if o.State != record.Pacing {
			continue
		}
		if tolerated--; tolerated < 0 {
			return Reason{Code: reason.Disruption, Message: fmt.Sprintf("tasuki moves the pods of NodeClaim %s%s", o.Claim, limit.Cause())}
		}
	}
	why := r.Pool.otherDisruption([]string{r.Claim}, tolerated, r.now)
	if why.Applies() {
		why.Message += limit.Cause()
	}
	return why
}
