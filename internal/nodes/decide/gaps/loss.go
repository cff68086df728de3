package gaps

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// way is how a pod has stopped being ready.
type way int

const (
	turnedUnready way = iota
	finished          // a Job has ended by itself
	evicted
	deleted // without the eviction API
	removed // by the kubelet, a taint, or the collector of pods without a node
	preempted
	machineStopped
)

type ending struct {
	moment
	how   way
	grace time.Duration // that the pod asks for
}

func endingOf(pod *corev1.Pod, isGone bool, now time.Time) ending {
	end := ending{moment: moment{at: now, seen: now}, how: deleted, grace: seconds(pod.Spec.TerminationGracePeriodSeconds)}
	target := conditionOf(pod, corev1.DisruptionTarget)
	switch {
	case pod.DeletionTimestamp != nil:
		end.at = pod.DeletionTimestamp.Add(-seconds(pod.DeletionGracePeriodSeconds))
	case !isGone && pods.CanEnd(pod) && pods.HasFinished(pod):
		end.how = finished
	case !isGone:
		end.how = turnedUnready
		end.at = cmp.Or(readySince(pod), now)
	}
	switch {
	case target.Status != corev1.ConditionTrue:
	case target.Reason == "EvictionByEvictionAPI":
		end.how = evicted
	case target.Reason == corev1.PodReasonPreemptionByScheduler:
		end.how = preempted
	default:
		end.how = removed
	}
	return end
}

const (
	// settleTime is how long a loss waits for the marks of its node. Their watches can be later than that of pods.
	settleTime = 5 * time.Second
	// catchUpTime is the same for a watch that is known to be behind. An informer backs off for up to a minute.
	catchUpTime = 90 * time.Second
	// emptyingTime is how long kubectl needs to delete all pods of a full node.
	emptyingTime = 30 * time.Second
	// noPodTime is how long an interruption is followed while no further pod is on its way.
	noPodTime = time.Minute
)

// loss is the end of a pod that may become a record.
type loss struct {
	Record
	ending
	pod    string // with its namespace
	on     *node
	isTold bool

	// Whether a member of a StatefulSet takes the majority with it is known only when the set is read.
	lacksSize, isHarmless bool
	hasWaited             bool // for its turn
	wasAwaited            bool // it is a Job, and its eviction was delayed

	isNodeRead, wereMarksBehind bool

	revision       string
	isOfReplicaSet bool

	next      successor
	vacant    time.Time // since when no further pod is on its way
	wasVacant bool      // for longer than its owner needs to create one
}

// successor is the first pod that has followed a loss.
type successor struct {
	exists   bool
	revision string
	created  time.Time
}

// decide returns the cause of the loss, or false while a later event can still change it.
func (l *loss) decide(now time.Time) (cause Cause, isDecided bool) {
	drain := l.on.drainAt(l.moment)
	isClear := l.on.IsClaimDeleted || l.on.Deleted.IsZero()
	// Karpenter deletes the NodeClaim of each deleted Node, and only the NodeClaim says why.
	if !isClear && l.on.Claim != "" && now.Sub(l.seen) < catchUpTime {
		return noDrain, false
	}
	if l.how == evicted && drain != noDrain && isClear {
		return drain, true
	}
	if now.Sub(l.seen) < settleTime {
		return noDrain, false
	}
	switch l.how {
	case evicted, machineStopped, finished:
		return drain, true
	case deleted:
		return l.decideDeletion(drain, now)
	case removed:
		if drain == Spot || l.on.wasDeletedAt(l.at) {
			return drain, true
		}
	case turnedUnready:
		if times.HasPassed(l.on.Stopped, l.at.Add(markSlack)) {
			return drain, true
		}
	}
	return noDrain, true
}

// decideDeletion tells a drain without the eviction API from a release, a scale to zero, and a person who restarts one pod.
func (l *loss) decideDeletion(drain Cause, now time.Time) (cause Cause, isDecided bool) {
	// Karpenter deletes a pod when only its own grace period is left: with a deadline at 12:00:00 and 30 seconds, from 11:59:30 on.
	isAtDeadline := times.HasPassed(l.on.Deadline, l.at.Add(l.grace+time.Second))
	hasOwner := l.Kind != "Pod"
	switch {
	case drain == noDrain, isAtDeadline, l.Event == HandOver, drain == Rotation && slices.Contains(l.on.Stepped, l.pod):
		return drain, true
	case l.Event == EndedJob:
		return l.decideDeletionOfJob(drain, now)
	case hasOwner && !l.next.exists:
		return noDrain, !l.Lasts()
	case hasOwner && !l.wasReplacedAsItWas():
		return noDrain, true
	case l.on.wasDeletedAt(l.at), l.on.staying == 0:
		return drain, true
	}
	return noDrain, now.Sub(l.seen) > emptyingTime
}

// decideDeletionOfJob needs another sign than a successor, which a failed Job does not get. People delete a Job that holds up a drain,
// but only a drain empties the node of several workloads at once.
func (l *loss) decideDeletionOfJob(drain Cause, now time.Time) (cause Cause, isDecided bool) {
	if l.on.staying == 0 && l.on.sweptAt.Sub(l.seen).Abs() <= settleTime {
		return drain, true
	}
	return noDrain, now.Sub(l.seen) > emptyingTime
}

// wasReplacedAsItWas reports whether the owner still wanted the pod. A ReplicaSet creates the next one at once, and other owners when the old one is gone.
func (l *loss) wasReplacedAsItWas() bool {
	isLate := l.wasVacant || (l.isOfReplicaSet && l.next.created.Sub(l.at) > emptyingTime/2)
	return l.next.revision == l.revision && !isLate
}

// endAt gives the interruption its length. The times of pods have whole seconds, and a gap in one of them is still a gap.
func (l *loss) endAt(end time.Time) { l.Seconds = max(1, int(end.Sub(l.Time).Seconds())) }

func seconds(n *int64) time.Duration {
	if n == nil {
		return 0
	}
	return time.Duration(*n) * time.Second
}

func readySince(pod *corev1.Pod) time.Time {
	return conditionOf(pod, corev1.PodReady).LastTransitionTime.Time
}

func conditionOf(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	i := slices.IndexFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind })
	if i < 0 {
		return corev1.PodCondition{}
	}
	return pod.Status.Conditions[i]
}
