package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// assess returns the one list of problems of a plan (N-261). d is the controller's decision at its start.
func (p Plan) assess(r remedies, d rotation.Decision) explain.Assessment {
	all := p.findingProblems()
	hasCause := func(in []explain.Problem, code reason.Code) bool {
		return slices.ContainsFunc(in, func(p explain.Problem) bool { return p.Cause == code })
	}
	all = append(all, slices.DeleteFunc(explain.Faults(r.pool, d, p.Active, r.now), func(f explain.Problem) bool { return hasCause(all, f.Cause) })...)
	// The finding WorkloadDownAgain says the same as that stop, and a fatal one says more than any.
	if why := p.Stopped; why != nil && why.Code != reason.WorkloadAtRisk && !hasCause(all, why.Code) && !p.HasFatalFinding() {
		all = append(all, r.problem(explain.Stopped, why.Code, "it is stopped: "+why.Message))
	}
	if p.TooOld != "" {
		all = append(all, r.problem(explain.TooOld, reason.ThroughputBelowArrival, "its nodes "+p.TooOld))
	}
	all = slices.Concat(all, p.lossProblems(r), p.riskProblems(r), p.holdProblems(r))
	// A node that somebody has asked for can wait although it is not due in this time.
	if why := d.Reason; why.Code.NeedsPerson() && !why.Passes && why.Code != reason.DrainBlocked && !explain.Assess(all).NeedsPerson {
		all = append(all, r.problem(explain.Hindered, why.Code, why.Message))
	}
	return explain.Assess(all)
}

func (p Plan) findingProblems() (all []explain.Problem) {
	for _, f := range p.Findings {
		if f.Code == string(reason.AttemptsKeepFailing) { // it is among the faults, with its node
			continue
		}
		problem := explain.NewProblem(p.NodePool, p.consequenceOf(f), rotation.Reason{Code: reason.Code(f.Code), Message: f.Message, Remedy: f.Remedy})
		problem.Severity = f.Severity
		all = append(all, problem)
	}
	return all
}

func (p Plan) consequenceOf(f rotation.Finding) explain.Consequence {
	switch code := reason.Code(f.Code); {
	case f.Severity == rotation.Fatal:
		return explain.NothingRotates
	case code == reason.GapLongerThanLife:
		return explain.ExpireBetweenWindows
	case code == reason.WorkloadDownAgain:
		return explain.Stopped
	case code == explain.DeletionStuck:
		return explain.Stuck
	case code.Scope() == reason.Obstacle && p.ExpireAfter != "Never":
		return explain.LeftToExpiry
	case code.IsAdvice():
		return explain.Advice
	}
	return explain.Hindered
}

// alike is what nodes have in common if they are one problem.
type alike struct {
	cause        reason.Code
	text, remedy string
}

func (p Plan) lossProblems(r remedies) (all []explain.Problem) {
	if p.HasFatalFinding() { // that is the cause of all losses
		return nil
	}
	lost, first := human.Groups[alike]{}, map[alike]time.Time{}
	for _, t := range p.Turns {
		if why := reason.Code(t.Lost); why != "" {
			key := alike{why, r.describeLoss(why, t.NodeClaim), r.remedyFor(why, t.NodeClaim)}
			lost.Add(key, t.NodeClaim)
			first[key] = cmp.Or(first[key], t.Deadline.UTC())
		}
	}
	for key, nodes := range lost.All {
		problem := r.problem(explain.NodesExpire, key.cause, key.text, nodes...)
		problem.Expires = first[key]
		all = append(all, problem)
	}
	return all
}

func (p Plan) riskProblems(r remedies) (all []explain.Problem) {
	atRisk, first := human.Groups[alike]{}, map[alike]string{}
	for _, n := range p.AtRisk {
		key := alike{cause: reason.Code(n.Reason), remedy: r.remedyFor(reason.Code(n.Reason), n.NodeClaim)}
		atRisk.Add(key, n.NodeClaim)
		first[key] = cmp.Or(first[key], n.Detail)
	}
	for key, nodes := range atRisk.All {
		all = append(all, r.problem(explain.AtRisk, key.cause, explain.AtRiskPrefix+first[key], nodes...))
	}
	return all
}

// holdProblems returns a problem for each thing that would hold up nodes now. It is as bad as on the worst of its nodes.
func (p Plan) holdProblems(r remedies) (all []explain.Problem) {
	whyLost := map[string]reason.Code{}
	for _, t := range p.Turns {
		whyLost[t.NodeClaim] = reason.Code(t.Lost)
	}
	position := map[string]int{} // by the name of the blocker, because the words about a budget differ from node to node
	for _, node := range p.HeldUp {
		if whyLost[node.NodeClaim] != "" && r.lateRemedy(node.NodeClaim) != "" { // its workloads are healthy, and the loss has the remedy
			continue
		}
		for _, h := range r.holdsOn(node.NodeClaim) {
			leadsTo := consequenceOfHold(h, whyLost[node.NodeClaim] == reason.DrainBlocked)
			i, known := position[h.Kind+h.Name]
			if !known {
				i = len(all)
				position[h.Kind+h.Name], all = i, append(all, explain.Problem{})
			}
			nodes := slices.Compact(append(all[i].Nodes, node.NodeClaim))
			if !known || leadsTo.NeedsPerson() && !all[i].Consequence.NeedsPerson() {
				all[i] = explain.NewProblem(p.NodePool, leadsTo, describeHold(h, leadsTo), node.NodeClaim)
			}
			all[i].Nodes = nodes
		}
	}
	return all
}

// consequenceOfHold returns Advice if the hold ends in time: by itself, or because of a remedy that the policy has.
func consequenceOfHold(h finding.Hold, nodeIsLost bool) explain.Consequence {
	endsInTime := !h.Until.IsZero() && (!nodeIsLost || !h.CanCostNode())
	if endsInTime || h.AwaitsCordon() || h.IsForced() {
		return explain.Advice
	}
	return explain.Hindered
}

func describeHold(h finding.Hold, leadsTo explain.Consequence) rotation.Reason {
	why := rotation.Reason{Code: reason.DrainBlocked, Message: "held up by " + h.String(), Remedy: h.Remedy()}
	if !h.Until.IsZero() {
		why.Message += "; the plan expects that to end by " + times.FormatTime(h.Until)
	}
	switch {
	case leadsTo != explain.Advice:
	case h.AwaitsCordon():
		why.Message += "; the plan expects its operator to move the pod when tasuki cordons the node"
		why.Remedy = "nothing, if the operator reacts to a cordon"
	case h.IsForced() && h.CanCostNode():
		why.Message += "; surge.forceBlockedNodes ends the pod in the node's last window"
		why.Remedy = "nothing; to spare the pod, " + why.Remedy
	default:
		why.Remedy = cmp.Or(h.Precaution(), "nothing, unless it takes longer")
	}
	return why
}
