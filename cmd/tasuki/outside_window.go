package main

import (
	"errors"
	"io"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
)

func allNames(names []string) string { return strings.Join(names, ", ") }

// writeSections writes all remedies of the verdict about workloads, each with its workloads.
func writeSections(out io.Writer, v exposure.Verdict, zone *time.Location) {
	for _, section := range v.Sections() {
		printf(out, "\n%s\n", section.Title)
		for _, task := range section.Tasks {
			printf(out, "  %s\n", task)
			writeAllEntries(out, task, zone)
		}
	}
}

func writeAllEntries(out io.Writer, task exposure.Task, zone *time.Location) {
	for _, entry := range task.Entries {
		printf(out, "    %s\n", entry)
	}
	for _, drain := range task.Forecast {
		printf(out, "    %s\n", inZone(zone, drain))
	}
}

func writeBasis(out io.Writer, remarks []string) {
	separator := "\n"
	for _, remark := range remarks {
		printf(out, separator+"%s\n", remark)
		separator = ""
	}
}

// writeWorkloadPlan writes only the verdict about workloads: for files that have no NodePool, and for one namespace.
func writeWorkloadPlan(w io.Writer, v exposure.Verdict) error {
	out := cli.NewScreen(w)
	printf(out, "%s\n", v.Text)
	writeSections(out, v, time.UTC)
	writeBasis(out, v.Remarks(allNames))
	return out.Err()
}

// failOnGaps returns the error of --fail-on-gaps. A check that has not seen enough does not pass.
func failOnGaps(v exposure.Verdict) error {
	if v.IsAllClear() {
		return nil
	}
	return exitCodeError{exitPlanGaps, errors.New("--fail-on-gaps: " + v.Text)}
}
