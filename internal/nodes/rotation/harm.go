package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// WhyNotDrain returns why a drain of c would do harm now: a pod may not be evicted (N-27), or a workload has too few other
// ready pods (N-29). Such a node is left for later as long as it has another chance. The pods of the rotations in ahead move first.
func (s *Snapshot) WhyNotDrain(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) Reason {
	blockers := s.BlockersOf(p, c, now)
	if len(blockers) > 0 && p.Paces(c, now) && s.podsMoveBeside(ahead) { // they keep the budgets closed most of the time
		blockers = pods.Lasting(blockers)
	}
	r := Reason{Code: reason.DrainBlocked, Passes: len(pods.Lasting(blockers)) == 0}
	if r.Message, r.Until = JoinBlockers(blockers), s.protectionEnds(c, now); r.Message == "" {
		r = Reason{Code: reason.WorkloadAtRisk, Message: s.whyWorkloadIsAtRisk(p, c, now, ahead...)}
	}
	if r.Message == "" {
		return Reason{}
	}
	r.Message += s.describeWait(p, c, now)
	last, expires := p.LastChance(c.Life(), now)
	switch {
	case !expires, now.Before(last):
		r.Until = times.EarlierOf(r.Until, last)
	case r.Code == reason.WorkloadAtRisk && len(ahead) > 0: // the nodes of a group must not take a workload down together
	case r.Code == reason.WorkloadAtRisk:
		return Reason{}
	case !p.ForceBlockedNodes && r.Passes:
	case !p.ForceBlockedNodes:
		r.Message += "; this is the last chance before the node expires, and the policy does not force it (surge.forceBlockedNodes)"
	case c.GracePeriod == nil:
		r.Message += "; nothing would end the drain, because the NodeClaim has no terminationGracePeriod"
	default:
		return Reason{}
	}
	return r
}

// BlockersOf returns which pods on the node of c may not be evicted now, and which PodDisruptionBudgets say so. If the policy
// waits for pods, it also returns those without a controller, because nothing would start them again.
func (s *Snapshot) BlockersOf(p *Policy, c *NodeClaim, now time.Time) []pods.Blocker {
	var active []*corev1.Pod
	var alone []pods.Blocker
	on, stranded := s.OnNode(c.NodeName), s.StrandedOn(c)
	paced, grace := p.Paces(c, now), c.GracePeriod
	if paced { // then no pod is deleted without an eviction
		grace = nil
	}
	doubtful := on.MayBlock(grace)
	if len(stranded.Why) > 0 {
		doubtful = on.Pods
	}
	for _, pod := range doubtful {
		if why := stranded.Why[pods.KeyOf(pod)]; why != "" {
			owner, _ := pods.WorkloadOf(pod)
			alone = append(alone, pods.Blocker{Kind: "Pod", Name: pods.KeyOf(pod).String(), Owner: owner.String(), Why: why})
		}
		protected := pods.HasDoNotDisrupt(pod, now)
		// Karpenter respects do-not-disrupt on every pod, also on those that it would leave on the node.
		// A protected pod may still save its work while it shuts down.
		if pod.DeletionTimestamp != nil && !(protected && pods.IsShuttingDown(pod, now)) || pods.HasFinished(pod) || !protected && !pods.IsEvicted(pod) {
			continue
		}
		if !protected && s.EscapesBudgets(p, pod, on.Budgets) {
			continue // it is not evicted, so no PodDisruptionBudget matters
		}
		if !protected && paced && on.WaitsForOthers(pod) {
			continue // its budget decides when they have moved (N-284)
		}
		active = append(active, pod)
		if p.WaitForPods && !protected && metav1.GetControllerOf(pod) == nil {
			alone = append(alone, pods.Blocker{Kind: "Pod", Name: pod.Namespace + "/" + pod.Name, Why: "no Job or other owner would start it again, so tasuki waits until it ends", Ends: pods.CanEnd(pod)})
			if b := &alone[len(alone)-1]; pods.NeverStarts(pod, now) {
				b.Why, b.Ends, b.NeverStarts = "it has no owner, and has never started: "+pods.WhyNotReady(pod), false, true
			}
		}
	}
	if p.Surgeless && !s.NodePool.Static { // N-244
		for _, pod := range s.PodsWithDevices(c.NodeName) {
			alone = append(alone, pods.Blocker{Kind: "Pod", Name: pods.KeyOf(pod).String(), Why: "it has a ResourceClaim, so Karpenter may launch no node for it after a drain without a surge"})
		}
	}
	if len(active) == 0 {
		return alone
	}
	// A hook moves the pods of its owner, so their PodDisruptionBudget decides only after that (N-191).
	node := s.Nodes[c.NodeName]
	budgets := slices.DeleteFunc(slices.Clone(on.Budgets), func(b pods.Budget) bool { return node.hasHookFrom(b.Namespace) })
	return slices.Concat(pods.EvictionBlockers(active, budgets, now), pods.BypassedBudgets(active, budgets, grace), alone)
}

// protectionEnds returns when the first do-not-disrupt on the node of c ends by itself, or the zero time.
func (s *Snapshot) protectionEnds(c *NodeClaim, now time.Time) (ends time.Time) {
	for _, pod := range s.OnNode(c.NodeName).MayBlock(nil) {
		if pod.DeletionTimestamp == nil && !pods.HasFinished(pod) {
			ends = times.EarlierOf(ends, pods.ProtectedUntil(pod, now))
		}
	}
	return ends
}

// WorkloadAtRisk says which workload must not lose its pods on the node of c now, or returns "". It is about workloads
// with other pods. If a PodDisruptionBudget selects the pod, that decides instead.
func (s *Snapshot) WorkloadAtRisk(p *Policy, c *NodeClaim, now time.Time, ahead ...*Rotation) string {
	if !s.podsMoveBeside(ahead) && !c.isPaced() { // else these drains may be the cause
		if why := s.WhyLastWorkloadsAreDown(now); why != "" {
			return why
		}
	}
	own := s.OnNode(c.NodeName)
	isUp := func(r Replica) bool { return r.Ready }
	if !p.Paces(c, now) {
		if why := cmp.Or(s.whyDrainsCollide(c, ahead), s.whySuccessorIsMissing(own, now)); why != "" {
			return why
		}
	} else if s.podsMoveBeside(ahead) { // the pace waits for the pods that are on their way
		isUp = func(r Replica) bool { return !r.Broken }
	} else {
		isUp = func(r Replica) bool { return r.Ready || s.isLeaving(r.Node) }
	}
	for _, pod := range own.Unguarded {
		others, ready := 0, 0
		for _, r := range s.replicasOf(pod) {
			if r.Node.Name == c.NodeName {
				continue
			}
			if others++; isUp(r) {
				ready++
			}
		}
		if unready := others - ready; 4*unready > others { // a Deployment allows a quarter, too, unless it says otherwise
			return fmt.Sprintf("%s has %d of %d other pods ready, and no PodDisruptionBudget", workloadOf(pod), ready, others)
		}
	}
	return ""
}

// whyDrainsCollide says which budget or workload c shares with a node that is leaving, or returns "". Karpenter would evict the pods of both at once.
func (s *Snapshot) whyDrainsCollide(c *NodeClaim, ahead []*Rotation) string {
	if why := s.sharedBudget(c, ahead); why != "" {
		return why
	}
	own := s.OnNode(c.NodeName)
	if len(own.Unguarded) == 0 {
		return ""
	}
	const leaving = "%s has another pod on node %s, which is being drained, and no PodDisruptionBudget"
	for _, o := range ahead { // these pods are read already, and the replicas of a workload can be thousands
		if pod := own.SharedUnguarded(s.OnNode(o.node)); pod != nil && o.node != c.NodeName {
			return fmt.Sprintf(leaving, workloadOf(pod), o.node)
		}
	}
	isDrained := func(n NodeBrief) bool {
		isPaced := func(r RotationElsewhere) bool { return slices.Contains(r.Paced, n.Claim) }
		return s.isLeaving(n) || slices.ContainsFunc(ahead, func(o *Rotation) bool { return o.node != "" && o.node == n.Name }) ||
			!c.isPaced() && slices.ContainsFunc(s.Elsewhere, isPaced) // two paced nodes would wait for each other
	}
	for _, pod := range own.Unguarded {
		for _, r := range s.replicasOf(pod) {
			if r.Node.Name != c.NodeName && isDrained(r.Node) {
				return fmt.Sprintf(leaving, workloadOf(pod), r.Node.Name)
			}
		}
	}
	return ""
}

// whySuccessorIsMissing says which workload has fewer pods than before a drain in another pool, or returns "". A pod can be gone before its
// owner has created the next one, and then no replica shows that drain.
func (s *Snapshot) whySuccessorIsMissing(own *pods.OnNode, now time.Time) string {
	for _, other := range s.Elsewhere {
		if len(other.Evicted) == 0 || !other.StuckAt.IsZero() && !now.Before(other.StuckAt) {
			continue
		}
		for _, pod := range own.Unguarded {
			i := slices.IndexFunc(other.Evicted, workloadOf(pod).Is)
			if i < 0 {
				continue
			}
			if n := len(s.replicasOf(pod)); n > 0 && n < other.Evicted[i].Ready { // a forecast lists none
				return fmt.Sprintf("%s lacks a pod since a drain in NodePool %s, and has no PodDisruptionBudget", workloadOf(pod), other.NodePool)
			}
		}
	}
	return ""
}

// podsMoveBeside reports whether there are rotations ahead, or paced drains in other pools.
func (s *Snapshot) podsMoveBeside(ahead []*Rotation) bool {
	return len(ahead) > 0 || slices.ContainsFunc(s.Elsewhere, func(r RotationElsewhere) bool { return len(r.Paced) > 0 })
}

func workloadOf(pod *corev1.Pod) pods.Workload {
	w, _ := pods.WorkloadOf(pod)
	return w
}

// isLeaving reports whether a node of any NodePool is being drained. Karpenter taints the node a moment after its NodeClaim
// was deleted.
func (s *Snapshot) isLeaving(n NodeBrief) bool {
	draining := slices.ContainsFunc(s.Elsewhere, func(r RotationElsewhere) bool { return slices.Contains(r.Draining, n.Claim) })
	return n.Leaving || draining
}

// podsThatLeave returns PodsToEvict and the pods that tolerate Karpenter's taint. Those end with the node, and no budget protects them.
func (s *Snapshot) podsThatLeave(node string) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.PodsOn(node)), func(pod *corev1.Pod) bool { return !pods.OccupiesNode(pod) })
}

// PodsToEvict returns the pods for which the drain of a node waits.
func (s *Snapshot) PodsToEvict(node string) []*corev1.Pod {
	var left []*corev1.Pod
	for _, pod := range s.PodsOn(node) {
		if pods.IsEvicted(pod) {
			left = append(left, pod)
		}
	}
	return left
}
