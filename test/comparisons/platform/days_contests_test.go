package platform

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

var (
	contestName = flag.String("days.contest", "week", "what BenchmarkDays plays: week, four or short")
	days        = flag.Int("days.days", 0, "play so many days instead")
	daysSize    = flag.Int("days.size", 0, "play with so many times the 65 workloads instead")
	heldShare   = flag.Int("days.held", 0, "at least this percentage of the workloads cannot run twice, instead of the contest's share")
	allowsSpot  = flag.Bool("days.spot", false, "the NodePools allow spot nodes, too")
	stopTime    = flag.Duration("days.stop", 2*time.Second, "how long a pod takes to stop")
	smallJobs   = flag.Bool("days.small-jobs", false, "small Jobs begin in the seconds of each release")
	isBalanced  = flag.Bool("days.balanced", false, "the NodePools have the consolidationPolicy Balanced")
	isPacked    = flag.Bool("days.packed", false, "the scheduler scores by MostAllocated, and admission refuses all seats and bars")
)

// contest has the rules by which BenchmarkDays compares set-ups.
// Its seeds were drawn before any of them was played. Do not replace one because of its result.
type contest struct {
	days          int
	windowNight   int  // the first window is in the night after this day, and the second three days later
	imageDay      int  // a new machine image comes at the peak of this day; 0 means none
	releaseFifths int  // how many fifths of the workloads get a release each day
	size          int  // a multiple of the ordinary cluster
	held          int  // the least percentage of the workloads that cannot run twice
	hasDatabases  bool // beside the other workloads
	hasLongJobs   bool
	hasSmallNodes bool
	variant
	seeds []uint64

	others []setUp // beside tasuki and the defaults

	// mostGaps is a multiple of the least possible number of gaps inside the windows.
	// If it is 0, the rival with the fewest gaps inside sets the goals instead: a third of those gaps, and no higher price.
	mostGaps float64

	// mostPrices are multiples of the price with Karpenter's defaults. They hold for the mean of all seeds, because one node is 3 % of a bill.
	mostPrices map[setUp]float64
}

// variant is what the flags change in any contest.
type variant struct {
	stopTime                                       time.Duration
	allowsSpot, hasSmallJobs, isBalanced, isPacked bool
}

func chosenVariant() variant {
	return variant{stopTime: *stopTime, allowsSpot: *allowsSpot, hasSmallJobs: *smallJobs, isBalanced: *isBalanced, isPacked: *isPacked}
}

// String is a part of a file name.
func (v variant) String() string {
	only := func(isSet bool, word string) string {
		if isSet {
			return "-" + word
		}
		return ""
	}
	return fmt.Sprint("stop", v.stopTime) + only(v.allowsSpot, "spot") + only(v.hasSmallJobs, "small-jobs") + only(v.isBalanced, "balanced") + only(v.isPacked, "packed")
}

var contests = map[string]contest{
	"week": {
		days: 7, windowNight: 2, imageDay: 4, releaseFifths: 1, size: 1,
		seeds: []uint64{305301, 557344, 828113}, others: []setUp{withTwoPools, withSchedule},
	},
	// The time from one window to the end of the next. The README's windows lie up to four days apart.
	"four": {
		days: 4, windowNight: 4, releaseFifths: 1, size: 1, held: 45, hasDatabases: true, hasLongJobs: true, hasSmallNodes: true,
		seeds: []uint64{510001, 510002, 510003, 510004, 510005, 510006}, others: []setUp{withTwoPools, withoutFinishJobs},
		mostGaps: 1.15, mostPrices: map[setUp]float64{withoutFinishJobs: 1.02, withTasuki: 1.05},
	},
	// The releases of those four days in two.
	"short": {
		days: 2, windowNight: 2, releaseFifths: 2, size: 1, held: 45, hasDatabases: true, hasLongJobs: true, hasSmallNodes: true,
		seeds: []uint64{121336}, mostGaps: 1.15,
	},
}

func chosenContest(t testing.TB) contest {
	c, exists := contests[*contestName]
	if !exists {
		t.Fatalf("-days.contest=%s is unknown: write week, four or short", *contestName)
	}
	c.days = cmp.Or(*days, c.days)
	c.size = cmp.Or(*daysSize, c.size)
	c.held = cmp.Or(*heldShare, c.held)
	c.variant = chosenVariant()
	return c
}

func (c contest) setUps() []setUp {
	return slices.Concat([]setUp{withDefaults}, c.others, []setUp{withTasuki})
}

// draw returns the cluster of a set-up. Those of one seed have the same workloads.
func (c contest) draw(seed uint64, s setUp) cluster {
	drawn := drawCluster(seed, 0, shape{c.size * ordinary.singles, c.size * ordinary.guarded, c.size * ordinary.unguarded})
	drawn.holdShare(c.held)
	drawn.name = string(s)
	drawn.hasSmallNodes = c.hasSmallNodes
	drawn.allowsSpot = c.allowsSpot
	if c.isBalanced {
		drawn.consolidation = karpv1.ConsolidationPolicyBalanced
	}
	drawn.workloads = append(drawn.workloads, c.databases(s)...)
	for n := range drawn.workloads {
		drawn.workloads[n].start = (drawn.workloads[n].start + speed - 1) / speed
	}
	if s == withTwoPools {
		drawn.stablePool = drawn.name + "-stable"
	}
	return drawn
}

// databases returns two with a closed budget, and one with three members and no budget. Few seeds draw such a set, and only it can lose a majority.
func (c contest) databases(s setUp) (all []workload) {
	if !c.hasDatabases {
		return nil
	}
	for n := range 3 * c.size {
		one := workload{name: fmt.Sprint("database", n), replicas: 3, milli: 250, start: 30, isStateful: true}
		if n%3 > 0 {
			// With two pools, a closed budget would keep its node from being renewed, so the team removes it.
			one.replicas, one.milli, one.hasClosedBudget = 1, 500, s != withTwoPools
		}
		all = append(all, one)
	}
	return all
}

// fewestGaps returns the gaps that nobody can avoid if each node is replaced once: one for each single replica that cannot run twice.
func (c contest) fewestGaps(seed uint64) int { return c.draw(seed, withTasuki).countHeld() }

// edits returns how many workloads a set-up changes. With two pools, each single replica gets a node selector, and all others need a budget.
// Each daily Job needs karpenter.sh/do-not-disrupt.
func (c contest) edits(seed uint64, s setUp) int {
	if s != withTwoPools {
		return 0
	}
	n := len(c.dailyJobs())
	for _, w := range c.draw(seed, s).workloads {
		if w.isSingle() || !w.hasBudget {
			n++
		}
	}
	return n
}
