package pods

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A pod is handed over when its Deployment controls it instead of its ReplicaSet (N-180). The ReplicaSet then starts a successor, while the
// pod keeps its labels and its traffic.

// HandedOverAt is the annotation that says when a pod was handed over.
const HandedOverAt = "noderotation.io/handed-over-at"

// IsHandedOver reports whether the pod is handed over. Kubernetes removes the reference to a ReplicaSet that is deleted, so the annotation counts, too.
func IsHandedOver(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == "Deployment" && (pod.Annotations[HandedOverAt] != "" || OwnedBy(pod, "ReplicaSet"))
}

// HandOverTime returns when the pod was handed over. A time that cannot be read counts as long ago, so that the move ends.
func HandOverTime(pod *corev1.Pod, now time.Time) time.Time {
	at, err := time.Parse(time.RFC3339, pod.Annotations[HandedOverAt])
	if err != nil || at.After(now.Add(RecoveryTime)) {
		return pod.CreationTimestamp.Time
	}
	return at
}

// ReplicaSetOf returns the ReplicaSet that has created the pod, or false if the pod names none.
func ReplicaSetOf(pod *corev1.Pod) (metav1.OwnerReference, bool) {
	i := slices.IndexFunc(pod.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "ReplicaSet" })
	if i < 0 {
		return metav1.OwnerReference{}, false
	}
	return pod.OwnerReferences[i], true
}

func isController(o metav1.OwnerReference) bool { return o.Controller != nil && *o.Controller }

// OwnersAfterHandOver returns the references with which the Deployment of this UID controls the pod.
func OwnersAfterHandOver(pod *corev1.Pod, deployment string) []metav1.OwnerReference {
	w, _ := WorkloadOf(pod)
	owners := slices.Clone(pod.OwnerReferences)
	if i := slices.IndexFunc(owners, isController); i >= 0 {
		owners[i].Controller = new(false)
	}
	return append(owners, metav1.OwnerReference{APIVersion: "apps/v1", Kind: "Deployment", Name: w.Name, UID: types.UID(deployment), Controller: new(true)})
}

// OwnersAfterReturn undoes OwnersAfterHandOver. The pod is never without a controller, because anybody with a matching selector could adopt it.
func OwnersAfterReturn(pod *corev1.Pod) []metav1.OwnerReference {
	set, _ := ReplicaSetOf(pod)
	owners := slices.DeleteFunc(slices.Clone(pod.OwnerReferences), isController)
	if i := slices.Index(owners, set); i >= 0 {
		owners[i].Controller = new(true)
	}
	return owners
}
