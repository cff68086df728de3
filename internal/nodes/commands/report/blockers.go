package report

import (
	"fmt"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
)

// Both verdicts see a blocked node. This file gives its blocker one name in both, so that it becomes one task (N-540).

func (f facts) holdOf(h finding.Hold, claim string) explain.Hold {
	hold := explain.Hold{Blocker: f.residents.nameOf(h.Blocker), NodeClaim: claim, Remedy: h.Remedy()}
	hold.Text = fmt.Sprintf("%s %s holds up node %s: %s", h.Kind, h.Name, claim, h.Why)
	// An operator would undo an edit of its budget (N-543).
	if h.IsOfDatabase() {
		hold.IsForPlatform = true
	} else if h.CordonMayEnd && f.isOfOperator(h.Blocker) {
		hold.IsForPlatform = true
		hold.Remedy = "let a hook ask its operator to move the pod (docs/nodes/hooks.md)"
		if !f.pool.Governance.Policy.WaitForPods {
			hold.Remedy = "set surge.waitForPods.enabled in the policy if its operator reacts to a cordon. Otherwise " + hold.Remedy
		}
	}
	return hold
}

func (f facts) isOfOperator(b pods.Blocker) bool {
	return b.Kind == "PodDisruptionBudget" && slices.ContainsFunc(f.objects.Budgets, func(budget policyv1.PodDisruptionBudget) bool {
		return input.NamespaceOf(&budget)+"/"+budget.Name == b.Name && input.OperatorOf(&budget) != ""
	})
}

// holdsBehind returns what blocks the nodes of a loss or a risk. It returns nil unless each of them has a blocker.
func (f facts) holdsBehind(p explain.Problem) (all []explain.Hold) {
	if p.Cause != reason.DrainBlocked {
		return nil
	}
	for _, claim := range p.Nodes {
		known := len(all)
		for _, h := range f.holdsOn(claim) {
			if h.CanCostNode() && consequenceOfHold(h, true).NeedsPerson() {
				all = append(all, f.holdOf(h, firstOfLine(claim)))
			}
		}
		if len(all) == known {
			return nil
		}
	}
	return all
}

// costsNodes reports whether a problem lets nodes expire.
func costsNodes(p explain.Problem) bool {
	losing := []explain.Consequence{explain.NothingRotates, explain.NodesExpire, explain.ExpireBetweenWindows, explain.Stopped, explain.LeftToExpiry, explain.AtRisk}
	return slices.Contains(losing, p.Consequence)
}

// causeOfLosses returns the objects that block nodes if nothing else costs the pool a node. Otherwise it returns the remedy of the worst problem.
func (p Plan) causeOfLosses() (blockers, rescue string) {
	var names []string
	for _, problem := range p.ForPerson() {
		if costsNodes(problem) && len(problem.Holds) == 0 {
			return "", strings.TrimSuffix(problem.Remedy, ".")
		}
		for _, h := range problem.Holds {
			names = append(names, h.Blocker)
		}
	}
	return someObjects(names, maxNamesInNote), ""
}

// firstOfLine returns the present NodeClaim that a later one of the forecast follows.
func firstOfLine(claim string) string {
	first, _, _ := strings.Cut(claim, "+")
	return first
}
