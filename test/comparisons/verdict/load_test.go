package verdict

import (
	"slices"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The control plane of a lab has two cores. If all pools drain at once, a read takes longer than gentle drains wait, and the status of a
// PodDisruptionBudget is a minute old. The gaps would then say nothing about the plan.

const (
	pauseBetweenPools = 2 * time.Second
	mostBusyPools     = 8
	busyTime          = 10 * time.Second // after the last change in a pool
)

// inTurns changes one pool after the other, as fast as the control plane follows.
func (r *run) inTurns(change func(*pool)) {
	isQuiet := func(p *pool) bool { return time.Since(r.seen.lastChange[p.name]) > busyTime }
	for _, p := range r.pools {
		r.await("the turn of "+p.name, func() bool { return len(slices.DeleteFunc(slices.Clone(r.pools), isQuiet)) < mostBusyPools })
		change(p)
		r.playUntil(pauseBetweenPools, func() bool { return false })
	}
}

// lastChangeOfBudgets returns the present time if the status of a PodDisruptionBudget is out of date.
func (r *run) lastChangeOfBudgets(p *pool) (last time.Time) {
	var all policyv1.PodDisruptionBudgetList
	kit.Must(r, r.Client.List(r.Context(), &all, client.InNamespace(p.name)))
	for _, b := range all.Items {
		if r.awaitsStatus(p, &b) {
			return time.Now()
		}
		for _, written := range b.ManagedFields {
			if written.Time.After(last) {
				last = written.Time.Time
			}
		}
	}
	return last
}

// awaitsStatus is for a pool whose workloads have all their pods.
func (r *run) awaitsStatus(p *pool, b *policyv1.PodDisruptionBudget) bool {
	allowed := meta.FindStatusCondition(b.Status.Conditions, policyv1.DisruptionAllowedCondition)
	if allowed != nil && allowed.Reason == policyv1.SyncFailedReason {
		return false
	}
	ready := 0
	for _, w := range p.workloads {
		if !slices.Contains(b.Spec.Selector.MatchExpressions[0].Values, w.name) {
			continue
		}
		// The change of a pod updates only one of its budgets.
		if len(w.budgets()) > 1 {
			return false
		}
		ready += len(r.seen.livePods(w))
	}
	return int(b.Status.CurrentHealthy) < ready || len(b.Status.DisruptedPods) > 0 || b.Status.ObservedGeneration < b.Generation
}
