package workload

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// silenceTime is after how long a missing pod counts as refused if its owner does not say why, as a StatefulSet never does.
const silenceTime = 30 * time.Second

// WithoutSuccessors describes each workload that is not back because its new pods are refused.
func (l *Ledger) WithoutSuccessors() []string {
	return l.describe(func(e entry) bool {
		switch {
		case e.Counted || e.isBack() || e.uncreated() == 0:
			return false
		case e.Refused.Refusal != "":
			return true
		case e.Refused.Excess != nil: // a quota has room again when the old pod has ended
			return !e.hasTerminatingPod()
		}
		ownerWaits := e.hasTerminatingPod() || e.Ordered && e.count(e.isDown) > 0
		return !ownerWaits && l.Now.Sub(times.LaterOf(l.Began, l.LastStep)) >= silenceTime
	})
}
