package workload

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// AsksForSuccessor reports whether the owner of the pod creates another one when it has left. A pod that is handed over has its successor already.
func AsksForSuccessor(pod *corev1.Pod) bool { return needsSuccessor(pod) && !pods.IsHandedOver(pod) }

// mustReturn reports whether a drain may end the pod only if a successor can come (N-320). A pod that has long been down is no loss.
func mustReturn(pod *corev1.Pod, now time.Time) bool {
	return AsksForSuccessor(pod) && (pods.IsReady(pod) || PodFrom(pod).IsOnItsWay(now))
}

// obstacleToReturn returns why the pod would get no successor even after its eviction.
func (j judge) obstacleToReturn(pod *corev1.Pod) Obstacle {
	if !j.Namespaces.Has(pod.Namespace) || !mustReturn(pod, j.now) {
		return Obstacle{}
	}
	next, quotas := j.cluster.SuccessorOf(pod), j.cluster.QuotasIn(pod.Namespace)
	if next.Refusal != "" {
		return Obstacle{PodRefused, next.Refusal}
	}
	short := quotas.ShortageAfter(pod, next)
	if short.Quota != "" {
		return Obstacle{QuotaOverdrawn, short.Numbers}
	}
	return Obstacle{}
}

// obstacleInAdmission returns what admission or a quota says against a second pod.
func (j judge) obstacleInAdmission(pod *corev1.Pod, deployment *State) Obstacle {
	next, refusal := j.cluster.SuccessorOf(pod), j.cluster.TryHandOver(pod, deployment)
	if refusal.Cause == PodRefused && (next.IsAdmitted || next.Excess != nil) { // it objects only to changes of a running pod
		refusal.Cause = HandOverRefused
	}
	if refusal.Cause != NoCause {
		return refusal
	}
	short := j.cluster.QuotasIn(pod.Namespace).ShortageBeside(pod, next)
	if short.Quota != "" {
		return Obstacle{QuotaFull, short.Quota}
	}
	return Obstacle{}
}
