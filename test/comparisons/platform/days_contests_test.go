package platform

import (
	"cmp"
	"fmt"
	"slices"
)

// contest has the rules by which BenchmarkDays compares set-ups.
// Its seeds were drawn before any of them was played. Do not replace one because of its result.
type contest struct {
	days          int
	windowNight   int // the first window is in the night after this day, and the second three days later
	imageDay      int // a new machine image comes at the peak of this day; 0 means none
	size          int // a multiple of the ordinary cluster
	hasSmallNodes bool
	seeds         []uint64

	ours, rivals []setUp

	// mostPrice is a multiple of the price with Karpenter's defaults, and mostGaps one of the least possible number of gaps inside the windows.
	// If both are 0, the rival with the fewest gaps inside sets the goals instead: a third of those gaps, and no higher price.
	mostPrice, mostGaps float64
}

var wholeWeek = contest{
	days: 7, windowNight: 2, imageDay: 4, size: 1, seeds: []uint64{305301, 557344, 828113},
	ours: []setUp{withTasuki}, rivals: []setUp{withTwoPools, withSchedule},
}

// betweenWindows returns the time from one window to the end of the next, in a cluster of this size. The README's windows lie up to four days apart.
func betweenWindows(size int) contest {
	return contest{
		days: 4, windowNight: 4, size: size, hasSmallNodes: true, seeds: []uint64{423844, 440826},
		ours: []setUp{withAffinity, withTasuki}, rivals: []setUp{withTwoPools}, mostPrice: 1.05, mostGaps: 1.15,
	}
}

func chosenContest() contest {
	c := wholeWeek
	if *daysSize > 0 {
		c = betweenWindows(*daysSize)
	}
	c.days = cmp.Or(*days, c.days)
	c.windowNight = cmp.Or(*windowNight, c.windowNight)
	c.imageDay = cmp.Or(*imageDay, c.imageDay)
	return c
}

// setUps begins with those that take longest.
func (c contest) setUps() []setUp { return slices.Concat(c.ours, c.rivals, []setUp{withDefaults}) }

func (c contest) shape() shape {
	return shape{c.size * ordinary.singles, c.size * ordinary.guarded, c.size * ordinary.unguarded}
}

// misses says which goals the weeks of a seed miss, and by how much.
func (c contest) misses(all weekResults, seed uint64) (texts []string) {
	missIf := func(isMissed bool, format string, args ...any) {
		if isMissed {
			texts = append(texts, fmt.Sprintf(format, args...))
		}
	}
	of := map[setUp]daysResult{}
	for _, s := range c.setUps() {
		result, isPlayed := all[weekName{seed, s}]
		if !isPlayed {
			continue
		}
		of[s] = result
		outside := result.byDrains(false)
		missIf(len(result.Unnamed) > 0, "%s: the plan had not named %v", s, result.Unnamed)
		missIf(s == withDefaults && outside == 0, "Karpenter's defaults have caused no gap, so this week shows nothing")
		missIf(s.hasTasuki() && outside > 0, "%s: %d gaps outside the windows; the goal is none", s, outside)
	}
	if len(of) < len(c.setUps()) {
		return texts
	}
	byPrice := func(a, b setUp) int { return cmp.Compare(of[a].Bill, of[b].Bill) }
	byGaps := func(a, b setUp) int {
		return cmp.Or(cmp.Compare(of[a].byDrains(true), of[b].byDrains(true)), byPrice(a, b))
	}
	ours := of[slices.MinFunc(c.ours, byPrice)]
	inside := ours.byDrains(true)
	if c.mostPrice > 0 {
		price, fewest := ours.Bill/of[withDefaults].Bill, c.fewestGaps(seed)
		missIf(price > c.mostPrice, "%.3f times the price of the defaults; the goal is at most %.2f", price, c.mostPrice)
		missIf(float64(inside) > c.mostGaps*float64(fewest), "%d gaps inside the windows; the goal is at most %.2f times the least possible %d", inside, c.mostGaps, fewest)
		return texts
	}
	name := slices.MinFunc(c.rivals, byGaps)
	rival := of[name]
	missIf(3*inside > rival.byDrains(true), "%d gaps inside the windows; the goal is a third of the %d of %s", inside, rival.byDrains(true), name)
	missIf(ours.Bill > rival.Bill, "%.3f times the price of %s; the goal is at most 1", ours.Bill/rival.Bill, name)
	return texts
}

// fewestGaps returns the gaps that nobody can avoid if each node is replaced once: one for each single replica that cannot run twice.
func (c contest) fewestGaps(seed uint64) (n int) {
	for i := range *dayClusters {
		for _, w := range drawCluster(seed, i, c.shape()).workloads {
			if w.needsLabel() {
				n++
			}
		}
	}
	return n
}
