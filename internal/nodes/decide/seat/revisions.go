package seat

import (
	"maps"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// The scheduler places a new pod within milliseconds, so a bar has to name it before it exists (N-425). This file judges each revision of a
// Deployment by the pods that it has. A bar names no template that tasuki has not seen, because a release can raise the priority or tie its pod to a node.

// mostRevisions limits the size of a bar, and so the number of revisions whose needs and labels are kept.
const mostRevisions = 1000

// revisionName selects the pods of one template of a Deployment.
type revisionName struct{ namespace, hash string }

func (id identity) revision() revisionName {
	return revisionName{id.namespace, id.labels[appsv1.DefaultDeploymentUniqueLabelKey]}
}

// Revision is a template of a Deployment that has pods.
type Revision struct {
	name   revisionName
	parent pods.Workload
	pods   int

	// labels are those of its first pod. They are nil if they are too large, or if there are too many revisions.
	labels labels.Set
}

// mayMatch reports whether a term can select the pods of the revision.
func (r Revision) mayMatch(term corev1.PodAffinityTerm) bool {
	if r.labels == nil {
		return slices.Contains(term.Namespaces, r.name.namespace)
	}
	return selects(term, identity{namespace: r.name.namespace, labels: r.labels})
}

// revisions follows the revisions of all Deployments.
type revisions struct {
	all   map[revisionName]*Revision
	ofPod map[types.UID]*Revision

	// barrable has the revisions that a bar may name, with the needs that all their pods share.
	barrable map[revisionName]needs
}

func newRevisions() revisions {
	return revisions{all: map[revisionName]*Revision{}, ofPod: map[types.UID]*Revision{}, barrable: map[revisionName]needs{}}
}

// note reports whether a bar may have to change.
func (r revisions) note(pod *corev1.Pod, isGone bool) (isNews bool) {
	isKnown := r.ofPod[pod.UID] != nil
	switch {
	case isGone && isKnown:
		r.remove(pod.UID)
	case !isGone && !isKnown && pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] != "":
		return r.add(pod)
	}
	return false
}

func (r revisions) add(pod *corev1.Pod) (isNews bool) {
	id := identityOf(pod)
	name := id.revision()
	isFirst := r.all[name] == nil
	if isFirst {
		r.all[name] = &Revision{name: name, parent: id.parent}
		if len(r.all) <= mostRevisions && len(id.labels.String()) <= mostFactBytes {
			r.all[name].labels = maps.Clone(id.labels)
		}
	}
	r.all[name].pods++
	r.ofPod[pod.UID] = r.all[name]

	if isFirst {
		if n := needsOf(pod); !n.isTied && n.nodeRules.Size() <= mostFactBytes && len(r.barrable) < mostRevisions {
			r.barrable[name] = n
		}
		return true
	}
	// If admission gives different needs to the pods of one template, nobody knows those of the next pod.
	if shared, isBarrable := r.barrable[name]; isBarrable && !reflect.DeepEqual(shared, needsOf(pod)) {
		delete(r.barrable, name)
		return true
	}
	return false
}

func (r revisions) remove(pod types.UID) {
	revision := r.ofPod[pod]
	delete(r.ofPod, pod)
	revision.pods--
	if revision.pods == 0 {
		delete(r.all, revision.name)
		delete(r.barrable, revision.name)
	}
}

// barredRevisions returns those that can do without the node, and have none of the pods that must pass.
// All revisions of a Deployment that restarts here pass. One of them is that of the successor, which tasuki can see before the scheduler does.
func barredRevisions(site Site, restarts []Restart, queue Queue, mustPass []identity) sets.Set[revisionName] {
	barred := sets.New[revisionName]()
	for name, n := range queue.barrable {
		if canDoWithout(site, n, queue) {
			barred.Insert(name)
		}
	}
	for _, id := range mustPass {
		barred.Delete(id.revision())
	}
	restarting := sets.New[pods.Workload]()
	for _, r := range restarts {
		restarting.Insert(pods.ParentOf(r.Pod))
	}
	for _, r := range queue.Revisions {
		if restarting.Has(r.parent) {
			barred.Delete(r.name)
		}
	}
	return barred
}

// termsFor returns one term for each namespace, in a fixed order.
func termsFor(names sets.Set[revisionName]) (terms []corev1.PodAffinityTerm) {
	hashes := map[string][]string{}
	for name := range names {
		hashes[name.namespace] = append(hashes[name.namespace], name.hash)
	}
	for _, namespace := range slices.Sorted(maps.Keys(hashes)) {
		slices.Sort(hashes[namespace])
		in := metav1.LabelSelectorRequirement{Key: appsv1.DefaultDeploymentUniqueLabelKey, Operator: metav1.LabelSelectorOpIn, Values: hashes[namespace]}
		terms = append(terms, onSameNode(namespace, &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{in}}))
	}
	return terms
}
