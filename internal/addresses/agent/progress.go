package agent

import (
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// progress remembers when each profile last carried out a change, or was working on one. It tells a long queue from a host whose calls
// fail. Any goroutine may use it.
type progress struct {
	last sync.Map // a time.Time by providerRef
}

func (p *progress) noteOutcome(t capture.Target, outcome provider.Outcome, now time.Time) {
	switch outcome {
	case provider.OutcomeDone, provider.OutcomeAgain, provider.OutcomePending:
		p.last.Store(t.ProviderRef, now)
	}
}

// stalledSince returns since when the running attempt of an action has seen no progress, neither its own nor that of another attempt.
func (p *progress) stalledSince(action *capture.Action) time.Time {
	last, ok := p.last.Load(action.ProviderRef)
	if ok && last.(time.Time).After(action.Updated) {
		return last.(time.Time)
	}
	return action.Updated
}

// onlyLackedTime reports whether an attempt has used up its time while changes were getting through.
func (p *progress) onlyLackedTime(action *capture.Action, outcome provider.Outcome, now time.Time) bool {
	isUnfinished := outcome == provider.OutcomeRetry || outcome == provider.OutcomeUnknown
	isOutOfTime := now.Sub(action.Updated) >= provider.CallTime
	return isUnfinished && isOutOfTime && p.stalledSince(action).After(action.Updated)
}

// forgiveFailures gives the other addresses of a pool a new chance after one has arrived.
func (a *Agent) forgiveFailures(pool string) {
	for key, setback := range a.setbacks {
		if key.Pool == pool && setback.Epoch == a.view.CurrentClaim(key).Epoch {
			a.setbacks[key] = setback.AfterProgress()
		}
	}
}
