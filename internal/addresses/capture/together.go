package capture

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// A service with addresses in two subnets has two pools. A fault that hits only one of them parts them, and a proxy or a firewall
// works only if one host has both. So pools that name the same service come together again.

// servedPool is a pool that one member serves as a whole.
type servedPool struct {
	name    string
	holder  RankedMember
	members []RankedMember
	since   time.Time // of its last move
}

// findServedPool reports false while a pool has no holder, several ones, or one that does not serve it.
func (d *decider) findServedPool(p *Pool) (served servedPool, isServed bool) {
	own := d.memberOf(p)
	if own == nil || own.Capture.Method == ProxyARP || len(p.Addresses) == 0 {
		return served, false
	}
	home := d.homeSite(p, p.Addresses[0])
	served = servedPool{name: p.Name, members: RankMembers(p, own.Domain(), home, d.Absent)}
	holder := d.CurrentClaim(Key{Pool: p.Name, Address: p.Addresses[0].Addr, Domain: own.Domain()}).Holder
	for _, a := range p.Addresses {
		h := d.History(Key{Pool: p.Name, Address: a.Addr, Domain: own.Domain()})
		if h.CurrentClaim().Holder != holder || d.homeSite(p, a) != home {
			return served, false
		}
		served.since = later(served.since, h.Since)
	}
	i := slices.IndexFunc(served.members, func(m RankedMember) bool { return Holder(m.Node) == holder })
	if i < 0 {
		return served, false
	}
	served.holder = served.members[i].asHolder()
	return served, served.holder.Has == HasAll && served.holder.isFit()
}

func (m *RankedMember) isFit() bool { return m.Bar == "" && m.LastResort == "" && !m.CannotAttach }

// couldMoveTo reports whether a pool is on a node, or could move there and stay.
func (p *servedPool) couldMoveTo(node string) bool {
	return p.holder.Node == node || slices.ContainsFunc(p.members, func(m RankedMember) bool {
		return m.Node == node && m.isFit() && !m.Obstructed && m.Priority <= p.holder.Priority
	})
}

// joinRelatedPools chooses the holder of the pool that has stayed longest, or else the next one that could serve all pools of the service.
// Each member comes to the same result, because the order is in the reports.
func joinRelatedPools(e *election) *verdict {
	if e.pool.Service == "" || e.isAlone {
		return nil
	}
	var related []servedPool
	var lastMove time.Time
	for i := range e.Pools {
		p := &e.Pools[i]
		if p.Service != e.pool.Service {
			continue
		}
		served, isServed := e.findServedPool(p)
		if !isServed && p.Name == e.pool.Name {
			return nil
		}
		if isServed {
			related, lastMove = append(related, served), later(lastMove, served.since)
		}
	}
	slices.SortFunc(related, func(a, b servedPool) int {
		return cmp.Or(cmp.Compare(a.holder.Arrival, b.holder.Arrival), strings.Compare(a.name, b.name))
	})
	i := slices.IndexFunc(related, func(target servedPool) bool {
		return !slices.ContainsFunc(related, func(p servedPool) bool { return !p.couldMoveTo(target.holder.Node) })
	})
	if i < 0 || Holder(related[i].holder.Node) == e.holder {
		return nil
	}
	next := related[i].holder.Node
	if end := later(lastMove.Add(restAfterMove), e.restEnds(e.trouble.failures[next].moves)); e.now.Before(end) {
		return &verdict{holder: e.holder, until: end, optional: true}
	}
	return &verdict{holder: Holder(next), optional: true}
}
