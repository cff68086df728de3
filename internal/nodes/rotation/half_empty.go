package rotation

import (
	"maps"
	"slices"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// An attempt that ends early leaves a node with few pods, beside a new one with room for them. Consolidation would finish the job, also for a pod
// that cannot start again. So tasuki keeps what it has half emptied (N-311). Only the attempt knows these nodes, so it marks them before it ends.

// hasMovedPods reports whether the attempt on a NodeClaim has handed over or evicted a pod.
func (c *NodeClaim) hasMovedPods() bool {
	return len(record.KeysPresent(c.Annotations, movedSet...)) > 0
}

// halfEmptied returns the old node if it stays and pods have begun to leave it.
func (r *Underway) halfEmptied() map[string]Purpose {
	kept := map[string]Purpose{}
	if r.Old != nil && r.Old.Deleting.IsZero() && r.Old.hasMovedPods() {
		kept[r.node] = ForHalfEmpty
	}
	return kept
}

// survivors adds to halfEmptied the nodes with the old pods of each workload that lacks one. If the new nodes are suspected, these are all of them.
// Otherwise one is enough, because the successors may only be slow.
func (r *Underway) survivors(suspectsNewNodes bool) map[string]Purpose {
	kept := r.halfEmptied()
	isKept := func(node string) bool { return kept[node] != "" }
	for _, count := range r.Workloads {
		nodes := r.nodesOfOldPods(count)
		if !suspectsNewNodes && slices.ContainsFunc(nodes, isKept) {
			continue
		}
		if !suspectsNewNodes {
			nodes = nodes[:min(len(nodes), 1)]
		}
		for _, node := range nodes {
			if !isKept(node) && len(kept) < mostAvoided {
				kept[node] = ForReplicas
			}
		}
	}
	return kept
}

// nodesOfOldPods returns where a workload that lacks a pod has ready ones from before the attempt.
func (r *Underway) nodesOfOldPods(count workload.Count) (nodes []string) {
	ready := slices.DeleteFunc(slices.Clone(r.Pool.podsOf(count)), func(pod workload.Pod) bool { return !pod.Ready })
	for _, pod := range ready {
		if len(ready) < count.Ready && pod.Created.Before(r.began()) {
			nodes = append(nodes, pod.Node.Name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// keepNodes returns the steps that protect nodes beyond the rotation. The rotation goes on with the second result, which has seen these steps.
func (r *Underway) keepNodes(kept map[string]Purpose) (steps []Step, after *Underway) {
	if len(kept) == 0 {
		return nil, r
	}
	after, pool := new(*r), *r.Pool
	after.Pool, pool.Nodes = &pool, maps.Clone(pool.Nodes)
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		n, isOurs := pool.Nodes[name]
		isDone := n.keptFor() == kept[name] || n.keptFor() == ForHalfEmpty
		if !isOurs || isDone || !n.mayBeKept() {
			continue
		}
		st := keepNode(n, kept[name])
		st.UnlessDenied, st.Facts.NodeClaim = true, r.Claim
		steps, pool.Nodes[name] = append(steps, st), n.withPurpose(kept[name])
	}
	return steps, after
}

// unprotectOrphan returns the step that takes the marks of a rotation without an anchor off a node. A node that it has half emptied stays protected.
func unprotectOrphan(n Node, claims []NodeClaim) Step {
	isHalfEmptied := func(c NodeClaim) bool { return c.Name == n.protectedFor() && c.NodeName == n.Name && c.hasMovedPods() }
	if n.protectedFor() == "" || !n.mayBeKept() || !slices.ContainsFunc(claims, isHalfEmptied) {
		return unprotectNode(n, n.protectedFor())
	}
	st := unprotectNode(n.withPurpose(ForHalfEmpty), n.protectedFor())
	st.Set = keepNode(n, ForHalfEmpty).Set
	return st
}
