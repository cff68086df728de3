package main

import (
	"io"
	"time"

	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// writeOtherNodes writes the answer of plan and status about a cluster without NodePools.
func writeOtherNodes(w io.Writer, a report.Answer, level detail) error {
	out := cli.NewScreen(w)
	v := a.OutsideWindow()
	printf(out, "%s\n%s\n", a.Headline(), v.Text)
	writeTasks(out, v, level, time.UTC)
	writeBasis(out, v.Remarks(allNames))
	if endsWithOutlook(a) {
		printf(out, "\n%s Next: %s.\n", v.Outlook(), exposure.OtherNodesGuide)
	}
	return out.Err()
}

// endsWithOutlook reports whether the answer is for somebody who has neither Karpenter nor tasuki, and has exposed workloads.
func endsWithOutlook(a report.Answer) bool {
	return a.HasOnlyOtherNodes() && !a.OtherNodes.IsInstalled() && a.OutsideWindow().Exposed > 0
}
