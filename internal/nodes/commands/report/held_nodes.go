package report

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// afterFreeze returns a time at which the snapshot shows what its policy holds. A freeze for good has a remedy of its own.
func afterFreeze(s *rotation.Snapshot, now time.Time) time.Time {
	return times.LaterOf(now, s.NodePool.Freeze().At)
}

// isExceptedIn reports whether the policy has moveInWindow, but not for the namespace of the workload.
func (r resident) isExceptedIn(s *rotation.Snapshot, now time.Time) bool {
	at := afterFreeze(s, now)
	return r.MayBeHeld && s.Holds(at) && !s.HoldsIn(r.Sample.Namespace, at)
}

// heldNodes counts the nodes that moveInWindow or the label keeps from consolidation, or would keep.
func heldNodes(s *rotation.Snapshot, all []resident, now time.Time) exposure.HeldNodes {
	count := exposure.HeldNodes{Nodes: len(s.NodeClaims)}
	end := now.AddDate(0, 0, DefaultDays)
	if !consolidatesOutsideWindow(s, now, end) {
		return count
	}
	held, labelled := map[*rotation.NodeClaim]bool{}, map[*rotation.NodeClaim]bool{}
	for _, r := range all {
		isHeld := r.IsHeldToday() && !r.isExceptedIn(s, now)
		for _, place := range r.places {
			switch {
			case pods.MovesInWindow(place.pod):
				labelled[place.claim] = true
			case isHeld && place.claim.Deleting.IsZero():
				held[place.claim] = true
			}
		}
	}
	for claim := range labelled {
		delete(held, claim)
	}
	if s.Holds(now) {
		count.Kept = len(held)
	} else {
		count.WouldKeep = len(held)
	}
	// Without a policy, the label keeps no node yet.
	p := validPolicyOf(s)
	if p != nil || len(held) > 0 {
		maps.DeleteFunc(labelled, func(c *rotation.NodeClaim, _ bool) bool { return !c.Deleting.IsZero() })
		count.Labelled = len(labelled)
		maps.Copy(held, labelled)
	}
	if p != nil && len(p.Windows.Between(now, end)) > 0 && p.FirstChanceOfKarpenter(s.NodePool.NoConsolidation, now, end).IsZero() {
		count.ForGood = len(held)
	}
	count.CPU = roomOn(held, corev1.ResourceCPU, s, all)
	count.Memory = roomOn(held, corev1.ResourceMemory, s, all)
	return count
}

// roomOn leaves out the nodes whose size the input does not show.
func roomOn(claims map[*rotation.NodeClaim]bool, name corev1.ResourceName, s *rotation.Snapshot, all []resident) (room exposure.Room) {
	hasSize := map[*rotation.NodeClaim]bool{}
	for c := range claims {
		size, isKnown := s.Nodes[c.NodeName].Allocatable[name]
		hasSize[c] = isKnown
		room.Allocatable += size.AsApproximateFloat64()
	}
	for _, r := range all {
		for _, place := range r.places {
			if hasSize[place.claim] {
				requested := pods.Requests(place.pod)[name]
				room.Requested += requested.AsApproximateFloat64()
			}
		}
	}
	return room
}

// CostRows returns the cost of a plan for tables, with the nodes that stay between windows.
func (p Plan) CostRows() []rotation.NamedValue {
	rows, held := p.Cost.Rows(), p.OutsideWindow.HeldNodes
	kept := held.Kept + held.Labelled
	if kept == 0 || len(rows) == 0 {
		return rows
	}
	value := fmt.Sprintf("%d of %d (the extra node hours leave these out)", kept, held.Nodes)
	return slices.Insert(rows, 0, rotation.NamedValue{Name: "nodes kept between windows", Value: value})
}

// consolidatesOutsideWindow reports whether Karpenter may take a node that has pods while no window is open.
func consolidatesOutsideWindow(s *rotation.Snapshot, from, to time.Time) bool {
	n := s.NodePool
	return !n.OptsOut && !n.Static && !finding.IsConfined(validPolicyOf(s), n.NoConsolidation, from, to)
}

// priceOfNewPolicies returns what the new policies of a proposal would keep. The snapshots of their pools have the draft.
func priceOfNewPolicies(p proposal.Proposal, r proposal.Request, all []*inventory.Workload) (sum exposure.HeldNodes) {
	for _, s := range r.Pools {
		isNew := r.Kept[s.Governance.Policy.Name] == nil
		if isNew && !slices.Contains(p.LeftOut, s.NodePool.Name) {
			sum = sum.Plus(heldNodes(s, residentsOf(s, all), r.Now))
		}
	}
	sum.Kept, sum.WouldKeep = 0, sum.Kept+sum.WouldKeep
	if sum.IsZero() { // labelled pods keep their nodes under any policy
		return exposure.HeldNodes{}
	}
	return sum
}
