package report

import (
	"cmp"
	"context"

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
		healthy := countSelected(b, o.index)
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
	}
}

func countSelected(b *policyv1.PodDisruptionBudget, all *podIndex) (n int) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return 0
	}
	_ = all.EachPod(context.Background(), b.Namespace, selector, func(pod *corev1.Pod) { // an index does not fail
		if pod.Namespace == b.Namespace && pod.DeletionTimestamp == nil && !pods.HasFinished(pod) {
			n++
		}
	})
	return n
}
