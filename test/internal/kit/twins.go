package kit

import (
	"slices"
	"sync"
)

// Twin is one of the two runs of a comparison.
type Twin struct {
	ByTasuki bool // otherwise Karpenter replaces the nodes alone

	arrive func()
	other  <-chan struct{}
}

// Meet waits until the other twin has called Meet or has ended, so that both see the same load on the machine. It needs two labs at a time.
func (t Twin) Meet() {
	t.arrive()
	<-t.other
}

// Pair holds the results of the twins of one cluster.
type Pair[C, R any] struct {
	Cluster       C
	Tasuki, Drift R
}

// Twins lets tasuki and Karpenter replace the nodes of equal clusters.
type Twins[C, R any] struct {
	Together int // how many clusters share a lab
	Labs     int // how many labs run at the same time

	// Play starts a lab, and returns one result for each cluster. The twins must not share a lab: when Karpenter replaces a drifted node, it
	// also launches nodes for the pending pods of all other pools, and so a second node for a placeholder.
	Play func([]C, Twin) []R

	// Report gets the pairs of each lab as soon as they are known. It may be nil.
	Report func([]Pair[C, R])
}

// Compare returns the pairs in the order of the clusters. It leaves out those whose lab has ended the test with Fatal.
func (tw Twins[C, R]) Compare(clusters []C) []Pair[C, R] {
	batches := slices.Collect(slices.Chunk(clusters, tw.Together))
	pairs, free := make([][]Pair[C, R], len(batches)), make(chan struct{}, tw.Labs)
	var all sync.WaitGroup
	for n, batch := range batches {
		var both sync.WaitGroup
		var results [2][]R
		arrived := [2]chan struct{}{make(chan struct{}), make(chan struct{})}
		for i := range results {
			twin := Twin{ByTasuki: i == 0, arrive: sync.OnceFunc(func() { close(arrived[i]) }), other: arrived[1-i]}
			free <- struct{}{}
			both.Go(func() {
				defer func() { twin.arrive(); <-free }()
				results[i] = tw.Play(batch, twin)
			})
		}
		all.Go(func() {
			both.Wait()
			if len(results[0]) != len(batch) || len(results[1]) != len(batch) {
				return
			}
			for i, c := range batch {
				pairs[n] = append(pairs[n], Pair[C, R]{c, results[0][i], results[1][i]})
			}
			if tw.Report != nil {
				tw.Report(pairs[n])
			}
		})
	}
	all.Wait()
	return slices.Concat(pairs...)
}
