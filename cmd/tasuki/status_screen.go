package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// isStarting is all that status says right after the installation, when any finding would be out of date in a moment.
const isStarting = "tasuki is starting. Run tasuki status again in a minute."

// statusScreen has the verdicts, what happens now, the last seven days, and the tasks.
func statusScreen(status report.Status, now time.Time) screen {
	var outages []string
	week := ""
	if past := status.Past; past != nil {
		week = past.Brief(report.WeekDays, past.Until)
		for _, r := range past.Outages(past.Until) {
			outages = append(outages, report.DescribeOutage(r))
		}
	}
	s := newScreen(status.Answer, wallClock{now, zoneOfPools(status.Rows)}, len(outages) > 0)
	if len(outages) > 0 {
		s.verdicts = slices.Insert(s.verdicts, 0, "Down now: "+human.Some(outages, 2)+".")
	}
	for _, o := range status.Rows {
		s.mentions = append(s.mentions, o.Mentions)
	}
	kept := ""
	if held := status.OutsideWindow().HeldNodes; held.WouldKeep == 0 {
		kept = held.String()
	}
	s.add("Now", slices.Concat(describePresent(status, now), describeAwaitedJobs(status), describeProtected(status.Rows, kept != "", now))...)
	s.add("At risk", describeCauses(status.LeadingTo(explain.Retrying))...)
	s.addIfRoom("Cost", kept)
	s.add("Seats", withSeatsPage(clip(status.RefusedSeats, 2*screenColumns)))
	s.add("Last 7 days", week)
	s.add("Hourly check", status.HourlyCheck.Describe(now))
	s.hint = "--all shows the rest."
	if len(s.tasks) == 0 && len(outages) == 0 && status.OutsideWindow().IsAllClear() {
		s.next = "Nothing to do."
		if !status.HourlyCheck.IsOn {
			s.next += " With gapCheck.enabled, the chart checks this every hour."
		}
	}
	s.rows = statusRows - 1 // the prompt needs one
	if status.WhyStuck() != "" {
		s.rows--
	}
	return s
}

func withSeatsPage(refusal string) string {
	if refusal == "" {
		return ""
	}
	return strings.TrimSuffix(refusal, ".") + ". See docs/nodes/reference/seats.md#refused-seats"
}

// describePresent begins with one line that is always there.
func describePresent(status report.Status, now time.Time) []string {
	usual := slices.DeleteFunc([]string{describeGentleDrains(status), describeWindows(status.Rows, now), describeLastResult(status.Rows, now)}, func(s string) bool { return s == "" })
	lines := []string{strings.Join(usual, " ")}
	var waiting []explain.Problem
	var frozen human.Groups[string]
	for _, o := range status.Rows {
		for _, r := range o.Rotations() {
			lines = append(lines, describeRotationUnderWay(r, now))
		}
		for _, t := range o.Trials {
			lines = append(lines, fmt.Sprintf("Pod %s of %s tries the new image for the other members.", t.Member, t.Workload()))
		}
		why := reason.Code(o.Reason)
		isTold := o.Rotation != nil || slices.Contains([]reason.Code{reason.Ungoverned, reason.OutOfWindow, reason.NoCandidate, reason.Frozen}, why)
		if o.IsAllClear() && !isTold {
			waiting = append(waiting, explain.Problem{NodePool: o.NodePool, Cause: why, Text: o.Detail})
		}
		hasTask := slices.ContainsFunc(o.ForPerson(), func(p explain.Problem) bool { return p.Cause == reason.Frozen })
		for _, freeze := range o.Freezes {
			if !hasTask {
				frozen.Add(freeze, o.NodePool)
			}
		}
	}
	for freeze, pools := range frozen.All {
		lines = append(lines, "NodePool "+human.Some(pools, namesOnScreen)+": "+freeze+".")
	}
	for _, c := range report.ByCause(waiting) {
		lines = append(lines, clip(c.Lines()[0], 2*screenColumns)+".")
	}
	return lines
}

func describeAwaitedJobs(status report.Status) (lines []string) {
	for _, awaited := range status.OutsideWindow().AwaitedJobs {
		lines = append(lines, awaited.Describe(times.FormatTime))
	}
	return lines
}

func describeRotationUnderWay(r explain.Progress, now time.Time) string {
	text := "Rotation of " + r.NodeClaim + ": " + clip(r.Summary, 2*screenColumns)
	if since := timeInPhase(r, now); since != "" {
		text += " (for " + since + ")"
	}
	return text + "."
}

// describeWindows is about all NodePools that have a policy. It names the window that opens first, or else the open one that closes first.
func describeWindows(overviews []explain.Overview, now time.Time) string {
	var open, closed []explain.Overview
	due := 0
	for _, o := range overviews {
		due += o.Census.Candidates()
		switch {
		case o.Policy == "":
		case o.WindowOpen:
			open = append(open, o)
		case !o.Window.Start.IsZero():
			closed = append(closed, o)
		}
	}
	var text string
	switch {
	case len(open) > 0 && len(closed) > 0:
		text = "The window is open in " + human.Count(len(open), "NodePool")
	case len(open) > 0:
		text = "The window is " + windowState(slices.MinFunc(open, byEndOfWindow), now)
	case len(closed) > 0:
		text = "The window " + windowState(slices.MinFunc(closed, byStartOfWindow), now)
	default:
		return ""
	}
	if due > 0 {
		text += ", with " + human.Count(due, "node") + " due"
	}
	return text + "."
}

func byStartOfWindow(a, b explain.Overview) int { return a.Window.Start.Compare(b.Window.Start) }

// byEndOfWindow puts a window that never closes last.
func byEndOfWindow(a, b explain.Overview) int {
	if a.Window.End.IsZero() || b.Window.End.IsZero() {
		return b.Window.End.Compare(a.Window.End)
	}
	return a.Window.End.Compare(b.Window.End)
}

func describeLastResult(overviews []explain.Overview, now time.Time) string {
	var last *explain.Overview
	for i, o := range overviews {
		if o.Last != nil && (last == nil || goesFirst(o.Last, last.Last)) {
			last = &overviews[i]
		}
	}
	if last == nil {
		return ""
	}
	return "Last rotation in " + last.NodePool + ": " + lastResult(*last, now) + "."
}

// goesFirst prefers the later result, but a success of one pool must not hide what went wrong in another.
func goesFirst(a, b *explain.Result) bool {
	if (a.Outcome == rotation.Success) != (b.Outcome == rotation.Success) {
		return b.Outcome == rotation.Success
	}
	return a.At.After(b.At)
}

// describeProtected says which nodes tasuki protects from consolidation now. isHeldTold leaves out those that wait for the window.
func describeProtected(overviews []explain.Overview, isHeldTold bool, now time.Time) (lines []string) {
	var nodesUntil human.Groups[string]
	for _, o := range overviews {
		for _, n := range o.Protected {
			switch {
			case n.For == rotation.ForHalfEmpty && !n.IsOver:
				lines = append(lines, describeHalfEmpty(n), n.Release)
			case n.For != rotation.ForWindow, n.IsOver, !isHeldTold:
				nodesUntil.Add(protectionEnd(n, now), n.Node)
			}
		}
	}
	var parts []string
	for end, nodes := range nodesUntil.All {
		parts = append(parts, human.Count(len(nodes), "node")+" "+end)
	}
	if len(parts) > 0 {
		lines = append(lines, "Protected from consolidation: "+human.Some(parts, namesOnScreen)+".")
	}
	return lines
}

// zoneOfPools returns the time zone of all pools that have a policy, or UTC if they have several.
func zoneOfPools(overviews []explain.Overview) *time.Location {
	var zones []*time.Location
	for _, o := range overviews {
		if o.Policy != "" {
			zones = append(zones, o.Zone)
		}
	}
	return report.OneZone(zones)
}
