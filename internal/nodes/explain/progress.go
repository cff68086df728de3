package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// Progress tells people how far a Rotation has come. The comments of the fields that are
// in the JSON output are also the descriptions in its published schema.
type Progress struct {
	NodeClaim string         `json:"nodeClaim"`
	Node      string         `json:"node,omitempty"`
	Surge     string         `json:"-"` // the NodeClaim that takes over; empty until it is known
	Phase     rotation.Phase `json:"phase"`
	Mode      string         `json:"mode"` // surge or forceful-fallback

	// When the phase began. Empty in the phase finish.
	Since time.Time `json:"since,omitzero"`
	// When the phase ends at the latest: readyTimeout ends a surge, and the terminationGracePeriod of
	// the NodeClaim ends a drain. Empty if nothing limits the phase.
	Until   time.Time `json:"until,omitzero"`
	StuckAt time.Time `json:"stuckAt,omitzero"` // when the drain counts as stuck

	WaitsFor string         `json:"waitsFor"`
	Pods     []string       `json:"pods"` // pods that still have to leave the draining node
	Blockers []pods.Blocker `json:"holds"`
}

// Evidence is extra data for explanations. Decide does not use it. If it is empty, a Progress shows
// fewer Blockers.
type Evidence struct {
	Conditions map[string][]Condition // conditions that are not True, by the name of the NodeClaim
}

// Condition is a condition of a NodeClaim that is not True.
type Condition struct{ Type, Status, Reason, Message string }

func (c Condition) String() string {
	text := "not " + c.Type
	if c.Status == "Unknown" {
		text = c.Type + " is not known yet"
	}
	if c.Reason != "" && c.Reason != c.Type {
		text += ", " + c.Reason
	}
	if c.Message != "" && c.Message != c.Reason {
		text += ": " + c.Message
	}
	return text
}

// describeRotation describes the rotation. The decision must be the one for this rotation and this time.
func describeRotation(r *rotation.Underway, d rotation.Decision, e Evidence, now time.Time) *Progress {
	out := &Progress{NodeClaim: r.Claim, Phase: rotation.PhaseFinish, Mode: r.Mode, Surge: r.SurgeClaim, WaitsFor: d.Reason.Message, Pods: []string{}, Blockers: []pods.Blocker{}}
	c, p := r.Old, r.Pool.Governance.Policy
	if d.Reason.Code == reason.Verifying {
		out.Phase, out.Until = rotation.PhaseVerify, d.Reason.Until
		out.Since, _ = r.DrainEnded.Past(now)
		return out
	}
	if c == nil || p == nil {
		if out.WaitsFor == "" {
			out.WaitsFor = "the NodeClaim is gone; tasuki removes what the rotation has left"
		}
		return out
	}
	out.Node = c.NodeName
	switch d.Reason.Code {
	case reason.AwaitingHooks:
		out.Phase, out.Since, out.Until = rotation.PhaseHooks, d.Reason.Since, d.Reason.Until
	case reason.AwaitingImages:
		out.describeSurge(r, e, now)
		out.Until = d.Reason.Until
	case reason.Pacing:
		out.Phase, out.Until = rotation.PhaseDrain, d.Reason.Until
		out.Since, _ = r.PaceBegan.Past(now)
		for _, pod := range r.Pool.PodsToEvict(c.NodeName) {
			out.Pods = append(out.Pods, pods.KeyOf(pod).String())
		}
	case reason.AwaitingDrain:
		out.describeDrain(r, e, now)
	case "", reason.Finishing:
		out.WaitsFor = "the attempt has ended; tasuki removes what it has left"
	default:
		out.describeSurge(r, e, now)
	}
	return out
}

// activeRotations returns the rotation of a NodeClaim, the reason why it has not ended yet, and all other rotations under way. If the NodeClaim
// has no rotation, the first rotation of the pool is returned instead.
func activeRotations(s *rotation.Snapshot, claim string, e Evidence, now time.Time) (first *Progress, why rotation.Reason, others []Progress) {
	others = []Progress{}
	for _, r := range s.Underway(s.Rotations(), now) {
		d := r.Decide()
		active := describeRotation(r, d, e, now)
		if first == nil || active.NodeClaim == claim {
			if first != nil {
				others = append(others, *first)
			}
			first, why = active, active.reason(d)
			continue
		}
		others = append(others, *active)
	}
	return first, why, others
}

// DescribeRotations describes the rotations under way.
func DescribeRotations(s *rotation.Snapshot, e Evidence, now time.Time) []Progress {
	first, _, others := activeRotations(s, "", e, now)
	if first == nil {
		return nil
	}
	return append([]Progress{*first}, others...)
}

func (r *Progress) describeSurge(of *rotation.Underway, e Evidence, now time.Time) {
	s, c := of.Pool, of.Old
	r.Phase, r.Since = rotation.PhaseSurge, cmp.Or(c.StartedAt(now), now)
	r.Until = r.Since.Add(s.Governance.Policy.ReadyTimeout)
	if r.WaitsFor == "" {
		_, r.WaitsFor = of.SurgeHost()
	}
	pod := of.Placeholder
	if pod == nil {
		return
	}
	if w := pod.Waiting; pod.NodeName == "" && w.Applies() {
		r.Blockers = append(r.Blockers, pods.Blocker{Kind: "Pod", Name: pod.Name, Why: string(w.Code) + ": " + w.Message})
	}
	if host := s.ClaimOnNode(pod.NodeName); host != nil {
		r.Blockers = append(r.Blockers, e.startupBlockers(host)...)
		return
	}
	launched, late := false, of.LateLaunches()
	for i := range s.NodeClaims {
		if o := &s.NodeClaims[i]; o.Name != c.Name && o.CreatedDuring(r.Since) && o.Deleting.IsZero() || slices.Contains(late, o) {
			launched = true
			r.Blockers = append(r.Blockers, e.startupBlockers(o)...)
		}
	}
	if !launched && pod.NodeName == "" {
		why := "Karpenter has created no NodeClaim since " + times.FormatTime(r.Since)
		if pod.Launch != "" {
			why += ": " + pod.Launch
		}
		r.Blockers = append(r.Blockers, pods.Blocker{Kind: string(rotation.KindNodePool), Name: s.NodePool.Name, Why: why})
	}
}

// startupBlockers returns at most one Blocker, with every condition that a new NodeClaim does not meet yet.
func (e Evidence) startupBlockers(c *rotation.NodeClaim) []pods.Blocker {
	var missing []string
	for _, cond := range e.Conditions[c.Name] {
		if cond.Type == "Launched" || cond.Type == "Registered" || cond.Type == "Initialized" {
			missing = append(missing, cond.String())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []pods.Blocker{{Kind: string(rotation.KindNodeClaim), Name: c.Name, Why: strings.Join(missing, "; ")}}
}

func (r *Progress) describeDrain(of *rotation.Underway, e Evidence, now time.Time) {
	s, c := of.Pool, of.Old
	r.Phase, r.Since = rotation.PhaseDrain, c.Deleting
	if c.Deleting.IsZero() {
		r.Since, _ = of.DrainBegan.Past(now)
		if r.WaitsFor == "" {
			r.WaitsFor = "the deletion of the NodeClaim is what the controller writes next"
		}
		return
	}
	r.StuckAt = c.Deleting.Add(terms.LongestDrain(c.GracePeriod))
	if c.GracePeriod != nil {
		r.Until = c.Deleting.Add(*c.GracePeriod)
	}
	left := s.PodsToEvict(c.NodeName)
	for _, pod := range left {
		r.Pods = append(r.Pods, pod.Namespace+"/"+pod.Name)
	}
	r.Blockers = append(r.Blockers, pods.EvictionBlockers(left, s.BudgetsOn(c.NodeName), now)...)
	if s.BudgetsUnread {
		r.Blockers = append(r.Blockers, pods.Blocker{Kind: "PodDisruptionBudget", Name: "*", Why: "you may not read PodDisruptionBudgets, so tasuki cannot say whether they are in the way"})
	}
	if len(left) > 0 {
		return
	}
	for _, cond := range e.Conditions[c.Name] {
		if cond.Type == "Drained" || cond.Type == "VolumesDetached" || cond.Type == "InstanceTerminating" {
			r.Blockers = append(r.Blockers, pods.Blocker{Kind: string(rotation.KindNodeClaim), Name: c.Name, Why: cond.String()})
		}
	}
}

// reason returns why the rotation has not ended yet.
func (r *Progress) reason(d rotation.Decision) rotation.Reason {
	out := rotation.Reason{Code: d.Reason.Code, Message: r.WaitsFor, Until: r.Until}
	switch {
	case !d.Reason.Applies():
		out.Code = reason.Finishing
	case d.Reason.Code == reason.Frozen, d.Reason.Code == reason.DisruptionBudget:
		out.Message = fmt.Sprintf("%s; the surge is held, and given up at %s", d.Reason.Message, times.FormatTime(r.Until))
	}
	if r.Phase == rotation.PhaseVerify && !r.Until.IsZero() {
		out.Message += "; if they do not recover by then, tasuki freezes the pool"
	}
	if len(r.Blockers) > 0 {
		out.Message += "; " + rotation.JoinBlockers(r.Blockers)
	}
	return out
}
