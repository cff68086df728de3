package proposal

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// search has what all forecasts of one request share.
type search struct {
	care     map[string]care // by NodePool
	hours    []Hours
	from, to time.Time
	others   []*rotation.Snapshot
	kept     map[string]Kept // by the name of the policy
	known    memory
}

// memory has the results that several steps of a search ask for.
type memory struct {
	choices map[attempt]choice
	groups  map[*rotation.Snapshot]float64 // see groupInPractice
}

type attempt struct {
	pool *rotation.Snapshot
	with settings
}

func newMemory() memory { return memory{map[attempt]choice{}, map[*rotation.Snapshot]float64{}} }

// keeps reports whether the pool has a policy whose settings stay.
func (s search) keeps(pool *rotation.Snapshot) bool {
	_, kept := s.kept[pool.Governance.Policy.Name]
	return kept
}

// choice is a pool with settings, and its forecast.
type choice struct {
	pool     *rotation.Snapshot
	settings settings
	turns    []forecast.ExpectedRotation
	alone    losses // if no other pool rotates
}

// losses counts the nodes that expire before their rotation.
type losses struct {
	soon, all int
	crowded   int // of all: they could have been replaced, but did not get a turn
}

func (l losses) fewerThan(o losses) bool { return cmp.Or(l.soon-o.soon, l.all-o.all) < 0 }

func (l losses) exceeds(most losses) bool { return l.soon > most.soon || l.all > most.all }

func (l losses) plus(o losses) losses {
	return losses{l.soon + o.soon, l.all + o.all, l.crowded + o.crowded}
}

// isCrowdedOut reports whether a node is lost for a reason that depends on how fast other nodes are replaced.
func isCrowdedOut(t forecast.ExpectedRotation) bool {
	why := reason.Code(t.Lost)
	isOwn := why.Lasts() != reason.Passes && (why.Scope() == reason.OfNode || why.Scope() == reason.OfPods)
	return why != "" && !isOwn
}

func byName(a, b *rotation.Snapshot) int { return cmp.Compare(a.NodePool.Name, b.NodePool.Name) }

// fits reports whether fast settings give a turn to every node that can be replaced, if no other pool rotates.
func (s search) fits(pool *rotation.Snapshot) bool {
	return !s.obstacle(pool).Applies() && (s.givesTurns(s.fastAtUsualAge(pool).applyTo(pool)) || s.givesTurns(s.fastest(pool).applyTo(pool)))
}

func (s search) givesTurns(pool *rotation.Snapshot) bool {
	return !forecast.Foresees([]*rotation.Snapshot{pool}, s.from, s.to, func(_ int, t forecast.ExpectedRotation) bool { return isCrowdedOut(t) })
}

func (s search) count(turns []forecast.ExpectedRotation) (l losses) {
	for _, t := range turns {
		if t.Lost == "" {
			continue
		}
		l.all++
		if t.Start.Before(s.from.AddDate(0, 0, soonDays)) {
			l.soon++
		}
		if isCrowdedOut(t) {
			l.crowded++
		}
	}
	return l
}

func (s search) try(pool *rotation.Snapshot, with settings) choice {
	if c, isKnown := s.known.choices[attempt{pool, with}]; isKnown {
		return c
	}
	turns := forecast.Forecast(*with.applyTo(pool), s.from, s.to)
	return choice{pool, with, turns, s.count(turns)}
}

// chooseAlone returns the gentlest settings with the fewest losses. It tries all of them if a small pool is too large for its
// windows, because a faster setting is not always better then.
func (s search) chooseAlone(pool *rotation.Snapshot) choice {
	if s.keeps(pool) {
		return s.try(pool, s.candidates(pool)[0])
	}
	if isLarge(pool) {
		return s.keepUp(s.bisect(pool))
	}
	all := s.candidates(pool)
	best := s.try(pool, all[0])
	for _, next := range all[1:] {
		if best.alone.crowded == 0 {
			break
		}
		if c := s.try(pool, next); c.alone.fewerThan(best.alone) {
			best = c
		}
	}
	return s.keepUp(best)
}

// keepUp makes the group larger if nodes become due faster than they are replaced. They would use up their second chance by waiting.
func (s search) keepUp(c choice) choice {
	with := c.settings
	for _, with.group = range groupSizes(c.pool) {
		if with.group < c.settings.group || !keepsUp(c.pool, with) {
			continue
		}
		if with == c.settings {
			break
		}
		if larger := s.try(c.pool, with); !c.alone.fewerThan(larger.alone) {
			return larger
		}
	}
	return c
}

// keepsUp reports whether nodes are replaced as fast as they become due.
func keepsUp(pool *rotation.Snapshot, with settings) bool {
	findings := finding.OfPolicy(with.applyTo(pool).Governance.Policy, pool.NodePool, pool.NodeClaims)
	return !slices.ContainsFunc(findings, func(f rotation.Reason) bool { return f.Code == reason.ThroughputBelowArrival })
}

// chooseTogether speeds up the pools if they lose nodes by waiting for each other (N-39). A pool without losses has to hurry,
// too, because it takes the turns of others.
func (s search) chooseTogether(choices []choice) []choice {
	if len(choices) == 1 && len(s.others) == 0 {
		return choices
	}
	unavoidable := 0
	for _, c := range choices {
		unavoidable += c.alone.all
	}
	_, ofOthers := s.playTogether(nil)
	best, fewest := s.playTogether(choices)
	for changed := true; changed && fewest.all > unavoidable+ofOthers.all; {
		changed = false
		for i, c := range choices {
			all := s.candidates(c.pool)
			for _, next := range all[slices.Index(all, c.settings)+1:] {
				if next.group >= c.settings.group && next.haste >= c.settings.haste {
					choices[i].settings, changed = next, true
					break
				}
			}
		}
		if played, lost := s.playTogether(choices); lost.fewerThan(fewest) {
			best, fewest = played, lost
		}
	}
	if fewest.all > unavoidable+ofOthers.all { // suggested hours may work only with these settings
		for i, c := range choices {
			choices[i].settings = s.fastAtUsualAge(c.pool)
		}
		if played, lost := s.playTogether(choices); lost.fewerThan(fewest) {
			return played
		}
	}
	return best
}

// playTogether returns the choices with the forecast that tasuki plan would show, and the losses of all pools.
func (s search) playTogether(choices []choice) ([]choice, losses) {
	pools := slices.Clone(s.others)
	for _, c := range choices {
		pools = append(pools, c.settings.applyTo(c.pool))
	}
	sorted := slices.SortedFunc(slices.Values(pools), byName)
	turns, played := forecast.ForecastPools(sorted, s.from, s.to), slices.Clone(choices)
	for i := range played {
		played[i].turns = turns[slices.Index(sorted, pools[len(s.others)+i])]
	}
	return played, s.count(slices.Concat(turns...))
}
