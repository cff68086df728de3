package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Verdict returns the result of all plans, and what they have not seen. The severity is empty only if the result is a promise (N-261).
func Verdict(plans []Plan) (string, rotation.Severity) {
	governed := slices.DeleteFunc(slices.Clone(plans), func(p Plan) bool { return p.Policy == nil })
	if stopped := poolsWhere(plans, Plan.HasFatalFinding); stopped != "" {
		return fmt.Sprintf("No node of NodePool %s can be replaced.", stopped), rotation.Fatal
	}
	if len(governed) == 0 {
		remedy := []string{"tasuki init writes a policy."}
		if len(plans) > 0 && len(plans[0].Idle) > 0 {
			remedy = plans[0].Idle[:min(len(plans[0].Idle), maxNamesInNote)]
		}
		return "No policy selects a NodePool, so no node is replaced. " + strings.Join(remedy, " "), rotation.Warn
	}
	sentences, severity := problemsOf(governed)
	doubts := doubtsAbout(plans, governed)
	if len(sentences) == 0 {
		sentences = []string{promiseOf(governed)}
	}
	if len(doubts) > 0 || poolsWhere(governed, Plan.hasNodes) == "" {
		severity = cmp.Or(severity, rotation.Warn)
	}
	return strings.Join(append(sentences, doubts...), " "), severity
}

// poolsWhere names the first NodePools whose plans match. It is empty if none does.
func poolsWhere(plans []Plan, match func(Plan) bool) string {
	return human.Some(allPoolsWhere(plans, match), maxNamesInNote)
}

func allPoolsWhere(plans []Plan, match func(Plan) bool) (names []string) {
	for _, p := range plans {
		if match(p) {
			names = append(names, p.NodePool)
		}
	}
	return names
}

func (p Plan) hasNodes() bool { return p.Nodes > 0 }

// promiseOf returns the verdict about plans without a problem.
func promiseOf(plans []Plan) string {
	rotated := 0
	for _, p := range plans {
		n, _ := p.CountTurns()
		rotated += n
	}
	switch {
	case poolsWhere(plans, Plan.hasNodes) == "":
		return "There are no NodeClaims, so only the settings were checked."
	case rotated == 0:
		return "No node is replaced or expires in this time."
	}
	return fmt.Sprintf("Every node is replaced before it expires: %s.", human.Count(rotated, "rotation"))
}

// problemsOf returns a sentence for each kind of problem in the plans, the worst first.
func problemsOf(plans []Plan) (sentences []string, severity rotation.Severity) {
	add := func(s rotation.Severity, format string, args ...any) {
		sentences, severity = append(sentences, fmt.Sprintf(format, args...)), cmp.Or(severity, s)
	}
	var inTime, lost int
	var atRisk []string
	for _, p := range plans {
		for _, t := range p.Forecast {
			if t.Lost != "" {
				lost++
			} else if t.AtRisk == "" && p.Stopped == nil {
				inTime++
			}
		}
		for _, r := range p.AtRisk {
			atRisk = append(atRisk, fmt.Sprintf("%s (%s)", r.NodeClaim, r.Reason))
		}
	}
	if lost > 0 {
		add(rotation.Fatal, "%s will expire without a replacement; %d will be replaced in time.", human.Count(lost, "node"), inTime)
	}
	if pools := poolsWhere(plans, func(p Plan) bool { return p.hasGap() && !p.LosesNodes() }); pools != "" {
		add(rotation.Fatal, "The nodes of NodePool %s will expire in a gap between windows that is longer than their life.", pools)
	}
	if pools := poolsWhere(plans, func(p Plan) bool { return p.replacesNone() && p.Stopped == nil && !p.hasGap() && !p.LosesNodes() }); pools != "" {
		add(rotation.Warn, "The settings of NodePool %s leave its nodes to their expiry.", pools)
	}
	if pools := poolsWhere(plans, func(p Plan) bool { return p.hasFinding("DeletionStuck") }); pools != "" {
		add(rotation.Warn, "A node of NodePool %s is stuck in deletion.", pools)
	}
	if pools := poolsWhere(plans, func(p Plan) bool { return p.Stopped != nil }); pools != "" {
		add(rotation.Warn, "NodePool %s is stopped, and does not go on by itself in this time.", pools)
	}
	if len(atRisk) > 0 {
		add(rotation.Warn, "%s at risk: %s.", human.Count(len(atRisk), "node"), human.Some(atRisk, 3))
	}
	if i := slices.IndexFunc(plans, func(p Plan) bool { return p.TooOld != "" }); i >= 0 {
		add(rotation.Warn, "The nodes of NodePool %s %s.", plans[i].NodePool, plans[i].TooOld)
	}
	return sentences, severity
}

// doubtsAbout returns a sentence for each thing that the plans have not seen.
func doubtsAbout(all, governed []Plan) (sentences []string) {
	lacking := func(what Unseen) string {
		return poolsWhere(governed, func(p Plan) bool { return slices.Contains(p.Unseen, what) })
	}
	if others := len(all) - len(governed); others > 0 {
		sentences = append(sentences, fmt.Sprintf("This leaves out %s without a policy.", human.Count(others, "NodePool")))
	}
	if pools := lacking(UnseenNodes); pools != "" && poolsWhere(governed, Plan.hasNodes) != "" {
		sentences = append(sentences, fmt.Sprintf("NodePool %s has no NodeClaims, so only its settings were checked.", pools))
	}
	if pools := lacking(UnseenPods); pools != "" {
		sentences = append(sentences, fmt.Sprintf("The input has no pods of NodePool %s, and pods can hold up a node.", pools))
	}
	if lacking(UnseenBudgets) != "" {
		sentences = append(sentences, "The plan has seen no PodDisruptionBudgets, which can hold up a node.")
	}
	return append(sentences, all[0].Idle[:min(len(all[0].Idle), maxNamesInNote)]...)
}

// NeedsPerson reports whether the plan shows something that somebody should change or decide.
func (p Plan) NeedsPerson() bool {
	return len(p.Findings) > 0 || len(p.HeldUp) > 0 || p.NotRecovered != "" || p.LosesNodes() || p.Stopped != nil || len(p.AtRisk) > 0 || p.TooOld != ""
}

// Doubts returns a line for each reason why the plan promises less than its schedule shows. It leaves out what has a finding.
func (p Plan) Doubts() (lines []string) {
	if why := p.Stopped; why != nil && p.NotRecovered == "" && why.Code != reason.WorkloadAtRisk {
		lines = append(lines, fmt.Sprintf("Stopped (%s): %s", why.Code, why.Message))
	}
	others := slices.DeleteFunc(slices.Clone(p.AtRisk), func(r NodeAtRisk) bool { return r.Reason == string(reason.AttemptsKeepFailing) })
	for _, r := range others[:min(len(others), maxNamesInNote)] {
		lines = append(lines, fmt.Sprintf("At risk: %s (%s): %s", r.NodeClaim, r.Reason, r.Detail))
	}
	if more := len(others) - maxNamesInNote; more > 0 {
		lines = append(lines, fmt.Sprintf("At risk: %d more; -o json has them all", more))
	}
	if p.TooOld != "" {
		lines = append(lines, "Its nodes "+p.TooOld+": too few of them fit into a window")
	}
	return lines
}

// LostNodes names the first nodes that expire before their rotation, each with the reason. It is empty if there are none.
func (p Plan) LostNodes() string {
	var lost []string
	for _, t := range p.Forecast {
		if t.Lost != "" {
			lost = append(lost, fmt.Sprintf("%s (%s)", t.NodeClaim, t.Lost))
		}
	}
	return human.Some(lost, maxNamesInNote)
}
