package explain

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// StopCause says why the label noderotation.io/move-in-window does not keep a pod until a window.
type StopCause string

// The causes.
const (
	StopBySpot            StopCause = "spot"
	StopByExpiry          StopCause = "expiry"
	StopByGracePeriod     StopCause = "gracePeriod"
	StopByDrift           StopCause = "drift"
	StopByLateRotation    StopCause = "lateRotation"
	StopByDeletion        StopCause = "deletion"
	StopWithoutController StopCause = "noController"
	StopWithoutPolicy     StopCause = "noPolicy"
)

var stopWords = map[StopCause]struct{ why, remedy string }{
	StopBySpot:   {"the cloud can take a spot node at any hour", "give the pod the nodeSelector karpenter.sh/capacity-type: on-demand"},
	StopByExpiry: {"the node can expire before tasuki replaces it", "solve the problems of its NodePool"},
	StopByGracePeriod: {
		"the pod may not be evicted, so a drain ends it only after the node's terminationGracePeriod",
		"allow its eviction, or make terminationGracePeriod shorter than the window",
	},
	StopByDrift: {
		"the pod may not be evicted, but Karpenter drains a drifted node in the window all the same, and ends the pod after terminationGracePeriod",
		"allow its eviction, or leave drift to tasuki (docs/nodes/images.md)",
	},
	StopByLateRotation:    {"the rotation of the node goes on after its window has closed", "make the windows longer"},
	StopByDeletion:        {"Karpenter is already removing the node", ""},
	StopWithoutController: {"no controller runs, so nothing protects a further node or replaces this one", "start the controller"},
	StopWithoutPolicy:     {"no policy selects its NodePool, so the label has no effect", "write a policy with tasuki init"},
}

// TitleOutsideWindow stands above these stops.
const TitleOutsideWindow = "Workloads that can stop outside the window despite their label"

// StopOutsideWindow says that a drain can stop a workload with the label noderotation.io/move-in-window while no window is open.
type StopOutsideWindow struct {
	Workload  string `json:"workload"`
	NodeClaim string `json:"nodeClaim"`      // can be a future one of the forecast
	Node      string `json:"node,omitempty"` // omitted for a future one

	// spot, expiry, lateRotation, deletion, noController or noPolicy. For a pod that may not be evicted, also gracePeriod or drift.
	Cause StopCause `json:"cause"`
	At    time.Time `json:"at,omitzero"` // about when the pod ends; omitted if nobody can tell
}

// Why returns the cause and the time in words. The time is in UTC.
func (s StopOutsideWindow) Why() string {
	if s.At.IsZero() {
		return stopWords[s.Cause].why
	}
	return stopWords[s.Cause].why + "; expect the pod to end at " + times.FormatTime(s.At)
}

// Remedy returns what keeps the stop in the window, or "" if it is too late.
func (s StopOutsideWindow) Remedy() string { return stopWords[s.Cause].remedy }
