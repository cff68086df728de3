package report

import (
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// causeBehind returns WindowTooShort for a node that gets no turn because its rotation fits into none of its windows (N-66). More speed would
// not help it. Any other cause comes back as it is.
func (f facts) causeBehind(cause reason.Code, claim string) reason.Code {
	p := f.pool.Governance.Policy
	if !p.FinishInWindow || !forecast.LacksTurn(cause) {
		return cause
	}
	name, _, _ := strings.Cut(claim, "+") // a later node takes as long as the one that it follows
	c := f.pool.ClaimNamed(name)
	if c == nil {
		return cause
	}
	for _, window := range p.Windows.Between(f.now, f.to.Add(p.Measure.Period)) {
		if window.Start.IsZero() || !p.IsTooLate(c, window.Start) {
			return cause
		}
	}
	return reason.WindowTooShort
}

// describeCause returns the end of a sentence about a result of causeBehind, or "".
func describeCause(cause reason.Code) string {
	if cause != reason.WindowTooShort {
		return ""
	}
	return " (with surge.finishInWindow, no window is long enough for a rotation)"
}
