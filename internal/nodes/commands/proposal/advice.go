package proposal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// obstacle returns the finding because of which even the gentlest settings start no rotation, if there is one.
func (s search) obstacle(pool *rotation.Snapshot) rotation.Reason {
	for _, f := range finding.Preview(*s.candidates(pool)[0].applyTo(pool), s.from) {
		if f.Severity == rotation.Fatal || f.Code.Scope() == reason.Obstacle {
			return f
		}
	}
	return rotation.Reason{}
}

// whyLeftOut returns the obstacle of a pool and its remedy. otherHours is empty if no hours help.
func (s search) whyLeftOut(pool *rotation.Snapshot, byMaxAge bool, otherHours string) string {
	f, p, n := s.obstacle(pool), pool.Governance.Policy, pool.NodePool
	if f.Code == reason.ANonPositive && byMaxAge {
		return fmt.Sprintf("--max-age is %s, but windows start up to %s apart and a rotation can take %s; %s", human.Duration(*n.ExpireAfter),
			human.Duration(p.Measure.Period), human.Duration(p.TermsFor(n.ExpireAfter, n.GracePeriod).TRot), cmp.Or(otherHours, "raise --max-age"))
	}
	if f.Code != reason.ANonPositive || s.keeps(pool) {
		return strings.TrimSuffix(describe(f)+"; "+otherHours, "; ")
	}
	return fmt.Sprintf("its nodes expire after %s, but windows start up to %s apart and a rotation can take %s; %s",
		human.Duration(*n.ExpireAfter), human.Duration(p.Measure.Period), human.Duration(p.TermsFor(n.ExpireAfter, n.GracePeriod).TRot),
		cmp.Or(otherHours, human.Advice(f.Remedy)))
}

func describe(f rotation.Reason) string {
	return human.Formula(f.Message) + "; " + human.Advice(f.Remedy)
}

// advise says which nodes a choice still loses, and what would save them.
func (s search) advise(c choice, otherHours string) (notes []string) {
	if c.pool.NodePool.ExpireAfter == nil && !c.pool.NodePool.AutoMode && c.settings.applyTo(c.pool).Governance.Policy.AgeThreshold == 0 {
		which := "its nodes"
		if c.pool.EarliestDeadline() != nil {
			which = "nodes with an expireAfter of their own are replaced once; its new nodes"
		}
		notes = append(notes, which+" never expire, so they stay; say how old they may get, for example with --max-age 30d")
	}
	byReason := map[string][]string{}
	for _, t := range c.turns {
		if t.Lost != "" && (c.alone.crowded > 0 || !isCrowdedOut(t)) { // else waitingNotes has it
			byReason[t.Lost] = append(byReason[t.Lost], t.NodeClaim)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		remedy := "see " + reason.Code(why).Link()
		if rotation.Code(why) == reason.ExpiresBeforeWindow {
			remedy = "apply the policy, then run tasuki rotate NODE --now"
		}
		notes = append(notes, fmt.Sprintf("%s will expire first (%s); %s", human.Some(byReason[why], 3), reason.Code(why).Topic(), remedy))
	}
	if s.count(c.turns).crowded > 0 && c.alone.crowded > 0 {
		notes = append(notes, s.remediesForCrowding(c, otherHours)...)
	}
	for i := range c.pool.NodeClaims {
		if claim := &c.pool.NodeClaims[i]; (claim.IsBroken(s.from) || c.pool.Nodes[claim.NodeName].IsDead(s.from)) && claim.Deleting.IsZero() {
			notes = append(notes, fmt.Sprintf("NodeClaim %s is not Ready, and only a node that is Ready is replaced", claim.Name))
		}
	}
	var topics []string
	for _, f := range finding.Preview(*c.settings.applyTo(c.pool), s.from) {
		if f.Code.NeedsPerson() {
			notes = append(notes, describe(f))
		} else if !slices.Contains(topics, f.Code.Topic()) {
			topics = append(topics, f.Code.Topic())
		}
	}
	if len(topics) > 0 {
		notes = append(notes, "tasuki plan explains these warnings: "+strings.Join(topics, ", "))
	}
	return notes
}

func (s search) remediesForCrowding(c choice, otherHours string) (notes []string) {
	if otherHours != "" {
		notes = append(notes, "its nodes do not fit into these hours; "+otherHours)
	}
	if s.keeps(c.pool) {
		if atATime, lost := forecast.SuggestMaxUnavailable(*c.pool, s.from, s.to); atATime > 0 {
			notes = append(notes, fmt.Sprintf("to keep the hours, set surge.maxUnavailable to %d; %s would expire then", atATime, human.Count(lost, "node")))
		}
		return notes
	}
	free := *c.pool
	if free.NodePool.NodeBudgets = nil; forecast.BudgetsLimitGroups(c.pool) && s.fits(&free) {
		with := s.fastest(&free)
		for _, with.group = range groupSizes(&free) {
			if s.givesTurns(with.applyTo(&free)) {
				return append(notes, fmt.Sprintf("to keep the hours, let spec.disruption.budgets allow %d nodes and run tasuki init again", with.group))
			}
		}
	}
	return notes
}

// waitingNotes returns one note for all pools that lose nodes only because other pools rotate.
func (s search) waitingNotes(choices []choice) []string {
	var names []string
	lost := 0
	for _, c := range choices {
		if n := s.count(c.turns).crowded; n > 0 && c.alone.crowded == 0 {
			names, lost = append(names, c.pool.NodePool.Name), lost+n
		}
	}
	if lost == 0 {
		return nil
	}
	return []string{fmt.Sprintf("NodePool %s: %s will expire while other NodePools rotate; raise controller.maxRotations in the chart, or add hours", human.Some(names, 5), human.Count(lost, "node"))}
}

// imageNotes returns one line if Karpenter replaces drifted nodes by itself. People expect their windows to cover that, too.
func imageNotes(choices []choice) []string {
	if !slices.ContainsFunc(choices, func(c choice) bool { return !c.pool.NodePool.KeepsDrifted }) {
		return nil
	}
	return []string{"new machine images still arrive at any hour: see docs/nodes/images.md"}
}
