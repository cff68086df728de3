package view

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

var emptyNode = pods.NewOnNode(nil, nil)

// OnNode returns the pods of a node and their PodDisruptionBudgets. A NodeClaim without a node has none.
func (c *Cluster) OnNode(node string) *pods.OnNode {
	if node != "" {
		if on := c.Pods.Get(PodsOn(node), c.Needs); on != nil {
			return on
		}
	}
	return emptyNode
}

// PodsOn returns the pods of a node. Do not change the result.
func (c *Cluster) PodsOn(node string) []*corev1.Pod { return c.OnNode(node).Pods }

// BudgetsOn returns the budgets that select a pod of the node. Do not change the result.
func (c *Cluster) BudgetsOn(node string) []pods.Budget { return c.OnNode(node).Budgets }

// ReplicasOf returns the pods of the same workload, on all nodes.
func (c *Cluster) ReplicasOf(pod *corev1.Pod) []workload.Pod { return c.Siblings(pods.SiblingsOf(pod)) }

// Siblings returns the pods of one owner, on all nodes.
func (c *Cluster) Siblings(key pods.Siblings) []workload.Pod {
	return c.Replicas.Get(ReplicasOf(key), c.Needs)
}

// Reader returns a function that gets a workload, or nil if it does not exist.
func (c *Cluster) Reader(withPods bool) func(workload.Count) *workload.State {
	return func(count workload.Count) *workload.State {
		count.IsDoubted = false // it needs no other read
		return c.Workloads.Get(WorkloadNamed{count, withPods}, c.Needs)
	}
}

// Workload returns nil if the workload does not exist.
func (c *Cluster) Workload(w pods.Workload, withPods bool) *workload.State {
	return c.Reader(withPods)(workload.Count{Workload: w})
}

// WorkloadState returns a workload without its pods, or nil if it does not exist.
func (c *Cluster) WorkloadState(w pods.Workload) *workload.State { return c.Workload(w, false) }

// PodsOf returns the pods of a workload, on all nodes.
func (c *Cluster) PodsOf(count workload.Count) []workload.Pod {
	if w := c.Reader(true)(count); w != nil {
		return w.Pods
	}
	return nil
}

// MoveOf returns a pod that is handed over with its owners.
func (c *Cluster) MoveOf(pod *corev1.Pod, now time.Time) workload.Move {
	return workload.NewMove(pod, now, c.Workload)
}

// QuotasIn returns the ResourceQuotas of a namespace.
func (c *Cluster) QuotasIn(namespace string) pods.Quotas {
	return c.Quotas.Get(QuotasIn(namespace), c.Needs)
}

// ClaimsFor returns the PersistentVolumeClaims of the namespace of a pod. It reads none for a pod without one.
func (c *Cluster) ClaimsFor(pod *corev1.Pod) pods.Claims {
	if !pods.HasClaim(pod) {
		return pods.Claims{}
	}
	return c.Claims.Get(ClaimsIn(pod.Namespace), c.Needs)
}

// TryHandOver returns what admission says to the hand-over of a pod to this Deployment.
func (c *Cluster) TryHandOver(pod *corev1.Pod, deployment *workload.State) workload.Obstacle {
	return c.DryRuns.Get(DryRunOf{pods.KeyOf(pod), deployment.UID}, c.Needs)
}

// TrySuccessor returns what a dry run shows of the pod that would take the place of this one.
func (c *Cluster) TrySuccessor(pod *corev1.Pod) pods.Successor {
	if !workload.AsksForSuccessor(pod) {
		return pods.Successor{}
	}
	key := SuccessorOf{Namespace: pod.Namespace, Pod: pod.Name}
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner.Kind == "ReplicaSet" { // its pods are all alike
		key.Pod, key.ReplicaSet = "", owner.Name
	}
	return c.Successors.Get(key, c.Needs)
}

// UnschedulablePods returns the pods for which the scheduler finds no node. Do not change the result.
func (c *Cluster) UnschedulablePods() []*corev1.Pod {
	return c.Unschedulable.Get(UnschedulablePods{}, c.Needs)
}

// AllLaunches returns what autoscalers say about those pods.
func (c *Cluster) AllLaunches() pods.Launches { return c.Launches.Get(AllLaunches{}, c.Needs) }
