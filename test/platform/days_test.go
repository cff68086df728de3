package platform

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/lab"
	"github.com/tasuki-io/tasuki/test/process"
)

var (
	days        = flag.Int("days.days", 7, "how many days BenchmarkDays plays")
	dayClusters = flag.Int("days.clusters", 1, "in how many clusters")
	windowNight = flag.Int("days.window", 2, "the first window is in the night after this day, and the second three days later")
	daysLogs    = flag.String("days.logs", "", "keep the logs of the controllers and of Karpenter in files that begin with this path")
)

// mostWeekPrice is the goal, as a multiple of the price with Karpenter alone.
const mostWeekPrice = 1.10

// speed divides the times in which pods and nodes start, so that a week takes about an hour. Gaps are shorter by as much.
const speed = 3

// setUp is one of the ways in which the same clusters are run. Each has a lab.
type setUp struct {
	name       string
	hasTasuki  bool // with gentle drains
	hasLabel   bool // on the workloads that "tasuki plan" names
	hasBudgets bool // for all workloads with several replicas
}

var (
	withLabel      = setUp{name: "with the label", hasTasuki: true, hasLabel: true}
	withBudgets    = setUp{name: "with the label and budgets", hasTasuki: true, hasLabel: true, hasBudgets: true}
	withoutLabel   = setUp{name: "without the label", hasTasuki: true}
	karpenterAlone = setUp{name: "Karpenter alone"}
	setUps         = []setUp{withBudgets, withLabel, withoutLabel, karpenterAlone}
)

// BenchmarkDays plays a week in ordinary clusters, and counts every gap of every workload. docs/comparison.md has the method.
//   - For twelve hours a day, Deployments with several replicas triple. At that peak, jobs run and a fifth of the workloads get a release.
//   - Windows follow days 2 and 5. tasuki replaces all nodes in the first. With Karpenter alone, those nodes expire on day 3.
//   - After each change, the benchmark waits until consolidation has ended. It counts the remaining nodes for the hours until the next change.
//   - Pods and nodes start three times as fast as in BenchmarkPlatform, so compare the number of gaps and not their length.
func BenchmarkDays(b *testing.B) {
	tier.Declare(b, tier.Long)
	var all []cluster
	for i := range *dayClusters {
		c := drawCluster(*seed, i, ordinary)
		for n := range c.workloads {
			c.workloads[n].start = (c.workloads[n].start + speed - 1) / speed
		}
		all = append(all, c)
	}
	compareWeeks(b, all)
}

func compareWeeks(b *testing.B, clusters []cluster) {
	weeks := map[setUp]*week{}
	var playing sync.WaitGroup
	for _, s := range setUps {
		w := &week{setUp: s, clusters: clusters, versions: map[types.NamespacedName]string{}, expired: sets.New[string]()}
		weeks[s] = w
		playing.Go(func() { w.play(b) })
	}
	playing.Wait()
	if b.Failed() {
		return
	}
	theirs := weeks[karpenterAlone].result
	fmt.Printf("%d days in %d clusters of seed %d\n", *days, len(clusters), *seed)
	for _, s := range setUps {
		fmt.Printf("%s: %.3f times the price of Karpenter alone; %s\n", s.name, weeks[s].result.bill/theirs.bill, weeks[s].result)
	}
	if n, _ := theirs.count(false, drains...); n == 0 {
		b.Error("Karpenter alone has caused no gap, so this run shows nothing")
	}
	weeks[withLabel].checkGoals(theirs)
	weeks[withBudgets].checkGoals(theirs)
}

func (w *week) checkGoals(theirs daysResult) {
	ours := w.result
	if n, _ := ours.count(false, drains...); n > 0 {
		w.Errorf("%s, drains have caused %d gaps outside the windows; the goal is none", w.name, n)
	}
	if ours.bill > mostWeekPrice*theirs.bill {
		w.Errorf("%s, the price is %.3f times that of Karpenter alone; the goal is at most %.2f", w.name, ours.bill/theirs.bill, mostWeekPrice)
	}
}

// week is the run of one set-up.
type week struct {
	*run
	setUp
	clusters   []cluster
	controller *process.Process // nil without tasuki

	day          int                             // from 1
	versions     map[types.NamespacedName]string // the last release of each workload
	old, expired sets.Set[string]                // NodeClaims
	countedUntil time.Time
	result       daysResult
}

// partOfDay changes something. The lab plays it until Karpenter is at rest. For the rest of its hours, the nodes count as they are then.
type partOfDay struct {
	name     string
	hours    float64
	change   func(*week)
	isWindow bool
}

// partsOfDay returns 24 hours that begin at 06:00.
func partsOfDay(day int) []partOfDay {
	peak := partOfDay{name: "peak", hours: 12, change: func(w *week) { w.scale(3); w.release(); w.startJobs() }}
	evening := partOfDay{name: "evening", hours: 12, change: func(w *week) { w.expireOldNodes(); w.scale(1) }}
	if !slices.Contains([]int{*windowNight, *windowNight + 3}, day) {
		return []partOfDay{peak, evening}
	}
	window := partOfDay{name: "window", hours: 4, change: (*week).openWindow, isWindow: true}
	evening.hours -= window.hours
	return []partOfDay{peak, evening, window}
}

func (w *week) play(t testing.TB) {
	o := kit.Options{
		Lab: lab.Options{PodReadyDelay: 5 * time.Second}, Values: []string{kit.SharedByPools, kit.GentleDrains},
		WithoutTasuki: !w.hasTasuki, WithoutController: true,
	}
	if *daysLogs != "" {
		o.KeepLogs = *daysLogs + w.name
	}
	c, err := kit.Start(o)
	kit.Must(t, err)
	defer func() { kit.Must(t, c.Close()) }()
	w.run = &run{TB: t, Cluster: c}
	if w.hasTasuki {
		// On a busy machine, a leader can lose its lease and exit. A lab has no kubelet that would start it again.
		w.controller, err = c.StartController(t.Context(), "", "--leader-elect=false")
		kit.Must(t, err)
	}
	w.createClusters()
	w.countedUntil = time.Now()
	for w.day = 1; w.day <= *days; w.day++ {
		for _, part := range partsOfDay(w.day) {
			w.playPart(part)
		}
		w.printf("so far: %s", w.result)
	}
}

func (w *week) createClusters() {
	w.SetBootTime(w, nodeClass, bootTime/speed)
	for _, c := range w.clusters {
		w.Apply(w, c.objects()...)
		w.applyCharts(c)
		if w.hasBudgets {
			w.addBudgets(c)
		}
		w.Apply(w, c.nodePool("v1"))
	}
	w.await(w.isSettled)
	if w.hasTasuki {
		w.awaitRest() // the plan does not see a pod that is between two nodes
		w.adopt()
	}
	w.awaitRest()
	w.closeWindow()
	w.printf("%d nodes cost %.3f an hour", len(w.record.Claims), w.price())
}

func (w *week) playPart(part partOfDay) {
	began := time.Now()
	part.change(w)
	w.awaitRest()
	if part.isWindow {
		w.closeWindow()
	}
	if w.hasTasuki && w.controller.ExitState() != "" {
		w.Fatalf("%s: the controller has ended: %s", w.name, w.controller.LogTail())
	}
	w.countGaps(part.isWindow)
	for _, c := range w.clusters {
		w.result.bill += w.costOf(c, began, part.hours)
	}
	w.printf("%s: at rest after %.0f s; %d nodes cost %.3f an hour", part.name, time.Since(began).Seconds(), len(w.record.Claims), w.price())
}

func (w *week) printf(format string, args ...any) {
	fmt.Printf("%s %s, day %d: %s\n", time.Now().Format(time.TimeOnly), w.name, w.day, fmt.Sprintf(format, args...))
}
