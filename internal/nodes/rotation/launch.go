package rotation

import (
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// addLaunch adds what Karpenter last said about a placeholder for which it launches no node. If it said something, or if a new node
// stalls, other pods may wait for a node, too.
func (r *Underway) addLaunch() {
	if p := r.Placeholder; p == nil || p.NodeName != "" || !p.Waiting.Applies() || r.Old == nil {
		return
	}
	s, p := r.Pool, *r.Placeholder
	var last time.Time
	for _, one := range r.Placeholders {
		if one.NodeName != "" {
			continue
		}
		if said := s.Reads.Refusals.Get(RefusalOf(one.UID), s.needs); said.Message != "" && (last.IsZero() || said.At.After(last)) {
			p, last = *one, said.At
			p.Launch = said.Message
		}
	}
	if p.Launch != "" || r.NewNodeStalls() {
		for _, pod := range s.Reads.Unschedulable.Get(UnschedulablePods{}, s.needs) {
			if needsOldNode(pod, s.Nodes[r.node], r.Started.At) && (p.Launch != "" || r.FitsOldNode(pod)) {
				p.WaitingPod = pod.Namespace + "/" + pod.Name
			}
		}
	}
	own := *r.Rotation // the snapshot stays as it is
	own.Placeholder, r.Rotation = &p, &own
}

// needsOldNode reports whether the pod has found no node since the rotation began, and could run on the cordoned one.
func needsOldNode(pod *corev1.Pod, old Node, began time.Time) bool {
	waits := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable && !c.LastTransitionTime.Time.Before(began)
	})
	if began.IsZero() || !waits || pod.Labels[pods.LabelPlaceholder] != "" || pod.DeletionTimestamp != nil {
		return false
	}
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(old.object())
	_, repelled := scheduling.FindMatchingUntoleratedTaint(logr.Discard(), old.Taints, pod.Spec.Tolerations, func(t *corev1.Taint) bool {
		return t.Key != corev1.TaintNodeUnschedulable && t.Effect != corev1.TaintEffectPreferNoSchedule // the first is our cordon
	}, true)
	return err == nil && matches && !repelled
}
