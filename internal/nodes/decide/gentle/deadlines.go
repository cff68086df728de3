package gentle

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// A delay spends only the time of a node that no pod needs (N-331).

const (
	// askInterval is how long Karpenter and cluster-autoscaler take at most to repeat an eviction.
	askInterval = 10 * time.Second

	// noticeAge is how long another program may take from a notice to its first eviction. Unlike Karpenter, it leaves no time on the NodeClaim.
	noticeAge = 15 * time.Second

	// roundPause is for the kubelet to remove the last pod of a round, and for Karpenter to notice that.
	roundPause = 5 * time.Second

	// detachTime is left to a volume after its pod has stopped. If the machine ends first, Kubernetes waits six minutes before it detaches the volume.
	detachTime = 30 * time.Second

	// timeForSuccessors is left to a later round whose pods need successors. A budget can let them go one by one, and nothing says how long each
	// takes to start.
	timeForSuccessors = 10 * time.Minute
)

// deadlines say by when the evictions on a node have to pass.
type deadlines struct {
	nodeEnds time.Time     // with all its pods, while Karpenter drains it; zero if nothing says so
	notice   time.Duration // after which the cloud may take the node; 0 if the drain cannot be the result of a notice

	callers []drainer.Patience // of each program that may be draining the node

	pinned end // when a neighbour that needs the node ends all delays; only a plan foresees that
}

// DependOnNeighbours reports whether the other pods of the node can shorten a delay.
func (d deadlines) DependOnNeighbours() bool { return !d.nodeEnds.IsZero() }

func (d deadlines) hasDeadline() bool {
	return !d.nodeEnds.IsZero() || d.notice > 0 || len(d.callers) > 0
}

// end is the end of a delay.
type end struct {
	at time.Time
	by string // whose deadline it is, for people
}

func (e end) orEarlier(at time.Time, by string) end {
	if at.Before(e.at) {
		return end{at, by}
	}
	return e
}

// endOfDelay returns when the eviction goes on at the latest. That can lie before the eviction itself.
func (q Question) endOfDelay(now time.Time) end {
	began := now.Truncate(time.Second)
	if q.IsAsked {
		began = times.EarlierOf(q.Since, beginOfMove(q.Pod, now)).Truncate(time.Second)
	}
	e := end{began.Add(pods.LongestDelay), "a drain"}
	if q.IsCutOff {
		e.at = began
	}
	return q.withinDeadlines(e, began)
}

// withinDeadlines shortens a delay that has begun at a time, so that the drainers and the node leave the pods their time to stop.
func (q Question) withinDeadlines(e end, began time.Time) end {
	for _, caller := range q.Node.callers {
		e = q.withinPatience(e, caller, began)
	}
	if !q.Node.pinned.at.IsZero() {
		e = e.orEarlier(q.Node.pinned.at, q.Node.pinned.by)
	}
	nodeEnds := q.Node.nodeEnds
	if q.Node.notice > 0 {
		nodeEnds = times.EarlierOf(nodeEnds, began.Add(q.Node.notice))
	}
	if nodeEnds.IsZero() {
		return e
	}
	var later []*corev1.Pod
	if q.Node.DependOnNeighbours() {
		later = pods.EvictedAfter(q.Pod, q.Neighbours)
	} else {
		nodeEnds = nodeEnds.Add(-noticeAge)
	}
	needed := timeToPass(q.Pod) + q.timeToStop() + timeOfRounds(later)
	if len(pods.ClaimsOf(q.Pod)) > 0 {
		needed += detachTime
	}
	if slices.ContainsFunc(later, workload.NeedsSuccessor) {
		needed = max(needed, timeForSuccessors)
	}
	return e.orEarlier(nodeEnds.Add(-needed-q.timeForBudget()), "the drain of a node that ends")
}

// withinPatience leaves the caller time to evict the pod before it gives up.
//
// For example, EKS gives up if a pod has not stopped after 900 seconds. A pod with a grace period of 600 waits for 900 - 10 - 600 = 290 seconds.
// One with a grace period of 900 does not wait at all.
func (q Question) withinPatience(e end, caller drainer.Patience, began time.Time) end {
	needed := timeToPass(q.Pod) + askInterval // one more try, in case a request fails
	by := "a drain by " + caller.Of
	if caller.AwaitsStop {
		needed = timeToPass(q.Pod) + q.timeToStop()
		by += fmt.Sprintf(", which has %s for that and for a grace period of %s,", human.Duration(caller.Lasts), human.Duration(q.timeToStop()))
	}
	return e.orEarlier(times.EarlierOf(caller.Since, began).Add(caller.Lasts-needed-q.timeForBudget()), by)
}

// timeForBudget is left to pods that a budget lets go one by one. Nothing says how long each takes to start.
func (q Question) timeForBudget() time.Duration {
	return time.Duration(q.PodsOfBudget) * pods.LongestDelay
}

// timeToPass returns how long after the end of its delay a pod is evicted. That of a Rollout may first have to be given back (N-376).
func timeToPass(pod *corev1.Pod) time.Duration {
	if pods.IsOfRollout(pod) {
		return 2 * askInterval
	}
	return askInterval
}

// graceOfEviction returns the gracePeriodSeconds with which tasuki evicts the pod, or 0 for the pod's own. Anybody can post a request, so none
// shortens that. A caller that wants less time gets it with its own eviction, which passes once the pod stops.
func (q Question) graceOfEviction() int64 {
	asked := cmp.Or(pods.EvictionGraceOf(q.Pod), q.Grace)
	if time.Duration(asked)*time.Second < workload.PodFrom(q.Pod).Grace {
		return 0
	}
	return asked
}

// timeToStop is never less than the pod's own grace period, because another caller may evict it.
func (q Question) timeToStop() time.Duration {
	return max(workload.PodFrom(q.Pod).Grace, time.Duration(q.graceOfEviction())*time.Second)
}

// timeOfRounds returns how long Karpenter needs for the pods if each uses its whole grace period.
func timeOfRounds(some []*corev1.Pod) (sum time.Duration) {
	longest := map[pods.Round]time.Duration{}
	for _, pod := range some {
		round := pods.RoundOf(pod)
		longest[round] = max(longest[round], workload.PodFrom(pod).Grace)
	}
	for _, grace := range longest {
		sum += roundPause + grace
	}
	return sum
}
