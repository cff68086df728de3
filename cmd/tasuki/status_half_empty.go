package main

import (
	"fmt"
	"io"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// writeHalfEmpty says of each half-empty node why it stays protected, and how to release it.
func writeHalfEmpty(out io.Writer, overviews []explain.Overview) {
	heading := "\nHalf-drained nodes\n"
	for _, o := range overviews {
		for _, n := range o.Protected {
			if n.For != rotation.ForHalfEmpty || n.IsOver {
				continue
			}
			fmt.Fprint(out, heading)
			heading = ""
			writeWrapped(out, "  ", describeHalfEmpty(n))
			printf(out, "    %s\n", n.Release)
		}
	}
}

func describeHalfEmpty(n rotation.ProtectedNode) string {
	return fmt.Sprintf("Node %s stays protected, because %s. When its pods can start on other nodes, you can release it:", n.Node, n.Why)
}
