package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// This file alone reads and writes what a rotation stores on its NodePool and its NodeClaim. marks.go does the same for Nodes.

// Phase is a part of a rotation.
type Phase string

// The phases of a rotation, in their order. Each one has a file of its name.
const (
	PhaseSurge    Phase = "surge"    // waits until the surge is ready
	PhaseRestart  Phase = "restart"  // waits until Deployments with one replica have left the old node
	PhaseHooks    Phase = "hooks"    // waits until programs have moved something off the old node
	PhasePace     Phase = "pace"     // tasuki evicts the pods in steps
	PhaseDrain    Phase = "drain"    // Karpenter drains the old node
	PhaseVerify   Phase = "verify"   // waits until the workloads have recovered
	PhaseRollback Phase = "rollback" // undoes an attempt, instead of the drain
	PhaseFinish   Phase = "finish"   // removes the marks of a rotation that succeeded, failed or lost its policy
)

// Rotation is the record of a rotation under way.
type Rotation struct {
	Claim        string     // the name of the NodeClaim that is replaced
	Old          *NodeClaim // this NodeClaim; nil if it is gone
	Placeholders []*Placeholder
	Placeholder  *Placeholder // the one of them that is furthest behind
	Phase        Phase
	Mode         string
	SurgeClaim   string

	Started, restarted, announced, rolledBack, DrainBegan, DrainEnded Stamp

	PaceBegan, lastStep Stamp

	state         string // of the NodeClaim
	rollingBack   bool
	drainRecorded bool // on the NodePool: from then on the rotation counts as a success
	surgeWait     time.Duration
	surgePath     string
	workloads     []pods.Workload // with their ready replicas before the drain

	slot   slot
	node   string   // the old Node
	hosts  []string // the nodes that take over, as far as they are known; the youngest first
	placed bool     // each placeholder has such a node

	// needsPlaceholder is false when the old node is being drained, or the rotation is rolled back. No new placeholder may then take the room of
	// the pods that move.
	needsPlaceholder bool
}

// anchorSet lists the annotations of the NodePool that are removed when a rotation ends. The anchor is first.
var anchorSet = []string{
	AnnotationActive, AnnotationActiveState, AnnotationDrainingAt, AnnotationSurgeWait, AnnotationSurgePath, AnnotationMode,
	AnnotationWorkloads, AnnotationDrainedAt, AnnotationPacedAt,
}

// attemptSet lists the annotations of the NodeClaim that are removed when an attempt ends.
var attemptSet = []string{AnnotationStartedAt, AnnotationSurgeClaim, AnnotationRollbackAt, AnnotationRestartedAt}

// attemptKeys returns attemptSet, and what a paced drain has added.
func (c *NodeClaim) attemptKeys() []string {
	return slices.Concat(attemptSet, keysPresent(c.Annotations, AnnotationEvictedAt, AnnotationEvicted))
}

// MostRotations is how many nodes of a NodePool can be replaced at the same time.
const MostRotations = 20

// slot numbers the rotations of a NodePool. The first one has the documented annotations, such as active-rotation. Those of the others end
// with their number, such as active-rotation-2.
type slot int

func (n slot) key(documented string) string {
	if n == 1 {
		return documented
	}
	if keys := numberedKeys[documented]; int(n) < len(keys) {
		return keys[n]
	}
	return documented + "-" + strconv.Itoa(int(n))
}

// numberedKeys holds the keys of each slot, because a forecast needs them millions of times.
var numberedKeys = func() map[string][]string {
	all := map[string][]string{}
	for _, documented := range anchorSet {
		for n := range MostRotations + 1 {
			all[documented] = append(all[documented], documented+"-"+strconv.Itoa(n))
		}
	}
	return all
}()

// keysIn returns those annotations of a NodePool that belong to the slot.
func (n slot) keysIn(annotations map[string]string) (keys []string) {
	for _, documented := range anchorSet {
		keys = append(keys, keysPresent(annotations, n.key(documented))...)
	}
	return keys
}

var slotOfKey = func() map[string]slot {
	slots := map[string]slot{}
	for n := slot(1); n <= MostRotations; n++ {
		for _, documented := range anchorSet {
			slots[n.key(documented)] = n
		}
	}
	return slots
}()

// usedSlots returns the slots that have annotations, in their order: either those with an anchor, or those without.
func usedSlots(annotations map[string]string, anchored bool) (used []slot) {
	for key := range annotations {
		if n, ok := slotOfKey[key]; ok && !slices.Contains(used, n) {
			used = append(used, n)
		}
	}
	slices.Sort(used)
	return slices.DeleteFunc(used, func(n slot) bool { return (annotations[n.key(AnnotationActive)] == "") == anchored })
}

// ActiveClaims returns the names of the NodeClaims that are being replaced in a NodePool with these annotations.
func ActiveClaims(annotations map[string]string) (names []string) {
	for _, n := range usedSlots(annotations, true) {
		names = append(names, annotations[n.key(AnnotationActive)])
	}
	return names
}

// keysWithoutAnchor returns the annotations that are left in slots without an anchor.
func keysWithoutAnchor(annotations map[string]string) (orphaned []string) {
	for _, n := range usedSlots(annotations, false) {
		orphaned = append(orphaned, n.keysIn(annotations)...)
	}
	return orphaned
}

// Rotations returns the rotations under way in the pool.
func (s *Snapshot) Rotations() (group []*Rotation) {
	for _, n := range usedSlots(s.NodePool.Annotations, true) {
		group = append(group, s.readRotation(n))
	}
	return group
}

func (s *Snapshot) readRotation(n slot) *Rotation {
	a := s.NodePool.Annotations
	r := &Rotation{
		slot: n, Claim: a[n.key(AnnotationActive)], Mode: a[n.key(AnnotationMode)], drainRecorded: a[n.key(AnnotationActiveState)] == StateDraining,
		DrainBegan: readStamp(a, n.key(AnnotationDrainingAt)), DrainEnded: readStamp(a, n.key(AnnotationDrainedAt)),
		surgePath: a[n.key(AnnotationSurgePath)], workloads: readWorkloads(a[n.key(AnnotationWorkloads)]), PaceBegan: readStamp(a, n.key(AnnotationPacedAt)),
	}
	r.surgeWait, _ = time.ParseDuration(a[n.key(AnnotationSurgeWait)]) // it does not change the outcome
	if r.Mode != ModeFallback && r.Mode != ModeSurgeless {
		r.Mode = ModeSurge
	}
	r.Old, r.Placeholders, r.needsPlaceholder = s.ClaimNamed(r.Claim), s.placeholdersOf(r.Claim), !r.drainRecorded
	if c := r.Old; c != nil {
		r.node, r.state, r.SurgeClaim = c.NodeName, c.RotationState(), c.SurgeClaim()
		r.Started, r.restarted = readStamp(c.Annotations, AnnotationStartedAt), readStamp(c.Annotations, AnnotationRestartedAt)
		r.announced, r.lastStep = s.Nodes[r.node].leavingAt(), readStamp(c.Annotations, AnnotationEvictedAt)
		r.rolledBack = readStamp(c.Annotations, AnnotationRollbackAt)
		_, r.rollingBack = c.Annotations[AnnotationRollbackAt]
		r.needsPlaceholder = r.needsPlaceholder && !r.rollingBack && r.restarted.Value == "" && r.lastStep.Value == "" && c.Deleting.IsZero()
	}
	r.Placeholder = r.furthestBehind()
	r.findHosts(s)
	r.Phase = r.recordedPhase()
	return r
}

func (r *Rotation) recordedPhase() Phase {
	known := r.state == "" || r.state == StatePending || r.state == StateFailed
	switch {
	case r.Old == nil && r.drainRecorded:
		return PhaseVerify
	case r.state == StateDraining, known && r.Mode != ModeSurge && r.drainRecorded:
		return PhaseDrain
	case r.Old == nil, !known, !r.Old.Deleting.IsZero():
		return PhaseFinish
	case r.state == StateFailed, r.state == StatePending && r.rollingBack:
		return PhaseRollback
	case r.state == StatePending && r.Mode == ModeSurge && r.lastStep.Value != "":
		return PhasePace
	case r.state == StatePending && r.Mode == ModeSurge && r.restarted.Value != "":
		return PhaseRestart // also while it waits for a hook that has appeared since
	case r.Mode != ModeSurge, r.announced.Value != "":
		return PhaseHooks
	}
	return PhaseSurge
}

// readWorkloads returns what recordWorkloads has written. It leaves out what it cannot read.
func readWorkloads(text string) []pods.Workload {
	var found []pods.Workload
	for _, word := range strings.Fields(text) {
		name, count, _ := strings.Cut(word, "=")
		parts := strings.Split(name, "/")
		if ready, err := strconv.Atoi(count); err == nil && len(parts) == 3 {
			found = append(found, pods.Workload{Kind: parts[0], Namespace: parts[1], Name: parts[2], Ready: ready})
		}
	}
	return found
}

// mostRetries limits the number of failed attempts that is counted, so that the count cannot overflow.
const mostRetries = 1_000_000

// RetryCount returns the number of failed attempts. If the annotation cannot be read, it returns the number
// with the longest wait, so that the mistake does not lead to an earlier start (N-37).
func (c *NodeClaim) RetryCount() int {
	if c.RetryCountError() != nil {
		return terms.BackoffSteps
	}
	n, _ := strconv.Atoi(c.Annotations[AnnotationRetryCount]) // 0 without the annotation
	return min(n, mostRetries)
}

func (c *NodeClaim) RetryCountError() error {
	v := c.Annotations[AnnotationRetryCount]
	if v == "" {
		return nil
	}
	if n, err := strconv.Atoi(v); err != nil || n < 0 {
		return annotationError{key: AnnotationRetryCount, value: v, problem: ", which is not a count", remedy: "correct it or remove it"}
	}
	return nil
}

// RotationState returns the value of AnnotationState.
func (c *NodeClaim) RotationState() string { return c.Annotations[AnnotationState] }

// StartedAt returns when the attempt began. It returns the zero time if there is no attempt or the annotation
// cannot be read.
func (c *NodeClaim) StartedAt(now time.Time) time.Time {
	t, _ := readStamp(c.Annotations, AnnotationStartedAt).Past(now)
	return t
}

func (c *NodeClaim) unknownStateError() error {
	remedy := fmt.Sprintf("want one of %s, %s, %s, %s, or remove it", StatePending, StateDraining, StateFailed, StateExpired)
	return annotationError{key: AnnotationState, value: c.RotationState(), remedy: remedy}
}

// SurgeClaim returns the name of the NodeClaim that takes over, or "".
func (c *NodeClaim) SurgeClaim() string { return c.Annotations[AnnotationSurgeClaim] }

// FailedAt returns when the last attempt failed.
func (c *NodeClaim) FailedAt() Stamp { return readStamp(c.Annotations, AnnotationFailedAt) }

// LastError returns why the last attempt failed, or "".
func (c *NodeClaim) LastError() string { return c.Annotations[AnnotationLastError] }

// claimAnchor returns the step that begins the rotation. It records a mode without a surge in the same write, so that another leader does not
// create a surge after a crash. With drains, it also records the drain.
func (r *Underway) claimAnchor(f Facts, drains bool) Step {
	set := map[string]string{r.slot.key(AnnotationActive): r.Claim}
	if r.Mode != ModeSurge {
		set[r.slot.key(AnnotationMode)] = r.Mode
		r.recordWorkloads(set)
	}
	if drains {
		maps.Copy(set, r.recordDraining(f).Set)
	}
	strays := slices.DeleteFunc(r.slot.keysIn(r.Pool.NodePool.Annotations), func(key string) bool { return set[key] != "" }) // the sweep has failed
	return Step{Act: ActClaimAnchor, On: r.Pool.NodePool.Object, Set: set, Clear: strays, Facts: f}
}

// recordDraining returns the step that records the drain on the NodePool. If that record was lost, nobody knows its details any more.
func (r *Underway) recordDraining(f Facts) Step {
	set := map[string]string{r.slot.key(AnnotationActiveState): StateDraining}
	if r.Phase != PhaseDrain {
		set[r.slot.key(AnnotationDrainingAt)] = times.FormatTime(r.now)
	}
	if f.SurgeNode != "" {
		set[r.slot.key(AnnotationSurgeWait)] = f.SurgeWait.String()
		r.recordWorkloads(set)
	}
	if f.SurgePath != "" {
		set[r.slot.key(AnnotationSurgePath)] = f.SurgePath
	}
	return Step{Act: ActRecordDraining, On: r.Pool.NodePool.Object, Set: set, Facts: f}
}

// recordPace returns the steps that record what the pods have to come back to, and then begin the phase.
func (r *Underway) recordPace(f Facts, workloads []pods.Workload) []Step {
	pool := Step{Act: ActRecordPace, On: r.Pool.NodePool.Object, Set: map[string]string{}, Facts: f}
	for documented, value := range map[string]string{
		AnnotationPacedAt: times.FormatTime(r.now), AnnotationSurgeWait: f.SurgeWait.String(), AnnotationSurgePath: f.SurgePath, AnnotationWorkloads: formatWorkloads(workloads),
	} {
		if key := r.slot.key(documented); value != "" && value != r.Pool.NodePool.Annotations[key] { // a crash can have come between the two steps
			pool.Set[key] = value
		}
	}
	claim := r.withSurgeClaim(r.markClaim(ActBeginPace, AnnotationEvictedAt, times.FormatTime(r.now)))
	claim.Facts = f
	return append(stepIf(pool, len(pool.Set) > 0), claim)
}

// markStep returns the write before the evictions of a step. They are not conditional on the rotation, but this is.
func (r *Underway) markStep(firstPod string) Step {
	step := r.markClaim(ActMarkStep, AnnotationEvictedAt, times.FormatTime(r.now))
	step.Set[AnnotationEvicted] = firstPod
	return step
}

// isPaced reports whether tasuki has begun to evict the pods of the NodeClaim.
func (c *NodeClaim) isPaced() bool { return c.Annotations[AnnotationEvictedAt] != "" }

// lastEvicted returns the first pod of the last step, or "" before the first step.
func (r *Rotation) lastEvicted() string { return r.Old.Annotations[AnnotationEvicted] }

// podsLeftFrom returns when the first pods of the old node may have left.
func (r *Rotation) podsLeftFrom() Stamp {
	if r.PaceBegan.Value != "" {
		return r.PaceBegan
	}
	return r.DrainBegan
}

// successesLast is how long after its cooldown a pool keeps its width. The next window may bring another image.
const successesLast = time.Hour

// pacedSuccesses returns how many paced drains in a row have just succeeded. What cannot be read counts as none.
func (n *NodePool) pacedSuccesses(p *Policy, now time.Time) int {
	count, _ := strconv.Atoi(n.Annotations[AnnotationSuccesses])
	if count <= 0 || !now.Before(n.LastRotation().At.Add(p.CooldownAfter).Add(successesLast)) {
		return 0
	}
	return min(count, MostRotations)
}

func (r *Underway) recordWorkloads(set map[string]string) {
	if text := formatWorkloads(r.workloadsToVerify()); text != "" {
		set[r.slot.key(AnnotationWorkloads)] = text
	}
}

func formatWorkloads(all []pods.Workload) string {
	var words []string
	for _, w := range all {
		words = append(words, fmt.Sprintf("%s/%s/%s=%d", w.Kind, w.Namespace, w.Name, w.Ready))
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// lastWorkloads returns the workloads of the last rotation or group, with their ready replicas before its drain.
func (n *NodePool) lastWorkloads() []pods.Workload {
	return readWorkloads(n.Annotations[AnnotationLastWorkloads])
}

// lastDrain returns when the drain of lastWorkloads began, or the zero time if that is not recorded.
func (n *NodePool) lastDrain() time.Time { return readStamp(n.Annotations, AnnotationLastDrain).At }

// stopPool returns the step that freezes the pool until somebody unfreezes it.
func (r *Underway) stopPool(why string) Step {
	return Step{Act: ActStopPool, On: r.Pool.NodePool.Object, Set: map[string]string{AnnotationNotRecovered: why}, Facts: Facts{NodeClaim: r.Claim, Reason: why}}
}

// recordDrained returns the step that begins the time to recover.
func (r *Underway) recordDrained(f Facts) Step {
	return Step{Act: ActRecordDrained, On: r.Pool.NodePool.Object, Set: map[string]string{r.DrainEnded.Key: times.FormatTime(r.now)}, Facts: f}
}

func (r *Underway) forgetDrained(f Facts) Step {
	return Step{Act: ActRecordDrained, On: r.Pool.NodePool.Object, Clear: []string{r.DrainEnded.Key}, Facts: f}
}

// removeAnchor returns the step that ends the rotation.
func (r *Underway) removeAnchor(f Facts) Step {
	f.NodeClaim = r.Claim
	return Step{Act: ActReleaseAnchor, On: r.Pool.NodePool.Object, Clear: r.slot.keysIn(r.Pool.NodePool.Annotations), Facts: f}
}

// recordFailure returns the step that ends the rotation after an attempt has failed at the given time.
func (r *Underway) recordFailure(at time.Time) Step {
	step := r.removeAnchor(Facts{})
	step.Set = map[string]string{AnnotationLastFailure: times.FormatTime(at)}
	step.Clear = append(step.Clear, keysPresent(r.Pool.NodePool.Annotations, AnnotationSuccesses)...)
	return step
}

// recordOutcome returns the step that ends the rotation after its drain. With timed, forecasts learn from its durations.
func (r *Underway) recordOutcome(f Facts, timed bool) Step {
	step := r.removeAnchor(f)
	step.Set = map[string]string{AnnotationLastRotation: times.FormatTime(r.now)}
	if f.Outcome == NotRecovered {
		step.Set[AnnotationNotRecovered] = f.Reason
	}
	if f.Outcome == Success && r.PaceBegan.Value != "" {
		step.Set[AnnotationSuccesses] = strconv.Itoa(r.Pool.NodePool.pacedSuccesses(r.policy, r.now) + 1)
	} else {
		step.Clear = append(step.Clear, keysPresent(r.Pool.NodePool.Annotations, AnnotationSuccesses)...)
	}
	if text := formatWorkloads(r.workloadsToRemember()); text != "" && f.Outcome == Success {
		step.Set[AnnotationLastWorkloads] = text
		if began, _ := r.podsLeftFrom().Past(r.now); began.IsZero() {
			step.Clear = append(step.Clear, keysPresent(r.Pool.NodePool.Annotations, AnnotationLastDrain)...)
		} else if !r.followsOthers() {
			step.Set[AnnotationLastDrain] = times.FormatTime(began)
		}
	} else { // after a freeze, a person decides when the pool goes on
		step.Clear = append(step.Clear, keysPresent(r.Pool.NodePool.Annotations, AnnotationLastWorkloads, AnnotationLastDrain)...)
	}
	if timed {
		step.Set[AnnotationDurations] = rememberDurations(r.Pool.NodePool.Annotations, terms.Durations{Surge: f.SurgeWait, Drain: f.Drain})
	}
	return step
}

// markClaim returns a step that sets one annotation of the old NodeClaim, and removes those of others that it has.
func (r *Rotation) markClaim(act Act, key, value string, others ...string) Step {
	return Step{Act: act, On: r.Old.Object, Set: map[string]string{key: value}, Clear: keysPresent(r.Old.Annotations, others...), Facts: r.facts()}
}

// markPending returns the step that begins an attempt.
func (r *Underway) markPending() Step {
	step := r.markClaim(ActMarkPending, AnnotationState, StatePending, AnnotationLastError)
	step.Set[AnnotationStartedAt] = times.FormatTime(r.now)
	return step
}

// withSurgeClaim lets a step also record the NodeClaim of the surge node, if that is new. A rollback needs this record to know
// what it may delete after the placeholder is gone.
func (r *Underway) withSurgeClaim(step Step) Step {
	if surge := r.placeholderClaim(); surge != nil && r.unscheduledPlaceholders() == 0 && surge.Name != r.SurgeClaim && r.otherOwnerOfNode(surge.NodeName) == "" && !r.hasReleasedRoom() {
		step.Set[AnnotationSurgeClaim] = surge.Name
	}
	return step
}

func (r *Underway) recordSurgeClaim() []Step {
	step := r.withSurgeClaim(Step{Act: ActRecordSurgeClaim, On: r.Old.Object, Set: map[string]string{}, Facts: Facts{NodeClaim: r.Claim}})
	if len(r.hosts) > 0 {
		step.Facts.SurgeNode = r.hosts[0]
	}
	return stepIf(step, step.ChangesAnything())
}

func (r *Underway) markRestarted() Step {
	return r.withSurgeClaim(r.markClaim(ActBeginRestart, AnnotationRestartedAt, times.FormatTime(r.now)))
}

func (r *Underway) markDraining(f Facts) Step {
	step := r.withSurgeClaim(r.markClaim(ActMarkDraining, AnnotationState, StateDraining))
	if step.Facts = f; r.Mode != ModeSurge {
		step.Clear = keysPresent(r.Old.Annotations, r.Old.attemptKeys()...)
	}
	return step
}

func (r *Rotation) markExpired() Step {
	return r.markClaim(ActMarkExpired, AnnotationState, StateExpired, r.Old.attemptKeys()...)
}

// checkClaim returns a step that writes the state of the NodeClaim again. It changes nothing, but it is refused if the NodeClaim has
// changed since the snapshot. As the first step of a plan it prevents, for example, that a leader with an old cache
// deletes the surge node of a drain.
func (r *Rotation) checkClaim() Step { return r.markClaim(ActCheckClaim, AnnotationState, r.state) }

// beginRollback returns a step that records the rollback, the reason of a failure and the surge that it deletes, which may be nil.
// From then on the attempt can only be rolled back (N-74).
//
// checkClaim would not be enough. A former leader may have sent a write that starts the drain, and that write could
// still succeed after checkClaim. This step changes the NodeClaim, so the API server refuses the late write.
func (r *Underway) beginRollback(surge *NodeClaim, reason string) Step {
	if r.rollingBack {
		return r.checkClaim()
	}
	step := r.markClaim(ActBeginRollback, AnnotationRollbackAt, times.FormatTime(r.now))
	if reason != "" {
		step.Set[AnnotationLastError] = reason
	}
	if surge != nil {
		step.Set[AnnotationSurgeClaim], step.Facts.SurgeNode = surge.Name, surge.NodeName
	}
	return step
}

func (r *Underway) markFailed(f Facts) Step {
	return Step{
		Act: ActMarkFailed, On: r.Old.Object, Facts: f, Clear: slices.Concat(r.Old.attemptKeys(), keysPresent(r.Old.Annotations, requestSet...)),
		Set: map[string]string{AnnotationState: StateFailed, AnnotationFailedAt: times.FormatTime(r.now), AnnotationRetryCount: strconv.Itoa(f.RetryCount)},
	}
}

// forgetAttempt returns the step that ends an attempt as if it had not begun. Only the number of earlier failures stays.
func (r *Rotation) forgetAttempt(f Facts) Step {
	keys := slices.Concat([]string{AnnotationState, AnnotationLastError}, r.Old.attemptKeys(), keysPresent(r.Old.Annotations, requestSet...))
	return Step{Act: ActForgetAttempt, On: r.Old.Object, Clear: keys, Facts: f}
}

// failOrphan returns the step that ends an attempt whose anchor is lost.
func failOrphan(c *NodeClaim, now time.Time) Step {
	return Step{
		Act: ActFailOrphan, On: c.Object,
		Set:   map[string]string{AnnotationState: StateFailed, AnnotationFailedAt: times.FormatTime(now)},
		Clear: keysPresent(c.Annotations, slices.Concat(c.attemptKeys(), requestSet)...),
		Facts: Facts{NodeClaim: c.Name, Node: c.NodeName, Outcome: Failure, Reason: "state " + c.RotationState() + " without a rotation that owns it"},
	}
}
