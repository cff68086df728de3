// Package twins lets Karpenter judge tasuki on clusters that nobody chose. Each cluster runs as two equal NodePools: tasuki replaces the nodes
// of one, and Karpenter's drift those of the other.
package twins

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	seed     = flag.Uint64("twins.seed", 1, "draws the clusters and the spot prices")
	clusters = flag.Int("twins.clusters", 150, "how many clusters the benchmark draws")
	together = flag.Int("twins.together", 10, "how many clusters share a lab")
	file     = flag.String("twins.file", "", "run the cluster in this file instead, as a failure has printed it")
	shrink   = flag.Bool("twins.shrink", true, "after a failure, look for a smaller cluster that repeats it")
	isCalm   = flag.Bool("twins.calm", false, "draw no consolidation, pace, shortage, lost zone or pods of others")
	labs     = flag.Int("twins.labs", 2, "how many labs run at the same time")
	cache    = flag.String("twins.cache", "", "folder that keeps the results of drift, so that a second run needs half the time")
	logs     = flag.String("twins.logs", "", "folder in which to keep the logs of the controller and of Karpenter")
)

// The goals, for the sum of all clusters.
const leastAtFirstAttempt, mostCost = 0.98, 1.03

// pair holds the results of the twins of a cluster.
type pair struct {
	cluster
	tasuki, drift result
}

func (c cluster) String() string {
	text, _ := yaml.Marshal(c) // it has only plain fields
	return string(text)
}

// faults says in what tasuki was worse than drift for the nodes or the pods.
func (p pair) faults() (faults []string) {
	for at := range p.Nodes {
		if p.drift.Replaced[at] && !p.tasuki.Replaced[at] {
			faults = append(faults, fmt.Sprintf("node %d stays (%s)", at, p.tasuki.Failures[at]))
		}
	}
	for i, w := range p.Workloads {
		if p.isWorse(i) {
			faults = append(faults, fmt.Sprintf("%s had %d ready pods, and %d with drift", w.Name, p.tasuki.Fewest[i], p.drift.Fewest[i]))
		}
	}
	return faults
}

// driftHasStalled reports whether drift has left a node that tasuki has replaced. Then its twin has moved fewer pods, and has the old prices.
func (p pair) driftHasStalled() bool {
	for at, byDrift := range p.drift.Replaced {
		if p.tasuki.Replaced[at] && !byDrift {
			return true
		}
	}
	return false
}

// isWorse reports whether a workload had fewer ready pods than with drift. Karpenter drains the same old nodes in both twins, and may evict
// as many pods at once. On a busy machine a successor can be ready before the last of these evictions, which is luck and no merit of a twin.
// Nor is it a merit to leave a node alone.
func (p pair) isWorse(i int) bool {
	w, atOnce := p.Workloads[i], 0
	for at, byDrift := range p.drift.Replaced {
		if byDrift || p.tasuki.Replaced[at] {
			atOnce = max(atOnce, w.replicasOn(at))
		}
	}
	if w.Budget > 0 {
		atOnce = min(atOnce, w.Budget)
	}
	return p.tasuki.Fewest[i] < min(p.drift.Fewest[i], len(w.On)-atOnce)
}

// driftLeftZone reports whether drift has given up a zone of the old nodes, and tasuki has kept it.
func (p pair) driftLeftZone() bool {
	return slices.ContainsFunc(p.Nodes, func(n node) bool {
		return slices.Contains(p.tasuki.Zones, n.Zone) && !slices.Contains(p.drift.Zones, n.Zone)
	})
}

// printZoneCosts shows how much of the difference in cost is the price of keeping the zone.
func printZoneCosts(pairs []pair) {
	left := slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return !p.driftLeftZone() })
	if others := slices.DeleteFunc(slices.Clone(pairs), pair.driftLeftZone); len(left) > 0 && len(others) > 0 {
		fmt.Printf("drift gave up a zone in %d pools; these cost %.3f times as much, and the other %d pools %.3f times\n",
			len(left), sum(left).costRatio(), len(others), sum(others).costRatio())
	}
}

// totals sums up pairs. Nodes count if drift has replaced them, and moves and costs unless it has stalled.
type totals struct {
	nodes, replaced, atFirstAttempt int
	paced, stalled                  int
	workloads, worse, better        int
	unlucky                         int
	empty, driftEmpty               int
	pods, moves, driftMoves         int
	waits, driftWaits               int
	cost, driftCost                 float64
}

func sum(pairs []pair) (t totals) {
	count := func(n *int, counts bool) {
		if counts {
			*n++
		}
	}
	for _, p := range pairs {
		for at, byDrift := range p.drift.Replaced {
			count(&t.nodes, byDrift)
			count(&t.replaced, byDrift && p.tasuki.Replaced[at])
			count(&t.atFirstAttempt, byDrift && p.tasuki.Replaced[at] && p.tasuki.Failures[at] == "")
		}
		for i := range p.Workloads {
			t.workloads++
			count(&t.worse, p.isWorse(i))
			count(&t.unlucky, p.tasuki.Fewest[i] < p.drift.Fewest[i] && !p.isWorse(i))
			count(&t.better, p.tasuki.Fewest[i] > p.drift.Fewest[i])
		}
		t.waits, t.driftWaits = t.waits+p.tasuki.Waits, t.driftWaits+p.drift.Waits
		t.paced += p.tasuki.Paced
		if p.driftHasStalled() {
			t.stalled++
			continue
		}
		for _, w := range p.Workloads {
			t.pods += len(w.On)
		}
		t.moves, t.driftMoves = t.moves+p.tasuki.Moves, t.driftMoves+p.drift.Moves
		t.empty, t.driftEmpty = t.empty+p.tasuki.Empty, t.driftEmpty+p.drift.Empty
		t.cost, t.driftCost = t.cost+p.tasuki.Cost, t.driftCost+p.drift.Cost
	}
	return t
}

func (t totals) costRatio() float64 { return t.cost / t.driftCost }

func (t totals) String() string {
	return fmt.Sprintf("drift replaced %d nodes; tasuki replaced %d of them, %d at the first attempt, and %d with a pace\n"+
		"of %d workloads, %d had fewer ready pods than with drift, %d others only because drift evicted slowly, and %d had more\n"+
		"%d pods waited for a launch, and %d with drift\ndrift left nodes that tasuki replaced in %d clusters; in the others:\n"+
		"%d pods moved %d times, and %d times with drift\n%d nodes are empty, and %d with drift\nthe others cost %.3f times as much as with drift",
		t.nodes, t.replaced, t.atFirstAttempt, t.paced, t.workloads, t.worse, t.unlucky, t.better, t.waits, t.driftWaits, t.stalled,
		t.pods, t.moves, t.driftMoves, t.empty, t.driftEmpty, t.costRatio())
}

// printDifferences prints a line for each cluster whose twins differ.
func printDifferences(pairs []pair) {
	for _, p := range pairs {
		differences := p.faults()
		for at, why := range p.tasuki.Failures {
			if why != "" && p.tasuki.Replaced[at] {
				differences = append(differences, fmt.Sprintf("node %d needed another attempt (%.300s)", at, why))
			}
		}
		if p.tasuki.Waits > 0 {
			differences = append(differences, fmt.Sprintf("%d pods waited for a launch", p.tasuki.Waits))
		}
		if ratio := p.tasuki.Cost / p.drift.Cost; ratio > mostCost || ratio < 1/mostCost {
			differences = append(differences, fmt.Sprintf("cost %.3f for %v, and %.3f with drift for %v", p.tasuki.Cost, p.tasuki.Nodes, p.drift.Cost, p.drift.Nodes))
		}
		if p.driftHasStalled() {
			differences = append(differences, "drift left a node")
		}
		if len(differences) > 0 && p.driftLeftZone() {
			differences = append(differences, "drift gave up a zone")
		}
		if len(differences) > 0 {
			fmt.Printf("%s %+v: %s\n", p.Name, p.weather, strings.Join(differences, "; "))
		}
	}
}

// reportFault fails with the first cluster that has a fault, without the workloads that it does not need for that.
func reportFault(t testing.TB, catalog []instanceType, pairs []pair) {
	firstFaulty := func(pairs []pair) int {
		return slices.IndexFunc(pairs, func(p pair) bool { return len(p.faults()) > 0 })
	}
	i := firstFaulty(pairs)
	if i < 0 {
		return
	}
	smallest := pairs[i]
	for *shrink && len(smallest.smaller()) > 0 {
		smaller := compare(t, catalog, smallest.smaller())
		if i = firstFaulty(smaller); i < 0 {
			break
		}
		smallest = smaller[i]
	}
	t.Fail()
	fmt.Printf("\n%s\nTo repeat it, save this cluster as FILE, and run: make bench NAME=twins TWINS_FLAGS='-twins.seed %d -twins.file FILE'\n\n%s\n",
		strings.Join(smallest.faults(), "; "), *seed, smallest.cluster)
}

func drawClusters(catalog []instanceType, n int) (all []cluster) {
	for i := range n {
		all = append(all, drawCluster(catalog, *seed, i))
	}
	return all
}

// BenchmarkTwins compares many clusters, and fails if tasuki misses a goal.
func BenchmarkTwins(b *testing.B) {
	tier.Declare(b, tier.Long)
	catalog := drawCatalog(*seed)
	all := drawClusters(catalog, *clusters)
	if !*isCalm {
		offerSpotEverywhere(catalog)
		for i, c := range all {
			all[i] = c.withWeather(*seed, i)
		}
		slices.SortStableFunc(all, likeWithLike)
	}
	if *file != "" {
		text, err := os.ReadFile(*file)
		kit.Must(b, err)
		all = make([]cluster, 1)
		kit.Must(b, yaml.UnmarshalStrict(text, &all[0]))
	}
	pairs := compare(b, catalog, all)
	t := sum(pairs)
	fmt.Printf("\n%d clusters of seed %d:\n%s\n", len(pairs), *seed, t)
	consolidated := sum(slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return !p.Consolidates }))
	others := slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return p.Consolidates })
	fmt.Printf("at rest, the pools with consolidation cost %.3f times as much, and the %d others %.3f times\n", consolidated.costRatio(), len(others), sum(others).costRatio())
	printZoneCosts(others)
	withCapacity := sum(slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return p.Shortage > 0 })) // else a pod can need the old node back (N-52)
	fmt.Printf("without a shortage, tasuki replaced %d of %d nodes at the first attempt\n", withCapacity.atFirstAttempt, withCapacity.nodes)
	if float64(withCapacity.atFirstAttempt) < leastAtFirstAttempt*float64(withCapacity.nodes) || consolidated.cost > mostCost*consolidated.driftCost {
		b.Errorf("the goals are %.0f%% at the first attempt without a shortage, and at most %.2f times the cost with consolidation", 100*leastAtFirstAttempt, mostCost)
	}
	if t.paced == 0 && slices.ContainsFunc(pairs, func(p pair) bool { return p.Paced }) {
		b.Error("no pace has evicted a pod")
	}
	if t.waits > 0 || t.moves > t.driftMoves {
		b.Error("the goals are that no pod waits for a launch, and that pods move at most as often as with drift")
	}
	reportFault(b, catalog, pairs)
}

// TestTwins is the short form, without weather. The cost of so few clusters depends on single choices of the scheduler, so only the benchmark judges it.
func TestTwins(t *testing.T) {
	tier.Declare(t, tier.Long)
	catalog := drawCatalog(*seed)
	pairs := compare(t, catalog, drawClusters(catalog, 6))
	if total := sum(pairs); total.nodes == 0 || total.atFirstAttempt < total.nodes {
		t.Error(total)
	}
	reportFault(t, catalog, pairs)
}

// A node has seven of ten replicas.
func TestWhatCountsAsWorse(t *testing.T) {
	for name, tt := range map[string]struct {
		budget, tasuki, drift int
		worse                 bool
	}{
		"both lose the node":                 {0, 3, 3, false},
		"drift has evicted slowly":           {0, 3, 4, false},
		"tasuki has gathered replicas":       {0, 2, 3, true},
		"so has drift":                       {0, 2, 2, false},
		"tasuki has lost more than a budget": {2, 7, 8, true},
	} {
		p := pair{
			cluster: cluster{Workloads: []workload{{Budget: tt.budget, On: []int{0, 0, 0, 0, 0, 0, 0, 1, 1, 1}}}},
			tasuki:  result{Fewest: []int{tt.tasuki}, Replaced: []bool{true, true}}, drift: result{Fewest: []int{tt.drift}, Replaced: []bool{true, true}},
		}
		if p.isWorse(0) != tt.worse {
			t.Errorf("%s: it counts as worse: %t", name, !tt.worse)
		}
	}
}

// A node with seven of ten replicas stays with drift. tasuki is still bound to what Karpenter's drain of that node may do.
func TestWhatCountsIfDriftStalls(t *testing.T) {
	p := pair{
		cluster: cluster{Workloads: []workload{{Budget: 2, On: []int{0, 0, 0, 0, 0, 0, 0, 1, 1, 1}}}},
		tasuki:  result{Fewest: []int{8}, Replaced: []bool{true, false}, Failures: []string{"", ""}, Moves: 7, Waits: 1},
		drift:   result{Fewest: []int{10}, Replaced: []bool{false, false}},
	}
	if total := sum([]pair{p}); total.stalled != 1 || total.moves != 0 || total.waits != 1 || total.worse != 0 {
		t.Errorf("within the budget: %s", total)
	}
	if p.tasuki.Fewest[0] = 7; !p.isWorse(0) {
		t.Error("a broken budget does not count as worse")
	}
}
