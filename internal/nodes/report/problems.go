package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Problem is one thing that is wrong in a NodePool. Its times are in UTC.
type Problem struct {
	NodePool string
	Cause    reason.Code
	Nodes    []string // the subject of the text, if it has one
	Text     string
	Remedy   string
}

func (p Problem) String() string {
	return strings.TrimSpace(human.Some(p.Nodes, maxNamesInNote) + " " + p.Text)
}

// newProblem takes the remedy from the table of reasons. Its commands are for the first of the nodes.
func newProblem(pool string, cause reason.Code, text string, nodes ...string) Problem {
	remedy := cause.Remedy(pool, cmp.Or(append(slices.Clip(nodes), "NODE")...))
	return Problem{pool, cause, nodes, text, cmp.Or(remedy, "tasuki explain nodepool "+pool+" says more.")}
}

// NeedsPerson reports whether the plan shows something that somebody should change or decide.
func (p Plan) NeedsPerson() bool { return len(p.Problems()) > 0 }

// HasRemarks reports whether the plan has a problem or advice.
func (p Plan) HasRemarks() bool { return len(p.Findings) > 0 || p.NeedsPerson() }

// Problems returns all that needs a person, the worst first.
func (p Plan) Problems() []Problem {
	var findings []Problem
	for _, f := range p.Findings {
		if !reason.Code(f.Code).IsAdvice() {
			findings = append(findings, Problem{p.NodePool, reason.Code(f.Code), nil, f.Message, human.Advice(f.Remedy)}) // its remedy has the values that are enough
		}
	}
	return slices.Concat(p.ForecastProblems(), findings, HeldUpProblems(p.NodePool, p.HeldUp))
}

// ForecastProblems returns the nodes that the plan loses, and each reason why it promises less than its schedule shows. It leaves out what has a finding.
func (p Plan) ForecastProblems() (all []Problem) {
	var lost, atRisk human.Groups[reason.Code]
	for _, t := range p.Forecast {
		if t.Lost != "" && !p.HasFatalFinding() {
			lost.Add(reason.Code(t.Lost), t.NodeClaim)
		}
	}
	if p.NotRecovered != "" {
		all = append(all, newProblem(p.NodePool, reason.Frozen, "workloads did not recover: "+p.NotRecovered))
	} else if why := p.Stopped; why != nil && why.Code != reason.WorkloadAtRisk {
		all = append(all, newProblem(p.NodePool, why.Code, "it is stopped: "+why.Message))
	}
	for _, r := range p.Active {
		if why := r.Fault(); why.Applies() {
			all = append(all, newProblem(p.NodePool, why.Code, why.Message))
		}
	}
	for why, nodes := range lost.All {
		all = append(all, newProblem(p.NodePool, why, "will expire without a replacement", nodes...))
	}
	for _, r := range p.AtRisk {
		if why := reason.Code(r.Reason); why != reason.AttemptsKeepFailing {
			atRisk.Add(why, r.NodeClaim)
		}
	}
	for why, nodes := range atRisk.All {
		first := p.AtRisk[slices.IndexFunc(p.AtRisk, func(r NodeAtRisk) bool { return r.NodeClaim == nodes[0] })]
		all = append(all, newProblem(p.NodePool, why, "at risk: "+first.Detail, nodes...))
	}
	if p.TooOld != "" {
		all = append(all, newProblem(p.NodePool, reason.ThroughputBelowArrival, "its nodes "+p.TooOld))
	}
	return all
}

// HeldUpProblems returns a problem for each thing that would hold up nodes now.
func HeldUpProblems(pool string, held []explain.HeldUpNode) (all []Problem) {
	nodesOf, first := human.Groups[string]{}, map[string]string{} // the words about a budget differ from node to node
	for _, node := range held {
		for _, b := range node.Blockers {
			name := b.Kind + " " + b.Name
			first[name] = cmp.Or(first[name], b.String())
			nodesOf.Add(first[name], node.NodeClaim)
		}
	}
	for blocker, nodes := range nodesOf.All {
		all = append(all, newProblem(pool, reason.DrainBlocked, "held up by "+blocker, nodes...))
	}
	return all
}

// Advice returns the findings that need nobody, in the words of the table of reasons.
func (p Plan) Advice() (all []Problem) {
	for _, f := range p.Findings {
		if code := reason.Code(f.Code); code.IsAdvice() {
			all = append(all, newProblem(p.NodePool, code, code.Meaning()))
		}
	}
	return all
}

// ProblemOf returns why a NodePool needs a person now.
func ProblemOf(o explain.Overview) Problem {
	why := rotation.Reason{Code: reason.Code(o.Reason), Message: o.Detail}
	if !why.Code.NeedsPerson() && o.Fault.Applies() {
		why = o.Fault
	}
	return newProblem(o.NodePool, why.Code, why.Message)
}
