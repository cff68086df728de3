package inventory

import (
	"cmp"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/input"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// addHandOver adds what decides whether a single replica can get its successor first.
func (l *lister) addHandOver(w *Workload) {
	var state *workload.State
	if owner := l.owners[w.key]; owner != nil {
		state = owner.State
	}
	w.IsOwnerUnread = state == nil
	w.WantsHandOver = state != nil && state.WantsHandOver
	w.NoSecondPod = workload.ObstacleAtBest(w.Sample, state, nil)
	if w.IsPinned && w.NoSecondPod.Cause == workload.NoPlaceBeside { // one remedy ends both
		w.NoSecondPod = workload.Obstacle{}
	}
	if w.template() != nil { // the pods of an input have no probes
		w.ProbeDelay = probeDelayOf(w.template())
		w.StartsSlowly = w.ProbeDelay >= pods.LongestDelay
	}
	skips, isKnown := l.objects.Related.WebhookSkips(w.key.Namespace)
	switch {
	case !isKnown:
		w.SkipsWebhook = exposure.Unknown
	case skips:
		w.SkipsWebhook = exposure.Yes
	}
}

// probeDelayOf returns how long its probes keep a new pod from being Ready. A delay counts from the start of its container, and a container starts
// only when the sidecars before it have passed their startup probes.
func probeDelayOf(template *corev1.Pod) (ready time.Duration) {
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

// addQuotas finds the single replicas whose ResourceQuota has no room for a second pod once each workload has the pods that it wants.
func (l *lister) addQuotas() {
	counted := map[string]pods.Quotas{} // by Kubernetes
	uncounted := map[string]pods.Quotas{}
	for _, q := range l.declared.Quotas {
		into := counted
		if len(q.Status.Used) == 0 {
			into = uncounted
		}
		used := corev1.ResourceList{}
		maps.Copy(used, q.Status.Used)
		q.Status.Used = used
		into[input.NamespaceOf(&q)] = append(into[input.NamespaceOf(&q)], q)
	}
	for _, w := range l.needingProof() {
		wanted := max(w.size, w.Fewest)
		uncounted[w.key.Namespace].Charge(w.Sample, wanted)
		if w.allPods > 0 || !l.objects.FromFiles { // files may lack the pods that the status counts
			counted[w.key.Namespace].Charge(w.Sample, wanted-w.allPods)
		}
	}
	for _, w := range l.needingProof() {
		full := cmp.Or(counted[w.key.Namespace].FullFor(w.Sample), uncounted[w.key.Namespace].FullFor(w.Sample))
		if full != "" && w.size <= 1 { // a larger one frees that room when it shrinks
			w.NoSecondPod = cmp.Or(w.NoSecondPod, workload.Obstacle{Cause: workload.QuotaFull, Detail: full})
		}
	}
}
