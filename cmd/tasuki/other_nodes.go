package main

import (
	"io"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// writeOtherNodes writes the whole answer of plan and status about a cluster without NodePools.
func writeOtherNodes(w io.Writer, a report.Answer) error {
	out := cli.NewScreen(w)
	v := a.OutsideWindow()
	printf(out, "%s\n%s\n", a.Headline(), v.Text)
	writeProblemsOfOtherNodes(out, a, time.UTC)
	writeSections(out, v, time.UTC)
	writeBasis(out, v.Remarks(allNames))
	if a.IsBeforeInstallation() {
		printf(out, "\n%s Next: %s.\n", v.Outlook(), exposure.OtherNodesGuide)
	}
	return out.Err()
}

func writeProblemsOfOtherNodes(out io.Writer, a report.Answer, zone *time.Location) {
	heading := "Needs a person, outside NodePools"
	if a.HasOnlyOtherNodes() {
		heading = "Needs a person"
	}
	if a.OtherNodes != nil {
		writeProblems(out, heading, a.OtherNodes.Problems, zone)
	}
}
