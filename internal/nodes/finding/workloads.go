package finding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// spread says where a workload without a budget has its pods.
type spread struct {
	workload string
	nodes    int
}

// unguardedWorkloads returns the workloads of a pool that no budget protects, those on the most nodes first.
func unguardedWorkloads(s *rotation.Snapshot) []spread {
	found := map[string]spread{}
	for node := range s.Nodes {
		here := map[string]int{}
		for _, pod := range s.OnNode(node).Unguarded {
			w, _ := pods.WorkloadOf(pod)
			here[w.String()]++
		}
		for name := range here {
			found[name] = spread{name, found[name].nodes + 1}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b spread) int { return cmp.Or(b.nodes-a.nodes, cmp.Compare(a.workload, b.workload)) })
}

// sharedWorkloadFinding returns a warning if a workload is on so many nodes that the groups cannot be as large as the policy wants (N-202).
func sharedWorkloadFinding(s *rotation.Snapshot, p *rotation.Policy) rotation.Reason {
	size := len(s.NodeClaims)
	wanted := p.UsualGroupLimit(s.NodePool, size).Nodes
	if wanted < 2 || p.Way().Overlaps {
		return rotation.Reason{}
	}
	var names []string
	for _, w := range unguardedWorkloads(s) {
		if w.nodes > (size+wanted-1)/wanted { // it needs more groups than the pool would have without it
			names = append(names, fmt.Sprintf("%s (%d nodes)", w.workload, w.nodes))
		}
	}
	if len(names) == 0 {
		return rotation.Reason{}
	}
	return warning(reason.GroupsLimitedByWorkload, "give each a PodDisruptionBudget, or "+PaceOption,
		"surge.maxUnavailable asks for %d of %d nodes at a time, but nodes go one at a time if they share a workload without a PodDisruptionBudget: %s",
		wanted, size, rotation.ListSome(names, rotation.MaxBlockersInMessage, ", "))
}
