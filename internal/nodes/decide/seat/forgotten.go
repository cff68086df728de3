package seat

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
)

// A bar judges a Deployment by the pods that it has, and a release can bring one with other rules. If nothing but the bar has refused that pod,
// the schedulers of Kubernetes 1.32 to 1.35 forget it for five minutes. This file finds such pods (N-426).

// timeToWake is how long after the end of a bar the scheduler has bound a pod that it tries again, or has said that it cannot.
const timeToWake = 3 * time.Second

// GoneBar is a bar that has been deleted.
type GoneBar struct {
	At time.Time

	bar         *corev1.Pod
	seatedNodes sets.Set[string] // these may have refused a pod for a bar, too, and not for its room
}

// GoneBar remembers the moment in which a bar goes.
func (l *Ledger) GoneBar(bar *corev1.Pod, now time.Time) GoneBar {
	return GoneBar{At: now, bar: bar, seatedNodes: l.seatedNodes().Insert(bar.Spec.NodeName)}
}

// IsDue reports whether a pod that still waits may have been forgotten.
func (g GoneBar) IsDue(now time.Time) bool { return now.Sub(g.At) >= timeToWake }

// Forgotten returns the waiting pods of Deployments that the bar has refused, and that nothing wakes. The node may have a new bar among its seats.
func (g GoneBar) Forgotten(seats []*corev1.Pod, site Site, queue Queue) []Waiting {
	queue.SeatedNodes = g.seatedNodes
	return slices.DeleteFunc(slices.Clone(queue.Groups), func(w Waiting) bool {
		isStillBarred := slices.ContainsFunc(seats, func(bar *corev1.Pod) bool { return refuses(bar, w.Pod) })
		return !isOfDeployment(w.Pod) || !refuses(g.bar, w.Pod) || isStillBarred || isTriedAgain(site, w.Pod, queue)
	})
}

// IsBar reports whether a pod of this package is a bar.
func IsBar(pod *corev1.Pod) bool {
	return pod.Spec.Affinity != nil && pod.Spec.Affinity.PodAntiAffinity != nil
}

func refuses(bar, pod *corev1.Pod) bool {
	selectsPod := func(term corev1.PodAffinityTerm) bool { return selects(term, pod) }
	return IsBar(bar) && slices.ContainsFunc(bar.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, selectsPod)
}

func selects(term corev1.PodAffinityTerm, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	return err == nil && slices.Contains(term.Namespaces, pod.Namespace) && selector.Matches(labels.Set(pod.Labels))
}
