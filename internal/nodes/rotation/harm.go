package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// whyNotDrain returns why a drain of c would do harm now: a pod may not be evicted (N-27), or a workload has too few other
// ready pods (N-29). Such a node is left for later as long as it has another chance. The pods of the rotations in ahead move first.
func (s *Snapshot) whyNotDrain(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) Reason {
	r := Reason{Code: DrainBlocked}
	if r.Message, r.Until = joinBlockers(s.blockersOf(p, c, now)), s.protectionEnds(c, now); r.Message == "" {
		r = Reason{Code: WorkloadAtRisk, Message: s.workloadAtRisk(c, ahead...)}
	}
	if r.Message == "" {
		return Reason{}
	}
	if s.Nodes[c.NodeName].waitsForPods() {
		r.Message += "; tasuki keeps new pods away from the node, and replaces it in the first window after its jobs have ended"
	}
	last, expires := p.lastChance(c, now)
	switch {
	case !expires, now.Before(last):
		r.Until = earlierOf(r.Until, last)
	case r.Code == WorkloadAtRisk && len(ahead) > 0: // the nodes of a group must not take a workload down together
	case r.Code == WorkloadAtRisk:
		return Reason{}
	case !p.ForceBlockedNodes:
		r.Message += "; this is the last chance before the node expires, and the policy does not force it (surge.forceBlockedNodes)"
	case c.GracePeriod == nil:
		r.Message += "; nothing would end the drain, because the NodeClaim has no terminationGracePeriod"
	default:
		return Reason{}
	}
	return r
}

// lastChance returns the start of the last window in which c can be replaced before it expires. Once that window is over, it
// returns the zero time, so that every time is after it. It returns false if c never expires.
func (p *Policy) lastChance(c *NodeClaim, now time.Time) (start time.Time, expires bool) {
	if c.ExpireAfter == nil {
		return time.Time{}, false
	}
	latest := c.deadline().Add(-p.termsOf(c).TRot)
	if _, open := p.Windows.At(latest.Add(-1)); open && p.Measure.Continuous { // each period of such a window counts as a chance
		return latest.Add(-p.Measure.Period), true
	}
	if windows := p.Windows.Between(now, latest); len(windows) > 0 {
		start = windows[len(windows)-1].Start
	}
	return start, true
}

// blockersOf returns which pods on the node of c may not be evicted now, and which PodDisruptionBudgets say so. If the policy
// waits for pods, it also returns those without a controller, because nothing would start them again.
func (s *Snapshot) blockersOf(p *Policy, c *NodeClaim, now time.Time) []Blocker {
	var active []*corev1.Pod
	var alone []Blocker
	for _, pod := range s.Pods[c.NodeName] {
		protected := hasDoNotDisrupt(pod, now)
		// Karpenter respects do-not-disrupt on every pod, also on those that it would leave on the node.
		if pod.DeletionTimestamp != nil || hasFinished(pod) || !protected && (!OccupiesNode(pod) || toleratesDisruption(pod)) {
			continue
		}
		if _, why, wanted := s.restartFor(p, pod); wanted && why == "" && !protected {
			continue // it is not evicted, so no PodDisruptionBudget matters
		}
		active = append(active, pod)
		if p.WaitForPods && !protected && metav1.GetControllerOf(pod) == nil && canEnd(pod) {
			alone = append(alone, Blocker{Kind: "Pod", Name: pod.Namespace + "/" + pod.Name, Why: "no Job or other owner would start it again, so tasuki waits until it ends", ends: true})
		}
	}
	// A hook moves the pods of its owner, so their PodDisruptionBudget decides only after that (N-191).
	budgets := slices.DeleteFunc(slices.Clone(s.Budgets), func(b Budget) bool { return s.Nodes[c.NodeName].hasHookFrom(b.Namespace) })
	return append(evictionBlockers(active, budgets, now), alone...)
}

// canEnd reports whether the pod is a job that ends by itself.
func canEnd(pod *corev1.Pod) bool {
	return pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure
}

// protectionEnds returns when the first do-not-disrupt on the node of c ends by itself, or the zero time.
func (s *Snapshot) protectionEnds(c *NodeClaim, now time.Time) (ends time.Time) {
	for _, pod := range s.Pods[c.NodeName] {
		if pod.DeletionTimestamp == nil && !hasFinished(pod) {
			ends = earlierOf(ends, protectedUntil(pod, now))
		}
	}
	return ends
}

// maxBlockersInMessage keeps a reason readable in one line. The list of Blockers is always complete.
const maxBlockersInMessage = 3

func joinBlockers(blockers []Blocker) string {
	var parts []string
	for i, b := range blockers {
		if i == maxBlockersInMessage {
			parts = append(parts, fmt.Sprintf("and %d more", len(blockers)-i))
			break
		}
		parts = append(parts, b.String())
	}
	return strings.Join(parts, "; ")
}

// workloadAtRisk says which workload must not lose its pods on the node of c now, or returns "". It is about workloads
// with other pods. If a PodDisruptionBudget selects the pod, that decides instead.
func (s *Snapshot) workloadAtRisk(c *NodeClaim, ahead ...*Rotation) string {
	if why := s.sharedBudget(c, ahead); why != "" {
		return why
	}
	for _, pod := range s.unguardedPodsOn(c.NodeName) {
		owner, others, ready := metav1.GetControllerOf(pod), 0, 0
		workload, _ := workloadOf(pod)
		for _, r := range s.Replicas {
			if r.Owner != string(owner.UID) || r.Node.Name == c.NodeName {
				continue
			}
			if s.isLeaving(r.Node) || slices.ContainsFunc(ahead, func(o *Rotation) bool { return o.node != "" && o.node == r.Node.Name }) {
				return fmt.Sprintf("%s has another pod on node %s, which is being drained, and no PodDisruptionBudget", workload, r.Node.Name)
			}
			others++
			if r.Ready {
				ready++
			}
		}
		if unready := others - ready; 4*unready > others { // a Deployment allows a quarter, too, unless it says otherwise
			return fmt.Sprintf("%s has %d of %d other pods ready, and no PodDisruptionBudget", workload, ready, others)
		}
	}
	return ""
}

// UnguardedPods returns those of Pods whose workload no PodDisruptionBudget protects.
func (s *Snapshot) UnguardedPods() []*corev1.Pod {
	var unguarded []*corev1.Pod
	for _, node := range slices.Sorted(maps.Keys(s.Pods)) {
		unguarded = append(unguarded, s.unguardedPodsOn(node)...)
	}
	return unguarded
}

func (s *Snapshot) unguardedPodsOn(node string) []*corev1.Pod {
	return slices.DeleteFunc(s.podsToEvict(node), func(pod *corev1.Pod) bool {
		guarded := slices.ContainsFunc(s.Budgets, func(b Budget) bool { return b.selects(pod) })
		return metav1.GetControllerOf(pod) == nil || !IsReady(pod) || guarded
	})
}

// isLeaving reports whether a node of any NodePool is being drained. Karpenter taints the node a moment after its NodeClaim
// was deleted.
func (s *Snapshot) isLeaving(n Node) bool {
	draining := slices.ContainsFunc(s.Elsewhere, func(r RotationElsewhere) bool { return slices.Contains(r.Draining, n.Claim) })
	return n.Deleting || n.disruptionTaint() != "" || draining
}

// IsReady reports whether the pod is Ready.
func IsReady(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// podsToEvict returns the pods for which the drain of a node waits.
func (s *Snapshot) podsToEvict(node string) []*corev1.Pod {
	var left []*corev1.Pod
	for _, pod := range s.Pods[node] {
		if OccupiesNode(pod) && !toleratesDisruption(pod) {
			left = append(left, pod)
		}
	}
	return left
}

// toleratesDisruption reports whether Karpenter leaves the pod on a node that it drains.
func toleratesDisruption(pod *corev1.Pod) bool {
	for _, t := range pod.Spec.Tolerations {
		all := t.Key == "" && t.Operator == corev1.TolerationOpExists
		if (all || t.Key == taintDisrupted) && (t.Effect == "" || t.Effect == corev1.TaintEffectNoSchedule) {
			return true
		}
	}
	return false
}
