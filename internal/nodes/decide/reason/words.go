package reason

import (
	"cmp"
)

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
	WaitsTooLong:        "its wait does not end",
	RightWithoutPolicy:  "a right lacks its policy",
	AttemptsKeepFailing: "attempts keep failing",
	NodePoolNotReady:    "the NodePool is not Ready",
	NodePoolNotFound:    "a policy misses its NodePool",
	LaunchesFail:        "new nodes fail to start",
	PlaceholderRefused:  "placeholders are refused",
}

// topics has what a finding is about, for a list that leaves out its message.
var topics = map[Code]string{
	NoWindows:                             "no window opens",
	KBelowOne:                             "no chance for a node",
	ANonPositive:                          "nodes expire too soon",
	OverrideNonPositive:                   "an age threshold of zero",
	OverrideGBelowOne:                     "the age threshold is too high",
	StaticNodePool:                        "fixed number of nodes",
	KBelowTwo:                             "no second chance",
	AVeryAggressive:                       "nodes are due very often",
	OverrideGBelowK:                       "fewer chances than asked for",
	TGPUnset:                              "no limit for a drain",
	HardCapExceeded:                       "a longer life than EKS Auto Mode allows",
	RetryBackoffShort:                     "a short pause between tries",
	DrainEstimateAboveTGP:                 "too long an estimate for a drain",
	ProvisioningEstimateAboveReadyTimeout: "too long an estimate for a launch",
	ReadyTimeoutShortForGroups:            "a short timeout for groups",
	WindowTooShort:                        "a window is too short",
	DriftOutsideWindows:                   "drift outside of the windows",
	BuiltInNodePool:                       "managed by EKS Auto Mode",
	BudgetAllowsNothing:                   "a disruption budget allows nothing",
	TemplateOptsOut:                       "new nodes opt out",
	BudgetLimitsGroup:                     "a disruption budget limits groups",
	GroupsLimitedByWorkload:               "a workload limits groups",
	EvictionNotAllowed:                    "the controller may not evict pods",
	OverrideNotAllowed:                    "the controller overrides no budget",
	WorkloadDownAgain:                     "a workload is down again",
	SuccessorFails:                        "a workload is down after a move",
	SuspectImage:                          "the new image is suspect",
	SlowStart:                             "pods start slowly",
	OnlyReserved:                          "only reserved machines",
	CrashOnDriftedNode:                    "a pod crashes on a drifted node",
	SuccessorRefused:                      "a new pod is refused",
	NoWindowBeforeExpiry:                  "no window before an expiry",
	GapLongerThanLife:                     "a long gap between windows",
	ZoneNotRequired:                       "a node can change its zone",
	ThroughputBelowArrival:                "more nodes than the windows can hold",
	ThroughputBurstShortfall:              "too many nodes of one age",
	RotationSpansNextWindow:               "a rotation can reach the next window",
	ShortLead:                             "a node expires too soon",
	PodStaysHandedOver:                    "a pod stays handed over",
	LabelHasNoEffect:                      "a label without effect",
	NeverConsolidated:                     "nodes are never consolidated",
	ReplicasWithoutBudget:                 "replicas without a budget",
	GapInEveryRelease:                     "a gap in every release",
	BudgetStopsConsolidation:              "a budget stops consolidation",
	SuccessorIsLarger:                     "a new pod is larger",
	WebhookNotReached:                     "evictions do not reach the webhook",
	SuccessorNotTried:                     "a new pod was not tried",
	NoHeadroom:                            "no room within the limits",
}

// Topic is Words, and also has words for a finding. Only a code that is not in the table comes back as it is.
func (c Code) Topic() string { return cmp.Or(c.Words(), topics[c], string(c)) }

// Words returns the reason in a few words. It is "" for a finding whose message says it all.
func (c Code) Words() string { return cmp.Or(words[c], c.Progress()) }
