package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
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
		if pools := poolsWhere(governed, Plan.NeedsPerson); pools != "" {
			sentences, severity = append(sentences, fmt.Sprintf("But NodePool %s needs a person.", pools)), rotation.Warn
		}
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
	var nodes, lost, lostLater int
	var atRisk []string
	for _, p := range plans {
		nodes += p.Nodes
		for _, t := range p.Forecast {
			if t.Lost != "" && t.isOfLaterNode() {
				lostLater++
			} else if t.Lost != "" {
				lost++
			}
		}
		for _, r := range p.AtRisk {
			atRisk = append(atRisk, fmt.Sprintf("%s (%s)", r.NodeClaim, r.Reason))
		}
	}
	switch today := fmt.Sprintf("%d of %s", lost, human.Count(nodes, "node")); {
	case lost > 0 && lostLater > 0:
		add(rotation.Fatal, "%s and %s will expire without a replacement.", today, human.Count(lostLater, "later node"))
	case lost > 0:
		add(rotation.Fatal, "%s will expire without a replacement.", today)
	case lostLater > 0:
		add(rotation.Fatal, "None of today's nodes, but %s will expire without a replacement.", human.Count(lostLater, "later node"))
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
	if pools := lacking(UnseenPlaces); pools != "" {
		sentences = append(sentences, fmt.Sprintf("Karpenter is adding nodes to NodePool %s, and the plan has not seen their pods yet.", pools))
	}
	if lacking(UnseenBudgets) != "" {
		sentences = append(sentences, "The plan has seen no PodDisruptionBudgets, which can hold up a node.")
	}
	return append(sentences, all[0].Idle[:min(len(all[0].Idle), maxNamesInNote)]...)
}
