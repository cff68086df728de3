package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// Evictions are those that another program has asked for on one node (N-330).
type Evictions struct {
	// Since says for each pod when its eviction was first delayed. That is the zero time for a new one.
	Since map[types.NamespacedName]time.Time

	NodeEnds time.Time     // with all its pods; zero if nothing says so
	Notice   time.Duration // after which the cloud can take a spot node; 0 for another node
}

// Reply is the answer to one eviction. It goes on now unless Delays is set.
type Reply struct {
	Pod    *corev1.Pod
	Needs  Action // HandOver, Evict or Wait
	Delays bool
	IsLate bool      // it goes on although the pod is handed over, and has no available successor
	Until  time.Time // the end of the delay
	Why    string    // for people, if it is delayed or late
}

// askInterval is how long Karpenter takes at most to repeat an eviction.
const askInterval = 10 * time.Second

// Replies answers the evictions with the same hand-overs as Next. It leaves out the pods that no hand-over concerns, and those that have to be
// given back.
func (d Drain) Replies(c MovingCluster, asked Evictions, now time.Time) (all []Reply) {
	d.Timeout, d.Began, d.Paces = pods.LongestDelay, earliestMove(now), false
	leaving := slices.DeleteFunc(slices.Clone(d.On.Pods), func(pod *corev1.Pod) bool {
		_, isAsked := asked.Since[pods.KeyOf(pod)]
		return !isAsked
	})
	h := d.handOversOf(leaving, c, now)
	h.hasWaited = func(pod *corev1.Pod) bool { return !asked.Since[pods.KeyOf(pod)].IsZero() }
	for _, o := range h.outlooks() {
		if o.Needs != GiveBack {
			all = append(all, replyTo(o, asked.endOfDelay(o.Pod, d.Since(o.Pod, now)), now))
		}
	}
	return all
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

func replyTo(o Outlook, end, now time.Time) Reply {
	r := Reply{Pod: o.Pod, Until: end}
	switch {
	case o.Needs == Evict:
		r.Needs = Evict
	case o.Needs == GiveUp:
		r.IsLate, r.Why = true, fmt.Sprintf("the successor of %s does not come up beside it: %s", workloadOf(o.Pod), o.Why)
	case times.HasPassed(end, now):
		r.IsLate, r.Why = pods.IsHandedOver(o.Pod), fmt.Sprintf("the time is over. It has waited for %s", cmp.Or(o.Awaits, "its successor"))
	default:
		r.Delays, r.Why = true, fmt.Sprintf("%s starts its new pod first", workloadOf(o.Pod))
		if o.Needs == HandOver {
			r.Needs = HandOver
		}
	}
	return r
}

// endOfDelay leaves the pod its whole grace period before the node can end (N-331).
func (e Evictions) endOfDelay(pod *corev1.Pod, moveBegan time.Time) time.Time {
	began := times.EarlierOf(e.Since[pods.KeyOf(pod)], moveBegan).Truncate(time.Second)
	end, nodeEnds := began.Add(pods.LongestDelay), e.NodeEnds
	if e.Notice > 0 {
		nodeEnds = times.EarlierOf(nodeEnds, began.Add(e.Notice))
	}
	if nodeEnds.IsZero() {
		return end
	}
	return times.EarlierOf(end, nodeEnds.Add(-PodFrom(pod).Grace-askInterval))
}
