// Package jobs says which running pods tasuki lets finish, and which drains wait for them (N-500, N-501). The webhook, the protection, rotations
// and the plan all ask here.
package jobs

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// DefaultLimit is finishJobs.limit if a policy does not set it.
const DefaultLimit = time.Hour

// Exemption says why no such pod is awaited, however it is doing.
type Exemption int

// The exemptions.
const (
	NotExempt Exemption = iota
	NeverEnds
	// HasOwnMark is for any value of do-not-disrupt. Its owner has decided, and "false" is how an owner opts out.
	HasOwnMark
	// ToleratesDrain is for a pod whose like would keep coming to a node that waits.
	ToleratesDrain
)

// ExemptionOf takes a pod or its template.
func ExemptionOf(pod *corev1.Pod) Exemption {
	switch {
	case !pods.CanEnd(pod), !pods.OccupiesNode(pod):
		return NeverEnds
	case pods.NamesDoNotDisrupt(pod):
		return HasOwnMark
	case !pods.IsEvicted(pod), pods.ToleratesCordon(pod):
		return ToleratesDrain
	}
	return NotExempt
}

// Run is a pod that ends by itself, and that a drain would cost its work. The controller keeps one for each such pod, so it has eight bytes.
type Run struct {
	start     uint32 // Unix seconds
	hangsFrom uint32 // the same; 0 once a container has run
}

// RunOf returns false for a pod that is not awaited.
func RunOf(pod *corev1.Pod) (Run, bool) {
	if ExemptionOf(pod) != NotExempt || pod.Spec.NodeName == "" || pod.DeletionTimestamp != nil {
		return Run{}, false
	}
	start := cmp.Or(pod.Status.StartTime, &pod.CreationTimestamp).Time
	run := Run{start: uint32(max(0, start.Unix()))}
	if pods.IsReady(pod) {
		return run, true
	}
	// A Job serves nobody, so it can work for hours without being Ready.
	health := pods.HealthOf(pod)
	if health == pods.Hanging && !pods.HasRunContainer(pod) {
		run.hangsFrom = run.start + uint32(pods.ShortWait.Seconds())
	}
	return run, health != pods.Crashing || slices.ContainsFunc(pod.Status.ContainerStatuses, runsSteadily)
}

// runsSteadily is for a pod of which another container crashes. Nothing says which one does the work.
func runsSteadily(c corev1.ContainerStatus) bool {
	return c.State.Running != nil && c.RestartCount == 0
}

// Until returns for how long the run is awaited under a limit.
func (r Run) Until(limit time.Duration) time.Time {
	end := time.Unix(int64(r.start), 0).UTC().Add(limit)
	if r.hangsFrom == 0 {
		return end
	}
	return times.EarlierOf(end, time.Unix(int64(r.hangsFrom), 0).UTC())
}

// AwaitedUntil returns the zero time for a pod that is not awaited now. A limit of 0 awaits none.
func AwaitedUntil(pod *corev1.Pod, limit time.Duration, now time.Time) time.Time {
	if limit == 0 {
		return time.Time{}
	}
	if run, isAwaited := RunOf(pod); isAwaited && now.Before(run.Until(limit)) {
		return run.Until(limit)
	}
	return time.Time{}
}
