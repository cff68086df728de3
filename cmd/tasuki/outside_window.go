package main

import (
	"io"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/explain"
)

// writeOutsideWindow names the workloads for which the label promises nothing, at most so many for each cause, the earliest first.
func writeOutsideWindow(out io.Writer, stops []explain.StopOutsideWindow, zone *time.Location, most int) {
	if len(stops) > 0 {
		printf(out, "\n%s\n", explain.TitleOutsideWindow)
	}
	slices.SortStableFunc(stops, func(a, b explain.StopOutsideWindow) int { return a.At.Compare(b.At) })
	ofCause := map[explain.StopCause][]explain.StopOutsideWindow{}
	for _, stop := range stops {
		ofCause[stop.Cause] = append(ofCause[stop.Cause], stop)
	}
	for _, stop := range stops {
		if same := ofCause[stop.Cause]; stop == same[0] {
			writeStopsOfOneCause(out, same, zone, most)
		}
	}
}

func writeStopsOfOneCause(out io.Writer, stops []explain.StopOutsideWindow, zone *time.Location, most int) {
	var workloads human.Groups[string]
	for _, stop := range stops[:min(len(stops), most)] {
		workloads.Add(stop.Why(), stop.Workload+" on "+stop.NodeClaim)
	}
	for why, names := range workloads.All {
		writeWrapped(out, "  ", human.Some(names, len(names))+": "+inZone(zone, why))
	}
	if len(stops) > most {
		printf(out, "  and %d more\n", len(stops)-most)
	}
	if remedy := stops[0].Remedy(); remedy != "" {
		writeWrapped(out, "    ", "To do: "+remedy)
	}
}
