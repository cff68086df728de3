package report

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// fillBudgetStatus gives a status to each PodDisruptionBudget that no cluster has seen. Its pods in the input count as healthy.
func (o *Objects) fillBudgetStatus() {
	for i := range o.Budgets {
		b := &o.Budgets[i]
		if s := b.Status; b.UID != "" || s.ObservedGeneration != 0 || s.DisruptionsAllowed != 0 || s.CurrentHealthy != 0 || s.DesiredHealthy != 0 {
			continue
		}
		selected := selectedBy(b, o.index)
		healthy := len(slices.DeleteFunc(slices.Clone(selected), func(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil || pods.HasFinished(pod) }))
		desired, err := intstr.GetScaledValueFromIntOrPercent(cmp.Or(b.Spec.MaxUnavailable, b.Spec.MinAvailable), healthy, true)
		if err != nil { // without a valid number, Kubernetes allows no eviction either
			continue
		}
		if b.Spec.MaxUnavailable != nil {
			desired = max(0, healthy-desired)
		}
		b.Status = policyv1.PodDisruptionBudgetStatus{
			ObservedGeneration: b.Generation, CurrentHealthy: int32(healthy), DesiredHealthy: int32(desired), DisruptionsAllowed: int32(max(0, healthy-desired)),
			ExpectedPods: int32(healthy),
		}
		failIfUnscalable(b, selected)
	}
}

// failIfUnscalable does what Kubernetes does with a budget that depends on the number of replicas, if a pod has an owner without one.
func failIfUnscalable(b *policyv1.PodDisruptionBudget, selected []*corev1.Pod) {
	needsScale := b.Spec.MaxUnavailable != nil || b.Spec.MinAvailable.Type == intstr.String
	lacksScale := func(pod *corev1.Pod) bool { return pods.OwnedBy(pod, "Job") || pods.OwnedBy(pod, "DaemonSet") }
	if needsScale && slices.ContainsFunc(selected, lacksScale) {
		b.Status.DisruptionsAllowed = 0
		b.Status.Conditions = []metav1.Condition{{
			Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse, Reason: policyv1.SyncFailedReason,
			Message: "it selects a pod of a Job or a DaemonSet, which have no scale subresource",
		}}
	}
}

func selectedBy(b *policyv1.PodDisruptionBudget, all *podIndex) (selected []*corev1.Pod) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return nil
	}
	_ = all.EachPod(context.Background(), b.Namespace, selector, func(pod *corev1.Pod) { // an index does not fail
		if pod.Namespace == b.Namespace {
			selected = append(selected, pod)
		}
	})
	return selected
}
