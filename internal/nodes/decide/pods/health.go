package pods

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Health says how a pod is doing that is not ready (N-155).
type Health int

// The states of a pod that is not ready.
const (
	Starting Health = iota // it waits for a node, initializes, or has restarted once
	Steady                 // its containers run, and none has ever ended; a standby stays like this
	Hanging                // the kubelet has not got a container to start
	Crashing               // the kubelet tries a container again and again
)

// ShortWait is how long a pod may hang, and how long a pod with the label LabelMoveInWindow may crash.
const ShortWait = 5 * time.Minute

// HealthOf returns the state of a pod that is not ready. The answer is the same in every phase of a crash loop.
func HealthOf(pod *corev1.Pod) Health {
	var runs, awaitsInit, hangs bool
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch {
		case isInCrashLoop(c, ReadyChangedAt(pod)):
			return Crashing
		case c.State.Running != nil:
			runs = true
		case c.State.Waiting != nil && c.State.Waiting.Reason == "PodInitializing":
			awaitsInit = true
		case c.State.Waiting != nil:
			hangs = true
		}
	}
	awaitsRestart := func(c corev1.ContainerStatus) bool { return c.State.Terminated != nil && !CanEnd(pod) }
	hangs = hangs || slices.ContainsFunc(pod.Status.ContainerStatuses, awaitsRestart)
	if hangs || (awaitsInit && !runs) {
		return Hanging
	}
	isUnsteady := func(c corev1.ContainerStatus) bool { return c.State.Running == nil || c.RestartCount > 0 }
	if pod.Status.Phase != corev1.PodRunning || slices.ContainsFunc(pod.Status.ContainerStatuses, isUnsteady) {
		return Starting
	}
	return Steady
}

// HasStartError reports whether a container waits for another reason than the usual steps of a start, such as a Secret that does not exist.
func HasStartError(pod *corev1.Pod) bool {
	usual := []string{"", "ContainerCreating", "PodInitializing"}
	return slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && !slices.Contains(usual, c.State.Waiting.Reason)
	})
}

// HasRunContainer reports whether one of the containers of a pod runs, or has ended.
func HasRunContainer(pod *corev1.Pod) bool {
	hasRun := func(c corev1.ContainerStatus) bool { return c.State.Running != nil || c.State.Terminated != nil }
	return slices.ContainsFunc(pod.Status.InitContainerStatuses, hasRun) || slices.ContainsFunc(pod.Status.ContainerStatuses, hasRun)
}

// MayWaitForVolume reports whether a pod has a claim, and nothing shows that its volumes are mounted. The kubelet pulls images only after that.
func MayWaitForVolume(pod *corev1.Pod) bool {
	isNew := pod.DeletionTimestamp == nil && cmp.Or(pod.Status.Phase, corev1.PodPending) == corev1.PodPending
	return isNew && len(ClaimsOf(pod)) > 0 && !HasRunContainer(pod) && !HasStartError(pod)
}

// BacksOff reports whether the kubelet waits before it tries a container again. Between two syncs, it shows the run that has ended.
func BacksOff(pod *corev1.Pod) bool {
	waits := func(c corev1.ContainerStatus) bool {
		hasFailedAgain := c.State.Terminated != nil && c.State.Terminated.ExitCode != 0 && c.RestartCount > 0
		return hasFailedAgain || (c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff")
	}
	return slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), waits)
}

// FailsAfter returns how long a pod may be unready in this state. One that runs may replay a log, or wait for another service.
func (h Health) FailsAfter() time.Duration {
	switch h {
	case Crashing:
		return 0
	case Hanging:
		return ShortWait
	}
	return RecoveryTime
}

// CannotRun reports whether a container does not start, or does not stay up.
func (h Health) CannotRun() bool { return h == Hanging || h == Crashing }

// LabelYieldsFrom returns from when a pod with the label LabelMoveInWindow no longer keeps a drifted node, if nothing changes (N-316). It returns
// the zero time for a ready pod.
func LabelYieldsFrom(pod *corev1.Pod) time.Time {
	if IsReady(pod) {
		return time.Time{}
	}
	since := ReadyChangedAt(pod)
	wait := RecoveryTime
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if isInCrashLoop(c, since) {
			wait = min(wait, waitForCrashLoop(c, since))
		}
	}
	return since.Add(wait)
}

// waitForCrashLoop returns after how long a crash loop has lasted for ShortWait. Back-offs double, so each one is about half of the time until its end.
func waitForCrashLoop(c corev1.ContainerStatus, downSince time.Time) time.Duration {
	run := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{})
	switch {
	case c.State.Running != nil && run.FinishedAt.Sub(downSince) < ShortWait/2: // it has failed only at first, and may replay its log now
		return RecoveryTime
	case isShort(run) && run.StartedAt.Time.Before(downSince) && c.State.Running == nil: // it is ready in each run, so it is down for only one back-off
		return ShortWait / 2
	}
	return ShortWait
}

// ReadyChangedAt returns when the pod last became ready or unready.
func ReadyChangedAt(pod *corev1.Pod) time.Time {
	since := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(since) {
			since = c.LastTransitionTime.Time
		}
	}
	return since
}

// retryReasons are those of a back-off, and of the errors that the kubelet shows between two back-offs.
var retryReasons = []string{"CrashLoopBackOff", "RunContainerError", "PostStartHookError", "ImagePullBackOff", "ErrImagePull"}

// isInCrashLoop reports whether a container backs off, or has failed twice in a row. One restart is no crash.
func isInCrashLoop(c corev1.ContainerStatus, downSince time.Time) bool {
	earlier := c.LastTerminationState.Terminated
	switch {
	case c.State.Waiting != nil && slices.Contains(retryReasons, c.State.Waiting.Reason):
		return true
	case c.Ready, earlier == nil:
		return false
	case c.State.Terminated != nil:
		return isShort(c.State.Terminated) || !earlier.FinishedAt.Time.Before(downSince)
	}
	const statusDelay = 10 * time.Second
	wasNeverReady := !earlier.StartedAt.Time.Before(downSince)
	tookPodDown := earlier.FinishedAt.Add(statusDelay).After(downSince)
	return c.RestartCount > 1 && (wasNeverReady || (tookPodDown && isShort(earlier)))
}

// isShort reports whether a run has ended before the kubelet forgets the failures before it.
func isShort(run *corev1.ContainerStateTerminated) bool {
	const backOffReset = 10 * time.Minute
	return !run.StartedAt.IsZero() && run.FinishedAt.Sub(run.StartedAt.Time) < backOffReset
}
