package report

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// shortestStart is the least time that a drain has to leave for a successor.
const shortestStart = time.Minute

// isShortGrace reports whether probes are likely to outlast the terminationGracePeriod of a node. Only the owner of a pod has them, and each
// owner costs a request.
func isShortGrace(ofNode *time.Duration) bool { return ofNode != nil && *ofNode < 15*time.Minute }

// timeToStart returns how long a drain has to wait for a successor that has a node, if any drain waits that long.
func (r *resident) timeToStart() time.Duration {
	if r.StartsSlowly {
		return shortestStart
	}
	return max(shortestStart, r.probeDelay)
}

// probeDelayOf returns how long the probes of a workload that was read keep a new pod from being Ready. A delay counts from the start of its
// container, and a container starts only when the sidecars before it have passed their startup probes.
func (o Objects) probeDelayOf(w pods.Workload) (ready time.Duration) {
	kept, _ := o.workloads.Load(workloadKey{w.Kind, client.ObjectKey{Namespace: w.Namespace, Name: w.Name}})
	owner, _ := kept.(client.Object)
	template, _ := templateOf(owner)
	if template == nil {
		return 0
	}
	var start time.Duration
	for _, c := range template.Spec.InitContainers {
		ready = max(ready, start+delayOf(c.ReadinessProbe))
		start += delayOf(c.StartupProbe)
	}
	for _, c := range template.Spec.Containers {
		ready = max(ready, start+delayOf(c.ReadinessProbe), start+delayOf(c.StartupProbe))
	}
	return ready
}

func delayOf(probe *corev1.Probe) time.Duration {
	if probe == nil {
		return 0
	}
	return time.Duration(probe.InitialDelaySeconds) * time.Second
}
