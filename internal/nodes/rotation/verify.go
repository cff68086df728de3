package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// continueVerify ends the rotation of a NodeClaim that was drained, when its workloads have recovered (N-64). If they do not, it freezes the
// pool (N-151).
func (r *Underway) continueVerify() Decision {
	f := Facts{NodeClaim: r.Claim, Outcome: Success, Mode: r.Mode, SurgePath: r.surgePath}
	drained, unreadable := r.DrainEnded.Past(r.now)
	if missing := r.whyNotRecovered(cmp.Or(drained, r.now)); missing != "" && unreadable == nil {
		d := Decision{Reason: Reason{Code: ReasonVerifying, Message: missing}}
		switch {
		case r.othersMoveWorkloads(): // the time to recover begins when they are gone, too
			d.Plan = stepIf(r.forgetDrained(f), !drained.IsZero())
		case drained.IsZero():
			d.Plan = []Step{r.recordDrained(f)}
		case r.policy.Verify != nil: // else it waits only for Karpenter, which has launchTime
			d.Reason.Until = drained.Add(*r.policy.Verify)
		}
		if d.Wake = EarlierOf(r.now.Add(drainRetryDelay), d.Reason.Until); !r.hasPassed(d.Reason.Until) {
			return d
		}
		f.Outcome, f.Reason = NotRecovered, missing
	}
	for _, step := range r.unprotectNodes() {
		if r.Pool.Nodes[step.On.Name].Claim != r.Claim { // not the old Node
			f.SurgeNode = step.On.Name
		}
	}
	// Durations that cannot be read are left out. They do not change the outcome.
	began, _ := r.DrainBegan.Past(r.now)
	if f.SurgeWait = max(0, r.surgeWait); !began.IsZero() {
		f.Drain = max(0, cmp.Or(drained, r.now).Sub(began))
	}
	return Decision{Plan: append(r.cleanupSteps(), r.recordOutcome(f, r.Mode == ModeSurge && !began.IsZero()))}
}

// workloadsToVerify returns the workloads on the old node. It omits those without a ready replica, because they were broken before the drain.
func (r *Underway) workloadsToVerify() []pods.Workload {
	var onNode []pods.Workload
	for _, pod := range r.Pool.PodsToEvict(r.node) {
		w, _ := pods.WorkloadOf(pod)
		onNode = append(onNode, w)
	}
	return slices.DeleteFunc(slices.Clone(r.Pool.Workloads), func(w pods.Workload) bool {
		return r.policy.Verify == nil || w.Ready == 0 || len(r.others) > 0 && !slices.ContainsFunc(onNode, w.Is)
	})
}

// othersMoveWorkloads reports whether another node of the group that is being drained shares a workload with the old node.
func (r *Underway) othersMoveWorkloads() bool {
	return slices.ContainsFunc(r.others, func(o *Rotation) bool {
		return o.node != "" && slices.ContainsFunc(o.workloads, func(w pods.Workload) bool { return slices.ContainsFunc(r.workloads, w.Is) })
	})
}

// launchTime is how long Karpenter may take to create a NodeClaim for evicted pods. It waits for three minutes after it found no
// capacity.
const launchTime = 4 * time.Minute

// whyNotRecovered says what is still missing after a drain that ended at the given time, or returns "". A workload recovers when as
// many replicas are ready as before, or as many as it wants by now (N-150). A rolling update excuses some of them, but never the last one.
func (r *Underway) whyNotRecovered(drained time.Time) string {
	var missing []string
	if r.Mode == ModeSurgeless {
		missing = append(missing, r.whyNotReplaced(drained)...)
	}
	for _, before := range r.workloads {
		for _, w := range r.Pool.Workloads {
			if !w.Is(before) || w.Ready >= min(before.Ready, w.Replicas, max(1, w.Replicas-w.Excused)) {
				continue
			}
			text := fmt.Sprintf("ready replicas of %s: %d now, %d before the drain", w, w.Ready, before.Ready)
			if len(w.NotReady) > 0 {
				text += " (" + strings.Join(w.NotReady, "; ") + ")"
			}
			missing = append(missing, text)
		}
	}
	return listSome(missing, maxBlockersInMessage, "; ")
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
