package seat

import (
	"cmp"
	"maps"
	"slices"
	"unique"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// The scheduler places a new pod within milliseconds, so a bar has to name it before it exists (N-425). This file judges each revision of a
// Deployment by the pods that it has. A bar names no template that tasuki has not seen, because a release can raise the priority or tie its pod to a node.

// mostRevisions limits the size of a bar.
const mostRevisions = 1000

// revision names the pods of one template of a Deployment.
type revision struct{ namespace, hash string }

func revisionOf(pod *corev1.Pod) revision {
	return revision{pod.Namespace, pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]}
}

// Regular stands for the pods of a revision that have the same needs. The controller keeps one for each, so it is no whole pod.
type Regular struct {
	revision   revision
	deployment string
	Priority   int32

	// NodeRules is an encoded PodSpec with the node selector, the node affinity and the tolerations. It is empty if the pods need more than that and room.
	NodeRules string
}

func regularOf(pod *corev1.Pod) Regular {
	r := Regular{revision: revisionOf(pod), deployment: pods.ParentOf(pod).Name, Priority: priorityOf(pod)}
	if !fitsAnywhere(pod) || !onlyNeedsRoom(pod) {
		return r
	}
	affinity := &corev1.Affinity{NodeAffinity: cmp.Or(pod.Spec.Affinity, &corev1.Affinity{}).NodeAffinity}
	rules := corev1.PodSpec{NodeSelector: pod.Spec.NodeSelector, Affinity: affinity, Tolerations: pod.Spec.Tolerations}
	if encoded, err := rules.Marshal(); err == nil {
		r.NodeRules = string(encoded)
	}
	return r
}

// regulars counts the pods of each Regular.
type regulars struct {
	of     map[types.UID]unique.Handle[Regular]
	counts map[unique.Handle[Regular]]int
}

func newRegulars() regulars {
	return regulars{of: map[types.UID]unique.Handle[Regular]{}, counts: map[unique.Handle[Regular]]int{}}
}

// note reports whether the pod is the first of its Regular.
func (all regulars) note(pod *corev1.Pod, isGone bool) (isFirst bool) {
	r, isKnown := all.of[pod.UID]
	switch {
	case isGone && isKnown:
		delete(all.of, pod.UID)
		all.counts[r]--
		if all.counts[r] == 0 {
			delete(all.counts, r)
		}
	case !isGone && !isKnown && isOfDeployment(pod):
		r = unique.Make(regularOf(pod))
		all.of[pod.UID] = r
		all.counts[r]++
		return all.counts[r] == 1
	}
	return false
}

func isOfDeployment(pod *corev1.Pod) bool { return revisionOf(pod).hash != "" }

// judge says whether a bar would harm a Regular. Most have the same NodeRules, so it remembers its answers.
type judge struct {
	site          Site
	queue         Queue
	hasOtherPlace map[string]bool // by NodeRules
}

func newJudge(site Site, queue Queue) *judge {
	return &judge{site: site, queue: queue, hasOtherPlace: map[string]bool{"": false}}
}

func (j *judge) isHarmless(r Regular) bool {
	if _, isJudged := j.hasOtherPlace[r.NodeRules]; !isJudged {
		pod := &corev1.Pod{}
		err := pod.Spec.Unmarshal([]byte(r.NodeRules))
		j.hasOtherPlace[r.NodeRules] = err == nil && j.site.suitsNewNode(pod) && j.site.hasOpenNodeFor(pod, j.queue)
	}
	return j.hasOtherPlace[r.NodeRules] && r.Priority <= j.queue.LowestPriority
}

// barredRevisions returns those that have only harmless Regulars, and none of the pods that must pass.
func barredRevisions(j *judge, mustPass []*corev1.Pod) sets.Set[revision] {
	barred, passing := sets.New[revision](), sets.New[revision]()
	for _, pod := range mustPass {
		passing.Insert(revisionOf(pod))
	}
	for _, r := range j.queue.Regulars {
		if j.isHarmless(r) {
			barred.Insert(r.revision)
		} else {
			passing.Insert(r.revision)
		}
	}
	return barred.Difference(passing)
}

// termsFor returns one term for each namespace, in a fixed order.
func termsFor(revisions sets.Set[revision]) (terms []corev1.PodAffinityTerm) {
	sorted := slices.SortedFunc(maps.Keys(revisions), func(a, b revision) int {
		return cmp.Or(cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.hash, b.hash))
	})
	var last revision
	for _, r := range sorted[:min(len(sorted), mostRevisions)] {
		if r.namespace != last.namespace {
			terms = append(terms, onSameNode(r.namespace, &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
				{Key: appsv1.DefaultDeploymentUniqueLabelKey, Operator: metav1.LabelSelectorOpIn},
			}}))
		}
		in := &terms[len(terms)-1].LabelSelector.MatchExpressions[0]
		in.Values = append(in.Values, r.hash)
		last = r
	}
	return terms
}
