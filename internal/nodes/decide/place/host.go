package place

import (
	"fmt"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// MissingDaemonSets names the DaemonSets that are Ready on the old node, belong on the host, and are not Ready there.
func (c Cluster) MissingDaemonSets(old, host Node) (parts []string) {
	for _, pod := range c.PodsOn(old.Name) {
		set, _ := pods.WorkloadOf(pod)
		if set.Kind != "DaemonSet" || !pods.IsReady(pod) || pod.DeletionTimestamp != nil {
			continue
		}
		successors := slices.DeleteFunc(slices.Clone(c.PodsOn(host.Name)), func(pod *corev1.Pod) bool { of, _ := pods.WorkloadOf(pod); return of != set })
		switch {
		case slices.ContainsFunc(successors, pods.IsReady):
		case len(successors) > 0:
			parts = append(parts, fmt.Sprintf("%s is not Ready on node %s: pod %s: %s", set, host.Name, successors[0].Name, pods.WhyNotReady(successors[0])))
		case c.belongsOn(set, host):
			parts = append(parts, fmt.Sprintf("%s has no pod on node %s", set, host.Name))
		}
	}
	return parts
}

// belongsOn reports whether the template of a DaemonSet allows the node.
func (c Cluster) belongsOn(set pods.Workload, node Node) bool {
	template := c.Reads.DaemonSets.Get(DaemonSetNamed{Namespace: set.Namespace, Name: set.Name}, c.Needs)
	return template != nil && pods.SuitsAny([]*corev1.Pod{{Spec: *template}}, nil)(node.Object())
}

// WhyNoDevices says why a node may not have the devices of the old one free, or returns "".
func (c Cluster) WhyNoDevices(old, host Node) string {
	if wanted := old.Labels[corev1.LabelInstanceTypeStable]; host.Labels[corev1.LabelInstanceTypeStable] != wanted {
		return fmt.Sprintf("node %s is not of the type %s", host.Name, wanted)
	}
	for _, pod := range c.PodsOn(host.Name) {
		if pods.UsesDevices(pod) && pods.OccupiesNode(pod) {
			return fmt.Sprintf("pod %s uses those of node %s", pods.KeyOf(pod), host.Name)
		}
	}
	for _, d := range c.Reads.Devices.Get(DevicesOf(old.Name), c.Needs) {
		published := 0
		for _, other := range c.Reads.Devices.Get(DevicesOf(host.Name), c.Needs) {
			if other.Driver == d.Driver {
				published = other.Count
			}
		}
		if published < d.Count {
			return fmt.Sprintf("driver %s publishes %d devices for node %s, and %d for the old node", d.Driver, published, host.Name, d.Count)
		}
	}
	return ""
}

// NeedsOldNode reports whether the pod has found no node since the rotation began, and could run on the cordoned one.
func NeedsOldNode(pod *corev1.Pod, old Node, began time.Time) bool {
	waits := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable && !c.LastTransitionTime.Time.Before(began)
	})
	if began.IsZero() || !waits || pod.Labels[pods.LabelPlaceholder] != "" || pod.DeletionTimestamp != nil {
		return false
	}
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(old.Object())
	_, repelled := scheduling.FindMatchingUntoleratedTaint(logr.Discard(), old.Taints, pod.Spec.Tolerations, func(t *corev1.Taint) bool {
		return t.Key != corev1.TaintNodeUnschedulable && t.Effect != corev1.TaintEffectPreferNoSchedule // the first is our cordon
	}, true)
	return err == nil && matches && !repelled
}

// HasRoomFor reports whether a node has room for one more pod, apart from its cordon and taints.
func (c Cluster) HasRoomFor(n Node, pod *corev1.Pod) bool {
	n.Taints, n.Unschedulable = nil, false
	one := []*corev1.Pod{pod}
	return len(pods.Place(one, []pods.Host{{Node: n.Object(), Pods: c.PodsOn(n.Name), Open: true}}, c.VolumesFor(one))) == 0
}
