package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Consequence says what a problem leads to.
type Consequence string

// The consequences. All but Retrying and Advice need a person.
const (
	NothingRotates       Consequence = "nothingRotates"
	WorkloadDown         Consequence = "workloadDown"
	NodesExpire          Consequence = "nodesExpire"
	ExpireBetweenWindows Consequence = "expireBetweenWindows"
	Stopped              Consequence = "stopped"
	LeftToExpiry         Consequence = "leftToExpiry"
	Stuck                Consequence = "stuck"
	AtRisk               Consequence = "atRisk"
	TooOld               Consequence = "tooOld"
	Hindered             Consequence = "hindered"
	Retrying             Consequence = "retrying"
	Advice               Consequence = "advice"
)

// WorstFirst is the one ranking of problems.
var WorstFirst = []Consequence{NothingRotates, WorkloadDown, NodesExpire, ExpireBetweenWindows, Stopped, LeftToExpiry, Stuck, AtRisk, TooOld, Hindered, Retrying, Advice}

// Problem is one thing that is wrong in a NodePool. The times in its texts are in UTC.
type Problem struct {
	NodePool string      `json:"-"`
	Cause    reason.Code `json:"reason"` // a word of docs/nodes/reference/reasons.md

	// The worst first: nothingRotates, workloadDown, nodesExpire, expireBetweenWindows, stopped, leftToExpiry, stuck, atRisk, tooOld, hindered,
	// retrying or advice. The last two need nobody: with retrying, nodes are at risk, but another try can still save them.
	Consequence Consequence `json:"consequence"`

	Nodes   []string  `json:"nodeClaims,omitempty"` // the subject of the detail; omitted if that is the NodePool
	Text    string    `json:"detail"`
	Expires time.Time `json:"expires,omitzero"`  // when the first of these nodes expires, if they do
	Because string    `json:"because,omitempty"` // the setting or the state of the NodePool that is behind it
	Remedy  string    `json:"remedy"`

	// The reason of another problem that has the same cause. Screens show only that one.
	PartOf reason.Code `json:"partOf,omitempty"`

	Severity rotation.Severity `json:"-"` // set if it is a finding
	Brief    string            `json:"-"` // Text with only the first of its workloads; may be empty
	Holds    []Hold            `json:"-"` // what blocks each of the nodes; empty if that does not explain the whole problem
	IsPast   bool              `json:"-"` // the nodes have expired already
	RiskOf   map[string]string `json:"-"` // why each of the nodes is at risk, if that is the consequence
}

// Hold is an object that blocks the drain of one node.
type Hold struct {
	Blocker      string // a budget or a workload, with its kind
	NodeClaim    string
	Text, Remedy string

	IsForPlatform bool // the remedy is a setting of tasuki
}

// NewProblem returns a problem with the remedy of the reason, or else that of the table of reasons. Its commands are for the first of the nodes.
func NewProblem(pool string, leadsTo Consequence, why rotation.Reason, nodes ...string) Problem {
	general := why.Code.Remedy(pool, cmp.Or(append(slices.Clip(nodes), "NODE")...))
	remedy := cmp.Or(human.Advice(why.Remedy), general, "tasuki explain nodepool "+pool+" says more.")
	return Problem{NodePool: pool, Cause: why.Code, Consequence: leadsTo, Nodes: nodes, Text: why.Message, Remedy: remedy}
}

// ProblemOf returns a finding as a problem.
func ProblemOf(pool string, leadsTo Consequence, f rotation.Finding) Problem {
	p := NewProblem(pool, leadsTo, rotation.Reason{Code: reason.Code(f.Code), Message: f.Message, Remedy: f.Remedy})
	p.Severity, p.Brief = f.Severity, f.Brief
	return p
}

const maxNodesInProblem = 5

func (p Problem) String() string {
	if p.Because == "" {
		return p.describeEffect()
	}
	return p.describeEffect() + "; " + p.Because
}

func (p Problem) describeEffect() string {
	text := strings.TrimSpace(human.Some(p.Nodes, maxNodesInProblem) + " " + p.Text)
	switch {
	case p.Expires.IsZero():
		return text
	case len(p.Nodes) > 1:
		text += ", the first"
	}
	return text + " at " + times.FormatTime(p.Expires)
}

// CompareProblems puts the worse problem first.
func CompareProblems(a, b Problem) int {
	return slices.Index(WorstFirst, a.Consequence) - slices.Index(WorstFirst, b.Consequence)
}

// Assessment is the list of problems of a NodePool. Every headline, table, page and exit code is a view of it.
type Assessment struct {
	NeedsPerson bool      `json:"needsPerson"` // whether one of the problems is worse than retrying
	Problems    []Problem `json:"problems"`    // the worst first
}

// Assess ranks problems.
func Assess(lists ...[]Problem) Assessment {
	all := append([]Problem{}, slices.Concat(lists...)...)
	slices.SortStableFunc(all, CompareProblems)
	return Assessment{len(all) > 0 && all[0].Consequence.NeedsPerson(), all}
}

// NeedsPerson reports whether somebody has to act.
func (c Consequence) NeedsPerson() bool { return c != Retrying && c != Advice }

// IsAllClear reports whether there is nothing but advice (N-262).
func (a Assessment) IsAllClear() bool {
	return len(a.Problems) == 0 || a.Problems[0].Consequence == Advice
}

// LeadingTo returns the problems that have one of the consequences, without the parts of others.
func (a Assessment) LeadingTo(these ...Consequence) []Problem {
	return slices.DeleteFunc(a.joined(), func(p Problem) bool { return !slices.Contains(these, p.Consequence) })
}

// ForPerson returns the problems that need a person, without the parts of others.
func (a Assessment) ForPerson() []Problem {
	return slices.DeleteFunc(a.joined(), func(p Problem) bool { return !p.Consequence.NeedsPerson() })
}

// InOrderOfRepair is ForPerson for a screen that shows only the first problems. Pods that fail on an image come first, because most of the other
// problems end with them.
func (a Assessment) InOrderOfRepair() (all []Problem) {
	var rest []Problem
	for _, p := range a.ForPerson() {
		if p.Cause == reason.CrashOnDriftedNode || p.Cause == reason.SuspectImage {
			all = append(all, p)
		} else {
			rest = append(rest, p)
		}
	}
	return append(all, rest...)
}

// joined also leaves out the advice that the verdict about workloads gives.
func (a Assessment) joined() []Problem {
	return slices.DeleteFunc(slices.Clone(a.Problems), func(p Problem) bool { return p.PartOf != "" || p.Cause == reason.ReplicasWithoutBudget })
}

// Section is the problems that stand under one heading.
type Section struct {
	Title    string
	Problems []Problem
}

// The titles of the sections.
const (
	TitleForPerson = "Needs a person"
	TitleAtRisk    = "At risk"
	TitleAdvice    = "Advice"
)

// Sections returns the three kinds of problems, the worst first. A section may be empty.
func (a Assessment) Sections() []Section {
	return []Section{{TitleForPerson, a.ForPerson()}, {TitleAtRisk, a.LeadingTo(Retrying)}, {TitleAdvice, a.LeadingTo(Advice)}}
}

// Excerpt returns the first problems of each cause, and a line for each cause that has more.
func Excerpt(all []Problem, most int) (shown []Problem, rest []string) {
	count := map[reason.Code]int{}
	for _, p := range all {
		if count[p.Cause]++; count[p.Cause] <= most {
			shown = append(shown, p)
		}
	}
	for _, p := range shown {
		if more := count[p.Cause] - most; more > 0 {
			rest = append(rest, fmt.Sprintf("%s: %d more", p.Cause.Topic(), more))
			delete(count, p.Cause)
		}
	}
	return shown, rest
}

// DeletionStuck is the cause of a deletion that takes too long.
const DeletionStuck reason.Code = "DeletionStuck"

// Faults returns the problems that show without a forecast, whether a window is open or not.
func Faults(s *rotation.Snapshot, d rotation.Decision, active []Progress, now time.Time) (all []Problem) {
	add := func(leadsTo Consequence, why rotation.Reason) {
		all = append(all, NewProblem(s.NodePool.Name, leadsTo, why))
	}
	if d.Gauges.NotRecovered {
		add(Stopped, finding.NotRecovered(s))
	}
	if s.LastWriteError != "" {
		add(Stopped, finding.WhyWritesFail(s))
	}
	for _, n := range d.Gauges.StuckNodes {
		add(Stuck, n.Finding)
	}
	if d.Stuck.Applies() && len(d.Gauges.StuckNodes) == 0 {
		add(Stuck, rotation.Reason{Code: DeletionStuck, Message: "the drain of " + d.Active + " is stuck: " + d.Stuck.Message, Remedy: "see docs/nodes/runbook.md#drain_stuck"})
	}
	for _, why := range stayingTaints(s, now) {
		add(Stuck, why)
	}
	for _, workload := range s.RefusedAsForetold(now) {
		add(WorkloadDown, rotation.Reason{Code: reason.SuccessorRefused, Message: workload})
	}
	for _, r := range active {
		for _, workload := range r.Refused {
			add(WorkloadDown, rotation.Reason{Code: reason.SuccessorRefused, Message: workload})
		}
		why := r.Fault()
		switch {
		case why.Applies() && s.Governance.Policy.ForceBlockedNodes && !r.Until.IsZero():
			why.Remedy = "nothing, unless the pod has to end earlier: the policy allows this with surge.forceBlockedNodes"
			add(Advice, why)
		case why.Applies():
			add(Hindered, why)
		}
	}
	return append(all, risks(s, now)...)
}

// stayingTaints returns a reason for each node that Karpenter has begun to remove and has left, in a stable order.
func stayingTaints(s *rotation.Snapshot, now time.Time) (all []rotation.Reason) {
	for i := range s.NodeClaims {
		if why := finding.WhyTaintStays(s, &s.NodeClaims[i], now); why.Message != "" && s.Governance.Policy != nil {
			why.Code = DeletionStuck
			all = append(all, why)
		}
	}
	slices.SortFunc(all, func(a, b rotation.Reason) int { return strings.Compare(a.Message, b.Message) })
	return all
}
