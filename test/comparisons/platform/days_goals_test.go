package platform

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
)

// So large a share of the held pods must return to their nodes. Fewer restarts than these cannot show that.
const leastReturns, fewestRestarts = 0.97, 100

// missed says which goals are missed, and by how much.
type missed []string

func (m *missed) addIf(isMissed bool, format string, args ...any) {
	if isMissed {
		*m = append(*m, fmt.Sprintf(format, args...))
	}
}

// misses has the goals that each seed must reach.
func (c contest) misses(r *weekResult) (m missed) {
	m.addIf(r.Of[withDefaults].gapsOutside() == 0, "Karpenter's defaults have caused no gap, so this week shows nothing")
	for _, s := range c.setUps() {
		if !s.hasTasuki() {
			continue
		}
		ours := r.Of[s]
		outside := ours.gapsOutside() + ours.countOutside(interruption.LostMajority)
		if s != withoutFinishJobs {
			outside += ours.countOutside(interruption.EndedJob)
		}
		m.addIf(outside > 0, "%s: %d interruptions outside the windows; the goal is none", s, outside)
		inside, fewest := ours.gapsInside(), c.fewestGaps(r.Seed)
		m.addIf(c.mostGaps > 0 && float64(inside) > c.mostGaps*float64(fewest),
			"%s: %d gaps inside the windows; the goal is at most %.2f times the least possible %d", s, inside, c.mostGaps, fewest)
		m.addIf(len(ours.Disagreements) > 0, "%s: %s", s, strings.Join(ours.Disagreements, "; "))
	}
	if c.mostGaps == 0 {
		m = append(m, c.missesBesideBestRival(r)...)
	}
	return m
}

func (c contest) missesBesideBestRival(r *weekResult) (m missed) {
	name := slices.MinFunc(c.others, func(a, b setUp) int {
		return cmp.Or(cmp.Compare(r.Of[a].gapsInside(), r.Of[b].gapsInside()), cmp.Compare(r.Of[a].Bill, r.Of[b].Bill))
	})
	ours, rival := r.Of[withTasuki], r.Of[name]
	m.addIf(3*ours.gapsInside() > rival.gapsInside(), "%d gaps inside the windows; the goal is a third of the %d of %s", ours.gapsInside(), rival.gapsInside(), name)
	m.addIf(ours.Bill > rival.Bill, "%.3f times the price of %s; the goal is at most 1", ours.Bill/rival.Bill, name)
	return m
}

// missesOnAverage has the goals that only all seeds together can check.
func (c contest) missesOnAverage(all []*weekResult) (m missed) {
	for _, s := range c.setUps() {
		most, hasGoal := c.mostPrices[s]
		if !hasGoal {
			continue
		}
		price := mean(pricesOf(all, s))
		m.addIf(price > most, "%s: %.3f times the price of the defaults on average; the goal is at most %.2f", s, price, most)
		returns, restarts := returnsOf(all, s)
		m.addIf(restarts < fewestRestarts || float64(returns) < leastReturns*float64(restarts),
			"%s: %d of %d restarted pods returned; the goal is %.0f %% of at least %d", s, returns, restarts, 100*leastReturns, fewestRestarts)
	}
	return m
}

// resultWith also has the gap of a release, and 50 restarts of which one has strayed.
func resultWith(outside, inside int, bill float64, more ...counted) *daysResult {
	all := slices.Concat(
		slices.Repeat([]counted{{Kind: interruption.Gap, Cause: byDrift}}, outside),
		slices.Repeat([]counted{{Kind: interruption.Gap, Cause: byRotation, InWindow: true}}, inside),
		[]counted{{Kind: interruption.Gap, Cause: byRelease}}, more,
	)
	return &daysResult{Interruptions: all, Bill: bill, Restarts: 50, Returns: 49}
}

func expectMisses(t *testing.T, got missed, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWeeksAreSummedUpFromFiles(t *testing.T) {
	rules := contests["week"]
	file := rules.file(t.TempDir(), 1)
	(&weekResult{Seed: 1, Of: map[setUp]*daysResult{
		withDefaults: resultWith(9, 0, 10), withSchedule: resultWith(0, 30, 14), withTwoPools: resultWith(0, 11, 10), withTasuki: resultWith(0, 4, 11),
	}}).save(t, file)
	first := loadResult(t, file)
	second := &weekResult{Seed: 2, Of: map[setUp]*daysResult{
		withDefaults: resultWith(7, 0, 20), withSchedule: resultWith(0, 30, 30), withTwoPools: resultWith(0, 9, 22), withTasuki: resultWith(2, 1, 21),
	}}
	table := rules.table(first, second)
	for _, row := range []string{
		"| gaps outside the window | 8 (7 to 9) | 0 | 0 | 1 (0 to 2) |",
		"| price | 1.000 | 1.050 (1.000 to 1.100) | 1.450 (1.400 to 1.500) | 1.075 (1.050 to 1.100) |",
		"| 98 of 100 |",
	} {
		if !strings.Contains(table, row) {
			t.Errorf("%s lacks %s", table, row)
		}
	}
	expectMisses(t, rules.misses(first),
		"4 gaps inside the windows; the goal is a third of the 11 of two-pools", "1.100 times the price of two-pools; the goal is at most 1")
	expectMisses(t, rules.misses(second), "tasuki: 2 interruptions outside the windows; the goal is none")
}

const fewestOfFourDays = 32 // 45 % of 65 workloads, and two databases

func fourDaysWith(plain, finishing *daysResult) *weekResult {
	return &weekResult{Seed: 1, Of: map[setUp]*daysResult{withDefaults: resultWith(1, 0, 100), withoutFinishJobs: plain, withTasuki: finishing}}
}

func TestEachSeedIsJudgedByItsInterruptions(t *testing.T) {
	rules := contests["four"]
	job, majority := counted{Kind: interruption.EndedJob, Cause: byConsolidation}, counted{Kind: interruption.LostMajority, Cause: byUnknown}
	expectMisses(t, rules.misses(fourDaysWith(resultWith(0, fewestOfFourDays, 130, job), resultWith(0, fewestOfFourDays+4, 130))))
	expectMisses(t, rules.misses(fourDaysWith(resultWith(0, fewestOfFourDays+5, 100, majority), resultWith(0, fewestOfFourDays, 100, job))),
		"no-finish-jobs: 1 interruptions outside the windows; the goal is none",
		"no-finish-jobs: 37 gaps inside the windows; the goal is at most 1.15 times the least possible 32",
		"tasuki: 1 interruptions outside the windows; the goal is none")
	unrecorded := resultWith(0, fewestOfFourDays, 100)
	unrecorded.Disagreements = []string{"the history lacks a gap"}
	expectMisses(t, rules.misses(fourDaysWith(resultWith(0, fewestOfFourDays, 100), unrecorded)), "tasuki: the history lacks a gap")
}

func TestPriceIsJudgedOnAverage(t *testing.T) {
	rules := contests["four"]
	priced := func(plain, finishing float64) *weekResult {
		return fourDaysWith(resultWith(0, 0, plain), resultWith(0, 0, finishing))
	}
	expectMisses(t, rules.missesOnAverage([]*weekResult{priced(108, 110), priced(95, 99)}))
	strayed := priced(97, 102)
	strayed.Of[withTasuki].Returns = 47
	expectMisses(t, rules.missesOnAverage([]*weekResult{priced(108, 110), strayed}),
		"no-finish-jobs: 1.025 times the price of the defaults on average; the goal is at most 1.02",
		"tasuki: 1.060 times the price of the defaults on average; the goal is at most 1.05",
		"tasuki: 96 of 100 restarted pods returned; the goal is 97 % of at least 100")
}
