package seat

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// This file reduces a pod to the facts on which a bar depends.

// mostFactBytes limits what is kept of one workload, in the encoding of the API server. Usual workloads have a few hundred bytes.
const mostFactBytes = 4 << 10

// identity is what a term of a seat or a bar can select.
type identity struct {
	parent    pods.Workload
	namespace string
	labels    labels.Set
}

func identityOf(pod *corev1.Pod) identity {
	return identity{parent: pods.ParentOf(pod), namespace: pod.Namespace, labels: pod.Labels}
}

// needs is what a pod asks of the scheduler, apart from its requests.
type needs struct {
	priority int32

	// isTied is set if a volume, a device, a host port or another pod decides where the pod can run, or if Karpenter launches no node for it.
	isTied bool

	// nodeRules has only the node selector, the required node affinity and the tolerations.
	nodeRules *corev1.PodSpec
}

func needsOf(pod *corev1.Pod) needs {
	rules := &corev1.PodSpec{NodeSelector: pod.Spec.NodeSelector, Tolerations: pod.Spec.Tolerations}
	if terms := pods.RequiredTerms(pod); len(terms) > 0 {
		required := &corev1.NodeSelector{NodeSelectorTerms: terms}
		rules.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
	}
	return needs{priority: priorityOf(pod), isTied: !fitsAnywhere(pod) || !onlyNeedsRoom(pod) || avoidsNodePools(pod), nodeRules: rules.DeepCopy()}
}

// suits returns a function that reports whether the labels and taints of a node allow the pod.
func (n needs) suits() func(*corev1.Node) bool {
	return pods.SuitsAny([]*corev1.Pod{{Spec: *n.nodeRules}}, nil)
}

func priorityOf(pod *corev1.Pod) int32 { return *cmp.Or(pod.Spec.Priority, new(int32)) }

// fitsAnywhere reports whether no volume, device or other pod ties the pod to some nodes. Karpenter ignores the host of a local volume.
func fitsAnywhere(pod *corev1.Pod) bool {
	a := cmp.Or(pod.Spec.Affinity, &corev1.Affinity{})
	needsNeighbour := a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
	return pods.CanJudge(pod) && len(pods.ClaimsOf(pod)) == 0 && !needsNeighbour
}

// avoidsNodePools reports whether the pod prefers nodes without a NodePool. Karpenter ignores such a pod, although it could run on its nodes.
func avoidsNodePools(pod *corev1.Pod) bool {
	affinity := cmp.Or(cmp.Or(pod.Spec.Affinity, &corev1.Affinity{}).NodeAffinity, &corev1.NodeAffinity{})
	isAway := func(r corev1.NodeSelectorRequirement) bool {
		return r.Key == karpv1.NodePoolLabelKey && r.Operator == corev1.NodeSelectorOpDoesNotExist
	}
	return slices.ContainsFunc(affinity.PreferredDuringSchedulingIgnoredDuringExecution, func(term corev1.PreferredSchedulingTerm) bool {
		return slices.ContainsFunc(term.Preference.MatchExpressions, isAway)
	})
}

// onlyNeedsRoom reports whether a node that suits the pod can refuse it for nothing but its requests.
func onlyNeedsRoom(pod *corev1.Pod) bool {
	a := cmp.Or(pod.Spec.Affinity, &corev1.Affinity{})
	avoidsPods := a.PodAntiAffinity != nil && len(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
	spreads := slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
		return c.WhenUnsatisfiable == corev1.DoNotSchedule
	})
	return !avoidsPods && !spreads && !pods.UsesHostPort(pod)
}
