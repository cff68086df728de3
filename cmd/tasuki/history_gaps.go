package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

const omittedInterruptions = "These are the interruptions by drains. Releases and crashes are left out."

// describeEvidence says since when the lists of interruptions are complete, and when nobody has watched.
func describeEvidence(r report.GapRecord, from, now time.Time, zone *time.Location) []string {
	at := func(t time.Time) string { return t.In(zone).Format(time.RFC3339) }
	describe := func(e history.Evidence, what string) []string {
		if e.Since.IsZero() {
			return []string{"No controller is known to have watched for " + what + " in this time."}
		}
		lines := []string{"The controller has watched for " + what + " since " + at(e.Since) + "."}
		for _, p := range e.Unwatched {
			lines = append(lines, fmt.Sprintf("Nobody watched from %s to %s.", at(p.From), at(p.Until)))
		}
		return lines
	}
	ofGaps, ofOthers := r.Evidence(from, now), r.EvidenceOfOthers(from, now)
	if all := describe(ofGaps, "interruptions"); slices.Equal(all, describe(ofOthers, "interruptions")) {
		return all
	}
	return append(describe(ofGaps, "gaps"), describe(ofOthers, "lost majorities and ended Jobs")...)
}

// entriesSince also keeps an earlier entry that has had a record since. The drain of a node can take days.
func entriesSince(all []history.Entry, from time.Time) []history.Entry {
	kept := []history.Entry{}
	for _, e := range all {
		e.Gaps = slices.DeleteFunc(e.Gaps, func(g history.Gap) bool { return g.Time.Before(from) })
		e.LostMajorities = slices.DeleteFunc(e.LostMajorities, func(m history.LostMajority) bool { return m.Time.Before(from) })
		e.EndedJobs = slices.DeleteFunc(e.EndedJobs, func(j history.Job) bool { return j.Time.Before(from) })
		e.Prevented = slices.DeleteFunc(e.Prevented, func(p history.Prevented) bool { return p.Time.Before(from) })
		if !e.Time.Before(from) || e.HasInterruptions() || len(e.Prevented) > 0 {
			kept = append(kept, e)
		}
	}
	return kept
}

// datedRow is a row of a table whose first two columns are the time and a workload.
type datedRow struct {
	time     time.Time
	workload pods.Workload
	cells    []string
}

var meansInWords = map[history.Means]string{history.ByHandOver: "hand-over", history.ByTurn: "turn", history.ByWait: "finished"}

func causeOf(g history.Gap) string {
	if g.OverriddenBudget == "" {
		return string(g.Cause)
	}
	return fmt.Sprintf("%s, in spite of budget %s", g.Cause, g.OverriddenBudget)
}

// writeInterruptions writes a table for each kind, and an empty line after each. The prevented ones come last.
func writeInterruptions(table io.Writer, entries []history.Entry, hasWindow bool, format func(time.Time) string) {
	var prevented, gaps, majorities, jobs []datedRow
	add := func(to *[]datedRow, at time.Time, kind, namespace, name string, cells ...string) {
		*to = append(*to, datedRow{at, pods.Workload{Kind: kind, Namespace: namespace, Name: name}, cells})
	}
	// where appends the cells that all tables of interruptions end with.
	where := func(e history.Entry, cause string, inWindow *bool, cells ...string) []string {
		cells = append(cells, cmp.Or(cause, "-"), cmp.Or(e.NodeClaim, e.Node))
		if hasWindow {
			return append(cells, sideOfWindow(inWindow))
		}
		return cells
	}
	for _, e := range entries {
		for _, p := range e.Prevented {
			add(&prevented, p.Time, p.Kind, p.Namespace, p.Name, meansInWords[p.By], string(p.Cause))
		}
		for _, g := range e.Gaps {
			add(&gaps, g.Time, g.Kind, g.Namespace, g.Name, where(e, causeOf(g), g.InWindow, lengthOf(g))...)
		}
		for _, m := range e.LostMajorities {
			add(&majorities, m.Time, m.Kind, m.Namespace, m.Name, where(e, string(m.Cause), m.InWindow, fmt.Sprintf("%d/%d", m.Ready, m.Replicas), lengthOf(m.Gap))...)
		}
		for _, j := range e.EndedJobs {
			add(&jobs, j.Time, cmp.Or(j.Kind, "Job"), j.Namespace, j.Name, where(e, string(j.Cause), j.InWindow, fmt.Sprint(max(1, j.Pods)))...)
		}
	}
	write := func(title, columns string, rows []datedRow) {
		if len(rows) == 0 {
			return
		}
		fmt.Fprintf(table, "%s\nTIME\t%s\n", title, columns)
		slices.SortStableFunc(rows, func(a, b datedRow) int { return a.time.Compare(b.time) })
		for _, row := range rows {
			printf(table, "%s\t%s", format(row.time), row.workload)
			for _, cell := range row.cells {
				printf(table, "\t%s", cell)
			}
			fmt.Fprintln(table)
		}
		fmt.Fprintln(table)
	}
	last := "\tCAUSE\tNODE"
	if hasWindow {
		last += "\tWINDOW"
	}
	write("Workloads that had no ready pod", "WORKLOAD\tGAP"+last, gaps)
	write("StatefulSets that lost their majority", "WORKLOAD\tREADY\tFOR"+last, majorities)
	write("Jobs that lost a running pod", "JOB\tPODS"+last, jobs)
	if slices.ContainsFunc(entries, history.Entry.HasInterruptions) {
		fmt.Fprint(table, omittedInterruptions+"\n\n")
	}
	write("Interruptions that tasuki has prevented", "WORKLOAD\tBY\tCAUSE", prevented)
}

func lengthOf(g history.Gap) string {
	switch {
	case g.IsOpen && g.Duration == "":
		return "no end yet"
	case g.IsOpen:
		return "more than " + human.Durations(g.Duration)
	}
	return cmp.Or(human.Durations(g.Duration), "-")
}

func sideOfWindow(isInside *bool) string {
	switch {
	case isInside == nil:
		return "-"
	case *isInside:
		return "inside"
	}
	return "outside"
}
