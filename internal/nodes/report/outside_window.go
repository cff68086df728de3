package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// stopChecks find where the label pods.LabelMoveInWindow promises nothing (N-319). Each returns a stop without a cause if it finds none.
var stopChecks = []func(labelledWorkload) explain.StopOutsideWindow{
	labelledWorkload.stopWithoutTasuki,
	labelledWorkload.stopBySpot,
	labelledWorkload.stopByDeletion,
	labelledWorkload.stopByDrift,
	labelledWorkload.stopByRisk,
	labelledWorkload.stopInForecast,
}

// labelledWorkload is a workload with that label on one node.
type labelledWorkload struct {
	*facts
	name    pods.Workload
	claim   *rotation.NodeClaim
	policy  *rotation.Policy            // nil unless one valid policy governs the pool
	turns   []forecast.ExpectedRotation // of the node, and of those that follow it
	blocked *corev1.Pod                 // one of its pods that may not be evicted, or nil
}

// OutsideWindow returns the stops outside a window of all plans.
func (a Answer) OutsideWindow() (all []explain.StopOutsideWindow) {
	for _, p := range a.Plans {
		all = append(all, p.OutsideWindow...)
	}
	return all
}

func (f facts) stopsOutsideWindow() (all []explain.StopOutsideWindow) {
	for _, w := range f.labelledWorkloads() {
		for _, check := range stopChecks {
			if stop := check(w); stop.Cause != "" {
				all = append(all, stop)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b explain.StopOutsideWindow) int {
		return cmp.Or(cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.NodeClaim, b.NodeClaim), cmp.Compare(a.Cause, b.Cause))
	})
	return slices.Compact(all)
}

// labelledWorkloads returns none if the window never closes.
func (f facts) labelledWorkloads() (all []labelledWorkload) {
	policy := f.pool.Governance.Policy
	if policy != nil && policy.Invalid != "" {
		policy = nil
	}
	if len(f.pool.WindowWorkloads) == 0 || isInOneWindow(policy, f.now, f.to.AddDate(1, 0, 0)) {
		return nil
	}
	turnsOf := map[string][]forecast.ExpectedRotation{}
	for _, t := range f.plan.Turns {
		first, _, _ := strings.Cut(t.NodeClaim, "+")
		turnsOf[first] = append(turnsOf[first], t)
	}
	for i := range f.pool.NodeClaims {
		c := &f.pool.NodeClaims[i]
		first, _, _ := strings.Cut(c.Name, "+")
		for _, name := range f.pool.WindowWorkloads[c.NodeName] {
			all = append(all, labelledWorkload{&f, name, c, policy, turnsOf[first], f.blockedPod(name, c.NodeName)})
		}
	}
	return all
}

func (f facts) blockedPod(of pods.Workload, node string) *corev1.Pod {
	for _, pod := range f.pool.PodsOn(node) {
		if !pods.MovesInWindow(pod) || pods.WorkloadOrPod(pod) != of {
			continue
		}
		if len(pods.Lasting(pods.EvictionBlockers([]*corev1.Pod{pod}, f.pool.BudgetsOn(node), f.now))) > 0 {
			return pod
		}
	}
	return nil
}

func isInOneWindow(p *rotation.Policy, from, to time.Time) bool {
	if p == nil {
		return false
	}
	o, isOpen := p.Windows.At(from)
	return isOpen && (o.End.IsZero() || !to.After(o.End))
}

func (w labelledWorkload) stop(cause explain.StopCause, at time.Time) explain.StopOutsideWindow {
	return explain.StopOutsideWindow{Workload: w.name.String(), NodeClaim: w.claim.Name, Node: w.claim.NodeName, Cause: cause, At: at.UTC().Truncate(time.Second)}
}

// endInDrain returns when a drain of Karpenter ends the pod, or the zero time if it waits for ever. Karpenter deletes a blocked pod so early that
// its own grace period ends with that of the node.
func (w labelledWorkload) endInDrain(begins time.Time) time.Time {
	if w.blocked == nil {
		return times.LaterOf(w.now, begins)
	}
	if w.claim.GracePeriod == nil {
		return time.Time{}
	}
	own := time.Duration(ptr.Deref(w.blocked.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)) * time.Second
	return times.LaterOf(w.now, begins.Add(max(0, *w.claim.GracePeriod-own)))
}

// stopInDrain returns no stop if the drain begins and ends the pod in one window.
func (w labelledWorkload) stopInDrain(cause explain.StopCause, begins time.Time) (none explain.StopOutsideWindow) {
	ends := w.endInDrain(begins)
	if !ends.IsZero() && isInOneWindow(w.policy, times.LaterOf(w.now, begins), ends) {
		return none
	}
	return w.stop(cause, ends)
}

func (w labelledWorkload) stopWithoutTasuki() (none explain.StopOutsideWindow) {
	switch g := w.pool.Governance; {
	case g.Policy == nil && len(g.Conflict) == 0:
		return w.stop(explain.StopWithoutPolicy, time.Time{})
	case w.controller.absence != "":
		return w.stop(explain.StopWithoutController, time.Time{})
	}
	return none
}

func (w labelledWorkload) stopBySpot() (none explain.StopOutsideWindow) {
	const key = karpv1.CapacityTypeLabelKey
	if cmp.Or(w.pool.Nodes[w.claim.NodeName].Labels[key], w.claim.Labels[key]) != karpv1.CapacityTypeSpot {
		return none
	}
	return w.stop(explain.StopBySpot, time.Time{})
}

func (w labelledWorkload) stopByDeletion() (none explain.StopOutsideWindow) {
	switch {
	case w.claim.Deleting.IsZero():
		return none
	case w.blocked != nil && w.claim.GracePeriod != nil:
		return w.stopInDrain(explain.StopByGracePeriod, w.claim.Deleting)
	case w.claim.RequestedRotation() == record.RequestNow:
		return none
	}
	return w.stopInDrain(explain.StopByDeletion, w.claim.Deleting)
}

// stopByDrift also names a node that has not drifted yet: that can happen in the last minutes of any window.
func (w labelledWorkload) stopByDrift() (none explain.StopOutsideWindow) {
	c, pool := w.claim, w.pool.NodePool
	isForced := w.blocked != nil && c.GracePeriod != nil && !pool.KeepsDrifted
	if !isForced || w.policy == nil || !c.Deleting.IsZero() {
		return none
	}
	if *c.GracePeriod <= rotation.MarginOfWindow(w.policy.Measure.ShortestOccurrence) {
		return none
	}
	begins := finding.FirstChanceOfKarpenter(w.policy, pool.NoDrift, times.LaterOf(w.now, w.plan.FrozenUntil), w.to)
	if begins.IsZero() {
		return none
	}
	atAnyTime := w.stop(explain.StopByDrift, time.Time{})
	if c.Drifted.IsZero() {
		return atAnyTime
	}
	return cmp.Or(w.stopInDrain(explain.StopByDrift, begins), atAnyTime)
}

// stopByRisk is about the expiries that the forecast does not have.
func (w labelledWorkload) stopByRisk() (none explain.StopOutsideWindow) {
	isAtRisk := slices.ContainsFunc(w.plan.AtRisk, func(n NodeAtRisk) bool { return n.NodeClaim == w.claim.Name })
	nothingRotates := len(w.plan.LeadingTo(explain.NothingRotates)) > 0
	deadline := w.pool.NodePool.EndOfLife(w.claim)
	if !isAtRisk && !nothingRotates || deadline.IsZero() || !w.claim.Deleting.IsZero() {
		return none
	}
	return w.stopInDrain(explain.StopByExpiry, deadline)
}

// stopInForecast follows the workload from node to node, and returns its first stop.
func (w labelledWorkload) stopInForecast() (none explain.StopOutsideWindow) {
	isHeld := w.blocked != nil && w.policy != nil && w.holdsUpRotation()
	for _, t := range w.turns {
		then, pool := w, w.pool.NodePool
		if t.NodeClaim != w.claim.Name {
			then.claim = &rotation.NodeClaim{Object: rotation.Object{Name: t.NodeClaim}, Created: t.Created, ExpireAfter: pool.ExpireAfter, GracePeriod: pool.GracePeriod}
		}
		if stop := then.stopInTurn(t, isHeld); stop.Cause != "" {
			return stop
		}
	}
	return none
}

// holdsUpRotation reports whether the blocked pod is still there when tasuki drains its node. A hand-over or an operator can move it first.
func (w labelledWorkload) holdsUpRotation() bool {
	drain, around := w.pool.DrainOf(w.policy, w.claim)
	return drain.Forces && len(drain.FateOf(around, w.blocked, w.now).Blockers) > 0
}

func (w labelledWorkload) stopInTurn(t forecast.ExpectedRotation, isHeld bool) (none explain.StopOutsideWindow) {
	if t.Lost != "" {
		return w.stopInDrain(explain.StopByExpiry, t.Deadline)
	}
	if w.policy == nil || !w.claim.Deleting.IsZero() || w.claim.RequestedRotation() == record.RequestNow {
		return none
	}
	usual := w.policy.UsualDurations(record.MeasuredDurations(w.pool.NodePool.Annotations), w.claim.GracePeriod)
	drainBegins := t.Start
	if t.Mode == record.ModeSurge {
		drainBegins = drainBegins.Add(usual.Surge)
	}
	if isHeld {
		return w.stopInDrain(explain.StopByGracePeriod, drainBegins)
	}
	ends := times.LaterOf(w.now, drainBegins.Add(usual.Drain))
	if isInOneWindow(w.policy, t.Start, ends) {
		return none
	}
	return w.stop(explain.StopByLateRotation, ends)
}
