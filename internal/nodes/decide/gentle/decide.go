package gentle

import (
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/podwrite"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Decision is about the evictions on one node.
type Decision struct {
	Replies  []Reply          // an eviction without one goes on
	Writes   []podwrite.Write // they do not depend on each other
	Warnings []Warning
	// EndedWaits says why evictions of Jobs go on before their limit.
	EndedWaits []Warning

	// Departures has the pods whose sleeping successors have to be evicted now.
	Departures []Departure
	// Leaving has the pods whose successors the scheduler can forget. They have to be followed until they are gone.
	Leaving []Departure
	// BeforeTheirRound has the pods that tasuki evicts itself, because a delay keeps their drainer from asking. They get no traffic, or need the window.
	BeforeTheirRound []*corev1.Pod

	// NeedsTickets is set if the replies depend on Evictions.Tickets, and those are not read.
	NeedsTickets bool
	// NewTickets has to be stored before an eviction goes on. It is nil if the tickets have not changed.
	NewTickets Tickets

	hasBegunToMove bool // a rotation of the node
}

// Decide answers evictions on a node. The controller runs in ownNamespace.
func Decide(in Input, asked Evictions, ownNamespace string, now time.Time) Decision {
	d := decideMoves(in, asked, ownNamespace, now)
	if in.Node.IsKeptForWindow {
		d.Warnings = warnings(in.Node, in.pods(), asked, d.Replies, isHeldIn(in, now))
	}
	return d
}

func decideMoves(in Input, asked Evictions, ownNamespace string, now time.Time) Decision {
	ofRotation := in.stateOfRotation()
	d := Decision{hasBegunToMove: ofRotation >= record.HandingOver}
	if !in.Node.IsDrained {
		return d
	}
	n := newDrainedNode(in, asked, ownNamespace, now)
	n.awaitsNewNode = ofRotation == record.Preparing && in.Node.IsCordonedForSurge
	// A dry run can be slow, so none is made before it is known that the evictions may wait at all.
	if in.Owner != nil || (!isOrdinary(in, now) && !in.Cluster.Lacks()) {
		d.Replies, d.NewTickets = n.replies()
	}
	d.EndedWaits = n.endedWaits(d.Replies)
	d.NeedsTickets = len(*n.unreadTickets) > 0
	if in.Owner == nil {
		d.Writes = n.releaseOwnPods(in.Cluster, d.Replies)
	}
	if d.hasBegunToMove && ofRotation.HasAttempt() { // the attempt writes, and the evictions only wait for it (N-332)
		d.Replies = slices.DeleteFunc(d.Replies, func(r Reply) bool { return n.attemptCutsGrace(r.Pod) })
		return d
	}
	d.Departures = lateDepartures(d.Replies, now)
	d.BeforeTheirRound = append(n.cutOffBehindDelays(d.Replies), n.heldBehindJobs(d.Replies, isHeldIn(in, now))...)
	d.Leaving = askedDepartures(in, asked, now)
	for _, r := range d.Replies {
		// The mark of N-333 has the first limit, and Karpenter would not ask before that.
		outlastsDelay := r.State == Late && n.terms.hasLateNotice && pods.HasTimedMark(r.Pod)
		switch {
		case r.State == Begins:
			d.Writes = append(d.Writes, n.handOver(r, in.Node))
		case r.State == Moved, outlastsDelay:
			eviction := podwrite.To(r.Pod, podwrite.Evict)
			eviction.GraceSeconds = n.question(r.Pod).graceOfEviction()
			d.Writes = append(d.Writes, eviction)
		case r.GivesBack():
			d.Writes = append(d.Writes, giveUp(in.Cluster.MoveOf(r.Pod, now))...)
		}
	}
	return d
}

func newDrainedNode(in Input, asked Evictions, ownNamespace string, now time.Time) drainedNode {
	n := drainedNode{terms: PresentTerms(in), asked: asked, unreadTickets: &known.Needs{}, now: now, hosts: hostsIn{in, now}, ownNamespace: ownNamespace}
	n.drain, n.cluster = drainOf(in, n.terms)
	n.cutOff = cutOffPods(in, now)
	if in.Owner == nil {
		n.waiting = waitersFor(in, now)
		n.crowded = crowdedNamespaces(in, now)
	} else if len(n.askedJobs()) > 0 {
		n.waitingForJobs = in.Owner.Rules.Waiters(now)
	}
	return n
}

func (n drainedNode) handOver(r Reply, node view.Node) podwrite.Write {
	began := beginOfMove(r.Pod, n.now)
	w := podwrite.BeginMove(r.Pod, n.cluster.Workload(pods.ParentOf(r.Pod), false).UID, began)
	w.IsFirst = began.Equal(n.now.Truncate(time.Second))
	if node.IsRemovedByKarpenter {
		maps.Copy(w.Set, timedMark(r.Pod, r.Until))
	}
	if grace := n.question(r.Pod).graceOfEviction(); grace > 0 {
		w.Set[record.AnnotationEvictionGrace] = strconv.FormatInt(grace, 10)
	}
	w.Deadline = r.Until
	return w
}

// timedMark returns the annotations of N-333. An earlier value protects nothing, or the pod would not be handed over.
func timedMark(pod *corev1.Pod, end time.Time) map[string]string {
	mark := pods.TimedMark(pod, end)
	if mark == "" {
		return nil
	}
	set := map[string]string{record.AnnotationDoNotDisrupt: mark}
	if former, hasFormer := pod.Annotations[record.AnnotationDoNotDisrupt]; hasFormer {
		set[record.AnnotationFormerMark] = former
	}
	return set
}

// giveUp returns the write that gives a pod back, and keeps the next eviction from handing it over again (N-376).
func giveUp(m workload.Move) []podwrite.Write {
	if m.End() != workload.GiveBack {
		return nil
	}
	w := podwrite.UndoMove(m)
	set := map[string]string{record.AnnotationGivenUpAt: times.FormatTime(m.Now)}
	maps.Copy(set, w.Set)
	w.Set = set
	return []podwrite.Write{w}
}

// attemptCutsGrace reports whether a rotation would give the pod less time to stop than the caller does. It knows only what the pod says.
func (n drainedNode) attemptCutsGrace(pod *corev1.Pod) bool {
	return pods.EvictionGraceOf(pod) == 0 && n.question(pod).timeToStop() > workload.PodFrom(pod).Grace
}
