package report

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// NodeAtRisk is a node that a plan cannot promise to replace.
type NodeAtRisk struct {
	NodeClaim string `json:"nodeClaim"`
	Reason    string `json:"reason"` // a word of docs/nodes/reference/reasons.md
	Detail    string `json:"detail"`
}

// lookFurther returns a longer forecast for each pool that is behind, and the given one for the others.
func lookFurther(pools []*rotation.Snapshot, turns [][]forecast.ExpectedRotation, now, to time.Time) [][]forecast.ExpectedRotation {
	var behind []*rotation.Snapshot
	for i, s := range pools {
		if !forecast.StoppedAt(s, turns[i], now, to).IsZero() {
			continue
		}
		if forecast.IsBehind(s, turns[i], now, to) || isBlockedForGood(s, now) {
			behind = append(behind, s)
		}
	}
	if _, end := forecast.EndOfSuccessors(behind, now); !end.After(to) {
		return turns
	}
	further := slices.Clone(turns)
	for i, longer := range forecast.Further(behind, now) {
		if at := slices.Index(pools, behind[i]); len(longer) > len(turns[at]) {
			further[at] = longer
		}
	}
	return further
}

// isBlockedForGood reports whether a pod holds up a node, due or not, and is no job that ends by itself.
func isBlockedForGood(s *rotation.Snapshot, now time.Time) bool {
	p := s.Governance.Policy
	for i := range s.NodeClaims {
		if p != nil && slices.ContainsFunc(s.BlockersOf(p, &s.NodeClaims[i], now), func(b pods.Blocker) bool { return !b.Passes && !b.Ends }) {
			return true
		}
	}
	return false
}

// uncertainNodes returns the nodes whose fate depends on something that nobody can tell, by name: which of the NodePools that want a turn at the
// same moment gets it, and how far a budget opens that an operator has closed.
func uncertainNodes(pools []*rotation.Snapshot, turns [][]forecast.ExpectedRotation, now, to time.Time) map[string]rotation.Reason {
	uncertain, whyLost := map[string]rotation.Reason{}, map[string]string{}
	for _, t := range slices.Concat(turns...) {
		whyLost[t.NodeClaim] = t.Lost
	}
	for _, t := range slices.Concat(forecast.ForecastPools(forecast.WithWideBudgets(pools, now), now, to)...) {
		if (t.Lost == "") != (whyLost[t.NodeClaim] == "") {
			uncertain[t.NodeClaim] = rotation.Reason{Code: reason.Code(cmp.Or(t.Lost, whyLost[t.NodeClaim])), Message: "whether it expires " + dependsOnEvictions}
		}
	}
	rivals := forecast.Rivals(pools)
	slices.Reverse(rivals)
	for _, t := range slices.Concat(forecast.ForecastPools(rivals, now, to)...) {
		if t.Lost != "" && whyLost[t.NodeClaim] == "" {
			uncertain[t.NodeClaim] = rotation.Reason{Code: reason.MaxRotations, Message: "it expires if another NodePool gets its turn first"}
		}
	}
	return uncertain
}

const dependsOnEvictions = "depends on how many evictions a PodDisruptionBudget allows when its operator opens it again"

// checkRisks finds the nodes that the forecast does not lose in this time, but cannot promise to replace (N-261).
func checkRisks(f facts, _ []explain.Problem) (all []explain.Problem) {
	search := newRiskSearch(f)
	position := map[alike]int{}
	var symptoms human.Groups[symptom]
	for _, life := range f.plan.Lives {
		name, why := life.NodeClaim, search.riskOf(life)
		if !why.Applies() {
			continue
		}
		cause := f.causeBehind(why.Code, name)
		symptoms.Add(symptom{why.Code, cause}, name)
		why.Code = cause
		why.Message += describeCause(why.Code)
		why.Remedy = f.remedyFor(why.Code, name)
		key := alike{cause: why.Code, remedy: why.Remedy}
		i, isKnown := position[key]
		if !isKnown {
			position[key] = len(all)
			all = append(all, explain.NewRisk(f.plan.NodePool, why, true, name))
			continue
		}
		all[i].Nodes = append(all[i].Nodes, name)
		all[i].RiskOf[name] = why.Message
	}
	for i := range all {
		all[i].Holds = f.holdsBehind(all[i])
	}
	return append(all, f.symptomsAsParts(explain.AtRisk, &symptoms)...)
}

// riskSearch has the facts of a pool by the name of the NodeClaim.
type riskSearch struct {
	facts
	claims    map[string]*rotation.NodeClaim
	later     map[string]forecast.ExpectedRotation
	standings func() map[string]reason.Code
}

func newRiskSearch(f facts) riskSearch {
	s := riskSearch{facts: f, claims: map[string]*rotation.NodeClaim{}, later: map[string]forecast.ExpectedRotation{}}
	for i := range f.pool.NodeClaims {
		s.claims[f.pool.NodeClaims[i].Name] = &f.pool.NodeClaims[i]
	}
	for _, t := range f.plan.further {
		s.later[t.NodeClaim] = t
	}
	s.standings = sync.OnceValue(func() map[string]reason.Code { return forecast.LastingStandings(f.pool, f.now, f.to) })
	return s
}

func (s riskSearch) riskOf(life forecast.Lifetime) (none rotation.Reason) {
	c := s.claims[life.NodeClaim]
	isLost := life.Rotation != nil && life.Rotation.Lost != ""
	isLeaving := c != nil && finding.IsLeaving(s.pool, c)
	switch {
	case isLost, isLeaving:
		return none
	case s.uncertain[life.NodeClaim].Applies():
		return s.uncertain[life.NodeClaim]
	case c == nil, life.Due.IsZero():
		return none
	}
	broken := finding.WhyBroken(s.pool, c, s.now)
	if broken.Applies() || life.Rotation != nil {
		return broken
	}
	end, ends := s.later[c.Name]
	if end.Lost != "" {
		return rotation.Reason{Code: reason.Code(end.Lost), Message: fmt.Sprintf("the forecast loses it at %s, after the end of this plan", times.FormatTime(end.Deadline))}
	}
	if ends || s.plan.Stopped != nil || !life.MissesWindow(s.pool.Governance.Policy, s.now, s.to) {
		return none
	}
	isSurge := slices.ContainsFunc(s.pool.Rotations(), func(r *rotation.Rotation) bool { return c.CreatedDuring(r.Started.At) })
	if isSurge { // a rollback removes it
		return none
	}
	return rotation.Reason{Code: s.standings()[c.Name], Message: "it is due, and the forecast does not replace it"}
}

// nodesAtRisk returns each node that a problem puts at risk, with the worst of them, unless the forecast loses it.
func (p Plan) nodesAtRisk() []NodeAtRisk {
	all, isListed := []NodeAtRisk{}, map[string]bool{}
	for _, t := range p.Turns {
		isListed[t.NodeClaim] = t.Lost != ""
	}
	for _, problem := range p.LeadingTo(explain.AtRisk, explain.Retrying) {
		for _, name := range problem.Nodes {
			if !isListed[name] {
				isListed[name] = true
				all = append(all, NodeAtRisk{name, string(problem.Cause), cmp.Or(problem.RiskOf[name], problem.Text)})
			}
		}
	}
	return all
}
