package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/robfig/cron/v3"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
)

// Only this file says to which reasons a disruption budget of a NodePool applies, and whether it binds tasuki (N-38).

// defaultReasons is what the API server gives to a budget without reasons since Karpenter 1.16, also in existing NodePools.
var defaultReasons = []karpv1.DisruptionReason{karpv1.DisruptionReasonEmpty, karpv1.DisruptionReasonDrifted, karpv1.DisruptionReasonUnderutilized}

// hasDefaultReasons compares the order, too: only a person writes another one.
func hasDefaultReasons(b karpv1.Budget) bool { return slices.Equal(b.Reasons, defaultReasons) }

// bindsKarpenter reports whether Karpenter applies a budget to a reason. It applies an empty list to none.
func bindsKarpenter(b karpv1.Budget, why karpv1.DisruptionReason) bool {
	return b.Reasons == nil || slices.Contains(b.Reasons, why)
}

// bindsTasuki reports whether the owner of a budget may have named no reason, and so means every replacement.
func bindsTasuki(b karpv1.Budget) bool { return len(b.Reasons) == 0 || hasDefaultReasons(b) }

// whyBindsTasuki explains a budget that binds tasuki although it has the field reasons. It returns "" for all others.
func whyBindsTasuki(b karpv1.Budget) string {
	switch {
	case hasDefaultReasons(b):
		return "reasons: [Empty, Drifted, Underutilized] counts as no reasons, because Karpenter 1.16 fills in that list"
	case b.Reasons != nil && len(b.Reasons) == 0:
		return "with reasons: [], it stops only tasuki, because Karpenter ignores it"
	}
	return ""
}

func stopsDrift(b karpv1.Budget) bool {
	return allowsNothing(b) && bindsKarpenter(b, karpv1.DisruptionReasonDrifted)
}

func periodsWithoutDrift(budgets []karpv1.Budget) (out []terms.BudgetPeriod) {
	for _, b := range budgets {
		if stopsDrift(b) {
			out = append(out, budgetPeriod(b))
		}
	}
	return out
}

func periodsWithoutConsolidation(d karpv1.Disruption) (out []terms.BudgetPeriod) {
	if d.ConsolidationPolicy == karpv1.ConsolidationPolicyWhenEmpty || d.ConsolidateAfter.Duration == nil {
		return []terms.BudgetPeriod{{}} // never ends
	}
	for _, b := range d.Budgets {
		if allowsNothing(b) && bindsKarpenter(b, karpv1.DisruptionReasonUnderutilized) {
			out = append(out, budgetPeriod(b))
		}
	}
	return out
}

// allowsNothing reports whether a budget allows no disruption. A percentage above 0 always allows one node, because Karpenter
// rounds up.
func allowsNothing(b karpv1.Budget) bool { return b.Nodes == "0" || b.Nodes == "0%" }

// closedPeriods returns the budgets that stop tasuki (N-38).
func closedPeriods(budgets []karpv1.Budget) []terms.BudgetPeriod {
	var out []terms.BudgetPeriod
	for _, b := range budgets {
		if !bindsTasuki(b) || !allowsNothing(b) {
			continue
		}
		period := budgetPeriod(b)
		if why := whyBindsTasuki(b); why != "" {
			period.Text += " (" + why + ")"
		}
		out = append(out, period)
	}
	return out
}

// nodeBudgets returns the budgets that limit how many nodes tasuki replaces at a time (N-210).
func nodeBudgets(budgets []karpv1.Budget) []terms.NodeBudget {
	return nodeBudgetsThat(bindsTasuki, budgets)
}

// BudgetsForDrift returns the budgets that limit how many drifted nodes Karpenter replaces at a time, without those that allow none.
func BudgetsForDrift(pool *karpv1.NodePool) []terms.NodeBudget {
	bindsDrift := func(b karpv1.Budget) bool { return bindsKarpenter(b, karpv1.DisruptionReasonDrifted) }
	return nodeBudgetsThat(bindsDrift, pool.Spec.Disruption.Budgets)
}

// LongDrainKeepsEmptyNodes reports whether Karpenter removes the empty nodes of a NodePool, but may not while it drains other nodes.
// Karpenter counts each node that is being deleted against the budgets of all reasons. So only a budget of 100% always has room.
func LongDrainKeepsEmptyNodes(pool *karpv1.NodePool) bool {
	d := pool.Spec.Disruption
	if pool.Spec.Replicas != nil || d.ConsolidateAfter.Duration == nil {
		return false
	}
	// Without the field, the API server adds a budget of 10%.
	isLimited := d.Budgets == nil
	for _, b := range d.Budgets {
		switch {
		case !bindsKarpenter(b, karpv1.DisruptionReasonEmpty):
		case allowsNothing(b) && b.Schedule == nil:
			return false
		case !allowsNothing(b) && b.Nodes != "100%":
			isLimited = true
		}
	}
	return isLimited
}

func nodeBudgetsThat(binds func(karpv1.Budget) bool, budgets []karpv1.Budget) []terms.NodeBudget {
	var out []terms.NodeBudget
	for _, b := range budgets {
		if !binds(b) || allowsNothing(b) {
			continue
		}
		budget := terms.NodeBudget{BudgetPeriod: budgetPeriod(b)}
		number, isPercent := strings.CutSuffix(b.Nodes, "%")
		if n, _ := strconv.Atoi(number); isPercent { // the API server has checked it
			budget.Percent = n
		} else {
			budget.Nodes = n
		}
		out = append(out, budget)
	}
	return out
}

func budgetPeriod(b karpv1.Budget) terms.BudgetPeriod {
	p := terms.BudgetPeriod{Text: fmt.Sprintf("nodes %q", b.Nodes)}
	if b.Schedule != nil && b.Duration != nil {
		schedule, err := cron.ParseStandard("TZ=UTC " + *b.Schedule)
		if err != nil { // it is always active: Karpenter allows nothing at any time
			p.Invalid = err.Error()
		} else {
			p.Starts, p.Lasts = schedule, b.Duration.Duration
		}
		p.Text += fmt.Sprintf(", schedule %q, duration %s", *b.Schedule, b.Duration.Duration)
	}
	return p
}
