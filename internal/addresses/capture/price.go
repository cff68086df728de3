package capture

import (
	"slices"
	"time"
)

// A move pays only if the fault lasts longer than the move. Nobody knows how long a fault will last. But if a member waits as long as a
// move takes, clients lose at most twice as much as with the better choice.

// Trouble is what one decision tells the next one about the faults of a group. A restart of the agent forgets it.
type Trouble struct {
	Moves    int       // because of a fault, since a holder has last served for staysCalm
	LastMove time.Time // when the last of them was complete
	Flapping bool      // they have not ended the failures

	futile   int // those of Moves since a holder has last served well
	holder   Holder
	served   time.Time          // when the holder last began to serve the clients; zero if it has not
	since    time.Time          // since when it has not served; zero while it does
	isSilent bool               // otherwise, its service fails
	former   Holder             // was replaced because of a fault, and its successor does not have the addresses yet
	failures map[string]failure // by member, until failureCounts after their end
	outages  outages
	loop     crashLoop
	rivalry  rivalry
}

// failure is the last time in which the service of a member did not work.
type failure struct {
	ended time.Time // zero while it lasts
	moves int       // how often the addresses have left the member because of this failure or earlier ones
}

// outages adds up the recent faults of a holder, so that a crash loop is replaced although no single fault pays for a move.
type outages struct {
	of    Holder
	sum   time.Duration // the time without service, less two thirds of the time with it
	at    time.Time     // when sum was right
	grows bool          // the holder fails, and another member would do better
}

const (
	servesWell  = 10 * time.Second // a holder that has served for so long shows that the move to it has helped
	longestRest = 20 * time.Second // of a holder that fails without a pause. With the time to notice that, it is below 30 seconds
	staysCalm   = 45 * time.Second // ends a series of moves. An overload can need longer than servesWell to follow the addresses
)

// followTrouble brings the trouble of the last decision up to date.
func (e *election) followTrouble() {
	t, c := &e.trouble, e.current
	if t.holder != e.holder {
		if t.former = t.holder; t.since.IsZero() || e.Absent.Drained[string(t.holder)] {
			t.former = None
		}
		t.holder, t.served, t.since = e.holder, time.Time{}, time.Time{}
	}
	switch {
	case c != nil && c.Bar == "" && c.Service == "" && c.Has.getsTraffic() && (t.served.IsZero() || !t.since.IsZero()):
		t.served, t.since = e.now, time.Time{}
	case c == nil, c.Bar == BarDrain, c.Bar == "" && c.Service == "", !c.wouldServeIfRecovered():
		t.since = time.Time{}
	case c.Bar == "" && c.Service == BarCutOff && t.isSilent: // the agent of a host that returns can answer before the next probe
		t.since, t.isSilent = e.now, false
	case c.Bar == BarDead:
		t.since, t.isSilent = earlier(t.since, e.now.Add(-e.Absent.SilentFor[c.Node])), true
	default:
		t.since, t.isSilent = earlier(t.since, e.now), false
	}
	t.failures, t.outages = e.followFailures(), e.followOutages(t.outages)
	t.loop = e.followCrashLoop(t.loop)
	wasRival := t.IsRival()
	t.rivalry = e.followRivalry(t.rivalry)
	if t.IsRival() != wasRival {
		e.wakeAt(e.now) // the next pass reports it
	}
	e.countMoves()
}

// countMoves follows the moves that faults have caused. A switchover is no fault.
func (e *election) countMoves() {
	t, c := &e.trouble, e.current
	if c != nil && t.former != None && c.Has.getsTraffic() {
		if f, hasFailed := t.failures[string(t.former)]; hasFailed {
			t.failures[string(t.former)] = failure{f.ended, f.moves + 1}
		}
		t.Moves, t.futile, t.LastMove, t.former = t.Moves+1, t.futile+1, e.now, None
	}
	e.forgetPromotion()
	switch {
	case e.pool.HasPrimary(), e.hasServedFor(staysCalm), e.now.Sub(t.LastMove) > failureCounts:
		t.Moves, t.futile, t.Flapping = 0, 0, false
	case e.hasServedFor(servesWell):
		t.futile = 0
	}
	failsAgain := e.serviceFails() && c.Service != BarDormant
	t.Flapping = t.Flapping || t.futile > 2 || failsAgain && (t.futile == 2 || t.Moves > 2)
	if end := t.served.Add(staysCalm + e.pool.Health.timeToFail(true)); t.Flapping && end.After(e.now) {
		e.wakeAt(end)
	}
}

func (e *election) serviceFails() bool { return !e.trouble.since.IsZero() && !e.trouble.isSilent }

// hasServedFor reports whether the holder has served for some time without a pause, until now or until its current fault.
func (e *election) hasServedFor(d time.Duration) bool {
	return !e.trouble.served.IsZero() && e.servedUntil().Sub(e.trouble.served) >= d
}

// servedUntil returns until when the holder has certainly served. Its report changes only after several checks have failed.
func (e *election) servedUntil() time.Time {
	if e.trouble.since.IsZero() {
		return e.now.Add(-e.pool.Health.timeToFail(true))
	}
	return e.trouble.since.Add(-e.pool.Health.timeToFail(e.current.Hangs))
}

// followOutages brings the sum up to date. It stays with the member that has the addresses, so a claim that is given back does not reset it.
func (e *election) followOutages(o outages) outages {
	c := e.current
	switch passed := e.now.Sub(o.at); {
	case o.of != e.holder && c != nil && c.Has.getsTraffic():
		o = outages{of: e.holder}
	case o.grows:
		o.sum = min(o.sum+passed, e.outageLimit())
	default: // more slowly than it grows, because the checks miss the beginning of each outage
		o.sum = max(o.sum-passed*2/3, 0)
	}
	o.at = e.now
	o.grows = e.serviceFails() && o.of == e.holder && !c.Recovers && c.Service != BarDormant && len(e.othersThat(e.couldReplace)) > 0
	return o
}

// outageLimit returns the sum of outages at which a move pays. Two faults that are each shorter than a move stay below it.
func (e *election) outageLimit() time.Duration { return 2 * e.moveTime() }

// wouldServeIfRecovered reports whether a holder has addresses, or gets them. Otherwise, waiting would spare the clients nothing. A host
// without a route reports none, although its NIC has them.
func (r Report) wouldServeIfRecovered() bool {
	return r.Has.getsTraffic() || r.Has == HasComing || r.Placed && r.Service == BarRoute
}

// followFailures returns Trouble.failures. Only the first recovery during a fault of the holder counts. Otherwise, a member that
// fails now and then would never replace a service that stays dead.
func (e *election) followFailures() map[string]failure {
	failures, since := map[string]failure{}, e.trouble.since
	for i := range e.ranked {
		m := &e.ranked[i]
		f, hasFailed := e.trouble.failures[m.Node]
		switch {
		case !since.IsZero() && f.ended.After(since):
		case e.beginsToFail(m), m.Service != "":
			f.ended = time.Time{}
		case !hasFailed, !f.ended.IsZero() && e.now.Sub(f.ended) > failureCounts:
			continue
		default:
			f.ended = earlier(f.ended, e.now)
		}
		failures[m.Node] = f
	}
	return failures
}

// beginsToFail reports whether the last check of a healthy member has failed. A host knows this only of itself.
func (e *election) beginsToFail(m *RankedMember) bool {
	return m.Node == e.Node && e.Host.Fitness[e.pool.Name].BeginsToFail
}

func (e *election) couldReplace(m *RankedMember) bool {
	return e.current.Bar == BarDead || m.weight() < e.current.weight() && !e.Absent.Unheard[m.Node]
}

// mustWait reports whether a move to a member would end a fault of the holder, but does not pay yet.
func (e *election) mustWait(m *RankedMember) bool {
	c := e.current
	switch {
	case e.trouble.since.IsZero(), !e.couldReplace(m), c.Bar == "" && c.Service == BarDormant: // see finishMove
		return false
	case c.ShutsDown, c.Leaving && m.CanServe() && !m.Leaving: // this move comes in any case
		return false
	}
	return e.now.Before(e.paysFrom(m)) || c.Bar == "" && (c.Recovers || e.beginsToFail(m)) // the next checks will tell
}

// successors returns the other members without those that must wait.
func (e *election) successors() []RankedMember {
	return e.othersThat(func(m *RankedMember) bool { return !e.mustWait(m) })
}

// paysFrom returns from when on it pays to replace the holder by a member, if its fault lasts until then.
func (e *election) paysFrom(m *RankedMember) time.Time {
	switch {
	case !e.pool.HasPrimary() || m.Service != "":
		return e.paysBetweenEqualsFrom(m)
	case m.Rival:
		return later(e.paysBetweenEqualsFrom(m), e.rivalMayFollowFrom())
	}
	return e.trouble.since // a switchover: the holder will not recover
}

// paysBetweenEqualsFrom is paysFrom for a member that would serve as well as the holder did.
func (e *election) paysBetweenEqualsFrom(m *RankedMember) time.Time {
	t, wait := &e.trouble, e.moveTime()
	if t.isSilent && e.pool.WaitsForLease || !t.isSilent && e.current.Service == BarHealth && e.pool.Health.isPacedByUser() {
		wait = 0 // the time that the user has chosen is over
	}
	from := t.since.Add(wait)
	if m.Service == BarDormant && e.pool.StartIsGuessed() { // it may just be broken
		switch {
		case !t.isSilent:
			from = from.Add(serviceStarts)
		case e.Absent.Reach[e.current.Node] != ReachDown:
			from = from.Add(PassingFault)
		}
	} else if t.outages.grows {
		from = earlier(t.loop.end(), earlier(from, e.now.Add(e.outageLimit()-t.outages.sum)))
	}
	if t.isSilent {
		return from
	}
	if f := t.failures[m.Node]; !f.ended.IsZero() { // the holder may have the same failure, and see its end one check later
		from = later(from, f.ended.Add(wait+e.pool.Health.interval()))
	}
	if rest := e.restBefore(m); !rest.IsZero() {
		return later(from, earlier(t.loop.end(), earlier(rest, t.since.Add(longestRest))))
	}
	return from
}

// restBefore returns until when the addresses do not go back to a member, or the zero time.
func (e *election) restBefore(m *RankedMember) (end time.Time) {
	t := &e.trouble
	if t.failures[m.Node].moves == 0 || e.current.Stopped && e.pool.Health.isPacedByUser() { // a rollout relies on the times that the user has set
		return end
	}
	if t.futile > 0 {
		end = e.restEnds(t.futile)
	}
	if t.Moves > 1 {
		end = later(end, t.LastMove.Add(longestRest+e.moveTime()))
	}
	return end
}

// restEnds returns when the addresses may go back after some moves. Each move makes the rest four times as long.
func (e *election) restEnds(moves int) time.Time {
	return e.trouble.LastMove.Add(min(e.moveTime()<<(2*min(moves, 8)), PassingFault))
}

func (e *election) moveTime() time.Duration { return e.MoveTimes[e.target.ProviderRef] }

// awaitRecovery keeps the addresses on a holder with a fault, until a move to some member pays.
func awaitRecovery(e *election) *verdict {
	v, waiting := e.keep(), e.othersThat(e.mustWait)
	for i := range waiting {
		if from := e.paysFrom(&waiting[i]); from.After(e.now) {
			v.until = earlier(v.until, e.expectMove(&waiting[i], from))
			e.wakeAt(from)
		}
	}
	if len(waiting) == 0 || len(waiting) < len(e.othersThat(e.couldReplace)) {
		return nil
	}
	return v
}

// returnToRecovered gives the claim back if the former holder serves again, and this host has not changed anything yet.
func returnToRecovered(e *election) *verdict {
	former := e.othersThat(func(m *RankedMember) bool { return Holder(m.Node) == e.trouble.former && m.ServesAgain() })
	if len(former) == 0 || !e.canTurnBack() {
		return nil
	}
	return &verdict{holder: first(former), handed: true}
}

// canTurnBack reports whether this host is the holder, and none of its calls can have an effect.
func (e *election) canTurnBack() bool {
	return e.holder == e.self && !e.isBusy() && !slices.ContainsFunc(e.keys, func(k *keyState) bool {
		return slices.ContainsFunc(k.placed, func(r actionRef) bool { return r.Epoch == k.Claim.Epoch })
	})
}

// replacedHolder returns the member whose recovery would still call off the move to this host, or None.
func (e *election) replacedHolder(v *verdict) Holder {
	switch {
	case v.holder != e.self:
	case e.holder != e.self && !e.trouble.since.IsZero():
		return e.holder
	case e.canTurnBack():
		return e.trouble.former
	}
	return None
}

// earlier returns the earlier of two times, of which the first may be missing.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
