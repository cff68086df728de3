package forecast

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// DelayedByExpiries returns the rotations that an expiry can push out of the last window of their node. The pods of an expired node wait for a
// launch, which may take up to readyTimeout, and the rotation under way waits for those pods. A forecast does not play that wait.
func DelayedByExpiries(pools []*rotation.Snapshot, turns [][]ExpectedRotation) (delayed []ExpectedRotation) {
	var expiries []time.Time // of all pools, which may share workloads
	for _, t := range slices.Concat(turns...) {
		if t.Lost != "" {
			expiries = append(expiries, t.Deadline)
		}
	}
	for i, s := range pools {
		for _, t := range turns[i] {
			isBefore := func(expiry time.Time) bool { return t.Occurrence.Contains(expiry) && expiry.Before(t.Start) }
			if startsAtTheLastMoment(s.Governance.Policy, t) && slices.ContainsFunc(expiries, isBefore) {
				delayed = append(delayed, t)
			}
		}
	}
	return delayed
}

func startsAtTheLastMoment(p *rotation.Policy, t ExpectedRotation) bool {
	if t.Lost != "" || t.Deadline.IsZero() || t.Occurrence.End.IsZero() || t.Occurrence.End.Sub(t.Start) > p.ReadyTimeout {
		return false
	}
	next, comes := p.Windows.Next(t.Start)
	return !comes || !next.Start.Before(t.Deadline)
}
