package main

import (
	"io"
	"slices"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
)

// RESTConfig implements cluster.Configured, so that the webhook of gentle drains need not refuse the probe of a command.
func (c personalClient) RESTConfig() *rest.Config { return c.config }

// describeGentleDrains says that they work only if nothing speaks against it. It leaves a cluster without NodePools to the verdict.
func describeGentleDrains(status report.Status) string {
	var sentences []string
	working := slices.IndexFunc(status.Rows, func(o explain.Overview) bool { return o.GentleDrains == explain.Working })
	others := status.OtherNodes
	switch {
	case status.HasOnlyOtherNodes():
		return ""
	case others != nil && (others.GentleDrains != explain.Working || others.Reservation != ""):
		sentences = append(sentences, others.State())
	case working >= 0 && status.Rows[working].GentleDrainsReservation != "":
		sentences = append(sentences, "Evictions reach the webhook of gentle drains, but "+status.Rows[working].GentleDrainsReservation+".")
	case working >= 0, others != nil:
		sentences = append(sentences, "Gentle drains work.")
	}
	if text := describePoolsWithoutHandOvers(status.Rows); text != "" {
		sentences = append(sentences, text)
	}
	return strings.Join(sentences, " ")
}

func describePoolsWithoutHandOvers(overviews []explain.Overview) string {
	var pools []string
	for _, o := range overviews {
		if o.GentleDrains == explain.NotInPolicy {
			pools = append(pools, o.NodePool)
		}
	}
	if len(pools) == 0 {
		return ""
	}
	return "Single replicas in " + human.Some(pools, namesOnScreen) + " still have gaps when others drain their nodes. Their policy needs a surge and surge.restartSingleReplicas."
}

// writeGentleDrains says where the webhook moves pods. If it is not reached, that is a problem of each pool.
func writeGentleDrains(out io.Writer, status report.Status) {
	text := describeGentleDrains(status)
	if status.OtherNodes != nil { // the headline has their state
		text = describePoolsWithoutHandOvers(status.Rows)
	}
	if text != "" {
		printf(out, "\n%s\n", text)
	}
}
