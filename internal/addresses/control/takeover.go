package control

import (
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/vrrp"
)

// couldTakeOver reports whether a member would get the addresses and serve them if the holder failed. A replica beside a primary
// counts, because its database would promote it. Both doctor and the alert depend on this answer.
func (s *State) couldTakeOver(p *capture.Pool, m capture.RankedMember) bool {
	switch {
	case m.Bar != "", m.ShutsDown, m.Change != "", m.Obstructed, s.isSilent(m.Node), s.lacksStore(p, m.Member), s.cannotBecomeMaster(m.Member):
		return false
	case m.Service == "", m.Service == capture.BarDormant:
		return true
	}
	return p.HasPrimary() && s.IsInReserve(p, m.Report, m.Domain())
}

// cannotBecomeMaster reports whether the keepalived of a member has left the election. Only its own agent knows that.
func (s *State) cannotBecomeMaster(m *capture.Member) bool {
	return m.Node == s.Node && slices.Contains([]vrrp.Word{vrrp.Fault, vrrp.Stop, vrrp.Deleted}, s.VRRP[m.Capture.Instance].Word)
}

// lacksStore reports whether a member in a cloud and this host have claims of their own, so that neither learns of a fault of the other.
// On a LAN, keepalived takes over without a store.
func (s *State) lacksStore(p *capture.Pool, m *capture.Member) bool {
	isApart := func(o capture.Member) bool {
		return s.Absent.Unheard[o.Node] && o.Domain() == m.Domain() && (m.Node == s.Node || m.Node == o.Node)
	}
	return m.Capture.Method != capture.ProxyARP && slices.ContainsFunc(p.Members, isApart)
}

// isSilent reports whether another agent should be heard in the claims store, and is not.
func (s *State) isSilent(node string) bool {
	hasOwnStore := s.Absent.Unheard[node]
	return node != s.Node && !hasOwnStore && !s.isHeard(node)
}

// server returns the member that has the addresses. During a move, that is not the holder yet.
func (g *group) server() string {
	holder := g.member(g.holders[0])
	former := slices.IndexFunc(g.ranked, func(m capture.RankedMember) bool { return m.Bar != capture.BarDead && m.Has == capture.HasAll })
	if holder != nil && holder.Has != capture.HasAll && former >= 0 {
		return g.ranked[former].Node
	}
	// A member that takes a pool back at once may not have noticed yet that its NIC had lost it.
	for _, m := range g.ranked {
		if holder != nil && m.Bar != capture.BarDead && m.Has == capture.HasAll && m.Epoch > holder.Epoch {
			return m.Node
		}
	}
	return string(g.holders[0])
}

// standbys returns the members that are meant to replace the server.
func (g *group) standbys() []capture.RankedMember {
	server := g.server()
	return slices.DeleteFunc(slices.Clone(g.ranked), func(m capture.RankedMember) bool {
		return m.Node == server || !g.pool.MayHold(m.Member, g.home)
	})
}

// lacksStandby reports whether a group has standbys, of which none could take over. Nobody expects a failover from a single member.
func (s *State) lacksStandby(g group) bool {
	standbys := g.standbys()
	return len(standbys) > 0 && !slices.ContainsFunc(standbys, func(m capture.RankedMember) bool { return s.couldTakeOver(g.pool, m) })
}

// CountsAsAble returns the metric can_serve of this host. A member that stands aside on purpose raises the alert only while no other
// one could take over.
func (s *State) CountsAsAble(p *capture.Pool, own *capture.Member) bool {
	m := capture.RankedMember{Member: own, Report: s.Own[p.Name].Report} // the store may have an older report
	if slices.Contains(s.Unproven, p.Name) {
		return false
	}
	if own.IsDrained(s.absent()) {
		m.Bar = capture.BarDrain
	}
	if s.couldTakeOver(p, m) {
		return true
	}
	return s.standsAside(p, m) && !slices.ContainsFunc(s.groupsOf(p, own), s.lacksStandby)
}

// standsAside reports whether only a drain, a shutdown or its role keeps a member from taking over. Each standby of a pool for readers
// whose check answers no may be the primary.
func (s *State) standsAside(p *capture.Pool, m capture.RankedMember) bool {
	m.Bar, m.ShutsDown = "", false
	if p.IsForReaders() && m.Declines && m.Has != capture.HasAll {
		m.Service = ""
	}
	return s.couldTakeOver(p, m)
}

// describeMissingStandby returns the finding about a pool whose next fault would be an outage.
func (s *State) describeMissingStandby(p *capture.Pool, own *capture.Member) []Finding {
	if s.cannotBecomeMaster(own) {
		detail := "this host could not take over: keepalived says " + string(s.VRRP[own.Capture.Instance].Word)
		return []Finding{{newReason(CannotTakeOver, detail, "start keepalived, or repair what it tracks", ByPerson, time.Time{}), p.Name}}
	}
	groups := s.groupsOf(p, own)
	i := slices.IndexFunc(groups, s.lacksStandby)
	if i < 0 || s.onlyObserves(groups[i].ranked) {
		return nil
	}
	g := &groups[i]
	detail := "no standby could take over: " + s.describeOthers(g, g.server())
	remedy := remedyForMissingStandby(g)
	if s.lacksStore(p, own) {
		detail = "no standby could take over: the members share no claims store"
		remedy = "give all of them the same ClaimsStore of type kubernetes, s3, azure, oci or etcd, and restart their agents"
	}
	return []Finding{{newReason(CannotTakeOver, detail, remedy, ByPerson, time.Time{}), p.Name}}
}

// onlyObserves reports whether no member may act yet, as in a new pool.
func (s *State) onlyObserves(members []capture.RankedMember) bool {
	return !slices.ContainsFunc(members, func(m capture.RankedMember) bool { return m.Change != capture.BarPolicy && s.isHeard(m.Node) })
}

func remedyForMissingStandby(g *group) string {
	var steps []string
	for _, m := range g.standbys() {
		switch {
		case m.Bar == capture.BarDrain && m.Drain:
			steps = append(steps, "set maintenance.drain: false for "+m.Node)
		case m.Bar == capture.BarDrain, m.Bar == "" && m.ShutsDown:
			steps = append(steps, "run tasuki-agent undrain "+m.Node)
		}
	}
	switch {
	case len(steps) > 0:
		return strings.Join(steps, ", and ") + " when the maintenance is over"
	case g.pool.IsForReaders():
		return "repair or add a replica. Or use a check that the primary passes, too, and remove health.replicasOnly"
	}
	return "repair or add a member"
}
