package report

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// areSpread reports whether no node takes all of so many replicas. The scheduler spreads only over the nodes that exist. So a topology spread
// needs minDomains, or running pods that show a second node.
func areSpread(pod *corev1.Pod, replicas int, running []*corev1.Pod) bool {
	if !pods.MustSpread(pod, replicas) {
		return false
	}
	isElsewhere := func(other *corev1.Pod) bool {
		return other.Spec.NodeName != "" && other.Spec.NodeName != pod.Spec.NodeName
	}
	if slices.ContainsFunc(running, isElsewhere) {
		return true
	}
	allowsOne := func(c corev1.TopologySpreadConstraint) bool { return ptr.Deref(c.MinDomains, 1) < 2 }
	strict := pod.DeepCopy()
	strict.Spec.TopologySpreadConstraints = slices.DeleteFunc(strict.Spec.TopologySpreadConstraints, allowsOne)
	return pods.MustSpread(strict, replicas)
}
