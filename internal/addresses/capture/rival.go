package capture

import "time"

// A rival is a member that has long passed a primaryOnly check beside a working holder. It is probably a former primary that nobody has
// demoted, and the writes that it gets will be lost. So a fault of the holder is no switchover to it.

// longestOverlap is how long both primaries may pass during a switchover. Some managers demote the old one only at their next poll.
const longestOverlap = 10 * time.Second

// rivalry says whether this host is a rival. Each member judges itself and reports the result, so that a restart of its agent forgets nothing.
type rivalry struct {
	isRival bool
	service Code      // of this host
	since   time.Time // when service last changed; zero before the first decision
}

// IsRival reports whether this host is a rival for the group.
func (t Trouble) IsRival() bool { return t.rivalry.isRival }

// followRivalry brings a rivalry up to date. Only a working holder shows what this host is: a failure that both share demotes nobody.
func (e *election) followRivalry(r rivalry) rivalry {
	if !e.pool.HasPrimary() {
		return rivalry{}
	}
	own := e.Absent.Reports[PoolMember{e.pool.Name, e.Node}]
	if r.since.IsZero() {
		r = rivalry{isRival: own.Rival, service: own.Service, since: e.now}
	}
	if r.service != own.Service {
		r.service, r.since = own.Service, e.now
	}
	switch {
	case e.holder == e.self && own.Has.getsTraffic():
		r.isRival = false
	case r.isRival && r.service == BarHealth:
		r.isRival = !e.otherHolderWorksAt(later(r.since, e.trouble.served))
	case !r.isRival && r.service == "":
		r.isRival = e.otherHolderWorksAt(r.since.Add(longestOverlap))
	}
	return r
}

// otherHolderWorksAt reports whether another member holds the addresses, and has certainly served them at some time or later. If it is too
// early to know, it asks for a pass.
func (e *election) otherHolderWorksAt(at time.Time) bool {
	c := e.current
	if c == nil || e.holder == e.self || c.Bar != "" || c.Service != "" || !c.Has.getsTraffic() {
		return false
	}
	if e.Absent.Excused[c.Node] || e.Absent.Reach[c.Node] == ReachDown { // its report may be old
		return false
	}
	if missing := at.Sub(e.servedUntil()); missing > 0 {
		e.wakeAt(e.now.Add(missing))
		return false
	}
	return true
}

// rivalMayFollowFrom returns from when on a rival may replace the failing holder. That is as late as the bounds of allow.
func (e *election) rivalMayFollowFrom() time.Time {
	t := &e.trouble
	if t.isSilent {
		return t.since.Add(longestRest)
	}
	return earlier(t.loop.end(), e.servedUntil().Add(longestRest))
}

// compareRivals puts a rival behind a member that is none.
func compareRivals(a, b *RankedMember) int {
	switch {
	case a.Rival == b.Rival:
		return 0
	case a.Rival:
		return 1
	}
	return -1
}
