package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// writePlans writes plans for people: the verdict, what needs a person, the schedules, and then the formulas.
func writePlans(w io.Writer, a report.Answer, from, to time.Time) error {
	plans := a.Plans
	out := tellPlans(w, plans)
	outside := a.OutsideWindow()
	printf(out, "%s\n%s\n", a.Headline(), outside.Text)
	if len(plans) > 1 {
		writePlanSummary(out, plans)
	}
	if len(a.Problems)+len(outside.Sections()) == 0 && slices.ContainsFunc(plans, func(p report.Plan) bool { return p.Policy != nil }) {
		printf(out, "\n  No findings.\n")
	}
	for i, heading := range poolHeadings {
		for _, p := range plans {
			writeProblems(out, fmt.Sprintf(heading, p.NodePool), p.Sections()[i].Problems, p.Zone)
		}
	}
	writeProblemsOfOtherNodes(out, a, report.CommonZone(plans))
	writeSections(out, outside, report.CommonZone(plans))
	writeBasis(out, outside.Remarks(allNames))
	writeGaps(out, a.Gaps())
	writeTwoPods(out, plans)
	for _, p := range plans {
		writeSchedule(out, p, from, to)
	}
	for _, p := range plans {
		writeFormulas(out, "Cost of NodePool "+p.NodePool, p.CostRows())
		writeFormulas(out, "Formulas of NodePool "+p.NodePool, p.Arithmetic)
	}
	return out.Err()
}

// tellPlans returns the screen for plans.
func tellPlans(out io.Writer, plans []report.Plan) *cli.Screen {
	var mentions []explain.Mentions
	for _, p := range plans {
		mentions = append(mentions, p.Mentions)
	}
	return newTelling(out, report.CommonZone(plans), mentions...)
}

// poolHeadings stand above the sections of one NodePool's problems.
var poolHeadings = []string{"NodePool %s needs a person", "NodePool %s is at risk", "Advice for NodePool %s"}

func writeProblems(out io.Writer, heading string, problems []explain.Problem, zone *time.Location) {
	if len(problems) == 0 {
		return
	}
	printf(out, "\n%s\n", heading)
	shown, _ := explain.Excerpt(problems, maxFindingsInTable)
	var byRemedy human.Groups[string]
	for _, p := range shown {
		byRemedy.Add(p.Remedy, describeProblem(out, p, zone))
	}
	for remedy, texts := range byRemedy.All {
		for _, text := range texts {
			printf(out, "  %s\n", text)
		}
		printf(out, "      to change that: %s\n", remedy)
	}
	if len(shown) < len(problems) {
		printf(out, "  and %d more of these kinds; -o json has them all\n", len(problems)-len(shown))
	}
}

func writeSchedule(out io.Writer, p report.Plan, from, to time.Time) {
	printf(out, "\nNodePool %s\n  Policy: %s\n", p.NodePool, p.Choice)
	if p.Policy == nil {
		return
	}
	if !p.FrozenUntil.IsZero() {
		printf(out, "  Frozen until %s\n", p.FrozenUntil.In(p.Zone).Format("Mon 2006-01-02 15:04 -07:00"))
	}
	for _, t := range p.Turns {
		to = times.LaterOf(to, t.Deadline)
	}
	zone, layout := describeZone(p.Zone, from, to)
	printf(out, "  Times are those of %s\n", zone)
	writeForecast(out, p, layout)
	writeWindows(out, p, layout)
}

func writeFormulas(out io.Writer, title string, numbers []rotation.NamedValue) {
	if len(numbers) == 0 {
		return
	}
	printf(out, "\n%s\n", title)
	w := cli.NewTable(out)
	writeNumbers(w, numbers, time.UTC)
	_ = w.Flush()
}

// writePlanSummary writes one row for each NodePool.
func writePlanSummary(out io.Writer, plans []report.Plan) {
	w := cli.NewTable(out, planCuts...)
	fmt.Fprintln(w, "\nNODEPOOL\tPOLICY\tNODES\tROTATED\tLOST\tSUMMARY")
	for _, p := range plans {
		text, _ := p.Summary()
		rotated, lost := p.CountTurns()
		policy := ptr.Deref(p.Policy, "-")
		printf(w, "%s\t%s\t%d\t%d\t%s\t%s\n", p.NodePool, policy, p.Nodes, rotated, lostCell(policy, lost), text)
	}
	_ = w.Flush()
}

// describeZone names a time zone and returns a layout for its times. The layout has the offset to UTC only if that changes
// between the two times.
func describeZone(zone *time.Location, from, to time.Time) (name, layout string) {
	name, layout = zone.String(), "Mon 2006-01-02 15:04"
	if name == "Local" {
		name = "this machine"
	}
	if _, change := from.In(zone).ZoneBounds(); !change.IsZero() && change.Before(to) {
		return name, layout + " -07:00"
	}
	if name != "UTC" {
		name += ", UTC" + from.In(zone).Format("-07:00")
	}
	return name, layout
}

func writeWindows(out io.Writer, p report.Plan, layout string) {
	if len(p.Occurrences) == 0 {
		printf(out, "\n  No window opens in this time.\n")
		return
	}
	printf(out, "\n  Windows (%d in this time):\n", len(p.Occurrences))
	for _, o := range p.Occurrences[:min(len(p.Occurrences), maxWindowsInTable)] {
		printf(out, "  %s until %s\n", o.Start.In(p.Zone).Format(layout), o.End.In(p.Zone).Format(layout))
	}
	if more := len(p.Occurrences) - maxWindowsInTable; more > 0 {
		printf(out, "  and %d more: -o json has them all, --days plans for fewer days or for more\n", more)
	}
}

func writeForecast(out io.Writer, p report.Plan, layout string) {
	rotated, lost := p.CountTurns()
	unchanged, never := 0, 0
	for _, l := range p.Lives {
		switch {
		case l.Rotation == nil && l.Standing == reason.Never:
			never++
		case l.Rotation == nil:
			unchanged++
		}
	}
	summary := fmt.Sprintf("Forecast: %d rotated, %d lost", rotated, lost)
	if unchanged > 0 {
		summary += fmt.Sprintf("; %d not in this time", unchanged)
	}
	if never > 0 {
		summary += fmt.Sprintf("; %d never expire, and stay (ageThreshold would replace them)", never)
	}
	printf(out, "\n  %s\n", summary)
	at := func(t time.Time) string { return t.In(p.Zone).Format(layout) }
	for _, line := range p.DescribeEarlyReplacements(at, someNames) {
		printf(out, "  %s\n", line)
	}
	if !p.DriftEnds.IsZero() {
		printf(out, "  The last node that has drifted by now is replaced at %s\n", p.DriftEnds.In(p.Zone).Format(layout))
	}
	if len(p.Turns) == 0 {
		return
	}
	w := cli.NewTable(out, forecastCuts...)
	fmt.Fprintln(w, "  NODECLAIM\tSTART\tDEADLINE\tMARGIN\tHOW")
	shown, more := map[bool]int{}, 0 // lost or not
	for i, t := range p.Turns {
		if shown[t.Lost != ""]++; shown[t.Lost != ""] > maxTurnsInTable {
			more++
			continue
		}
		how, start := t.How(), t.Start.In(p.Zone).Format(layout)
		if t.Lost != "" {
			how, start = "LOST: "+label(out, reason.Code(t.Lost)), "-"
		} else if risk := p.Forecast[i].AtRisk; risk != "" {
			how = "AT RISK: " + label(out, reason.Code(risk))
		}
		deadline, margin := t.Deadline.In(p.Zone).Format(layout), human.Duration(t.Margin().Round(time.Second))
		if t.Deadline.IsZero() {
			deadline, margin = "never", "-"
		}
		printf(w, "  %s\t%s\t%s\t%s\t%s\n", t.NodeClaim, start, deadline, margin, how)
	}
	_ = w.Flush()
	if more > 0 {
		printf(out, "  and %d more; -o json has them all\n", more)
	}
}

// writeTwoPods lists the single replicas that will have a second pod for a moment, so that their owners can opt out in time.
func writeTwoPods(out io.Writer, plans []report.Plan) {
	var names []string
	for _, p := range plans {
		names = append(names, p.TwoPods...)
	}
	slices.Sort(names)
	if len(names) == 0 {
		return
	}
	printf(out, "\nDeployments that run two pods while their node is replaced\n")
	for _, name := range names {
		printf(out, "  %s\n", strings.TrimPrefix(name, "Deployment "))
	}
	writeWrapped(out, "  ", `To opt out, add the annotation noderotation.io/restart-single-replica: "false" to the Deployment, in Git`)
}

// writeGaps lists the workloads that will have no ready pod for a moment, by the cause.
func writeGaps(out io.Writer, gaps []report.ForetoldGap) {
	var workloads human.Groups[string]
	for _, gap := range gaps {
		workloads.Add(strings.TrimSuffix(gap.Why+"; "+gap.Remedy, "; "), gap.Workload)
	}
	heading := "\nWorkloads that have a gap while their node is replaced\n"
	for why, names := range workloads.All {
		printf(out, heading)
		for _, name := range names {
			printf(out, "  %s: %s\n", name, why)
		}
		heading = ""
	}
}

// lostCell has no number for pools without a policy: their nodes expire, too, but no forecast counts them.
func lostCell(policy string, lost int) string {
	if policy == "-" {
		return "-"
	}
	return strconv.Itoa(lost)
}
