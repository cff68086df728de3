package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file alone writes what a rotation stores on its NodePool and its NodeClaim. marks.go does the same for Nodes.

// attemptSet lists the annotations of the NodeClaim that are removed when an attempt ends.
var attemptSet = []string{record.AnnotationStartedAt, record.AnnotationSurgeClaim, record.AnnotationRollbackAt, record.AnnotationFirstHandOver}

// movedSet lists the annotations of the NodeClaim that are written before the first pod moves.
var movedSet = []string{record.AnnotationFirstHandOver, record.AnnotationEvicted}

// attemptKeys returns attemptSet, and what a paced drain has added.
func (c *NodeClaim) attemptKeys() []string {
	return slices.Concat(attemptSet, record.KeysPresent(c.Annotations, record.AnnotationEvictedAt, record.AnnotationEvicted, record.AnnotationAttempt))
}

// Freeze returns until when somebody has frozen the pool.
func (n *NodePool) Freeze() record.Stamp {
	return record.ReadStamp(n.Annotations, record.AnnotationFreeze)
}

// LastRotation returns when the last rotation with a drain ended.
func (n *NodePool) LastRotation() record.Stamp {
	return record.ReadStamp(n.Annotations, record.AnnotationLastRotation)
}

// LastFailure returns when the last attempt failed.
func (n *NodePool) LastFailure() record.Stamp {
	return record.ReadStamp(n.Annotations, record.AnnotationLastFailure)
}

// NotRecovered returns the message of a freeze by tasuki, or "" without such a freeze.
func (n *NodePool) NotRecovered() string { return n.Annotations[record.AnnotationNotRecovered] }

// FreezeCause returns the workloads that a freeze by tasuki waits for.
func (n *NodePool) FreezeCause() record.FreezeCause { return record.ReadFreezeCause(n.Annotations) }

// frozenFor returns the annotations of a freeze. If another node of the group has frozen the pool already, its workloads still count.
func (n *NodePool) frozenFor(lost workload.Counts, message string) map[string]string {
	cause := n.FreezeCause()
	for _, count := range lost {
		if cause.Workloads.Of(count.Workload) == 0 {
			cause.Workloads = append(cause.Workloads, count)
		}
	}
	return record.FreezeAnnotations(message, cause)
}

// mostRetries limits the number of failed attempts that is counted, so that the count cannot overflow.
const mostRetries = 1_000_000

// RetryCount returns the number of failed attempts. If the annotation cannot be read, it returns the number
// with the longest wait, so that the mistake does not lead to an earlier start (N-37).
func (c *NodeClaim) RetryCount() int {
	if c.RetryCountError() != nil {
		return terms.BackoffSteps
	}
	n, _ := strconv.Atoi(c.Annotations[record.AnnotationRetryCount]) // 0 without the annotation
	return min(n, mostRetries)
}

func (c *NodeClaim) RetryCountError() error {
	v := c.Annotations[record.AnnotationRetryCount]
	if v == "" {
		return nil
	}
	if n, err := strconv.Atoi(v); err != nil || n < 0 {
		return record.AnnotationError{Key: record.AnnotationRetryCount, Value: v, Problem: ", which is not a count", Remedy: "correct it or remove it"}
	}
	return nil
}

// RotationState returns the value of AnnotationState.
func (c *NodeClaim) RotationState() string { return c.Annotations[record.AnnotationState] }

// isInFlight reports whether the NodeClaim shows an attempt or a drain.
func (c *NodeClaim) isInFlight() bool {
	return c.RotationState() == record.StatePending || c.RotationState() == record.StateDraining
}

// StartedAt returns when the attempt began. It returns the zero time if there is no attempt or the annotation
// cannot be read.
func (c *NodeClaim) StartedAt(now time.Time) time.Time {
	t, _ := record.ReadStamp(c.Annotations, record.AnnotationStartedAt).Past(now)
	return t
}

// FirstHandOver returns when the attempt began to hand over single replicas, or the zero time.
func (c *NodeClaim) FirstHandOver() time.Time {
	return record.ReadStamp(c.Annotations, record.AnnotationFirstHandOver).At
}

func (c *NodeClaim) unknownStateError() error {
	remedy := fmt.Sprintf("want one of %s, %s, %s, %s, or remove it", record.StatePending, record.StateDraining, record.StateFailed, record.StateExpired)
	return record.AnnotationError{Key: record.AnnotationState, Value: c.RotationState(), Remedy: remedy}
}

// SurgeClaim returns the name of the NodeClaim that takes over, or "".
func (c *NodeClaim) SurgeClaim() string { return c.Annotations[record.AnnotationSurgeClaim] }

// FailedAt returns when the last attempt failed.
func (c *NodeClaim) FailedAt() record.Stamp {
	return record.ReadStamp(c.Annotations, record.AnnotationFailedAt)
}

// LastError returns why the last attempt failed, or "".
func (c *NodeClaim) LastError() string { return c.Annotations[record.AnnotationLastError] }

// claimAnchor returns a plan that begins the rotation and goes on with the given steps. It records a mode without a surge in the same write, so that
// another leader does not create a surge after a crash. So it does with a drain that begins at once.
func (r *Underway) claimAnchor(f Facts, then []Step) []Step {
	set := map[string]string{r.Slot.Key(record.AnnotationActive): r.Claim}
	if !r.Way.Surges {
		set[r.Slot.Key(record.AnnotationMode)] = r.Mode
		r.recordWorkloads(set)
	}
	if len(then) > 0 && then[0].Act == ActRecordDraining {
		maps.Copy(set, then[0].Set)
		then = then[1:]
	}
	strays := slices.DeleteFunc(r.Slot.KeysIn(r.Pool.NodePool.Annotations), func(key string) bool { return set[key] != "" }) // the sweep has failed
	return append([]Step{{Act: ActClaimAnchor, On: r.Pool.NodePool.Object, Set: set, Clear: strays, Facts: f}}, then...)
}

// recordDraining returns the step that records the drain on the NodePool. If that record was lost, nobody knows its details any more.
func (r *Underway) recordDraining(f Facts) Step {
	set := map[string]string{r.Slot.Key(record.AnnotationActiveState): record.StateDraining}
	if r.State != record.Draining {
		set[r.Slot.Key(record.AnnotationDrainingAt)] = times.FormatTime(r.now)
	}
	if f.SurgeNode != "" {
		set[r.Slot.Key(record.AnnotationSurgeWait)] = f.SurgeWait.String()
		r.recordWorkloads(set)
	}
	if f.SurgePath != "" {
		set[r.Slot.Key(record.AnnotationSurgePath)] = f.SurgePath
	}
	return Step{Act: ActRecordDraining, On: r.Pool.NodePool.Object, Set: set, Facts: f}
}

// recordPace returns the steps that record what the pods have to come back to, and then begin the phase.
func (r *Underway) recordPace(f Facts, workloads workload.Counts) []Step {
	pool := Step{Act: ActRecordPace, On: r.Pool.NodePool.Object, Set: map[string]string{}, Facts: f}
	for documented, value := range map[string]string{
		record.AnnotationPacedAt: times.FormatTime(r.now), record.AnnotationSurgeWait: f.SurgeWait.String(), record.AnnotationSurgePath: f.SurgePath, record.AnnotationWorkloads: record.FormatWorkloads(workloads),
	} {
		if key := r.Slot.Key(documented); value != "" && value != r.Pool.NodePool.Annotations[key] { // a crash can have come between the two steps
			pool.Set[key] = value
		}
	}
	claim := r.withPodCount(r.withSurgeClaim(r.markClaim(ActBeginPace, record.AnnotationEvictedAt, times.FormatTime(r.now))))
	claim.Facts = f
	return append(stepIf(pool, len(pool.Set) > 0), claim)
}

// markStep returns the write before the evictions of a step. They are not conditional on the rotation, but this is.
func (r *Underway) markStep(firstPod string, o workload.Override) Step {
	step := r.markClaim(ActMarkStep, record.AnnotationEvictedAt, times.FormatTime(r.now))
	step.Set[record.AnnotationEvicted], step.Facts.Attempt = firstPod, r.Attempt
	if o.Applies() {
		step.Set[record.AnnotationAttempt] = r.Attempt.Format(record.Attempt{Overridden: record.Reasons{firstPod: o.Budget}})
	}
	return step
}

// RecordForbidden returns the write after evictions that the cluster has forbidden. Such pods are left to Karpenter (N-292).
func RecordForbidden(mark Step, refusals record.Reasons) Step {
	return recordInAttempt(ActRecordForbidden, mark, record.Attempt{NotEvictable: refusals})
}

func recordInAttempt(act Act, mark Step, news record.Attempt) Step {
	mark.Act, mark.Set = act, map[string]string{record.AnnotationAttempt: mark.Facts.Attempt.Format(news)}
	mark.Facts.Attempt = news
	return mark
}

// IsPaced reports whether tasuki has begun to evict the pods of the NodeClaim.
func (c *NodeClaim) IsPaced() bool { return c.Annotations[record.AnnotationEvictedAt] != "" }

// successesLast is how long after its cooldown a pool keeps its width. The next window may bring another image.
const successesLast = time.Hour

// pacedSuccesses returns how many paced drains in a row have just succeeded. What cannot be read counts as none.
func (n *NodePool) pacedSuccesses(p *Policy, now time.Time) int {
	count, _ := strconv.Atoi(n.Annotations[record.AnnotationSuccesses])
	if count <= 0 || !now.Before(n.LastRotation().At.Add(p.CooldownAfter).Add(successesLast)) {
		return 0
	}
	return min(count, record.MostRotations)
}

func (r *Underway) recordWorkloads(set map[string]string) {
	if r.policy.Verify == nil {
		return
	}
	if text := record.FormatWorkloads(r.openLedger(r.ledger())); text != "" {
		set[r.Slot.Key(record.AnnotationWorkloads)] = text
	}
}

// lastWorkloads returns the workloads of the last rotation or group, with their ready replicas before its drain.
func (n *NodePool) lastWorkloads() workload.Counts {
	return record.ReadWorkloads(n.Annotations[record.AnnotationLastWorkloads])
}

// lastDrain returns when the drain of lastWorkloads began, or the zero time if that is not recorded.
func (n *NodePool) lastDrain() time.Time {
	return record.ReadStamp(n.Annotations, record.AnnotationLastDrain).At
}

// stopPool returns the step that freezes the pool because a new pod did not come up. After a hand-over, the old pod still runs, so no workload is lost.
func (r *Underway) stopPool(why string) Step {
	var lost workload.Counts
	if inSteps(r.Rotation) && r.LastEvicted != "" {
		lost = r.pace().LateCounts()
	}
	return Step{Act: ActStopPool, On: r.Pool.NodePool.Object, Set: r.Pool.NodePool.frozenFor(lost, why), Facts: Facts{NodeClaim: r.Claim, Reason: why}}
}

// recordLaunchFault returns the step that keeps what the rollback is about to remove. Only a fallback needs it.
func (r *Underway) recordLaunchFault() []Step {
	if !r.policy.mayFallBack() || r.RolledBack.IsSet {
		return nil
	}
	step, isRecorded := Step{Act: ActRecordLaunchFault, On: r.Pool.NodePool.Object, Facts: r.facts()}, r.Pool.NodePool.gotNoNode()
	if r.getsNoNode() {
		step.Set = map[string]string{record.AnnotationLaunchFault: "true"}
		return stepIf(step, !isRecorded)
	}
	step.Clear = []string{record.AnnotationLaunchFault}
	return stepIf(step, isRecorded && r.placed)
}

func (n *NodePool) gotNoNode() bool { return n.Annotations[record.AnnotationLaunchFault] != "" }

// recordDrained returns the step that begins the time to recover.
func (r *Underway) recordDrained(f Facts) Step {
	return Step{Act: ActRecordDrained, On: r.Pool.NodePool.Object, Set: map[string]string{r.DrainEnded.Key: times.FormatTime(r.now)}, Facts: f}
}

func (r *Underway) forgetDrained(f Facts) Step {
	return Step{Act: ActRecordDrained, On: r.Pool.NodePool.Object, Clear: []string{r.DrainEnded.Key}, Facts: f}
}

// removeAnchor returns the step that ends the rotation. Several passes can see that end, but only one of these writes succeeds. So this step
// announces it, which can be late but never comes twice (N-120).
func (r *Underway) removeAnchor(f Facts) Step {
	f.NodeClaim = r.Claim
	step := Step{Act: ActReleaseAnchor, On: r.Pool.NodePool.Object, Clear: r.Slot.KeysIn(r.Pool.NodePool.Annotations), Facts: f}
	isUnverified := r.PaceBegan.IsSet && !r.DrainBegan.IsSet || r.DrainBegan.IsSet && len(r.Pool.Governance.Tied) > 0
	if isUnverified && len(r.Workloads) > 0 { // the next attempt waits for the pods that have left (N-153)
		step.Set = r.lastWorkloadsAfter()
		if step.Set[record.AnnotationLastDrain] == "" {
			step.Set[record.AnnotationLastAdded] = times.FormatTime(r.now)
		}
	}
	return step
}

// lastWorkloadsAfter returns the annotations that name what the next drain waits for.
func (r *Underway) lastWorkloadsAfter() map[string]string {
	earlier := r.earlierWorkloads()
	counts := slices.DeleteFunc(slices.Clone(earlier), r.moves)
	for _, count := range r.Workloads {
		count.Ready = max(count.Ready, earlier.Of(count.Workload)) // this drain may have begun while a pod was still missing
		counts = append(counts, count)
	}
	set := map[string]string{record.AnnotationLastWorkloads: record.FormatWorkloads(counts)}
	began, _ := r.PodsLeftFrom().Past(r.now)
	if !began.IsZero() && !r.followsOthers() && len(earlier) == 0 {
		set[record.AnnotationLastDrain] = times.FormatTime(began)
	}
	return set
}

// recordFailure returns the step that ends the rotation after an attempt has failed at the given time.
func (r *Underway) recordFailure(at time.Time) Step {
	step := r.removeAnchor(Facts{})
	step.Set = labels.Merge(step.Set, labels.Set{record.AnnotationLastFailure: times.FormatTime(at)})
	step.Clear = append(step.Clear, record.KeysPresent(r.Pool.NodePool.Annotations, record.AnnotationSuccesses)...)
	return step
}

// recordOutcome returns the step that ends the rotation after its drain. With timed, forecasts learn from its durations.
// lost has the workloads that have not recovered.
func (r *Underway) recordOutcome(f Facts, lost workload.Counts, timed bool) Step {
	step := r.removeAnchor(f)
	step.Set = map[string]string{record.AnnotationLastRotation: times.FormatTime(r.now)}
	step.Clear = append(step.Clear, record.KeysPresent(r.Pool.NodePool.Annotations, record.AnnotationLaunchFault)...)
	if f.Outcome == NotRecovered {
		maps.Copy(step.Set, r.Pool.NodePool.frozenFor(lost, f.Reason))
	} else if r.Pool.NodePool.NotRecovered() == "" {
		// A person who ends a freeze with kubectl leaves its workloads behind.
		step.Clear = append(step.Clear, record.FreezeKeysIn(r.Pool.NodePool.Annotations)...)
	}
	if f.Outcome == Success && r.PaceBegan.IsSet {
		step.Set[record.AnnotationSuccesses] = strconv.Itoa(r.Pool.NodePool.pacedSuccesses(r.policy, r.now) + 1)
	} else {
		step.Clear = append(step.Clear, record.KeysPresent(r.Pool.NodePool.Annotations, record.AnnotationSuccesses)...)
	}
	// A freeze remembers its own workloads. But the drifted nodes have to wait for a victim of their next image also after the freeze (N-441).
	mayHaveVictim := f.Outcome == NotRecovered && !r.Pool.driftBegan().IsZero()
	if last := r.lastWorkloadsAfter(); last[record.AnnotationLastWorkloads] != "" && (f.Outcome == Success || mayHaveVictim) {
		maps.Copy(step.Set, last)
		if began, _ := r.PodsLeftFrom().Past(r.now); began.IsZero() {
			step.Clear = append(step.Clear, record.KeysPresent(r.Pool.NodePool.Annotations, record.AnnotationLastDrain)...)
		}
	} else {
		step.Clear = append(step.Clear, record.KeysPresent(r.Pool.NodePool.Annotations, record.AnnotationLastWorkloads, record.AnnotationLastDrain)...)
	}
	if timed {
		step.Set[record.AnnotationDurations] = record.RememberDurations(r.Pool.NodePool.Annotations, terms.Durations{Surge: f.SurgeWait, Drain: f.Drain})
	}
	return step
}

// markClaim returns a step that sets one annotation of the old NodeClaim, and removes those of others that it has.
func (r *Rotation) markClaim(act Act, key, value string, others ...string) Step {
	return Step{Act: act, On: r.Old.Object, Set: map[string]string{key: value}, Clear: record.KeysPresent(r.Old.Annotations, others...), Facts: r.facts()}
}

// markPending returns the step that begins an attempt.
func (r *Underway) markPending() Step {
	step := r.markClaim(ActMarkPending, record.AnnotationState, record.StatePending, record.AnnotationLastError, record.AnnotationWaitingSince)
	step.Set[record.AnnotationStartedAt] = times.FormatTime(r.now)
	return step
}

// withSurgeClaim lets a step also record the NodeClaim of the surge node, if that is new. A rollback needs this record to know
// what it may delete after the placeholder is gone.
func (r *Underway) withSurgeClaim(step Step) Step {
	if surge := r.placeholderClaim(); surge != nil && r.unscheduledPlaceholders() == 0 && surge.Name != r.SurgeClaim && r.otherOwnerOfNode(surge.NodeName) == "" && !r.hasReleasedRoom() {
		step.Set[record.AnnotationSurgeClaim] = surge.Name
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

func (r *Underway) markHandOvers() Step {
	return r.withSurgeClaim(r.markClaim(ActBeginHandOvers, record.AnnotationFirstHandOver, times.FormatTime(r.now)))
}

// withHandOvers lets the write before some hand-overs also record their Deployments (N-150).
func withHandOvers(mark Step, beginning []*corev1.Pod) Step {
	known := len(mark.Facts.Attempt.HandedOver)
	for _, pod := range beginning {
		mark.Facts.Attempt = mark.Facts.Attempt.WithHandOver(pods.WorkloadOrPod(pod))
	}
	if len(mark.Facts.Attempt.HandedOver) > known {
		mark.Act = ActBeginHandOvers
		mark.Set[record.AnnotationAttempt] = mark.Facts.Attempt.Format(record.Attempt{})
	}
	return mark
}

func (r *Underway) markDraining(f Facts) Step {
	step := r.withSurgeClaim(r.markClaim(ActMarkDraining, record.AnnotationState, record.StateDraining))
	if step.Facts = f; !r.Way.Surges {
		step.Clear = record.KeysPresent(r.Old.Annotations, r.Old.attemptKeys()...)
	} else if !inSteps(r.Rotation) {
		return r.withPodCount(step)
	}
	return step
}

func (r *Underway) withPodCount(step Step) Step {
	attempt := r.Attempt
	attempt.Pods = len(r.Pool.OnNode(r.node).ToEvict())
	step.Set[record.AnnotationAttempt] = attempt.Format(record.Attempt{})
	return step
}

func (r *Rotation) markExpired() Step {
	return r.markClaim(ActMarkExpired, record.AnnotationState, record.StateExpired, r.Old.attemptKeys()...)
}

// checkClaim returns a step that writes the state of the NodeClaim again. It changes nothing, but it is refused if the NodeClaim has
// changed since the snapshot. As the first step of a plan it prevents, for example, that a leader with an old cache
// deletes the surge node of a drain.
func (r *Rotation) checkClaim() Step {
	return r.markClaim(ActCheckClaim, record.AnnotationState, r.Old.RotationState())
}

// beginRollback returns a step that records the rollback, the reason of a failure and the surge that it deletes, which may be nil.
// From then on the attempt can only be rolled back (N-74).
//
// checkClaim would not be enough. A former leader may have sent a write that starts the drain, and that write could
// still succeed after checkClaim. This step changes the NodeClaim, so the API server refuses the late write.
func (r *Underway) beginRollback(surge *NodeClaim, reason string) Step {
	if r.RolledBack.IsSet {
		return r.checkClaim()
	}
	step := r.markClaim(ActBeginRollback, record.AnnotationRollbackAt, times.FormatTime(r.now))
	if reason != "" {
		step.Set[record.AnnotationLastError] = reason
	}
	if surge != nil {
		step.Set[record.AnnotationSurgeClaim], step.Facts.SurgeNode = surge.Name, surge.NodeName
	}
	return step
}

func (r *Underway) markFailed(f Facts) Step {
	return Step{
		Act: ActMarkFailed, On: r.Old.Object, Facts: f, Clear: slices.Concat(r.Old.attemptKeys(), record.KeysPresent(r.Old.Annotations, requestSet...)),
		Set: map[string]string{record.AnnotationState: record.StateFailed, record.AnnotationFailedAt: times.FormatTime(r.now), record.AnnotationRetryCount: strconv.Itoa(f.RetryCount)},
	}
}

// forgetAttempt returns the step that ends an attempt as if it had not begun. Only the number of earlier failures stays.
func (r *Rotation) forgetAttempt(f Facts) Step {
	keys := slices.Concat([]string{record.AnnotationState, record.AnnotationLastError}, r.Old.attemptKeys(), record.KeysPresent(r.Old.Annotations, requestSet...))
	return Step{Act: ActForgetAttempt, On: r.Old.Object, Clear: keys, Facts: f}
}

// failOrphan returns the step that ends an attempt whose anchor is lost.
func failOrphan(c *NodeClaim, now time.Time) Step {
	return Step{
		Act: ActFailOrphan, On: c.Object,
		Set:   map[string]string{record.AnnotationState: record.StateFailed, record.AnnotationFailedAt: times.FormatTime(now)},
		Clear: record.KeysPresent(c.Annotations, slices.Concat(c.attemptKeys(), requestSet)...),
		Facts: Facts{NodeClaim: c.Name, Node: c.NodeName, Outcome: Failure, Reason: "state " + c.RotationState() + " without a rotation that owns it"},
	}
}

// requestSet are the annotations that are removed when the requested attempt ends.
var requestSet = []string{record.AnnotationRequested, record.AnnotationRequestedBy, record.AnnotationRequestedUpTo}

// RequestedRotation returns RequestWindow, RequestNow, or "" if there is no request that can be read.
func (c *NodeClaim) RequestedRotation() string {
	if v := c.Annotations[record.AnnotationRequested]; v == record.RequestWindow || v == record.RequestNow {
		return v
	}
	return ""
}

// requestError returns an error if there is a request that cannot be read.
func (c *NodeClaim) requestError() error {
	v := c.Annotations[record.AnnotationRequested]
	if v == "" || c.RequestedRotation() != "" {
		return nil
	}
	return fmt.Errorf("annotation %s is %q: write %q for the next window, %q for now, or remove it", record.AnnotationRequested, v, record.RequestWindow, record.RequestNow)
}
