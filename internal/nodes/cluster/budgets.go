package cluster

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Label is a label in a namespace. It is the key of the indexes of pods and budgets.
type Label struct{ Namespace, Key, Value string }

// LabelsFor returns labels of which each pod that the selector selects has exactly one, so that fewest is as small as possible. It returns
// the namespace without a key if the selector requires no value.
func LabelsFor(namespace string, selector labels.Selector, count func(Label) int) []Label {
	requirements, _ := selector.Requirements()
	best, fewest := []Label{{Namespace: namespace}}, math.MaxInt
	for _, r := range requirements {
		if op := r.Operator(); op != selection.Equals && op != selection.DoubleEquals && op != selection.In {
			continue
		}
		var found []Label
		n := 0
		for _, value := range r.Values().List() {
			found = append(found, Label{namespace, r.Key(), value})
			n += count(found[len(found)-1])
		}
		if n < fewest {
			best, fewest = found, n
		}
	}
	return best
}

// budgetIndex finds the PodDisruptionBudgets of a pod without trying all of them.
type budgetIndex struct {
	budgets   []pods.Budget
	selectors []labels.Selector
	isFixed   []bool          // see hasFixedSpec
	byLabel   map[Label][]int // without a key: the budgets of the namespace that require no label
}

func (x *budgetIndex) add(b *policyv1.PodDisruptionBudget) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil { // the API server accepts no such budget
		return
	}
	keys := LabelsFor(b.Namespace, selector, func(l Label) int { return len(x.byLabel[l]) })
	for _, key := range keys {
		x.byLabel[key] = append(x.byLabel[key], len(x.budgets))
	}
	x.isFixed = append(x.isFixed, hasFixedSpec(b))
	x.selectors, x.budgets = append(x.selectors, selector), append(x.budgets, BudgetFrom(b))
}

// BudgetFrom returns a budget without its pods.
func BudgetFrom(b *policyv1.PodDisruptionBudget) pods.Budget {
	return pods.Budget{
		Namespace: b.Namespace, Name: b.Name,
		Allowed: int(b.Status.DisruptionsAllowed), Healthy: int(b.Status.CurrentHealthy), Desired: int(b.Status.DesiredHealthy),
		Unhealthy: b.Spec.UnhealthyPodEvictionPolicy != nil && *b.Spec.UnhealthyPodEvictionPolicy == policyv1.AlwaysAllow,
		Stale:     b.Status.ObservedGeneration < b.Generation,
		Expected:  int(b.Status.ExpectedPods), ClosedSince: closedSince(b),
		WhyNotComputed: whyNotComputed(b), SaysNever: SaysNever(b), WantsEveryPod: WantsEveryPod(b, int(b.Status.ExpectedPods)+1),
		HasOwner: len(b.OwnerReferences) > 0, SpecSince: specSince(b),
	}
}

// SaysNever reports whether the limit of a budget allows no eviction, however many pods there are.
func SaysNever(b *policyv1.PodDisruptionBudget) bool {
	if limit := b.Spec.MaxUnavailable; limit != nil {
		return limit.String() == "0" || limit.String() == "0%"
	}
	return b.Spec.MinAvailable != nil && b.Spec.MinAvailable.String() == "100%"
}

// WantsEveryPod reports whether a budget that expects so many pods allows no eviction although all of them are healthy.
func WantsEveryPod(b *policyv1.PodDisruptionBudget, expected int) bool {
	if b.Spec.MaxUnavailable != nil {
		mayMiss, _ := intstr.GetScaledValueFromIntOrPercent(b.Spec.MaxUnavailable, expected, true) // the API server has checked the values
		return mayMiss == 0
	}
	wanted, err := intstr.GetScaledValueFromIntOrPercent(b.Spec.MinAvailable, expected, true)
	return err != nil || wanted >= expected // a budget without a limit never opens
}

// noteDrains finds the budgets that a drain has closed.
func (x *budgetIndex) noteDrains(ctx context.Context, drains Drains, from PodSource) (err error) {
	for i, b := range x.budgets {
		if x.isFixed[i] {
			continue
		}
		if x.budgets[i].InDrain, err = drains.haveClosed(ctx, from, b, x.selectors[i]); err != nil {
			return fmt.Errorf("read the pods of PodDisruptionBudget %s/%s: %w", b.Namespace, b.Name, err)
		}
	}
	return nil
}

// hasFixedSpec reports whether no operator can have closed the budget, because nobody has changed it since long before. A hand-over or a
// switchover opens such a budget only for a moment.
func hasFixedSpec(b *policyv1.PodDisruptionBudget) bool {
	return b.Generation == 1 && !b.CreationTimestamp.IsZero() && closedSince(b).Sub(b.CreationTimestamp.Time) >= pods.RecoveryTime
}

func closedSince(b *policyv1.PodDisruptionBudget) time.Time {
	if c := meta.FindStatusCondition(b.Status.Conditions, policyv1.DisruptionAllowedCondition); c != nil && c.Status == metav1.ConditionFalse {
		return c.LastTransitionTime.Time
	}
	return time.Time{}
}

// whyNotComputed quotes why Kubernetes cannot compute a budget, or returns "".
func whyNotComputed(b *policyv1.PodDisruptionBudget) string {
	hasNoLimit := b.Spec.MinAvailable == nil && b.Spec.MaxUnavailable == nil
	if hasNoLimit && b.Status.DisruptionsAllowed == 0 && b.Status.DesiredHealthy == 0 {
		return pods.WhyNoLimit
	}
	c := meta.FindStatusCondition(b.Status.Conditions, policyv1.DisruptionAllowedCondition)
	if c == nil || c.Reason != policyv1.SyncFailedReason {
		return ""
	}
	return strings.TrimSuffix(c.Reason+": "+c.Message, ": ")
}

// selecting returns the budgets that select at least one of the pods.
func (x *budgetIndex) selecting(some []*corev1.Pod) (found []pods.Budget) {
	selected := map[int][]string{}
	for _, pod := range some {
		try := func(key Label) {
			for _, i := range x.byLabel[key] {
				if x.selectors[i].Matches(labels.Set(pod.Labels)) {
					selected[i] = append(selected[i], pod.Name)
				}
			}
		}
		try(Label{Namespace: pod.Namespace})
		for key, value := range pod.Labels {
			try(Label{pod.Namespace, key, value})
		}
	}
	for _, i := range slices.Sorted(maps.Keys(selected)) {
		b := x.budgets[i]
		b.Pods = selected[i]
		found = append(found, b)
	}
	return found
}
