package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// checks find all problems of a NodePool (N-261). Each one gets those that were found before, so that it does not tell a cause again.
var checks = []func(f facts, known []explain.Problem) []explain.Problem{
	checkController,  // none runs, another one does, or its webhook is not reached
	checkStuckDrains, // a drain under way does not end
	checkSelectors,   // the pool has no policy, and a policy lacks its pool
	checkFindings,    // the settings cannot work, or are unwise
	checkFaults,      // writes, launches or attempts fail, or a node is stuck
	checkImage,       // a workload has gone down on the new image
	checkCrashes,     // pods crash on a node that has drifted, and stays
	checkFailedMoves, // a workload has gone down after a hand-over
	checkStarts,      // pods need longer to start than the policy gives them
	checkStop,        // a freeze or a budget outlasts the plan
	checkAges,        // nodes that never expire get too old
	checkLosses,      // nodes expire
	checkRisks,       // nodes may expire
	checkHolds,       // pods hold up nodes
	checkLongWaits,   // causes that pass take turns
	checkRequest,     // a node that somebody has asked for cannot begin
}

func (f facts) assess() explain.Assessment {
	var all []explain.Problem
	for _, check := range checks {
		all = append(all, check(f, all)...)
	}
	return explain.Assess(joinByCause(all))
}

func checkController(f facts, _ []explain.Problem) []explain.Problem { return f.ofController }

// checkSelectors needs both signs of a misspelling. Files may have only some of the NodePools, and a NodePool may be meant to have no policy.
// Labels that fit no NodePool are only a doubt, because pools may opt in later.
func checkSelectors(f facts, _ []explain.Problem) []explain.Problem {
	isSelected := f.plan.Policy != nil || len(f.pool.Governance.Conflict) > 0
	missing := f.objects.missingPools()
	if isSelected || len(missing) == 0 {
		return nil
	}
	text := "no policy selects it, so tasuki replaces none of its nodes; " + rotation.ListSome(missing, maxNamesInNote, "; ")
	return []explain.Problem{f.problem(explain.Hindered, reason.NodePoolNotFound, text)}
}

func checkFindings(f facts, _ []explain.Problem) (all []explain.Problem) {
	for _, found := range f.plan.Findings {
		if found.Code != string(reason.AttemptsKeepFailing) { // that is among the faults, with its node
			all = append(all, explain.ProblemOf(f.plan.NodePool, f.plan.consequenceOf(found), found))
		}
	}
	return all
}

func checkFaults(f facts, known []explain.Problem) []explain.Problem {
	all := explain.Faults(f.pool, f.decision, f.plan.Active, f.now)
	return slices.DeleteFunc(all, func(p explain.Problem) bool { return hasCause(known, p.Cause) })
}

func checkImage(f facts, _ []explain.Problem) []explain.Problem {
	why := finding.SuspectImage(f.pool, f.now)
	if !why.Applies() {
		return nil
	}
	return []explain.Problem{explain.NewProblem(f.plan.NodePool, explain.Hindered, why)}
}

// checkCrashes is also about a pool without a policy: people delete that after a bad night, and the nodes stay.
func checkCrashes(f facts, _ []explain.Problem) (all []explain.Problem) {
	urgent, advice := finding.CrashesOnDriftedNodes(f.pool, f.now)
	for _, why := range urgent {
		all = append(all, explain.NewProblem(f.plan.NodePool, explain.Hindered, why))
	}
	for _, why := range advice {
		all = append(all, explain.NewProblem(f.plan.NodePool, explain.Advice, why))
	}
	return all
}

func checkStop(f facts, known []explain.Problem) []explain.Problem {
	why := f.plan.Stopped
	if why == nil || f.plan.HasFatalFinding() {
		return nil
	}
	if why.Code == reason.WorkloadAtRisk || hasCause(known, why.Code) { // the first is the finding WorkloadDownAgain
		return nil
	}
	return []explain.Problem{f.problem(explain.Stopped, why.Code, "it is stopped: "+why.Message)}
}

func checkAges(f facts, known []explain.Problem) []explain.Problem {
	if f.plan.TooOld == "" {
		return nil
	}
	problem := f.problem(explain.TooOld, reason.ThroughputBelowArrival, "its nodes "+f.plan.TooOld)
	for _, warning := range known {
		if warning.Cause == problem.Cause { // it has the numbers
			problem.Text, problem.Remedy = warning.Text+"; "+problem.Text, warning.Remedy
		}
	}
	return []explain.Problem{problem}
}

// checkRequest is needed because a node that somebody has asked for can wait although it is not due in this time.
func checkRequest(f facts, known []explain.Problem) []explain.Problem {
	why := f.decision.Reason
	lasts := why.Code.NeedsPerson() && !why.Passes
	isTold := why.Code == reason.DrainBlocked || explain.Assess(known).NeedsPerson
	if !lasts || isTold {
		return nil
	}
	return []explain.Problem{f.problem(explain.Hindered, why.Code, why.Message)}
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

func checkLosses(f facts, _ []explain.Problem) (all []explain.Problem) {
	p, r := f.plan, f.remedies
	if p.HasFatalFinding() { // that is the cause of all losses
		return nil
	}
	lost, first := human.Groups[alike]{}, map[alike]time.Time{}
	var symptoms human.Groups[symptom]
	for _, t := range p.Turns {
		if t.Lost != "" {
			why := f.causeBehind(reason.Code(t.Lost), t.NodeClaim)
			symptoms.Add(symptom{reason.Code(t.Lost), why}, t.NodeClaim)
			key := alike{why, r.describeLoss(why, t.NodeClaim, t.Deadline.Before(f.now)), r.remedyFor(why, t.NodeClaim)}
			lost.Add(key, t.NodeClaim)
			first[key] = cmp.Or(first[key], t.Deadline.UTC())
		}
	}
	for key, nodes := range lost.All {
		problem := r.problem(explain.NodesExpire, key.cause, key.text, nodes...)
		problem.Expires = first[key]
		problem.Holds = f.holdsBehind(problem)
		problem.IsPast = problem.Expires.Before(f.now)
		if len(nodes) > 1 && strings.Contains(problem.Remedy, "tasuki rotate "+nodes[0]+" ") {
			problem.Remedy += " Do the same for " + human.Some(nodes[1:], maxNamesInNote) + "."
		}
		all = append(all, problem)
	}
	return append(all, f.symptomsAsParts(explain.NodesExpire, &symptoms)...)
}

// checkHolds returns a problem for each thing that would hold up nodes now. It is as bad as on the worst of its nodes.
func checkHolds(f facts, _ []explain.Problem) (all []explain.Problem) {
	p, r := f.plan, f.remedies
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
			holds := all[i].Holds
			if !known || leadsTo.NeedsPerson() && !all[i].Consequence.NeedsPerson() {
				all[i] = explain.NewProblem(p.NodePool, leadsTo, describeHold(h, leadsTo), node.NodeClaim)
			}
			all[i].Nodes = nodes
			all[i].Holds = append(holds, f.holdOf(h, node.NodeClaim))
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
		why.Message += "; surge.forceBlockedNodes begins the drain in the node's last window, and the pod ends when terminationGracePeriod is over"
		why.Remedy = "nothing; to spare the pod, " + why.Remedy
	default:
		why.Remedy = cmp.Or(h.Precaution(), "nothing, unless it takes longer")
	}
	return why
}
