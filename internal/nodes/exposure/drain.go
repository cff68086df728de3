package exposure

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Cause says why a node is drained.
type Cause string

// The causes.
const (
	Consolidation Cause = "consolidation"
	Drift         Cause = "drift"
	Expiry        Cause = "expiry"
	Spot          Cause = "spot"
	GracePeriod   Cause = "gracePeriod"
	LateRotation  Cause = "lateRotation"
	Deletion      Cause = "deletion"
)

var causeWords = map[Cause]struct{ name, onNode string }{
	Consolidation: {name: "consolidation"},
	Spot:          {name: "a spot notice"},
	Drift:         {"drift", "Karpenter drains a drifted node although the pod may not be evicted, and ends the pod after terminationGracePeriod"},
	Expiry:        {"expiry", "the node can expire before tasuki replaces it"},
	GracePeriod:   {"a forced drain", "the pod may not be evicted, so a drain ends it only after the node's terminationGracePeriod"},
	LateRotation:  {"a late rotation", "the rotation of the node goes on after its window has closed"},
	Deletion:      {"a drain under way", "Karpenter is already removing the node"},
}

// Drain is one way in which a workload can lose its last ready pod outside the window.
type Drain struct {
	// consolidation, drift (a new image or template), expiry, spot, lateRotation, deletion, or gracePeriod for a pod that may not be evicted.
	Cause     Cause     `json:"cause"`
	NodeClaim string    `json:"nodeClaim,omitempty"` // omitted if it can be any node; can be a future one of the forecast
	Node      string    `json:"node,omitempty"`      // omitted for a future one
	At        time.Time `json:"at,omitzero"`         // about when the pod ends; omitted if nobody can tell
}

// describe is for a drain of the forecast. The time is in UTC.
func (d Drain) describe(workload string) string {
	text := workload + " on " + d.NodeClaim + ": " + causeWords[d.Cause].onNode
	if d.At.IsZero() {
		return text
	}
	return text + "; expect the pod to end at " + times.FormatTime(d.At)
}

// drains returns those that can reach a pod of the workload outside the window.
func (f Facts) drains() (all []Drain) {
	if f.IsAlwaysOpen {
		return nil
	}
	all = slices.Clone(f.Forecast)
	addIf := func(applies bool, cause Cause) {
		if applies && !hasCause(all, cause) {
			all = append(all, Drain{Cause: cause})
		}
	}
	isKept, isBlocked := f.HasLabel && f.isGoverned() && !f.IsPinned, f.Blocker != ""
	holdsNode := f.IsPinned || !f.IsForecast && isBlocked && !f.isHandedOver()
	addIf(f.Consolidates && !isKept && !isBlocked, Consolidation)
	addIf(f.Drifts && (!isKept || f.CrashesOnDrifted) && (!isBlocked || f.ForcesPods), Drift)
	addIf(f.Expires && (!f.isGoverned() || f.LosesNodes || f.IsTight || holdsNode), Expiry)
	addIf(f.SharesVolume && f.Budget == KeepsAPod, GracePeriod) // the budget waits for a successor that cannot start
	addIf(f.MayUseSpot, Spot)
	addIf(f.isGoverned() && f.canRotateLate(), LateRotation)
	return all
}

// canRotateLate reports whether a rotation of the pod's node can go on after its window. The label prevents that only if a later window has
// time for the node (N-317).
func (f Facts) canRotateLate() bool {
	switch {
	case f.FinishesInWindow:
		return false
	case f.MustEndLate, f.FitNoWindow && (f.Expires || f.ReplacesDrifted):
		return true
	}
	return !f.HasLabel && (f.EndsLate || f.ReplacesDrifted)
}

func hasCause(drains []Drain, causes ...Cause) bool {
	return slices.ContainsFunc(drains, func(d Drain) bool { return slices.Contains(causes, d.Cause) })
}

// gaps returns the drains that can take the last ready pod, at any number of replicas.
func (f Facts) gaps() []Drain {
	return slices.DeleteFunc(f.drains(), func(d Drain) bool { return !f.stopsSingle(d.Cause) && !f.stopsSeveral(d.Cause) })
}

func (f Facts) stopsSingle(cause Cause) bool {
	switch {
	case f.Fewest > 1:
		return false
	case f.IsPinned, f.isHandOverInVain():
		return true
	case cause == Spot: // a notice may be too short for a launch
		return true
	case cause == Expiry && f.LacksNode: // Karpenter launches no node before this drain
		return true
	case cause == LateRotation:
		return !f.isHandedOver()
	}
	return !f.isHandedOver() || !f.HasWebhook || f.IsWebhookBroken || f.LacksTime
}

func (f Facts) stopsSeveral(cause Cause) bool {
	switch {
	case f.Most < 2:
		return false
	case f.IsPinned, f.SharesVolume, f.HasLocalTraffic && !f.AreSpread:
		return true
	case cause == Spot: // the cloud asks no budget
		return !f.AreSpread
	case cause == LateRotation && f.Paces && f.Budget == NoBudget:
		return f.EndsWithNode
	}
	return f.Budget != KeepsAPod || f.EndsWithNode || f.LacksTime || f.blocksNode()
}

func (f Facts) isGoverned() bool { return f.HasPolicy && !f.IsAbsent }

func (f Facts) canRunTwice() bool {
	return f.Fewest == 1 && f.NoSecondPod.Cause == workload.NoCause && !f.EndsWithNode && !f.HasNoSurge
}

func (f Facts) isHandOverInVain() bool { return f.StartsSlowly || f.HasLocalTraffic }

// blocksNode reports whether not even a hand-over lets the pods leave.
func (f Facts) blocksNode() bool { return f.Blocker != "" && !(f.canRunTwice() && f.SuccessorUnblocks) }

func (f Facts) isHandedOver() bool {
	return f.canRunTwice() && !f.blocksNode() && f.isGoverned() && f.HandsOver && f.MovesPods
}
