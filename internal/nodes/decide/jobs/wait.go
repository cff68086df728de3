package jobs

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// reasonsThatWait are those of Karpenter's condition DisruptionReason for which nothing is wrong with the node.
var reasonsThatWait = []string{"Drifted", "Underutilized", "Empty"}

// Deletion is what a NodeClaim shows about its end.
type Deletion struct {
	Began   time.Time // zero if it is not being deleted
	Expires time.Time // zero if it never does
	// Reason is what the condition DisruptionReason names. Karpenter writes that condition from 1.2 on.
	Reason string
	// IsRotation is set if tasuki has deleted the NodeClaim after a surge, and nobody has asked for that to happen now.
	IsRotation bool
}

// Wait is what the drain of one node grants to Jobs.
type Wait struct {
	Limit time.Duration // of the policy; 0 without finishJobs
	// Until is the end of all waits. It is zero if the drain waits for no Job.
	Until time.Time
}

// WaitIn returns the wait of a drain. It ends one limit after the deletion, because a pod that names its node can still come afterwards.
func WaitIn(d Deletion, limit time.Duration) Wait {
	isByChoice := d.IsRotation || slices.Contains(reasonsThatWait, d.Reason)
	if limit == 0 || d.Began.IsZero() || !isByChoice {
		return Wait{Limit: limit}
	}
	return Wait{Limit: limit, Until: times.EarlierOf(d.Began.Add(limit), d.Expires)}
}

// For returns until when the eviction of a pod waits, or the zero time if it does not.
func (w Wait) For(pod *corev1.Pod, now time.Time) time.Time {
	if !now.Before(w.Until) {
		return time.Time{}
	}
	own := AwaitedUntil(pod, w.Limit, now)
	if own.IsZero() {
		return own
	}
	return times.EarlierOf(own, w.Until)
}

// OnlyForJobs returns the latest end of the waits on a node. It returns the zero time while any other pod of Karpenter's first round is left.
func (w Wait) OnlyForJobs(onNode []*corev1.Pod, now time.Time) (latest time.Time) {
	for _, pod := range onNode {
		end := w.For(pod, now)
		if end.IsZero() && pods.IsEvicted(pod) && pods.RoundOf(pod) == pods.OrdinaryPods {
			return time.Time{}
		}
		latest = times.LaterOf(latest, end)
	}
	return latest
}
