package verdict

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// A lab cannot move the clock. So if a pool only waits, the benchmark brings about what would happen next.

// stallTime is how long nothing changes in a pool that only waits. Karpenter repeats an eviction after ten seconds at most.
const stallTime = 25 * time.Second

func (r *run) skipWaiting(p *pool) {
	if time.Since(r.seen.lastChange[p.name]) < stallTime || slices.ContainsFunc(p.workloads, r.seen.lacksReadyPods) {
		return
	}
	waiting := slices.DeleteFunc(r.seen.claimsOf(p), func(c *karpv1.NodeClaim) bool { return c.DeletionTimestamp == nil && !r.awaitsExpiry(p, c) })
	if len(waiting) == 0 {
		return
	}
	changed := r.lastChangeOfBudgets(p)
	if time.Since(changed) < stallTime {
		r.seen.lastChange[p.name] = changed
		return
	}
	for _, c := range waiting {
		switch {
		case c.DeletionTimestamp == nil:
			r.expire(p, c)
		case c.Spec.TerminationGracePeriod != nil:
			r.endGracePeriod(p, c)
		default:
			r.freeNode(p, c)
		}
	}
	r.seen.lastChange[p.name] = time.Now()
}

// awaitsExpiry reports whether Karpenter has left a drifted node alone. Without a terminationGracePeriod, it does that if a pod blocks the node.
func (r *run) awaitsExpiry(p *pool, c *karpv1.NodeClaim) bool {
	mayDrift := p.hasOldImage(c) && !p.leavesImages && !r.seen.isProtected(c)
	return mayDrift && c.Spec.TerminationGracePeriod == nil && !isLeaving(c)
}

// expire skips the weeks until the end of a node. A protected job has finished by then.
func (r *run) expire(p *pool, c *karpv1.NodeClaim) {
	for _, w := range p.workloads {
		if w.owner == job && w.doNotDisrupt != "" && len(r.podsOn(w, c)) > 0 {
			r.seen.endings[placement{w.name, c.Status.NodeName}] = removedByUs
		}
	}
	r.seen.causes[c.Status.NodeName] = expiry
	r.remove(c)
}

// endGracePeriod moves the deadline of a drain to the moment at which Karpenter deletes the remaining pods.
func (r *run) endGracePeriod(p *pool, c *karpv1.NodeClaim) {
	for _, w := range r.awaitedOn(p, c) {
		if w.owner != job && w.doNotDisrupt != forHours {
			r.blockers.Insert(w)
		}
	}
	deadline := time.Now().Add(corev1.DefaultTerminationGracePeriodSeconds * time.Second)
	r.patch(c.DeepCopy(), `{"metadata": {"annotations": {%q: %q}}}`, karpv1.NodeClaimTerminationTimestampAnnotationKey, deadline.UTC().Format(time.RFC3339))
}

// freeNode ends a drain that has no deadline. A timed annotation runs out, and a job finishes. Any other pod would block the node for ever.
func (r *run) freeNode(p *pool, c *karpv1.NodeClaim) {
	for _, w := range r.awaitedOn(p, c) {
		for _, pod := range r.podsOn(w, c) {
			if w.owner != job && pod.Annotations[karpv1.DoNotDisruptAnnotationKey] == forHours {
				r.patch(pod.DeepCopy(), `{"metadata": {"annotations": {%q: null}}}`, karpv1.DoNotDisruptAnnotationKey)
				continue
			}
			if w.owner != job {
				r.blockers.Insert(w)
			}
			r.seen.endings[placement{w.name, pod.Spec.NodeName}] = removedByUs
			r.remove(pod)
		}
	}
}

// awaitedOn returns the workloads that the drain of a node waits for. Karpenter turns to critical pods only when the others are gone.
func (r *run) awaitedOn(p *pool, c *karpv1.NodeClaim) []*workload {
	var ordinary, critical []*workload
	for _, w := range p.workloads {
		switch {
		case w.toleratesAll, len(r.podsOn(w, c)) == 0:
		case w.isCritical:
			critical = append(critical, w)
		default:
			ordinary = append(ordinary, w)
		}
	}
	if len(ordinary) > 0 {
		return ordinary
	}
	return critical
}

func (r *run) podsOn(w *workload, c *karpv1.NodeClaim) []*corev1.Pod {
	return slices.DeleteFunc(r.seen.livePods(w), func(pod *corev1.Pod) bool { return pod.Spec.NodeName != c.Status.NodeName })
}
