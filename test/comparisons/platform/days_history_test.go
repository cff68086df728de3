package platform

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// historyMargin is by how much "tasuki history" may differ in a time or a length. The times of pods have whole seconds.
const historyMargin = 2 * time.Second

// recorded is an interruption as "tasuki history" has it.
type recorded struct {
	counted
	at time.Time
}

func (r recorded) String() string {
	return fmt.Sprintf("%+v at %s", r.counted, r.at.Format(time.TimeOnly))
}

// readInterruptions returns what "tasuki history" has about a set-up.
func (w *week) readInterruptions(c cluster) (all []recorded) {
	h, err := (&report.Inspector{Client: w.Client, Namespace: lab.ControllerNamespace, Now: time.Now}).History(w.Context(), nil)
	kit.Must(w, err)
	add := func(kind interruption.Kind, g history.Gap) {
		length, _ := time.ParseDuration(g.Duration) // 0 fails the comparison
		if g.Namespace == c.name {
			all = append(all, recorded{counted{Kind: kind, Workload: g.Name, Cause: cause(g.Cause), Length: length}, g.Time})
		}
	}
	for _, e := range h.Entries {
		for _, gap := range e.Gaps {
			add(interruption.Gap, gap)
		}
		for _, lost := range e.LostMajorities {
			add(interruption.LostMajority, lost.Gap)
		}
		for _, job := range e.EndedJobs {
			add(interruption.EndedJob, history.Gap{Namespace: job.Namespace, Name: job.Name, Time: job.Time, Cause: job.Cause})
		}
	}
	return all
}

// compareWithHistory expects each interruption by a drain once, with its cause, time and length. It expects no release.
func (w *week) compareWithHistory(c cluster, one counted, at time.Time) {
	var found []recorded
	agrees := kit.Wait(time.Minute, func() bool {
		found = slices.DeleteFunc(w.readInterruptions(c), func(r recorded) bool {
			return r.Kind != one.Kind || r.Workload != one.Workload || r.at.Sub(at).Abs() > historyMargin
		})
		if one.Cause == byRelease {
			return len(found) == 0
		}
		return len(found) == 1 && found[0].Cause == one.Cause && (found[0].Length-one.Length).Abs() <= historyMargin
	})
	if !agrees {
		w.disagree(c, "the benchmark has %+v at %s, and the history has %+v", one, at.Format(time.TimeOnly), found)
	}
}

// compareTotals finds the interruptions that only the history has. Before the first day, consolidation causes some in an open window.
func (w *week) compareTotals(firstDay time.Time) {
	for _, c := range w.clusters {
		if !c.setUp().hasTasuki() {
			continue
		}
		own := w.result.Of[c.setUp()].count(func(counted) bool { return true })
		found := slices.DeleteFunc(w.readInterruptions(c), func(r recorded) bool { return r.at.Before(firstDay) })
		if len(found) != own {
			w.disagree(c, "the benchmark has %d interruptions, and the history has %d: %v", own, len(found), found)
		}
	}
}

func (w *week) disagree(c cluster, format string, args ...any) {
	result, text := w.result.Of[c.setUp()], fmt.Sprintf(format, args...)
	result.Disagreements = append(result.Disagreements, text)
	w.printf("%s: %s", c.name, text)
}
