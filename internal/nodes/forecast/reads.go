package forecast

import (
	"slices"

	"github.com/tasuki-io/tasuki/internal/nodes/known"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// lastingReads asks for all that a forecast goes by: the pods of each node, and which of them are stranded.
func lastingReads(s *rotation.Snapshot) rotation.Reads {
	onNode, stranded := make(map[rotation.PodsOn]*pods.OnNode, len(s.Nodes)), map[rotation.PodsOn]rotation.Stranded{}
	for name := range s.Nodes {
		onNode[rotation.PodsOn(name)] = assumeRestarts(s, s.OnNode(name))
	}
	for i := range s.NodeClaims {
		if why := s.StrandedOn(&s.NodeClaims[i]).Why; len(why) > 0 {
			stranded[rotation.PodsOn(s.NodeClaims[i].NodeName)] = rotation.Stranded{Why: why}
		}
	}
	reads := rotation.NothingElse()
	reads.Pods, reads.Stranded = lookUpIn(onNode), lookUpIn(stranded)
	if s.Reads.OtherController.Has(rotation.OtherController{}) {
		reads.OtherController = s.Reads.OtherController
	}
	return reads
}

func lookUpIn[V any](byNode map[rotation.PodsOn]V) known.Table[rotation.PodsOn, V] {
	return known.Complete(func(node rotation.PodsOn) V { return byNode[node] })
}

// assumeRestarts lets the pods that would be restarted move with the drain, and frees them from their PodDisruptionBudgets (N-180). No
// Deployment would answer a restart in a forecast.
func assumeRestarts(s *rotation.Snapshot, on *pods.OnNode) *pods.OnNode {
	if len(s.RestartNamespaces) == 0 {
		return on
	}
	budgets := slices.Clone(on.Budgets)
	for _, pod := range on.Pods {
		if !pods.IsEvicted(pod) || !s.EscapesBudgets(s.Governance.Policy, pod, on.Budgets) {
			continue
		}
		for i, b := range budgets {
			if b.Selects(pod) {
				budgets[i].Pods = slices.DeleteFunc(slices.Clone(b.Pods), func(name string) bool { return name == pod.Name })
			}
		}
	}
	return pods.NewOnNode(on.Pods, budgets)
}
