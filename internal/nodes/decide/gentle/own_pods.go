package gentle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/podwrite"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// ownStartTime is how long a new replica of the controller may take to become ready on its node.
const ownStartTime = time.Minute

// releaseOwnPods returns the writes that end the controller's own pods on the node if their budget would hold up the drain (N-374).
// They stay until the last hand-over on the node has ended. Without them, no eviction waits, so they also stay while one does.
func (n drainedNode) releaseOwnPods(c *view.Cluster, replies []Reply) (writes []podwrite.Write) {
	isNeeded := n.asked.DelaysOthers || slices.ContainsFunc(replies, func(r Reply) bool { return r.DelaysWorkload(n.ownNamespace) })
	for _, pod := range n.drain.On.Pods {
		switch {
		case pod.DeletionTimestamp != nil:
		case pods.IsHandedOver(pod):
			return nil
		case n.isAsked(pod) && pods.IsOfController(pod, n.ownNamespace) && n.hasLateReplica(c, pod, isNeeded):
			writes = append(writes, podwrite.To(pod, podwrite.DeleteOwn))
		}
	}
	return writes
}

// isFirstOwnPod reports whether several pods of the controller are on the node, and this one is the first. Their budget lets them go one by one, and
// that would come on top of each delay.
func (n drainedNode) isFirstOwnPod(p neighbour) bool {
	own := slices.DeleteFunc(slices.Clone(n.drain.On.Pods), func(pod *corev1.Pod) bool {
		return !pods.IsOfController(pod, n.ownNamespace) || !pods.IsReady(pod) || pod.DeletionTimestamp != nil
	})
	return !n.terms.getsNodes && len(own) > 1 && own[0] == p.Pod
}

// DelaysWorkload reports whether the reply delays the eviction of a serving pod, except those of the controller, which runs in this namespace.
func (r Reply) DelaysWorkload(ownNamespace string) bool {
	return r.State.Delays() && r.State != AwaitsEnd && !pods.IsOfController(r.Pod, ownNamespace)
}

// hasLateReplica reports whether another pod of the controller has had its time to become ready. The wait for it is a delay like any other, and
// a pod that is needed uses all of it.
func (n drainedNode) hasLateReplica(c *view.Cluster, own *corev1.Pod, isNeeded bool) bool {
	return slices.ContainsFunc(c.PodsOf(workload.Count{Workload: pods.ParentOf(own)}), func(replica workload.Pod) bool {
		q := Question{Pod: own, Node: n.terms, IsAsked: true, Since: replica.Created}
		if replica.Terminating { // its successor has not been created yet, so only a drainer without any time counts
			q.Since = time.Time{}
		}
		end := q.endOfDelay(n.now).at
		if !replica.Terminating && !isNeeded {
			end = times.EarlierOf(end, replica.Created.Add(ownTimeOf(replica)))
		}
		return !replica.Ready && !n.now.Before(end)
	})
}

// ownTimeOf returns how long a new replica of the controller may take to get a node, or to become ready on it.
func ownTimeOf(replica workload.Pod) time.Duration {
	if replica.Node.Name == "" {
		return autoscalerTime
	}
	return ownStartTime
}
