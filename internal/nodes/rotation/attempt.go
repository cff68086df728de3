package rotation

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// stage is one thing that has to be in order before a drain.
type stage struct {
	check func(*Underway) (verdict, Reason)

	// writes adds to a decision what the stage does while its check says wait. It is nil if the check never does.
	writes func(*Underway, Decision) Decision

	warning      func(why string) Reason // about a rotation that the check does not let begin; may be nil
	withoutSurge bool                    // a rotation without a surge waits here, too
}

// stagesBeforeDrain decide about an attempt in every phase before the drain. Their checks run in this order, and the first one that does not
// say goOn decides.
var stagesBeforeDrain = []stage{
	{check: recordIsUnreadable},                                                  // then the attempt would have no end (N-37)
	{check: placeholderIsRefused, warning: refusalWarning},                       // in a dry run, before the cordon (N-230)
	{check: podNeedsOldNode},                                                     // which is cordoned, and no new node comes (N-52)
	{check: newNodesDoNotFit},                                                    // Karpenter would launch more and more of them (N-59)
	{check: surgeIsLost},                                                         // after a restart, when no placeholder asks for another one (N-180)
	{check: poolIsOnHold, writes: (*Underway).holdStill},                         // because of a freeze or a disruption budget (N-38, N-101)
	{check: surgeIsNotReady, writes: (*Underway).continueSurge},                  // the placeholder does not run on a suitable node (N-49, N-70)
	{check: restartIsUnderWay, writes: (*Underway).awaitRestart},                 // the old pod of a Deployment with one replica still runs (N-180)
	{check: laterStartIsBetter},                                                  // than to wait for others any longer (N-65, N-193)
	{check: windowClosesTooEarly},                                                // for finishInWindow (N-66)
	{check: surgeCameTooLate},                                                    // long after readyTimeout (N-70)
	{check: daemonSetIsNotReady, writes: (*Underway).awaitDaemons},               // on the surge node (N-55)
	{check: podHasNoPlace, writes: (*Underway).askForEmptyNode},                  // on the nodes that are Ready now (N-53)
	{check: devicesAreMissing, writes: (*Underway).askForEmptyNode},              // for pods with a ResourceClaim (N-244)
	{check: imagesAreMissing, writes: (*Underway).continuePulls},                 // on the surge node, for prePull (N-220)
	{check: othersHoldDrain, writes: (*Underway).keepRoom},                       // pods, other disruptions or the group (N-27, N-65, N-201)
	{check: hooksAreLeft, writes: (*Underway).continueHooks, withoutSurge: true}, // their programs are asked last, when nothing else is in the way (N-190)
}

// verdict is what a check says about an attempt.
type verdict int

const (
	goOn verdict = iota
	wait
	takeBack // roll back, but count no failure (N-78)
	fail
	failAndFreeze // a new pod did not come up, and the next new node would probably be as broken (N-154, N-282)
)

// judgeAttempt returns the stage in which the attempt is, and what its check says.
func (r *Underway) judgeAttempt() (stage, verdict, Reason) {
	stages := stagesBeforeDrain
	if r.Phase == PhasePace {
		stages = stagesOfPace
	}
	for _, st := range stages {
		switch v, why := st.check(r); {
		case v >= fail && r.Pool.WhyOnHold(r.policy, r.now).Applies(): // N-78
			return st, takeBack, r.Pool.WhyOnHold(r.policy, r.now)
		case v == wait && r.Mode != record.ModeSurge && !st.withoutSurge: // no surge node is lost (N-193)
			return st, takeBack, why
		case v != goOn:
			return st, v, why
		}
	}
	return stage{writes: (*Underway).handOver}, goOn, Reason{}
}

// continueAttempt does what all phases before the drain have in common: it runs the checks, and keeps the old Node protected (N-50). Then it
// adds the writes of the stage that the attempt waits in, or begins the next phase.
func (r *Underway) continueAttempt() Decision {
	st, v, why := r.judgeAttempt()
	switch {
	case v >= takeBack && r.state != record.StatePending: // nothing is to be taken back
		return r.endRotation(Facts{})
	case v >= takeBack:
		return r.rollBack(v, why.Message)
	case v == goOn && r.Mode != record.ModeSurge:
		return r.beginDrain(Decision{})
	}
	d := Decision{Reason: why, Wake: r.mustDrainBy(), Plan: stepIf(r.markPending(), r.state != record.StatePending || r.Started.At.IsZero())}
	if !r.isOverdue() {
		d.Wake = r.deadline()
	}
	d.Wake = times.EarlierOf(d.Wake, why.Until)
	if n, ok := r.Pool.Nodes[r.node]; ok {
		d.Plan = append(d.Plan, stepIf(protectNode(n, r.Claim, true))...)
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
		plan = append(plan, stepIf(protectNode(host, r.Claim, false))...)
	}
	return plan
}

// handOver begins the restarts, the paced drain or Karpenter's drain, when no stage has anything against it.
func (r *Underway) handOver(d Decision) Decision {
	if d.Plan = append(d.Plan, r.protectHosts()...); r.Phase == PhasePace {
		return r.beginDrain(d)
	}
	restart, warnings := r.Pool.singleReplicas(r.policy, r.Old)
	if r.Phase != PhaseRestart {
		d.Warnings = warnings
	}
	if d.Warnings = append(d.Warnings, r.pullWarnings()...); len(restart) > 0 {
		return r.continueRestart(d, restart)
	}
	if r.policy.PaceTimeout > 0 {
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
	if r.state != record.StatePending || r.Started.At.IsZero() {
		return r.now.Truncate(time.Second)
	}
	return r.Started.At
}

func (r *Underway) mustDrainBy() time.Time { return r.policy.mustDrainBy(r.Old, r.start()) }

// deadline returns when the time of the attempt is over. A restart has readyTimeout once more, and hooks have their own time.
func (r *Underway) deadline() time.Time {
	latest := r.mustDrainBy()
	if r.Phase == PhasePace {
		return r.lastHandOver()
	}
	if r.Mode != record.ModeSurge {
		return latest
	}
	if _, missing := r.SurgeHost(); missing != "" && len(r.others) > 0 && r.policy.PaceTimeout == 0 && !latest.IsZero() {
		latest = latest.Add(-groupMargin)
	}
	return times.EarlierOf(times.LaterOf(times.LaterOf(r.start(), r.restarted.At).Add(r.policy.ReadyTimeout), r.hooksEnd()), latest)
}

func (r *Underway) isOverdue() bool { return r.hasPassed(r.deadline()) }

func (r *Underway) hasPassed(t time.Time) bool { return times.HasPassed(t, r.now) }

// waitUntil returns goOn if there is no reason. Otherwise the attempt waits until the end, and then gets the given verdict.
func (r *Underway) waitUntil(end time.Time, then verdict, why Reason) (verdict, Reason) {
	switch {
	case !why.Applies():
		return goOn, why
	case r.hasPassed(end):
		return then, why
	}
	return wait, why
}

func recordIsUnreadable(r *Underway) (verdict, Reason) {
	_, err := r.Started.Past(r.now)
	if err == nil && r.Phase == PhaseRestart {
		_, err = r.restarted.Past(r.now)
	}
	if err == nil && r.Phase == PhasePace {
		_, err = r.lastStep.Past(r.now)
	}
	if err == nil || r.state != record.StatePending {
		return goOn, Reason{}
	}
	return fail, Reason{Message: err.Error()}
}

func poolIsOnHold(r *Underway) (verdict, Reason) {
	return r.waitUntil(r.deadline(), takeBack, r.Pool.WhyOnHold(r.policy, r.now))
}

func laterStartIsBetter(r *Underway) (verdict, Reason) {
	why := r.whyOthersHoldDrain()
	hasOwnEnd := why.Code == reason.DrainBlocked || why.Code == reason.AwaitingGroup
	if why.Applies() && (r.Mode != record.ModeSurge || !hasOwnEnd && r.isOverdue() && r.hasLaterWindow()) {
		return takeBack, why
	}
	return goOn, Reason{}
}

func windowClosesTooEarly(r *Underway) (verdict, Reason) {
	if latest := r.mustDrainBy(); r.hasPassed(latest) {
		return fail, Reason{Code: reason.OutOfWindow, Message: "the window closes too early for the drain, which had to begin by " + times.FormatTime(latest)}
	}
	return goOn, Reason{}
}

func othersHoldDrain(r *Underway) (verdict, Reason) {
	why := r.whyOthersHoldDrain()
	if why.Code == reason.DrainBlocked {
		return r.waitUntil(r.deadline(), fail, why)
	}
	return r.waitUntil(time.Time{}, wait, why)
}

// whyOthersHoldDrain returns which pods or other disruptions hold up the drain of the candidate (N-65). Once no time is left before the candidate expires, only
// pods that may not be evicted still do.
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
			return Reason{}
		}
	}
	if other := r.whyGroupIsFull(); other.Applies() {
		why = other
	} else if !why.Applies() {
		why = r.whyGroupHoldsDrain()
	}
	if why.Applies() {
		why.Until = times.EarlierOf(why.Until, latest)
	}
	return why
}

// hasLaterWindow reports whether the window of the attempt on the candidate is over, and another one opens before the candidate expires. In a window that
// never closes, an attempt has readyTimeout.
func (r *Underway) hasLaterWindow() bool {
	last, expires := r.policy.LastChance(r.Old.Life(), r.now)
	over := windowIsClosed(r.Pool, r.policy, r.Old, r.now).Applies() || r.policy.Measure.Continuous && !r.now.Before(r.Old.StartedAt(r.now).Add(r.policy.ReadyTimeout))
	return over && (!expires || r.now.Before(last))
}
