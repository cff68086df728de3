package exposure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
)

// Outlook tells people who have no policy yet what they would gain, and what they would still have to do.
func (v Verdict) Outlook() string {
	if v.Exposed == v.OnlyBySpot {
		return v.Headline()
	}
	threat := "Karpenter can interrupt %d of your %s at any hour."
	if v.IsOfOtherNodes {
		threat = "The drain of one node can interrupt %d of your %s."
	}
	byBlocker := count(v.Workloads, Workload.staysExposedOnlyByBlocker)
	left := count(v.Workloads, func(w Workload) bool { return w.staysExposedOnDemand }) - byBlocker
	sentences := []string{
		fmt.Sprintf(threat, v.Exposed-v.OnlyBySpot, human.Count(v.Safe+v.Exposed+count(v.Workloads, Workload.hasAcceptedSpot), "workload")),
		fmt.Sprintf("Installing tasuki protects %d.", v.Exposed-v.OnlyBySpot-left),
	}
	if left > 0 {
		sentences = append(sentences, v.describeNeeds(left))
	}
	if byBlocker > 0 {
		sentences = append(sentences, fmt.Sprintf("While a pod blocks a node, the expiry of that node can still interrupt %d of the protected ones.", byBlocker))
	}
	if bySpot := count(v.Workloads, Workload.staysExposedOnlyBySpot); bySpot > 0 {
		sentences = append(sentences, fmt.Sprintf("After that, only a spot notice can interrupt %d.", bySpot))
	}
	if len(v.NotJudged) > 0 {
		sentences = append(sentences, fmt.Sprintf("Not judged: %d.", len(v.NotJudged)))
	}
	return strings.Join(sentences, " ")
}

// ProtectedBySetUp returns the names of the workloads that Outlook counts as protected.
func (v Verdict) ProtectedBySetUp() (names []string) {
	for _, w := range v.Workloads {
		if w.Outcome == Exposed && !w.OnlyBySpot && (!w.staysExposedOnDemand || w.staysExposedOnlyByBlocker()) {
			names = append(names, w.Name)
		}
	}
	return names
}

// describeSetUp says what remains after the steps of the README.
func (v Verdict) describeSetUp() string {
	bySpot := count(v.Workloads, Workload.staysExposedOnlyBySpot)
	byBlocker := count(v.Workloads, Workload.staysExposedOnlyByBlocker)
	text := fmt.Sprintf("The README's set-up would leave %d", v.AfterSetUp-bySpot-byBlocker)
	if byBlocker > 0 {
		text += fmt.Sprintf(", and %d that only the expiry of a blocked node can interrupt", byBlocker)
	}
	if bySpot > 0 {
		text += fmt.Sprintf(", and %d that only a spot notice can interrupt", bySpot)
	}
	return text + "."
}

// describeNeeds counts each workload that the set-up leaves exposed once.
func (v Verdict) describeNeeds(left int) string {
	budgets := count(v.Workloads, func(w Workload) bool { return w.needsOnly(AddBudget, NarrowBudget) })
	labels := count(v.Workloads, func(w Workload) bool { return w.needsOnly(AddLabel, LabelPods) })
	replicas := count(v.Workloads, func(w Workload) bool { return w.needsOnly(AddReplica) })
	var parts []string
	add := func(n int, need string) {
		switch {
		case n == 0:
		case len(parts) > 0:
			parts = append(parts, fmt.Sprintf("%d %s", n, need))
		case n == 1:
			parts = append(parts, "1 needs "+need)
		default:
			parts = append(parts, fmt.Sprintf("%d need %s", n, need))
		}
	}
	add(budgets, "a budget")
	add(labels, "a label")
	add(replicas, "a second replica")
	add(left-budgets-labels-replicas, "another change")
	if last := len(parts) - 1; last > 0 {
		parts[last] = "and " + parts[last]
	}
	return "Of the rest, " + strings.Join(parts, ", ") + "."
}

// needsOnly reports whether the workload needs one of these actions after the set-up, and nothing else.
func (w Workload) needsOnly(actions ...Action) bool {
	beyond := slices.DeleteFunc(slices.Clone(w.Remedies), func(r Remedy) bool { return r.IsOfSetUp() || r.IsOnlyForSpot || r.restsOnOthers })
	isOther := func(r Remedy) bool { return !slices.Contains(actions, r.Action) }
	return w.staysExposedOnDemand && w.staysExposedItself && len(beyond) > 0 && !slices.ContainsFunc(beyond, isOther)
}

// IsOfSetUp reports whether the steps of the README include the remedy.
func (r Remedy) IsOfSetUp() bool {
	return slices.Contains([]Action{AddPolicy, StartController, SetMovePods, SetGentleDrains, SetHandOver, SetMoveInWindow, SetOtherNodes}, r.Action)
}
