package platform

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/lab"
	"github.com/tasuki-io/tasuki/test/process"
)

var (
	days        = flag.Int("days.days", 0, "how many days BenchmarkDays plays; 0 means seven, or four with -days.size")
	daysSize    = flag.Int("days.size", 0, "instead of the week, play the four days between two windows with so many times the workloads, and also with nodes of 2 CPUs")
	dayClusters = flag.Int("days.clusters", 1, "in how many clusters")
	windowNight = flag.Int("days.window", 0, "the first window is in the night after this day, and the second three days later; 0 means 2, or 4 with -days.size")
	imageDay    = flag.Int("days.image", 0, "a new machine image comes at the peak of this day; 0 means 4, or no image with -days.size")
	onlySeeds   = flag.String("days.seeds", "", "play only these of the fixed seeds, with commas")
	onlySetUps  = flag.String("days.setups", "", "play only these set-ups, with commas: defaults, budget, two-pools, tasuki, affinity; or none, to sum up")
	dayLabs     = flag.Int("days.labs", 3, "how many weeks are played at the same time, each in a lab")
	daysResults = flag.String("days.results", "", "keep the result of each week in this folder, and do not play those that it has")
	daysLogs    = flag.String("days.logs", "", "keep the logs of the controllers and of Karpenter in files that begin with this path")
)

// speed divides the times in which pods and nodes start, so that a week takes about an hour. Gaps are shorter by as much.
const speed = 3

// BenchmarkDays plays a week in ordinary clusters, and counts every gap of every workload.
//   - For twelve hours a day, Deployments with several replicas triple. At that peak, jobs run and a fifth of the workloads get a release.
//   - Windows follow days 2 and 5. In the first, tasuki replaces all nodes, and a new template renews those of a pool with a scheduled budget.
//     All other nodes expire on day 3. A new image comes on day 4.
//   - After each change, the benchmark waits until consolidation has ended. It counts the remaining nodes for the hours until the next change.
//   - Pods and nodes start three times as fast as in BenchmarkPlatform, so compare the number of gaps and not their length.
//
// With -days.size, it plays four such days in a larger cluster. They begin after a window, have no new image, and end with the window that replaces all nodes.
// docs/comparison.md has the figures of those four days.
func BenchmarkDays(b *testing.B) {
	tier.Declare(b, tier.Long)
	folder := cmp.Or(*daysResults, b.TempDir())
	kit.Must(b, os.MkdirAll(folder, 0o755))
	rules := chosenContest()
	played := rules.loadResults(b, folder)
	var playing sync.WaitGroup
	slots := make(chan struct{}, max(1, *dayLabs))
	for _, seed := range chosen(b, rules.seeds, *onlySeeds) {
		for _, s := range chosen(b, rules.setUps(), *onlySetUps) {
			w := newWeek(rules, weekName{seed, s})
			if _, isPlayed := played[w.weekName]; isPlayed {
				continue
			}
			slots <- struct{}{}
			playing.Go(func() {
				defer func() { <-slots }()
				w.play(b)
				w.result.save(b, rules.file(folder, w.weekName))
			})
		}
	}
	playing.Wait()

	played = rules.loadResults(b, folder)
	fmt.Printf("%d of %d weeks of %d days; rivals are compared when a seed has all set-ups\n%s", len(played), len(rules.seeds)*len(rules.setUps()), rules.days, rules.table(played))
	for _, seed := range rules.seeds {
		fmt.Printf("seed %d: a replacement of all nodes causes at least %d gaps\n%s", seed, rules.fewestGaps(seed), rules.table(played.ofSeed(seed)))
		for _, text := range rules.misses(played, seed) {
			b.Errorf("seed %d: %s", seed, text)
		}
	}
}

// chosen returns the values that a flag names, or all if it is empty.
func chosen[T any](t testing.TB, all []T, names string) (some []T) {
	switch names {
	case "":
		return all
	case "none":
		return nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(one T) bool { return fmt.Sprint(one) == name })
		if i < 0 {
			t.Fatalf("%q is unknown: write some of %v", name, all)
		}
		some = append(some, all[i])
	}
	return some
}

func newWeek(rules contest, name weekName) *week {
	w := &week{rules: rules, weekName: name, versions: map[types.NamespacedName]string{}, images: map[string]string{}, expired: sets.New[string]()}
	for i := range *dayClusters {
		c := drawCluster(name.seed, i, rules.shape())
		c.hasSmallNodes = rules.hasSmallNodes
		for n := range c.workloads {
			c.workloads[n].start = (c.workloads[n].start + speed - 1) / speed
		}
		if name.setUp == withTwoPools {
			c.stablePool = c.name + "-stable"
		}
		w.clusters = append(w.clusters, c)
	}
	return w
}

// week is the run of one set-up.
type week struct {
	*run
	weekName
	rules      contest
	clusters   []cluster
	controller *process.Process // nil without tasuki

	day          int                                        // from 1
	versions     map[types.NamespacedName]string            // the last release of each workload
	old, expired sets.Set[string]                           // NodeClaims
	images       map[string]string                          // by NodePool
	isOpen       bool                                       // the window
	judged       map[types.NamespacedName]exposure.Workload // by the plan before the first day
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
func (c contest) partsOfDay(day int) []partOfDay {
	peak := partOfDay{name: "peak", hours: 12, change: (*week).beginPeak}
	evening := partOfDay{name: "evening", hours: 12, change: func(w *week) { w.expireOldNodes(); w.scale(1) }}
	if !slices.Contains([]int{c.windowNight, c.windowNight + 3}, day) {
		return []partOfDay{peak, evening}
	}
	window := partOfDay{name: "window", hours: 4, change: (*week).openWindow, isWindow: true}
	evening.hours -= window.hours
	return []partOfDay{peak, evening, window}
}

func (w *week) play(t testing.TB) {
	o := kit.Options{
		Lab: lab.Options{PodReadyDelay: 5 * time.Second}, Values: []string{kit.SharedByPools, kit.GentleDrains},
		WithoutTasuki: !w.hasTasuki(), WithoutController: true,
	}
	if *daysLogs != "" {
		o.KeepLogs = fmt.Sprint(*daysLogs, w.seed, "-", w.setUp)
	}
	c, err := kit.Start(o)
	kit.Must(t, err)
	defer func() { kit.Must(t, c.Close()) }()
	w.run = &run{TB: t, Cluster: c}
	if w.hasTasuki() {
		// On a busy machine, a leader can lose its lease and exit. A lab has no kubelet that would start it again.
		w.controller, err = c.StartController(t.Context(), "", "--leader-elect=false")
		kit.Must(t, err)
	}
	w.createClusters()
	w.countedUntil = time.Now()
	for w.day = 1; w.day <= w.rules.days; w.day++ {
		for _, part := range w.rules.partsOfDay(w.day) {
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
		if w.setUp == withTwoPools {
			w.addBudgets(c)
		}
		for _, name := range c.pools() {
			w.images[name] = "v1"
			pool := c.nodePool(w.images[name])
			pool.Name = name
			w.Apply(w, pool)
		}
	}
	w.await(w.isSettled)
	if w.hasTasuki() {
		w.adopt()
	}
	w.awaitRest()
	w.closeWindow()
	w.judged = w.askPlan()
	for _, one := range w.judged {
		if w.hasTasuki() && one.IsExposed() {
			w.Fatalf("advice is left: %+v", one)
		}
	}
	w.printf("%d nodes cost %.3f an hour", len(w.record.Claims), w.price())
}

func (w *week) playPart(part partOfDay) {
	began := time.Now()
	part.change(w)
	w.awaitRest()
	if part.isWindow {
		w.closeWindow()
	}
	if w.hasTasuki() && w.controller.ExitState() != "" {
		w.Fatalf("%s: the controller has ended: %s", w.setUp, w.controller.LogTail())
	}
	w.countGaps(part.isWindow)
	for _, c := range w.clusters {
		w.result.Bill += w.costOf(c, began, part.hours)
	}
	w.printf("%s: at rest after %.0f s; %d nodes cost %.3f an hour; %d are protected", part.name, time.Since(began).Seconds(), len(w.record.Claims), w.price(), len(w.protectedNodes()))
}

func (w *week) printf(format string, args ...any) {
	fmt.Printf("%s seed %d, %s, day %d: %s\n", time.Now().Format(time.TimeOnly), w.seed, w.setUp, w.day, fmt.Sprintf(format, args...))
}
