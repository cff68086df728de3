package pods

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A pod is handed over when its Deployment or its Rollout controls it instead of its ReplicaSet (N-180). The ReplicaSet then starts a successor, while the
// pod keeps its labels and its traffic.

// HandedOverAt is the annotation that says when a pod was handed over.
const HandedOverAt = "noderotation.io/handed-over-at"

// IsHandedOver reports whether the pod is handed over. That does not depend on the annotation alone, because somebody can remove it.
func IsHandedOver(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil {
		return false
	}
	if owner.Kind == "Deployment" {
		return pod.Annotations[HandedOverAt] != "" || pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] != ""
	}
	return isRolloutOf(pod, owner)
}

// HandOverTime returns when the pod was handed over. A time that cannot be read counts as long ago, so that the move ends.
func HandOverTime(pod *corev1.Pod, now time.Time) time.Time {
	at, err := time.Parse(time.RFC3339, pod.Annotations[HandedOverAt])
	if err != nil || at.After(now.Add(RecoveryTime)) {
		return pod.CreationTimestamp.Time
	}
	return at
}

// ReplicaSetOf returns the ReplicaSet that has created a pod of a Deployment or a Rollout. A pod that is handed over does not name it any more.
func ReplicaSetOf(pod *corev1.Pod) Workload {
	w, _ := WorkloadOf(pod)
	if w.Kind == "ReplicaSet" {
		return w
	}
	return Workload{Kind: "ReplicaSet", Namespace: pod.Namespace, Name: w.Name + "-" + pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]}
}

func isController(o metav1.OwnerReference) bool { return o.Controller != nil && *o.Controller }

// OwnersAfterHandOver returns the references in which the pod's parent, which has this UID, has the place of the ReplicaSet. With both of them, monitoring would
// count the pod for two workloads.
func OwnersAfterHandOver(pod *corev1.Pod, parent string) []metav1.OwnerReference {
	w := ParentOf(pod)
	version := "apps/v1"
	if w.Kind == KindRollout {
		version = RolloutVersion
	}
	others := slices.DeleteFunc(slices.Clone(pod.OwnerReferences), isController)
	return append(others, metav1.OwnerReference{APIVersion: version, Kind: w.Kind, Name: w.Name, UID: types.UID(parent), Controller: new(true)})
}

// OwnersAfterReturn returns the references with which the ReplicaSet of this UID controls the pod again. The pod is never without a controller,
// because anybody with a matching selector could adopt it.
func OwnersAfterReturn(pod *corev1.Pod, replicaSet string) []metav1.OwnerReference {
	name := ReplicaSetOf(pod).Name
	others := slices.DeleteFunc(slices.Clone(pod.OwnerReferences), func(o metav1.OwnerReference) bool {
		return isController(o) || o.Kind == "ReplicaSet" && o.Name == name // d492a87 has left that one on the pod
	})
	return append(others, metav1.OwnerReference{
		APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, UID: types.UID(replicaSet), Controller: new(true), BlockOwnerDeletion: new(true),
	})
}

// WithoutBlockedDeletion returns the references, of which that of the controller does not delay the deletion of its owner.
func WithoutBlockedDeletion(owners []metav1.OwnerReference) []metav1.OwnerReference {
	owners = slices.Clone(owners)
	owners[slices.IndexFunc(owners, isController)].BlockOwnerDeletion = nil
	return owners
}
