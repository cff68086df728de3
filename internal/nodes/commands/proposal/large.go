package proposal

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/window"
)

// One forecast of thousands of nodes takes seconds. So the search in a large pool needs few of them: it assumes that a faster setting is never
// worse, and it tries other hours on a sample of the nodes.

// largePool is the number of nodes above which a pool is large.
const largePool = 60

func isLarge(pool *rotation.Snapshot) bool { return len(pool.NodeClaims) > largePool }

// bisect is chooseAlone for a large pool.
func (s search) bisect(pool *rotation.Snapshot) choice {
	var best choice
	for i, age := range s.ages(pool) {
		with := s.fastest(pool)
		with.chances, with.ageThreshold = age.chances, age.ageThreshold
		c := s.try(pool, with)
		s.known.choices[attempt{pool, with}] = c
		if i == 0 || c.alone.fewerThan(best.alone) {
			best = c
		}
		if best.alone.crowded == 0 || s.fillsWindows(c) {
			break
		}
	}
	// Most settings fail on today's nodes if they fail at all, and these have a third of the rotations. So only the winner is played to the end.
	if !slices.ContainsFunc(best.turns, isLossOfLaterNode) {
		gentlest := s.gentlestAsGood(pool, best.settings, func(with settings) bool { return s.keepsTodaysNodes(pool, with, best.alone) })
		if c, isAsGood := s.tryUpTo(pool, gentlest, best.alone); isAsGood {
			return c
		}
	}
	return s.try(pool, s.gentlestAsGood(pool, best.settings, func(with settings) bool {
		_, isAsGood := s.tryUpTo(pool, with, best.alone)
		return isAsGood
	}))
}

func isLossOfLaterNode(t forecast.ExpectedRotation) bool { return t.Lost != "" && t.IsOfLaterNode() }

// gentlestAsGood lengthens the pause and then shrinks the group, for as long as that does no harm. It leaves out the groups that keepUp would reject.
func (s search) gentlestAsGood(pool *rotation.Snapshot, best settings, isAsGood func(settings) bool) settings {
	for with := best; with.haste > 0; best = with {
		with.haste--
		if !isAsGood(with) {
			break
		}
	}
	sizes := groupSizes(pool)
	withGroup := func(size int) settings {
		with := best
		with.group = size
		return with
	}
	least := max(0, slices.IndexFunc(sizes, func(size int) bool { return keepsUp(pool, withGroup(size)) }))
	sizes = sizes[least:]
	return withGroup(sizes[sort.Search(len(sizes)-1, func(i int) bool { return isAsGood(withGroup(sizes[i])) })])
}

// keepsTodaysNodes reports whether no more nodes than these are lost until the last of today's nodes has gone.
func (s search) keepsTodaysNodes(pool *rotation.Snapshot, with settings, most losses) bool {
	var lost losses
	left := len(pool.NodeClaims)
	forecast.Foresees([]*rotation.Snapshot{with.applyTo(pool)}, s.from, s.to, func(_ int, t forecast.ExpectedRotation) bool {
		lost = lost.plus(s.count([]forecast.ExpectedRotation{t}))
		if !t.IsOfLaterNode() {
			left--
		}
		return left == 0 || lost.exceeds(most)
	})
	return !lost.exceeds(most)
}

// fillsWindows reports whether rotations go on until the end of each window, up to the last loss. An earlier age then saves no node, because it
// only makes the queue longer.
func (s search) fillsWindows(c choice) bool {
	p := c.settings.applyTo(c.pool).Governance.Policy
	var lastLoss time.Time
	lastStart := map[int64]time.Time{} // by the end of the window
	for _, t := range c.turns {
		switch {
		case isCrowdedOut(t):
			lastLoss = t.Start
		case t.Lost == "":
			lastStart[t.Occurrence.End.Unix()] = t.Start
		}
	}
	oneTurn := p.ThroughputFor(c.pool.NodePool).TRotEst + p.CooldownAfter
	hasRoom := func(o window.Occurrence) bool { return o.End.IsZero() || o.End.Sub(lastStart[o.End.Unix()]) > oneTurn }
	return !slices.ContainsFunc(p.Windows.Between(s.from, lastLoss), hasRoom)
}

// tryUpTo is try, but gives up and returns false as soon as more nodes are lost than these.
func (s search) tryUpTo(pool *rotation.Snapshot, with settings, most losses) (choice, bool) {
	if c, isKnown := s.known.choices[attempt{pool, with}]; isKnown {
		return c, !c.alone.exceeds(most)
	}
	c := choice{pool: pool, settings: with}
	tooMany := forecast.Foresees([]*rotation.Snapshot{with.applyTo(pool)}, s.from, s.to, func(_ int, t forecast.ExpectedRotation) bool {
		c.turns, c.alone = append(c.turns, t), c.alone.plus(s.count([]forecast.ExpectedRotation{t}))
		return c.alone.exceeds(most)
	})
	forecast.SortByStart(c.turns)
	if !tooMany {
		s.known.choices[attempt{pool, with}] = c
	}
	return c, !tooMany
}

// groupInPractice returns how many nodes the fastest settings replace together on average. Shared budgets make that fewer than they allow.
func (s search) groupInPractice(pool *rotation.Snapshot) float64 {
	if size, isKnown := s.known.groups[pool]; isKnown {
		return size
	}
	with := s.fastest(pool)
	with.chances, with.ageThreshold = 1, time.Minute
	rotated, starts := 0, map[time.Time]bool{}
	forecast.Foresees([]*rotation.Snapshot{with.applyTo(s.withHours(pool, s.always()))}, s.from, s.to, func(_ int, t forecast.ExpectedRotation) bool {
		if t.Lost == "" {
			rotated, starts[t.Start] = rotated+1, true
		}
		return rotated >= min(len(pool.NodeClaims), 200)
	})
	s.known.groups[pool] = max(1, float64(rotated)/float64(max(1, len(starts))))
	return s.known.groups[pool]
}

// samples replaces each large pool by one that rotates a node at a time, and has one node for each group. With caution above 1, it has more.
func (s search) samples(pools []*rotation.Snapshot, caution float64) []*rotation.Snapshot {
	out := slices.Clone(pools)
	for i, pool := range pools {
		if !isLarge(pool) {
			continue
		}
		every, sample := max(1, s.groupInPractice(pool)/caution), *pool
		sample.NodeClaims, sample.Nodes, sample.NodePool.NodeBudgets = nil, map[string]rotation.Node{}, []terms.NodeBudget{{Nodes: 1}}
		byDeadline := slices.SortedFunc(slices.Values(pool.NodeClaims), func(a, b rotation.NodeClaim) int { return rotation.CompareDeadlines(&a, &b) })
		for n, c := range byDeadline {
			if math.Floor(float64(n)/every) == math.Floor(float64(n-1)/every) && c.RotationState() == "" {
				continue
			}
			sample.NodeClaims = append(sample.NodeClaims, c)
			if node, ok := pool.Nodes[c.NodeName]; ok {
				sample.Nodes[c.NodeName] = node
			}
		}
		out[i] = &sample
	}
	return out
}
