package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// revisionLabels have the same value on the pods of one owner. They only make a list shorter: without one, the whole namespace is read.
var revisionLabels = []string{appsv1.DefaultDeploymentUniqueLabelKey, appsv1.ControllerRevisionHashLabelKey, "rollouts-pod-template-hash"}

// ObserveReplicas adds the other pods of the workloads that no PodDisruptionBudget protects.
func (r *Observer) ObserveReplicas(ctx context.Context, s *rotation.Snapshot) error {
	type group struct{ namespace, label string }
	values, groupOf := map[group][]string{}, map[types.UID]group{}
	for _, pod := range s.UnguardedPods() {
		g := group{namespace: pod.Namespace}
		if i := slices.IndexFunc(revisionLabels, func(label string) bool { return pod.Labels[label] != "" }); i >= 0 {
			g.label = revisionLabels[i]
		}
		values[g], groupOf[metav1.GetControllerOf(pod).UID] = append(values[g], pod.Labels[g.label]), g
	}
	s.Replicas = nil
	for _, g := range slices.SortedFunc(maps.Keys(values), func(a, b group) int {
		return cmp.Or(strings.Compare(a.namespace, b.namespace), strings.Compare(a.label, b.label))
	}) {
		selector := labels.Everything()
		if same, err := labels.NewRequirement(g.label, selection.In, values[g]); err == nil {
			selector = selector.Add(*same)
		}
		err := r.eachPod(ctx, func(pod *corev1.Pod) {
			if owner := metav1.GetControllerOf(pod); owner != nil && groupOf[owner.UID] == g && !pods.HasFinished(pod) {
				replica := rotation.Replica{Owner: string(owner.UID), Ready: pod.DeletionTimestamp == nil && pods.IsReady(pod)}
				replica.Node.Name = pod.Spec.NodeName
				s.Replicas = append(s.Replicas, replica)
			}
		}, client.InNamespace(g.namespace), client.MatchingLabelsSelector{Selector: selector})
		if err != nil {
			return err
		}
	}
	for i, replica := range s.Replicas {
		if replica.Node.Name == "" {
			continue
		}
		var node corev1.Node
		found, err := GetObject(ctx, r.Cache, client.ObjectKey{Name: replica.Node.Name}, &node)
		if err != nil {
			return err
		}
		if found {
			s.Replicas[i].Node = NodeFrom(&node)
		}
	}
	return nil
}
