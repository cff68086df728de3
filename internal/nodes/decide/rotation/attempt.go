package rotation

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// stage is one thing that has to be in order before Karpenter's drain.
type stage struct {
	check func(*Underway) answer
	only  func(*Rotation) bool // which rotations it is about; nil means all

	// writes adds to a decision what the stage does while its check says wait. It is nil if the check never does.
	writes func(*Underway, Decision) Decision

	warning      func(why string) Reason // about a rotation that the check does not let begin; may be nil
	withoutSurge bool                    // a rotation without a surge waits here, too
}

// stages decide about an attempt, in every way of draining and before each of its steps. Their checks run in this order, and the first one that does
// not say goOn decides.
var stages = []stage{
	{check: recordIsUnreadable},                                                   // then the attempt would have no end (N-37)
	{check: successorIsLate, only: inSteps},                                       // the new node may be broken (N-282)
	{check: personKeepsNode},                                                      // with do-not-disrupt (N-23)
	{check: placeholderIsRefused, warning: refusalWarning},                        // in a dry run, before the cordon (N-230)
	{check: podNeedsOldNode},                                                      // which is cordoned, and no new node comes (N-52)
	{check: newNodesDoNotFit},                                                     // Karpenter would launch more and more of them (N-59)
	{check: surgeIsLost},                                                          // when no placeholder asks for another one (N-180)
	{check: windowPodMustStay},                                                    // until the next window (N-317)
	{check: poolIsOnHold, writes: (*Underway).holdStill},                          // because of a freeze or a disruption budget (N-38, N-101, N-283)
	{check: rightIsLost, writes: (*Underway).holdStill},                           // that the installation has promised (N-98)
	{check: surgeIsNotReady, writes: (*Underway).continueSurge},                   // the placeholder does not run on a suitable node (N-49, N-70)
	{check: restartIsRolling, writes: (*Underway).keepRoom},                       // an earlier release has begun it
	{check: singlesAreMoving, writes: (*Underway).continueHandOvers},              // the old pod of a Deployment with one replica still runs (N-180)
	{check: laterStartIsBetter, only: beforeSteps},                                // than to wait for others any longer (N-65, N-193)
	{check: windowClosesTooEarly, only: beforeSteps},                              // for finishInWindow (N-66)
	{check: surgeCameTooLate, only: beforeSteps},                                  // long after readyTimeout (N-70)
	{check: daemonSetIsNotReady, writes: (*Underway).awaitDaemons},                // on the surge node (N-55)
	{check: podHasNoPlace, writes: (*Underway).askForRoom},                        // on the nodes that are Ready now (N-53)
	{check: devicesAreMissing, only: beforeSteps, writes: (*Underway).askForRoom}, // for pods with a ResourceClaim (N-244)
	{check: imagesAreMissing, writes: (*Underway).continuePulls},                  // on the surge node, for prePull (N-220)
	{check: imageKeepsNode, writes: (*Underway).keepRoom},                         // in its last window, because a workload fails on the new image (N-430)
	{check: othersHoldDrain, only: beforeSteps, writes: (*Underway).keepRoom},     // pods, other disruptions or the group (N-27, N-65, N-201)
	{check: lossHoldsPace, only: inSteps, writes: (*Underway).keepRoom},           // a workload that tasuki has moved is not back (N-153)
	{check: lastPodStays, writes: (*Underway).keepRoom},                           // while its Deployment gets no other pod ready (N-440)
	{check: hooksAreLeft, writes: (*Underway).continueHooks, withoutSurge: true},  // their programs are asked when nothing else is in the way (N-190)
	{check: podsAreMoving, only: inSteps, writes: (*Underway).continuePace},       // N-281
	{check: drainWouldEndJob, only: inSteps, writes: (*Underway).continuePace},    // because of the node's terminationGracePeriod (N-504)
	{check: drainWouldCutShutdown, only: inSteps, writes: (*Underway).keepRoom},   // of a pod with a volume (N-513)
	{check: restIsHeldUp, only: inSteps, writes: (*Underway).continuePace},        // what is left for Karpenter's drain (N-283)
}

func inSteps(r *Rotation) bool     { return r.State == record.Pacing }
func beforeSteps(r *Rotation) bool { return !inSteps(r) }

// ruling is what a check says about an attempt.
type ruling int

const (
	goOn ruling = iota
	wait
	takeBack // roll back, but count no failure (N-78)
	fail
	failAndFreeze // a new pod did not come up, and the next new node would probably be as broken (N-154, N-282)
)

// answer is the result of a check. The zero answer lets the attempt go on.
type answer struct {
	ruling ruling
	why    Reason

	// If only time passes, the ruling changes to then at the end. The zero time means "never".
	end  time.Time
	then ruling

	phase Phase     // of a wait; empty means PhaseSurge, since the attempt began
	since time.Time // when that phase began
}

// until returns the answer of a check whose ruling changes at the end.
func (r *Underway) until(end time.Time, before, then ruling, why Reason) answer {
	if r.hasPassed(end) {
		return answer{ruling: then, why: why}
	}
	return answer{ruling: before, why: why, end: end, then: then}
}

// waitUntil says goOn if there is no reason. Otherwise the attempt waits until the end, and then gets the given ruling.
func (r *Underway) waitUntil(end time.Time, then ruling, why Reason) answer {
	if !why.Applies() {
		return answer{}
	}
	return r.until(end, wait, then, why)
}

func failBecause(why string) answer { return answer{ruling: fail, why: Reason{Message: why}} }

// judgeAttempt returns the stage in which the attempt is, and what its check says. A wait also ends when an earlier check changes its ruling, or
// the node expires.
func (r *Underway) judgeAttempt() (stage, answer) {
	if r.hasFrozenItsPool() {
		return stage{}, failBecause(r.Pool.NodePool.NotRecovered())
	}
	first := r.until(r.Old.Deadline(), goOn, takeBack, Reason{}) // the answer that ends first
	for _, st := range stages {
		if st.only != nil && !st.only(r.Rotation) {
			continue
		}
		a := st.check(r)
		if !a.end.IsZero() && (first.end.IsZero() || a.end.Before(first.end)) {
			first = a
		}
		switch a.end, a.then = first.end, first.then; {
		case a.ruling >= fail && r.Pool.WhyOnHold(r.policy, r.now).Applies(): // N-78
			return st, answer{ruling: takeBack, why: r.Pool.WhyOnHold(r.policy, r.now)}
		case a.ruling == wait && !r.Way.Surges && !st.withoutSurge: // no surge node is lost (N-193)
			return st, answer{ruling: takeBack, why: a.why}
		case a.ruling != goOn:
			return st, a
		}
	}
	return stage{writes: (*Underway).letPodsLeave}, answer{}
}

// hasFrozenItsPool reports whether the controller has stopped between the freeze and the rollback of this attempt. A freeze by anybody else takes an
// attempt back, but this one has failed (N-78).
func (r *Underway) hasFrozenItsPool() bool {
	return r.Pool.NodePool.NotRecovered() != "" && (inSteps(r.Rotation) && successorIsLate(r).ruling == failAndFreeze || singlesAreMoving(r).ruling == failAndFreeze)
}

// continueAttempt keeps the old Node protected (N-50), unless the attempt has ended. Then it adds the writes of the stage that the attempt waits
// in, or begins the next part of the drain.
func (r *Underway) continueAttempt(st stage, a answer) Decision {
	switch {
	case a.ruling >= takeBack && !r.State.HasAttempt(): // nothing is to be taken back
		return r.endRotation(Facts{})
	case a.ruling >= takeBack:
		return r.rollBack(a.ruling, a.why.Message)
	case a.ruling == goOn && !r.Way.Surges:
		return r.beginDrain(Decision{})
	}
	d := Decision{Reason: a.why, Wake: times.EarlierOf(a.end, a.why.Until), Plan: stepIf(r.markPending(), !r.State.HasAttempt() || r.Started.At.IsZero())}
	if d.Stage = (Stage{Phase: a.phase, Since: a.since, Until: a.end, GivesUp: a.then >= takeBack}); a.phase == "" {
		d.Phase, d.Since = PhaseSurge, r.start()
	}
	if n, ok := r.Pool.Nodes[r.node]; ok {
		d.Plan = append(d.Plan, stepIf(joinRotation(n, r.Claim, true))...)
	}
	return st.writes(r, d)
}

// holdStill writes neither a placeholder nor a drain (N-101).
func (r *Underway) holdStill(d Decision) Decision {
	d.Plan = append(d.Plan, r.recordSurgeClaim()...)
	return d
}

// keepRoom records and protects a surge that is ready, while the drain waits.
func (r *Underway) keepRoom(d Decision) Decision {
	d.Plan, d.Wake = slices.Concat(d.Plan, r.recordSurgeClaim(), r.protectHosts()), times.EarlierOf(d.Wake, r.now.Add(drainRetryDelay))
	return d
}

func (r *Underway) protectHosts() (plan []Step) {
	hosts, _ := r.SurgeHosts()
	for _, host := range hosts {
		plan = append(plan, stepIf(joinRotation(host, r.Claim, false))...)
	}
	return plan
}

// letPodsLeave begins the hand-overs, the paced drain or Karpenter's drain, when no stage has anything against it.
func (r *Underway) letPodsLeave(d Decision) Decision {
	if beforeSteps(r.Rotation) {
		d.Warnings = r.pullWarnings()
	}
	if !r.hasReleasedRoom() && r.hasPodsToHandOver() {
		return r.continueHandOvers(d)
	}
	if d.Plan = append(d.Plan, r.protectHosts()...); inSteps(r.Rotation) {
		return r.beginDrain(d)
	}
	if d.Warnings = append(r.evictionWarnings(), d.Warnings...); r.Way.Paced {
		return r.beginPace(d)
	}
	return r.beginDrain(d)
}

// groupMargin is how long before its latest drain a node of a group stops waiting for its surge. The other nodes then still have time for their
// drains.
const groupMargin = 2 * time.Minute

// drainRetryDelay is how often a rotation that depends on pods elsewhere is decided again, because they cause no event.
const drainRetryDelay = 10 * time.Second

// start returns when the attempt began, or what the annotation will show if it begins now.
func (r *Underway) start() time.Time {
	if !r.State.HasAttempt() || r.Started.At.IsZero() {
		return r.now.Truncate(time.Second)
	}
	return r.Started.At
}

// mustDrainBy returns when the drain has to begin so that it ends inside the window in which the attempt started. It
// returns the zero time if the policy does not ask for that.
func (r *Underway) mustDrainBy() time.Time {
	o, open := r.policy.Windows.At(r.start())
	if !r.policy.FinishInWindow || !open || o.End.IsZero() || r.Old.RequestedRotation() == record.RequestNow {
		return time.Time{}
	}
	return o.End.Add(-r.policy.DrainTime(r.Old.GracePeriod))
}

// deadline returns when the time of the attempt is over. It has readyTimeout once more after the first hand-over, and hooks have their own time.
func (r *Underway) deadline() time.Time {
	latest := r.mustDrainBy()
	if r.State == record.Pacing {
		return r.lastWaitEnds()
	}
	if !r.Way.Surges {
		return latest
	}
	isInGroup := len(r.others) > 0 && !r.Way.Overlaps
	if _, missing := r.SurgeHost(); missing != "" && isInGroup && !latest.IsZero() {
		latest = latest.Add(-groupMargin)
	}
	return times.EarlierOf(times.LaterOf(times.LaterOf(r.start(), r.FirstHandOver.At).Add(r.policy.ReadyTimeout), r.hooksEnd()), latest)
}

func (r *Underway) hasPassed(t time.Time) bool { return times.HasPassed(t, r.now) }

func (r *Underway) isOverdue() bool { return r.hasPassed(r.deadline()) }

func recordIsUnreadable(r *Underway) answer {
	for _, at := range []record.Stamp{r.Started, r.FirstHandOver, r.LastStep} {
		if _, err := at.Past(r.now); err != nil && r.State.HasAttempt() {
			return failBecause(err.Error())
		}
	}
	return answer{}
}

func personKeepsNode(r *Underway) answer {
	n := r.Pool.Nodes[r.node]
	if !n.optsOut() {
		return answer{}
	}
	return answer{ruling: takeBack, why: Reason{Code: reason.OptedOut, Message: "somebody has set " + record.AnnotationDoNotDisrupt + " on node " + n.Name}}
}

// poolIsOnHold does not wait once pods move. The old node keeps its other pods, and should not stay cordoned. No pod should stay handed over.
func poolIsOnHold(r *Underway) answer {
	end := r.deadline()
	if r.hasReleasedRoom() {
		end = r.now
	}
	return r.waitUntil(end, takeBack, r.Pool.WhyOnHold(r.policy, r.now))
}

func laterStartIsBetter(r *Underway) answer {
	why := r.whyOthersHoldDrain()
	hasOwnEnd := why.Code == reason.DrainBlocked || why.Code == reason.AwaitingGroup
	switch {
	case why.Applies() && !r.Way.Surges:
		return answer{ruling: takeBack, why: why}
	case why.Applies() && !hasOwnEnd:
		return r.until(r.leaveToLaterWindowAt(), goOn, takeBack, why)
	}
	return answer{}
}

func windowClosesTooEarly(r *Underway) answer {
	latest := r.mustDrainBy()
	if latest.IsZero() {
		return answer{}
	}
	return r.until(latest, goOn, fail, Reason{Code: reason.OutOfWindow, Message: "the window closes too early for the drain, which had to begin by " + times.FormatTime(latest)})
}

func othersHoldDrain(r *Underway) answer {
	why := r.whyOthersHoldDrain()
	if why.Code == reason.DrainBlocked {
		return r.waitUntil(r.deadline(), fail, why)
	}
	return r.waitUntil(why.Until, goOn, why)
}

// whyOthersHoldDrain returns which pods or other disruptions hold up the drain of the candidate (N-65). Once no time is left before the candidate expires, only
// pods that may not be evicted and N-401 still do.
func (r *Underway) whyOthersHoldDrain() Reason {
	why := r.Pool.WhyNotDrain(r.policy, r.Old, r.now, r.rotationsAhead()...)
	if why.Code == reason.DrainBlocked && r.othersDrain() { // their evictions may have used up the PodDisruptionBudget
		why.Code = reason.WorkloadAtRisk
	}
	if why.Code == reason.DrainBlocked {
		return why
	}
	var latest time.Time
	if r.Old.ExpireAfter != nil {
		if latest = r.Old.Deadline().Add(-terms.LongestDrain(r.Old.GracePeriod)); !r.now.Before(latest) {
			return r.whyOtherPartHoldsDrain()
		}
	}
	if other := r.whyGroupIsFull(); other.Applies() {
		why = other
	} else if !why.Applies() {
		why = r.whyGroupHoldsDrain()
	}
	if !why.Applies() {
		why = r.whyOtherPartHoldsDrain()
	}
	if why.Applies() { // a node that becomes stuck holds up other drains than before (N-215)
		why.Until = times.EarlierOf(why.Until, times.EarlierOf(latest, r.Pool.nextStuck(r.policy, r.now)))
	}
	return why
}

// leaveToLaterWindowAt returns when both the time of the attempt and its window are over, if another window opens before the candidate expires. Else
// it returns the zero time. In a window that never closes, and for a rotation that somebody wants now, only the time of the attempt counts.
func (r *Underway) leaveToLaterWindowAt() time.Time {
	isOver := func(t time.Time) bool {
		return r.policy.Measure.Continuous || r.Old.RequestedRotation() == record.RequestNow || windowIsClosed(r.Pool, r.policy, r.Old, t).Applies()
	}
	at := times.LaterOf(r.now, r.deadline())
	if o, _ := r.policy.Windows.At(at); !isOver(at) {
		at = cmp.Or(r.policy.TooLateFrom(r.Old, at), o.End)
	}
	if at.IsZero() || !isOver(at) { // the window has no end
		return time.Time{}
	}
	if last, expires := r.policy.LastChance(r.Old.Life(), at); expires && !at.Before(last) {
		return time.Time{}
	}
	return at
}
