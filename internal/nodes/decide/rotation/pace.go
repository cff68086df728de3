package rotation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// In a paced drain, tasuki evicts the pods itself and deletes the NodeClaim last (N-280). Until then the attempt can be rolled back.
// Package workload chooses the pods, and counts their successors.

// beginPace records the phase. The first evictions follow in the next pass.
func (r *Underway) beginPace(d Decision) Decision {
	f := r.surgeFacts()
	f.Timeout = r.Way.PaceTime
	d.Plan = slices.Concat(d.Plan, r.recordPace(f, r.openLedger(r.pace().Ledger)))
	d.Reason = Reason{Code: reason.Pacing, Message: "the first pods are about to move"}
	d.Stage = Stage{Phase: PhaseDrain}
	return d
}

// mustDeleteClaimBy returns when Karpenter's drain has to begin because of the window or the expiry, or the zero time.
func (r *Underway) mustDeleteClaimBy() time.Time {
	if r.Old.ExpireAfter == nil {
		return r.mustDrainBy()
	}
	return times.EarlierOf(r.mustDrainBy(), r.Old.Deadline().Add(-terms.DeadlineBuffer))
}

// paceEnd returns until when tasuki evicts pods (N-283). If nobody can tell when it began, that time is over.
func (r *Underway) paceEnd() time.Time {
	began, _ := r.PaceBegan.Past(r.now)
	if began.IsZero() {
		return r.LastStep.At
	}
	return times.EarlierOf(began.Add(r.Way.PaceTime), r.mustDeleteClaimBy())
}

// lastWaitEnds returns until when Karpenter's drain waits for the successors of the last step, and for what holds up the other pods.
func (r *Underway) lastWaitEnds() time.Time {
	end := times.LaterOf(r.paceEnd(), r.LastStep.At).Add(r.policy.ReadyTimeout)
	if r.policy.Verify != nil {
		end = end.Add(*r.policy.Verify)
	}
	return times.EarlierOf(end, r.mustDeleteClaimBy())
}

func successorIsLate(r *Underway) answer {
	if r.LastEvicted == "" {
		return answer{}
	}
	late, from := r.pace().Late()
	return r.until(from, goOn, failAndFreeze, Reason{Message: JoinBlockers(late)})
}

// nextStep returns the pods that can go now. When the time of the pace is over, those are only pods that Karpenter could not evict.
func (r *Underway) nextStep() workload.Step {
	isOver := r.hasPassed(r.paceEnd())
	if isOver && (!r.Pool.overridesOn(r.policy, r.Old) || r.hasPassed(r.mustDeleteClaimBy())) {
		return workload.Step{}
	}
	pace := r.pace()
	pace.IsOver = isOver
	return pace.Next()
}

// missingSuccessors says which successors the pace waits for, or returns "".
func (r *Underway) missingSuccessors() string {
	if r.LastEvicted == "" {
		return ""
	}
	return JoinBlockers(r.pace().Missing())
}

// podsAreMoving waits for the steps, and then for their successors. If these do not come, only pods that still shut down excuse that.
func podsAreMoving(r *Underway) answer {
	missing := r.missingSuccessors()
	if missing == "" {
		return r.waitInSteps(r.paceEnd(), goOn, JoinBlockers(r.nextStep().WaitsFor))
	}
	end, failing := r.deadline(), JoinBlockers(r.pace().Failing())
	cannotWaitLonger := times.HasPassed(r.mustDeleteClaimBy(), times.LaterOf(end, r.now))
	switch {
	case failing == "", cannotWaitLonger:
		return r.waitInSteps(end, goOn, missing)
	case r.hasPassed(end):
		return failBecause(failing)
	}
	return r.waitInSteps(end, fail, missing)
}

// waitInSteps is waitUntil for the phase in which pods leave.
func (r *Underway) waitInSteps(end time.Time, then ruling, why string) answer {
	if why == "" {
		return answer{}
	}
	a := r.waitUntil(end, then, Reason{Code: reason.Pacing, Message: why, Until: end})
	a.phase = PhaseDrain
	a.since, _ = r.PaceBegan.Past(r.now)
	return a
}

// restIsHeldUp applies the rules of a drain without a pace to the pods that are left.
func restIsHeldUp(r *Underway) answer {
	s, p := r.Pool, r.policy.WithoutPace()
	stays := func(pod *corev1.Pod) bool { return pods.OccupiesNode(pod) && pod.DeletionTimestamp == nil }
	if !slices.ContainsFunc(s.PodsOn(r.node), stays) && len(s.BlockersOf(p, r.Old, r.now)) == 0 {
		return answer{}
	}
	draining := slices.DeleteFunc(slices.Clone(r.others), func(o *Rotation) bool { return !o.DrainBegan.IsSet })
	why := s.WhyNotDrain(p, r.Old, r.now, draining...)
	isOfPod := func(b pods.Blocker) bool { return b.Kind == "Pod" }
	if why.Passes && !slices.ContainsFunc(s.BlockersOf(p, r.Old, r.now), isOfPod) { // Karpenter waits for a budget, too
		why = Reason{Message: s.WorkloadAtRisk(p, r.Old, r.now, draining...)}
	}
	expires := r.Old.ExpireAfter != nil && r.hasPassed(r.Old.Deadline().Add(-terms.LongestDrain(r.Old.GracePeriod)))
	if why.Message == "" || expires && why.Code != reason.DrainBlocked {
		return answer{}
	}
	if refused := r.pace().Foretold(); len(refused) > 0 && why.Code == reason.DrainBlocked { // a wait would only take the window from other nodes
		return failBecause("the dry run was right: " + JoinBlockers(refused))
	}
	end, then := r.deadline(), fail
	if times.HasPassed(r.mustDrainBy(), times.LaterOf(end, r.now)) { // the next window goes on with the rest
		then = takeBack
	}
	return r.waitInSteps(end, then, "the pods that are left cannot go yet: "+why.Message)
}

// continuePace evicts the pods of the next step. Their successors cause no event, so it looks again soon, and less often if they take long.
func (r *Underway) continuePace(d Decision) Decision {
	d.Wake = times.EarlierOf(d.Wake, r.now.Add(min(max(r.now.Sub(r.LastStep.At)/20, time.Second), drainRetryDelay)))
	next := r.nextStep()
	leaving, pause := next.Pods, time.Second // the annotation has whole seconds
	if len(leaving) > 0 && pods.KeyOf(leaving[0]).String() == r.LastEvicted {
		pause, d.Reason.Message = drainRetryDelay, "the eviction of pod "+r.LastEvicted+" was refused; the log of the controller says why"
	}
	if due := r.LastStep.At.Add(pause); len(leaving) > 0 && !r.hasPassed(due) {
		d.Wake, leaving = times.EarlierOf(d.Wake, due), nil
	}
	leaving = r.leavingTogether(leaving)
	if d.Plan = append(d.Plan, r.protectHosts()...); len(leaving) > 0 {
		d.Plan = slices.Concat(d.Plan, []Step{r.markStep(pods.KeyOf(leaving[0]).String(), next.Override)}, stepIf(leaveBalancers(r.Pool.Nodes[r.node], r.facts())))
	}
	d.Plan = append(d.Plan, r.releaseRoom(leaving)...)
	for _, pod := range leaving {
		step := r.evictionOf(pod)
		if w, owned := pods.WorkloadOf(pod); owned && !pods.CanEnd(pod) {
			step.Facts.Workload, step.Facts.LastPodsOf = w.String(), r.lastPodsOf([]*corev1.Pod{pod}, r.Workloads)
		}
		if next.Override.Applies() {
			step.Override, step.Facts.Policy = next.Override, r.policy.Name
		}
		d.Plan = append(d.Plan, step)
	}
	d.Plan = append(d.Plan, r.evictJobsInTheWay()...)
	return d
}

func (r *Underway) evictionOf(pod *corev1.Pod) Step {
	return Step{Act: ActEvictPod, On: Object{Kind: KindPod, Name: pods.KeyOf(pod).String(), UID: string(pod.UID)}, Optional: true, Facts: r.facts()}
}

// oldestPaceFirst orders the rotations so that one node gets empty before the next, if they compete for the steps of a workload.
func oldestPaceFirst(group []*Rotation) []*Rotation {
	if !slices.ContainsFunc(group, func(r *Rotation) bool { return r.State == record.Pacing }) {
		return group
	}
	return slices.SortedStableFunc(slices.Values(group), func(a, b *Rotation) int { return a.PaceBegan.At.Compare(b.PaceBegan.At) })
}

// PaceFindings returns a warning if the policy asks in vain for a paced drain, or for what only that can do.
func (p *Policy) PaceFindings() (found []Reason) {
	if p.PaceRefused {
		found = append(found, warning(reason.EvictionNotAllowed, "set controller.gentleDrains or controller.movePods of the chart to true",
			"RotationPolicy %s has surge.pacedDrain, but the controller may not evict pods, so Karpenter drains each node at once", p.Name))
	}
	if p.OverrideRefused {
		found = append(found, warning(reason.OverrideNotAllowed, "install the chart of this release with controller.gentleDrains or controller.movePods, and leave surge.pacedDrain on",
			"RotationPolicy %s has moveInWindow.overrideBudgets, but the controller may not delete pods, may not list their claims and volumes, or has no paced drain, so it overrides no budget", p.Name))
	}
	return found
}
