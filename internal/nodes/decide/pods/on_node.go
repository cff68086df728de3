package pods

import (
	"cmp"
	"hash/maphash"
	"iter"
	"math"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// OnNode holds the pods of one node, and what follows from them at any time. It never changes.
type OnNode struct {
	Pods    []*corev1.Pod
	Budgets []Budget // that select one of the pods

	// Unguarded are the ready pods that leave in a drain, and whose workload no budget protects.
	Unguarded []*corev1.Pod
	// Siblings has an entry for each unguarded pod. A forecast asks for it millions of times, and a pod is slow to look into.
	Siblings []Siblings
	// HasLaterMember says that IsLaterMember holds for one of the pods.
	HasLaterMember bool
	// HasClaims says the same of HasClaim.
	HasClaims bool

	doubtful     []*corev1.Pod // see MayBlock
	longestGrace time.Duration
	evictions    []eviction // sorted
	owners       []ownedPod // one for each owner; sorted
}

// ownedPod is a pod that stands for its owner on a node. It is unguarded if one of the owner's is.
type ownedPod struct {
	hash      uint64
	pod       *corev1.Pod
	unguarded bool
}

// eviction says how many pods of a budget a drain has to evict.
type eviction struct {
	hash   uint64 // of the name, which is slow to compare
	budget int    // position in Budgets
	pods   int
}

var hashSeed = maphash.MakeSeed()

// NewOnNode keeps those of the budgets that select one of the pods.
func NewOnNode(onNode []*corev1.Pod, budgets []Budget) *OnNode {
	n := &OnNode{Pods: onNode, HasLaterMember: slices.ContainsFunc(onNode, IsLaterMember), HasClaims: slices.ContainsFunc(onNode, HasClaim)}
	n.owners = make([]ownedPod, 0, len(onNode))
	selecting, closed := make([]int, len(onNode)), make([]bool, len(onNode))
	for _, b := range budgets {
		selects, e := false, eviction{hash: maphash.Comparable(hashSeed, b.key()), budget: len(n.Budgets)}
		for i, pod := range onNode {
			if !b.Selects(pod) {
				continue
			}
			selects, selecting[i], closed[i] = true, selecting[i]+1, closed[i] || b.blocksEviction(pod)
			if IsEvicted(pod) && pod.DeletionTimestamp == nil {
				e.pods++
			}
		}
		if selects {
			n.Budgets = append(n.Budgets, b)
		}
		if e.pods > 0 {
			n.evictions = append(n.evictions, e)
		}
	}
	slices.SortFunc(n.evictions, func(a, b eviction) int { return cmp.Compare(a.hash, b.hash) })
	for i, pod := range onNode {
		if owner := OwnerOf(pod); owner != "" && OccupiesNode(pod) {
			owned := ownedPod{maphash.Comparable(hashSeed, [2]string{pod.Namespace, owner}), pod, IsReady(pod) && !CanEnd(pod) && (selecting[i] == 0 || !IsEvicted(pod))}
			if n.addOwner(owned); owned.unguarded {
				n.Unguarded, n.Siblings = append(n.Unguarded, pod), append(n.Siblings, SiblingsOf(pod))
			}
		}
		if closed[i] || selecting[i] > 1 || pod.Annotations[doNotDisrupt] != "" || pod.DeletionTimestamp != nil || OwnerOf(pod) == "" {
			n.doubtful = append(n.doubtful, pod)
		}
		if own := pod.Spec.TerminationGracePeriodSeconds; own != nil && selecting[i] > 0 {
			n.longestGrace = max(n.longestGrace, time.Duration(min(*own, math.MaxInt32))*time.Second)
		}
	}
	return n
}

func (n *OnNode) addOwner(p ownedPod) {
	i, known := slices.BinarySearchFunc(n.owners, p.hash, func(o ownedPod, hash uint64) int { return cmp.Compare(o.hash, hash) })
	if !known {
		n.owners = slices.Insert(n.owners, i, p)
	} else if !n.owners[i].unguarded {
		n.owners[i] = p
	}
}

// SharedUnguarded returns the first by name of the unguarded pods whose owner also has a pod on the other node, or nil.
func (n *OnNode) SharedUnguarded(other *OnNode) (first *corev1.Pod) {
	rest := other.owners
	for _, own := range n.owners {
		for len(rest) > 0 && rest[0].hash < own.hash {
			rest = rest[1:]
		}
		if own.unguarded && len(rest) > 0 && rest[0].hash == own.hash && (first == nil || own.pod.Name < first.Name) {
			first = own.pod
		}
	}
	return first
}

func (b *Budget) key() types.NamespacedName {
	return types.NamespacedName{Namespace: b.Namespace, Name: b.Name}
}

// MayBlock leaves out the pods about which EvictionBlockers and BypassedBudgets have nothing to say at any time, unless they have no owner. A
// forecast asks this thousands of times.
func (n *OnNode) MayBlock(graceOfNode *time.Duration) []*corev1.Pod {
	if graceOfNode != nil && n.longestGrace >= *graceOfNode {
		return n.Pods
	}
	return n.doubtful
}

// SharedEvictions yields the budgets of which both nodes have pods to evict: the position in Budgets, and how many pods the other node has.
func (n *OnNode) SharedEvictions(other *OnNode) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		rest := other.evictions
		for _, own := range n.evictions {
			for len(rest) > 0 && rest[0].hash < own.hash {
				rest = rest[1:]
			}
			for _, theirs := range rest {
				if theirs.hash != own.hash {
					break
				}
				if n.Budgets[own.budget].key() == other.Budgets[theirs.budget].key() && !yield(own.budget, theirs.pods) {
					return
				}
			}
		}
	}
}

// Without returns the node without some of its pods.
func (n *OnNode) Without(leaves func(*corev1.Pod) bool) *OnNode {
	if !slices.ContainsFunc(n.Pods, leaves) {
		return n
	}
	return NewOnNode(slices.DeleteFunc(slices.Clone(n.Pods), leaves), n.Budgets)
}

// With returns the node with the pods of another one.
func (n *OnNode) With(other *OnNode) *OnNode {
	if len(n.Pods) == 0 {
		return other
	}
	if len(other.Pods) == 0 {
		return n
	}
	budgets := slices.Clone(n.Budgets)
	for _, b := range other.Budgets {
		if i := slices.IndexFunc(budgets, func(own Budget) bool { return own.key() == b.key() }); i >= 0 {
			// Both can be parts of one node, and then list the same pods. A forecast joins them again and again.
			budgets[i].Pods = slices.Compact(slices.Sorted(slices.Values(slices.Concat(budgets[i].Pods, b.Pods))))
		} else {
			budgets = append(budgets, b)
		}
	}
	return NewOnNode(slices.Concat(n.Pods, other.Pods), budgets)
}

// OwnerOf returns the UID of the controller of a pod, or "". Each workload of a virtual cluster has a value of its own.
func OwnerOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	switch {
	case owner == nil:
		return ""
	case owner.UID == "": // a file may leave it out
		return owner.Kind + "/" + owner.Name + virtualSuffix(pod, owner)
	}
	return string(owner.UID) + virtualSuffix(pod, owner)
}

// Siblings names the pods of one owner. They all have this value of the label, unless that is "".
type Siblings struct{ Namespace, Owner, Label, Value string }

// SiblingsOf returns the name of all pods that have the owner of this one.
func SiblingsOf(pod *corev1.Pod) Siblings {
	label, value := RevisionOf(pod)
	return Siblings{pod.Namespace, OwnerOf(pod), label, value}
}

// revisionLabels have the same value on the pods of one owner.
var revisionLabels = []string{appsv1.DefaultDeploymentUniqueLabelKey, appsv1.ControllerRevisionHashLabelKey, LabelRolloutHash}

// RevisionOf returns a label that all pods of the same owner have, if there is one. It only makes a list shorter.
func RevisionOf(pod *corev1.Pod) (label, value string) {
	for _, label := range revisionLabels {
		if value := pod.Labels[label]; value != "" {
			return label, value
		}
	}
	return "", ""
}
