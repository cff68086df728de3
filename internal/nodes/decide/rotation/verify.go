package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// continueVerify ends the rotation of a NodeClaim that was drained, when its workloads have recovered (N-64). If they do not, it freezes the
// pool (N-151).
func (r *Underway) continueVerify() Decision {
	f := Facts{NodeClaim: r.Claim, Outcome: Success, Mode: r.Mode, SurgePath: r.SurgePath}
	drained, unreadable := r.DrainEnded.Past(r.now)
	var survivors []Step
	var lost workload.Counts
	l := r.ledgerAfterDrain(cmp.Or(drained, r.now))
	if missing := JoinBlockers(append(r.whyNotReplaced(l.LastStep), l.Missing()...)); missing != "" && unreadable == nil {
		d := Decision{Reason: Reason{Code: reason.Verifying, Message: missing}}
		switch {
		case r.othersMoveWorkloads(): // the time to recover begins when they are gone, too
			d.Plan = stepIf(r.forgetDrained(f), !drained.IsZero())
		case drained.IsZero():
			d.Plan = []Step{r.recordDrained(f)}
		default: // without verify it waits only for Karpenter, which has launchTime
			d.Reason.Until = l.RecoveredBy()
		}
		d.Stage = Stage{Phase: PhaseVerify, Since: drained, Until: d.Reason.Until}
		if d.Wake = times.EarlierOf(r.now.Add(drainRetryDelay), d.Reason.Until); !r.hasPassed(d.Reason.Until) {
			return d
		}
		f.Outcome, f.Reason = NotRecovered, missing
		lost = l.MissingCounts()
		survivors, r = r.recordAftermath(r.survivors(true))
	}
	for _, step := range r.unprotectNodes() {
		if step.Act == ActUnprotectNode && r.Pool.Nodes[step.On.Name].Claim != r.Claim { // not the old Node
			f.SurgeNode = step.On.Name
		}
	}
	// Durations that cannot be read are left out. They do not change the outcome.
	began, _ := r.PodsLeftFrom().Past(r.now)
	if f.SurgeWait = max(0, r.SurgeWait); !began.IsZero() {
		f.Drain = max(0, cmp.Or(drained, r.now).Sub(began))
	}
	return Decision{Plan: append(slices.Concat(survivors, r.cleanupSteps()), r.recordOutcome(f, lost, r.Way.Surges && !began.IsZero()))}
}

// othersMoveWorkloads reports whether another node of the group that is being drained shares a workload with the old node.
func (r *Underway) othersMoveWorkloads() bool {
	return slices.ContainsFunc(r.others, func(o *Rotation) bool {
		return o.node != "" && !o.Old.isEmptied() && slices.ContainsFunc(o.Workloads, r.moves)
	})
}

// launchTime is how long Karpenter may take to create a NodeClaim for evicted pods. It waits for three minutes after it found no
// capacity.
const launchTime = 4 * time.Minute

// earlierWorkloads returns those that the pool still remembers after this rotation: of the rotations of its group that have ended since its drain
// began, those that an earlier attempt has left short, or those whose successors still fail.
func (r *Underway) earlierWorkloads() workload.Counts {
	switch {
	case r.followsOthers():
		return r.Pool.NodePool.lastWorkloads()
	case len(r.Pool.Governance.Tied) > 0: // a tie ends all rotations of a group
		return r.Pool.lastWorkloadsThatCount(r.now)
	case r.Pool.hasHalfEmptyNode(), r.Pool.keepsOldReplicas():
		return r.Pool.lastLedger(r.Pool.Reader(false), r.now).Owed()
	}
	return r.Pool.stillFailing(r.now)
}

func (s *Snapshot) keepsOldReplicas() bool {
	return slices.ContainsFunc(s.NodeClaims, func(c NodeClaim) bool { return s.storedPurpose(s.Nodes[c.NodeName]) == ForReplicas })
}

// followsOthers reports whether another rotation of the group has ended since the drain began. Paced drains form no group that ends.
func (r *Underway) followsOthers() bool {
	return !r.PaceBegan.IsSet && r.Pool.NodePool.LastRotation().At.After(r.DrainBegan.At)
}

// whyNotReplaced says why a node that was drained without a surge has no Ready replacement yet (N-141). If Karpenter creates none in
// time, the pods have found room on other nodes.
func (r *Underway) whyNotReplaced(drained time.Time) []string {
	began, _ := r.DrainBegan.Past(r.now)
	created := r.claimsCreatedDuring(began)
	switch {
	case !r.Way.awaitsNewNode, slices.ContainsFunc(created, func(c *NodeClaim) bool { return c.Ready }):
		return nil
	case len(created) > 0 && r.policy.Verify != nil:
		return []string{fmt.Sprintf("NodeClaim %s, which was created since, is not Ready", created[0].Name)}
	case len(created) == 0 && r.now.Before(drained.Add(launchTime)) && (r.policy.Verify == nil || r.now.Before(drained.Add(*r.policy.Verify))):
		return []string{"Karpenter has created no NodeClaim since"}
	}
	return nil
}
