package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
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

// Headline returns the verdict and the doubts. Every command and the web page show it.
func (a Answer) Headline() string {
	if a.HasOnlyOtherNodes() {
		return a.OtherNodes.State()
	}
	sentences := slices.Concat(a.verdict(), a.doubtsInWords())
	if a.OtherNodes != nil {
		sentences = append(sentences, a.OtherNodes.State())
	}
	return strings.Join(sentences, " ")
}

// BriefHeadline is the verdict about NodePools. It has the doubts only where they withhold an all-clear. It is empty if nobody has written a
// policy yet, because that is no fault.
func (a Answer) BriefHeadline() string {
	switch {
	case a.HasOnlyOtherNodes(), a.HasOnlyWorkloads():
		return ""
	case !a.IsAllClear():
		return strings.Join(a.verdict(), " ")
	case !a.HasPolicy() && len(a.doubtsInWords()) == 0:
		return ""
	}
	return strings.Join(slices.Concat(a.verdict(), a.doubtsInWords()), " ")
}

// HasPolicy reports whether a policy governs one of the NodePools.
func (a Answer) HasPolicy() bool {
	return slices.ContainsFunc(a.Plans, func(p Plan) bool { return p.Policy != nil })
}

// AsksForPerson reports whether a NodePool or the other nodes need a person.
func (a Answer) AsksForPerson() bool {
	return a.NeedsPerson || (a.OtherNodes != nil && a.OtherNodes.NeedsPerson)
}

// Severity says how bad the headline is. It is empty only if that is a promise (N-261).
func (a Answer) Severity() rotation.Severity {
	switch {
	case !a.IsAllClear():
		return wordings[a.Problems[0].Consequence].severity
	case a.OtherNodes != nil && (a.OtherNodes.NeedsPerson || a.OtherNodes.GentleDrains != explain.Working):
		return rotation.Warn
	case len(a.Doubts) > 0, len(a.Plans) == 0 && a.OtherNodes == nil:
		return rotation.Warn
	}
	return ""
}

func (a Answer) verdict() (sentences []string) {
	governed, fatal := withPolicy(a.Plans), a.LeadingTo(explain.NothingRotates)
	hasPolicies := slices.ContainsFunc(a.Doubts, func(d explain.Doubt) bool { return d.Kind == explain.IdleSelector })
	noPolicy := "No policy selects a NodePool, so no node is replaced."
	if len(a.Plans) > 0 { // the cluster may have others
		var names []string
		for _, p := range a.Plans {
			names = append(names, p.NodePool)
		}
		noPolicy = fmt.Sprintf("No policy selects NodePool %s, so no node is replaced there.", human.Some(names, maxNamesInNote))
	}
	switch {
	case a.HasOnlyWorkloads():
		return []string{onlyWorkloads}
	case len(fatal) > 0:
		return []string{headlineOf(fatal, a.Plans)}
	case len(governed) == 0 && !hasPolicies && a.IsAllClear():
		return []string{noPolicy, "tasuki init writes a policy."}
	case len(governed) == 0:
		return append([]string{noPolicy}, whoActs(a.Assessment, governed)...)
	case a.IsAllClear():
		return []string{promiseOf(governed)}
	}
	for _, c := range explain.WorstFirst[:slices.Index(explain.WorstFirst, explain.Hindered)] {
		some := a.LeadingTo(c)
		if len(some) > 0 {
			sentences = append(sentences, headlineOf(some, governed))
		}
	}
	return append(sentences, whoActs(a.Assessment, governed)...)
}

// doubtsInWords only counts the NodePools without a policy, because the verdict says nothing about them.
func (a Answer) doubtsInWords() (sentences []string) {
	governed := withPolicy(a.Plans)
	others := len(a.Plans) - len(governed)
	if others > 0 && len(governed) > 0 {
		sentences = []string{fmt.Sprintf("This leaves out %s without a policy.", human.Count(others, "NodePool"))}
	}
	saysNoNodes := a.IsAllClear() && !slices.ContainsFunc(governed, Plan.hasNodes) // see promiseOf
	var doubts []explain.Doubt
	for _, p := range a.Plans {
		for _, d := range p.Doubts {
			matters := p.Policy != nil || d.Kind == explain.IdleSelector
			isTold := d.Kind == explain.UnseenNodes && saysNoNodes
			if matters && !isTold {
				doubts = append(doubts, d)
			}
		}
	}
	return append(sentences, describeDoubts(doubts)...)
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
	pools := poolsOf(all.ForPerson())
	if len(pools) > 1 {
		return []string{fmt.Sprintf("NodePools %s need a person.", human.Some(pools, maxNamesInNote))}
	}
	return []string{fmt.Sprintf("NodePool %s needs a person.", pools[0])}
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

// Failure returns the error with which tasuki plan ends, or "".
func (a Answer) Failure() (text string, kind Failure) {
	all := a.Assessment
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
	case a.OtherNodes != nil && a.OtherNodes.NeedsPerson:
		return "gentle drains need a person: " + a.OtherNodes.Problems[0].Text, PersonNeeded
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

func (p Plan) hasNodes() bool { return p.Nodes > 0 }

// promiseOf returns the verdict about plans without a problem.
func promiseOf(plans []Plan) string {
	rotated := 0
	for _, p := range plans {
		n, _ := p.CountTurns()
		rotated += n
	}
	switch {
	case !slices.ContainsFunc(plans, Plan.hasNodes):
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
		return describeLosses(problems, plans)
	case explain.AtRisk, explain.Retrying:
		var nodes []string
		isNamed := map[string]bool{}
		for _, p := range problems {
			for _, name := range p.Nodes {
				if !isNamed[name] {
					isNamed[name], nodes = true, append(nodes, fmt.Sprintf("%s (%s)", name, p.Cause.Topic()))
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

// describeLosses tells the past as the past, as in a plan of old files.
func describeLosses(problems []explain.Problem, plans []Plan) string {
	var past, coming []explain.Problem
	for _, p := range problems {
		if p.IsPast {
			past = append(past, p)
		} else {
			coming = append(coming, p)
		}
	}
	var sentences []string
	if len(past) > 0 {
		sentences = append(sentences, countLosses(past, plans)+" passed expireAfter without a replacement.")
	}
	if len(coming) > 0 {
		sentences = append(sentences, countLosses(coming, plans)+" will expire without a replacement.")
	}
	return strings.Join(sentences, " ")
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
