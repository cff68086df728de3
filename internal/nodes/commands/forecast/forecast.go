// Package forecast plays the decisions of package rotation into the future, and says what they cost. It does no I/O and reads no clock.
package forecast

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/window"
)

// ExpectedRotation is what a forecast says about one NodeClaim: when it is rotated, or why not.
type ExpectedRotation struct {
	NodeClaim string // a NodeClaim that does not exist yet has a name like "blue-a+2", see successorName
	Created   time.Time
	Deadline  time.Time // zero if it never expires

	Start      time.Time         // of the rotation; for a lost NodeClaim its deadline
	Occurrence window.Occurrence // in which the rotation starts
	Mode       string            // ModeSurge, ModeFallback or ModeSurgeless
	Drifted    bool              // it differs from its NodePool or from the machine image

	// Lost says what kept the NodeClaim from being rotated until it expired. It is empty for a
	// NodeClaim that is rotated.
	Lost string
}

// IsOfLaterNode reports whether the NodeClaim does not exist yet.
func (r ExpectedRotation) IsOfLaterNode() bool { return strings.Contains(r.NodeClaim, "+") }

// How returns how the NodeClaim is rotated, for tables.
func (r ExpectedRotation) How() string {
	if r.Drifted {
		return r.Mode + ", drifted"
	}
	return r.Mode
}

// Margin returns how long before its deadline the rotation starts. A rotation with a margin of at
// least t_rot ends in time. It returns 0 if there is no deadline.
func (r ExpectedRotation) Margin() time.Duration {
	if r.Deadline.IsZero() {
		return 0
	}
	return r.Deadline.Sub(r.Start)
}

// CountLost returns how many entries of a forecast are losses.
func CountLost(turns []ExpectedRotation) (n int) {
	for _, t := range turns {
		if t.Lost != "" {
			n++
		}
	}
	return n
}

// Forecast returns the rotations and losses of one NodePool that begin between from and to, ordered by start. It ignores all
// other NodePools.
func Forecast(s rotation.Snapshot, from, to time.Time) []ExpectedRotation {
	return ForecastPools([]*rotation.Snapshot{&s}, from, to)[0]
}

// ForecastPools returns the forecast of each NodePool. They are played together, because they share the limit of rotations at
// a time (N-39).
//
// It lets the controller decide again and again while a simulated Karpenter answers: a surge and a drain
// take as long as usual (see UsualDurations), a NodeClaim is deleted at its deadline, and a
// deleted NodeClaim gets a successor from the template of the NodePool. A node that is not Ready
// yet counts as Ready when it becomes due.
func ForecastPools(pools []*rotation.Snapshot, from, to time.Time) [][]ExpectedRotation {
	return playPools(pools, from, to, func(int, ExpectedRotation) bool { return false })
}

// Foresees reports whether ForecastPools would have an entry that matches. It stops at the first one. pool is a position in pools.
func Foresees(pools []*rotation.Snapshot, from, to time.Time, matches func(pool int, r ExpectedRotation) bool) bool {
	return playPools(pools, from, to, matches) == nil
}

// playPools returns the forecasts, or nil as soon as stop returns true.
func playPools(pools []*rotation.Snapshot, from, to time.Time, stop func(int, ExpectedRotation) bool) [][]ExpectedRotation {
	forecasts, shared, down := make([]*forecast, len(pools)), newReplicas(pools, from), countRecovering(pools, from)
	for i, s := range pools {
		if s.Governance.Policy != nil {
			forecasts[i] = newForecast(withoutTemporaryProblems(*s, down, from), shared, from, to)
		}
	}
	if slices.ContainsFunc(pools, (*rotation.Snapshot).Lacks) { // the caller will ask again
		clear(forecasts)
	}
	for last, now := -1, from; ; {
		if last = nextToPlay(forecasts, last, now); last < 0 {
			break
		}
		f := forecasts[last]
		now = f.wake
		before, wasActive := rotation.RotationIn(f.pool.NodePool, "")
		f.pool.Elsewhere = rotationsBeside(f, forecasts)
		known, departures := len(f.found), shared.departures
		f.wake = f.advance(now)
		for _, r := range f.found[known:] {
			if stop(last, r) {
				return nil
			}
		}
		if after, active := rotation.RotationIn(f.pool.NodePool, ""); reflect.DeepEqual(after, before) && active == wasActive && departures == shared.departures {
			continue
		}
		for _, other := range forecasts { // another rotation may begin now
			if other != nil && other.waitsForOthers {
				other.wake = now
			}
		}
	}
	found := make([][]ExpectedRotation, len(pools))
	for i, f := range forecasts {
		if f != nil {
			found[i] = f.found
			SortByStart(f.found)
		}
	}
	return found
}

// nextToPlay returns the position of the forecast that has something to do next, or -1. Within one instant they take turns, so a pool that waits
// goes before the one that has just ended a rotation. The controller does that, too, because it pauses after a write.
func nextToPlay(forecasts []*forecast, last int, now time.Time) int {
	next := -1
	for i, f := range forecasts {
		if f == nil || f.wake.IsZero() {
			continue
		}
		if i > last && f.wake.Equal(now) {
			return i
		}
		if next < 0 || f.wake.Before(forecasts[next].wake) {
			next = i
		}
	}
	return next
}

// SortByStart puts entries into the order of a forecast.
func SortByStart(turns []ExpectedRotation) {
	slices.SortStableFunc(turns, func(a, b ExpectedRotation) int {
		return cmp.Or(a.Start.Compare(b.Start), strings.Compare(a.NodeClaim, b.NodeClaim))
	})
}

func rotationsBeside(f *forecast, all []*forecast) []rotation.RotationElsewhere {
	var beside []rotation.RotationElsewhere
	for _, other := range all {
		if other == nil || other == f {
			continue
		}
		if r, active := rotation.RotationIn(other.pool.NodePool, other.policy.Name); active {
			beside = append(beside, r)
		}
	}
	return beside
}

// advance plays what happens in the NodePool at a time. It returns when something happens next, or the zero time if nothing
// does before the forecast ends.
func (f *forecast) advance(now time.Time) time.Time {
	for {
		f.letKarpenterWork(now)
		if len(f.found) >= f.most {
			f.end = times.EarlierOf(f.end, now)
		}
		if !now.Before(f.end) && len(f.group(now)) == 0 {
			break
		}
		view, candidateChanges := f.visiblePool(now)
		d := view.Outline(now)
		if f.policy.Way().Overlaps && !now.Before(f.end) && len(d.Plan) > 0 && d.Plan[0].Act == rotation.ActClaimAnchor {
			d.Plan = nil // paced rotations overlap, so a busy pool would never be without one
		}
		for _, step := range d.Plan {
			f.applyStep(step, now)
		}
		if len(d.Plan) > 0 && d.Plan[len(d.Plan)-1].Act == rotation.ActReleaseAnchor { // another pool may take the turn
			return now
		} else if len(d.Plan) > 0 {
			continue
		}
		group := f.group(now)
		f.settled = f.settled || !slices.ContainsFunc(group, func(name string) bool { return slices.Contains(f.resumed, name) })
		reasonIsHidden := d.Active != "" && len(group) == 0 // the decision is about a stuck drain
		f.waitsForOthers = reasonIsHidden || d.Reason.Code == reason.MaxRotations || len(f.replicas.leaving) > 0
		next := times.EarlierOf(d.Wake, f.nextEvent())
		if scope := d.Reason.Code.Scope(); d.Active != "" || scope == reason.OfCandidate || scope == reason.OfPods { // another NodeClaim may go first, or join the group
			next = times.EarlierOf(next, candidateChanges)
		}
		if 0 < len(group) && len(group) < f.policy.MaxUnavailable {
			next = times.EarlierOf(next, f.zonesMixFrom(now, next))
		}
		return next
	}
	f.waitsForOthers = false
	return time.Time{}
}

// recordRotation notes that the rotation under way replaces this NodeClaim, and returns its way.
func (f *forecast) recordRotation(c *simulatedClaim) rotation.Way {
	o, _ := f.policy.Windows.At(c.started)
	all := f.pool.Rotations()
	r := all[slices.IndexFunc(all, func(r *rotation.Rotation) bool { return r.Claim == c.Name })]
	f.found = append(f.found, ExpectedRotation{
		NodeClaim: c.Name, Created: c.Created, Deadline: f.pool.NodePool.EndOfLife(&c.NodeClaim), Start: c.started, Occurrence: o, Mode: r.Mode, Drifted: !c.Drifted.IsZero(),
	})
	return r.Way
}

// whyNotRotated returns the code of the reason why a NodeClaim was not rotated before its deadline.
func (f *forecast) whyNotRotated(c *simulatedClaim, now time.Time) string {
	isLate := f.missedHandOver(c, now) // an earlier turn would have saved it
	if standing, _ := f.standingNow(c, now); standing != reason.Eligible && !isLate {
		return string(standing)
	}
	view, _ := f.visiblePool(now)
	why := reasonForLoss(&view, view.Outline(now), &c.NodeClaim, f.begin, now)
	if scope := reason.Code(why).Scope(); isLate && (scope == reason.OfPods || why == string(reason.NoCandidate)) {
		return string(reason.Eligible)
	}
	if LacksTurn(reason.Code(why)) && f.wasHeldTooLong(c) {
		return string(reason.DrainBlocked)
	}
	return why
}

// LacksTurn reports whether a node is lost only because others were replaced in its time.
func LacksTurn(cause reason.Code) bool {
	return cause.Scope() == reason.OfRotation && !cause.NeedsPerson() ||
		slices.Contains([]reason.Code{reason.OutOfWindow, reason.Eligible, reason.Cooldown, reason.Disruption, reason.InFlight}, cause)
}

// reasonForLoss returns why an eligible NodeClaim expires, given the decision at its deadline. It returns
// "eligible" if nothing prevents a rotation any more, but the deadline comes first. If no window is open at the deadline, the last
// one since the start of the forecast says why.
func reasonForLoss(s *rotation.Snapshot, d rotation.Decision, c *rotation.NodeClaim, start, deadline time.Time) string {
	if d.Reason.Code == reason.Sweeping { // that takes a moment, and costs no node
		swept := *s
		swept.Unswept = true
		d = swept.Outline(deadline)
	}
	p := s.Governance.Policy
	_, short := s.HeadroomFinding(p, c)
	lacksRoom := short && p.Way().Surges
	couldBegin := !d.Reason.Applies() || len(d.Plan) > 0 && d.Plan[0].Act == rotation.ActClaimAnchor
	switch {
	case couldBegin && lacksRoom: // only a fallback could begin, and it comes too late
		return string(reason.InsufficientHeadroom)
	case couldBegin:
		return string(reason.Eligible)
	case d.Reason.Code != reason.OutOfWindow:
		return string(d.Reason.Code)
	}
	due, _ := p.DueAfter(s.LifeOf(c))
	windows := p.Windows.Between(times.LaterOf(due, start), deadline)
	if len(windows) == 0 {
		return string(reason.ExpiresBeforeWindow)
	}
	lastMoment := times.EarlierOf(windows[len(windows)-1].End, deadline).Add(-1)
	why := reason.OutOfWindow
	if lacksRoom {
		why = reason.InsufficientHeadroom
	}
	return string(cmp.Or(s.WhyOnHold(p, lastMoment).Code, why))
}
