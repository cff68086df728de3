// Package seat lets a held pod that restarts return to its node (N-420 to N-426 in docs/nodes/design.md). Otherwise a release at the daily peak
// moves it to a node that only the peak needs, and it keeps that node until the window. A replica of a StatefulSet returns to its node, too,
// because it would otherwise take the room of a held pod.
//
// tasuki puts two kinds of pods on the node, which request nothing and never start:
//   - A seat prefers to be beside the successor. The scheduler also counts the preferences of the pods that a node has, so it draws the successor there.
//   - A bar has an anti-affinity to pods that would take the room first, and that can do without it.
//
// The law is that these make no pod wait longer than one launch, and cost no pod its life. bar.go, revisions.go and releases.go have the reasons.
package seat

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Kind says what a pod is for.
type Kind string

// The kinds.
const (
	KindSeat Kind = "seat"
	KindBar  Kind = "bar"
)

// seatWeight is small, so that the pod affinities of a workload win. The scheduler scales the weights, so it still beats an empty node.
const seatWeight = 2

// Pod is a seat or a bar.
type Pod struct {
	Kind     Kind
	Name     string // equal pods have equal names
	Affinity *corev1.Affinity

	// Priority is that of a bar. The API server accepts it only if it is the default, so the next pods of a barred revision get no higher one.
	Priority int32
}

// IsBar reports whether the pod keeps others off its node.
func (p Pod) IsBar() bool { return p.Kind == KindBar }

// Wanted returns the pods that a node should have. Its restarts must all have a selector.
func Wanted(site Site, restarts []Restart, queue Queue, now time.Time) (wanted []Pod) {
	if len(restarts) == 0 || !site.TakesPodsBack() {
		return nil
	}
	for _, r := range restarts {
		preference := corev1.WeightedPodAffinityTerm{Weight: seatWeight, PodAffinityTerm: onSameNode(r.Pod.Namespace, r.Successor)}
		affinity := &corev1.PodAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{preference}}
		wanted = append(wanted, newPod(KindSeat, string(r.Pod.UID), &corev1.Affinity{PodAffinity: affinity}))
	}
	if terms := barredPods(site, restarts, queue, now); len(terms) > 0 {
		antiAffinity := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}
		priority := max(0, queue.LowestPriority)
		bar := newPod(KindBar, fmt.Sprint(site.Node.Name, antiAffinity, priority), &corev1.Affinity{PodAntiAffinity: antiAffinity})
		bar.Priority = priority
		wanted = append(wanted, bar)
	}
	if site.Pods == nil {
		return wanted
	}
	// A pod that waits may lack only a slot.
	others := slices.DeleteFunc(slices.Clone(site.Pods), isSeatOrBar)
	return wanted[:min(len(wanted), SpareSlots(site.Node, others))]
}

func isSeatOrBar(pod *corev1.Pod) bool {
	return pod.Labels[pods.LabelPlaceholder] == pods.SeatLabelValue
}

func newPod(kind Kind, identity string, affinity *corev1.Affinity) Pod {
	return Pod{Kind: kind, Name: fmt.Sprintf("tasuki-%s-%.8x", kind, sha256.Sum256([]byte(identity))), Affinity: affinity}
}

func onSameNode(namespace string, selector *metav1.LabelSelector) corev1.PodAffinityTerm {
	return corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, Namespaces: []string{namespace}, LabelSelector: selector}
}

// Missing returns the wanted pods that do not exist.
func Missing(wanted []Pod, present []*corev1.Pod) []Pod {
	return slices.DeleteFunc(slices.Clone(wanted), func(p Pod) bool {
		return slices.ContainsFunc(present, func(pod *corev1.Pod) bool { return pod.Name == p.Name })
	})
}

// Unwanted returns the present pods that have to go. A bar that has passed its deadline is one of them, so that the next pass can write it again.
func Unwanted(wanted []Pod, present []*corev1.Pod) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(present), func(pod *corev1.Pod) bool {
		return !pods.HasFinished(pod) && slices.ContainsFunc(wanted, func(p Pod) bool { return pod.Name == p.Name })
	})
}

// CountsOnPresentBar reports whether a pod has to go although no new bar is written first. If the wanted bar did not exist, the room would be open.
func CountsOnPresentBar(wanted []Pod, present []*corev1.Pod) bool {
	return slices.ContainsFunc(wanted, Pod.IsBar) && !slices.ContainsFunc(Missing(wanted, present), Pod.IsBar) && len(Unwanted(wanted, present)) > 0
}

// freeSlots stay free for the pods that come at once. One that finds no slot would wait, or preempt another one (N-423).
const freeSlots = 5

// SpareSlots returns how many seats and bars may be added to a node with these pods.
func SpareSlots(node *corev1.Node, onNode []*corev1.Pod) int {
	spare := int(node.Status.Allocatable.Pods().Value()) - freeSlots
	for _, pod := range onNode {
		if !pods.HasFinished(pod) {
			spare--
		}
	}
	return max(0, spare)
}

// Pause returns the least time before the next write to a node that has had so many since its restarts began. Each new set of waiting workloads
// needs a new bar, and at a peak that set changes all the time.
func Pause(writes int) time.Duration {
	return min(time.Duration(writes)*25*time.Millisecond, 5*time.Second)
}
