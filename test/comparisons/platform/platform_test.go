// Package platform replaces the nodes of ordinary clusters twice: with the commands of the README, and with Karpenter's drift.
package platform

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	seed     = flag.Uint64("platform.seed", 1, "draws the clusters")
	clusters = flag.Int("platform.clusters", 20, "how many clusters the benchmark draws")
	together = flag.Int("platform.together", 10, "how many clusters share a lab")
	labs     = flag.Int("platform.labs", 2, "how many labs run at the same time; twins need two")
)

// The goals. A gap may be longer than in the twin by what two runs differ.
const mostTime, mostGaps, mostPrice, gapMargin = 3, 0.2, 1.03, 5 * time.Second

func compare(t testing.TB, n int, s shape) {
	tier.Declare(t, tier.Long)
	var all []cluster
	for i := range n {
		all = append(all, drawCluster(*seed, i, s))
	}
	play := func(some []cluster, twin kit.Twin) []*result { return replace(t, some, twin.ByTasuki) }
	pairs := kit.Twins[cluster, *result]{Together: *together, Labs: *labs, Play: play}.Compare(all)
	if len(pairs) < n {
		t.FailNow()
	}
	var ours, theirs totals
	for _, pair := range pairs {
		c, own, twin := pair.Cluster, pair.Tasuki, pair.Drift
		fmt.Printf("%s: tasuki %s\n%[1]s: drift  %[3]s\n", c.name, own, twin)
		if own.whileDue > 0 {
			t.Errorf("%s: consolidation caused gaps of %s while nodes were due", c.name, own.whileDue)
		}
		ours.add(own)
		theirs.add(twin)
		if own.took == 0 || own.took > mostTime*twin.took {
			t.Errorf("%s took %s, and %s with drift", c.name, own.took, twin.took)
		}
		for _, w := range c.workloads {
			if gap := own.gaps[w.name]; gap > 0 && (w.canStartSecondPod() || !own.named.Has(w.name) || gap > twin.allGaps[w.name]+gapMargin) {
				t.Errorf("%s: %+v had no ready pod for %s, and for %s with drift; the plan has named it: %t", c.name, w, gap, twin.allGaps[w.name], own.named.Has(w.name))
			}
			if gap, recorded := own.gaps[w.name], own.recorded[w.name]; (gap - recorded).Abs() > gapMargin {
				t.Errorf("%s: %s had no ready pod for %s, and the history says %s", c.name, w.name, gap, recorded)
			}
		}
	}
	fmt.Printf("%d clusters of seed %d\ntasuki: %s\ndrift:  %s\n", n, *seed, ours, theirs)
	if theirs.gaps == 0 || ours.allGaps() > mostGaps*theirs.allGaps() {
		t.Errorf("the goal is at most %.2f times the seconds of drift without a ready pod", mostGaps)
	}
	if theirs.price == 0 || ours.price > mostPrice*theirs.price {
		t.Errorf("the goal is at most %.2f times the price of drift at rest", mostPrice)
	}
}

func (r *result) String() string {
	return fmt.Sprintf("took %.0f s, and consolidation added gaps of %.0f s; nodes before, after and at rest: %q", r.took.Seconds(), (r.whileDue + r.afterwards).Seconds(), r.nodes)
}

type totals struct {
	clusters, workloads, failures    int
	took, gaps, whileDue, afterwards time.Duration
	price                            float64
}

// allGaps returns the seconds without a ready pod, whoever caused them.
func (t totals) allGaps() float64 { return (t.gaps + t.whileDue + t.afterwards).Seconds() }

func (t *totals) add(r *result) {
	t.clusters, t.workloads, t.took, t.price = t.clusters+1, t.workloads+len(r.allGaps), t.took+r.took, t.price+r.price
	t.failures, t.whileDue, t.afterwards = t.failures+r.failures, t.whileDue+r.whileDue, t.afterwards+r.afterwards
	for _, gap := range r.gaps {
		t.gaps += gap
	}
}

func (t totals) String() string {
	n := float64(t.clusters)
	return fmt.Sprintf("for each cluster, %.1f workloads had no ready pod for %.0f s: %.0f s by the replacement, and by consolidation %.0f s while nodes were due and %.0f s afterwards; "+
		"all nodes were replaced in %.0f s; the price at rest is %.4f; %d attempts were repeated",
		float64(t.workloads)/n, t.allGaps()/n, t.gaps.Seconds()/n, t.whileDue.Seconds()/n, t.afterwards.Seconds()/n, t.took.Seconds()/n, t.price/n, t.failures)
}

// BenchmarkPlatform replaces the nodes of ordinary clusters twice: with the README's set-up but without gentle drains, and by drift.
// Several clusters share a control plane. Run it alone, because a slow control plane lengthens the gaps of drift most.
func BenchmarkPlatform(b *testing.B) { compare(b, *clusters, ordinary) }

func TestSmallPlatform(t *testing.T) { compare(t, 1, shape{9, 2, 1}) }
