package seat

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
)

// When many Deployments change at once, their first new pods come seconds later, just as the room of a held pod is free. Their revisions have
// no name yet. So for these seconds, a bar names such a Deployment by its selector, if tasuki has seen that the new template is harmless (N-426).

// Release is a Deployment whose template has no pod yet.
type Release struct {
	name     string
	selector *metav1.LabelSelector
	next     Regular
}

// ReleaseOf returns nil unless such a pod is about to come, and has no priority class.
func ReleaseOf(d *appsv1.Deployment) *Release {
	lacksPod := d.Status.ObservedGeneration < d.Generation || d.Status.UpdatedReplicas == 0
	startsPods := *cmp.Or(d.Spec.Replicas, new(int32(1))) > 0 && !d.Spec.Paused
	if !lacksPod || !startsPods || d.Spec.Template.Spec.PriorityClassName != "" {
		return nil
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace}, Spec: d.Spec.Template.Spec}
	return &Release{name: d.Name, selector: d.Spec.Selector, next: regularOf(pod)}
}

// termsForReleases names a Deployment only if the bar also names all its revisions, because admission can add to a template.
func termsForReleases(j *judge, barred sets.Set[revision], mustPass []*corev1.Pod) (terms []corev1.PodAffinityTerm) {
	if len(j.queue.Releases) == 0 {
		return nil
	}
	type deployment struct{ namespace, name string }
	isBarred := map[deployment]bool{}
	for _, r := range j.queue.Regulars {
		d := deployment{r.revision.namespace, r.deployment}
		others, isKnown := isBarred[d]
		isBarred[d] = barred.Has(r.revision) && (others || !isKnown)
	}
	sorted := slices.SortedFunc(slices.Values(j.queue.Releases), func(a, b *Release) int {
		return cmp.Or(cmp.Compare(a.next.revision.namespace, b.next.revision.namespace), cmp.Compare(a.name, b.name))
	})
	for _, r := range sorted {
		namespace := r.next.revision.namespace
		selector := r.selector.DeepCopy()
		// A Job of the same chart often has the same labels.
		selector.MatchExpressions = append(selector.MatchExpressions,
			metav1.LabelSelectorRequirement{Key: appsv1.DefaultDeploymentUniqueLabelKey, Operator: metav1.LabelSelectorOpExists})
		term := onSameNode(namespace, selector)
		isInTheWay := slices.ContainsFunc(mustPass, func(pod *corev1.Pod) bool { return selects(term, pod) })
		if isBarred[deployment{namespace, r.name}] && j.isHarmless(r.next) && !isInTheWay {
			terms = append(terms, term)
		}
	}
	return terms
}

func selects(term corev1.PodAffinityTerm, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	return err == nil && slices.Contains(term.Namespaces, pod.Namespace) && selector.Matches(labels.Set(pod.Labels))
}
