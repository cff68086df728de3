package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// Overflow is the drifted nodes with labelled pods for which their first window has no turn. Karpenter gets them in that window (N-314).
// A forecast does not play that, so it has later turns for them.
type Overflow struct {
	Window     window.Occurrence
	NodeClaims []string
}

// overflowOf leaves out the NodeClaims that Karpenter may replace already.
func overflowOf(s *rotation.Snapshot, turns []forecast.ExpectedRotation, leftAlready []string, now time.Time) (found Overflow) {
	for _, t := range turns {
		if !t.Drifted || t.Lost != "" || slices.Contains(leftAlready, t.NodeClaim) {
			continue
		}
		c := s.ClaimNamed(t.NodeClaim)
		if c == nil || !c.HasWindowPod || s.KeepsDatabase(c, now) {
			continue
		}
		first := firstWindowAfter(c.Drifted, turns)
		lacksTurn := !first.End.IsZero() && !t.Start.Before(first.End)
		isSameWindow := len(found.NodeClaims) == 0 || first.Start.Equal(found.Window.Start)
		if lacksTurn && isSameWindow && s.NodePool.AllowsDrift(times.LaterOf(first.Start, now)) {
			found.Window = first
			found.NodeClaims = append(found.NodeClaims, c.Name)
		}
	}
	return found
}

// firstWindowAfter returns the first window that opens after a time and has a rotation, or the zero value.
func firstWindowAfter(at time.Time, turns []forecast.ExpectedRotation) window.Occurrence {
	for _, t := range turns {
		if t.Lost == "" && t.Occurrence.Start.After(at) {
			return t.Occurrence
		}
	}
	return window.Occurrence{}
}

// driftEnds returns when the last node is replaced that has drifted by now, or the zero time if one of them is not.
func driftEnds(s *rotation.Snapshot, turns []forecast.ExpectedRotation, overflow Overflow) (end time.Time) {
	left := 0
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; !c.Drifted.IsZero() && c.Deleting.IsZero() {
			left++
		}
	}
	for _, t := range turns {
		if !t.Drifted || t.Lost != "" {
			continue
		}
		left--
		at := t.Start
		if slices.Contains(overflow.NodeClaims, t.NodeClaim) {
			at = overflow.Window.End
		}
		end = times.LaterOf(end, at)
	}
	if left > 0 {
		return time.Time{}
	}
	return end
}

// MayGoToKarpenter reports whether Karpenter may replace a drifted NodeClaim before its turn in the forecast.
func (p Plan) MayGoToKarpenter(claim string) bool {
	return slices.Contains(p.LeftToKarpenter, claim) || slices.Contains(p.Overflow.NodeClaims, claim)
}

// DescribeEarlyReplacements returns sentences about those NodeClaims. at writes a time, and some lists names.
func (p Plan) DescribeEarlyReplacements(at func(time.Time) string, some func([]string) string) (lines []string) {
	if left := p.LeftToKarpenter; len(left) > 0 {
		lines = append(lines, fmt.Sprintf("Karpenter may replace %s now, before tasuki does: %s", human.Count(len(left), "drifted node"), some(left)))
	}
	if left := p.Overflow.NodeClaims; len(left) > 0 {
		lines = append(lines, fmt.Sprintf("The window at %s has no turn for %s, so Karpenter may replace them in it: %s",
			at(p.Overflow.Window.Start), human.Count(len(left), "drifted node"), some(left)))
	}
	return lines
}
