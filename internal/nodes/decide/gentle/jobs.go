package gentle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// With finishJobs, the eviction of a running Job waits until the Job has ended (N-501). Its neighbours leave as usual.

// waitForJobs returns what the drain of a node grants to Jobs. A person waits for nothing.
func waitForJobs(in Input) jobs.Wait {
	if isDrainedByPerson(in) || in.Node.IsDown {
		return jobs.Wait{}
	}
	return in.Owner.Jobs
}

// isDrainedByPerson reports whether somebody has cordoned the node during Karpenter's drain. An earlier cordon only keeps new pods away, or its
// drain would have taken the Jobs.
func isDrainedByPerson(in Input) bool {
	since := DrainedSince(in.Node)
	isEarlier := !since.IsZero() && since.Before(in.Owner.Deleting)
	return in.Node.Unschedulable && !in.Node.IsCordonedByUs && !isEarlier
}

// endOfWaitForJob returns the zero time unless the pod is a Job whose eviction waits now.
func (q Question) endOfWaitForJob(now time.Time) time.Time {
	own := q.Node.jobs.For(q.Pod, now)
	if own.IsZero() || q.Node.hasLateNotice {
		return time.Time{}
	}
	if at := q.withinDeadlines(end{at: own}, now).at; at.After(now) {
		return at
	}
	return time.Time{}
}

// askedJobs returns the Jobs whose evictions can wait. It includes those that nobody repeats just now, so that a node with many Jobs is judged once.
func (n drainedNode) askedJobs() (found []*corev1.Pod) {
	for _, pod := range n.drain.On.Pods {
		_, isPending := n.asked.Pending[pods.KeyOf(pod)]
		if (isPending || n.isAsked(pod)) && !n.question(pod).endOfWaitForJob(n.now).IsZero() {
			found = append(found, pod)
		}
	}
	return found
}

// withJobs adds the Jobs that may finish. Any other Job leaves like its neighbours.
func (n drainedNode) withJobs(all []Reply) []Reply {
	for _, pod := range n.askedJobs() {
		_, isInTheWay := n.waitingForJobs.Against(pod)
		waits := Reply{Pod: pod, State: AwaitsEnd, Until: n.question(pod).endOfWaitForJob(n.now), Why: "the pod may finish first (finishJobs of the RotationPolicy)"}
		switch own := indexOfReply(all, pod); {
		case isInTheWay:
		case own < 0:
			all = append(all, waits)
		case waits.Until.After(all[own].Until):
			all[own] = waits
		}
	}
	return all
}

// endedWaits names the Jobs whose evictions go on for the sake of another pod (N-506, N-507).
func (n drainedNode) endedWaits(replies []Reply) (all []Warning) {
	for _, pod := range n.askedJobs() {
		w, isInTheWay := n.waitingForJobs.Against(pod)
		if isInTheWay && indexOfReply(replies, pod) < 0 {
			all = append(all, Warning{pod, "the drain does not wait until this pod has finished, because " + w.Why})
		}
	}
	return all
}

// heldBehindJobs returns the pods that move only in a window, and that Karpenter would evict only after a Job. That could be after the window.
func (n drainedNode) heldBehindJobs(replies []Reply, isHeld func(*corev1.Pod) bool) (found []*corev1.Pod) {
	first := slices.IndexFunc(replies, func(r Reply) bool { return r.State == AwaitsEnd })
	if first < 0 {
		return nil
	}
	for _, pod := range pods.EvictedAfter(replies[first].Pod, n.drain.On.Pods) {
		if pods.OccupiesNode(pod) && !pods.HasDoNotDisrupt(pod, n.now) && (pods.MovesInWindow(pod) || isHeld(pod)) {
			found = append(found, pod)
		}
	}
	return found
}

// TimeForJob returns for how long a drain with these terms waits for a Job that has just begun.
func TimeForJob(t Terms, pod *corev1.Pod, limit time.Duration, now time.Time) time.Duration {
	q := Question{Pod: pod, Node: t}
	return max(0, q.withinDeadlines(end{at: now.Add(limit)}, now).at.Sub(now))
}
