package pools

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// largeSizes are the replicas of the Deployments in the large pool. Each size comes with and without a budget, and four pods fill a node.
var largeSizes = []int{4, 8, 12, 16, 40}

const (
	largeNodes = 40
	largeGoal  = 1.25 // how many times as long as Karpenter's drift tasuki may take
)

// largePool is a NodePool whose nodes share all workloads.
type largePool struct {
	*run
	nodes     *pool
	workloads []*pool
	took      time.Duration // until all old nodes were gone and all pods were ready; 0 before that
}

func startLargePool(r *run, m method) *largePool {
	l := &largePool{run: r, nodes: &pool{kind: kind{name: "large", nodes: largeNodes, Requirement: onlySmall}, Method: m, NodeBudget: "4"}}
	for _, size := range largeSizes {
		for _, budget := range []bool{false, true} {
			k := kind{name: fmt.Sprintf("app%d", len(l.workloads)), Replicas: size, Milli: 450, Budget: budget}
			l.workloads = append(l.workloads, &pool{kind: k, Method: m, Host: l.nodes})
		}
	}
	l.applyWorkloads()
	time.Sleep(2 * stagger)
	r.Apply(r.b, l.nodes.nodePool())
	return l
}

func (l *largePool) applyWorkloads() {
	for _, w := range l.workloads {
		l.Apply(l.b, w.workload()...)
	}
}

// replace returns when all old nodes are gone and all pods are ready.
func (l *largePool) replace(twin kit.Twin) {
	if !kit.Wait(kit.Patience, func() bool { return l.isReady(time.Now()) }) {
		l.b.Fatalf("the pods of %s are not ready", l.nodes.Name())
	}
	twin.Meet()
	l.change(l.nodes)
	const limit = 25 * time.Minute
	if !kit.Wait(limit, func() bool {
		if why := l.failedAttempt(); why != "" {
			l.b.Fatal(why)
		}
		nodes := l.result(l.nodes)
		return nodes.replaced >= nodes.old && l.isReady(time.Now())
	}) {
		l.b.Fatalf("%s is not replaced within %s", l.nodes.Name(), limit)
	}
	l.took = time.Since(l.nodes.changed)
	fmt.Printf("%s: done after %.0f s\n", l.nodes.Name(), l.took.Seconds())
}

func (l *largePool) isReady(now time.Time) bool {
	for _, w := range l.workloads {
		if measure(l.History.Versions(), w, now, now).last < w.Replicas {
			return false
		}
	}
	return true
}

func (l *largePool) result(of *pool) result {
	return measure(l.History.Versions(), of, l.nodes.changed, time.Now())
}

// mostOnOneNode returns how many pods of a workload Karpenter's drain of one old node would evict, were there no budget. The scheduler packs
// each twin differently.
func (l *largePool) mostOnOneNode(w *pool) (most int) {
	nodeOf, count := map[types.UID]string{}, map[string]int{}
	for _, v := range l.History.Versions() {
		if pod, ok := v.Object.(*corev1.Pod); ok && pod.Namespace == w.Name() && v.Seen.Before(l.nodes.changed) {
			nodeOf[pod.UID] = pod.Spec.NodeName
		}
	}
	for _, node := range nodeOf {
		count[node]++
		most = max(most, count[node])
	}
	return most
}

// failedAttempt returns why an attempt has failed, or "". The pause after it would only show as a benchmark that runs out of time.
func (l *largePool) failedAttempt() string {
	for _, v := range l.History.Versions() {
		if why := v.Object.GetAnnotations()[record.AnnotationLastError]; why != "" {
			return fmt.Sprintf("the attempt on NodeClaim %s has failed: %s", v.Object.GetName(), why)
		}
	}
	return ""
}

// BenchmarkLargePool replaces twin pools with the same disruption budget: one with a paced drain, one with Karpenter's drift.
func BenchmarkLargePool(b *testing.B) {
	tier.Declare(b, tier.Long)
	pairs := kit.Twins[int, *largePool]{Together: 1, Labs: 2, Play: func(_ []int, twin kit.Twin) []*largePool {
		m := byDrift
		if twin.ByTasuki {
			m = byPace
		}
		l := startLargePool(startRun(b, twin.ByTasuki, policy(byPace, fourAtATime+withPace)), m)
		l.replace(twin)
		return []*largePool{l}
	}}.Compare([]int{largeNodes})
	if len(pairs) == 0 {
		b.FailNow()
	}
	paced, drift := pairs[0].Tasuki, pairs[0].Drift

	p, d, ratio := paced.result(paced.nodes), drift.result(drift.nodes), paced.took.Seconds()/drift.took.Seconds()
	fmt.Printf("\nEach pair: paced drain / Karpenter's drift. Old nodes %d / %d, launched %d / %d, seconds %.0f / %.0f: %.2f times as long.\n\n",
		p.old, d.old, p.launched, d.launched, paced.took.Seconds(), drift.took.Seconds(), ratio)
	fmt.Println("| replicas | budget | most on one node | fewest ready pods | seconds of missing replicas |\n|---|---|---|---|---|")
	for i, w := range paced.workloads {
		p, d := paced.result(w), drift.result(drift.workloads[i])
		together := paced.mostOnOneNode(w)
		fmt.Printf("| %d | %t | %d / %d | %d / %d | %.0f / %.0f |\n", w.Replicas, w.Budget, together, drift.mostOnOneNode(drift.workloads[i]),
			p.fewest, d.fewest, p.missing.Seconds(), d.missing.Seconds())
		if missed := w.Replicas - p.fewest; missed > min(together, w.step()) {
			b.Errorf("%s missed %d pods, but one node had at most %d, and its step is %d", w.Name(), missed, together, w.step())
		}
	}
	if p.old < largeNodes || ratio > largeGoal {
		b.Errorf("want at least %d nodes in at most %.2f times as long", largeNodes, largeGoal)
	}
}
