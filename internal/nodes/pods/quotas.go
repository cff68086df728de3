package pods

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	podresource "k8s.io/component-helpers/resource"
)

// Quotas are the ResourceQuotas of one namespace.
type Quotas []corev1.ResourceQuota

// FullFor returns the name of a quota that has no room for copies of these pods, or "". It ignores quotas with scopes.
func (all Quotas) FullFor(some ...*corev1.Pod) string {
	if len(all) == 0 {
		return ""
	}
	needs := corev1.ResourceList{}
	for _, pod := range some {
		AddResources(needs, quotaUsage(pod))
	}
	for _, q := range all {
		if len(q.Spec.Scopes) > 0 || q.Spec.ScopeSelector != nil {
			continue
		}
		for name, most := range q.Spec.Hard {
			if sum, isCounted := needs[name]; isCounted {
				sum = sum.DeepCopy()
				if sum.Add(q.Status.Used[name]); sum.Cmp(most) > 0 {
					return q.Name
				}
			}
		}
	}
	return ""
}

func quotaUsage(pod *corev1.Pod) corev1.ResourceList {
	one := resource.MustParse("1")
	usage := corev1.ResourceList{corev1.ResourcePods: one, "count/pods": one}
	for name, amount := range Requests(pod) {
		usage[name], usage["requests."+name] = amount, amount
	}
	for name, amount := range podresource.PodLimits(pod, podresource.PodResourcesOptions{}) {
		usage["limits."+name] = amount
	}
	return usage
}
