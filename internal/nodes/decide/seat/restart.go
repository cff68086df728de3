package seat

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// longestAbsence is how long a node waits for the successor after the old pod has gone, or should have (N-421).
const longestAbsence = 30 * time.Second

// Restart is a pod that stops although nobody has evicted it, until its successor has a node.
type Restart struct {
	Pod       *corev1.Pod
	Successor *metav1.LabelSelector // nil until somebody has found that the pod gets a seat

	goneAt time.Time
}

// mayRestart reports whether a pod has begun to stop, and its owner may start another one.
func mayRestart(pod *corev1.Pod) bool {
	isEvicted := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
	stops := pod.DeletionTimestamp != nil && pod.Spec.NodeName != ""
	return stops && !isEvicted && metav1.GetControllerOfNoCopy(pod) != nil && pods.OccupiesNode(pod) && !pods.CanEnd(pod)
}

func (r *Restart) hasExpired(now time.Time) bool {
	return now.Sub(cmp.Or(r.goneAt, r.Pod.DeletionTimestamp.Time)) > longestAbsence
}

// isEndedBy reports whether a pod is the successor, and no longer needs the seat. That is so when it has a node, or has found none although
// the old pod has gone.
func (r *Restart) isEndedBy(pod *corev1.Pod) bool {
	isRefused := !r.goneAt.IsZero() && !pods.UnschedulableSince(pod).IsZero()
	return (pod.Spec.NodeName != "" || isRefused) && r.isSucceededBy(pod)
}

func (r *Restart) isSucceededBy(pod *corev1.Pod) bool {
	if pod.Namespace != r.Pod.Namespace || pod.DeletionTimestamp != nil {
		return false
	}
	if r.Pod.Labels[appsv1.StatefulSetPodNameLabel] != "" {
		return pod.Name == r.Pod.Name
	}
	grace := time.Duration(*cmp.Or(r.Pod.DeletionGracePeriodSeconds, new(int64))) * time.Second
	isNew := !pod.CreationTimestamp.Time.Before(r.Pod.DeletionTimestamp.Add(-grace))
	return isNew && pods.ParentOf(pod) == pods.ParentOf(r.Pod)
}

// selects reports whether the seat draws such a pod. A waiting pod of a StatefulSet has lost the label with its name, so its workload counts.
func (r *Restart) selects(id identity) bool {
	selector, err := metav1.LabelSelectorAsSelector(r.Successor)
	matches := err == nil && id.namespace == r.Pod.Namespace && selector.Matches(id.labels)
	return matches || id.parent == pods.ParentOf(r.Pod)
}

// SuccessorInStatefulSet selects the next pod of this name. It returns nil if none comes.
func SuccessorInStatefulSet(pod *corev1.Pod, set *appsv1.StatefulSet) *metav1.LabelSelector {
	first := cmp.Or(set.Spec.Ordinals, &appsv1.StatefulSetOrdinals{}).Start
	ordinal := int32(pods.Ordinal(pod.Name))
	if set.DeletionTimestamp != nil || ordinal < first || ordinal >= first+*cmp.Or(set.Spec.Replicas, new(int32(1))) {
		return nil
	}
	return &metav1.LabelSelector{MatchLabels: map[string]string{appsv1.StatefulSetPodNameLabel: pod.Name}}
}

// MaySpread reports whether the scheduler may have a reason to give a replica of a StatefulSet another node. A seat would outweigh that.
func MaySpread(pod *corev1.Pod, set *appsv1.StatefulSet, onNode []*corev1.Pod) bool {
	isSibling := func(other *corev1.Pod) bool {
		return other.Name != pod.Name && pods.ParentOf(other) == pods.ParentOf(pod) && !pods.HasFinished(other)
	}
	isSoft := func(c corev1.TopologySpreadConstraint) bool { return c.WhenUnsatisfiable == corev1.ScheduleAnyway }
	return slices.ContainsFunc(onNode, isSibling) || slices.ContainsFunc(set.Spec.Template.Spec.TopologySpreadConstraints, isSoft)
}

// SuccessorInDeployment selects the next pod of a Deployment. It returns nil if none comes. A rolling update has created it already.
func SuccessorInDeployment(d *appsv1.Deployment) *metav1.LabelSelector {
	hasPods := *cmp.Or(d.Spec.Replicas, new(int32(1))) > 0
	if d.DeletionTimestamp != nil || !hasPods || d.Spec.Strategy.Type != appsv1.RecreateDeploymentStrategyType {
		return nil
	}
	return d.Spec.Selector
}

// changingLabel matches the keys whose values the next pod may not have, such as helm.sh/chart or service.istio.io/canonical-revision.
var changingLabel = regexp.MustCompile(`(?i)(version|revision|hash|chart|role|instance-id)$`)

// SuccessorOfOperator selects pods with the labels of this one, apart from those that a release changes. tasuki may not read the owner.
// It also leaves out what a pod gets only on its node: roles such as "primary", and from Kubernetes 1.35 on its zone and region.
func SuccessorOfOperator(pod *corev1.Pod) *metav1.LabelSelector {
	lasting := withoutLabels(pod.Labels, corev1.LabelTopologyZone, corev1.LabelTopologyRegion)
	maps.DeleteFunc(lasting, func(key, _ string) bool { return changingLabel.MatchString(key) })
	if len(lasting) == 0 {
		return nil
	}
	return &metav1.LabelSelector{MatchLabels: lasting}
}

// PrefersOtherNode reports whether a node lacks what the heaviest preferred node affinity of a pod asks for. A seat would outweigh that preference.
func PrefersOtherNode(spec *corev1.PodSpec, node *corev1.Node) bool {
	affinity := cmp.Or(spec.Affinity, &corev1.Affinity{}).NodeAffinity
	terms := cmp.Or(affinity, &corev1.NodeAffinity{}).PreferredDuringSchedulingIgnoredDuringExecution
	if len(terms) == 0 {
		return false
	}
	heaviest := slices.MaxFunc(terms, func(a, b corev1.PreferredSchedulingTerm) int { return cmp.Compare(a.Weight, b.Weight) })
	preferred, err := nodeaffinity.NewPreferredSchedulingTerms(terms)
	return err == nil && preferred.Score(node) < int64(heaviest.Weight)
}

func withoutLabels(all map[string]string, keys ...string) map[string]string {
	some := maps.Clone(all)
	for _, key := range keys {
		delete(some, key)
	}
	return some
}
