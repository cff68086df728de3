package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// continueRotation returns the next steps of the rotation under way. They depend on the state of the NodeClaim
// that is being replaced. The steps can be repeated safely, so a new leader simply continues (N-90).
func (s *Snapshot) continueRotation(p *Policy, name string, now time.Time) Decision {
	c := s.claimNamed(name)
	if c == nil {
		return s.completeRotation(p, name, now)
	}
	switch state := c.rotationState(); {
	case state == StateDraining:
		return s.continueDrain(c, now)
	case state == StateExpired:
		return s.endRotation(c, Facts{NodeClaim: name, Outcome: Gone})
	case state != "" && state != StatePending && state != StateFailed: // somebody has edited the annotation
		return s.endRotation(c, Facts{NodeClaim: name})
	case s.rotationMode() != ModeSurge && s.NodePool.Annotations[AnnotationActiveState] == StateDraining:
		return s.continueWithoutSurge(c)
	case state == StateFailed:
		return s.resumeFailed(p, c, now)
	}
	if !c.Deleting.IsZero() {
		return s.endExpired(c)
	}
	if c.rotationState() == "" && s.whyNotStart(p, c, now).Applies() { // the attempt has not begun, or was taken back (N-78)
		return s.endRotation(c, Facts{NodeClaim: name})
	}
	if s.rotationMode() != ModeSurge {
		return s.awaitHooksWithoutSurge(p, c, now)
	}
	return s.continueAttempt(p, c, s.surveyClaims(p, now), now)
}

// continueAttempt protects the candidate's Node, reserves room with a placeholder, and starts the drain when the
// surge is ready. It rolls back when readyTimeout is over. The steps in first come before all others.
func (s *Snapshot) continueAttempt(p *Policy, c *NodeClaim, v poolSurvey, now time.Time, first ...Step) Decision {
	d := Decision{Active: c.Name, Reason: Reason{Code: ReasonAwaitingSurge}, Plan: first}
	start, err := readPastTime(c.Annotations, AnnotationStartedAt, now)
	begun := c.rotationState() == StatePending && (err != nil || !start.IsZero())
	if !begun {
		d.Plan = append(d.Plan, markPending(c, now))
		start = now.Truncate(time.Second) // as the annotation will show it
	}
	mustDrainBy := p.mustDrainBy(c, start)
	deadline := earlierOf(laterOf(start.Add(p.ReadyTimeout), s.hooksEnd(p, c, now)), mustDrainBy)
	_, rollingBack := c.Annotations[AnnotationRollbackAt]
	host, missing := s.surgeHost(c)
	if missing != "" && len(s.others) > 0 && !mustDrainBy.IsZero() { // the others of the group still need time for their drains
		deadline = earlierOf(deadline, mustDrainBy.Add(-groupMargin))
	}
	onHold := s.whyOnHold(p, now)
	var wait Reason
	if missing == "" && !onHold.Applies() {
		wait = s.whyDrainWaits(p, c, now)
	}
	excuse := onHold // why the attempt does not count as a failure (N-78)
	hasOwnEnd := slices.Contains([]Code{DrainBlocked, ReasonAwaitingHooks, ReasonAwaitingGroup}, wait.Code)
	if wait.Applies() && !hasOwnEnd && s.hasLaterWindow(p, c, now) {
		excuse = wait
	}
	// The surge may have been ready in time although the controller notices it late, because the cache was old or
	// the controller did not run. Such a surge is still used (N-70). While the hand-over waits, its Node is protected.
	inTime := now.Before(deadline.Add(deadlineBuffer)) || host.Annotations[AnnotationSurgeFor] == c.Name
	inWindow := mustDrainBy.IsZero() || now.Before(mustDrainBy)
	usable := missing == "" && !excuse.Applies() && wait.Code != DrainBlocked && inTime && inWindow
	needsOldNode := s.Placeholder != nil && s.Placeholder.WaitingPod != "" && len(s.claimsCreatedDuring(c, start)) == 0 // N-52
	if begun && !rollingBack && err == nil && c.Annotations[AnnotationRestartedAt] != "" {
		return s.continueRestart(p, c, start, now)
	}
	// If the start cannot be read, the attempt has no end and must be rolled back.
	if c.rotationState() == StatePending && (rollingBack || err != nil || needsOldNode || hooksTimedOut(wait, now) || !now.Before(deadline) && !usable) {
		return s.rollBack(p, c, excuse, now)
	}
	if d.Wake = mustDrainBy; now.Before(deadline) {
		d.Wake = deadline
	}

	if n, ok := s.Nodes[c.NodeName]; ok {
		if step, needed := protectNode(n, c.Name, true); needed {
			d.Plan = append(d.Plan, step)
		}
	}
	if onHold.Applies() { // neither a placeholder nor a drain (N-101)
		d.Plan = s.recordSurgeClaim(d.Plan, c)
		d.Reason, d.Wake = onHold, earlierOf(d.Wake, onHold.Until)
		return d
	}
	placeholder := s.Placeholder
	if placeholder != nil && s.placeholderUnusable(placeholder, c) {
		// The first placeholder is replaced at once. Later ones wait for as long as the attempt has taken so far,
		// up to a limit, because the cause will probably not disappear within a second.
		retryAt := placeholder.Created.Add(min(placeholder.Created.Sub(start), placeholderRetryDelay))
		if !placeholder.Created.IsZero() && now.Before(retryAt) {
			d.Plan = s.recordSurgeClaim(d.Plan, c)
			d.Reason.Message, d.Wake = missing, earlierOf(d.Wake, retryAt)
			return d
		}
		d.Plan = append(d.Plan, s.deletePlaceholder(c.Name))
		placeholder = nil
	}
	switch {
	case placeholder == nil && s.othersDrain(): // it could take the room of their pods (N-201)
		d.Reason = Reason{Code: ReasonAwaitingGroup, Message: "other nodes of the group are being drained, and their pods need the room first"}
		d.Wake = earlierOf(d.Wake, now.Add(drainRetryDelay))
	case placeholder == nil:
		spec := s.placeholderFor(p, c, v.pastDue)
		d.Plan = append(d.Plan, Step{
			Act: ActCreatePlaceholder, On: Object{Kind: KindPlaceholder, Name: spec.Name},
			Create: &spec, Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
		})
	case missing != "":
		d.Plan = s.recordSurgeClaim(d.Plan, c)
		d.Reason.Message = missing
		if placeholder.NodeName == "" && placeholder.Waiting.Applies() {
			return s.reportUnscheduled(d, p, c, start, now)
		}
	case wait.Applies():
		d.Plan = s.recordSurgeClaim(d.Plan, c)
		if step, needed := protectNode(host, c.Name, false); needed {
			d.Plan = append(d.Plan, step)
		}
		d.Plan = s.announceDrain(d.Plan, p, c, wait, now)
		d.Reason, d.Wake = wait, earlierOf(earlierOf(d.Wake, wait.Until), now.Add(drainRetryDelay))
	default:
		restart, warnings := s.singleReplicas(p, c)
		d.Warnings = append(d.Warnings, warnings...)
		if len(restart) > 0 {
			d.Plan, d.Reason = s.beginRestart(d.Plan, c, host, restart, now), Reason{Code: ReasonAwaitingRestart}
			return d
		}
		d.Plan = s.startDrain(p, d.Plan, c, host, start, now)
		d.Reason = Reason{Code: ReasonAwaitingDrain}
	}
	return d
}

// markPending returns the step that begins an attempt on c.
func markPending(c *NodeClaim, now time.Time) Step {
	return Step{
		Act: ActMarkPending, On: c.Object,
		Set:   map[string]string{AnnotationState: StatePending, AnnotationStartedAt: formatTime(now)},
		Clear: keysPresent(c.Annotations, AnnotationLastError),
		Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
	}
}

// groupMargin is how long before its latest drain a node of a group stops waiting for its surge. The other nodes then still have time for their
// drains.
const groupMargin = 2 * time.Minute

// drainRetryDelay is how often a rotation that depends on pods elsewhere is decided again, because they cause no event.
const drainRetryDelay = 10 * time.Second

// whyOnHold returns how people have stopped the pool: with a freeze (N-101), or with a disruption budget that allows nothing
// (N-38).
func (s *Snapshot) whyOnHold(p *Policy, now time.Time) Reason {
	if r := poolIsFrozen(s, p, nil, now); r.Applies() {
		return r
	}
	return budgetAllowsNoDisruption(s, p, nil, now)
}

// placeholderRetryDelay is the longest wait before an unusable placeholder is replaced.
const placeholderRetryDelay = 30 * time.Second

// placeholderUnusable reports whether a new placeholder is needed (N-48). A placeholder can run on the node of a
// candidate if the scheduler had not yet seen the cordon.
func (s *Snapshot) placeholderUnusable(p *Placeholder, c *NodeClaim) bool {
	misplaced := p.NodeName != "" && (p.NodeName == c.NodeName || s.otherOwnerOfNode(p.NodeName) != "")
	return !p.Deleting && (p.Phase == corev1.PodFailed || p.Phase == corev1.PodSucceeded || misplaced)
}

// reportUnscheduled adds to d why the placeholder is not scheduled. It warns only when a new node should have been
// there by now, because at first a placeholder often fits nowhere.
func (s *Snapshot) reportUnscheduled(d Decision, p *Policy, c *NodeClaim, start, now time.Time) Decision {
	d.Unscheduled = s.Placeholder.Waiting
	d.Wake = earlierOf(d.Wake, now.Add(drainRetryDelay)) // a pod that needs the cordoned node causes no event
	if now.Before(start.Add(p.provisioningTime())) {
		return d
	}
	d.Warnings = append(d.Warnings, Reason{On: c.Object, Code: "SurgeUnschedulable", Varies: true, Message: fmt.Sprintf(
		"placeholder %s fits no node yet (%s: %s), and none has come up within %s: its own Events say why Karpenter launches none; the attempt ends at %s",
		s.Placeholder.Name, d.Unscheduled.Code, d.Unscheduled.Message, p.provisioningTime(), formatTime(start.Add(p.ReadyTimeout)))})
	return d
}

// recordSurgeClaim adds a step that records the NodeClaim of the surge node. A rollback needs this record to know
// what it may delete after the placeholder is gone.
func (s *Snapshot) recordSurgeClaim(plan []Step, c *NodeClaim) []Step {
	surge := s.placeholderClaim(c)
	if surge == nil || c.Annotations[AnnotationSurgeClaim] == surge.Name || s.otherOwnerOfNode(surge.NodeName) != "" {
		return plan
	}
	return append(plan, Step{
		Act: ActRecordSurgeClaim, On: c.Object, Set: map[string]string{AnnotationSurgeClaim: surge.Name},
		Facts: Facts{NodeClaim: c.Name, SurgeNode: surge.NodeName},
	})
}

// startDrain adds the steps that protect the surge node, record the drain, delete the placeholder and then delete
// the NodeClaim, in this order (N-60).
func (s *Snapshot) startDrain(p *Policy, plan []Step, c *NodeClaim, host Node, start, now time.Time) []Step {
	if step, needed := protectNode(host, c.Name, false); needed {
		plan = append(plan, step)
	}
	wait := max(0, now.Sub(start).Truncate(time.Second))
	// The API server sets the creation times, and its clock may be behind ours. If the placeholder seems
	// to be older than the attempt, its creation time counts as the start.
	if s.Placeholder != nil {
		start = earlierOf(start, s.Placeholder.Created)
	}
	path := s.surgePath(host, start)
	facts := Facts{NodeClaim: c.Name, Node: c.NodeName, Mode: ModeSurge, SurgeNode: host.Name, SurgeWait: wait, SurgePath: path}
	if s.NodePool.Annotations[AnnotationActiveState] != StateDraining {
		set := map[string]string{
			AnnotationActiveState: StateDraining,
			AnnotationDrainingAt:  formatTime(now),
			AnnotationSurgeWait:   wait.String(),
		}
		if path != "" {
			set[AnnotationSurgePath] = path
		}
		s.recordWorkloads(p, c, set)
		plan = append(plan, Step{Act: ActRecordDraining, On: s.NodePool.Object, Set: set, Facts: facts})
	}
	mark := map[string]string{AnnotationState: StateDraining}
	if surge := s.placeholderClaim(c); surge != nil && c.Annotations[AnnotationSurgeClaim] != surge.Name {
		mark[AnnotationSurgeClaim] = surge.Name
	}
	plan = append(plan, Step{Act: ActMarkDraining, On: c.Object, Set: mark, Facts: facts})
	if s.Placeholder != nil { // after a restart there is none any more
		plan = append(plan, s.deletePlaceholder(c.Name))
	}
	return append(plan, s.deleteClaim(c, facts))
}

// deleteClaim returns the step that begins the drain of c. It also reports the hooks that are ignored.
func (s *Snapshot) deleteClaim(c *NodeClaim, f Facts) Step {
	f.Hooks = s.Nodes[c.NodeName].listHooks()
	return Step{Act: ActDeleteNodeClaim, On: c.Object, Facts: f}
}

// continueDrain repeats the steps of startDrain that are not done yet and then waits for Karpenter. It never rolls
// back, however long the drain takes (N-62).
func (s *Snapshot) continueDrain(c *NodeClaim, now time.Time) Decision {
	d := Decision{Active: c.Name, Reason: Reason{Code: ReasonAwaitingDrain}}
	if s.NodePool.Annotations[AnnotationActiveState] != StateDraining {
		d.Plan = append(d.Plan, Step{
			Act: ActRecordDraining, On: s.NodePool.Object,
			Set: map[string]string{AnnotationActiveState: StateDraining}, Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
		})
	}
	if s.Placeholder != nil {
		d.Plan = append(d.Plan, s.deletePlaceholder(c.Name))
	}
	if c.Deleting.IsZero() {
		d.Plan = append(d.Plan, s.deleteClaim(c, Facts{NodeClaim: c.Name, Node: c.NodeName, Mode: s.rotationMode()}))
		return s.reportBlockedDeletion(d, c, now)
	}
	d.Reason.Message = fmt.Sprintf("Karpenter drains node %s since %s", c.NodeName, formatTime(c.Deleting))
	bound := c.Deleting.Add(LongestDrain(c.GracePeriod))
	if now.Before(bound) {
		d.Wake = bound
		return d
	}
	d.Stuck = Reason{
		Code: ReasonAwaitingDrain, Since: bound,
		Message: "no workload pod is left on the node; look for finalizers on the Node and the NodeClaim, and for volumes that do not detach",
	}
	if left := s.listPodsLeft(c.NodeName); left != "" {
		d.Stuck.Message = "still on the node: " + left + "; look at their PodDisruptionBudgets and finalizers, or set terminationGracePeriod to bound a drain"
	}
	d.Reason.Message = fmt.Sprintf("%s and should have ended by %s: %s", d.Reason.Message, formatTime(bound), d.Stuck)
	return d
}

// reportBlockedDeletion adds to d why the drain has not begun, if it should have ended by now. A finalizer on the
// placeholder or an admission webhook can cause this.
func (s *Snapshot) reportBlockedDeletion(d Decision, c *NodeClaim, now time.Time) Decision {
	at, err := readPastTime(s.NodePool.Annotations, AnnotationDrainingAt, now)
	bound := at.Add(LongestDrain(c.GracePeriod))
	if err != nil || at.IsZero() || now.Before(bound) {
		return d
	}
	d.Stuck = Reason{Code: ReasonAwaitingDrain, Since: bound, Message: "its deletion is not let through; look for webhooks and admission policies on NodeClaims"}
	switch {
	case s.Placeholder != nil:
		d.Stuck.Message = fmt.Sprintf("its placeholder %s does not go; look for finalizers on the pod", s.Placeholder.Name)
	case s.LastWriteError != "":
		d.Stuck.Message += ": " + s.LastWriteError
	}
	d.Reason.Message = fmt.Sprintf("NodeClaim %s was to be drained from %s on: %s", c.Name, formatTime(at), d.Stuck)
	return d
}

// listPodsLeft returns the names of the first ten pods of podsToEvict, and how many more there are.
func (s *Snapshot) listPodsLeft(node string) string {
	const most = 10
	var left []string
	for _, pod := range s.podsToEvict(node) {
		left = append(left, pod.Namespace+"/"+pod.Name)
	}
	slices.Sort(left)
	if n := len(left) - most; n > 0 {
		left = append(left[:most], fmt.Sprintf("and %d more", n))
	}
	return strings.Join(left, ", ")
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

// mustSkipSurge reports whether c has to be drained without a surge, because the policy says so (N-140) or because its
// deadline is too close (N-81).
func (p *Policy) mustSkipSurge(c *NodeClaim, now time.Time) bool {
	return p.Surgeless || p.ForcefulFallback && c.ExpireAfter != nil && c.deadline().Sub(now) < p.termsOf(c).TRot
}

// beginWithoutSurge starts a rotation without a surge. The anchor records the mode in the same write, so that another leader
// does not create a surge after a crash.
func (s *Snapshot) beginWithoutSurge(p *Policy, c *NodeClaim, anchor Step, now time.Time) Decision {
	mode := ModeFallback
	if p.Surgeless {
		mode = ModeSurgeless
	}
	anchor.Set[AnnotationMode] = mode
	anchor.Facts.Mode = mode
	s.recordWorkloads(p, c, anchor.Set)
	var d Decision
	if s.whyHooksHoldDrain(p, c, now).Applies() {
		d = s.awaitHooksWithoutSurge(p, c, now)
	} else {
		anchor.Set[AnnotationActiveState] = StateDraining
		anchor.Set[AnnotationDrainingAt] = formatTime(now)
		d = s.continueWithoutSurge(c)
		d.Plan[0].Facts.Mode = mode
	}
	anchor.Clear = slices.DeleteFunc(anchor.Clear, func(k string) bool { _, set := anchor.Set[k]; return set })
	d.Plan = append([]Step{anchor}, d.Plan...)
	return d
}

// continueWithoutSurge starts the drain of a rotation without a surge.
func (s *Snapshot) continueWithoutSurge(c *NodeClaim) Decision {
	f := Facts{NodeClaim: c.Name, Node: c.NodeName, Mode: s.rotationMode()}
	d := Decision{Active: c.Name, Reason: Reason{Code: ReasonAwaitingDrain}, Plan: []Step{{
		Act: ActMarkDraining, On: c.Object, Facts: f,
		Set: map[string]string{AnnotationState: StateDraining}, Clear: keysPresent(c.Annotations, attemptSet...),
	}}}
	if c.Deleting.IsZero() {
		d.Plan = append(d.Plan, s.deleteClaim(c, f))
	}
	return d
}

// rotationMode returns the mode of the rotation under way. A value that nobody knows counts as ModeSurge.
func (s *Snapshot) rotationMode() string {
	if mode := s.NodePool.Annotations[AnnotationMode]; mode == ModeFallback || mode == ModeSurgeless {
		return mode
	}
	return ModeSurge
}

// completeRotation ends the rotation of a NodeClaim that is gone. It is a success if the drain was recorded on the
// NodePool, and otherwise an expiry (N-64). After a drain it first waits until the workloads have recovered. If they do not, it
// freezes the pool (N-151).
func (s *Snapshot) completeRotation(p *Policy, name string, now time.Time) Decision {
	a := s.NodePool.Annotations
	d := Decision{Active: name, Plan: s.cleanupSteps(name)}
	if a[AnnotationActiveState] != StateDraining {
		d.Plan = append(d.Plan, s.removeAnchor(nil, Facts{NodeClaim: name, Outcome: Gone}))
		return d
	}
	f := Facts{NodeClaim: name, Outcome: Success, Mode: s.rotationMode(), SurgePath: a[AnnotationSurgePath]}
	drained, unreadable := readPastTime(a, AnnotationDrainedAt, now)
	if missing := s.whyNotRecovered(p, cmp.Or(drained, now), now); missing != "" && unreadable == nil {
		wait := Decision{Active: name, Reason: Reason{Code: ReasonVerifying, Message: missing}, Wake: now.Add(drainRetryDelay)}
		if s.othersMoveWorkloads() { // the time to recover begins when they are gone, too
			if !drained.IsZero() {
				wait.Plan = []Step{{Act: ActRecordDrained, On: s.NodePool.Object, Clear: []string{AnnotationDrainedAt}, Facts: f}}
			}
			return wait
		}
		if drained.IsZero() {
			wait.Plan = []Step{{Act: ActRecordDrained, On: s.NodePool.Object, Set: map[string]string{AnnotationDrainedAt: formatTime(now)}, Facts: f}}
			return wait
		}
		if p.Verify == nil { // it waits only for Karpenter, which has launchTime
			return wait
		}
		if wait.Reason.Until = drained.Add(*p.Verify); now.Before(wait.Reason.Until) {
			wait.Wake = earlierOf(wait.Wake, wait.Reason.Until)
			return wait
		}
		f.Outcome, f.Reason = NotRecovered, missing
	}
	for _, step := range d.Plan {
		if step.Act == ActUnprotectNode && s.Nodes[step.On.Name].Claim != name { // not the old Node
			f.SurgeNode = step.On.Name
		}
	}
	// Durations that cannot be read are left out. They do not change the outcome.
	wait, _ := time.ParseDuration(a[AnnotationSurgeWait])
	f.SurgeWait = max(0, wait)
	set := map[string]string{AnnotationLastRotation: formatTime(now)}
	if f.Outcome == NotRecovered {
		set[AnnotationNotRecovered] = f.Reason
	}
	if drained.IsZero() {
		drained = now
	}
	if at, err := readPastTime(a, AnnotationDrainingAt, now); err == nil && !at.IsZero() {
		f.Drain = max(0, drained.Sub(at))
		if f.Mode == ModeSurge {
			set[AnnotationDurations] = rememberDurations(a, Durations{f.SurgeWait, f.Drain})
		}
	}
	d.Plan = append(d.Plan, s.removeAnchor(set, f))
	return d
}

// endExpired ends the rotation because somebody else, usually Karpenter's expiry, deleted the NodeClaim before the
// surge was ready (N-80). The state is written before the cleanup. The last write reports the outcome, so that it
// is reported once even if the cleanup is repeated.
func (s *Snapshot) endExpired(c *NodeClaim) Decision {
	d := s.endRotation(c, Facts{NodeClaim: c.Name, Outcome: Gone})
	d.Plan = append([]Step{{
		Act: ActMarkExpired, On: c.Object, Set: map[string]string{AnnotationState: StateExpired},
		Clear: keysPresent(c.Annotations, attemptSet...), Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
	}}, d.Plan...)
	return d
}

// endRotation removes the placeholder, the protection of the Nodes and the anchor.
func (s *Snapshot) endRotation(c *NodeClaim, f Facts) Decision {
	return Decision{Active: c.Name, Plan: append(s.cleanupSteps(c.Name), s.removeAnchor(nil, f))}
}

// rollBack ends an attempt (N-71). With an excuse it does not count as a failure (N-78). A rollback that continues after a crash
// keeps what it has recorded: last-error is missing if there was an excuse.
func (s *Snapshot) rollBack(p *Policy, c *NodeClaim, excuse Reason, now time.Time) Decision {
	reason := ""
	if !excuse.Applies() {
		reason = s.failureReason(p, c, now)
	}
	if _, begun := c.Annotations[AnnotationRollbackAt]; begun {
		reason = c.Annotations[AnnotationLastError]
	}
	plan, kept := s.undoAttempt(c, reason, now)
	d := Decision{Active: c.Name, Plan: plan}
	if reason == "" {
		forget := forgetAttempt(c, cmp.Or(excuse.Message, "the drain had to wait"))
		forget.Facts.Kept = kept
		d.Plan = append(d.Plan, forget, s.removeAnchor(nil, Facts{NodeClaim: c.Name}))
		return d
	}
	retries := c.retryCount() + 1
	at := now.UTC().Truncate(time.Second) // as the annotation will show it
	d.Plan = append(d.Plan,
		Step{
			Act: ActMarkFailed, On: c.Object,
			Set: map[string]string{
				AnnotationState: StateFailed, AnnotationFailedAt: formatTime(now), AnnotationRetryCount: strconv.Itoa(retries),
			},
			Clear: append(slices.Clone(attemptSet), keysPresent(c.Annotations, requestSet...)...),
			Facts: Facts{
				NodeClaim: c.Name, Node: c.NodeName, Outcome: Failure, Reason: reason, Kept: kept, Timeout: p.ReadyTimeout,
				RetryCount: retries, BackoffUntil: at.Add(p.retryWait(at, retries, now)),
			},
		},
		s.removeAnchor(map[string]string{AnnotationLastFailure: formatTime(now)}, Facts{NodeClaim: c.Name}),
	)
	return d
}

// undoAttempt returns the steps that undo what an attempt on c has done to other objects. The placeholder is deleted before the
// surge node, because otherwise Karpenter would create another node for it. If the surge node stays, kept says why.
func (s *Snapshot) undoAttempt(c *NodeClaim, reason string, now time.Time) (plan []Step, kept string) {
	var surge *NodeClaim
	if s.rotationMode() == ModeSurge {
		surge, kept = s.deletableSurge(c, now)
	}
	plan = []Step{beginRollback(c, surge, reason, now)}
	if s.Placeholder != nil {
		plan = append(plan, s.deletePlaceholder(c.Name))
	}
	if surge != nil {
		plan = append(plan, Step{Act: ActDeleteSurge, On: surge.Object, Empty: s.nodesOfClaim(surge), Facts: Facts{NodeClaim: c.Name, SurgeNode: surge.NodeName}})
	}
	return s.unprotectNodes(plan, c.Name), kept
}

// forgetAttempt returns the step that ends an attempt on c as if it had not begun. Only the number of earlier failures stays. It
// announces the reason, if there is one.
func forgetAttempt(c *NodeClaim, reason string) Step {
	return Step{
		Act: ActForgetAttempt, On: c.Object, Facts: Facts{NodeClaim: c.Name, Node: c.NodeName, Reason: reason},
		Clear: append(append([]string{AnnotationState, AnnotationLastError}, attemptSet...), keysPresent(c.Annotations, requestSet...)...),
	}
}

// failureReason returns why the attempt on c has failed.
func (s *Snapshot) failureReason(p *Policy, c *NodeClaim, now time.Time) string {
	if _, err := readPastTime(c.Annotations, AnnotationStartedAt, now); err != nil {
		return err.Error()
	}
	if r := s.whyDrainWaits(p, c, now); hooksTimedOut(r, now) {
		return fmt.Sprintf("these hooks were left on node %s after %s: %s", c.NodeName, p.PreDrainTimeout, s.Nodes[c.NodeName].listHooks())
	}
	missing := ""
	if s.rotationMode() == ModeSurge {
		_, missing = s.surgeHost(c)
	}
	if c.Annotations[AnnotationRestartedAt] != "" {
		if _, unusable := s.recordedSurge(c); unusable != "" {
			return unusable
		}
		if restart, _ := s.singleReplicas(p, c); len(restart) > 0 {
			return fmt.Sprintf("%s was restarted, and its new pod did not become Ready in time", restart[0])
		}
	}
	switch {
	case s.Placeholder == nil && s.LastWriteError != "":
		return s.LastWriteError
	case s.Placeholder != nil && s.Placeholder.WaitingPod != "":
		return fmt.Sprintf("pod %s needs the room of the old node: %s", s.Placeholder.WaitingPod, missing)
	case missing != "":
		return missing
	}
	if latest := p.mustDrainBy(c, c.startedAt(now)); !latest.IsZero() && !now.Before(latest) {
		return "the window closes too early for the drain, which had to begin by " + formatTime(latest)
	}
	if r := s.whyDrainWaits(p, c, now); r.Applies() {
		return r.Message
	}
	return "the surge was not accepted in time"
}

// checkClaim returns a step that writes the state of c again. It changes nothing, but it is refused if c has
// changed since the snapshot. As the first step of a plan it prevents, for example, that a leader with an old cache
// deletes the surge node of a drain.
func checkClaim(c *NodeClaim) Step {
	return Step{
		Act: ActCheckClaim, On: c.Object, Set: map[string]string{AnnotationState: c.rotationState()},
		Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
	}
}

// beginRollback returns a step that records the rollback, the reason of a failure and the surge that it deletes, which may be nil.
// From then on the attempt can only be rolled back (N-74).
//
// checkClaim would not be enough. A former leader may have sent a write that starts the drain, and that write could
// still succeed after checkClaim. This step changes the NodeClaim, so the API server refuses the late write.
func beginRollback(c, surge *NodeClaim, reason string, now time.Time) Step {
	if _, begun := c.Annotations[AnnotationRollbackAt]; begun {
		return checkClaim(c)
	}
	step := Step{
		Act: ActBeginRollback, On: c.Object, Set: map[string]string{AnnotationRollbackAt: formatTime(now)},
		Facts: Facts{NodeClaim: c.Name, Node: c.NodeName},
	}
	if reason != "" {
		step.Set[AnnotationLastError] = reason
	}
	if surge != nil {
		step.Set[AnnotationSurgeClaim], step.Facts.SurgeNode = surge.Name, surge.NodeName
	}
	return step
}

// resumeFailed continues after a crash in the middle of a rollback: the NodeClaim is marked as failed but the anchor
// is still there. If c may be tried again already, it begins the next attempt under the same anchor (N-77). Otherwise
// it records the failure on the NodePool and removes the anchor.
func (s *Snapshot) resumeFailed(p *Policy, c *NodeClaim, now time.Time) Decision {
	if !c.Deleting.IsZero() {
		return s.endExpired(c)
	}
	v := s.surveyClaims(p, now)
	standing, _, _ := s.standingOf(p, c, now)
	// A drain that was recorded by the failed attempt must not count for the next one.
	clean := s.NodePool.Annotations[AnnotationActiveState] == ""
	if clean && standing == Eligible && !s.whyNotStart(p, c, now).Applies() {
		if s.rotationMode() != ModeSurge {
			return s.awaitHooksWithoutSurge(p, c, now)
		}
		if d := s.beginAttempt(p, c, v, now); d.Reason.Code != ReasonInsufficientHeadroom {
			return d
		}
	}
	failed, err := readPastTime(c.Annotations, AnnotationFailedAt, now)
	if err != nil || failed.IsZero() {
		failed = now
	}
	last, err := readPastTime(s.NodePool.Annotations, AnnotationLastFailure, now)
	if err == nil && last.After(failed) {
		failed = last
	}
	d := s.endRotation(c, Facts{NodeClaim: c.Name})
	d.Plan[len(d.Plan)-1].Set = map[string]string{AnnotationLastFailure: formatTime(failed)}
	d.Plan = append([]Step{checkClaim(c)}, d.Plan...)
	return d
}
