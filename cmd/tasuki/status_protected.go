package main

import (
	"cmp"
	"io"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

const protectedHeading = "Protected from consolidation"

// writeProtected names the nodes of each pool whose protection ends together.
func writeProtected(out io.Writer, overviews []explain.Overview, now time.Time) {
	heading := "\n" + protectedHeading + "\n"
	for _, o := range overviews {
		for end, nodes := range protectedUntil(o, now).All {
			printf(out, heading+"  %s, %s: %s\n", o.NodePool, end, strings.Join(nodes, ", "))
			heading = ""
		}
	}
	heading = "\n" + windowPodsHeading + "\n"
	for _, row := range windowPodRows(overviews) {
		printf(out, heading+"  %s\n", strings.Join(row, ": "))
		heading = ""
	}
}

func protectedUntil(o explain.Overview, now time.Time) *human.Groups[string] {
	var nodes human.Groups[string]
	for _, n := range o.Protected {
		nodes.Add(protectionEnd(n, now), cmp.Or(o.Mentions.ClaimOf[n.Node], n.Node))
	}
	return &nodes
}

func protectionEnd(n rotation.ProtectedNode, now time.Time) string {
	switch {
	case n.IsOver:
		return "until the controller or tasuki cleanup runs"
	case n.Until.IsZero():
		return n.For.Ends()
	}
	return "for up to " + roughly(n.Until.Sub(now))
}

const windowPodsHeading = "Workloads that move only in the window"

// windowPodRows names the workloads for which each node is kept, unless a drain can stop them outside the window all the same.
func windowPodRows(overviews []explain.Overview) (rows [][]string) {
	for _, o := range overviews {
		canStop := o.OutsideWindow.Unproven()
		for _, n := range o.Protected {
			for _, name := range n.Workloads {
				if canStop[name] {
					continue
				}
				rows = append(rows, []string{cmp.Or(o.Mentions.ClaimOf[n.Node], n.Node), name})
			}
		}
	}
	return rows
}
