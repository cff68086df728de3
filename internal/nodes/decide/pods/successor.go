package pods

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
)

// Successor is what a dry run has shown of the pod that would take the place of another one (N-320). It is zero if no dry run was possible.
type Successor struct {
	Refusal string  // what admission says against it
	Excess  *Excess // if only a ResourceQuota objects, as it does to any further pod when it is full

	NoNode string // why no node would take it, although one would take the old pod

	NewRevision string // of a StatefulSet, if the old pod has another one

	IsAdmitted      bool
	MovesInWindow   bool // it has the label LabelMoveInWindow
	requests, usage corev1.ResourceList
	nodeSelector    map[string]string
	nodeAffinity    *corev1.NodeSelector
	tolerations     []corev1.Toleration
}

// Admitted keeps of a pod that admission has returned what its place and its quota depend on.
func Admitted(pod *corev1.Pod) Successor {
	return Successor{
		IsAdmitted: true, MovesInWindow: pod.Labels[LabelMoveInWindow] == "true", requests: Requests(pod), usage: quotaUsage(pod),
		nodeSelector: pod.Spec.NodeSelector, nodeAffinity: requiredAffinity(pod), tolerations: pod.Spec.Tolerations,
	}
}

func requiredAffinity(pod *corev1.Pod) *corev1.NodeSelector {
	if len(RequiredTerms(pod)) == 0 {
		return nil
	}
	return pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
}

// Growth returns how much more than the old pod the successor requests. It is empty if that is nothing.
func (s Successor) Growth(old *corev1.Pod) corev1.ResourceList {
	if !s.IsAdmitted {
		return nil
	}
	return surplus(s.requests, Requests(old))
}

func surplus(amounts, before corev1.ResourceList) corev1.ResourceList {
	growth := corev1.ResourceList{}
	for name, after := range amounts {
		more := after.DeepCopy()
		more.Sub(before[name])
		if more.Sign() > 0 {
			growth[name] = more
		}
	}
	return growth
}

// DescribeGrowth returns the requests that have grown, such as "cpu=4 instead of 100m", or "".
func (s Successor) DescribeGrowth(old *corev1.Pod) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(s.Growth(old))) {
		after, before := s.requests[name], Requests(old)[name]
		parts = append(parts, fmt.Sprintf("%s=%s instead of %s", name, &after, &before))
	}
	return strings.Join(parts, " and ")
}

// InPlaceOf returns the old pod with all that its successor demands beyond it. That is the old pod itself if the successor demands nothing more.
// A smaller demand does not count, because the real successor need not get what the dry run got.
func (s Successor) InPlaceOf(old *corev1.Pod) *corev1.Pod {
	if !s.IsAdmitted {
		return old
	}
	growth := s.Growth(old)
	selector := labels.Merge(old.Spec.NodeSelector, s.nodeSelector)
	hasOtherAffinity := s.nodeAffinity != nil && !equality.Semantic.DeepEqual(s.nodeAffinity, requiredAffinity(old))
	if len(growth) == 0 && maps.Equal(selector, old.Spec.NodeSelector) && !hasOtherAffinity {
		return old
	}
	pod := old.DeepCopy()
	AddResources(growth, old.Spec.Overhead)
	pod.Spec.Overhead, pod.Spec.NodeSelector = growth, selector // the overhead counts on top of all containers
	pod.Spec.Tolerations = s.tolerations
	if hasOtherAffinity {
		if pod.Spec.Affinity == nil {
			pod.Spec.Affinity = &corev1.Affinity{}
		}
		pod.Spec.Affinity.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: s.nodeAffinity}
	}
	return pod
}

// quotaUsage returns what the successor counts in a quota. Without a dry run, that is what the old pod counts.
func (s Successor) quotaUsage(old *corev1.Pod) corev1.ResourceList {
	if s.IsAdmitted {
		return s.usage
	}
	usage := quotaUsage(old)
	if s.Excess != nil {
		maps.Copy(usage, s.Excess.Requested)
	}
	return usage
}

// DescribeRequests returns the requests of a pod, such as "cpu=4 and memory=1Gi".
func DescribeRequests(pod *corev1.Pod) string {
	var parts []string
	for name, amount := range Requests(pod) {
		parts = append(parts, fmt.Sprintf("%s=%s", name, &amount))
	}
	slices.Sort(parts)
	return cmp.Or(strings.Join(parts, " and "), "nothing")
}

// WithoutGuess returns what is known of the successor without its dry run.
func (s Successor) WithoutGuess() Successor {
	return Successor{NewRevision: s.NewRevision}
}
