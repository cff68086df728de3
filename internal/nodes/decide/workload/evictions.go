package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Evictions are those that another program has asked for on one node (N-330).
type Evictions struct {
	// Since says for each pod when its eviction was first delayed. That is the zero time for a new one.
	Since map[types.NamespacedName]time.Time
	// Grace has the gracePeriodSeconds of the evictions that name one.
	Grace map[types.NamespacedName]int64

	Deadlines
}

// Outside is what a drain has to know if no NodePool owns its node.
type Outside struct {
	// IsNodeComing reports whether an autoscaler adds a node for a pod that has none.
	IsNodeComing func(types.NamespacedName) bool
	// IsNodeDown reports whether the condition Ready of a node is False or Unknown.
	IsNodeDown func(name string) bool

	// Impatient is a workload that is down until the drain has ended. The delays end at Until for its sake. Both are zero if there is none.
	Impatient pods.Workload
	Until     time.Time
}

// Reply is the answer to one eviction. It goes on now unless Delays is set.
type Reply struct {
	Pod    *corev1.Pod
	Needs  Action // HandOver, Evict, GiveBack or Wait
	Delays bool
	IsLate bool      // it goes on although the pod is handed over, and has no available successor
	Until  time.Time // the end of the delay
	Why    string    // for people, if it is delayed or late
}

// Replies answers the evictions with the same hand-overs as Next. It leaves out the pods that no hand-over concerns, and those that have to be
// given back. In a NodePool, outside is the zero value.
func (d Drain) Replies(c MovingCluster, asked Evictions, outside Outside, now time.Time) (all []Reply) {
	d.Timeout, d.Began, d.Paces = pods.LongestDelay, earliestMove(now), false
	leaving := slices.DeleteFunc(slices.Clone(d.On.Pods), func(pod *corev1.Pod) bool {
		_, isAsked := asked.Since[pods.KeyOf(pod)]
		return !isAsked || wasGivenUp(pod, now)
	})
	h := d.handOversOf(leaving, c, now)
	h.isPatient = true
	h.isNodeComing = outside.IsNodeComing
	h.isNodeDown = outside.IsNodeDown
	h.hasWaited = func(pod *corev1.Pod) bool { return !asked.Since[pods.KeyOf(pod)].IsZero() }
	for _, o := range h.outlooks() {
		if o.Needs == GiveBack {
			continue
		}
		end, whyOver := asked.EndOfDelay(o.Pod, d.On.Pods, now), "the time is over"
		if !outside.Until.IsZero() && outside.Until.Before(end) {
			end, whyOver = outside.Until, fmt.Sprintf("%s is down, and its pod waits for a cordoned node", outside.Impatient)
		}
		r := replyTo(o, end, whyOver, now)
		if r.IsLate && d.closesBudget(r.Pod, now) {
			r.Needs = GiveBack
		}
		all = append(all, r)
	}
	return all
}

// closesBudget reports whether the hand-over of a pod may be what keeps its budget closed. Kubernetes adds up the sizes of a Rollout and of its
// ReplicaSet, so it expects two pods until the pod is given back (N-376).
func (d Drain) closesBudget(pod *corev1.Pod, now time.Time) bool {
	return pods.IsOfRollout(pod) && len(pods.EvictionBlockers([]*corev1.Pod{pod}, d.On.Budgets, now)) > 0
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

// BeginOfDelayedMove is Drain.Since for the drain of another program.
func BeginOfDelayedMove(pod *corev1.Pod, now time.Time) time.Time {
	return Drain{Began: earliestMove(now)}.Since(pod, now)
}

func replyTo(o Outlook, end time.Time, whyOver string, now time.Time) Reply {
	r := Reply{Pod: o.Pod, Until: end}
	switch {
	case o.Needs == Evict:
		r.Needs = Evict
	case o.Needs == GiveUp:
		r.IsLate, r.Why = true, fmt.Sprintf("the successor of %s does not come up beside it: %s", pods.ParentOf(o.Pod), o.Why)
	case times.HasPassed(end, now):
		r.IsLate, r.Why = pods.IsHandedOver(o.Pod), fmt.Sprintf("%s. It has waited for %s", whyOver, cmp.Or(o.Awaits, "its successor"))
	default:
		r.Delays, r.Why = true, fmt.Sprintf("%s starts its new pod first", pods.ParentOf(o.Pod))
		if o.Needs == HandOver {
			r.Needs = HandOver
		}
	}
	return r
}

// MayHandOver reports whether Replies can hand the pod over, as far as the pod and its Deployment show. It needs no further read and no dry run.
func (d Drain) MayHandOver(pod *corev1.Pod, deployment *State, now time.Time) bool {
	d.On = pods.NewOnNode([]*corev1.Pod{pod}, nil)
	f := d.FateOf(withoutObstacles{deployment}, pod, now)
	return f.isWanted && f.Route == HandedOver
}

// withoutObstacles is a Cluster that has one Deployment, and admits and places every pod.
type withoutObstacles struct{ deployment *State }

func (c withoutObstacles) Workload(pods.Workload, bool) *State { return c.deployment }
func (withoutObstacles) ReplicasOf(*corev1.Pod) []Pod          { return nil }
func (withoutObstacles) QuotasIn(string) pods.Quotas           { return nil }
func (withoutObstacles) SuccessorOf(*corev1.Pod) pods.Successor {
	return pods.Successor{IsAdmitted: true}
}
func (withoutObstacles) TryHandOver(*corev1.Pod, *State) Obstacle  { return Obstacle{} }
func (withoutObstacles) Stranded() map[types.NamespacedName]string { return nil }
func (withoutObstacles) FitsBeside(*corev1.Pod) bool               { return true }
func (withoutObstacles) LeavesWithNode(*corev1.Pod) bool           { return false }
func (withoutObstacles) HasHookFrom(string) bool                   { return false }
