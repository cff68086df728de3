package exposure

import (
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
)

// A plan says which Jobs finishJobs lets finish (N-505). Jobs change no exit code.

// JobFacts is all that the answer about one Job depends on, in one NodePool.
type JobFacts struct {
	Subject

	// Limit is that of the policy, or the one that tasuki init would write.
	Limit time.Duration
	// Granted is the part of the limit that the terminationGracePeriod of a node leaves.
	Granted time.Duration
	// Needs is the longest of its deadline and of its known runs, and Evidence names that one. Both can be zero.
	Needs    time.Duration
	Evidence string

	// WhyExempt says why finishJobs does nothing for these pods, or is "".
	WhyExempt string
	// Lacks is the first step that the platform team has to take before a drain waits. It is empty if none is left.
	Lacks Action

	// These are about the pods that run now, in a pool that may take their nodes.
	LacksAnnotation, OutlastsDrift bool
}

// The remedies that only Jobs need.
var (
	setFinishJobs    = Remedy{Action: SetFinishJobs, Who: Platform, Text: "set finishJobs.enabled in the policy, so that running Jobs finish (tasuki init does)"}
	upgradeKarpenter = Remedy{Action: UpgradeKarpenter, Who: Platform, Text: "upgrade Karpenter to 1.2 or later: before that, it does not say why it drains a node, so only rotations wait for Jobs"}

	protectJob = Remedy{Action: ProtectJob, Who: Owner, Text: `if a job must not start again, give its pods the annotation karpenter.sh/do-not-disrupt: "true"`}
	labelJob   = Remedy{Action: AddLabel, Who: Owner, Text: `if a job outlasts the node's terminationGracePeriod, keep drift to the window with the pod label noderotation.io/move-in-window: "true"`}
)

// JudgeJob asks the owner for an annotation only if the platform team cannot let the Job finish.
func JudgeJob(f JobFacts) Workload {
	w := WithoutProof(f.Subject, Job, "a job")
	mayFinish := f.WhyExempt == "" && f.Needs <= f.Granted && f.Granted > 0
	if f.WhyExempt == "" && !mayFinish {
		w.OutlastsLimit = f.describeExcess()
	}
	switch {
	case mayFinish && f.Lacks == noRemedy:
		w.Why = "consolidation, drift and rotations wait for it, for up to " + human.Duration(f.Granted) + ", unless a call of the webhook fails"
		w.Finishes = true
		return w
	case !f.LacksAnnotation && !f.OutlastsDrift:
		return w
	}
	w.Why, w.AcceptedBecause = "a drain can end it", f.Acceptance
	if f.WhyExempt != "" && f.Lacks == noRemedy {
		w.Why += ", because " + f.WhyExempt
	}
	switch {
	case f.Acceptance != "":
	case mayFinish:
		w.Remedies = []Remedy{f.remedyOfPlatform()}
	default:
		w.Remedies = f.remediesOfOwner()
	}
	return w
}

func (f JobFacts) describeExcess() string {
	if f.Granted == 0 {
		return "its terminationGracePeriodSeconds use up the node's terminationGracePeriod"
	}
	if f.Needs <= f.Limit {
		return fmt.Sprintf("%s %s, and the node's terminationGracePeriod leaves %s", f.Evidence, human.Duration(f.Needs), human.Duration(f.Granted))
	}
	return f.Evidence + " " + human.Duration(f.Needs)
}

func (f JobFacts) remedyOfPlatform() Remedy {
	switch f.Lacks {
	case SetFinishJobs:
		return setFinishJobs
	case UpgradeKarpenter:
		return upgradeKarpenter
	}
	return changes[rankOf(f.Lacks)].Remedy
}

// remediesOfOwner has two, because the annotation keeps drift from a pod only for the node's terminationGracePeriod.
func (f JobFacts) remediesOfOwner() (all []Remedy) {
	if f.LacksAnnotation {
		all = append(all, protectJob)
	}
	if f.OutlastsDrift {
		all = append(all, labelJob)
	}
	return all
}

// AwaitedJobs are the Jobs on one node that its drain waits for.
type AwaitedJobs struct {
	NodeClaim string    `json:"nodeClaim"`
	Node      string    `json:"node"`
	Jobs      []string  `json:"jobs"`  // their owners, or the pods if they have none
	Until     time.Time `json:"until"` // the latest end
}

// Describe returns a sentence. clock gives a time its words.
func (a AwaitedJobs) Describe(clock func(time.Time) string) string {
	return fmt.Sprintf("The drain of node %s waits for %s, until %s at the latest.", a.Node, human.Some(a.Jobs, 2), clock(a.Until))
}
