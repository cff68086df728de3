package rotation

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// ObstacleOnOtherNode returns why a pod would not be handed over if somebody drained its node now. No NodePool may own that node.
func (s *Snapshot) ObstacleOnOtherNode(pod *corev1.Pod, now time.Time) workload.Obstacle {
	n := s.Nodes[pod.Spec.NodeName]
	n.Unschedulable = true
	drained, _ := DrainedNodeOf(n, nil, Governance{})
	d := drained.Drain
	d.On = s.OnNode(n.Name)
	d.Namespaces = s.HandOverNamespaces
	d.MovesRollouts = s.MovesRollouts
	return d.FateOf(aroundOtherNode{aroundAnyNode{pool: s, node: n.Name}}, pod, now).Obstacle
}
