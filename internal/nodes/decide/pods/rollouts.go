package pods

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// An Argo Rollout has ReplicaSets as a Deployment has, and marks their pods with another label.
const (
	KindRollout      = "Rollout"
	RolloutVersion   = "argoproj.io/v1alpha1"
	LabelRolloutHash = "rollouts-pod-template-hash"
)

// GivenUpAt is the annotation that says when a gentle drain has given the pod of a Rollout back.
const GivenUpAt = "noderotation.io/given-up-at"

// ParentOf returns the workload to which the pod would be handed over. That is WorkloadOf, except for the pod of a Rollout: WorkloadOf
// returns its ReplicaSet, because the records of rotations name that.
func ParentOf(pod *corev1.Pod) Workload {
	w, _ := WorkloadOf(pod)
	hash := pod.Labels[LabelRolloutHash]
	if w.Kind != "ReplicaSet" || hash == "" {
		return w
	}
	if rollout, isOfRollout := strings.CutSuffix(w.Name, "-"+hash); isOfRollout {
		w.Kind, w.Name = KindRollout, rollout
	}
	return w
}

// IsOfRollout reports whether the pod belongs to an Argo Rollout.
func IsOfRollout(pod *corev1.Pod) bool {
	return pod.Labels[LabelRolloutHash] != "" && ParentOf(pod).Kind == KindRollout
}

// isRolloutOf reports whether the controller of the pod is the Rollout itself, as it is only after a hand-over.
func isRolloutOf(pod *corev1.Pod, controller *metav1.OwnerReference) bool {
	return controller.Kind == KindRollout && controller.APIVersion == RolloutVersion && pod.Labels[LabelRolloutHash] != ""
}
