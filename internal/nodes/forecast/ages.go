package forecast

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// Ages says how old the nodes of a pool are when their rotation starts, or when they expire. Both are 0 if no node is ever replaced.
type Ages struct{ Usual, Longest time.Duration }

// AgesIn returns the ages of the nodes that are born during a forecast, because today's nodes can be older than the policy. If it has none, they
// are those of a node that never has to wait for its turn.
func AgesIn(s *rotation.Snapshot, turns []ExpectedRotation, from time.Time) (a Ages) {
	alone := usualLifetime(s.Governance.Policy, s.NodePool, from)
	var hours, n float64
	for _, t := range turns {
		if age := t.Start.Sub(t.Created); !t.Created.Before(from.Truncate(time.Second)) {
			hours, n, a.Longest = hours+age.Hours(), n+1, max(a.Longest, age.Round(time.Minute))
		}
	}
	if n == 0 || alone == 0 {
		return Ages{alone, alone}
	}
	a.Usual = time.Duration(hours / n * float64(time.Hour)).Round(time.Minute)
	return a
}

// Today says what becomes of the nodes that exist at the start of a forecast.
type Today struct {
	Oldest time.Duration // the highest age at which one is replaced or expires
	Stay   int           // how many never expire, and are neither replaced nor still to become due
}

// TodayIn returns that for a forecast which goes at least until to.
func TodayIn(s *rotation.Snapshot, turns []ExpectedRotation, from, to time.Time) (t Today) {
	ends := map[string]time.Time{}
	for _, r := range turns {
		ends[r.NodeClaim] = r.Start
	}
	p := s.Governance.Policy
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		due, rotates := p.DueAfter(c.Life())
		if end, ok := ends[c.Name]; ok {
			t.Oldest = max(t.Oldest, end.Sub(c.Created).Round(time.Minute))
		} else if c.Deleting.IsZero() && s.NodePool.EndOfLife(c).IsZero() && (!rotates || (Lifetime{Due: due}).MissesWindow(p, from, to)) {
			t.Stay++
		}
	}
	return t
}

// Beside returns what the ages of new nodes hide about today's, as the end of a sentence. It is empty if they hide nothing.
func (t Today) Beside(longest time.Duration, format func(time.Duration) string) string {
	switch {
	case t.Stay > 0:
		return fmt.Sprintf("; but %d of today's nodes are not replaced, and never expire", t.Stay)
	case t.Oldest > longest && format(t.Oldest) != format(longest):
		return "; today's nodes up to " + format(t.Oldest)
	}
	return ""
}

// usualLifetime returns how old nodes of the pool get if each one is replaced in the first window after it has become due. It
// returns 0 if none is ever due.
func usualLifetime(p *rotation.Policy, pool rotation.NodePool, from time.Time) time.Duration {
	const generations = 20
	born := from
	if o, ok := p.Windows.Next(from); ok { // nodes are born in windows
		born = o.Start
	}
	first := born
	for range generations {
		c := rotation.NodeClaim{Created: born, ExpireAfter: pool.ExpireAfter, GracePeriod: pool.GracePeriod}
		due, rotates := p.DueAfter(c.Life())
		if !rotates {
			return 0
		}
		if _, open := p.Windows.At(due); !open {
			if o, ok := p.Windows.Next(due); ok {
				due = o.Start
			}
		}
		born = times.EarlierOf(due, pool.EndOfLife(&c))
	}
	return (born.Sub(first) / generations).Truncate(time.Minute)
}

// IsBehind reports whether a node stays due through a whole window of a forecast that ends at to.
func IsBehind(p *rotation.Policy, lives []Lifetime, from, to time.Time) bool {
	return slices.ContainsFunc(lives, func(l Lifetime) bool { return l.MissesWindow(p, from, to) })
}

// MissesWindow reports whether the node stays due through a whole window. If the windows never close, a day counts as one.
func (l Lifetime) MissesWindow(p *rotation.Policy, from, to time.Time) bool {
	if l.Due.IsZero() {
		return false
	}
	if l.Rotation != nil {
		to = l.Rotation.Start
	}
	due := times.LaterOf(l.Due, from)
	if p.Measure.Continuous {
		return due.Add(24 * time.Hour).Before(to)
	}
	next, opens := p.Windows.Next(due)
	return opens && !next.End.IsZero() && !next.End.After(to)
}

// longestForecast is how far Further looks.
const longestForecast = 400 * 24 * time.Hour

// Further returns forecasts of pools that go on until today's nodes and their successors have ended. A pool that is behind shows only then
// which nodes it loses, and how old its nodes get.
func Further(pools []*rotation.Snapshot, from time.Time) [][]ExpectedRotation {
	nodes, lastDeadline, to := 0, from, from
	for _, s := range pools {
		for i := range s.NodeClaims {
			lastDeadline = times.LaterOf(lastDeadline, s.NodePool.EndOfLife(&s.NodeClaims[i]))
		}
		life := longestForecast
		if e := s.NodePool.ExpireAfter; e != nil {
			life = min(life, *e)
		}
		nodes, to = nodes+len(s.NodeClaims), times.LaterOf(to, lastDeadline.Add(life))
	}
	found, n := make([][]ExpectedRotation, len(pools)), 0
	Foresees(pools, from, times.EarlierOf(to, from.Add(longestForecast)), func(pool int, r ExpectedRotation) bool {
		found[pool], n = append(found[pool], r), n+1
		return n >= 3*nodes && r.Start.After(lastDeadline)
	})
	return found
}
