package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// eventsOfPlan is how many days with rotations or expiries a plan names.
const eventsOfPlan = 3

// planScreen has the verdicts, what happens next and what that costs, and the tasks. previewed has the files of --policy.
func planScreen(a report.Answer, previewed []string, from, to time.Time) screen {
	s := newScreen(a, wallClock{from, report.CommonZone(a.Plans)}, false)
	v := a.OutsideWindow()
	events := s.nextEvents(a.Plans)
	s.addIfRoom("Next", events[:min(len(events), eventsOfPlan)]...)
	s.addIfRoom("Gaps", describeGapsInWindow(a.Gaps(), v))
	s.add("Cost", v.HeldNodes.String(), describeExtraHours(a.Plans, to))
	s.add("Jobs", append(v.AboutJobs(), v.AboutYieldingJobs()...)...)
	s.add("At risk", describeCauses(a.LeadingTo(explain.Retrying))...)
	advice := describeCauses(a.LeadingTo(explain.Advice))
	if len(a.Plans) > 0 && a.Plans[0].PaceAdvice != "" {
		advice = append(advice, strings.ToUpper(a.Plans[0].PaceAdvice[:1])+a.Plans[0].PaceAdvice[1:]+".")
	}
	advice = append(advice, v.Jobs.Advice()...)
	s.addIfRoom("Advice", advice...)
	s.hint = "--all names each workload, and says what the plan has assumed."
	if a.HasPolicy() {
		s.hint = "--all has each workload, node and assumption."
	}
	switch {
	case len(previewed) > 0 && a.HasPolicy() && len(a.LeadingTo(explain.NothingRotates)) == 0:
		s.next = fmt.Sprintf("Next: run kubectl apply -f %s, and then tasuki status.", strings.Join(previewed, ","))
	case len(s.tasks) == 0 && s.next == "" && !a.HasPolicy() && !a.HasOnlyWorkloads() && !a.HasOnlyOtherNodes():
		s.next = "No policy selects a NodePool yet. tasuki init writes one."
	}
	return s
}

// describeGapsInWindow leaves out the workloads that have a task.
func describeGapsInWindow(gaps []report.ForetoldGap, v exposure.Verdict) string {
	isExposed := map[string]bool{}
	for _, w := range v.Workloads {
		isExposed[w.Name] = w.IsExposed() && !w.OnlyByBlocker
	}
	var names []string
	for _, gap := range gaps {
		if !isExposed[gap.Workload] {
			names = append(names, gap.Workload)
		}
	}
	names = slices.Compact(names)
	switch len(names) {
	case 0:
		return ""
	case 1:
		return names[0] + " has a gap while its node is replaced."
	}
	return fmt.Sprintf("%d workloads have a gap while their nodes are replaced, such as %s.", len(names), names[0])
}

func describeExtraHours(plans []report.Plan, end time.Time) string {
	hours := 0.0
	for _, p := range plans {
		if p.Cost != nil {
			hours += p.Cost.ExtraHours
		}
	}
	if hours == 0 {
		return ""
	}
	return fmt.Sprintf("Rotations add %.1f node hours until %s.", hours, end.In(report.CommonZone(plans)).Format(time.DateOnly))
}

// nextEvents returns a line for each rotation under way, and one for the nodes that are replaced or lost on each day.
func (s screen) nextEvents(plans []report.Plan) (lines []string) {
	var turns []forecast.ExpectedRotation
	isOverflow := map[string]bool{}
	for _, p := range plans {
		for _, r := range p.Active {
			lines = append(lines, "now: "+r.NodeClaim+": "+r.Summary)
		}
		if left := p.LeftToKarpenter; len(left) > 0 {
			lines = append(lines, fmt.Sprintf("now: Karpenter may replace %s: %s", human.Count(len(left), "drifted node"), someNames(left)))
		}
		for _, t := range p.Turns {
			isActive := slices.ContainsFunc(p.Active, func(r explain.Progress) bool { return r.NodeClaim == t.NodeClaim })
			isLeftToKarpenter := t.Lost == "" && slices.Contains(p.LeftToKarpenter, t.NodeClaim)
			hasExpired := t.Lost != "" && t.Deadline.Before(s.now)
			if isActive || isLeftToKarpenter || hasExpired {
				continue
			}
			if slices.Contains(p.Overflow.NodeClaims, t.NodeClaim) {
				t.Start, isOverflow[t.NodeClaim] = p.Overflow.Window.Start, true
			}
			turns = append(turns, t)
		}
	}
	slices.SortStableFunc(turns, func(a, b forecast.ExpectedRotation) int { return a.Start.Compare(b.Start) })
	type event struct {
		day, who string
	}
	nodesOf, first := human.Groups[event]{}, map[event]time.Time{}
	for _, t := range turns {
		e := event{t.Start.In(s.zone).Format(time.DateOnly), "tasuki replaces"}
		if t.Lost != "" {
			e.who = "Karpenter expires"
		} else if isOverflow[t.NodeClaim] {
			e.who = "Karpenter may replace"
		}
		nodesOf.Add(e, t.NodeClaim)
		first[e] = cmp.Or(first[e], t.Start)
	}
	for e, nodes := range nodesOf.All {
		lines = append(lines, fmt.Sprintf("%s: %s %s: %s", s.format(first[e]), e.who, human.Count(len(nodes), "node"), someNames(nodes)))
	}
	return lines
}
