package report

import (
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// causeBehind says why a node gets no turn if more speed would not help it. Any other cause comes back as it is.
func (f facts) causeBehind(cause reason.Code, claim string) reason.Code {
	lacksRoom := func(found rotation.Finding) bool { return found.Code == string(reason.NoHeadroom) }
	switch {
	case !forecast.LacksTurn(cause):
		return cause
	case f.fitsNoWindow(claim):
		return reason.WindowTooShort
	case slices.ContainsFunc(f.plan.Findings, lacksRoom):
		return reason.InsufficientHeadroom
	}
	return cause
}

// fitsNoWindow reports whether the rotation of a node has to end in its window, and is longer than each (N-66).
func (f facts) fitsNoWindow(claim string) bool {
	p := f.pool.Governance.Policy
	if !p.FinishInWindow {
		return false
	}
	name, _, _ := strings.Cut(claim, "+") // a later node takes as long as the one that it follows
	c := f.pool.ClaimNamed(name)
	if c == nil {
		return false
	}
	for _, window := range p.Windows.Between(f.now, f.to.Add(p.Measure.Period)) {
		if window.Start.IsZero() || !p.IsTooLate(c, window.Start) {
			return false
		}
	}
	return true
}

// describeCause returns the end of a sentence about a result of causeBehind, or "".
func describeCause(cause reason.Code) string {
	if cause != reason.WindowTooShort {
		return ""
	}
	return " (with surge.finishInWindow, no window is long enough for a rotation)"
}
