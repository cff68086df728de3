package rotation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// A node that is being deleted stops its pool (N-34), but only until it counts as stuck. From then on it is reported, and holds up only the
// nodes that share something with it (N-214 to N-217). The time alone decides, because the watch cache has no pods.

// mostStuckDrains is how many stuck drains of tasuki stop a pool. One can be the fault of its pods. A second one suggests that
// replacing nodes causes it, for example with a broken image.
const mostStuckDrains = 2

// StuckFrom returns from when c counts as stuck, or the zero time if it is not being deleted. Its pods have the time to get a new node and
// to move. A drain of tasuki has longer, because it began when nothing was in its way.
func (p *Policy) StuckFrom(c *NodeClaim) time.Time {
	if c.Deleting.IsZero() {
		return time.Time{}
	}
	allowed := times.AddDurations(p.ReadyTimeout, p.DrainTime(c.GracePeriod))
	if c.RotationState() == record.StateDraining {
		allowed = max(allowed, terms.LongestDrain(nil))
	}
	from := times.LaterOf(c.Deleting, c.OnlyJobsUntil()).Add(allowed)
	if c.GracePeriod != nil {
		return times.EarlierOf(from, c.Deleting.Add(terms.LongestDrain(c.GracePeriod)))
	}
	return from
}

// IsStuck reports whether c, which may be nil, is stuck in deletion.
func (s *Snapshot) IsStuck(c *NodeClaim, now time.Time) bool {
	p := s.Governance.Policy
	return c != nil && !c.Deleting.IsZero() && p != nil && !now.Before(p.StuckFrom(c))
}

// stuckClaims returns the NodeClaims that are stuck, ordered by name.
func (s *Snapshot) stuckClaims(now time.Time) (stuck []*NodeClaim) {
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; !c.Deleting.IsZero() && s.IsStuck(c, now) { // this runs for each node of the pool
			stuck = append(stuck, c)
		}
	}
	slices.SortFunc(stuck, func(a, b *NodeClaim) int { return strings.Compare(a.Name, b.Name) })
	return stuck
}

// nextStuck returns when another NodeClaim becomes stuck, or the zero time.
func (s *Snapshot) nextStuck(p *Policy, now time.Time) (next time.Time) {
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; p != nil && !s.IsStuck(c, now) {
			next = times.EarlierOf(next, p.StuckFrom(c))
		}
	}
	return next
}

// WithoutStuck returns the rotations that form the group. A stuck one keeps its anchor, but no other one waits for it.
func (s *Snapshot) WithoutStuck(all []*Rotation, now time.Time) []*Rotation {
	return slices.DeleteFunc(slices.Clone(all), func(r *Rotation) bool { return s.IsStuck(r.Old, now) })
}

func tooManyDrainsAreStuck(s *Snapshot, p *Policy, _ *NodeClaim, now time.Time) Reason {
	var ours []string
	for _, c := range s.stuckClaims(now) {
		if c.RotationState() == record.StateDraining && !c.isEmptied() && !p.mayHaveForced(c) {
			ours = append(ours, c.Name)
		}
	}
	if len(ours) < mostStuckDrains {
		return Reason{}
	}
	return Reason{Code: reason.Disruption, Message: fmt.Sprintf("tasuki starts no rotation while %d of its drains are stuck: %s", len(ours), ListSome(ours, MaxBlockersInMessage, ", "))}
}

// mayHaveForced reports whether the drain of c could begin in spite of a blocked pod (N-28). It is then meant to last for the grace period.
func (p *Policy) mayHaveForced(c *NodeClaim) bool {
	last, expires := p.LastChance(c.Life(), c.Deleting)
	return p.ForceBlockedNodes && c.GracePeriod != nil && expires && !c.Deleting.Before(last)
}

// whyWorkloadIsAtRisk says what c shares with a stuck node (N-215). If there is nothing, it returns WorkloadAtRisk.
func (s *Snapshot) whyWorkloadIsAtRisk(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) string {
	if len(s.PodsOn(c.NodeName)) == 0 {
		return s.WorkloadAtRisk(p, c, now, ahead...)
	}
	var own []string
	for i, stuck := range s.stuckClaims(now) {
		if i == 0 {
			own = s.OnNode(c.NodeName).Ties()
		}
		var theirs []string
		if v, kept := s.keptMemo(stuck, now, nil); kept {
			theirs = v.ties
		} else {
			theirs = s.OnNode(stuck.NodeName).Ties()
		}
		for _, tie := range own {
			if slices.Contains(theirs, tie) {
				return fmt.Sprintf("%s also has a pod on node %s, which is stuck in deletion", tie, stuck.NodeName)
			}
		}
	}
	return s.WorkloadAtRisk(p, c, now, ahead...)
}

// StuckNode is a NodeClaim that is stuck in deletion.
type StuckNode struct {
	NodeClaim string
	Blocker   string // kind and name of the first object that holds it
	Finding   Reason
}

// StuckNodes returns the nodes that are stuck, and what holds them.
func (s *Snapshot) StuckNodes(now time.Time) (nodes []StuckNode) {
	for _, c := range s.stuckClaims(now) {
		var node StuckNode
		if v, kept := s.keptMemo(c, now, nil); kept {
			nodes = append(nodes, v.stuck)
		} else if len(s.Ask(func() { node = s.describeStuck(c, now) })) == 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (s *Snapshot) describeStuck(c *NodeClaim, now time.Time) StuckNode {
	blocker, why := "a finalizer or a volume", "no workload pod is left, so a finalizer or a volume holds it"
	left := s.OnNode(c.NodeName).HoldingDeletion(now)
	if blockers := pods.EvictionBlockers(left, s.BudgetsOn(c.NodeName), now); len(blockers) > 0 {
		blocker, why = blockers[0].Kind+" "+blockers[0].Name, JoinBlockers(blockers)
	} else if len(left) > 0 {
		blocker, why = "Pod "+left[0].Namespace+"/"+left[0].Name, "still on the node: "+s.listPodsLeft(c.NodeName)
	}
	f := warning("DeletionStuck", "end what holds it up, for example by deleting a pod that may not be evicted: see docs/nodes/runbook.md#deletionstuck", "NodeClaim %s is being deleted since %s: %s", c.Name, times.FormatTime(c.Deleting), why)
	f.On, f.Varies = c.Object, true
	return StuckNode{c.Name, blocker, f}
}

func StuckFindings(nodes []StuckNode) (findings []Reason) {
	for _, n := range nodes {
		findings = append(findings, n.Finding)
	}
	return findings
}
