package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// rotationFacts returns what can happen to any node of the pool. A forecast keeps the pods of a node together, but a real pod can land on any node,
// and one that may not be evicted takes the expiry with it.
func (d drainForecast) rotationFacts() (r exposure.Rotations) {
	willExpire := func(t forecast.ExpectedRotation) bool { return t.Lost != "" && t.Deadline.After(d.now) }
	losing := []explain.Consequence{explain.NothingRotates, explain.AtRisk, explain.LeftToExpiry, explain.ExpireBetweenWindows}
	if len(d.plan.Turns) == 0 { // no forecast says whether the stop ends in time
		losing = append(losing, explain.Stopped)
	}
	r.LosesNodes = slices.ContainsFunc(d.plan.Turns, willExpire) || len(d.plan.LeadingTo(losing...)) > 0
	r.LosesNodes = r.LosesNodes && d.pool.Governance.ForGentleDrains() != nil
	if r.LosesNodes {
		r.Blockers, r.Rescue = d.plan.causeOfLosses()
	}
	p := d.validPolicy()
	if p == nil {
		return r
	}
	r.ReplacesDrifted, r.FinishesInWindow = p.ReplaceDrifted, p.FinishInWindow
	for i := range d.pool.NodeClaims {
		d.addLateTurns(&r, &d.pool.NodeClaims[i])
	}
	fresh, paced := &rotation.NodeClaim{GracePeriod: d.pool.NodePool.GracePeriod}, *p
	paced.PaceTimeout = cmp.Or(p.PaceTimeout, p.DrainTime(fresh.GracePeriod))
	unpaced := *p
	unpaced.PaceTimeout = 0 // the label keeps no reserve for the pace in a short window
	r.FitNoWindow, r.PacedFitNoWindow = d.outlastsEveryWindow(unpaced, fresh), d.outlastsEveryWindow(paced, fresh)
	return r
}

// addLateTurns looks at a node and at those that follow it. A rotation that is under way takes no new pods.
func (d drainForecast) addLateTurns(to *exposure.Rotations, claim *rotation.NodeClaim) {
	first, _, _ := strings.Cut(claim.Name, "+")
	for _, t := range d.turnsOf[first] {
		pod := followedPod{facts: d.facts, claim: claim, policy: d.validPolicy()}.inTurn(t)
		if t.Lost != "" || t.Start.Before(d.now) {
			continue
		}
		isLate := pod.stopInTurn(t, false).Cause == exposure.LateRotation
		cannotWait := pod.policy.FinishInWindow && pod.policy.IsTooLate(pod.claim, t.Start.Add(pod.policy.DrainTime(pod.claim.GracePeriod)))
		if !isLate && !cannotWait {
			continue
		}
		labelled := *pod.claim
		labelled.HasWindowPod = true
		isLastChance := !pod.policy.KeepsToWindow(&labelled, t.Start)
		to.EndsLate = to.EndsLate || isLate
		to.MustEndLate = to.MustEndLate || isLate && isLastChance
		to.IsTight = to.IsTight || cannotWait && isLastChance
	}
}
