package view

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// UnstartedIn asks for the pods of a namespace that have a PersistentVolumeClaim, and may still wait for its volume.
type UnstartedIn string

// UnstartedIn returns such pods, with or without a node. Do not change the result.
func (c *Cluster) UnstartedIn(namespace string) []*corev1.Pod {
	return c.Unstarted.Get(UnstartedIn(namespace), c.Needs)
}

// WaitingPods returns the pods for which the scheduler finds no node, those that have waited longest first.
func (c *Cluster) WaitingPods() []*corev1.Pod {
	all := slices.DeleteFunc(slices.Clone(c.UnschedulablePods()), func(pod *corev1.Pod) bool { return pods.UnschedulableSince(pod).IsZero() })
	slices.SortStableFunc(all, func(a, b *corev1.Pod) int { return pods.UnschedulableSince(a).Compare(pods.UnschedulableSince(b)) })
	return all
}

// IsDown reports whether a workload has no ready pod, or has lost its majority. It leaves out the budgets. One that allows the loss of a majority
// does not ask for a longer loss.
func (c *Cluster) IsDown(of pods.Workload) bool {
	w := c.Workload(of, true)
	if w == nil || len(w.Pods) == 0 {
		return false
	}
	ready := slices.DeleteFunc(slices.Clone(w.Pods), func(p workload.Pod) bool { return !p.Ready })
	return interruption.Readiness{Kind: of.Kind, Replicas: w.Replicas, Ready: len(ready)}.IsDown()
}
