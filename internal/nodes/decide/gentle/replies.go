package gentle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// LongestPause is how long a delayed eviction counts as wanted. No drainer takes longer to ask again.
const LongestPause = 25 * time.Second

// Evictions are those that another program has asked for on one node (N-330).
type Evictions struct {
	// Since says for each pod when its eviction was first delayed. That is the zero time for a new one.
	Since map[types.NamespacedName]time.Time
	// Grace has the gracePeriodSeconds of the evictions that name one.
	Grace map[types.NamespacedName]int64
	// Pending is Since for the evictions that are delayed, and that nobody asks for at this moment.
	Pending map[types.NamespacedName]time.Time

	// IsByEKS is set if one of the evictions has come from drainer.UserOfEKS.
	IsByEKS bool
	// DelaysOthers is set if the controller delays a further eviction on any node, and that is not of one of its own pods.
	DelaysOthers bool

	// Tickets are those of all nodes. They have to be read after the pods, and only if a Decision needs them.
	Tickets known.Table[AllTickets, Tickets]
}

// withPending returns the evictions as if all delayed ones were asked for again.
func (e Evictions) withPending() Evictions {
	since := map[types.NamespacedName]time.Time{}
	maps.Copy(since, e.Pending)
	maps.Copy(since, e.Since)
	e.Since, e.Pending = since, nil
	return e
}

// State says where one eviction stands.
type State int

// An eviction goes from Begins through Waits to Moved, Late or GivenBack. Any other goes from Stays, AwaitsTurn or AwaitsEnd to Passes.
const (
	Passes     State = iota // no hand-over concerns it
	Begins                  // the pod is handed over now
	Waits                   // for room in a quota, for its successor or for its budget
	Stays                   // until its neighbours have their successors
	AwaitsTurn              // until enough other replicas of its workload are ready
	AwaitsEnd               // until the pod has finished
	Moved                   // the successor is available, and tasuki evicts the pod
	Late                    // the eviction goes on without a successor
	GivenBack               // the same, after the pod has returned to its ReplicaSet
)

// Delays reports whether the eviction gets a 429.
func (s State) Delays() bool { return Begins <= s && s <= AwaitsEnd }

// IsLate reports whether the eviction goes on although the pod has been handed over, and has no available successor.
func (s State) IsLate() bool { return s == Late || s == GivenBack }

// Reply is the answer to one eviction.
type Reply struct {
	Pod   *corev1.Pod
	State State
	Until time.Time // the end of the delay
	Why   string    // for people, if it is delayed or late

	// WhyCrashed is set if the successor crashes beside the pod, and the move is given up for that.
	WhyCrashed string
}

// GivesBack reports whether the pod returns to its ReplicaSet now. If a pod stays, its successor would go on crashing. It would keep its room in
// a quota from the neighbours, and back off for ever longer.
func (r Reply) GivesBack() bool {
	return r.State == GivenBack || (r.State == Stays && r.WhyCrashed != "")
}

// drainedNode is one node with the evictions on it, at one moment.
type drainedNode struct {
	terms   Terms
	drain   workload.Drain
	cluster workload.MovingCluster
	asked   Evictions
	now     time.Time

	ownNamespace  string // of the controller
	unreadTickets *known.Needs

	awaitsNewNode bool // of a rotation that has cordoned the node

	hosts  hosts
	cutOff sets.Set[*corev1.Pod]

	// waitingForJobs is empty unless an eviction could wait for a Job.
	waitingForJobs waiters.List

	// These are empty if a NodePool owns the node.
	waiting waitingWorkloads
	crowded sets.Set[string] // namespaces whose pods compete for room in a quota
}

// question returns the question about a pod of the node.
func (n drainedNode) question(pod *corev1.Pod) Question {
	key := pods.KeyOf(pod)
	return Question{
		Pod: pod, Node: n.terms, Neighbours: n.drain.On.Pods, IsAsked: true, Since: n.asked.Since[key], Grace: n.asked.Grace[key], IsCutOff: n.cutOff.Has(pod),
	}
}

func (n drainedNode) isAsked(pod *corev1.Pod) bool {
	_, is := n.asked.Since[pods.KeyOf(pod)]
	return is
}

// replies answers the evictions. It leaves out those that pass, and the pods that the sweep has to give back. It also returns the tickets if they change.
func (n drainedNode) replies() ([]Reply, Tickets) {
	all := n.keepTogether(n.handOvers())
	var unanswered, staying []*corev1.Pod
	for _, pod := range n.drain.On.Pods {
		switch own := indexOfReply(all, pod); {
		case own < 0 && n.isAsked(pod):
			unanswered = append(unanswered, pod)
		case own >= 0 && all[own].State == Stays:
			staying = append(staying, pod)
		}
	}
	waiting, tickets := n.takeTurns(unanswered)
	return n.withJobs(append(all, waiting...)), n.withStoppingReplicas(tickets, staying)
}

func indexOfReply(all []Reply, pod *corev1.Pod) int {
	return slices.IndexFunc(all, func(r Reply) bool { return r.Pod == pod })
}

// isHandedOverIfAsked reports whether the pod is a single replica that gets a hand-over, unless admission or other pods speak against that.
func (n drainedNode) isHandedOverIfAsked(pod *corev1.Pod) bool {
	if !workload.HasParent(pod) || !workload.Serves(pod) || n.crowded.Has(pod.Namespace) {
		return false
	}
	q := n.question(pod)
	q.Owner = n.cluster.Workload(pods.ParentOf(pod), false)
	return q.allowsHandOver(n.now) && workload.IsOnlyPodOf(pod, q.Owner) && !wasGivenUp(pod, n.now)
}

// handOvers answers the evictions of single replicas with the same hand-overs as a rotation makes.
func (n drainedNode) handOvers() (all []Reply) {
	stays := func(pod *corev1.Pod) bool {
		return !n.isAsked(pod) || (!pods.IsHandedOver(pod) && !n.isHandedOverIfAsked(pod))
	}
	d := n.drain
	d.Timeout, d.Began, d.Paces = pods.LongestDelay, earliestMove(n.now), false
	caller := workload.Caller{
		Leaving:   slices.DeleteFunc(slices.Clone(d.On.Pods), stays),
		HasWaited: func(pod *corev1.Pod) bool { return !n.asked.Since[pods.KeyOf(pod)].IsZero() },
		Shorten:   n.unlessInVain,
	}
	for _, o := range d.NextFor(caller, n.cluster, n.now) {
		if o.Needs != workload.GiveBack {
			all = append(all, n.replyTo(o))
		}
	}
	return all
}

func (n drainedNode) replyTo(o workload.Outlook) Reply {
	r, owner := Reply{Pod: o.Pod, Until: Ask(n.question(o.Pod), n.now).Until}, pods.ParentOf(o.Pod)
	whyOver := "the time is over"
	harmed := n.waiting.firstHarmed(owner, times.EarlierOf(n.question(o.Pod).Since, beginOfMove(o.Pod, n.now)))
	if end := harmed.patience(); !end.IsZero() && end.Before(r.Until) {
		r.Until, whyOver = end, fmt.Sprintf("a pod of %s waits for a cordoned node", harmed.Workload)
	}
	isOver := times.HasPassed(r.Until, n.now) || (o.Needs == workload.HandOver && harmed.hasNoAutoscaler(n.now))
	switch {
	case o.Needs == workload.Evict:
		r.State = Moved
	case o.Needs == workload.GiveUp:
		r.State, r.Why = n.lateStateOf(o.Pod), fmt.Sprintf("the successor of %s does not come up beside it: %s", owner, o.Why)
		if n.hasCrashingSuccessor(o.Pod) {
			r.WhyCrashed = r.Why
		}
	case isOver && pods.IsHandedOver(o.Pod):
		r.State, r.Why = n.lateStateOf(o.Pod), fmt.Sprintf("%s. It has waited for %s", whyOver, cmp.Or(o.Awaits, "its successor"))
	case isOver:
		r.State = Passes
	case o.Needs == workload.HandOver:
		r.State, r.Why = Begins, fmt.Sprintf("%s starts its new pod first", owner)
	default:
		r.State, r.Why = Waits, fmt.Sprintf("%s starts its new pod first", owner)
	}
	return r
}

func (n drainedNode) hasCrashingSuccessor(pod *corev1.Pod) bool {
	m := workload.NewMove(pod, n.now, n.cluster.Workload)
	return m.Deployment != nil && slices.ContainsFunc(m.Successors(), func(p workload.Pod) bool { return p.Health == pods.Crashing })
}

// lateStateOf returns GivenBack if the hand-over of a pod may be what keeps its budget closed. Kubernetes adds up the sizes of a Rollout and of its
// ReplicaSet, so it expects two pods until the pod is given back (N-376).
func (n drainedNode) lateStateOf(pod *corev1.Pod) State {
	if pods.IsOfRollout(pod) && len(pods.EvictionBlockers([]*corev1.Pod{pod}, n.drain.On.Budgets, n.now)) > 0 {
		return GivenBack
	}
	return Late
}

// wasGivenUp reports whether the present drain has given the pod back so that its eviction can go on.
func wasGivenUp(pod *corev1.Pod, now time.Time) bool {
	at, err := time.Parse(time.RFC3339, pod.Annotations[pods.GivenUpAt])
	return err == nil && !pods.IsHandedOver(pod) && at.After(earliestMove(now)) && at.Before(now.Add(pods.LongestDelay))
}

// ReturnDelay is how long a pod stays handed over after the end of the delay. A caller that still asks evicts it in that time, and its
// successor then has a head start.
const ReturnDelay = time.Minute

// earliestMove returns before when a hand-over cannot be one of the present drain.
func earliestMove(now time.Time) time.Time { return now.Add(-pods.LongestDelay - ReturnDelay) }

// beginOfMove returns when the move of a pod began in the present drain, or begins.
func beginOfMove(pod *corev1.Pod, now time.Time) time.Time {
	return workload.Drain{Began: earliestMove(now)}.Since(pod, now)
}
