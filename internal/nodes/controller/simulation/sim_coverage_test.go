package simulation

import "slices"

// simActs is everything that the controller writes, by what it does.
var simActs = []string{
	"claimAnchor", "mark pending", "checkClaim", "protectNode", "markDue", "unmarkDue", "keepNode", "releaseNode", "createPlaceholder", "recordSurgeClaim", "announceDrain", "recordDraining",
	"mark draining", "deletePlaceholder", "deleteNodeClaim", "beginRollback", "deleteSurge", "unprotectNode", "mark failed", "mark expired",
	"recordWindow", "judgeWindow", "releaseAnchor", "beginHandOvers", "handOverPod", "giveBackPod", "pullImage", "recordPace", "beginPace", "markStep", "evictPod", "stopPool",
}

// simCommon is what a simulation of the default length has to come to.
var simCommon = append(slices.DeleteFunc(slices.Clone(simActs), func(act string) bool { return act == "checkClaim" || act == "deleteSurge" || act == "mark expired" }),
	"outcome success", "outcome failure", "success provisioned", "success absorbed", "undisturbed success", "several at a time",
	"commands say eligible", "commands say awaitingSurge", "commands say awaitingRestart", "commands say outOfWindow",
	"a DaemonSet before a drain", "an image before a drain", "a host port before a drain", "an empty node is asked for", "others delete a placeholder",
	"drained after a hook", "drained after a hand-over", "kills", "calls refused", "outage", "leader changes", "conflict",
	"protection writes during a pass of the rotation", "protection writes with an old cache",
	"deployment release", "deployment grow", "deployment stop", "deployment delete", "interrupted handOverPod",
	"a drain of a spanning workload", "two pools pace one workload", "a pace stops its pool",
	"interrupted announceDrain", "interrupted recordPace", "interrupted beginPace", "interrupted markStep", "interrupted evictPod",
	"the end of a wait for a surge", "the end of a wait for a hand-over", "the end of a wait for hooks", "the end of a wait for a pace", "the end of a wait for a freeze",
)

// simMust is what a long simulation has to come to, lest it silently stop testing it.
var simMust = func() []string {
	must := []string{
		"outcome success", "outcome failure", "outcome expired", "success provisioned", "success absorbed", "undisturbed success",
		"outcome notRecovered", "awaitPods", "recordDrained", "karpenter drift", "fallback", "governance lost", "retry under the old anchor", "forgetAttempt", "failOrphan", "clearOrphan", "reason stuck",
		"drained after a hand-over", "a hand-over is rolled back", "a start beside a stuck node", "a start beside a stuck drain", "event DeletionStuck", "event BudgetLimitsGroup",
		"kills", "calls refused", "outage", "leader changes", "writes of a leader that was", "conflict",
		"preemption", "bound to a node just cordoned", "karpenter disrupt", "karpenter expire",
		"event WindowMissed", "event WorkloadsNotRecovered", "event GovernanceLost", "event ForcefulFallback", "event FreezeInvalid", "event AnnotationInvalid",
		"a pace stops its pool", "a half-empty node", "a pace is taken back", "a pace loses its room", "two paces at a time", "event PaceTimedOut", "commands say pacing",
		"a node waits for the last workload", "a node waits for other replicas", "a host port loses its place",
		"the end of a wait for other disruptions",
		"person pin", "event ImageNotPulled", "commands say awaitingDaemonSets", "commands say awaitingImages",
		"person cordon", "person protect", "person freeze", "person withdraw", "person rival", "person edit", "person static",
		"person limit", "person break", "several at a time", "drained despite a hook", "drained after a hook", "a hook fails an attempt", "a hook without a surge", "person odd", "person guard", "forced", "requested true", "requested now", "person unanchor", "person delete", "person hold",
	}
	for _, reason := range []string{
		"ungoverned", "policyConflict", "policyInvalid", "static", "infeasible", "outOfWindow", "frozen", "cooldownAfterSuccess",
		"failurePause", "disruptionInProgress", "maxRotations", "drainBlocked", "noCandidate", "insufficientHeadroom",
	} {
		must = append(must, "reason "+reason)
	}
	for _, act := range simActs {
		must = append(must, act, "interrupted "+act)
	}
	return append(must, simCommon...)
}()

// missed lists what a simulation has not come to.
func missed(must []string, seen map[string]int) []string {
	return slices.DeleteFunc(slices.Clone(must), func(what string) bool { return seen[what] > 0 })
}
