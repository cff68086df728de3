package pods

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// FailsFrom returns from when a pod counts as crashing if nothing changes, or the zero time if it is ready. One restart is no crash: the
// kubelet backs off, a container has ended twice without the pod becoming ready, or that has not happened for RecoveryTime.
func FailsFrom(pod *corev1.Pod) time.Time {
	if IsReady(pod) {
		return time.Time{}
	}
	downSince := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(downSince) {
			downSince = c.LastTransitionTime.Time
		}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		last := c.LastTerminationState.Terminated
		endsAgain := !c.Ready && c.State.Terminated != nil && last != nil && !last.FinishedAt.Time.Before(downSince)
		if BacksOff(c) || endsAgain {
			return downSince
		}
	}
	return downSince.Add(RecoveryTime)
}

// BacksOff reports whether the kubelet waits before it tries a container again.
func BacksOff(c corev1.ContainerStatus) bool {
	return c.State.Waiting != nil && strings.HasSuffix(c.State.Waiting.Reason, "BackOff")
}
