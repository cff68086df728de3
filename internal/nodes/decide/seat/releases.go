package seat

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// When many Deployments change at once, their first new pods come seconds later, just as the room of a held pod is free. Their revisions have
// no name yet. So for these seconds, a bar names such a Deployment by its selector, if tasuki has seen that the new template is harmless (N-426).

// Release is a Deployment whose template has no pod yet.
type Release struct {
	deployment pods.Workload
	selector   *metav1.LabelSelector
	next       needs
}

// ReleaseOf returns nil unless such a pod is about to come, has no priority class, and its facts are small enough to keep.
// With the strategy Recreate, the pod comes only when the old ones are gone, and it may have to return to its node.
func ReleaseOf(d *appsv1.Deployment) *Release {
	lacksPod := d.Status.ObservedGeneration < d.Generation || d.Status.UpdatedReplicas == 0
	startsPods := *cmp.Or(d.Spec.Replicas, new(int32(1))) > 0 && !d.Spec.Paused
	recreates := d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
	if !lacksPod || !startsPods || recreates || d.Spec.Template.Spec.PriorityClassName != "" {
		return nil
	}
	next := needsOf(&corev1.Pod{Spec: d.Spec.Template.Spec})
	if next.nodeRules.Size()+d.Spec.Selector.Size() > mostFactBytes {
		return nil
	}
	return &Release{deployment: pods.Workload{Kind: "Deployment", Namespace: d.Namespace, Name: d.Name}, selector: d.Spec.Selector, next: next}
}

// termsForReleases names a Deployment only if the bar also names all its revisions, because admission can add to a template.
func termsForReleases(site Site, queue Queue, barred sets.Set[revisionName], mustPass []identity) (terms []corev1.PodAffinityTerm) {
	if len(queue.Releases) == 0 {
		return nil
	}
	isBarred := map[pods.Workload]bool{}
	ofNamespace := map[string][]Revision{}
	for _, r := range queue.Revisions {
		others, isKnown := isBarred[r.parent]
		isBarred[r.parent] = barred.Has(r.name) && (others || !isKnown)
		ofNamespace[r.name.namespace] = append(ofNamespace[r.name.namespace], r)
	}
	sorted := slices.SortedFunc(slices.Values(queue.Releases), func(a, b *Release) int {
		return cmp.Or(cmp.Compare(a.deployment.Namespace, b.deployment.Namespace), cmp.Compare(a.deployment.Name, b.deployment.Name))
	})
	for _, r := range sorted {
		selector := r.selector.DeepCopy()
		// A Job of the same chart often has the same labels.
		selector.MatchExpressions = append(selector.MatchExpressions,
			metav1.LabelSelectorRequirement{Key: appsv1.DefaultDeploymentUniqueLabelKey, Operator: metav1.LabelSelectorOpExists})
		term := onSameNode(r.deployment.Namespace, selector)
		isInTheWay := slices.ContainsFunc(mustPass, func(id identity) bool { return selects(term, id) })
		// The next template of that other Deployment may be one that no bar may name.
		selectsOthers := slices.ContainsFunc(ofNamespace[r.deployment.Namespace], func(other Revision) bool {
			return other.parent != r.deployment && other.mayMatch(term)
		})
		if isBarred[r.deployment] && canDoWithout(site, r.next, queue) && !isInTheWay && !selectsOthers {
			terms = append(terms, term)
		}
	}
	return terms
}

func selects(term corev1.PodAffinityTerm, id identity) bool {
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	return err == nil && slices.Contains(term.Namespaces, id.namespace) && selector.Matches(id.labels)
}
