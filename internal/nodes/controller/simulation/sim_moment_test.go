package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// simMoment is the whole cluster at one instant. A pass reads at several of them, so a law cannot blame it for what changed in between.
type simMoment struct {
	at      time.Time
	objects [simKinds][]client.Object
}

func (s *sim) moment() simMoment { return simMoment{s.api.now, s.api.objects} }

// noteMoment remembers what a pass can know when a read is answered: the cluster as it is, and as its caches show it.
func (p *simPass) noteMoment() {
	live := p.of.sim.moment()
	cached := live
	for _, k := range []simKind{simPools, simClaims, simNodes} {
		cached.objects[k] = p.of.caches[k].objects
	}
	for _, m := range []simMoment{live, cached} {
		if !slices.ContainsFunc(p.moments, m.hasSameObjects) {
			p.moments = append(p.moments, m)
		}
	}
}

func (m simMoment) hasSameObjects(other simMoment) bool {
	return slices.EqualFunc(m.objects[:], other.objects[:], slices.Equal)
}

func (m simMoment) get(k simKind, name string) client.Object {
	for _, o := range m.objects[k] {
		if o.GetName() == name {
			return o
		}
	}
	return nil
}

// workloadPods returns those pods of workloads that match. Placeholders and furniture belong to no workload.
func (m simMoment) workloadPods(match func(*corev1.Pod) bool) (found []*corev1.Pod) {
	for _, o := range m.objects[simPods] {
		if p := o.(*corev1.Pod); !isPlaceholder(p) && !isFurniture(p) && match(p) {
			found = append(found, p)
		}
	}
	return found
}

func (m simMoment) podsOn(node string) []*corev1.Pod {
	return m.workloadPods(func(p *corev1.Pod) bool { return p.Spec.NodeName == node })
}

// replicasOf returns the pods of a workload in all pools.
func (m simMoment) replicasOf(workload string) []*corev1.Pod {
	return m.workloadPods(func(p *corev1.Pod) bool { return workloadOf(p) == workload })
}

// workloadOf returns the name of the StatefulSet or Deployment of a pod.
func workloadOf(p *corev1.Pod) string {
	if isSingle(p) {
		return "single-" + poolOf(p)
	}
	return p.OwnerReferences[0].Name
}

// isDown reports whether a pod answers no requests.
func isDown(p *corev1.Pod) bool {
	return p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil
}

func countPods(all []*corev1.Pod, match func(*corev1.Pod) bool) (n int) {
	for _, p := range all {
		if match(p) {
			n++
		}
	}
	return n
}
