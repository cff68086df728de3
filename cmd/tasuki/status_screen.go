package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// writeStatusScreen writes the verdict, what needs a person, what happens now, and a row for each policy.
func writeStatusScreen(w io.Writer, status report.Status, now time.Time) error {
	overviews := status.Rows
	if len(overviews) == 0 {
		return writeStatusTable(w, status, brief, now)
	}
	out := tellStatus(w, overviews)
	s := screen{out, wallClock{now, zoneOfPools(overviews)}}
	var waiting []explain.Problem
	var frozen human.Groups[string]
	var rotations [][]string
	for _, o := range overviews {
		why := reason.Code(o.Reason)
		isInTables := o.Rotation != nil || slices.Contains([]reason.Code{reason.Ungoverned, reason.OutOfWindow, reason.NoCandidate, reason.Frozen}, why)
		if o.IsAllClear() && !isInTables {
			waiting = append(waiting, explain.Problem{NodePool: o.NodePool, Cause: why, Text: o.Detail})
		}
		for _, r := range o.Rotations() {
			rotations = append(rotations, []string{r.NodeClaim, inZone(s.zone, r.Summary), timeInPhase(r, now)})
		}
		for _, freeze := range o.Freezes {
			frozen.Add(inZone(s.zone, freeze), o.NodePool)
		}
	}
	s.writeVerdict(status.Answer)
	heading := "\nFrozen\n"
	for freeze, pools := range frozen.All {
		fmt.Fprint(out, heading)
		writeWrapped(out, "  ", strings.Join(pools, ", ")+": "+freeze)
		heading = ""
	}
	s.writeTable("Now", "  ", firstEvents(rotations))
	for _, awaited := range status.OutsideWindow().AwaitedJobs {
		writeWrapped(out, "  ", inZone(s.zone, awaited.Describe(times.FormatTime)))
	}
	s.writeTable(protectedHeading, "  ", firstEvents(protectedRows(overviews, now)))
	s.writeTable(windowPodsHeading, "  ", firstEvents(windowPodRows(overviews)))
	writeHalfEmpty(out, overviews)
	writeGentleDrains(out, overviews)
	s.writeRemarks("Waiting", waiting)
	s.writeTable("", "", statusRows(overviews, now), statusCuts...)
	writeTasks(out, status.OutsideWindow(), brief, s.zone)
	s.writeFooter(fmt.Sprintf("The verdict covers %d days. --all shows each NodePool, and tasuki explain says why.", report.DefaultDays))
	return out.Err()
}

// statusRows returns one row for all pools of a policy.
func statusRows(overviews []explain.Overview, now time.Time) [][]string {
	poolsOf, sums := human.Groups[string]{}, map[string]*explain.Overview{}
	for _, o := range overviews {
		poolsOf.Add(o.Policy, o.NodePool)
		sum := sums[o.Policy]
		if sum == nil {
			o.Census = maps.Collect(maps.All(o.Census))
			sums[o.Policy] = &o
			continue
		}
		for standing, n := range o.Census {
			sum.Census[standing] += n
		}
		if o.Oldest != nil && (sum.Oldest == nil || o.Oldest.Created.Before(sum.Oldest.Created)) {
			sum.Oldest = o.Oldest
		}
		if o.Last != nil && (sum.Last == nil || goesFirst(o.Last, sum.Last)) {
			sum.Last = o.Last
		}
	}
	rows := [][]string{{"POLICY", "WINDOW", "DUE", "OLDEST", "LAST", "NODEPOOLS"}}
	for policy, pools := range poolsOf.All {
		o := *sums[policy]
		rows = append(rows, []string{cmp.Or(policy, "-"), windowState(o, now), dueCount(o.Census), oldestAge(o), lastResult(o, now), someNames(pools)})
	}
	slices.SortFunc(rows[1:], slices.Compare)
	return rows
}

// goesFirst prefers the later result, but a success of one pool must not hide what went wrong in another.
func goesFirst(a, b *explain.Result) bool {
	if (a.Outcome == rotation.Success) != (b.Outcome == rotation.Success) {
		return b.Outcome == rotation.Success
	}
	return a.At.After(b.At)
}

// zoneOfPools returns the time zone of all pools that have a policy, or UTC if they have several.
func zoneOfPools(overviews []explain.Overview) *time.Location {
	var zones []*time.Location
	for _, o := range overviews {
		if o.Policy != "" {
			zones = append(zones, o.Zone)
		}
	}
	return report.OneZone(zones)
}

// writeGentleDrains says where the webhook moves pods. If it is not reached, that is a problem of each pool.
func writeGentleDrains(out io.Writer, overviews []explain.Overview) {
	pools := map[explain.GentleDrains][]string{}
	for _, o := range overviews {
		pools[o.GentleDrains] = append(pools[o.GentleDrains], o.NodePool)
	}
	writeWorkingWebhook(out, overviews)
	if len(pools[explain.NotInPolicy]) > 0 {
		printf(out, "\nSingle replicas in %s still have gaps when others drain their nodes. Their policy needs a surge and surge.restartSingleReplicas.\n", human.Some(pools[explain.NotInPolicy], 3))
	}
}
