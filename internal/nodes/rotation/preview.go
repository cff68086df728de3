package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

const headroomRemedy = "raise the limit, or set surge.mode to Never"

// Preview returns the findings of Examine, and those that only tasuki plan and tasuki init show. No decision depends on them.
func Preview(s Snapshot, now time.Time) []Reason {
	fs, p, pool := Examine(s, now), s.Governance.Policy, s.NodePool
	if p == nil || p.Invalid != "" {
		return fs
	}
	add := func(f Reason) {
		if f.Applies() && !slices.ContainsFunc(fs, func(known Reason) bool { return known.Code == f.Code }) {
			fs = append(fs, f)
		}
	}
	add(p.CoveredWindowsFinding(pool, now))
	add(s.fullPoolFinding(p))
	if pool.OptsOut {
		add(warning(reason.TemplateOptsOut, "remove the annotation from the template ("+DriftWarning+") and from the Nodes; a disruption budget with reasons stops only Karpenter",
			"spec.template of the NodePool gives %s=true to every new node, so tasuki replaces none of them", AnnotationDoNotDisrupt))
	}
	if pool.AutoMode && pool.ExpireAfter == nil && (p.AgeThreshold == 0 || addDurations(p.AgeThreshold, p.Measure.Period) > maxNodeAge) {
		add(warning(reason.HardCapExceeded, fmt.Sprintf("keep expireAfter + terminationGracePeriod at %s or less (%s)", maxNodeAge, DriftWarning),
			"expireAfter is Never, but EKS Auto Mode ends a node by force after %s", maxNodeAge))
	}
	return fs
}

// CoveredWindowsFinding returns a warning if disruption budgets allow nothing in all windows of the next year (N-38).
func (p *Policy) CoveredWindowsFinding(pool NodePool, now time.Time) Reason {
	if len(pool.NoDisruption) == 0 {
		return Reason{}
	}
	var budgets []string
	at, horizon := now, now.AddDate(1, 0, 0)
	for _, o := range p.Windows.Between(now, horizon) {
		for at = LaterOf(at, o.Start); at.Before(EarlierOf(o.End, horizon)); {
			before := at
			for _, b := range pool.NoDisruption {
				if end, closed := b.end(before); closed {
					at = LaterOf(at, EarlierOf(end, horizon))
					if !slices.Contains(budgets, b.Text) {
						budgets = append(budgets, b.Text)
					}
				}
			}
			if at.Equal(before) {
				return Reason{}
			}
		}
	}
	if len(budgets) == 0 {
		return Reason{}
	}
	return warning(reason.BudgetAllowsNothing, "give that budget reasons, such as [Drifted, Empty, Underutilized], so that it stops only Karpenter, or move the windows",
		"every window is closed by the disruption budget with %s; its schedule is in UTC, and nodes still expire", strings.Join(budgets, " or that with "))
}

// fullPoolFinding returns a warning if a limit is used up, and no pods show how much a surge would request.
func (s *Snapshot) fullPoolFinding(p *Policy) Reason {
	pool := s.NodePool
	rotates := pool.ExpireAfter != nil || p.AgeThreshold > 0 || p.ReplaceDrifted
	if c := s.EarliestDeadline(); !rotates || p.Surgeless || pool.Static || len(ActiveClaims(pool.Annotations)) > 0 || c != nil && len(s.PodsOn(c.NodeName)) > 0 {
		return Reason{}
	}
	for _, name := range slices.Sorted(maps.Keys(pool.Limits)) {
		limit, used := pool.Limits[name], pool.InUse[name]
		needed := !used.IsZero() || name == corev1.ResourceCPU || name == corev1.ResourceMemory // a limit of 0 GPUs stops no other node
		if needed && used.Cmp(limit) >= 0 {
			return warning(reason.NoHeadroom, headroomRemedy,
				"spec.limits.%s of NodePool %s is %s and %s are in use, so no node can be added; the forecast needs the pods to show which nodes this stops", name, pool.Name, &limit, &used)
		}
	}
	return Reason{}
}
