package capture

import "time"

const (
	longestLoop = time.Minute     // for so long, a holder may fail most of the time
	outageSlack = 2 * time.Second // by which equal outages seem to differ, because checks and reports are late
)

// crashLoop is a time in which the holder has failed more than it has served. Only outages count in which another member would do better.
type crashLoop struct {
	of             Holder
	began          time.Time
	failed         time.Duration // in the outages before the last one
	previous, last period        // outages; previous is zero if it is long ago
	fails          bool          // the last outage goes on
}

type period struct{ from, to time.Time }

func (p period) length() time.Duration { return p.to.Sub(p.from) }

// end returns when the holder has failed for most of longestLoop. It is zero until an outage has come back.
func (l *crashLoop) end() time.Time {
	if l.failed == 0 {
		return time.Time{}
	}
	return l.began.Add(longestLoop)
}

// followCrashLoop brings a loop up to date, after followOutages.
func (e *election) followCrashLoop(l crashLoop) crashLoop {
	t := &e.trouble
	if l.fails {
		l.last.to = e.now
	}
	if l.of != t.outages.of || e.now.Sub(l.last.to) > longestLoop/2 {
		l = crashLoop{of: t.outages.of}
	}
	if t.outages.grows && !l.fails {
		from := e.now
		if t.since.Equal(e.now) {
			from = later(l.last.to, e.servedUntil())
		}
		l.failed, l.previous, l.last = l.failed+l.last.length(), l.last, period{from, e.now}
		if l.failed <= from.Sub(l.began)/2 {
			l.began, l.failed = from, 0
		}
	}
	l.fails = t.outages.grows
	return l
}

// expectMove returns the time of a move for people. The move pays at ifItLasts only if the outage lasts until then. A holder that has just
// recovered from a shorter outage will probably do so again.
func (e *election) expectMove(m *RankedMember, ifItLasts time.Time) time.Time {
	t, l := &e.trouble, &e.trouble.loop
	hasRecovered := !l.previous.to.IsZero() && t.served.After(l.previous.from)
	if !e.serviceFails() || !hasRecovered || ifItLasts.Sub(t.since) < longestRest {
		return ifItLasts
	}
	if overdue := l.last.from.Add(l.previous.length() + outageSlack); e.now.Before(overdue) {
		e.wakeAt(overdue)
	} else if l.fails {
		return ifItLasts
	}
	end := l.end()
	if rest := e.restBefore(m); rest.After(e.now) {
		end = earlier(end, rest)
	}
	return later(ifItLasts, end)
}
