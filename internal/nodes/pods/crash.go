package pods

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// FailsFrom returns from when a pod counts as crashing if nothing changes, or the zero time if it is ready. One restart is no crash.
func FailsFrom(pod *corev1.Pod) time.Time {
	if IsReady(pod) {
		return time.Time{}
	}
	hasReadyContainer := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.Ready })
	switch {
	case !HasFailingContainer(pod):
		return downSince(pod).Add(RecoveryTime)
	case hasReadyContainer:
		return downSince(pod).Add(sidecarTime)
	}
	return downSince(pod)
}

// sidecarTime is how long one container may fail beside a ready one. An exporter that dies now and then is no reason to move its database.
const sidecarTime = 2 * time.Minute

func downSince(pod *corev1.Pod) time.Time {
	since := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(since) {
			since = c.LastTransitionTime.Time
		}
	}
	return since
}

// HasFailingContainer reports whether the kubelet backs off, or a container has ended twice without the pod becoming ready.
func HasFailingContainer(pod *corev1.Pod) bool {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		last := c.LastTerminationState.Terminated
		endsAgain := !c.Ready && c.State.Terminated != nil && last != nil && !last.FinishedAt.Time.Before(downSince(pod))
		if BacksOff(c) || endsAgain {
			return true
		}
	}
	return false
}

// BacksOff reports whether the kubelet waits before it tries a container again.
func BacksOff(c corev1.ContainerStatus) bool {
	return c.State.Waiting != nil && strings.HasSuffix(c.State.Waiting.Reason, "BackOff")
}
