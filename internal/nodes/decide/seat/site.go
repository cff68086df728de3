package seat

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Site is the node of a restart, and what its NodePool can do for other pods.
type Site struct {
	Node  *corev1.Node
	Claim *karpv1.NodeClaim
	Pool  *karpv1.NodePool

	IsInService bool // the node is ready, and nobody drains it

	Seats []*corev1.Pod // and bars that the node has

	// Only a bar needs these.
	PoolNodes  []corev1.Node
	PoolClaims []karpv1.NodeClaim
	Pods       []*corev1.Pod // of the node; only if NeedsPods
}

// TakesPodsBack reports whether a restarted pod should return to the node. On one that leaves or has drifted, it would only have to move again.
func (s Site) TakesPodsBack() bool {
	if s.Node == nil || s.Claim == nil || s.Pool == nil {
		return false
	}
	isLeaving := s.Node.DeletionTimestamp != nil || s.Claim.DeletionTimestamp != nil
	return s.IsInService && !isLeaving && !isTrue(s.Claim, karpv1.ConditionTypeDrifted) && !s.yieldsToKubelet()
}

// yieldsToKubelet reports whether the kubelet needs the node free of seats and bars (N-428). Under pressure, it evicts one pod in each round,
// and begins with those that have never started. Each seat would keep it from the pod that causes the pressure for another round.
// The Node shows the pressure up to ten seconds late, so the first seat that the kubelet ends counts, too.
func (s Site) yieldsToKubelet() bool {
	return slices.ContainsFunc(s.Node.Status.Conditions, IsPressure) || slices.ContainsFunc(s.Seats, isEvictedOrRefused)
}

// IsPressure reports whether a condition of a Node says that its kubelet evicts pods.
func IsPressure(c corev1.NodeCondition) bool {
	pressures := []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure}
	return c.Status == corev1.ConditionTrue && slices.Contains(pressures, c.Type)
}

// isEvictedOrRefused reports whether the kubelet has ended a seat or a bar for another reason than its own deadline.
func isEvictedOrRefused(pod *corev1.Pod) bool {
	return pods.HasFinished(pod) && pod.Status.Reason != "DeadlineExceeded"
}

// isTrue does not call StatusConditions, which writes to the NodeClaim of the cache.
func isTrue(claim *karpv1.NodeClaim, condition string) bool {
	for _, c := range claim.Status.Conditions {
		if c.Type == condition {
			return c.Status == "True"
		}
	}
	return false
}

// canLaunch reports whether the NodePool may add nodes for pods with these requests. It allows for one whole node more, which can stay half empty.
func (s Site) canLaunch(requests corev1.ResourceList) bool {
	var isReady, failsToRegister bool
	for _, c := range s.Pool.Status.Conditions {
		isReady = isReady || (c.Type == "Ready" && c.Status == "True")
		failsToRegister = failsToRegister || (c.Type == karpv1.ConditionTypeNodeRegistrationHealthy && c.Status == "False")
	}
	hasFixedSize := s.Pool.Spec.Replicas != nil
	if !isReady || failsToRegister || hasFixedSize || s.Pool.DeletionTimestamp != nil {
		return false
	}
	needed := requests.DeepCopy()
	pods.AddResources(needed, s.Claim.Status.Capacity)
	// The sum in the status of the NodePool can be five seconds old.
	for i := range s.PoolClaims {
		capacity := s.PoolClaims[i].Status.Capacity
		if len(capacity) == 0 { // Karpenter writes it only after the launch
			capacity = s.Claim.Status.Capacity
		}
		pods.AddResources(needed, capacity)
	}
	for name, limit := range s.Pool.Spec.Limits {
		// The requests do not say how many nodes they need.
		if name == "nodes" || limit.Cmp(needed[name]) < 0 {
			return false
		}
	}
	return true
}

// nodeOf returns the node as Karpenter launches it. Labels that others add later are missing, and so is the name.
func nodeOf(claim *karpv1.NodeClaim) *corev1.Node {
	node := &corev1.Node{Spec: corev1.NodeSpec{Taints: claim.Spec.Taints}}
	node.Name = "not-launched"
	node.Labels = claim.Labels
	return node
}

// suitsNewNode reports whether Karpenter could launch a node like this one for the pods.
func (s Site) suitsNewNode(w *Waiting) bool {
	for name, request := range w.requests {
		if request.Cmp(s.Claim.Status.Allocatable[name]) > 0 {
			return false
		}
	}
	return w.suits()(nodeOf(s.Claim))
}

// hasOpenNode reports whether another node of the NodePool suits a pod, and no bar can be there.
func (s Site) hasOpenNode(suits func(*corev1.Node) bool, queue Queue) bool {
	for i := range s.PoolNodes {
		n := &s.PoolNodes[i]
		if !queue.SeatedNodes.Has(n.Name) && !n.Spec.Unschedulable && n.DeletionTimestamp == nil && suits(n) {
			return true
		}
	}
	return false
}

// NeedsPods reports whether the bar depends on the pods of the node.
func (s Site) NeedsPods(queue Queue) bool {
	return s.TakesPodsBack() && slices.ContainsFunc(queue.Groups, s.suitsNewNode)
}

// hasRoomBeside reports whether the node has these resources free, and still room for the successors.
func (s Site) hasRoomBeside(restarts []Restart, requests corev1.ResourceList) bool {
	needed := requests.DeepCopy()
	for _, r := range restarts {
		pods.AddResources(needed, pods.Requests(r.Pod))
	}
	for _, pod := range s.Pods {
		isCounted := slices.ContainsFunc(restarts, func(r Restart) bool { return r.Pod.UID == pod.UID })
		if !isCounted && !pods.HasFinished(pod) {
			pods.AddResources(needed, pods.Requests(pod))
		}
	}
	for name := range requests {
		if amount := needed[name]; amount.Cmp(s.Node.Status.Allocatable[name]) > 0 {
			return false
		}
	}
	return true
}
