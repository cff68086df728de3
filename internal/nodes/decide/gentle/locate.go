package gentle

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// The API server waits for only five seconds, and takes a late answer for consent. So the webhook first finds out, without any dry run, whether an
// eviction may get a 429 at all (N-330).

// IsOfInterest reports whether the eviction of a pod can wait or get a warning, as far as the pod shows.
func IsOfInterest(pod *corev1.Pod) bool {
	isOnNode := pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil
	return isOnNode && (pods.IsReady(pod) || pods.CanEnd(pod) || workload.HasParent(pod) || pods.MovesInWindow(pod))
}

// Location is an eviction on a drained node, with what the webhook has read in time.
type Location struct {
	Question

	Budgets       []pods.Budget // that select the pod or its neighbours
	IsOwnerUnread bool          // it counts as one with a single replica
	IsOwnPod      bool          // of the controller, on a node that no NodePool owns
}

// Role says for whose sake an eviction waits while its node has no Decision.
type Role int

const (
	// Neighbour waits, because the Decision may keep it for another pod (N-338), or for its turn.
	Neighbour Role = iota
	// OnlyReplica waits, because it may get its successor first.
	OnlyReplica
	// Bystander is a Neighbour in a NodePool where few pods are handed over. It waits only beside an OnlyReplica.
	Bystander
)

// Wait says how an eviction waits for a Decision.
type Wait struct {
	Role Role
	// Until is the limit that the Decision would give it, too. So a slow Decision lets no pod leave before its neighbours.
	Until time.Time
}

// Locate returns how the eviction waits for a Decision, and whether it needs one.
func Locate(l Location, now time.Time) (w Wait, needsDecision bool) {
	l.IsAsked = true
	// The cache may not show yet why the node goes, so each running Job gets a decision.
	if !jobs.AwaitedUntil(l.Pod, l.Node.jobs.Limit, now).IsZero() {
		return Wait{Neighbour, times.LaterOf(l.endOfDelay(now).at, l.endOfWaitForJob(now))}, true
	}
	isHandedOver := pods.IsHandedOver(l.Pod)
	isSingle := isHandedOver || l.IsOwnerUnread || workload.IsOnlyPodOf(l.Pod, l.Owner)
	if isSingle && l.allowsHandOver(now) {
		w = Wait{OnlyReplica, l.endOfDelay(now).at}
		return w, isHandedOver || w.Until.After(now) // the decision also announces a late successor
	}
	// A replica that may take turns has no budget, so this changes nothing for it.
	l.PodsOfBudget = podsOfBudget(l.Pod, l.Neighbours, l.Budgets)
	w = Wait{Neighbour, l.endOfDelay(now).at}
	mayTakeTurns := l.mayTakeTurns() || (l.IsOwnerUnread && l.whyNoTurns() == "")
	switch {
	case !pods.IsReady(l.Pod) || !w.Until.After(now) || l.Node.hasNoSurge:
		return Wait{Until: now}, l.IsOwnPod // its budget may stop the drain (N-374)
	case l.Node.isExempt && !mayTakeTurns:
		w.Role = Bystander
	}
	return w, true
}

// NeedsOwner reports whether the answer of Locate depends on the owner of the pod.
func (l Location) NeedsOwner() bool { return hasSizeInOwner(l.Pod) }

// NeedsNeighbours reports whether the other pods of the node and their budgets could make the answer of Locate earlier.
func (l Location) NeedsNeighbours(now time.Time) bool {
	w, _ := Locate(l, now)
	if !w.Until.After(now) {
		return false
	}
	return l.Node.DependOnNeighbours() || (w.Role != OnlyReplica && l.Node.hasDeadline())
}
