package rotation

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// Underway is a rotation together with all that a decision about it depends on.
type Underway struct {
	*Rotation
	Pool   *Snapshot
	policy *Policy     // nil if none governs the pool
	others []*Rotation // the rest of its group
	now    time.Time
}

// Underway prepares the decisions about the rotations of the pool.
func (s *Snapshot) Underway(group []*Rotation, now time.Time) (all []*Underway) {
	for i, r := range group {
		all = append(all, &Underway{r, s, s.Governance.Policy, s.WithoutStuck(slices.Concat(group[:i], group[i+1:]), now), now})
		all[i].addLaunch()
	}
	return all
}

// Decide returns the next steps of the rotation. They can be repeated safely, so a new leader simply continues (N-90).
func (r *Underway) Decide() (d Decision) {
	switch {
	case r.policy == nil:
		d = r.leaveUngoverned()
	case r.Phase == PhaseDrain:
		d = r.continueDrain()
	case r.Phase == PhaseVerify:
		d = r.continueVerify()
	case r.Phase == PhaseRollback:
		d = r.continueRollback()
	case r.Phase == PhaseFinish:
		d = r.continueFinish()
	case r.state == "" && r.Pool.whyNotStart(r.policy, r.Old, r.now).Applies(): // the attempt has not begun, or was taken back (N-78)
		d = r.endRotation(Facts{})
	default: // surge, restart, hooks and pace
		d = r.continueAttempt()
	}
	d.Active = r.Claim
	return d
}

// newRotation returns a rotation of c that has no anchor yet.
func (s *Snapshot) newRotation(p *Policy, c *NodeClaim, group []*Rotation, now time.Time) *Underway {
	r := &Rotation{Claim: c.Name, Old: c, node: c.NodeName, Phase: PhaseSurge, Mode: record.ModeSurge, slot: 1, announced: s.Nodes[c.NodeName].leavingAt()}
	for slices.Contains(record.UsedSlots(s.NodePool.Annotations, true), r.slot) {
		r.slot++
	}
	if p.Surgeless {
		r.Mode = record.ModeSurgeless
	} else if p.MustSkipSurge(c, now) {
		r.Mode = record.ModeFallback
	}
	return &Underway{r, s, p, group, now}
}

// begin anchors the pool on the candidate and begins the first attempt, if the limits of the NodePool leave room for the surge (N-35).
func (r *Underway) begin(f Facts) Decision {
	if lack, short := r.Pool.HeadroomFinding(r.policy, r.Old, r.others...); short && r.Mode == record.ModeSurge {
		lack.Varies = true
		return Decision{Reason: Reason{Code: reason.InsufficientHeadroom, Message: lack.String()}, Warnings: []Reason{lack}}
	}
	st, v, why := r.judgeAttempt()
	if v >= takeBack && st.warning != nil {
		return Decision{Reason: why, Warnings: []Reason{st.warning(why.Message)}}
	}
	if v >= takeBack {
		return Decision{Reason: why}
	}
	r.drainRecorded = v == goOn
	d := r.continueAttempt()
	d.Active, d.Plan = r.Claim, append([]Step{r.claimAnchor(f, r.drainRecorded)}, d.Plan...)
	return d
}

func (r *Rotation) facts() Facts { return Facts{NodeClaim: r.Claim, Node: r.node} }
