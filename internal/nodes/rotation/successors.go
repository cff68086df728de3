package rotation

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// A successor can be larger than its pod, for example because of a vertical autoscaler or a LimitRange. So room is reserved and searched for the pods
// as admission would return them (N-321).

// triesSuccessors is false without the right, and in a forecast.
func (s *Snapshot) triesSuccessors() bool {
	return len(s.HandOverNamespaces) > 0 && s.Reads.Foreseen == nil
}

// SuccessorOf returns what a dry run shows of the pod that would take the place of this one.
func (s *Snapshot) SuccessorOf(pod *corev1.Pod) pods.Successor {
	if !s.triesSuccessors() || !s.MayHandOverIn(pod.Namespace) || !workload.AsksForSuccessor(pod) {
		return pods.Successor{}
	}
	key := SuccessorOf{Namespace: pod.Namespace, Pod: pod.Name}
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner.Kind == "ReplicaSet" { // its pods are all alike
		key.Pod, key.ReplicaSet = "", owner.Name
	}
	return s.Reads.Successors.Get(key, s.needs)
}

// arrivingFrom returns the pods of a node, each with what its successor demands. Do not change the result.
func (s *Snapshot) arrivingFrom(node string) []*corev1.Pod {
	if !s.triesSuccessors() {
		return s.PodsOn(node)
	}
	all := slices.Clone(s.PodsOn(node))
	for i, pod := range all {
		all[i] = s.SuccessorOf(pod).InPlaceOf(pod)
	}
	return all
}

// grownFor returns the size of a node after its pods have grown. Otherwise no placeholder would ask for a larger node than the old one (N-42).
func (s *Snapshot) grownFor(node string, size corev1.ResourceList) corev1.ResourceList {
	if !s.triesSuccessors() {
		return size
	}
	grown := size.DeepCopy()
	for _, pod := range s.PodsOn(node) {
		growth := s.SuccessorOf(pod).Growth(pod)
		maps.DeleteFunc(growth, func(name corev1.ResourceName, _ resource.Quantity) bool { return !hasResource(size, name) })
		pods.AddResources(grown, growth)
	}
	return grown
}

func hasResource(all corev1.ResourceList, name corev1.ResourceName) bool {
	_, has := all[name]
	return has
}

// whyTooLarge says why the NodePool can launch no node for the successor of a pod, or returns "". It knows only the sizes of the nodes that exist.
func (s *Snapshot) whyTooLarge(pod *corev1.Pod) string {
	next := s.SuccessorOf(pod)
	growth, requests := next.Growth(pod), corev1.ResourceList(nil)
	if len(growth) > 0 {
		requests = pods.Requests(next.InPlaceOf(pod))
	}
	for _, name := range slices.Sorted(maps.Keys(growth)) {
		want, largest := requests[name], s.largestNode(name)
		limit, isLimited := s.NodePool.Limits[name]
		switch {
		case isLimited && want.Cmp(limit) > 0:
			return fmt.Sprintf("its successor requests %s, and spec.limits of NodePool %s allows %s", next.DescribeGrowth(pod), s.NodePool.Name, &limit)
		case want.Cmp(largest) > 0 && s.hasEveryInstanceType():
			return fmt.Sprintf("its successor requests %s, and the largest instance type of NodePool %s has %s", next.DescribeGrowth(pod), s.NodePool.Name, &largest)
		}
	}
	return ""
}

// largestNode returns the most that a node of the pool has of a resource.
func (s *Snapshot) largestNode(name corev1.ResourceName) (largest resource.Quantity) {
	for i := range s.NodeClaims {
		amount := s.NodeClaims[i].Allocatable[name]
		if amount.Cmp(largest) > 0 {
			largest = amount
		}
	}
	return largest
}

// hasEveryInstanceType reports whether the NodePool lists its instance types, and has a node of each.
func (s *Snapshot) hasEveryInstanceType() bool {
	unseen, isListed := placeholder.ListedValues(s.NodePool.Requirements, corev1.LabelInstanceTypeStable)
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		unseen = slices.DeleteFunc(unseen, func(name string) bool {
			return len(c.Allocatable) > 0 && name == c.Labels[corev1.LabelInstanceTypeStable]
		})
	}
	return isListed && len(unseen) == 0
}

// LargeSuccessorFinding returns advice about the first successor on the node of c that needs a larger node than the pool has now.
func (s *Snapshot) LargeSuccessorFinding(c *NodeClaim) Reason {
	if !s.triesSuccessors() {
		return Reason{}
	}
	for _, pod := range s.PodsOn(c.NodeName) {
		next := s.SuccessorOf(pod)
		for _, name := range slices.Sorted(maps.Keys(next.Growth(pod))) {
			want, largest := pods.Requests(next.InPlaceOf(pod))[name], s.largestNode(name)
			if want.Cmp(largest) <= 0 || s.StrandedOn(c).Has(pod) {
				continue
			}
			w, _ := pods.WorkloadOf(pod)
			return warning(reason.SuccessorIsLarger, "check that the NodePool can launch such a node, or NodeClaim "+c.Name+" is not replaced",
				"the next pod of %s requests %s, and the largest node of the pool has %s", w, next.DescribeGrowth(pod), &largest)
		}
	}
	return Reason{}
}

// describeGrownSuccessor returns, as the beginning of a sentence, what the successor requests whose placeholder has no node. It is "" if that has not grown.
func (r *Underway) describeGrownSuccessor() string {
	if r.Placeholder == nil || r.Placeholder.NodeName != "" || !r.Pool.triesSuccessors() {
		return ""
	}
	for _, pod := range r.Pool.PodsOn(r.node) {
		isItsPod := r.Placeholder.StandsFor == "" || r.Placeholder.StandsFor == pods.KeyOf(pod).String()
		growth := r.Pool.SuccessorOf(pod).DescribeGrowth(pod)
		if isItsPod && growth != "" {
			return fmt.Sprintf("the successor of pod %s requests %s, and ", pods.KeyOf(pod), growth)
		}
	}
	return ""
}
