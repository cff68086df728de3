package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// stopChecks find the drains of the forecast that end a pod outside a window (N-319). Each returns a drain without a cause if it finds none.
var stopChecks = []func(followedPod) exposure.Drain{
	followedPod.stopByDeletion,
	followedPod.stopByDrift,
	followedPod.stopByRisk,
	followedPod.stopInForecast,
}

// followedPod is a pod that the forecast follows from its present node.
type followedPod struct {
	*facts
	claim   *rotation.NodeClaim
	policy  *rotation.Policy            // nil unless one valid policy governs the pool
	turns   []forecast.ExpectedRotation // of the node, and of those that follow it
	blocked *corev1.Pod                 // the pod if it may not be evicted, or nil
}

// drainForecast finds these drains for the workloads of a pool.
type drainForecast struct {
	*facts
	turnsOf map[string][]forecast.ExpectedRotation
	known   map[podPlace][]exposure.Drain
}

func (f facts) newDrainForecast() drainForecast {
	d := drainForecast{&f, map[string][]forecast.ExpectedRotation{}, map[podPlace][]exposure.Drain{}}
	for _, t := range f.plan.Turns {
		first, _, _ := strings.Cut(t.NodeClaim, "+")
		d.turnsOf[first] = append(d.turnsOf[first], t)
	}
	return d
}

// drainsOf returns the first drain of each cause.
func (d drainForecast) drainsOf(r resident) (all []exposure.Drain) {
	for _, place := range r.places {
		isMoved := r.isMoved && !d.isDrainedByKarpenter(place)
		if !r.isBlocked() || isMoved || place.pod.DeletionTimestamp != nil {
			place.pod = nil // all such pods of a node leave together
		}
		all = append(all, d.drainsAt(place)...)
	}
	slices.SortFunc(all, func(a, b exposure.Drain) int {
		return cmp.Or(cmp.Compare(a.Cause, b.Cause), a.At.Compare(b.At), cmp.Compare(a.NodeClaim, b.NodeClaim))
	})
	first := slices.CompactFunc(all, func(a, b exposure.Drain) bool { return a.Cause == b.Cause })
	return slices.Clone(first) // frees the others
}

func (d drainForecast) drainsAt(place podPlace) []exposure.Drain {
	all, isKnown := d.known[place]
	if isKnown {
		return all
	}
	first, _, _ := strings.Cut(place.claim.Name, "+")
	for _, check := range stopChecks {
		if stop := check(followedPod{d.facts, place.claim, d.validPolicy(), d.turnsOf[first], place.pod}); stop.Cause != "" {
			all = append(all, stop)
		}
	}
	d.known[place] = all
	return all
}

func isInOneWindow(p *rotation.Policy, from, to time.Time) bool {
	if p == nil {
		return false
	}
	o, isOpen := p.Windows.At(from)
	return isOpen && (o.End.IsZero() || !to.After(o.End))
}

func (w followedPod) stop(cause exposure.DrainKind, at time.Time) exposure.Drain {
	return exposure.Drain{NodeClaim: w.claim.Name, Node: w.claim.NodeName, Cause: cause, At: at.UTC().Truncate(time.Second)}
}

// endInDrain returns when a drain of Karpenter ends the pod, or the zero time if it waits for ever. Karpenter deletes a blocked pod so early that
// its own grace period ends with that of the node.
func (w followedPod) endInDrain(begins time.Time) time.Time {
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
func (w followedPod) stopInDrain(cause exposure.DrainKind, begins time.Time) (none exposure.Drain) {
	ends := w.endInDrain(begins)
	if !ends.IsZero() && isInOneWindow(w.policy, times.LaterOf(w.now, begins), ends) {
		return none
	}
	return w.stop(cause, ends)
}

func (w followedPod) stopByDeletion() (none exposure.Drain) {
	begins := w.claim.Deleting
	// Karpenter taints a node first, and deletes it when the replacement is ready. No mark stops that.
	if begins.IsZero() && w.pool.Nodes[w.claim.NodeName].DisruptionTaint() != "" {
		begins = w.now
	}
	switch {
	case begins.IsZero():
		return none
	case w.blocked != nil && w.claim.GracePeriod != nil:
		return w.stopInDrain(exposure.GracePeriod, begins)
	case w.claim.RequestedRotation() == record.RequestNow:
		return none
	}
	return w.stopInDrain(exposure.Deletion, begins)
}

// stopByDrift also names a node that has not drifted yet: that can happen in the last minutes of any window.
func (w followedPod) stopByDrift() (none exposure.Drain) {
	c, pool := w.claim, w.pool.NodePool
	isForced := w.blocked != nil && c.GracePeriod != nil && !pool.KeepsDrifted
	if !isForced || w.policy == nil || !c.Deleting.IsZero() {
		return none
	}
	if *c.GracePeriod <= rotation.MarginOfWindow(w.policy.Measure.ShortestOccurrence) {
		return none
	}
	begins := w.policy.FirstChanceOfKarpenter(pool.NoDrift, times.LaterOf(w.now, w.plan.FrozenUntil), w.to)
	if begins.IsZero() {
		return none
	}
	atAnyTime := w.stop(exposure.Drift, time.Time{})
	if c.Drifted.IsZero() {
		return atAnyTime
	}
	return cmp.Or(w.stopInDrain(exposure.Drift, begins), atAnyTime)
}

// stopByRisk is about the expiries that the forecast does not have.
func (w followedPod) stopByRisk() (none exposure.Drain) {
	isAtRisk := slices.ContainsFunc(w.plan.AtRisk, func(n NodeAtRisk) bool { return n.NodeClaim == w.claim.Name })
	nothingRotates := len(w.plan.LeadingTo(explain.NothingRotates)) > 0
	deadline := w.pool.NodePool.EndOfLife(w.claim)
	if !isAtRisk && !nothingRotates || deadline.IsZero() || !w.claim.Deleting.IsZero() {
		return none
	}
	return w.stopInDrain(exposure.Expiry, deadline)
}

// stopInForecast follows the workload from node to node, and returns its first stop.
func (w followedPod) stopInForecast() (none exposure.Drain) {
	isHeld := w.blocked != nil && w.policy != nil && w.holdsUpRotation()
	for _, t := range w.turns {
		if stop := w.inTurn(t).stopInTurn(t, isHeld); stop.Cause != "" {
			return stop
		}
	}
	return none
}

// inTurn returns the pod on the node of a turn, which can be a future one.
func (w followedPod) inTurn(t forecast.ExpectedRotation) followedPod {
	if pool := w.pool.NodePool; t.NodeClaim != w.claim.Name {
		w.claim = &rotation.NodeClaim{Object: rotation.Object{Name: t.NodeClaim}, Created: t.Created, ExpireAfter: pool.ExpireAfter, GracePeriod: pool.GracePeriod}
	}
	return w
}

// holdsUpRotation reports whether the blocked pod is still there when tasuki drains its node. A hand-over or an operator can move it first.
func (w followedPod) holdsUpRotation() bool {
	drain, around := w.pool.DrainOf(w.policy, w.claim)
	return drain.Forces && len(drain.FateOf(around, w.blocked, w.now).Blockers) > 0
}

func (w followedPod) stopInTurn(t forecast.ExpectedRotation, isHeld bool) (none exposure.Drain) {
	if t.Lost != "" {
		return w.stopInDrain(exposure.Expiry, t.Deadline)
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
		return w.stopInDrain(exposure.GracePeriod, drainBegins)
	}
	ends := times.LaterOf(w.now, drainBegins.Add(usual.Drain))
	if isInOneWindow(w.policy, t.Start, ends.Add(-time.Second)) { // the last pod stops before its node is gone
		return none
	}
	return w.stop(exposure.LateRotation, ends)
}
