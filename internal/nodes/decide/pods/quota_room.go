package pods

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Excess is the answer of a ResourceQuota that has no room for a new pod. It has only the resources that are short.
type Excess struct {
	Quota                 string
	Requested, Used, Hard corev1.ResourceList
}

// Shortage says that a ResourceQuota has too little of a resource for a successor.
type Shortage struct {
	Quota   string // empty if there is no shortage
	Numbers string // for people
}

// ShortageBeside returns the first quota that has no room for the successor while the old pod runs.
func (all Quotas) ShortageBeside(old *corev1.Pod, next Successor) Shortage {
	return all.shortage(old, next, nil)
}

// ShortageAfter returns the first quota that has no room for the successor even when the old pod is gone.
func (all Quotas) ShortageAfter(old *corev1.Pod, next Successor) Shortage {
	// Most namespaces have no quota, and a forecast asks for every pod.
	if len(all) == 0 && next.Excess == nil {
		return Shortage{}
	}
	return all.shortage(old, next, quotaUsage(old))
}

// QuotaGrowth returns how much more than the old pod the successor counts in a quota. It is empty if that is nothing.
func (s Successor) QuotaGrowth(old *corev1.Pod) corev1.ResourceList {
	return surplus(s.quotaUsage(old), quotaUsage(old))
}

// AfterGrowth returns the quotas as they are when the successor has replaced the old pod. A successor that is smaller frees nothing.
func (all Quotas) AfterGrowth(old *corev1.Pod, next Successor) Quotas {
	growth := next.QuotaGrowth(old)
	if len(growth) == 0 {
		return all
	}
	after := slices.Clone(all)
	for i, q := range after {
		if countsFor(q.Spec, old) {
			after[i].Status.Used = corev1.ResourceList{}
			AddResources(after[i].Status.Used, q.Status.Used)
			AddResources(after[i].Status.Used, growth)
		}
	}
	return after
}

func (all Quotas) shortage(old *corev1.Pod, next Successor, freed corev1.ResourceList) Shortage {
	if len(all) == 0 && next.Excess == nil {
		return Shortage{}
	}
	needs := next.quotaUsage(old)
	for _, q := range all.including(next.Excess) {
		var short Shortage
		switch {
		case countsFor(q.Spec, old):
			short = shortageIn(q, needs, freed)
		case next.Excess != nil && next.Excess.Quota == q.Name: // only the successor is in its scope
			short = shortageIn(q, needs, nil)
		}
		if short.Quota != "" {
			return short
		}
	}
	return Shortage{}
}

// including adds the quota that has answered, if the list lacks it. The list is newer than the answer.
func (all Quotas) including(e *Excess) Quotas {
	if e == nil || slices.ContainsFunc(all, func(q corev1.ResourceQuota) bool { return q.Name == e.Quota }) {
		return all
	}
	return append(slices.Clip(all), corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: e.Quota}, Spec: corev1.ResourceQuotaSpec{Hard: e.Hard}, Status: corev1.ResourceQuotaStatus{Used: e.Used},
	})
}

func shortageIn(q corev1.ResourceQuota, needs, freed corev1.ResourceList) Shortage {
	for _, name := range slices.Sorted(maps.Keys(q.Spec.Hard)) {
		hard, need := q.Spec.Hard[name], needs[name]
		others := q.Status.Used[name].DeepCopy()
		others.Sub(freed[name])
		sum := others.DeepCopy()
		sum.Add(need)
		if need.Sign() > 0 && sum.Cmp(hard) > 0 {
			return Shortage{q.Name, fmt.Sprintf("%s allows %s=%s, other pods use %s, and it needs %s", q.Name, name, &hard, &others, &need)}
		}
	}
	return Shortage{}
}
