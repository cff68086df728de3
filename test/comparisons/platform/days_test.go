package platform

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/process"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	onlySeeds   = flag.String("days.seeds", "", "play these seeds instead of the fixed ones, with commas")
	daysResults = flag.String("days.results", "", "keep the result of each seed in this folder, and do not play those that it has")
	daysLogs    = flag.String("days.logs", "", "keep the logs of the controller and of Karpenter in files that begin with this path")
)

// speed divides the times in which pods and nodes start. Gaps are shorter by as much.
const speed = 3

// BenchmarkDays plays some days in an ordinary cluster, and counts every interruption of every workload. The set-ups run side by side in one lab, each with
// the same workloads in a NodePool of its own. So a busy machine slows all of them alike.
//   - For twelve hours a day, Deployments with several replicas triple. At that peak, Jobs run and some workloads get a release.
//   - A long Job runs for 45 minutes. Some begin with the peak, and others outlast it by half an hour.
//   - In the first window, tasuki replaces all nodes, and a new template renews those of a pool with a scheduled budget. All other nodes expire a day later.
//   - After each change, the benchmark waits until consolidation has ended. It counts the remaining nodes for the hours until the next change.
//   - Pods and nodes start three times as fast as in BenchmarkPlatform, so compare the number of gaps and not their length.
//
// The variable contests has the rules and the goals, and docs/comparison.md the figures.
func BenchmarkDays(b *testing.B) {
	tier.Declare(b, tier.Long)
	folder := cmp.Or(*daysResults, b.TempDir())
	kit.Must(b, os.MkdirAll(folder, 0o755))
	rules := chosenContest(b)
	var all []*weekResult
	for _, seed := range chosenSeeds(b, rules) {
		result := loadResult(b, rules.file(folder, seed))
		if result == nil {
			result = newWeek(rules, seed).play(b)
			result.save(b, rules.file(folder, seed))
		}
		all = append(all, result)
		fmt.Printf("seed %d, commit %s: a replacement of all nodes causes at least %d gaps\n%s", seed, result.Commit, rules.fewestGaps(seed), rules.table(result))
		for _, text := range rules.misses(result) {
			b.Errorf("seed %d: %s", seed, text)
		}
	}
	if len(all) > 1 {
		fmt.Printf("all seeds\n%s", rules.table(all...))
	}
	if *onlySeeds == "" {
		for _, text := range rules.missesOnAverage(all) {
			b.Error(text)
		}
	}
}

func chosenSeeds(t testing.TB, rules contest) (seeds []uint64) {
	if *onlySeeds == "" {
		return rules.seeds
	}
	for text := range strings.SplitSeq(*onlySeeds, ",") {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("-days.seeds has %q: write numbers, such as %d", text, rules.seeds[0])
		}
		seeds = append(seeds, seed)
	}
	return seeds
}

func newWeek(rules contest, seed uint64) *week {
	w := &week{
		rules: rules, seed: seed, versions: map[types.NamespacedName]string{}, images: map[string]string{}, expired: sets.New[string](),
		endedPods: sets.New[types.UID](), result: newWeekResult(seed, rules.setUps()...),
	}
	for _, s := range rules.setUps() {
		w.clusters = append(w.clusters, rules.draw(seed, s))
	}
	return w
}

// week is the run of one seed.
type week struct {
	*run
	seed       uint64
	rules      contest
	clusters   []cluster // one for each set-up
	controller *process.Process

	day          int                             // from 1
	versions     map[types.NamespacedName]string // the last release of each workload
	old, expired sets.Set[string]                // NodeClaims
	images       map[string]string               // by NodePool
	isOpen       bool                            // the window
	longJobs     []*batchv1.Job                  // that have not finished
	countedUntil time.Time
	endedPods    sets.Set[types.UID] // of Jobs, that have been counted
	result       *weekResult
}

// partOfDay changes something. The lab plays it until Karpenter is at rest. For the rest of its hours, the nodes count as they are then.
type partOfDay struct {
	name     string
	hours    float64
	change   func(*week)
	isWindow bool
}

// partsOfDay returns 24 hours that begin at 06:00.
func (c contest) partsOfDay(day int) []partOfDay {
	parts := []partOfDay{{name: "peak", hours: 12, change: (*week).beginPeak}, {name: "evening", hours: 12, change: (*week).endPeak}}
	if c.hasLongJobs {
		parts = []partOfDay{
			{name: "peak with Jobs", hours: 0.75, change: (*week).beginPeak},
			{name: "peak", hours: 11.25, change: (*week).finishLongJobs},
			{name: "evening with Jobs", hours: 0.5, change: (*week).endPeak},
			{name: "evening", hours: 11.5, change: (*week).finishLongJobs},
		}
	}
	if !slices.Contains([]int{c.windowNight, c.windowNight + 3}, day) {
		return parts
	}
	window := partOfDay{name: "window", hours: 4, change: (*week).openWindow, isWindow: true}
	parts[len(parts)-1].hours -= window.hours
	return append(parts, window)
}

func (w *week) labOptions() kit.Options {
	o := kit.Options{
		Lab:    lab.Options{PodReadyDelay: 5 * time.Second, PodDeleteDelay: w.rules.stopTime, PacksNodes: w.rules.isPacked},
		Values: []string{kit.GentleDrains}, WithoutController: true,
	}
	if *daysLogs != "" {
		o.KeepLogs = fmt.Sprint(*daysLogs, w.seed)
	}
	return o
}

// startController leaves out the election. On a busy machine, a leader can lose its lease and exit, and a lab has no kubelet that would start it again.
func (w *week) startController() {
	var err error
	w.controller, err = w.StartController(w.Context(), "", "--leader-elect=false")
	kit.Must(w, err)
}

func (w *week) play(t testing.TB) *weekResult {
	c, err := kit.Start(w.labOptions())
	kit.Must(t, err)
	defer func() { kit.Must(t, c.Close()) }()
	w.run = &run{TB: t, Cluster: c}
	w.keepWebhookFromRivals()
	if w.rules.isPacked {
		w.refuseSeats()
	}
	w.startController()
	w.createClusters()
	began := time.Now()
	w.countedUntil = began
	for w.day = 1; w.day <= w.rules.days; w.day++ {
		for _, part := range w.rules.partsOfDay(w.day) {
			w.playPart(part)
		}
		for _, s := range w.rules.setUps() {
			w.printf("%s so far: %s", s, w.result.Of[s])
		}
	}
	w.compareTotals(began)
	return w.result
}

func (w *week) createClusters() {
	w.SetBootTime(w, nodeClass, bootTime/speed)
	for _, c := range w.clusters {
		w.Apply(w, c.objects()...)
		w.applyCharts(c)
		if c.setUp() == withTwoPools {
			w.addBudgets(c)
		}
	}
	// Each pool gets all its pods in one batch, so that the set-ups begin with the same nodes.
	w.await(func() bool { return !slices.ContainsFunc(w.clusters, w.awaitsCreation) })
	for _, c := range w.clusters {
		for _, name := range c.pools() {
			w.images[name] = "v1"
			pool := c.nodePool(w.images[name])
			pool.Name = name
			w.Apply(w, pool)
		}
	}
	w.await(w.isSettled)
	w.adopt()
	w.awaitRest()
	w.closeWindow()
	w.expectCleanPlan()
	w.printf("%s", w.describeAllNodes())
}

func (w *week) awaitsCreation(c cluster) bool {
	return slices.ContainsFunc(c.workloads, func(app workload) bool { return w.record.App(c.name, app.name).Created(time.Time{}) == 0 })
}

func (w *week) playPart(part partOfDay) {
	began := time.Now()
	part.change(w)
	w.awaitRest()
	if part.isWindow {
		w.closeWindow()
	}
	if w.controller.ExitState() != "" {
		w.Fatalf("the controller has ended: %s", w.controller.LogTail())
	}
	w.countGaps(part.isWindow)
	w.countEndedJobs(part.isWindow)
	for _, c := range w.clusters {
		w.result.Of[c.setUp()].Bill += w.costOf(c, began, part.hours)
	}
	w.printf("%s: at rest after %.0f s; %s", part.name, time.Since(began).Seconds(), w.describeAllNodes())
}

func (w *week) describeAllNodes() string {
	text := fmt.Sprintf("%d nodes are protected", len(w.protectedNodes()))
	for _, c := range w.clusters {
		nodes, price := w.describeNodes(c)
		text += fmt.Sprintf("\n  %-14s %.3f an hour: %s", c.name, price, nodes)
	}
	return text
}

func (w *week) printf(format string, args ...any) {
	fmt.Printf("%s seed %d, day %d: %s\n", time.Now().Format(time.TimeOnly), w.seed, w.day, fmt.Sprintf(format, args...))
}
