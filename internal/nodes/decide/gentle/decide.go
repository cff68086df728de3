package gentle

import (
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Decision is about the evictions on one node.
type Decision struct {
	Replies  []Reply         // an eviction without one goes on
	Plan     []rotation.Step // its steps do not depend on each other
	Warnings []Warning

	// Departures has the pods whose sleeping successors have to be evicted now.
	Departures []Departure

	// NeedsTickets is set if the replies depend on Evictions.Tickets. Store NewTickets, unless that is nil, before an eviction goes on.
	NeedsTickets bool
	NewTickets   Tickets

	hasBegunToMove bool // a rotation of the node
}

// Decide answers evictions on a node. The controller runs in ownNamespace.
func Decide(s *rotation.Snapshot, node string, asked Evictions, ownNamespace string, now time.Time) Decision {
	d := decideMoves(s, node, asked, ownNamespace, now)
	if s.Nodes[node].IsKeptForWindow() {
		d.Warnings = warnings(s.Nodes[node], s.PodsOn(node), asked, d.Replies, isHeldIn(s, now))
	}
	return d
}

func decideMoves(s *rotation.Snapshot, node string, asked Evictions, ownNamespace string, now time.Time) Decision {
	ofRotation := s.StateOfRotation(s.ClaimOnNode(node))
	d := Decision{hasBegunToMove: ofRotation >= record.HandingOver}
	if !s.Nodes[node].IsDrained() {
		return d
	}
	n := newDrainedNode(s, node, asked, now)
	n.awaitsNewNode = ofRotation == record.Preparing && s.Nodes[node].IsCordonedForSurge()
	if s.ClaimOnNode(node) == nil {
		n.waiting = waitersFor(s, s.Nodes[node], now)
		d.Plan = n.releaseOwnPods(s, ownNamespace)
	}
	d.Replies = n.replies()
	d.NeedsTickets = n.book.isUsed
	if n.book.isChanged {
		d.NewTickets = n.book.tickets
	}
	if d.hasBegunToMove && ofRotation.HasAttempt() { // the attempt writes, and the evictions only wait for it (N-332)
		d.Replies = slices.DeleteFunc(d.Replies, func(r Reply) bool { return n.attemptCutsGrace(r.Pod) })
		return d
	}
	d.Departures = lateDepartures(d.Replies, now)
	for _, r := range d.Replies {
		// The mark of N-333 has the first limit, and Karpenter would not ask before that.
		outlastsDelay := r.State == Late && n.terms.hasLateNotice && pods.HasTimedMark(r.Pod)
		switch {
		case r.State == Begins:
			d.Plan = append(d.Plan, n.handOver(r, s.Nodes[node]))
		case r.State == Moved, outlastsDelay:
			step := rotation.PodStep(rotation.ActEvictPod, r.Pod)
			step.GraceSeconds = n.question(r.Pod).graceOfEviction()
			d.Plan = append(d.Plan, step)
		case r.State == GivenBack:
			d.Plan = append(d.Plan, giveUp(s.MoveOf(r.Pod, now))...)
		}
	}
	return d
}

func newDrainedNode(s *rotation.Snapshot, node string, asked Evictions, now time.Time) drainedNode {
	terms := TermsOf(s, node).afterNotice(s, s.ClaimOnNode(node)).inGroup(s, s.Nodes[node])
	n := drainedNode{terms: terms, asked: asked, now: now, hosts: hostsIn{s, now}}
	n.book = &ticketBook{tickets: asked.Tickets.current(now)}
	drain, around := drainOf(s, node, n.terms)
	n.drain, n.cluster = drain, s.AroundDrain(node, around)
	return n
}

func (n drainedNode) handOver(r Reply, node rotation.Node) rotation.Step {
	step := rotation.HandOverStep(r.Pod, n.cluster.Workload(pods.ParentOf(r.Pod), false).UID, beginOfMove(r.Pod, n.now))
	if node.IsRemovedByKarpenter() {
		setTimedMark(&step, r.Pod, r.Until)
	}
	if grace := n.question(r.Pod).graceOfEviction(); grace > 0 {
		step.Set[record.AnnotationEvictionGrace] = strconv.FormatInt(grace, 10)
	}
	step.Facts.Deadline = r.Until
	return step
}

// setTimedMark adds the mark of N-333 to a hand-over. An earlier value protects nothing, or the pod would not be handed over.
func setTimedMark(s *rotation.Step, pod *corev1.Pod, end time.Time) {
	mark := pods.TimedMark(pod, end)
	if mark == "" {
		return
	}
	s.Set[record.AnnotationDoNotDisrupt] = mark
	former, hasFormer := pod.Annotations[record.AnnotationDoNotDisrupt]
	if hasFormer {
		s.Set[record.AnnotationFormerMark] = former
	}
}

// giveUp returns the step that gives a pod back, and keeps the next eviction from handing it over again (N-376).
func giveUp(m workload.Move) []rotation.Step {
	if m.End() != workload.GiveBack {
		return nil
	}
	step := rotation.GiveBackStep(m)
	set := map[string]string{record.AnnotationGivenUpAt: times.FormatTime(m.Now)}
	maps.Copy(set, step.Set)
	step.Set = set
	return []rotation.Step{step}
}

// attemptCutsGrace reports whether a rotation would give the pod less time to stop than the caller does. It knows only what the pod says.
func (n drainedNode) attemptCutsGrace(pod *corev1.Pod) bool {
	return pods.EvictionGraceOf(pod) == 0 && n.question(pod).timeToStop() > workload.PodFrom(pod).Grace
}
