package gentle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
)

// People bring a node that no NodePool owns back after its drain. A pod can be waiting for that, so each delay would make its gap longer (N-373).

// autoscalerTime is how long an autoscaler may take to say that it adds a node for a pod. It looks every ten seconds.
const autoscalerTime = 20 * time.Second

// waiter is a workload with a pod that gets no node until a drain has ended.
type waiter struct {
	pods.Workload
	since  time.Time
	isDown bool
	// mayHaveLeft is set if the workload seems to have left the drained node: no other node is drained, and none of its pods still serves there.
	mayHaveLeft bool
}

// patience returns the zero time for the zero value.
func (w waiter) patience() time.Time {
	if w.since.IsZero() {
		return time.Time{}
	}
	return w.since.Add(autoscalerTime)
}

// hasNoAutoscaler reports whether an autoscaler has had one look at the pod, and adds no node. No hand-over begins for the rest of the patience,
// because a successor that is given back loses its place.
func (w waiter) hasNoAutoscaler(now time.Time) bool {
	return !w.since.IsZero() && now.Sub(w.since) > autoscalerTime/2
}

// waitingWorkloads are in the order of their times.
type waitingWorkloads []waiter

// firstHarmed returns the workload for whose sake the delay of another one ends, or the zero value. A neighbour that could not stay, and finds no
// node, need not be down for that: it lacks a replica until the drain has ended.
func (all waitingWorkloads) firstHarmed(by pods.Workload, began time.Time) waiter {
	for _, w := range all {
		hasLeftMeanwhile := w.Workload != by && w.mayHaveLeft && !w.since.Before(began.Add(-gatherTime))
		if w.isDown || hasLeftMeanwhile {
			return w
		}
	}
	return waiter{}
}

// waitersFor returns the workloads that wait for the end of the drain of a node.
func waitersFor(in Input, now time.Time) (all waitingWorkloads) {
	if marksOf(in.Node).IsScaledDown() { // that node does not come back
		return nil
	}
	waiting := in.Cluster.WaitingPods()
	if len(waiting) == 0 {
		return nil
	}
	cordoned, began := cordonedWith(in.Node, in.Cluster.ClusterNodes(), now)
	waiting = slices.DeleteFunc(waiting, func(pod *corev1.Pod) bool {
		return !slices.ContainsFunc(cordoned, func(host place.Node) bool { return waiters.HasLostNode(pod, host, began) })
	})
	isDown := map[pods.Workload]bool{}
	for _, pod := range waiting {
		of, _ := pods.WorkloadOf(pod)
		if _, isRead := isDown[of]; !isRead && len(isDown) < waiters.MostWorkloads {
			isDown[of] = in.Cluster.IsDown(of)
		}
		if !in.Cluster.AllLaunches().ThatCanHelp(pod).PromiseNodeTo(pods.KeyOf(pod), now) {
			stillServes := func(old *corev1.Pod) bool {
				return pods.IsReady(old) && old.DeletionTimestamp == nil && pods.ParentOf(old) == pods.ParentOf(pod)
			}
			mayHaveLeft := len(cordoned) == 1 && !slices.ContainsFunc(in.pods(), stillServes)
			all = append(all, waiter{pods.ParentOf(pod), pods.UnschedulableSince(pod), isDown[of], mayHaveLeft})
		}
	}
	return all
}

// cordonedWith returns the node, and those that were cordoned together with it. People drain such nodes one after the other, and bring them back
// at the end. It also returns before when a pod cannot have lost its node to any drain that is under way.
func cordonedWith(drained view.Node, all []view.Node, now time.Time) (together []place.Node, began time.Time) {
	const moment = time.Minute
	first := now
	for _, n := range all {
		if !n.IsOther || !n.IsDrained || marksOf(n).IsScaledDown() {
			continue
		}
		first = times.EarlierOf(first, DrainedSince(n))
		if !n.Unschedulable { // the taint of an update has no time
			first = times.EarlierOf(first, now.Add(-pods.RecoveryTime))
		}
		if DrainedSince(n).Sub(DrainedSince(drained)).Abs() < moment {
			n.Taints = slices.DeleteFunc(slices.Clone(n.Taints), drainer.IsTaintOfDrain)
			together = append(together, n.Node)
		}
	}
	// Kubernetes taints a node only after its cordon.
	return together, times.LaterOf(first.Add(-moment), now.Add(-pods.RecoveryTime))
}
