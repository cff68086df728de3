package capture

import (
	"maps"
	"slices"
	"time"
)

// A move pays only if the fault lasts longer than the move. Nobody knows how long a fault will last. But if a member waits as long as a
// move takes, clients lose at most twice as much as with the better choice.

// Trouble is what one decision tells the next one about the faults of a group. A restart of the agent forgets it.
type Trouble struct {
	Moves    int       // because of the holder's service, each within failureCounts of the one before
	LastMove time.Time // when the last of them was complete
	Flapping bool      // these moves have not ended the failures

	holder    Holder
	since     time.Time            // since when the holder has not served; zero while it does
	isSilent  bool                 // otherwise, its service fails
	mayRepeat bool                 // the fault may follow the addresses to the next holder
	former    Holder               // was replaced because of a fault, and its successor does not have the addresses yet
	counts    bool                 // that fault may repeat, so the move will be one of the Moves
	left      []Holder             // the members from which the Moves have led away
	recovered map[string]time.Time // when each member's last failure ended; zero while it lasts

	stillFails Holder    // has failed ever since the last move left it, while its successor has served
	stopped    time.Time // since when the holder's port has been closed; zero while it is open
	outages    outages
}

// outages adds up the recent faults of a holder, so that a crash loop is replaced although no single fault pays for a move.
type outages struct {
	of    Holder
	sum   time.Duration // the time without service, less two thirds of the time with it
	at    time.Time     // when sum was right
	grows bool          // the holder fails, and another member would do better
}

// loadDrains is how long a service may need to recover after the clients that overloaded it have left.
const loadDrains = 10 * time.Second

// followTrouble returns the trouble of the last decision, brought up to date.
func (e *election) followTrouble(t Trouble) Trouble {
	// A fault that stays behind on the former holder does not follow the addresses, so the last move has helped.
	hasHelped := t.stillFails != None && e.now.Sub(t.LastMove) > loadDrains+e.pool.Health.recoveryTime()
	if hasHelped || e.now.Sub(t.LastMove) > failureCounts {
		t.Moves, t.LastMove, t.Flapping, t.left, t.stillFails = 0, time.Time{}, false, nil, None
	}
	if t.holder != e.holder {
		if t.former, t.counts = t.holder, t.mayRepeat; t.since.IsZero() || e.Absent.Drained[string(t.holder)] {
			t.former = None
		}
		t.holder, t.since, t.stopped, t.stillFails = e.holder, time.Time{}, time.Time{}, None
	}
	c := e.current
	if c != nil && t.former != None && c.Has.getsTraffic() {
		if t.counts {
			t.Moves, t.LastMove, t.left = t.Moves+1, e.now, append(slices.Clone(t.left), t.former)
			t.Flapping, t.stillFails = t.Flapping || t.Moves > 2, t.former
		}
		t.former = None
	}
	switch {
	case c == nil, c.Bar == BarDrain, c.Bar == "" && c.Service == "", !c.wouldServeIfRecovered():
		t.since = time.Time{}
	case c.Bar == "" && c.Service == BarCutOff && t.isSilent: // the agent of a host that returns can answer before the next probe
		t.since, t.isSilent = e.now, false
	case c.Bar == BarDead:
		t.since, t.isSilent = earlier(t.since, e.now.Add(-e.Absent.SilentFor[c.Node])), true
	default:
		t.since, t.isSilent = earlier(t.since, e.now), false
	}
	fails := !t.since.IsZero() && !t.isSilent
	if t.stopped = earlier(t.stopped, e.now); !fails || !c.Stopped || c.Recovers {
		t.stopped = time.Time{}
	}
	t.mayRepeat = fails && (!c.Stopped || !e.pool.Health.isPacedByUser()) // a rollout relies on the times that the user has set
	if !t.since.IsZero() || !e.isUnhealthy(t.stillFails) {
		t.stillFails = None
	}
	t.recovered, t.outages = e.followRecoveries(&t), e.followOutages(t.outages, fails)
	return t
}

// followOutages brings the sum up to date. It stays with the member that has the addresses, so a claim that is given back does not reset it.
func (e *election) followOutages(o outages, holderFails bool) outages {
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
	o.grows = holderFails && o.of == e.holder && !c.Recovers && c.Service != BarDormant && len(e.othersThat(e.couldReplace)) > 0
	return o
}

// outageLimit returns the sum of outages at which a move pays. Two faults that are each shorter than a move stay below it.
func (e *election) outageLimit() time.Duration { return 2 * e.moveTime() }

func (e *election) isUnhealthy(member Holder) bool {
	return slices.ContainsFunc(e.ranked, func(m RankedMember) bool { return Holder(m.Node) == member && m.Service == BarHealth })
}

// wouldServeIfRecovered reports whether a holder has addresses, or gets them. Otherwise, waiting would spare the clients nothing. A host
// without a route reports none, although its NIC has them.
func (r Report) wouldServeIfRecovered() bool {
	return r.Has.getsTraffic() || r.Has == HasComing || r.Placed && r.Service == BarRoute
}

// followRecoveries returns Trouble.recovered. Only the first recovery during a fault of the holder counts. Otherwise, a member that
// fails now and then would never replace a service that stays dead.
func (e *election) followRecoveries(t *Trouble) map[string]time.Time {
	recovered := make(map[string]time.Time, len(t.recovered))
	maps.Copy(recovered, t.recovered)
	for i := range e.ranked {
		m := &e.ranked[i]
		switch at, hasFailed := recovered[m.Node]; {
		case !t.since.IsZero() && at.After(t.since):
		case m.Service != "" && m.Service != BarDormant, e.beginsToFail(m):
			recovered[m.Node] = time.Time{}
		case hasFailed && at.IsZero():
			recovered[m.Node] = e.now
		}
	}
	maps.DeleteFunc(recovered, func(_ string, at time.Time) bool { return !at.IsZero() && e.now.Sub(at) > failureCounts })
	return recovered
}

// beginsToFail reports whether the last check of a healthy member has failed. A host knows this only of itself.
func (e *election) beginsToFail(m *RankedMember) bool {
	return m.Node == e.Node && e.Host.Fitness[e.pool.Name].BeginsToFail
}

// setAsideEarlySuccessors takes the members out of e.others to which a move does not pay yet.
func (e *election) setAsideEarlySuccessors() {
	c := e.current
	if e.trouble.since.IsZero() || c.ShutsDown || c.Bar == "" && c.Service == BarDormant { // see finishMove
		return
	}
	e.others = slices.DeleteFunc(e.others, func(m RankedMember) bool {
		if !e.couldReplace(&m) || c.Leaving && m.CanServe() && !m.Leaving { // this move comes in any case
			return false
		}
		from := e.paysFrom(&m)
		if e.now.Before(from) {
			e.wakeAt(from)
			e.waits, e.waitEnds = true, earlier(e.waitEnds, from)
			return true
		}
		isOpen := c.Bar == "" && (c.Recovers || e.beginsToFail(&m)) // the next checks will tell
		e.waits = e.waits || isOpen
		return isOpen
	})
}

func (e *election) couldReplace(m *RankedMember) bool {
	return e.current.Bar == BarDead || m.weight() < e.current.weight() && !e.Absent.Unheard[m.Node]
}

// paysFrom returns from when on it pays to replace the holder by a member, if its fault lasts until then.
func (e *election) paysFrom(m *RankedMember) time.Time {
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
		from = earlier(from, e.now.Add(e.outageLimit()-t.outages.sum))
	}
	if t.isSilent {
		return from
	}
	if at := t.recovered[m.Node]; !at.IsZero() { // the holder may have the same failure, and see its end one check later
		from = later(from, at.Add(wait+e.pool.Health.interval()))
	}
	if end := e.restEnds(); t.mayRepeat && slices.Contains(t.left, Holder(m.Node)) && end.After(from) {
		t.Flapping = t.Flapping || t.Moves > 1 && !e.now.Before(from) && e.now.Before(end)
		return end
	}
	return from
}

// restEnds returns when the addresses may go back to a member that they have left because of its service. Each such move makes the rest four
// times as long. A port that stays closed for longer than a restart ends the rest, because the clients have nothing to lose.
func (e *election) restEnds() time.Time {
	t := &e.trouble
	end := t.LastMove.Add(min(e.moveTime()<<(2*min(t.Moves, 8)), PassingFault))
	if t.stopped.IsZero() {
		return end
	}
	return earlier(end, t.stopped.Add(serviceStarts))
}

func (e *election) moveTime() time.Duration { return e.MoveTimes[e.target.ProviderRef] }

// awaitRecovery keeps the addresses on a holder with a fault, until a move pays.
func awaitRecovery(e *election) *verdict {
	if !e.waits || len(e.othersThat(e.couldReplace)) > 0 {
		return nil
	}
	return &verdict{holder: e.holder, until: e.waitEnds, optional: true}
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
