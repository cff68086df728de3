package page

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
)

// pastView has the values of past.html.
type pastView struct {
	Summary   string
	HasWindow bool
	Tally     []tallyRow // without the rows that have no entry

	Dates     []timelineDate
	Grid      string // SVG paths
	Windows   string // of all NodePools
	Unwatched string
	Gaps      pagedList
}

// tallyRow has the entries of one kind, or the gaps of one cause.
type tallyRow struct {
	Label, Meaning          string
	Week, Month             string
	IsPrevented             bool
	OutsidePath, InsidePath string
}

var causeMeanings = map[gaps.Cause]string{
	gaps.Consolidation: "Karpenter removed a node to save money",
	gaps.Drift:         "Karpenter replaced a node, for example for a new image",
	gaps.Expiry:        "a node reached its expireAfter",
	gaps.Spot:          "a spot node was taken away",
	gaps.Deletion:      "somebody deleted a node",
	gaps.NodeDrain:     "kubectl drain, an upgrade or another program drained a node",
	gaps.Rotation:      "tasuki replaced a node",
	gaps.Repair:        "Karpenter replaced a node that was not healthy",
	gaps.Unknown:       "Karpenter named a reason that tasuki does not know",
}

// otherEvents has the rows below those of the gaps.
var otherEvents = []struct {
	event          gaps.Event
	label, meaning string
}{
	{gaps.LostMajority, "Lost majorities", "at most half of the members of a StatefulSet were ready"},
	{gaps.EndedJob, "Ended pods of Jobs", "a drain ended a pod that was running"},
	{gaps.HandOver, "Prevented by a hand-over", "the new pod was ready before the old one stopped"},
	{gaps.Turn, "Prevented by a turn", "a replica waited until enough others were ready"},
	{gaps.FinishedJob, "Prevented by a wait", "a drain waited until a Job had finished"},
}

// newPastView returns nil for a plan of files.
func newPastView(past *report.Past, zone *time.Location) (*pastView, error) {
	if past == nil {
		return nil, nil
	}
	v := &pastView{HasWindow: past.HasWindow, Summary: "Nothing is on record, because no controller of tasuki has watched this cluster."}
	if month := past.Brief(report.PastDays, past.Until); month != "" {
		v.Summary = "Last 30 days: " + month
	}
	axis := timeline{past.From, past.Until}
	v.Dates, v.Grid = axis.labels(axis.labelledDays(nil, zone))
	v.Windows, v.Unwatched = backgroundOf(past, axis)

	tally := tallier{past, axis, zone}
	for _, cause := range gaps.Causes {
		isOther := func(r gaps.Record) bool { return r.Cause != cause }
		v.Tally = tally.add(v.Tally, "Gaps by "+causeInWords(cause), causeMeanings[cause], slices.DeleteFunc(past.Since(past.From, gaps.Gap), isOther))
	}
	events := []gaps.Event{gaps.Gap}
	for _, row := range otherEvents {
		v.Tally = tally.add(v.Tally, row.label, row.meaning, past.Since(past.From, row.event))
		events = append(events, row.event)
	}
	var lines []string
	for _, r := range slices.Backward(past.Since(past.From, events...)) {
		lines = append(lines, describeRecord(r, past.HasWindow, zone))
	}
	var err error
	v.Gaps, err = newPagedList("past-gaps", "entries", "lines.html", lines, nodesPerPart)
	return v, err
}

func causeInWords(cause gaps.Cause) string {
	switch cause {
	case gaps.NodeDrain:
		return "a drain"
	case gaps.Spot:
		return "a spot notice"
	case gaps.Unknown:
		return "an unknown cause"
	}
	return string(cause)
}

// backgroundOf returns SVG paths for the windows, and for the times in which nobody has watched.
func backgroundOf(past *report.Past, axis timeline) (windows, unwatched string) {
	var open, blind []string
	for _, pool := range past.Windows {
		for _, o := range pool.Open {
			open = append(open, axis.band(o.Start, o.End))
		}
	}
	evidence := past.Evidence(past.From, past.Until)
	beforeRecord := history.Period{From: past.From, Until: cmp.Or(evidence.Since, past.Until)}
	for _, p := range append(evidence.Unwatched, beforeRecord) {
		if p.Until.After(p.From) {
			blind = append(blind, axis.band(p.From, p.Until))
		}
	}
	return pathOf(open), pathOf(blind)
}

// tallier counts and draws records.
type tallier struct {
	past *report.Past
	axis timeline
	zone *time.Location
}

// add appends a row, unless there are no records.
func (t tallier) add(rows []tallyRow, label, meaning string, all []gaps.Record) []tallyRow {
	if len(all) == 0 {
		return rows
	}
	row := tallyRow{Label: label, Meaning: meaning, IsPrevented: !all[0].Event.IsInterruption()}
	hasSides := t.past.HasWindow && !row.IsPrevented
	var outside, inside []gaps.Record
	for _, r := range all {
		if hasSides && r.InWindow {
			inside = append(inside, r)
		} else {
			outside = append(outside, r)
		}
	}
	count := func(from time.Time) string {
		if hasSides {
			return fmt.Sprintf("%d outside, %d inside", countSince(from, outside), countSince(from, inside))
		}
		return fmt.Sprint(countSince(from, all))
	}
	row.Week = count(t.past.Until.Add(-report.WeekDays * 24 * time.Hour))
	row.Month = count(t.past.From)
	row.OutsidePath = t.stack(outside, 8*time.Hour)
	row.InsidePath = t.stack(inside, 16*time.Hour)
	return append(rows, row)
}

func countSince(from time.Time, all []gaps.Record) (n int) {
	for _, r := range all {
		if !r.Time.Before(from) {
			n++
		}
	}
	return n
}

// stack draws the records of each day above each other, at one hour of that day. At their own times, they would cover each other.
func (t tallier) stack(all []gaps.Record, hour time.Duration) string {
	const mostMarks, markHeight = 5, 4
	var marks []string
	stacked := map[int]int{}
	for _, r := range all {
		year, month, day := r.Time.In(t.zone).Date()
		x := min(max(0, t.axis.position(startOfDay(year, month, day, t.zone).Add(hour))), timelineWidth)
		if stacked[x] < mostMarks {
			marks = append(marks, fmt.Sprintf("M%d %dv-3", x, 20-markHeight*stacked[x]))
			stacked[x]++
		}
	}
	return pathOf(marks)
}

func describeRecord(r gaps.Record, hasWindow bool, zone *time.Location) string {
	text := fmt.Sprintf("%s: %s, %s, by %s of node %s", newTimestamp(r.Time, zone).Text, r.Workload(), describeEvent(r), causeInWords(r.Cause), r.Node)
	switch {
	case !hasWindow || !r.Event.IsInterruption():
		return text
	case r.InWindow:
		return text + ", inside the window"
	}
	return text + ", outside the window"
}

func describeEvent(r gaps.Record) string {
	duration := human.Duration(time.Duration(r.Seconds) * time.Second)
	length := "for " + duration
	switch {
	case r.Lasts():
		length = "with no end yet"
	case r.IsCut:
		length = "for more than " + duration
	}
	switch r.Event {
	case gaps.Gap:
		return "without a ready pod " + length
	case gaps.LostMajority:
		return "without its majority " + length
	case gaps.EndedJob:
		return "lost a running pod"
	}
	return "spared an interruption"
}
