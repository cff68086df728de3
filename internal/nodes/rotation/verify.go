package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// continueVerify ends the rotation of a NodeClaim that was drained, when its workloads have recovered (N-64). If they do not, it freezes the
// pool (N-151).
func (r *Underway) continueVerify() Decision {
	f := Facts{NodeClaim: r.Claim, Outcome: Success, Mode: r.Mode, SurgePath: r.surgePath}
	drained, unreadable := r.DrainEnded.Past(r.now)
	if missing := r.whyNotRecovered(cmp.Or(drained, r.now)); missing != "" && unreadable == nil {
		d := Decision{Reason: Reason{Code: reason.Verifying, Message: missing}}
		switch {
		case r.othersMoveWorkloads(): // the time to recover begins when they are gone, too
			d.Plan = stepIf(r.forgetDrained(f), !drained.IsZero())
		case drained.IsZero():
			d.Plan = []Step{r.recordDrained(f)}
		case r.policy.Verify != nil: // else it waits only for Karpenter, which has launchTime
			d.Reason.Until = drained.Add(*r.policy.Verify).Add(r.settlingTime())
		}
		if d.Wake = times.EarlierOf(r.now.Add(drainRetryDelay), d.Reason.Until); !r.hasPassed(d.Reason.Until) {
			return d
		}
		f.Outcome, f.Reason = NotRecovered, missing
	}
	for _, step := range r.unprotectNodes() {
		if step.Act == ActUnprotectNode && r.Pool.Nodes[step.On.Name].Claim != r.Claim { // not the old Node
			f.SurgeNode = step.On.Name
		}
	}
	// Durations that cannot be read are left out. They do not change the outcome.
	began, _ := r.podsLeftFrom().Past(r.now)
	if f.SurgeWait = max(0, r.surgeWait); !began.IsZero() {
		f.Drain = max(0, cmp.Or(drained, r.now).Sub(began))
	}
	return Decision{Plan: append(r.cleanupSteps(), r.recordOutcome(f, r.Mode == record.ModeSurge && !began.IsZero()))}
}

// workloadsToVerify returns the workloads on the old node. It omits those without a ready replica, because they were broken before the drain.
func (r *Underway) workloadsToVerify() []pods.Workload {
	if r.policy.Verify == nil {
		return nil
	}
	var found []pods.Workload
	for _, pod := range r.Pool.podsThatLeave(r.node) {
		if of, owned := pods.WorkloadOf(pod); owned && !pods.CanEnd(pod) && !slices.ContainsFunc(found, of.Is) {
			if w, _ := r.Pool.workloadNow(of); w.Ready > 0 {
				found = append(found, w)
			}
		}
	}
	return found
}

// othersMoveWorkloads reports whether another node of the group that is being drained shares a workload with the old node.
func (r *Underway) othersMoveWorkloads() bool {
	return slices.ContainsFunc(r.others, func(o *Rotation) bool {
		return o.node != "" && !o.Old.isShuttingDown() && slices.ContainsFunc(o.workloads, func(w pods.Workload) bool { return slices.ContainsFunc(r.workloads, w.Is) })
	})
}

// launchTime is how long Karpenter may take to create a NodeClaim for evicted pods. It waits for three minutes after it found no
// capacity.
const launchTime = 4 * time.Minute

// successorTime is how long an operator may take to create a pod again. If it creates none, it has scaled the workload down.
const successorTime = 2 * time.Minute

// whyNotRecovered says what is still missing after a drain that ended at the given time, or returns "" (N-150, N-152).
func (r *Underway) whyNotRecovered(drained time.Time) string {
	var missing []string
	began := r.podsLeftFrom().At
	if r.Mode == record.ModeSurgeless {
		missing = r.whyNotReplaced(drained)
	}
	for _, before := range r.workloads {
		if r.policy.Verify == nil { // it was switched off since the drain began
			break
		}
		if _, paced := r.pacedByOthers(before); paced { // they never let it come to rest, and stop if a successor is late (N-282)
			continue
		}
		w, _ := r.Pool.workloadNow(before)
		// A workload that gets smaller with each drain and has created no pod since is not being scaled down: its new pods are refused, or
		// its operator is down.
		shrinks := slices.ContainsFunc(r.Pool.NodePool.lastWorkloads(), func(last pods.Workload) bool { return last.Is(before) && last.Ready > before.Ready }) &&
			(w.Youngest.Before(began) || began.IsZero())
		if w.Counted && r.policy.Verify != nil && (shrinks || !r.hasPassed(drained.Add(min(successorTime, *r.policy.Verify)))) {
			w.Replicas = max(w.Replicas, before.Ready)
		}
		if w.Ready-w.Settling < w.NeedsDespite(before.Ready, func(pod pods.DownPod) bool { return pod.Created.Before(began) }) {
			missing = append(missing, describeMissing(w, before))
		}
	}
	return ListSome(missing, MaxBlockersInMessage, "; ")
}

// settlingTime returns the longest minReadySeconds of the workloads. They get this much more time.
func (r *Underway) settlingTime() (longest time.Duration) {
	for _, before := range r.workloads {
		w, _ := r.Pool.workloadNow(before)
		longest = max(longest, w.MinReady)
	}
	return longest
}

func describeMissing(w, before pods.Workload) string {
	text, details := fmt.Sprintf("ready replicas of %s: %d now, %d before the drain", w, w.Ready, before.Ready), w.NotReady
	if w.Settling > 0 {
		details = append([]string{fmt.Sprintf("%d of them not yet for minReadySeconds %s", w.Settling, w.MinReady)}, details...)
	}
	if len(details) > 0 {
		text += " (" + strings.Join(details, "; ") + ")"
	}
	return text
}

// workloadsToRemember returns the workloads of this rotation, and of those of its group that have ended since its drain began.
func (r *Underway) workloadsToRemember() []pods.Workload {
	if r.followsOthers() {
		return append(slices.DeleteFunc(r.Pool.NodePool.lastWorkloads(), func(w pods.Workload) bool { return slices.ContainsFunc(r.workloads, w.Is) }), r.workloads...)
	}
	return r.workloads
}

// followsOthers reports whether another rotation of the group has ended since the drain began. Paced drains form no group that ends.
func (r *Underway) followsOthers() bool {
	return r.PaceBegan.Value == "" && r.Pool.NodePool.LastRotation().At.After(r.DrainBegan.At)
}

// WhyLastWorkloadsAreDown says which workload of the last drain has lost replicas again, or returns "" (N-153). A pod says nothing about
// the replacement if it is older than the drain, or runs on a node of another pool or on one that is still to be replaced.
func (s *Snapshot) WhyLastWorkloadsAreDown(now time.Time) string {
	isBystander := func(pod pods.DownPod) bool {
		if pod.Node == "" || pod.Created.Before(s.NodePool.lastDrain()) {
			return pod.Created.Before(s.NodePool.lastDrain())
		}
		c := s.ClaimOnNode(pod.Node)
		if c == nil {
			return true
		}
		due, rotates := s.Governance.Policy.DueAfter(c.Life())
		return rotates && now.After(due)
	}
	if p := s.Governance.Policy; p == nil || p.Verify == nil {
		return ""
	}
	for _, before := range s.NodePool.lastWorkloads() {
		if w, _ := s.workloadNow(before); w.Ready < w.NeedsDespite(before.Ready, isBystander) {
			return fmt.Sprintf("a workload of the last replaced node is down again: %s; repair it, or go on with kubectl annotate nodepool %s %s-",
				describeMissing(w, before), s.NodePool.Name, record.AnnotationLastWorkloads)
		}
	}
	return ""
}

// whyNotReplaced says why a node that was drained without a surge has no Ready replacement yet (N-141). If Karpenter creates none in
// time, the pods have found room on other nodes.
func (r *Underway) whyNotReplaced(drained time.Time) []string {
	began, _ := r.DrainBegan.Past(r.now)
	created := r.claimsCreatedDuring(began)
	switch {
	case slices.ContainsFunc(created, func(c *NodeClaim) bool { return c.Ready }):
		return nil
	case len(created) > 0 && r.policy.Verify != nil:
		return []string{fmt.Sprintf("NodeClaim %s, which was created since, is not Ready", created[0].Name)}
	case len(created) == 0 && r.now.Before(drained.Add(launchTime)) && (r.policy.Verify == nil || r.now.Before(drained.Add(*r.policy.Verify))):
		return []string{"Karpenter has created no NodeClaim since"}
	}
	return nil
}
