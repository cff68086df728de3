// Package waiters finds the pods that wait for a drained node. A wait for a Job ends for their sake (N-506, N-507). The webhook and the pace both
// ask here.
package waiters

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// Patience is how long a pod waits for a node before the Jobs there have to yield.
const Patience = 2 * time.Minute

// MostWorkloads limits how many workloads with a pod that has no node one decision reads.
const MostWorkloads = 50

// Drain is a node that takes no new pods, and whose Jobs are awaited.
type Drain struct {
	// Node has none of the marks of the drain.
	Node place.Node
	// Began is when the first pod can have left.
	Began time.Time
	// IsPoolLaunching is set while a new node of its NodePool starts.
	IsPoolLaunching bool

	Cluster *view.Cluster
}

// Waiter is a pod that cannot start until other pods have left the node.
type Waiter struct {
	// Why is a sentence for people.
	Why string
	// Needs has the pods that are in its way. It is empty if the whole node has to go.
	Needs []*corev1.Pod
	// IsStillOnNode is set if the pod has not left yet, so that only its successor would wait.
	IsStillOnNode bool
	// Since is when a pod that names the node has first been refused. A Job that has begun later shows that no drain was the cause.
	Since time.Time
}

// List has the waiters whose patience is over.
type List []Waiter

// Against returns the first waiter that the end of a Job would help.
func (all List) Against(job *corev1.Pod) (Waiter, bool) {
	// Karpenter evicts the pods of a later round only when the Job is gone.
	staysWithJob := func(needed *corev1.Pod) bool { return needed == job || pods.RoundOf(needed) > pods.RoundOf(job) }
	for _, w := range all {
		beganLater := !w.Since.IsZero() && job.Status.StartTime != nil && job.Status.StartTime.After(w.Since)
		if !beganLater && (len(w.Needs) == 0 || slices.ContainsFunc(w.Needs, staysWithJob)) {
			return w, true
		}
	}
	return Waiter{}, false
}

// Waiters returns the pods that wait for the node now. Those that need single pods come first.
func (d Drain) Waiters(now time.Time) List {
	var overdue []*corev1.Pod
	for _, pod := range d.Cluster.WaitingPods() {
		if pods.OccupiesNode(pod) && now.Sub(pods.UnschedulableSince(pod)) >= Patience {
			overdue = append(overdue, pod)
		}
	}
	return slices.Concat(d.forVolumes(now), d.forNeighbours(overdue), d.pinned(overdue), d.withoutNode(overdue, now))
}

func (d Drain) pods() []*corev1.Pod { return d.Cluster.PodsOn(d.Node.Name) }

// withoutNode returns a workload that is down since it has left the node. One whose new node is on its way would not be back any sooner.
func (d Drain) withoutNode(overdue []*corev1.Pod, now time.Time) List {
	isRead := map[pods.Workload]bool{}
	for _, pod := range overdue {
		of, _ := pods.WorkloadOf(pod)
		if !HasLostNode(pod, d.Node, d.Began) || d.isNodeComing(pod, now) || isRead[of] || len(isRead) == MostWorkloads {
			continue
		}
		isRead[of] = true
		if d.Cluster.IsDown(of) {
			return List{{Why: fmt.Sprintf("%s is down, and its pod %s gets no node", of, pod.Name)}}
		}
	}
	return nil
}

// isNodeComing does not rest on Karpenter's word alone, because Karpenter also names launches that the cloud then refuses.
func (d Drain) isNodeComing(pod *corev1.Pod, now time.Time) bool {
	return d.IsPoolLaunching && d.Cluster.AllLaunches().PromiseNodeTo(pods.KeyOf(pod), now)
}

// HasLostNode reports whether the pod of a workload has found no node since a drain began, and only that drain keeps it off the host. Nothing records
// which pods a drain has evicted, so such a pod counts as the successor of one.
func HasLostNode(pod *corev1.Pod, host place.Node, began time.Time) bool {
	staysUp := pods.OwnerOf(pod) != "" && !pods.OwnedBy(pod, "DaemonSet") && !pods.CanEnd(pod)
	return staysUp && pods.IsKeptOutByDrain(pod) && place.NeedsOldNode(pod, host, began) && pods.FitsInto(pod, host.Allocatable)
}
