package rotation

import (
	"time"
)

// This file says when Karpenter may move a pod with the label pods.LabelMoveInWindow (N-315).

// consolidationTime is how long before the end of a window such nodes are protected again, so that a consolidation ends inside it. A short window
// gives only a quarter of its time to that.
const consolidationTime = 10 * time.Minute

// isWindowShut reports whether these pods have to stay now, and when that can change. A policy that can never open a window keeps no pod,
// because that would have no end.
func (s *Snapshot) isWindowShut(now time.Time) (isShut bool, changes time.Time) {
	p := s.Governance.Policy
	if len(s.WindowWorkloads) == 0 || p.Invalid != "" {
		return false, time.Time{}
	}
	freeze := poolIsFrozen(s, p, nil, now)
	if freeze.Applies() {
		return true, freeze.Until
	}
	o, isOpen := p.Windows.At(now)
	if isOpen && o.End.IsZero() {
		return false, time.Time{}
	}
	shuts := o.End.Add(-min(consolidationTime, o.End.Sub(o.Start)/4))
	if isOpen && now.Before(shuts) {
		return false, shuts
	}
	next, opens := p.Windows.Next(now)
	return opens, next.Start
}

// isKeptBetweenWindows reports whether the node has such a pod, and its policy has times without a window.
func (s *Snapshot) isKeptBetweenWindows(node string) bool {
	p := s.Governance.Policy
	return len(s.WindowWorkloads[node]) > 0 && p != nil && !p.Measure.Continuous
}
