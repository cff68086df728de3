package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// wording is how a consequence is told.
type wording struct {
	severity rotation.Severity
	headline string // about several NodePools, whose names it takes
	summary  string // about one
}

// wordings has no text for what headlineOf and Summary count.
var wordings = map[explain.Consequence]wording{
	explain.NothingRotates:       {rotation.Fatal, "No node of NodePool %s can be replaced.", "No node is rotated"},
	explain.WorkloadDown:         {rotation.Fatal, "A workload of NodePool %s gets no new pods.", "A workload gets no new pods"},
	explain.NodesExpire:          {severity: rotation.Fatal},
	explain.ExpireBetweenWindows: {rotation.Fatal, "The nodes of NodePool %s will expire in a gap between windows that is longer than their life.", "Its nodes expire between two windows: see the findings"},
	explain.Stopped:              {rotation.Warn, "NodePool %s is stopped, and does not go on by itself in this time.", ""},
	explain.LeftToExpiry:         {rotation.Warn, "The settings of NodePool %s leave its nodes to their expiry.", "Its nodes are left to their expiry: see the findings"},
	explain.Stuck:                {rotation.Warn, "A node of NodePool %s is stuck in deletion.", "A node is stuck in deletion"},
	explain.AtRisk:               {severity: rotation.Warn},
	explain.Retrying:             {severity: rotation.Warn},
	explain.TooOld:               {rotation.Warn, "", "Its nodes get much older than ageThreshold"},
	explain.Hindered:             {rotation.Warn, "", "It needs a person"},
}

// AssessAll returns the problems of all plans.
func AssessAll(plans []Plan) explain.Assessment {
	var all []explain.Problem
	for _, p := range plans {
		all = append(all, p.Problems...)
	}
	return explain.Assess(all)
}

// Verdict returns the result of all plans, and what they have not seen. The severity is empty only if the result is a promise (N-261).
func Verdict(plans []Plan) (text string, severity rotation.Severity) {
	all, governed := AssessAll(plans), withPolicy(plans)
	if fatal := all.LeadingTo(explain.NothingRotates); len(fatal) > 0 {
		return headlineOf(fatal, plans), rotation.Fatal
	}
	if len(governed) == 0 {
		remedy := []string{"tasuki init writes a policy."}
		if len(plans) > 0 && len(plans[0].Idle) > 0 {
			remedy = plans[0].Idle[:min(len(plans[0].Idle), maxNamesInNote)]
		}
		return "No policy selects a NodePool, so no node is replaced. " + strings.Join(remedy, " "), rotation.Warn
	}
	var sentences []string
	for _, c := range explain.WorstFirst[:slices.Index(explain.WorstFirst, explain.Hindered)] {
		if some := all.LeadingTo(c); len(some) > 0 {
			sentences = append(sentences, headlineOf(some, governed))
		}
	}
	sentences = append(sentences, whoActs(all, governed)...)
	if len(sentences) == 0 {
		sentences = []string{promiseOf(governed)}
	}
	doubts := doubtsAbout(plans, governed)
	if !all.IsAllClear() {
		severity = wordings[all.Problems[0].Consequence].severity
	} else if len(doubts) > 0 || poolsWhere(governed, Plan.hasNodes) == "" {
		severity = rotation.Warn
	}
	return strings.Join(append(sentences, doubts...), " "), severity
}

// whoActs ends a verdict. It says who has to act, unless the words about a worse problem leave no doubt.
func whoActs(all explain.Assessment, governed []Plan) []string {
	retrying := all.LeadingTo(explain.Retrying)
	switch {
	case all.IsAllClear():
		return nil
	case !all.NeedsPerson:
		return []string{headlineOf(retrying, governed), "Another try can still succeed, so nobody has to act yet."}
	case explain.CompareProblems(all.Problems[0], explain.Problem{Consequence: explain.AtRisk}) < 0:
		return nil
	}
	return []string{fmt.Sprintf("NodePool %s needs a person.", human.Some(poolsOf(all.ForPerson()), maxNamesInNote))}
}

// Summary says in a few words what a plan comes to, and how bad that is.
func (p Plan) Summary() (text string, severity rotation.Severity) {
	rotated, lost := p.CountTurns()
	var worst explain.Problem
	if !p.IsAllClear() {
		worst = p.Problems[0]
	}
	switch {
	case worst.Consequence == explain.NodesExpire:
		text = fmt.Sprintf("%d lost to expiry, %d rotated", lost, rotated)
	case worst.Consequence == explain.AtRisk, worst.Consequence == explain.Retrying:
		text = fmt.Sprintf("%d at risk, %d rotated", len(p.AtRisk), rotated)
	case worst.Consequence == explain.Stopped:
		text = strings.TrimSuffix("Stopped: "+worst.Cause.Words(), ": ")
	case p.NeedsPerson:
		text = wordings[worst.Consequence].summary
	case p.Policy == nil:
		return "No policy governs it", rotation.Warn
	case rotated == 1:
		text = "Its one rotation is in time"
	case rotated > 0:
		text = fmt.Sprintf("All %d rotations are in time", rotated)
	default:
		text = "No rotation in this time"
	}
	if !p.FrozenUntil.IsZero() {
		text = fmt.Sprintf("Frozen until %s. %s", p.FrozenUntil.In(p.Zone).Format("Mon 2006-01-02 15:04"), text)
	}
	return text, wordings[worst.Consequence].severity
}

// Failure says how plans fail. Each kind has an exit code.
type Failure int

// The failures. Plans have one exactly if they need a person.
const (
	NoFailure Failure = iota
	NothingRotates
	NodesExpire
	PersonNeeded // although no node is known to expire in this time
)

// WhyPlansFail returns the error with which tasuki plan ends, or "".
func WhyPlansFail(plans []Plan) (text string, kind Failure) {
	all := AssessAll(plans)
	pools := func(problems []explain.Problem) string { return strings.Join(poolsOf(problems), ", ") }
	fatal, losses := all.LeadingTo(explain.NothingRotates), all.LeadingTo(explain.NodesExpire, explain.ExpireBetweenWindows)
	switch {
	case len(fatal) > 0 && fatal[0].Severity == "":
		return fmt.Sprintf("no node is rotated in NodePool %s: %s", pools(fatal), fatal[0].Cause.Words()), NothingRotates
	case len(fatal) > 0:
		return fmt.Sprintf("no node is rotated in NodePool %s: see the fatal findings", pools(fatal)), NothingRotates
	case len(losses) > 0:
		return fmt.Sprintf("the forecast loses nodes of NodePool %s to their expiry", pools(losses)), NodesExpire
	case all.NeedsPerson:
		return fmt.Sprintf("NodePool %s needs a person", pools(all.ForPerson())), PersonNeeded
	}
	return "", NoFailure
}

func poolsOf(problems []explain.Problem) (names []string) {
	for _, p := range problems {
		names = append(names, p.NodePool)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func withPolicy(plans []Plan) []Plan {
	return slices.DeleteFunc(slices.Clone(plans), func(p Plan) bool { return p.Policy == nil })
}

// poolsWhere names the first NodePools whose plans match. It is empty if none does.
func poolsWhere(plans []Plan, match func(Plan) bool) string {
	var names []string
	for _, p := range plans {
		if match(p) {
			names = append(names, p.NodePool)
		}
	}
	return human.Some(names, maxNamesInNote)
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

// headlineOf returns one sentence about problems that have the same consequence.
func headlineOf(problems []explain.Problem, plans []Plan) string {
	switch first := problems[0]; first.Consequence {
	case explain.NodesExpire:
		return countLosses(problems, plans) + " will expire without a replacement."
	case explain.AtRisk, explain.Retrying:
		var nodes []string
		isNamed := map[string]bool{}
		for _, p := range problems {
			for _, name := range p.Nodes {
				if !isNamed[name] {
					isNamed[name], nodes = true, append(nodes, fmt.Sprintf("%s (%s)", name, p.Cause.Words()))
				}
			}
		}
		return fmt.Sprintf("%s at risk: %s.", human.Count(len(nodes), "node"), human.Some(nodes, 3))
	case explain.TooOld:
		p := plans[slices.IndexFunc(plans, func(p Plan) bool { return p.NodePool == first.NodePool })]
		return fmt.Sprintf("The nodes of NodePool %s %s.", p.NodePool, p.TooOld)
	default:
		return fmt.Sprintf(wordings[first.Consequence].headline, human.Some(poolsOf(problems), maxNamesInNote))
	}
}

func countLosses(problems []explain.Problem, plans []Plan) string {
	var nodes, lost, later int
	for _, p := range plans {
		nodes += p.Nodes
	}
	for _, p := range problems {
		today := len(slices.DeleteFunc(slices.Clone(p.Nodes), isLaterNode))
		lost, later = lost+today, later+len(p.Nodes)-today
	}
	today := fmt.Sprintf("%d of %s", lost, human.Count(nodes, "node"))
	switch {
	case later == 0:
		return today
	case lost == 0:
		return "None of today's nodes, but " + human.Count(later, "later node")
	}
	return today + " and " + human.Count(later, "later node")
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
	for _, p := range governed {
		if !p.ForecastStops.IsZero() {
			sentences = append(sentences, fmt.Sprintf("The forecast of NodePool %s stops after %d rotations, on %s.", p.NodePool, len(p.Turns), p.ForecastStops.In(p.Zone).Format(time.DateOnly)))
		}
	}
	sentences = append(sentences, describeUnchecked(governed)...)
	return append(sentences, all[0].Idle[:min(len(all[0].Idle), maxNamesInNote)]...)
}
