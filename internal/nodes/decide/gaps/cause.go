// Package gaps decides when a drain has interrupted a workload (N-313, N-461). It only watches pods and nodes. With the code whose promise
// it checks, it shares nothing but the meaning of "down".
package gaps

import (
	"cmp"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Cause is the kind of drain that has ended a pod.
type Cause string

// The causes.
const (
	Consolidation Cause = "consolidation"
	Drift         Cause = "drift"
	Expiry        Cause = "expiry"
	Spot          Cause = "spot"      // a spot node was deleted: after a notice, or by a person
	Deletion      Cause = "deletion"  // somebody has deleted the NodeClaim or the Node
	NodeDrain     Cause = "nodeDrain" // kubectl drain, kured, cluster-autoscaler, the upgrade of a node group, or a reboot
	Rotation      Cause = "rotation"
	Repair        Cause = "repair"  // Karpenter has replaced a node that is not healthy
	Unknown       Cause = "unknown" // Karpenter has named a reason that this release does not know

	noDrain Cause = ""
)

// Causes lists all causes.
var Causes = []Cause{Consolidation, Drift, Expiry, Spot, Deletion, NodeDrain, Rotation, Repair, Unknown}

// causeOfDisruption has the reasons of Karpenter's condition DisruptionReason.
var causeOfDisruption = map[string]Cause{"Underutilized": Consolidation, "Empty": Consolidation, "Drifted": Drift, "Unhealthy": Repair}

// Marks is what a Node and its NodeClaim have shown. It outlasts both.
type Marks struct {
	NodeUID     string
	Version     string // the last resourceVersion of the Node that its watch has shown; empty when the Node is gone
	Pool, Claim string
	IsSpot      bool

	Deleted time.Time // when the deletion of the NodeClaim or the Node began
	Stopped time.Time // when the machine began to stop, or the Node was gone

	// These are known when the deletion of the NodeClaim has been seen.
	IsClaimDeleted bool
	Disruption     string    // the reason of its condition DisruptionReason
	IsDrifted      bool      // it had the condition Drifted
	IsRotated      bool      // tasuki has deleted it
	Expires        time.Time // zero if it never does
	Deadline       time.Time // the end of terminationGracePeriod

	// IsPicked is set if Karpenter had tainted the Node before the deletion. Karpenter 1.0 shows its choice in no other way.
	IsPicked bool

	// Stepped has the first pod of each step of the last attempt. A pod whose budget is overridden has a step of its own.
	Stepped []string
	// Overridden has the budget of each such pod. It is empty if 582d1ac has deleted the pod.
	Overridden map[string]string

	Attempt    Span // tasuki rotates the node
	Cordon     Span
	Taint      Span // of a program that drains without a cordon
	SpotNotice Span
}

// Span is the last time in which a node had a mark, by the clock of this process.
type Span struct{ From, Until time.Time }

// Set notes whether the mark is there now.
func (s *Span) Set(isThere bool, now time.Time) {
	isOpen := !s.From.IsZero() && s.Until.IsZero()
	switch {
	case isThere && !isOpen:
		*s = Span{From: now}
	case !isThere && isOpen:
		s.Until = now
	}
}

// BeganBy moves the beginning of a mark that is still there to a time at which it is known to have existed.
func (s *Span) BeganBy(at time.Time) {
	if !s.From.IsZero() && s.Until.IsZero() {
		s.From = times.EarlierOf(s.From, at)
	}
}

// markSlack is how far the watch of nodes may be from that of pods. With more, a cordon after an eviction would make that a drain.
const markSlack = 2 * time.Second

func (s Span) covers(at time.Time) bool {
	return times.HasPassed(s.From, at.Add(markSlack)) && !times.HasPassed(s.Until, at.Add(-markSlack))
}

// moment is one time by two clocks. They differ if a clock is wrong, or if the watch is late.
type moment struct {
	at   time.Time // as the pod says
	seen time.Time // by this process
}

func (m moment) isIn(s Span) bool { return s.covers(m.at) || s.covers(m.seen) }

// wasDeletedAt allows for a second, because Kubernetes cuts its times off there.
func (m Marks) wasDeletedAt(at time.Time) bool {
	return times.HasPassed(m.Deleted, at.Add(time.Second))
}

// drainAt returns the drain that was under way on the node.
func (m Marks) drainAt(when moment) Cause {
	switch {
	case m.wasDeletedAt(when.at):
		return m.whyDeleted()
	case when.isIn(m.SpotNotice):
		return Spot
	case when.isIn(m.Attempt):
		return Rotation
	case when.isIn(m.Cordon), when.isIn(m.Taint):
		return NodeDrain
	}
	return noDrain
}

// whyDeleted does not go by the condition Drifted alone, because a disruption budget can keep a drifted node until it expires.
func (m Marks) whyDeleted() Cause {
	isPicked := m.IsClaimDeleted && m.IsPicked && m.Disruption == ""
	switch {
	case times.HasPassed(m.Expires, m.Deleted):
		return Expiry
	case m.IsRotated:
		return Rotation
	case m.Disruption != "":
		return cmp.Or(causeOfDisruption[m.Disruption], Unknown)
	case isPicked && m.IsDrifted:
		return Drift
	case isPicked:
		return Consolidation
	case m.IsSpot:
		return Spot
	}
	return Deletion
}
