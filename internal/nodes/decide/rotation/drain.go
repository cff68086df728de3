package rotation

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// continueDrain repeats the steps of beginDrain that are not done yet and then waits for Karpenter. It never rolls
// back, however long the drain takes (N-62).
func (r *Underway) continueDrain() Decision {
	if r.Old.RotationState() != record.StateDraining { // without a surge, the anchor has recorded the drain
		return r.beginDrain(Decision{})
	}
	if r.DrainBegan.IsSet && r.hasPassed(r.Old.countsAsGoneAt()) { // the drain is over although the NodeClaim still exists (N-64)
		return r.continueVerify()
	}
	d := Decision{Reason: Reason{Code: reason.AwaitingDrain}, Stage: r.drainStage()}
	d.Plan = slices.Concat(r.recordDrainOnce(r.facts()), r.deleteClaim(r.facts()))
	if r.Old.Deleting.IsZero() {
		return r.reportBlockedDeletion(d)
	}
	d.Reason.Message = fmt.Sprintf("Karpenter drains node %s since %s", r.node, times.FormatTime(r.Old.Deleting))
	bound := d.StuckAt
	if r.now.Before(bound) {
		d.Wake = times.EarlierOf(bound, r.Old.countsAsGoneAt())
		return d
	}
	d.Stuck = Reason{
		Code: reason.AwaitingDrain, Since: bound,
		Message: "no workload pod is left on the node; look for finalizers on the Node and the NodeClaim, and for volumes that do not detach",
	}
	if left := r.Pool.listPodsLeft(r.node); left != "" {
		d.Stuck.Message = "still on the node: " + left + "; look at their PodDisruptionBudgets and finalizers, or set terminationGracePeriod to bound a drain"
	}
	d.Reason.Message = fmt.Sprintf("%s and should have ended by %s: %s", d.Reason.Message, times.FormatTime(bound), d.Stuck)
	return d
}

// drainStage describes Karpenter's drain. Its times count from the deletion of the NodeClaim.
func (r *Underway) drainStage() Stage {
	c, st := r.Old, Stage{Phase: PhaseDrain}
	if c.Deleting.IsZero() {
		st.Since, _ = r.DrainBegan.Past(r.now)
		return st
	}
	if st.Since, st.StuckAt = c.Deleting, c.Deleting.Add(terms.LongestDrain(c.GracePeriod)); c.GracePeriod != nil {
		st.Until = c.Deleting.Add(*c.GracePeriod)
	}
	return st
}

// isShuttingDown reports whether the node is empty and the cloud shuts its instance down, which takes many minutes for some types. As in
// Karpenter, it is no longer a disruption (N-34).
func (c *NodeClaim) isShuttingDown() bool { return !c.Terminating.IsZero() }

// isEmptied reports whether the pods that need another node have left. A node that only waits for its Jobs is no disruption, either (N-503).
func (c *NodeClaim) isEmptied() bool { return c.isShuttingDown() || !c.OnlyJobsUntil().IsZero() }

// shutdownTime is how long a rotation waits for its old instance. If that goes quickly, the rotation ends with a clean pool.
const shutdownTime = 30 * time.Second

func (c *NodeClaim) countsAsGoneAt() time.Time {
	switch {
	case !c.OnlyJobsUntil().IsZero():
		return c.Deleting
	case c.isShuttingDown():
		return c.Terminating.Add(shutdownTime)
	}
	return time.Time{}
}

// beginDrain adds the steps that record the drain, delete the placeholder and then delete the NodeClaim, in this order (N-60).
func (r *Underway) beginDrain(d Decision) Decision {
	f := r.surgeFacts()
	recorded, before := f, r.Workloads
	if before == nil && r.policy.Verify != nil {
		before = r.ledger().Open(r.Pool.PodsOn(r.node))
	}
	f.LastPodsOf = r.lastPodsOf(r.Pool.OnNode(r.node).ToEvict(), before)
	if r.State == record.Pacing { // the NodePool has the rest since the pace began
		f.Unpaced, f.Timeout, recorded = ListSome(pods.Names(r.pace().Left()), MaxBlockersInMessage, ", "), r.Way.PaceTime, r.facts()
	}
	d.Plan = slices.Concat(d.Plan, r.recordDrainOnce(recorded), []Step{r.markDraining(f)}, r.deleteClaim(f))
	d.Reason, d.Stage = Reason{Code: reason.AwaitingDrain}, r.drainStage()
	return d
}

// surgeFacts describes the surge at the moment when it takes over.
func (r *Underway) surgeFacts() Facts {
	f := Facts{NodeClaim: r.Claim, Node: r.node, Mode: r.Mode}
	if host, _ := r.SurgeHost(); r.Way.Surges {
		// The API server sets the creation times, and its clock may be behind ours. If the placeholder seems
		// to be older than the attempt, its creation time counts as the start.
		start := r.start()
		if r.Placeholder != nil {
			start = times.EarlierOf(start, r.Placeholder.Created)
		}
		f.SurgeNode, f.SurgeWait, f.SurgePath = host.Name, max(0, r.now.Sub(r.start()).Truncate(time.Second)), r.Pool.surgePath(host, start)
	}
	return f
}

func (r *Underway) recordDrainOnce(f Facts) []Step {
	if r.DrainBegan.IsSet {
		return nil
	}
	return []Step{r.recordDraining(f)}
}

// deleteClaim returns the steps that free the room of the placeholder and begin the drain. It also reports the hooks that are ignored.
func (r *Underway) deleteClaim(f Facts) []Step {
	f.Mode, f.Hooks = r.Mode, r.Pool.Nodes[r.node].listHooks()
	return append(r.deletePlaceholder(), stepIf(Step{Act: ActDeleteNodeClaim, On: r.Old.Object, Facts: f}, r.Old.Deleting.IsZero())...)
}

// reportBlockedDeletion adds to d why the drain has not begun, if it should have ended by now. A finalizer on the
// placeholder or an admission webhook can cause this.
func (r *Underway) reportBlockedDeletion(d Decision) Decision {
	at, err := r.DrainBegan.Past(r.now)
	bound := at.Add(terms.LongestDrain(r.Old.GracePeriod))
	if err != nil || at.IsZero() || r.now.Before(bound) {
		return d
	}
	d.Stuck = Reason{Code: reason.AwaitingDrain, Since: bound, Message: "its deletion is not let through; look for webhooks and admission policies on NodeClaims"}
	switch {
	case r.Placeholder != nil:
		d.Stuck.Message = fmt.Sprintf("its placeholder %s does not go; look for finalizers on the pod", r.Placeholder.Name)
	case r.Pool.LastWriteError != "":
		d.Stuck.Message += ": " + r.Pool.LastWriteError
	}
	d.Reason.Message = fmt.Sprintf("NodeClaim %s was to be drained from %s on: %s", r.Claim, times.FormatTime(at), d.Stuck)
	return d
}

// listPodsLeft returns the names of the first ten pods that have to leave, and how many more there are.
func (s *Snapshot) listPodsLeft(node string) string {
	return ListSome(slices.Sorted(slices.Values(pods.Names(s.OnNode(node).ToEvict()))), 10, ", ")
}
