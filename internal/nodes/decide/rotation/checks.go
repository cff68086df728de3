package rotation

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// checksBeforeStart decide whether a rotation may start now. They run in this order, and users see the first
// reason that applies (N-30). The last two checks of N-30, noCandidate and insufficientHeadroom, need the
// candidate and are in decide.go.
var checksBeforeStart = []func(*Snapshot, *Policy, *NodeClaim, time.Time) Reason{
	policyIsInvalid,           // the policy has a field that cannot be used (N-113)
	poolHasFixedSize,          // Karpenter would not add a node for the placeholder (N-31)
	policyCannotWork,          // a fatal finding, such as no windows (N-32)
	rightIsMissing,            // that the installation has promised (N-98)
	windowIsClosed,            // and nobody has asked for a rotation now (N-10, N-103)
	poolIsFrozen,              // by an operator (N-100)
	budgetAllowsNoDisruption,  // of the NodePool, for example during a sale (N-38)
	lastSuccessWasTooRecent,   // the pool rests for cooldownAfter (N-33)
	lastFailureWasTooRecent,   // the pool rests for failurePause (N-33)
	anotherNodeIsBeingRemoved, // by anybody, such as Karpenter's consolidation (N-34)
	tooManyDrainsAreStuck,     // of tasuki itself (N-216)
	otherPoolsAreRotating,     // as many as the controller or the policy allows (N-39)
	otherControllerRuns,       // and would act on the same nodes (N-99)
}

// whyNotStart returns the first reason why a rotation may not start now. The candidate may be nil.
func (s *Snapshot) whyNotStart(p *Policy, candidate *NodeClaim, now time.Time) Reason {
	for r := range s.AllReasonsNotToStart(p, candidate, now) {
		return r
	}
	return Reason{}
}

// AllReasonsNotToStart returns every reason why a rotation may not start now, as tasuki explain shows them.
func (s *Snapshot) AllReasonsNotToStart(p *Policy, candidate *NodeClaim, now time.Time) iter.Seq[Reason] {
	return func(yield func(Reason) bool) {
		for _, check := range checksBeforeStart {
			if r := check(s, p, candidate, now); r.Applies() && !yield(r) {
				return
			}
		}
	}
}

func policyIsInvalid(_ *Snapshot, p *Policy, _ *NodeClaim, _ time.Time) Reason {
	if p.Invalid == "" {
		return Reason{}
	}
	return Reason{Code: reason.PolicyInvalid, Message: p.Invalid}
}

func poolHasFixedSize(s *Snapshot, p *Policy, _ *NodeClaim, _ time.Time) Reason {
	if !s.NodePool.Static || !p.Way().Surges { // N-142
		return Reason{}
	}
	return Reason{Code: reason.Static, Message: StaticPool.Message}
}

func policyCannotWork(s *Snapshot, p *Policy, _ *NodeClaim, _ time.Time) Reason {
	fatal := p.FatalFindings(s.NodePool)
	if len(fatal) == 0 {
		return Reason{}
	}
	return Reason{Code: reason.Infeasible, Message: string(fatal[0].Code) + ": " + fatal[0].Message}
}

func windowIsClosed(_ *Snapshot, p *Policy, candidate *NodeClaim, now time.Time) Reason {
	r := Reason{Code: reason.OutOfWindow}
	o, open := p.Windows.At(now)
	switch {
	case candidate != nil && candidate.RequestedRotation() == record.RequestNow:
		return Reason{}
	case open && (candidate == nil || !p.IsTooLate(candidate, now)):
		return Reason{}
	case open: // N-66
		r.Message = fmt.Sprintf("the window closes at %s, before a rotation is expected to end", times.FormatTime(o.End))
		if next, ok := p.Windows.Next(now); ok {
			r.Until = next.Start
		}
		return r
	}
	if next, ok := p.Windows.Next(now); ok {
		r.Until, r.Message = next.Start, "the next window opens at "+times.FormatTime(next.Start)
	}
	if dates := p.ExcludedBetween(now, now.Add(1)); dates != "" {
		r.Message = fmt.Sprintf("the policy excludes %s; %s", dates, r.Message)
	}
	return r
}

// poolIsFrozen also returns a reason if the annotation cannot be read: a typing error must not end a freeze
// (N-100).
func poolIsFrozen(s *Snapshot, _ *Policy, _ *NodeClaim, now time.Time) Reason {
	if why := s.NodePool.NotRecovered(); why != "" {
		what := "after a node was replaced, its workloads did not recover"
		if s.NodePool.LastFailure().At.After(s.NodePool.LastRotation().At) {
			what = "workloads did not start on a new node"
		}
		return Reason{Code: reason.Frozen, Message: fmt.Sprintf("%s: %s; repair them, then run tasuki unfreeze %s", what, why, s.NodePool.Name)}
	}
	freeze := s.NodePool.Freeze()
	if freeze.Err != nil {
		return Reason{Code: reason.Frozen, Message: freeze.Err.Error()}
	}
	if !now.Before(freeze.At) {
		return Reason{}
	}
	return Reason{Code: reason.Frozen, Message: "frozen until " + times.FormatTime(freeze.At), Until: freeze.At}
}

func budgetAllowsNoDisruption(s *Snapshot, _ *Policy, _ *NodeClaim, now time.Time) Reason {
	for _, budget := range s.NodePool.NoDisruption {
		if end, closed := budget.End(now); closed {
			return Reason{Code: reason.DisruptionBudget, Message: "spec.disruption.budgets of the NodePool allows no disruption: " + budget.Text, Until: end}
		}
	}
	return Reason{}
}

func lastSuccessWasTooRecent(s *Snapshot, p *Policy, _ *NodeClaim, now time.Time) Reason {
	return pauseAfter(reason.Cooldown, s.NodePool.LastRotation(), p.CooldownAfter, now)
}

func lastFailureWasTooRecent(s *Snapshot, p *Policy, _ *NodeClaim, now time.Time) Reason {
	r := pauseAfter(reason.FailurePause, s.NodePool.LastFailure(), p.FailurePause, now)
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; r.Applies() && c.LastError() != "" && c.FailedAt().Value == s.NodePool.LastFailure().Value {
			r.Message += fmt.Sprintf("; NodeClaim %s failed because %s", c.Name, c.LastError())
		}
	}
	return r
}

// pauseAfter returns a reason while less than pause has passed since the time in the annotation.
func pauseAfter(code Code, annotation record.Stamp, pause time.Duration, now time.Time) Reason {
	last, err := annotation.Past(now)
	if err != nil {
		return Reason{Code: code, Message: err.Error(), Until: record.ReadableFrom(err), Severity: Warn}
	}
	end := last.Add(pause)
	if last.IsZero() || !now.Before(end) {
		return Reason{}
	}
	return Reason{Code: code, Message: fmt.Sprintf("%s after %s, until %s", pause, times.FormatTime(last), times.FormatTime(end)), Until: end}
}

func anotherNodeIsBeingRemoved(s *Snapshot, p *Policy, _ *NodeClaim, now time.Time) Reason {
	var own []string
	if p.Way().Overlaps { // these count towards maxUnavailable instead (N-285)
		own = record.ActiveClaims(s.NodePool.Annotations)
	}
	if r := s.otherDisruption(own, 0, now); r.Applies() || p.Way().Surges {
		return r
	}
	for i := range s.NodeClaims { // a broken image must not empty the pool (N-141)
		if c := &s.NodeClaims[i]; !c.Ready && !s.IsStuck(c, now) && !c.isEmptied() {
			return Reason{Code: reason.Disruption, Message: fmt.Sprintf("NodeClaim %s is not Ready, and this pool replaces nodes without adding one first (surge.mode: Never)", c.Name)}
		}
	}
	return Reason{}
}

// otherDisruption returns a reason if more nodes of the pool than tolerated are being disrupted, by tasuki or by anything else. It ignores the
// nodes of the given NodeClaims, nodes that are stuck (N-215), and nodes that are emptied.
func (s *Snapshot) otherDisruption(ignored []string, tolerated int, now time.Time) Reason {
	var deleted *NodeClaim
	leaving := 0
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; !c.Deleting.IsZero() && !s.IsStuck(c, now) && !c.isEmptied() && !slices.Contains(ignored, c.Name) {
			deleted = cmp.Or(deleted, c)
			leaving++
		}
	}
	var disrupted []string
	for name, n := range s.Nodes {
		if n.DisruptionTaint() == "" {
			continue
		}
		if c := s.ClaimOnNode(name); c != nil && c.Deleting.IsZero() && !slices.Contains(ignored, c.Name) {
			disrupted = append(disrupted, name)
		}
	}
	if leaving += len(disrupted); leaving <= tolerated {
		return Reason{}
	}
	if deleted != nil {
		return Reason{Code: reason.Disruption, On: deleted.Object, Message: fmt.Sprintf("NodeClaim %s is being deleted since %s", deleted.Name, times.FormatTime(deleted.Deleting))}
	}
	name := slices.Min(disrupted)
	return Reason{Code: reason.Disruption, Message: fmt.Sprintf("Node %s of NodeClaim %s carries the taint %s", name, s.ClaimOnNode(name).Name, s.Nodes[name].DisruptionTaint())}
}

// otherControllerRuns asks for the pods of the cluster only when a rotation could start.
func otherControllerRuns(s *Snapshot, _ *Policy, candidate *NodeClaim, _ time.Time) Reason {
	pod, _ := s.Reads.OtherController.Peek(OtherController{})
	if len(record.ActiveClaims(s.NodePool.Annotations)) > 0 {
		pod = ""
	} else if candidate != nil {
		pod = s.OtherControllerPod()
	}
	if pod == "" {
		return Reason{}
	}
	return Reason{Code: reason.OtherController, Message: fmt.Sprintf("pod %s of node-rotation-controller runs in this cluster: uninstall one of the two controllers", pod)}
}

func otherPoolsAreRotating(s *Snapshot, p *Policy, _ *NodeClaim, now time.Time) Reason {
	var all, ofPolicy []string
	var until time.Time
	for _, r := range s.Elsewhere {
		if !r.StuckAt.IsZero() && !now.Before(r.StuckAt) {
			continue
		}
		until = times.EarlierOf(until, r.StuckAt)
		all = append(all, r.NodePool)
		if r.Policy == p.Name {
			ofPolicy = append(ofPolicy, r.NodePool)
		}
	}
	limit, who := 0, ""
	switch {
	case s.MaxRotations > 0 && len(all) >= s.MaxRotations:
		limit, who = s.MaxRotations, "the controller"
	case p.MaxRotations > 0 && len(ofPolicy) >= p.MaxRotations:
		limit, who, all = p.MaxRotations, "the policy", ofPolicy
	default:
		return Reason{}
	}
	return Reason{Code: reason.MaxRotations, Until: until, Message: fmt.Sprintf("%s allows %d NodePools to rotate at the same time (maxRotations), and these rotate now: %s", who, limit, strings.Join(all, ", "))}
}

// WhyOnHold returns how people have stopped the pool: with a freeze (N-101), or with a disruption budget that allows nothing
// (N-38).
func (s *Snapshot) WhyOnHold(p *Policy, now time.Time) Reason {
	if r := poolIsFrozen(s, p, nil, now); r.Applies() {
		return r
	}
	return budgetAllowsNoDisruption(s, p, nil, now)
}
