package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// tier says when a pod moves in a paced drain (N-281). Karpenter, too, evicts critical pods after all others.
type tier int

const (
	replicas tier = iota // ready pods of workloads with several
	singles              // single replicas, jobs, and pods that are not ready or have no owner
	criticalReplicas
	criticalSingles
)

// paceStep is what a paced drain can do now.
type paceStep struct {
	pods     []*corev1.Pod // to evict
	waitsFor string        // empty if nothing is left to move
}

// podsToPace returns the pods that the pace still has to move, by name. It leaves to Karpenter what may not be evicted or has no other place, and
// what has come to the node in spite of the cordon, because that would come back. Pods that share a disk can only move together.
func (r *Underway) podsToPace() (left []*corev1.Pod) {
	on, stranded := r.Pool.OnNode(r.node), r.Pool.StrandedOn(r.Old)
	sharesDisk := pods.SharesDisk(on.Pods, r.Pool.places().VolumesFor)
	for _, pod := range on.Pods {
		if pods.IsPaced(pod) && !stranded.Has(pod) && !sharesDisk(pod) && !pod.CreationTimestamp.After(r.PaceBegan.At) &&
			len(pods.Lasting(pods.EvictionBlockers([]*corev1.Pod{pod}, on.Budgets, r.now))) == 0 {
			left = append(left, pod)
		}
	}
	slices.SortFunc(left, func(a, b *corev1.Pod) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	return left
}

func (r *Underway) tierOf(pod *corev1.Pod) tier {
	t := replicas
	if pods.IsCritical(pod) {
		t = criticalReplicas
	}
	if w, ok := r.followPod(pod); !ok || w.wants() < 2 || !pods.IsReady(pod) && !w.Ordered { // an ordered workload waits for such a pod
		t++
	}
	return t
}

// nextStep chooses the pods of the first tier that can go now.
func (r *Underway) nextStep() paceStep {
	if r.hasPassed(r.paceEnd()) {
		return paceStep{}
	}
	byTier := make([][]*corev1.Pod, criticalSingles+1)
	for _, pod := range r.podsToPace() {
		t := r.tierOf(pod)
		byTier[t] = append(byTier[t], pod)
	}
	first := tier(slices.IndexFunc(byTier, func(some []*corev1.Pod) bool { return len(some) > 0 }))
	if first < 0 {
		return paceStep{}
	}
	if why := r.whyTierWaits(first); why != "" {
		return paceStep{waitsFor: why}
	}
	step := r.takeAllowed(byTier[first])
	if first == singles || first == criticalSingles {
		step.pods = r.oneFirst(step.pods)
	}
	return step
}

// whyTierWaits says what is unfinished about the pods before a tier, or returns "".
func (r *Underway) whyTierWaits(t tier) string {
	if t == replicas {
		return ""
	}
	for _, pod := range r.Pool.PodsToEvict(r.node) {
		if t >= criticalReplicas && !pods.IsCritical(pod) && pods.IsShuttingDown(pod, r.now) {
			return fmt.Sprintf("pod %s shuts down, and critical pods leave after it", pods.KeyOf(pod))
		}
	}
	return r.missingSuccessors()
}

// oneFirst returns only one single replica, unless an earlier step has shown that pods start on the new node. One whose eviction was refused does
// not count.
func (r *Underway) oneFirst(all []*corev1.Pod) (step []*corev1.Pod) {
	isRefused := func(pod *corev1.Pod) bool { return pods.KeyOf(pod).String() == r.lastEvicted() }
	if i := slices.IndexFunc(all, isRefused); i >= 0 {
		step = []*corev1.Pod{all[i]}
	} else if r.lastEvicted() != "" {
		return all
	}
	for _, pod := range all {
		if w, ok := r.followPod(pod); ok && w.before > 0 && !isRefused(pod) {
			return append(step, pod)
		}
	}
	return all
}

// takeAllowed returns as many of the pods as their PodDisruptionBudgets allow, or else the steps of their workloads.
func (r *Underway) takeAllowed(all []*corev1.Pod) (step paceStep) {
	budgets, spare, leaving := slices.Clone(r.Pool.BudgetsOn(r.node)), map[string]int{}, r.leavingNodes()
	for _, pod := range all {
		why := JoinBlockers(pods.EvictionBlockers([]*corev1.Pod{pod}, budgets, r.now))
		budget := slices.IndexFunc(budgets, func(b pods.Budget) bool { return b.Selects(pod) })
		switch w, ok := r.followPod(pod); {
		case why != "", !pods.IsReady(pod):
		case budget >= 0:
			budgets[budget].Allowed--
		case ok && w.wants() > 1:
			if _, counted := spare[w.String()]; !counted {
				spare[w.String()] = w.spare(leaving)
			}
			if spare[w.String()]--; spare[w.String()] < 0 {
				why = fmt.Sprintf("the next step of %s waits, because %d of its %d pods are available", w, w.available(leaving), w.wants())
			}
		}
		if why == "" {
			step.pods, why = append(step.pods, pod), fmt.Sprintf("pod %s moves next", pods.KeyOf(pod))
		}
		step.waitsFor = cmp.Or(step.waitsFor, why)
	}
	return step
}

// leavingNodes returns the nodes of all pools that Karpenter drains. Their pods can go at any moment.
func (r *Underway) leavingNodes() map[string]bool {
	leaving := map[string]bool{}
	for n := range r.Pool.allNodes {
		if r.Pool.isLeaving(n.Brief()) && n.Name != r.node {
			leaving[n.Name] = true
		}
	}
	for i := range r.Pool.NodeClaims {
		if c := &r.Pool.NodeClaims[i]; c.NodeName != "" && (!c.Deleting.IsZero() || c.RotationState() == record.StateDraining) {
			leaving[c.NodeName] = true
		}
	}
	return leaving
}
