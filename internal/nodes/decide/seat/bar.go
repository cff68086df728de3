package seat

import (
	"slices"
	"time"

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
	Groups    []*Waiting
	Revisions []Revision
	Releases  []*Release

	// hasUnknownPods is set if pods wait that are in none of the groups.
	hasUnknownPods bool
	// barrable has the needs of the revisions that a bar may name.
	barrable map[revisionName]needs

	// SeatedNodes have a seat, so they may have a bar.
	SeatedNodes sets.Set[string]
	// LowestPriority is that of any pod in the cluster.
	LowestPriority int32
}

// barredPods returns the terms of the bar: first for the pods that wait, and then for those that may come.
func barredPods(site Site, restarts []Restart, queue Queue, now time.Time) (terms []corev1.PodAffinityTerm) {
	// Any term could select a pod that is not known, and that pod may get no other node.
	if queue.hasUnknownPods {
		return nil
	}
	var suited, barred []*Waiting
	for _, w := range queue.Groups {
		if !site.suitsNewNode(w) {
			continue
		}
		suited = append(suited, w)
		returns := slices.ContainsFunc(restarts, func(r Restart) bool { return r.selects(w.identity) })
		hasWaitedInVain := now.Sub(w.since) >= longestLaunch
		if w.namesTemplate && !returns && !hasWaitedInVain && canDoWithout(site, w.needs, queue) {
			barred = append(barred, w)
		}
	}
	if !site.canLaunch(requestsOf(suited)) {
		return nil
	}
	// Only the bar would make Karpenter launch a node for these pods.
	if site.hasRoomBeside(restarts, requestsOf(barred)) {
		barred = nil
	}
	var mustPass []identity
	for _, r := range restarts {
		mustPass = append(mustPass, identityOf(r.Pod))
	}
	for _, w := range queue.Groups {
		if !slices.Contains(barred, w) {
			mustPass = append(mustPass, w.identity)
		}
	}
	revisions := barredRevisions(site, restarts, queue, mustPass)
	for _, w := range barred {
		if !revisions.Has(w.revision()) {
			terms = append(terms, onSameNode(w.namespace, &metav1.LabelSelector{MatchLabels: w.labels}))
		}
	}
	terms = slices.Concat(terms, termsFor(revisions), termsForReleases(site, queue, revisions, mustPass))
	return terms[:min(len(terms), mostTerms)]
}

func requestsOf(groups []*Waiting) corev1.ResourceList {
	requests := corev1.ResourceList{}
	for _, w := range groups {
		for name, each := range w.requests {
			sum := each.DeepCopy()
			sum.Mul(int64(w.count))
			pods.AddResources(requests, corev1.ResourceList{name: sum})
		}
	}
	return requests
}

// canDoWithout reports whether a bar on the node does no harm to pods with these needs. All of this has to hold:
//   - They can preempt nobody. Otherwise they would take the room of another pod instead.
//   - Karpenter can give them any new node.
//   - The scheduler tries them again when the bar has gone. Before Kubernetes 1.36, the deletion of a pod wakes only those that some node has
//     refused for its room. Karpenter would see that the pod fits and launch nothing, so the pod would wait for five minutes.
//     A launch that is under way does not count, because it can fail.
func canDoWithout(site Site, n needs, queue Queue) bool {
	if n.isTied || n.priority > queue.LowestPriority {
		return false
	}
	suits := n.suits()
	return suits(nodeOf(site.Claim)) && site.hasOpenNode(suits, queue)
}
