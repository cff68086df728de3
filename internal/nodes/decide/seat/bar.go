package seat

import (
	"cmp"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// This file says which pods a bar keeps off a node (N-422). Each of them fits on another node, or Karpenter launches one for it.

// longestLaunch is how long a pod may have waited. After that, it seems to get no node, and may take any room.
const longestLaunch = 3 * time.Minute

// mostTerms limits the work of the scheduler, which compares each new pod with each term.
const mostTerms = 100

// Queue describes the pods of the cluster that could take the room of a restarted pod.
type Queue struct {
	Groups   []Waiting
	Regulars []Regular
	Releases []*Release

	// SeatedNodes have a seat, so they may have a bar.
	SeatedNodes sets.Set[string]
	// LowestPriority is that of any pod in the cluster, but at most 0.
	LowestPriority int32
}

// Waiting stands for equal pods for which the scheduler has found no node.
type Waiting struct {
	Pod   *corev1.Pod // one of them, with only the labels that all have
	Count int
	Since time.Time // of the first one
}

// barredPods returns the terms of the bar: first for the pods that wait, and then for those that may come.
func barredPods(site Site, restarts []Restart, queue Queue, now time.Time) (terms []corev1.PodAffinityTerm) {
	var mustPass []*corev1.Pod
	for _, r := range restarts {
		mustPass = append(mustPass, r.Pod)
	}
	suited := slices.DeleteFunc(slices.Clone(queue.Groups), func(w Waiting) bool { return !site.suitsNewNode(w.Pod) })
	if !site.canLaunch(requestsOf(suited)) {
		return nil
	}
	barred := slices.DeleteFunc(suited, func(w Waiting) bool {
		returns := slices.ContainsFunc(restarts, func(r Restart) bool { return r.selects(w.Pod) })
		return returns || !mayBar(site, w, queue, now)
	})
	if site.hasRoomBeside(restarts, requestsOf(barred)) {
		barred = nil // only the bar would make Karpenter launch a node for them
	}
	for _, w := range queue.Groups {
		if !slices.Contains(barred, w) {
			mustPass = append(mustPass, w.Pod)
		}
	}
	j := newJudge(site, queue)
	revisions := barredRevisions(j, mustPass)
	for _, w := range barred {
		if !revisions.Has(revisionOf(w.Pod)) {
			terms = append(terms, onSameNode(w.Pod.Namespace, &metav1.LabelSelector{MatchLabels: w.Pod.Labels}))
		}
	}
	terms = slices.Concat(terms, termsFor(revisions), termsForReleases(j, revisions, mustPass))
	return terms[:min(len(terms), mostTerms)]
}

func requestsOf(groups []Waiting) corev1.ResourceList {
	requests := corev1.ResourceList{}
	for _, w := range groups {
		for name, each := range pods.Requests(w.Pod) {
			sum := each.DeepCopy()
			sum.Mul(int64(w.Count))
			pods.AddResources(requests, corev1.ResourceList{name: sum})
		}
	}
	return requests
}

// mayBar reports whether all of this holds:
//   - The labels of the pods select only pods of the same template.
//   - They can preempt nobody. Otherwise they would take the room of another pod instead.
//   - Karpenter can give them any new node, and they have not waited in vain.
//   - The scheduler tries them again when the bar has gone.
func mayBar(site Site, w Waiting, queue Queue, now time.Time) bool {
	canPreempt := priorityOf(w.Pod) > queue.LowestPriority
	getsNewNode := fitsAnywhere(w.Pod) && now.Sub(w.Since) < longestLaunch
	return namesTemplate(w.Pod) && !canPreempt && getsNewNode && isTriedAgain(site, w.Pod, queue)
}

func priorityOf(pod *corev1.Pod) int32 { return *cmp.Or(pod.Spec.Priority, new(int32)) }

func namesTemplate(pod *corev1.Pod) bool {
	_, revision := pods.RevisionOf(pod)
	return revision != "" || pod.Labels[batchv1.ControllerUidLabel] != ""
}

// fitsAnywhere reports whether no volume, device or other pod ties the pod to some nodes. Karpenter ignores the host of a local volume.
func fitsAnywhere(pod *corev1.Pod) bool {
	a := cmp.Or(pod.Spec.Affinity, &corev1.Affinity{})
	needsNeighbour := a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
	return pods.CanJudge(pod) && len(pods.ClaimsOf(pod)) == 0 && !needsNeighbour
}

// isTriedAgain reports whether the end of the bar wakes the pod. Before Kubernetes 1.36, the deletion of a pod wakes only those that some
// node has refused for its room. Karpenter would see that the pod fits and launch nothing, so the pod would wait for five minutes.
// A launch that is under way does not count, because it can fail.
func isTriedAgain(site Site, pod *corev1.Pod, queue Queue) bool {
	return onlyNeedsRoom(pod) && site.hasOpenNodeFor(pod, queue)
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
