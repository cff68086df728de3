package seat

import (
	"cmp"
	"maps"
	"slices"
	"time"
	"unique"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// The scheduler places a new pod of a release or a scale-up within milliseconds, so a bar has to name its Deployment before the pod exists
// (N-425). This file judges each Deployment by the pods that it has.

// nameLabels are those that name an application, and outlast its releases. A bar uses the first one that a pod has.
var nameLabels = [...]string{"app.kubernetes.io/name", "app", "k8s-app"}

// mostNames limits the size of a bar.
const mostNames = 1000

// Regular stands for the pods of Deployments that have the same names and the same needs. The controller keeps one for each, so it is no whole pod.
type Regular struct {
	Namespace string
	Names     [len(nameLabels)]string
	Priority  int32

	// NodeRules is an encoded PodSpec with the node selector, the node affinity and the tolerations. It is empty if the pods need more than that and room.
	NodeRules string
}

func regularOf(pod *corev1.Pod) Regular {
	r := Regular{Namespace: pod.Namespace, Priority: priorityOf(pod)}
	for i, key := range nameLabels {
		r.Names[i] = pod.Labels[key]
	}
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

// name is one label of some pods.
type name struct{ namespace, key, value string }

func (r Regular) names() (all []name) {
	for i, value := range r.Names {
		if value != "" {
			all = append(all, name{r.Namespace, nameLabels[i], value})
		}
	}
	return all
}

// regularMemory is how long a pod still counts after its end. Otherwise a bar could name a Deployment again just before the pod that replaces
// an evicted one comes (N-426).
const regularMemory = time.Minute

// regulars counts the pods of each Regular.
type regulars struct {
	of     map[types.UID]unique.Handle[Regular]
	counts map[unique.Handle[Regular]]int
	gone   []goneRegular // the oldest first
}

// goneRegular is a pod that still counts.
type goneRegular struct {
	regular unique.Handle[Regular]
	at      time.Time
}

func newRegulars() *regulars {
	return &regulars{of: map[types.UID]unique.Handle[Regular]{}, counts: map[unique.Handle[Regular]]int{}}
}

// note reports whether the pod is the first of its Regular.
func (all *regulars) note(pod *corev1.Pod, isGone bool, now time.Time) (isFirst bool) {
	all.forget(now.Add(-regularMemory))
	r, isKnown := all.of[pod.UID]
	switch {
	case isGone && isKnown:
		delete(all.of, pod.UID)
		all.gone = append(all.gone, goneRegular{r, now})
	case !isGone && !isKnown && isOfDeployment(pod):
		r = unique.Make(regularOf(pod))
		all.of[pod.UID] = r
		all.counts[r]++
		return all.counts[r] == 1
	}
	return false
}

func (all *regulars) forget(goneBefore time.Time) {
	for len(all.gone) > 0 && all.gone[0].at.Before(goneBefore) {
		r := all.gone[0].regular
		all.gone = all.gone[1:]
		all.counts[r]--
		if all.counts[r] == 0 {
			delete(all.counts, r)
		}
	}
}

func isOfDeployment(pod *corev1.Pod) bool {
	return pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] != ""
}

// barredNames returns the labels that select only Regulars which a bar does no harm, and none of the pods that must pass.
func barredNames(site Site, queue Queue, mustPass []*corev1.Pod) sets.Set[name] {
	if queue.LowestPriority < 0 {
		return nil // a release can raise the priority of its pod, which would then preempt that pod rather than the bar
	}
	barred, passing := sets.New[name](), sets.New[name]()
	for _, pod := range mustPass {
		passing.Insert(regularOf(pod).names()...)
	}
	hasOtherPlace := map[string]bool{"": false} // by NodeRules
	for _, r := range queue.Regulars {
		if _, isJudged := hasOtherPlace[r.NodeRules]; !isJudged {
			pod := &corev1.Pod{}
			err := pod.Spec.Unmarshal([]byte(r.NodeRules))
			hasOtherPlace[r.NodeRules] = err == nil && site.suitsNewNode(pod) && site.hasOpenNodeFor(pod, queue)
		}
		names := r.names()
		if !hasOtherPlace[r.NodeRules] || r.Priority > 0 {
			passing.Insert(names...)
		} else if len(names) > 0 {
			barred.Insert(names[0])
		}
	}
	return barred.Difference(passing)
}

// termsFor returns one term for each namespace and key, in a fixed order.
func termsFor(names sets.Set[name]) (terms []corev1.PodAffinityTerm) {
	sorted := slices.SortedFunc(maps.Keys(names), func(a, b name) int {
		return cmp.Or(cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.key, b.key), cmp.Compare(a.value, b.value))
	})
	var last name
	for _, n := range sorted[:min(len(sorted), mostNames)] {
		if n.namespace != last.namespace || n.key != last.key {
			terms = append(terms, onSameNode(n.namespace, &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
				{Key: n.key, Operator: metav1.LabelSelectorOpIn},
				{Key: appsv1.DefaultDeploymentUniqueLabelKey, Operator: metav1.LabelSelectorOpExists},
			}}))
		}
		in := &terms[len(terms)-1].LabelSelector.MatchExpressions[0]
		in.Values = append(in.Values, n.value)
		last = n
	}
	return terms
}
