package reason

import "cmp"

// These Events are also the cause of a problem.
const (
	RotationFailed     Code = "RotationFailed"
	PlaceholderRefused Code = "PlaceholderRefused"
)

// words has what a screen says in the place of a code. Those of a node can follow a number, as in "7 not due yet".
var words = map[Code]string{
	Ungoverned:           "no policy",
	PolicyConflict:       "policies tie",
	PolicyInvalid:        "invalid policy",
	Static:               "fixed number of nodes",
	Infeasible:           "the policy cannot work",
	OutOfWindow:          "no window is open",
	Frozen:               "frozen",
	DisruptionBudget:     "stopped by a disruption budget",
	Cooldown:             "resting after a rotation",
	FailurePause:         "resting after a failure",
	Disruption:           "another node is leaving",
	MaxRotations:         "other NodePools go first",
	OtherController:      "another controller runs",
	NoCandidate:          "no node to replace",
	InsufficientHeadroom: "no room within the limits",

	Eligible:            "waiting for a turn",
	NotDue:              "not due yet",
	Backoff:             "waiting for another try",
	Never:               "without an expiry",
	NotReady:            "not Ready",
	ExpiresBeforeWindow: "expiring before the next window",
	HardCap:             "ended by EKS Auto Mode",
	OptedOut:            "opted out",
	NotRead:             "due",
	DrainBlocked:        "held up by pods",
	WorkloadAtRisk:      "waiting for a workload",
	Deleting:            "being removed",
	InFlight:            "being replaced",
	Expired:             "expired",
	Unreadable:          "with a wrong annotation",
	OtherInRotation:     "waiting for another rotation",
	NotFirst:            "not the next in line",

	AwaitingImages: "the new node pulls images",
	NoController:   "no controller",
	WriteFailed:    "the controller cannot write",
	Sweeping:       "tasuki removes old marks",

	RotationFailed:      "an attempt has failed",
	AttemptsKeepFailing: "attempts keep failing",
	NodePoolNotReady:    "the NodePool is not Ready",
	LaunchesFail:        "new nodes fail to start",
	PlaceholderRefused:  "placeholders are refused",
}

// Words returns the reason in a few words. It is "" for a finding whose message says it all.
func (c Code) Words() string { return cmp.Or(words[c], c.Progress()) }
