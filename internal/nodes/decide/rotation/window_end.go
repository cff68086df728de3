package rotation

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// This file says which rotations have to end before their window does.

// latestStart returns when a rotation of c has to start so that it is expected to end inside the window.
func (p *Policy) latestStart(o window.Occurrence, c *NodeClaim) time.Time {
	drain := p.DrainTime(c.GracePeriod)
	pace := min(p.Way().PaceTime, drain) // else the last node would leave no time to the pace (N-283)
	unpaced := times.AddDurations(p.SurgeTime(), drain)
	latest := o.End.Add(-times.AddDurations(unpaced, pace))
	if !p.FinishInWindow && !latest.After(o.Start) { // in a short window, the label does without that reserve
		return o.End.Add(-unpaced)
	}
	return latest
}

// IsTooLate reports whether the rotation of c is expected to end after the open window although the policy or a pod does not want that
// (N-66, N-317).
func (p *Policy) IsTooLate(c *NodeClaim, now time.Time) bool {
	if !p.FinishInWindow && !c.HasWindowPod || c.RequestedRotation() == record.RequestNow {
		return false
	}
	o, open := p.Windows.At(now)
	return open && !o.End.IsZero() && now.After(p.latestStart(o, c)) && (p.FinishInWindow || p.KeepsToWindow(c, now))
}

// TooLateFrom returns when IsTooLate can become true for c in the open window, or the zero time.
func (p *Policy) TooLateFrom(c *NodeClaim, now time.Time) time.Time {
	o, open := p.Windows.At(now)
	if c == nil || !p.FinishInWindow && !c.HasWindowPod || !open || o.End.IsZero() || now.After(p.latestStart(o, c)) {
		return time.Time{}
	}
	return p.latestStart(o, c).Add(1)
}

// NoteWindowClaims tells the NodeClaims what KeepsToWindow needs. Call it when the snapshot has its policy and its labelled pods.
func (s *Snapshot) NoteWindowClaims() {
	p := s.Governance.Policy
	if p == nil || len(s.WindowWorkloads) == 0 {
		return
	}
	var queue []*NodeClaim
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		c.HasWindowPod = len(s.WindowWorkloads[c.NodeName]) > 0
		if c.ExpireAfter != nil && c.Deleting.IsZero() {
			queue = append(queue, c)
		}
	}
	slices.SortFunc(queue, CompareDeadlines)
	perWindow := max(1, p.ThroughputFor(s.NodePool).Capacity)
	for i, c := range queue {
		soon := c.Deadline().Add(p.Measure.Period)
		behind, _ := slices.BinarySearchFunc(queue[i+1:], soon, func(other *NodeClaim, t time.Time) int { return other.Deadline().Compare(t) })
		c.WindowsOfOthers = behind / perWindow
	}
}

// KeepsToWindow reports whether a rotation of c that starts at this time moves its labelled pods only while a window is open (N-317). That
// must cost no node, so it needs a later window that is long enough, and that other nodes do not fill.
func (p *Policy) KeepsToWindow(c *NodeClaim, start time.Time) bool {
	if !c.HasWindowPod || c.RequestedRotation() == record.RequestNow {
		return false
	}
	needed := 1 + c.WindowsOfOthers
	return p.countLaterWindows(c, start, needed) == needed || p.Invalid != ""
}

// countLaterWindows returns how many windows open after a time and are long enough for a rotation of c before it expires. It counts no more than most.
func (p *Policy) countLaterWindows(c *NodeClaim, start time.Time, most int) (count int) {
	const lookAhead = 70 * 24 * time.Hour // more than lies between two monthly windows
	latest := start.Add(lookAhead)
	if c.ExpireAfter != nil {
		latest = times.EarlierOf(latest, c.Deadline().Add(-p.TermsOf(c.Life()).TRot))
	}
	for o, opens := p.Windows.Next(start); opens && o.Start.Before(latest); o, opens = p.Windows.Next(o.Start) {
		if o.End.IsZero() || p.latestStart(o, c).After(o.Start) {
			count++
		}
		if count == most {
			break
		}
	}
	return count
}

// windowPodMustStay takes an attempt back that has become too slow for its window.
func windowPodMustStay(r *Underway) answer {
	if !r.policy.KeepsToWindow(r.Old, r.start()) {
		return answer{}
	}
	o, isOpen := r.policy.Windows.At(r.now)
	end := o.End
	switch {
	case !isOpen, r.policy.Invalid != "":
		end = r.now
	case !r.Way.Paced && !end.IsZero(): // Karpenter's drain cannot be stopped, and evicts most pods at its start
		end = end.Add(-r.policy.DrainTime(r.Old.GracePeriod) / 2)
	}
	why := "the window has no time left for a pod that may move only in a window"
	return r.until(end, goOn, takeBack, Reason{Code: reason.OutOfWindow, Message: why})
}
