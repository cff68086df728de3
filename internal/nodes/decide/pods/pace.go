package pods

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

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
	return IsEvicted(pod) && pod.DeletionTimestamp == nil && !BelongsToNode(pod) && !needsNeighbour(pod)
}

// needsNeighbour reports whether the pod can run only on the node of another one. Its successor would wait for the cordoned node.
func needsNeighbour(pod *corev1.Pod) bool {
	a := pod.Spec.Affinity
	return a != nil && a.PodAffinity != nil && slices.ContainsFunc(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
		func(t corev1.PodAffinityTerm) bool { return t.TopologyKey == corev1.LabelHostname })
}

// MustJoin reports whether a pod needs the node of certain pods, and the other pod is one of them.
func MustJoin(pod, other *corev1.Pod) bool {
	return needsNeighbour(pod) && matchAll(affinityOf(pod), other) != matchNo
}

// PeersToJoin selects at least the pods for which MustJoin holds. Such a pod satisfies all terms, so the first one is enough.
func PeersToJoin(pod *corev1.Pod) (peers []Peers) {
	if !needsNeighbour(pod) {
		return nil
	}
	first := affinityOf(pod)[0]
	for _, namespace := range first.searchedNamespaces() {
		peers = append(peers, Peers{namespace, first.pods})
	}
	return peers
}

// NeighboursOf returns the pods of the node that satisfy the host affinity of a pod, and their neighbours in turn. The pod can be one of them.
func (n *OnNode) NeighboursOf(pod *corev1.Pod) (found []*corev1.Pod) {
	addFor := func(of *corev1.Pod) {
		if !needsNeighbour(of) {
			return
		}
		terms := affinityOf(of)
		for _, other := range n.Pods {
			if other.DeletionTimestamp == nil && !HasFinished(other) && matchAll(terms, other) != matchNo && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	addFor(pod)
	for i := 0; i < len(found); i++ {
		addFor(found[i])
	}
	return found
}

// SharesDisk returns a function that reports whether a pod shares a volume with another pod of its node, and only one node can attach that.
func SharesDisk(onNode []*corev1.Pod, volumesFor func([]*corev1.Pod) Volumes) func(*corev1.Pod) bool {
	users := map[types.NamespacedName]int{}
	for _, pod := range onNode {
		for _, claim := range ClaimsOf(pod) {
			if !HasFinished(pod) {
				users[claim]++
			}
		}
	}
	return func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(ClaimsOf(pod), func(claim types.NamespacedName) bool {
			return users[claim] > 1 && volumesFor([]*corev1.Pod{pod})[claim].OneNode
		})
	}
}

// JobOnDiskOf returns a running pod that ends by itself, and shares such a volume with this one. It returns nil if the node has none.
func JobOnDiskOf(pod *corev1.Pod, onNode []*corev1.Pod, volumesFor func([]*corev1.Pod) Volumes) *corev1.Pod {
	for _, other := range onNode {
		if other != pod && CanEnd(other) && SharesDisk([]*corev1.Pod{pod, other}, volumesFor)(pod) {
			return other
		}
	}
	return nil
}

// IsCritical reports whether Karpenter evicts the pod only after the others have left.
func IsCritical(pod *corev1.Pod) bool {
	return slices.Contains([]string{"system-cluster-critical", "system-node-critical"}, pod.Spec.PriorityClassName)
}

// WaitsForOthers reports whether the budget of a pod may open when the other pods of its node have moved (N-284).
func (n *OnNode) WaitsForOthers(pod *corev1.Pod) bool {
	return BelongsToNode(pod) && slices.ContainsFunc(n.Pods, IsPaced)
}

// MayOutlastPace reports whether a pod is left to Karpenter's drain because it ends by itself. An attempt that fails then costs no work (N-281).
// A pod that belongs to the node may wait for it.
func (n *OnNode) MayOutlastPace(pod *corev1.Pod) bool {
	waitsForIt := func(other *corev1.Pod) bool { return BelongsToNode(other) && IsEvicted(other) }
	return CanEnd(pod) && !slices.ContainsFunc(n.Pods, waitsForIt)
}

// AddDeadlocked adds to a table of reasons the pods whose successors wait until the node is gone, if their budget keeps the node for that long.
func (n *OnNode) AddDeadlocked(why map[types.NamespacedName]string, waitsForNode func(*corev1.Pod) bool) map[types.NamespacedName]string {
	all := map[types.NamespacedName]string{}
	for _, b := range n.Budgets {
		selected := slices.DeleteFunc(slices.Clone(n.Pods), func(pod *corev1.Pod) bool { return !b.Selects(pod) || !IsEvicted(pod) || pod.DeletionTimestamp != nil })
		allowed := cmp.Or(b.Allowed, b.Expected-b.Desired) // a closed budget holds up the node by itself, until its pods are back
		for _, pod := range selected {
			if waitsForNode(pod) && len(selected) > allowed {
				all[KeyOf(pod)] = fmt.Sprintf("its spread lets a successor start only when node %s is gone, and PodDisruptionBudget %s/%s lets only %d of the %d pods leave before that",
					pod.Spec.NodeName, b.Namespace, b.Name, allowed, len(selected))
			}
		}
	}
	maps.Copy(all, why)
	return all
}
