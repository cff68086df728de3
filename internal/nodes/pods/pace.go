package pods

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Member is one pod of a workload, as a paced drain counts it.
type Member struct {
	Name, Node  string
	Created     time.Time
	Terminating bool
	Ready       bool      // and not terminating
	Since       time.Time // when Ready last changed
	Why         string    // it is not ready
}

// MemberFrom returns what a paced drain needs to know of a pod.
func MemberFrom(pod *corev1.Pod) Member {
	m := Member{Name: pod.Name, Node: pod.Spec.NodeName, Created: pod.CreationTimestamp.Time, Since: pod.CreationTimestamp.Time, Terminating: pod.DeletionTimestamp != nil}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(m.Since) {
			m.Since = c.LastTransitionTime.Time
		}
	}
	if m.Ready = !m.Terminating && IsReady(pod); !m.Ready && !m.Terminating {
		m.Why = WhyNotReady(pod)
	}
	return m
}

// IsAvailable reports whether the pod has been ready for the minReadySeconds of its workload.
func (m Member) IsAvailable(minReady time.Duration, now time.Time) bool {
	return m.Ready && (minReady == 0 || !now.Before(m.Since.Add(minReady)))
}

// PaceStep returns how many replicas of a workload without a budget may be missing in a paced drain (N-281).
func PaceStep(replicas int) int { return max(1, replicas/4) }

// CreatedOnNode is an annotation that exists only in memory. It keeps what the managed fields of a pod say: its owner has chosen its node.
const CreatedOnNode = "noderotation.io/created-on-node"

// BelongsToNode reports whether a pod serves its node without being part of a DaemonSet, as the instance manager of Longhorn does. Its owner
// would create it on the same node again. A file has no managed fields, so a label with the name of the node counts, too.
func BelongsToNode(pod *corev1.Pod) bool {
	if OwnerOf(pod) == "" {
		return false
	}
	for _, value := range pod.Labels {
		if value != "" && value == pod.Spec.NodeName {
			return true
		}
	}
	return pod.Annotations[CreatedOnNode] != "" || isPinnedToNode(pod)
}

// IsPaced reports whether a paced drain moves the pod, if nothing protects it.
func IsPaced(pod *corev1.Pod) bool {
	return IsEvicted(pod) && pod.DeletionTimestamp == nil && !BelongsToNode(pod)
}

// IsCritical reports whether Karpenter evicts the pod only after the others have left.
func IsCritical(pod *corev1.Pod) bool {
	return slices.Contains([]string{"system-cluster-critical", "system-node-critical"}, pod.Spec.PriorityClassName)
}

// WaitsForOthers reports whether the budget of a pod may open when the other pods of its node have moved (N-284).
func (n *OnNode) WaitsForOthers(pod *corev1.Pod) bool {
	return BelongsToNode(pod) && slices.ContainsFunc(n.Pods, IsPaced)
}
