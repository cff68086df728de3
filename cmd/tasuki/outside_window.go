package main

import (
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
)

func allNames(names []string) string { return strings.Join(names, ", ") }

// writeAllTasks writes the remedies of the second verdict, and names every workload.
func writeAllTasks(out io.Writer, v exposure.Verdict, zone *time.Location) {
	writeTasks(out, v, func(task exposure.Task) (lines []string) {
		for _, group := range task.Groups {
			lines = append(lines, allNames(group.Workloads)+": "+group.Why)
		}
		for _, drain := range task.Forecast {
			lines = append(lines, inZone(zone, drain))
		}
		return lines
	})
	writeBasis(out, v.Remarks(allNames))
}

// writeTasksInBrief writes all remedies, too, but only the first workloads of each.
func writeTasksInBrief(out io.Writer, v exposure.Verdict) {
	writeTasks(out, v, func(task exposure.Task) (lines []string) {
		var others []string
		for i, group := range task.Groups {
			if i < maxTextsOfCause {
				lines = append(lines, someNames(group.Workloads)+": "+group.Why)
			} else {
				others = append(others, group.Workloads...)
			}
		}
		if len(others) > 0 {
			lines = append(lines, someNames(others))
		}
		return lines
	})
}

func writeTasks(out io.Writer, v exposure.Verdict, linesOf func(exposure.Task) []string) {
	for _, section := range v.Sections() {
		printf(out, "\n%s\n", section.Title)
		for _, task := range section.Tasks {
			printf(out, "  %s\n", task)
			for _, line := range linesOf(task) {
				printf(out, "    %s\n", line)
			}
		}
	}
}

func writeBasis(out io.Writer, remarks []string) {
	separator := "\n"
	for _, remark := range remarks {
		printf(out, separator+"%s\n", remark)
		separator = ""
	}
}

// gapsOnlyInWindow leaves out the workloads that a screen has named with their remedies.
func gapsOnlyInWindow(gaps []report.Gap, v exposure.Verdict) []report.Gap {
	isNamed := map[string]bool{}
	for _, w := range v.Workloads {
		isNamed[w.Name] = w.IsExposed()
	}
	return slices.DeleteFunc(gaps, func(gap report.Gap) bool { return isNamed[gap.Workload] })
}

// writeWorkloadPlan writes the answer about files that have no NodePool.
func writeWorkloadPlan(w io.Writer, v exposure.Verdict, isBrief bool) error {
	out := cli.NewScreen(w)
	printf(out, "%s\n", v.Text)
	if isBrief {
		writeTasksInBrief(out, v)
		writeBasis(out, append(v.Remarks(someNames), "--all names every workload."))
	} else {
		writeAllTasks(out, v, time.UTC)
	}
	return out.Err()
}

// failOnGaps returns the error of --fail-on-gaps. A check that has not seen enough does not pass.
func failOnGaps(v exposure.Verdict) error {
	if v.IsAllClear() {
		return nil
	}
	return exitCodeError{exitPlanGaps, errors.New("--fail-on-gaps: " + v.Text)}
}
