package pods

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// KeepsApart reports whether no node takes two replicas of the pod.
func KeepsApart(pod *corev1.Pod) bool {
	if UsesHostPort(pod) {
		return true
	}
	a := pod.Spec.Affinity
	if a == nil || a.PodAntiAffinity == nil {
		return false
	}
	return slices.ContainsFunc(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, func(t corev1.PodAffinityTerm) bool {
		return selectsItself(pod, t.LabelSelector) && (len(t.Namespaces) == 0 || slices.Contains(t.Namespaces, pod.Namespace))
	})
}

// MustSpread reports whether so many replicas of the pod have to use more than one node.
func MustSpread(pod *corev1.Pod, replicas int) bool {
	return KeepsApart(pod) || slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
		return c.WhenUnsatisfiable == corev1.DoNotSchedule && int(c.MaxSkew) < replicas && selectsItself(pod, c.LabelSelector)
	})
}

func selectsItself(pod *corev1.Pod, s *metav1.LabelSelector) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}
