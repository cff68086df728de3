package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// readWorkloads adds the workloads that a rotation has to leave as it found them.
func (r *Reading) readWorkloads(ctx context.Context, asked []rotation.WorkloadNamed) error {
	named := func(key rotation.WorkloadNamed) pods.Workload {
		return pods.Workload{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name, Ready: key.ReadyBefore}
	}
	found, reads := make([]*pods.Workload, len(asked)), []func(context.Context) error{}
	for i, key := range asked {
		reads = append(reads, func(ctx context.Context) (err error) {
			found[i], err = r.readWorkload(ctx, named(key), key.WithMembers)
			return err
		})
	}
	if err := r.readTogether(ctx, reads...); err != nil {
		return err
	}
	counted := map[string][]pods.Workload{} // by namespace
	for i, w := range asked {
		if found[i] == nil && w.Kind != "Deployment" && w.Kind != "ReplicaSet" { // operators have kinds of the name StatefulSet, too
			counted[w.Namespace] = append(counted[w.Namespace], pods.Workload{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Counted: true})
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(counted)) {
		owners, err := r.countPods(ctx, counted[namespace], namespace, labels.Everything())
		if err != nil {
			return err
		}
		for i, key := range asked {
			j := slices.IndexFunc(counted[namespace], named(key).Is)
			if j < 0 {
				continue
			}
			w := counted[namespace][j]
			if found[i] = &w; w.Replicas < key.ReadyBefore { // either it was scaled down, or successors are missing
				if wanted, ok := r.readScale(ctx, namespace, owners[j]); ok && wanted <= w.Replicas {
					w.Counted = false
				}
			}
			if key.WithMembers {
				if err := r.readMembers(ctx, &w, labels.Everything()); err != nil {
					return err
				}
			}
		}
	}
	for i, key := range asked {
		r.s.Reads.Workloads.Set(key, found[i])
	}
	return nil
}

// countPods adds each pod to its workload, if that is one of these (N-152). It returns the owner of each workload that has a pod.
func (r *Observer) countPods(ctx context.Context, workloads []pods.Workload, namespace string, selector labels.Selector) ([]*metav1.OwnerReference, error) {
	owners := make([]*metav1.OwnerReference, len(workloads))
	return owners, r.podSource().EachPod(ctx, namespace, selector, func(pod *corev1.Pod) {
		of, _ := pods.WorkloadOf(pod)
		i := slices.IndexFunc(workloads, of.Is)
		if i < 0 || pod.DeletionTimestamp != nil || pods.HasFinished(pod) {
			return
		}
		w, why := &workloads[i], "its node is gone"
		owners[i], w.Youngest = metav1.GetControllerOf(pod), times.LaterOf(w.Youngest, pod.CreationTimestamp.Time)
		if w.Replicas++; !pods.IsReady(pod) {
			why, w.Down = pods.WhyNotReady(pod), r.appendDown(ctx, w.Down, pod)
		} else if !r.hasOutlivedNode(ctx, pod) {
			w.Ready++
			return
		}
		if len(w.NotReady) < maxPodsInReason {
			w.NotReady = append(w.NotReady, fmt.Sprintf("pod %s: %s", pod.Name, why))
		}
	})
}

// readMembers adds the pods of a workload. Its status would not do for a paced drain, because it shows an eviction only a moment later.
func (r *Observer) readMembers(ctx context.Context, w *pods.Workload, selector labels.Selector) error {
	return r.podSource().EachPod(ctx, w.Namespace, selector, func(pod *corev1.Pod) {
		if of, _ := pods.WorkloadOf(pod); of.Is(*w) && !pods.HasFinished(pod) {
			w.Members = append(w.Members, pods.MemberFrom(pod))
		}
	})
}

// appendDown adds a pod that is not ready, unless it has only ended with its node.
func (r *Observer) appendDown(ctx context.Context, down []pods.DownPod, pod *corev1.Pod) []pods.DownPod {
	if pod.Spec.NodeName != "" && r.hasOutlivedNode(ctx, pod) {
		return down
	}
	return append(down, pods.DownPod{Node: pod.Spec.NodeName, Created: pod.CreationTimestamp.Time})
}

// hasOutlivedNode reports whether Karpenter has left the pod on a node that it has removed. Kubernetes shows such a pod as Ready for another
// minute. The cache is current enough, because a Node is being deleted for a while before it is gone.
func (r *Observer) hasOutlivedNode(ctx context.Context, pod *corev1.Pod) bool {
	if pods.IsEvicted(pod) {
		return false
	}
	var node corev1.Node
	found, _ := GetObject(ctx, r.Cache, client.ObjectKey{Name: pod.Spec.NodeName}, &node)
	return !found || node.DeletionTimestamp != nil
}

// readWorkload returns the replicas of a workload, or nil if it does not exist or is of another kind. If fewer are ready than before, it also says
// which pods are not.
func (r *Observer) readWorkload(ctx context.Context, w pods.Workload, withMembers bool) (*pods.Workload, error) {
	var o client.Object
	switch w.Kind {
	case "Deployment":
		o = &appsv1.Deployment{}
	case "StatefulSet":
		o = &appsv1.StatefulSet{}
	case "ReplicaSet":
		o = &appsv1.ReplicaSet{}
	default:
		return nil, nil
	}
	found, err := GetObject(ctx, r.Live, client.ObjectKey{Namespace: w.Namespace, Name: w.Name}, o)
	if r.ForCommand && apierrors.IsForbidden(err) {
		return nil, nil
	}
	if !found {
		return nil, err
	}
	r.keep(w.Kind, o)
	before := w.Ready
	var minReady, available int32
	var selector *metav1.LabelSelector
	var template corev1.Pod
	refusal := "see the Events of the " + w.Kind
	switch o := o.(type) {
	case *appsv1.Deployment:
		w.Replicas, w.Ready, selector = wantedReplicas(o.Spec.Replicas), int(o.Status.ReadyReplicas), o.Spec.Selector
		minReady, available, template.Spec = o.Spec.MinReadySeconds, o.Status.AvailableReplicas, o.Spec.Template.Spec
		w.UID, w.Version = string(o.UID), o.ResourceVersion
		w.WantsRestart, w.NoSurge = o.Annotations[record.AnnotationRestart] == "true", whyNoSurge(o)
		w.Restarted, _ = time.Parse(time.RFC3339, o.Spec.Template.Annotations[record.AnnotationKubectlRestart])
		w.Excused = excusedOfDeployment(o)
		refusal = cmp.Or(deploymentCondition(o, appsv1.DeploymentReplicaFailure).Message, refusal)
	case *appsv1.StatefulSet:
		w.Replicas, w.Ready, selector = wantedReplicas(o.Spec.Replicas), int(o.Status.ReadyReplicas), o.Spec.Selector
		minReady, available, template.Spec = o.Spec.MinReadySeconds, o.Status.AvailableReplicas, o.Spec.Template.Spec
		w.Excused, w.Ordered = excusedOfStatefulSet(o), o.Spec.PodManagementPolicy == appsv1.OrderedReadyPodManagement
	case *appsv1.ReplicaSet:
		w.Replicas, w.Ready, selector = wantedReplicas(o.Spec.Replicas), int(o.Status.ReadyReplicas), o.Spec.Selector
		minReady, available, template.Spec = o.Spec.MinReadySeconds, o.Status.AvailableReplicas, o.Spec.Template.Spec
		for _, c := range o.Status.Conditions {
			if c.Type == appsv1.ReplicaSetReplicaFailure {
				refusal = c.Message
			}
		}
	}
	if minReady > 0 {
		w.MinReady, w.Settling = time.Duration(minReady)*time.Second, w.Ready-int(available)
	}
	selected, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return nil, err
	}
	if withMembers {
		return &w, r.readMembers(ctx, &w, selected)
	}
	if before > 0 && !pods.IsEvicted(&template) { // the status can count pods of the old node
		counted := []pods.Workload{{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}}
		if _, err := r.countPods(ctx, counted, w.Namespace, selected); err != nil {
			return nil, err
		}
		w.Ready = min(w.Ready, counted[0].Ready)
	}
	if w.Ready >= min(before, w.Replicas) {
		return &w, nil
	}
	existing := 0
	err = r.podSource().EachPod(ctx, w.Namespace, selected, func(pod *corev1.Pod) {
		if pod.DeletionTimestamp != nil || !pods.OccupiesNode(pod) {
			return
		}
		if existing++; pods.IsReady(pod) {
			return
		}
		if w.Down = r.appendDown(ctx, w.Down, pod); len(w.NotReady) < maxPodsInReason {
			w.NotReady = append(w.NotReady, fmt.Sprintf("pod %s: %s", pod.Name, pods.WhyNotReady(pod)))
		}
	})
	if err != nil {
		return nil, err
	}
	if existing < w.Replicas {
		w.NotReady = append(w.NotReady, fmt.Sprintf("%d of %d pods exist: %s", existing, w.Replicas, refusal))
	}
	return &w, nil
}

func wantedReplicas(replicas *int32) int { return int(*cmp.Or(replicas, new(int32(1)))) }

func deploymentCondition(d *appsv1.Deployment, kind appsv1.DeploymentConditionType) appsv1.DeploymentCondition {
	for _, c := range d.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return appsv1.DeploymentCondition{}
}

// excusedOfDeployment returns how many replicas a rolling update may take away now (N-150). Pods of an older template show that there is one.
// Too few pods of the current template do not: a quota or an admission policy may refuse them.
func excusedOfDeployment(d *appsv1.Deployment) int {
	stopped := d.Spec.Paused || deploymentCondition(d, appsv1.DeploymentProgressing).Status == corev1.ConditionFalse
	if stopped || d.Status.Replicas <= d.Status.UpdatedReplicas || d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return 0
	}
	return maxUnavailableOf(d, wantedReplicas(d.Spec.Replicas))
}

// excusedOfStatefulSet returns how many replicas a rolling update may take away now (N-150). Two revisions alone do not show that there is
// one: with OnDelete or a partition, they differ for ever.
func excusedOfStatefulSet(s *appsv1.StatefulSet) int {
	limits := cmp.Or(s.Spec.UpdateStrategy.RollingUpdate, &appsv1.RollingUpdateStatefulSetStrategy{})
	hasOldPods := s.Status.UpdateRevision != s.Status.CurrentRevision && s.Status.CurrentReplicas > *cmp.Or(limits.Partition, new(int32))
	if !hasOldPods || s.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		return 0
	}
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(limits.MaxUnavailable, wantedReplicas(s.Spec.Replicas), false) // 0 if it is not set
	return max(1, unavailable)
}

// maxUnavailableOf returns how many of so many replicas may be missing during a rolling update. The API server has checked the values.
func maxUnavailableOf(d *appsv1.Deployment, replicas int) int {
	limits, quarter := cmp.Or(d.Spec.Strategy.RollingUpdate, &appsv1.RollingUpdateDeployment{}), intstr.FromString("25%")
	surge, _ := intstr.GetScaledValueFromIntOrPercent(cmp.Or(limits.MaxSurge, &quarter), replicas, true)
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(cmp.Or(limits.MaxUnavailable, &quarter), replicas, false)
	if surge == 0 { // else the update could not begin
		return max(1, unavailable)
	}
	return unavailable
}

// whyNoSurge returns why a rolling update of a Deployment with one replica ends the old pod before the new one is Ready, or "".
func whyNoSurge(d *appsv1.Deployment) string {
	if d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return "its strategy is Recreate"
	}
	if d.Spec.Paused {
		return "it is paused"
	}
	if maxUnavailableOf(d, 1) > 0 {
		return "its maxSurge and maxUnavailable let it end the old pod first"
	}
	return ""
}

// maxPodsInReason is how many pods a reason names of each workload.
const maxPodsInReason = 2
