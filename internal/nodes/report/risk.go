package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// NodeAtRisk is a node that a plan cannot promise to replace.
type NodeAtRisk struct {
	NodeClaim string `json:"nodeClaim"`
	Reason    string `json:"reason"` // a word of the runbook
	Detail    string `json:"detail"`
}

// Unseen is a kind of object that a plan goes by, and that was not in its input.
type Unseen string

// The kinds that a plan can lack.
const (
	UnseenNodes   Unseen = "nodes"
	UnseenPods    Unseen = "pods"
	UnseenBudgets Unseen = "budgets"
	UnseenPlaces  Unseen = "places" // of the pods for which Karpenter is launching nodes by itself
)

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
// same moment gets it, how far a budget opens that an operator has closed, and how long the next rotations take.
func uncertainNodes(pools []*rotation.Snapshot, turns [][]forecast.ExpectedRotation, now, to time.Time) map[string]NodeAtRisk {
	uncertain, whyLost := map[string]NodeAtRisk{}, map[string]string{}
	for _, t := range slices.Concat(turns...) {
		if whyLost[t.NodeClaim] = t.Lost; t.Lost == string(reason.InFlight) { // seconds in any earlier rotation can change that
			uncertain[t.NodeClaim] = NodeAtRisk{t.NodeClaim, t.Lost, "its rotation starts only minutes before it expires"}
		}
	}
	if forecast.CountLost(slices.Concat(turns...)) > 0 {
		for _, t := range forecast.DelayedByExpiries(pools, turns) {
			uncertain[t.NodeClaim] = NodeAtRisk{t.NodeClaim, string(reason.OutOfWindow), "the expiry of another node can delay it until its last window has closed"}
		}
		for _, t := range slices.Concat(forecast.ForecastPools(forecast.WithQuickRotations(pools), now, to)...) {
			if t.Lost == "" && whyLost[t.NodeClaim] != "" {
				uncertain[t.NodeClaim] = NodeAtRisk{t.NodeClaim, whyLost[t.NodeClaim], "it expires unless rotations are quicker than usual"}
			}
		}
	}
	for _, t := range slices.Concat(forecast.ForecastPools(forecast.WithWideBudgets(pools, now), now, to)...) {
		if (t.Lost == "") != (whyLost[t.NodeClaim] == "") {
			uncertain[t.NodeClaim] = NodeAtRisk{t.NodeClaim, cmp.Or(t.Lost, whyLost[t.NodeClaim]), "whether it expires depends on how many evictions a PodDisruptionBudget allows when its operator opens it again"}
		}
	}
	rivals := forecast.Rivals(pools)
	slices.Reverse(rivals)
	for _, t := range slices.Concat(forecast.ForecastPools(rivals, now, to)...) {
		if t.Lost != "" && whyLost[t.NodeClaim] == "" {
			uncertain[t.NodeClaim] = NodeAtRisk{t.NodeClaim, string(reason.MaxRotations), "it expires if another NodePool gets its turn first"}
		}
	}
	return uncertain
}

// addRisks adds what the schedule of a plan does not show (N-261), from the results of lookFurther and uncertainNodes.
func (p *Plan) addRisks(s *rotation.Snapshot, further []forecast.ExpectedRotation, uncertain map[string]NodeAtRisk, now, to time.Time) {
	policy := s.Governance.Policy
	if why := finding.WhyStopped(s, now, to); why.Applies() {
		p.Stopped = &why
	}
	later, claims := map[string]forecast.ExpectedRotation{}, map[string]*rotation.NodeClaim{}
	for _, t := range further {
		later[t.NodeClaim] = t
	}
	for i := range s.NodeClaims {
		claims[s.NodeClaims[i].Name] = &s.NodeClaims[i]
	}
	underway := s.Rotations()
	for _, l := range p.Lives {
		c := claims[l.NodeClaim]
		if c != nil && finding.IsLeaving(s, c) {
			continue
		}
		if uncertain[l.NodeClaim].Reason != "" {
			p.AtRisk = append(p.AtRisk, uncertain[l.NodeClaim])
			continue
		}
		if c == nil || l.Due.IsZero() || l.Rotation != nil && l.Rotation.Lost != "" {
			continue
		}
		risk := finding.WhyBroken(s, c, now)
		switch end, ends := later[c.Name]; {
		case risk.Applies() || l.Rotation != nil:
		case end.Lost != "":
			risk = rotation.Reason{Code: rotation.Code(end.Lost), Message: fmt.Sprintf("the forecast loses it at %s, after the end of this plan", times.FormatTime(end.Deadline))}
		case slices.ContainsFunc(underway, func(r *rotation.Rotation) bool { return c.CreatedDuring(r.Started.At) }): // a rollback removes it
		case !ends && p.Stopped == nil && l.MissesWindow(policy, now, to):
			standing, _, _ := s.StandingOf(policy, c, to)
			if standing == reason.DrainBlocked && len(pods.Lasting(s.BlockersOf(policy, c, now))) == 0 { // it only looks old from there
				standing = reason.Eligible
			}
			risk = rotation.Reason{Code: standing, Message: "it is due, and the forecast does not replace it"}
		}
		if risk.Applies() {
			p.AtRisk = append(p.AtRisk, NodeAtRisk{c.Name, string(risk.Code), risk.Message})
		}
	}
	ages := forecast.AgesIn(s, further, now, to)
	if s.NodePool.ExpireAfter == nil && policy.AgeThreshold > 0 && ages.Usual > policy.AgeThreshold+policy.Measure.Period+24*time.Hour {
		p.TooOld = fmt.Sprintf("get %s old, although ageThreshold is %s", human.Duration(ages.Usual.Round(time.Hour)), human.Duration(policy.AgeThreshold))
	}
}

// nodesAtRisk returns each node that a problem puts at risk, with the worst of them, unless the forecast loses it.
func (p Plan) nodesAtRisk() []NodeAtRisk {
	all, isListed := p.AtRisk, map[string]bool{}
	for _, n := range all {
		isListed[n.NodeClaim] = true
	}
	for _, t := range p.Turns {
		isListed[t.NodeClaim] = isListed[t.NodeClaim] || t.Lost != ""
	}
	for _, problem := range p.LeadingTo(explain.AtRisk, explain.Retrying) {
		for _, name := range problem.Nodes {
			if !isListed[name] {
				isListed[name] = true
				all = append(all, NodeAtRisk{name, string(problem.Cause), strings.TrimPrefix(problem.Text, explain.AtRiskPrefix)})
			}
		}
	}
	return all
}

// unseen returns what the input lacks about a pool. A cluster shows all that it has, except what the user may not read.
func (o Objects) unseen(s *rotation.Snapshot, now time.Time) []Unseen {
	booting := 0
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; !c.Ready && c.Deleting.IsZero() && now.Sub(c.Created) < pods.RecoveryTime {
			booting++
		}
	}
	hasPods := false
	for node := range s.Nodes {
		hasPods = hasPods || o.index != nil && len(o.index.byNode[node]) > 0
	}
	switch {
	case len(s.NodeClaims) == 0:
		return []Unseen{UnseenNodes}
	case o.fromFiles && !hasPods:
		return []Unseen{UnseenPods}
	case o.fromFiles && len(o.Budgets) == 0, s.BudgetsUnread:
		return []Unseen{UnseenBudgets}
	case booting > len(s.Rotations()):
		return []Unseen{UnseenPlaces}
	}
	return []Unseen{}
}

// idlePolicies returns a sentence for each policy that selects no NodePool, or names one that does not exist.
func (o Objects) idlePolicies() (sentences []string) {
	for i, p := range o.Policies {
		switch unknown := o.unknownNames(&p); {
		case !slices.ContainsFunc(o.NodePools, func(pool karpv1.NodePool) bool { return len(cluster.MatchingPolicies(&pool, o.Policies[i:i+1])) > 0 }):
			sentences = append(sentences, fmt.Sprintf("The selector of RotationPolicy %s fits no NodePool.", p.Name))
		case len(unknown) > 0:
			sentences = append(sentences, fmt.Sprintf("RotationPolicy %s names NodePool %s, which was not found.", p.Name, human.Some(unknown, maxNamesInNote)))
		}
	}
	return sentences
}
