package workload

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// A delay spends only the time of a node that no pod needs (N-331).

const (
	// askInterval is how long Karpenter and cluster-autoscaler take at most to repeat an eviction.
	askInterval = 10 * time.Second

	// noticeAge is how long another program may take from a notice to its first eviction. Unlike Karpenter, it leaves no time on the NodeClaim.
	noticeAge = 15 * time.Second

	// roundPause is for the kubelet to remove the last pod of a round, and for Karpenter to notice that.
	roundPause = 5 * time.Second

	// timeForSuccessors is left to a later round whose pods need successors. A budget can let them go one by one, and nothing says how long each
	// takes to start.
	timeForSuccessors = 10 * time.Minute
)

// Deadlines say by when the evictions on a node have to pass.
type Deadlines struct {
	NodeEnds time.Time     // with all its pods, while Karpenter drains it; zero if nothing says so
	Notice   time.Duration // after which the cloud may take the node; 0 if the drain cannot be the result of a notice

	Callers []Patience // of each program that may be draining the node
}

// Patience says when a program gives its drain up.
type Patience struct {
	Since time.Time // zero means its first eviction
	Lasts time.Duration

	// AwaitsStop is set if the pods also have to stop in that time. Otherwise their evictions only have to pass.
	AwaitsStop bool
}

// EndOfDelay returns when the eviction of a pod goes on at the latest. The other pods of its node matter only if NodeEnds is set, because only
// Karpenter drains in rounds.
func (e Evictions) EndOfDelay(pod *corev1.Pod, onNode []*corev1.Pod, now time.Time) time.Time {
	began := times.EarlierOf(e.Since[pods.KeyOf(pod)], BeginOfDelayedMove(pod, now)).Truncate(time.Second)
	end := began.Add(pods.LongestDelay)
	for _, caller := range e.Callers {
		end = times.EarlierOf(end, e.endOfPatience(caller, pod, began))
	}
	nodeEnds := e.NodeEnds
	if e.Notice > 0 {
		nodeEnds = times.EarlierOf(nodeEnds, began.Add(e.Notice))
	}
	if nodeEnds.IsZero() {
		return end
	}
	var later []*corev1.Pod
	if e.NodeEnds.IsZero() {
		nodeEnds = nodeEnds.Add(-noticeAge)
	} else {
		later = pods.EvictedAfter(pod, onNode)
	}
	needed := timeToPass(pod) + e.timeToStop(pod) + timeOfRounds(later)
	if slices.ContainsFunc(later, needsSuccessor) {
		needed = max(needed, timeForSuccessors)
	}
	return times.EarlierOf(end, nodeEnds.Add(-needed))
}

// endOfPatience leaves the caller time to evict the pod before it gives up.
func (e Evictions) endOfPatience(caller Patience, pod *corev1.Pod, began time.Time) time.Time {
	needed := timeToPass(pod) + askInterval // one more try, in case a request fails
	if caller.AwaitsStop {
		needed = timeToPass(pod) + e.timeToStop(pod)
	}
	return times.EarlierOf(caller.Since, began).Add(caller.Lasts - needed)
}

// timeToPass returns how long after the end of its delay a pod is evicted. That of a Rollout may first have to be given back (N-376).
func timeToPass(pod *corev1.Pod) time.Duration {
	if pods.IsOfRollout(pod) {
		return 2 * askInterval
	}
	return askInterval
}

// GraceOf returns the gracePeriodSeconds with which tasuki evicts the pod, or 0 for the pod's own.
func (e Evictions) GraceOf(pod *corev1.Pod) int64 {
	return cmp.Or(pods.EvictionGraceOf(pod), e.Grace[pods.KeyOf(pod)])
}

// timeToStop is never less than the pod's own grace period, because another caller may evict it.
func (e Evictions) timeToStop(pod *corev1.Pod) time.Duration {
	return max(PodFrom(pod).Grace, time.Duration(e.GraceOf(pod))*time.Second)
}

// timeOfRounds returns how long Karpenter needs for the pods if each uses its whole grace period.
func timeOfRounds(some []*corev1.Pod) (sum time.Duration) {
	longest := map[pods.Round]time.Duration{}
	for _, pod := range some {
		round := pods.RoundOf(pod)
		longest[round] = max(longest[round], PodFrom(pod).Grace)
	}
	for _, grace := range longest {
		sum += roundPause + grace
	}
	return sum
}
