package rotation

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// checksBeforeDrain decide about an attempt in every phase before the drain. They run in this order, and the first one that does not say goOn
// decides.
var checksBeforeDrain = []func(*Underway) (verdict, Reason){
	recordIsUnreadable,   // then the attempt would have no end (N-37)
	placeholderIsRefused, // in a dry run, before the cordon (N-230)
	podNeedsOldNode,      // which is cordoned, and no new node comes (N-52)
	newNodesDoNotFit,     // Karpenter would launch more and more of them (N-59)
	surgeIsLost,          // after a restart, when no placeholder asks for another one (N-180)
	poolIsOnHold,         // because of a freeze or a disruption budget (N-38, N-101)
	surgeIsNotReady,      // the placeholder does not run on a suitable node (N-49, N-70)
	restartIsUnderWay,    // the old pod of a Deployment with one replica still runs (N-180)
	laterStartIsBetter,   // than to wait for others any longer (N-65, N-193)
	windowClosesTooEarly, // for finishInWindow (N-66)
	surgeCameTooLate,     // long after readyTimeout (N-70)
	daemonSetIsNotReady,  // on the surge node (N-55)
	podHasNoPlace,        // on the nodes that are Ready now (N-53)
	devicesAreMissing,    // for pods with a ResourceClaim (N-244)
	imagesAreMissing,     // on the surge node, for prePull (N-220)
	othersHoldDrain,      // pods, other disruptions or the group (N-27, N-65, N-201)
	hooksAreLeft,         // their programs are asked last, when nothing else is in the way (N-190)
}

// verdict is what a check says about an attempt.
type verdict int

const (
	goOn verdict = iota
	wait
	takeBack // roll back, but count no failure (N-78)
	fail
)

// judgeAttempt runs checksBeforeDrain.
func (r *Underway) judgeAttempt() (verdict, Reason) {
	for _, check := range checksBeforeDrain {
		switch v, why := check(r); {
		case v == fail && r.Pool.WhyOnHold(r.policy, r.now).Applies(): // N-78
			return takeBack, r.Pool.WhyOnHold(r.policy, r.now)
		case v == wait && r.Mode != ModeSurge && why.Code != reason.AwaitingHooks: // no surge node is lost (N-193)
			return takeBack, why
		case v != goOn:
			return v, why
		}
	}
	return goOn, Reason{}
}

// continueAttempt does what all phases before the drain have in common: it runs the checks, and keeps the old Node protected (N-50). Then it
// adds the writes of the phase that the attempt waits in, or begins the next one.
func (r *Underway) continueAttempt() Decision {
	v, why := r.judgeAttempt()
	switch {
	case v >= takeBack && r.state != StatePending: // nothing is to be taken back
		return r.endRotation(Facts{})
	case v >= takeBack:
		return r.rollBack(v, why.Message)
	case v == goOn && r.Mode != ModeSurge:
		return r.beginDrain(Decision{})
	}
	d := Decision{Reason: why, Wake: r.mustDrainBy(), Plan: stepIf(r.markPending(), r.state != StatePending || r.Started.At.IsZero())}
	if !r.isOverdue() {
		d.Wake = r.deadline()
	}
	d.Wake = EarlierOf(d.Wake, why.Until)
	if n, ok := r.Pool.Nodes[r.node]; ok {
		d.Plan = append(d.Plan, stepIf(protectNode(n, r.Claim, true))...)
	}
	switch why.Code {
	case reason.Frozen, reason.DisruptionBudget: // neither a placeholder nor a drain (N-101)
		d.Plan = append(d.Plan, r.recordSurgeClaim()...)
		return d
	case reason.AwaitingSurge:
		return r.continueSurge(d)
	}
	if r.needsEmptyNode(why) && !r.othersDrain() {
		d.Plan = append(d.Plan, r.createPlaceholders(request{alone: true, why: why.Message})...)
		return d
	}
	if v == wait {
		d.Plan, d.Wake = append(d.Plan, r.recordSurgeClaim()...), EarlierOf(d.Wake, r.now.Add(drainRetryDelay))
	}
	hosts, _ := r.SurgeHosts()
	for _, host := range hosts {
		d.Plan = append(d.Plan, stepIf(protectNode(host, r.Claim, false))...)
	}
	restart, warnings := r.Pool.singleReplicas(r.policy, r.Old)
	if v == goOn && r.Phase != PhaseRestart {
		d.Warnings = warnings
	}
	if v == goOn || why.Code == reason.AwaitingHooks {
		d.Warnings = append(d.Warnings, r.pullWarnings()...)
	}
	switch {
	case why.Code == reason.AwaitingImages:
		d.Plan = append(d.Plan, r.surveyPulls().next...)
	case why.Code == reason.AwaitingRestart, v == goOn && len(restart) > 0:
		return r.continueRestart(d, restart)
	case why.Code == reason.AwaitingHooks:
		return r.continueHooks(d)
	case v == goOn:
		return r.beginDrain(d)
	}
	return d
}

// groupMargin is how long before its latest drain a node of a group stops waiting for its surge. The other nodes then still have time for their
// drains.
const groupMargin = 2 * time.Minute

// drainRetryDelay is how often a rotation that depends on pods elsewhere is decided again, because they cause no event.
const drainRetryDelay = 10 * time.Second

// start returns when the attempt began, or what the annotation will show if it begins now.
func (r *Underway) start() time.Time {
	if r.state != StatePending || r.Started.At.IsZero() {
		return r.now.Truncate(time.Second)
	}
	return r.Started.At
}

func (r *Underway) mustDrainBy() time.Time { return r.policy.mustDrainBy(r.Old, r.start()) }

// deadline returns when the time of the attempt is over. A restart has readyTimeout once more, and hooks have their own time.
func (r *Underway) deadline() time.Time {
	latest := r.mustDrainBy()
	if r.Mode != ModeSurge {
		return latest
	}
	if _, missing := r.SurgeHost(); missing != "" && len(r.others) > 0 && !latest.IsZero() {
		latest = latest.Add(-groupMargin)
	}
	return EarlierOf(LaterOf(LaterOf(r.start(), r.restarted.At).Add(r.policy.ReadyTimeout), r.hooksEnd()), latest)
}

func (r *Underway) isOverdue() bool { return r.hasPassed(r.deadline()) }

// hasPassed reports whether it is t or later. The zero time means "never".
func (r *Underway) hasPassed(t time.Time) bool { return !t.IsZero() && !r.now.Before(t) }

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
	if err == nil || r.state != StatePending {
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
	if why.Applies() && (r.Mode != ModeSurge || !hasOwnEnd && r.isOverdue() && r.hasLaterWindow()) {
		return takeBack, why
	}
	return goOn, Reason{}
}

func windowClosesTooEarly(r *Underway) (verdict, Reason) {
	if latest := r.mustDrainBy(); r.hasPassed(latest) {
		return fail, Reason{Code: reason.OutOfWindow, Message: "the window closes too early for the drain, which had to begin by " + FormatTime(latest)}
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
		if latest = r.Old.Deadline().Add(-LongestDrain(r.Old.GracePeriod)); !r.now.Before(latest) {
			return Reason{}
		}
	}
	if other := r.whyGroupIsFull(); other.Applies() {
		why = other
	} else if !why.Applies() {
		why = r.whyGroupHoldsDrain()
	}
	if why.Applies() {
		why.Until = EarlierOf(why.Until, latest)
	}
	return why
}

// hasLaterWindow reports whether the window of the attempt on the candidate is over, and another one opens before the candidate expires. In a window that
// never closes, an attempt has readyTimeout.
func (r *Underway) hasLaterWindow() bool {
	last, expires := r.policy.LastChance(r.Old, r.now)
	over := windowIsClosed(r.Pool, r.policy, r.Old, r.now).Applies() || r.policy.Measure.Continuous && !r.now.Before(r.Old.StartedAt(r.now).Add(r.policy.ReadyTimeout))
	return over && (!expires || r.now.Before(last))
}
