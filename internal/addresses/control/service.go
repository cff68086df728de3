package control

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// group is the addresses of a pool that move together, as this agent sees them.
type group struct {
	pool    *capture.Pool
	home    string
	choice  capture.Choice
	trouble capture.Trouble
	ranked  []capture.RankedMember
	holders []capture.Holder // more than one if the group is split
	keys    []capture.Key
}

// groupsOf returns the groups that the members in the domain of m have to serve.
func (s *State) groupsOf(p *capture.Pool, m *capture.Member) (groups []group) {
	for i := range p.Addresses {
		home := s.Store.HomeOf(p, &p.Addresses[i])
		at := slices.IndexFunc(groups, func(g group) bool { return g.home == home.Site })
		if at < 0 {
			at, groups = len(groups), append(groups, group{
				pool: p, home: home.Site, choice: s.Decision.Choices[capture.Group{Pool: p.Name, Home: home.Site}],
				trouble: s.Decision.Troubles[capture.Group{Pool: p.Name, Home: home.Site}],
				ranked:  capture.RankMembers(p, m.Domain(), home.Site, s.absent()),
			})
		}
		groups[at].keys = append(groups[at].keys, keyOf(p, m, &p.Addresses[i]))
		if holder := s.Store.Claims[keyOf(p, m, &p.Addresses[i])].Holder; !slices.Contains(groups[at].holders, holder) {
			groups[at].holders = append(groups[at].holders, holder)
		}
	}
	return slices.DeleteFunc(groups, func(g group) bool {
		return !slices.ContainsFunc(g.ranked, func(m capture.RankedMember) bool { return p.MayHold(m.Member, g.home) })
	})
}

// FindOutages says why clients of a pool may not be served, and what happens next.
func (s *State) FindOutages(p *capture.Pool, m *capture.Member) (outages []Reason) {
	if own := s.Own[p.Name]; s.whyBlind() != nil {
		nic := s.nic(s.Config.TargetOf(m))
		isShown := nic != nil && nic.Error == nil && slices.ContainsFunc(p.Addresses, func(a capture.Address) bool { return nic.Shown.Addresses[a.Addr] })
		if own.Has == capture.HasAll && own.Service == "" && !own.Lacks && isShown {
			return nil
		}
		detail := "clients may not be served: this host cannot see who has the addresses"
		if s.StoreUnread {
			detail = "unknown: this host cannot see who has the addresses until it has read the claims store"
		}
		return []Reason{newReason(ServiceUnknown, detail, "finds out with the next pass that succeeds", s.Node, time.Time{})}
	}
	for _, g := range s.groupsOf(p, m) {
		for _, holder := range g.holders {
			if why := s.whyNotServed(&g, holder); why.Code != "" {
				remedy, by := s.nextStep(&g)
				outages = append(outages, newReason(why.Code, why.Detail, remedy, by, g.choice.Until))
				break
			}
			if why, isUnreachable := s.whyUnreachable(&g, holder); isUnreachable {
				outages = append(outages, why)
				break
			}
			if why, isUnclear := s.whyPrimaryIsUnclear(&g, holder); isUnclear {
				outages = append(outages, why)
				break
			}
			if why, isApart := s.whyApart(&g); isApart {
				outages = append(outages, why)
				break
			}
		}
	}
	return outages
}

// whyApart describes a group whose host lacks another pool of its service. Clients that need both get no answer.
func (s *State) whyApart(g *group) (r Reason, isApart bool) {
	if g.pool.Service == "" {
		return r, false
	}
	for p, m := range s.Config.MembershipsOf(s.Node) {
		if p.Service != g.pool.Service || p.Name == g.pool.Name {
			continue
		}
		for _, other := range s.groupsOf(p, m) {
			if other.home != g.home || other.server() == g.server() || other.holders[0] == capture.None {
				continue
			}
			detail := fmt.Sprintf("clients may not be served: the service %s is apart, with MobilityPool %s on %s and %s on %s", p.Service, g.pool.Name, g.server(), p.Name, other.server())
			for _, choice := range []capture.Choice{g.choice, other.choice} {
				if choice.Rule == capture.ByTogether || choice.To != choice.From {
					return newReason(ServiceUnknown, detail, fmt.Sprintf("brings the pools together (rule %s)", choice.Rule), choice.To.String(), choice.Until), true
				}
			}
			return newReason(ServiceUnknown, detail, "repair what doctor names on either host, so that one member can serve all pools of the service", ByPerson, time.Time{}), true
		}
	}
	return r, false
}

func (g *group) domain() capture.Domain { return g.ranked[0].Domain() }

func (g *group) member(h capture.Holder) *capture.RankedMember {
	if i := slices.IndexFunc(g.ranked, func(m capture.RankedMember) bool { return m.Node == string(h) }); i >= 0 {
		return &g.ranked[i]
	}
	return nil
}

func (s *State) whyNotServed(g *group, holder capture.Holder) capture.Reason {
	notServed := func(format string, args ...any) capture.Reason {
		return capture.Reason{Code: NotServed, Detail: "clients are not served: " + fmt.Sprintf(format, args...)}
	}
	m := g.member(holder)
	if m == nil || m.Has != capture.HasAll && m.Has != capture.HasUntold { // another member may still have the addresses
		last := slices.MaxFunc(g.ranked, func(a, b capture.RankedMember) int { return cmp.Compare(a.Epoch, b.Epoch) }).Epoch
		for i := range g.ranked {
			if o := &g.ranked[i]; o.Has == capture.HasAll && o.Epoch == last && len(g.holders) == 1 && o.Service == "" && !o.Lacks && s.isHeard(o.Node) {
				return capture.Reason{}
			}
		}
	}
	switch {
	case m == nil:
		return notServed("no member holds the addresses")
	case s.Absent.Unheard[m.Node]: // it has claims of its own
		return capture.Reason{}
	case !s.isHeard(m.Node) && s.Absent.Reach[m.Node] != capture.ReachDown:
		return capture.Reason{Code: ServiceUnknown, Detail: fmt.Sprintf("clients may not be served: the agent of the holder %s is silent", holder)}
	case !s.isHeard(m.Node):
		return notServed("the holder %s is dead", holder)
	case m.Service != "" && m.Service != capture.BarCutOff: // see whyUnreachable
		return notServed("%s is the holder, and %s", holder, DescribeBar(m.Service))
	case m.Lacks:
		return capture.Reason{Code: ServiceUnknown, Detail: fmt.Sprintf("some clients may not be served: an address of %s lacks its Elastic IP, a route or an attachment", holder)}
	case m.Has == capture.HasAll || m.Has == capture.HasUntold:
		return capture.Reason{}
	case m.Has == capture.HasForeign:
		return capture.Reason{Code: ServiceUnknown, Detail: fmt.Sprintf("no member serves the clients: %s may not take the addresses from the NIC that has them", holder)}
	case s.keepsFormerRoutes(g, m.Node):
		return capture.Reason{Code: ServiceUnknown, Detail: fmt.Sprintf("clients may not be served: %s lacks the routes that the pool names, and still has routes in other tables", holder)}
	case m.Change != "":
		return notServed("the holder %s lacks addresses: %s", holder, DescribeBar(m.Change))
	}
	return notServed("the holder %s does not have all addresses yet", holder)
}

// keepsFormerRoutes reports whether each address of a group leads to a member in a table that the pool no longer names, as after a
// mistyped ID.
func (s *State) keepsFormerRoutes(g *group, node string) bool {
	return !slices.ContainsFunc(g.keys, func(key capture.Key) bool {
		return !slices.ContainsFunc(s.MemberParts[node], func(part capture.Part) bool {
			return part.Address == key.Address && part.IsRoute() && !slices.Contains(g.pool.RouteTables, part.RouteTable)
		})
	})
}

func (s *State) isHeard(node string) bool {
	return slices.Contains(s.Store.Alive, node) && !s.Absent.Dead[node]
}

// nextStep says what ends an outage, and who does it.
func (s *State) nextStep(g *group) (remedy, by string) {
	c, rule := g.choice, fmt.Sprintf(" (rule %s)", g.choice.Rule)
	drained := slices.IndexFunc(g.ranked, func(m capture.RankedMember) bool {
		isOnOtherHost := g.choice.To != capture.None // a drain by force may be meant to release the addresses
		return s.undrainWouldHelp(g, m.Node) && (isOnOtherHost || !s.absent().Forced[m.Node])
	})
	switch m := g.member(c.To); {
	case drained >= 0:
		node := g.ranked[drained].Node
		return "run tasuki-agent undrain " + node + ", or repair another member" + rule + ". " + s.describeOthers(g, node), ByPerson
	case m != nil && c.To != c.From:
		return "takes the addresses" + rule, m.Node
	case s.waitingRival(g) != "":
		return fmt.Sprintf("waits whether %s recovers, because %s has long passed the check beside it, and may be a former primary%s. "+
			"If %[2]s is the real primary, tasuki-agent drain %[1]s ends the wait. Otherwise demote %[2]s before the addresses move", c.To, s.waitingRival(g), rule), s.Node
	case c.Rule == capture.ByMayRecover:
		return fmt.Sprintf("waits whether %s recovers, because a move interrupts the clients, too%s; tasuki-agent drain %[1]s ends the wait. Otherwise the addresses move", c.To, rule), s.Node
	case c.Rule == capture.ByMoving:
		return "waits until the provider has moved the addresses, and its service works" + rule, string(c.To)
	case m == nil || m.Bar == capture.BarDead || m.Service != "" && m.Service != capture.BarDormant || m.Change == capture.BarPolicy:
		return "repair one member, which then gets the addresses" + rule + ". " + s.describeOthers(g, string(c.To)), ByPerson
	case !s.isHeard(m.Node):
		return "counts it as dead if it has no lease within one leaseTTL", s.Node
	}
	return "keeps trying" + rule + "; tasuki-agent doctor there says what it waits for", string(c.To)
}

// describeOutages returns the outages of a pool for people. There are none while all members only observe a new pool, and none has an address.
func (s *State) describeOutages(p *capture.Pool, own *capture.Member) (findings []Finding) {
	if s.Config.Policy.Modes[p.Name] == capture.Observe && !slices.ContainsFunc(capture.RankMembers(p, own.Domain(), "", s.Absent), func(m capture.RankedMember) bool {
		return m.Epoch > 0 || m.Has == capture.HasAll || m.Change != capture.BarPolicy && s.isHeard(m.Node)
	}) {
		return nil
	}
	for _, outage := range s.FindOutages(p, own) {
		findings = append(findings, Finding{outage, p.Name})
	}
	return findings
}

// findPoolProblems lists what clients notice, or will notice at the next failure.
func (s *State) findPoolProblems(p *capture.Pool, m *capture.Member) (findings []Finding) {
	if findings = s.describeOutages(p, m); s.whyBlind() != nil {
		return findings
	}
	for _, g := range s.groupsOf(p, m) {
		findings = append(findings, s.describeSigns(&g)...)
		if holders := slices.DeleteFunc(g.holders, func(h capture.Holder) bool { return h == capture.None }); len(holders) > 1 {
			findings = append(findings, Finding{newReason(PoolSplit, fmt.Sprintf("its addresses have several holders: %s", holders),
				"takes all of them when it can", g.choice.To.String(), time.Time{}), p.Name})
		}
		if g.choice.Rule == capture.ByTogether {
			findings = append(findings, Finding{newReason(PoolSplit, "it is on another host than another pool of the service "+p.Service,
				"hands it to the holder of that pool", g.choice.From.String(), g.choice.Until), p.Name})
		}
		if g.choice.Rule == capture.ByNoSuccessor {
			node := string(g.choice.From)
			findings = append(findings, Finding{newReason(DrainWaits, node+" is drained and keeps the addresses. "+s.describeOthers(&g, node),
				s.remedyForDrain(&g, node), ByPerson, time.Time{}), p.Name})
		}
	}
	findings = append(findings, s.describeMissingAttachments(p, m)...)
	findings = append(findings, s.describeMissingStandby(p, m)...)
	return append(findings, s.findUnfitMembers(p, m)...)
}

func (s *State) findUnfitMembers(p *capture.Pool, own *capture.Member) (findings []Finding) {
	ranked := capture.RankMembers(p, own.Domain(), "", s.absent())
	isTrial := s.onlyObserves(ranked)
	for _, m := range ranked {
		code, obstacle := m.Change, s.Own[p.Name].Obstacle
		if m.Node != s.Node && !s.IsInReserve(p, m.Report, own.Domain()) && (m.Service != capture.BarDormant || m.Has != capture.HasAll) { // other findings describe the service of this host
			code = cmp.Or(code, m.Service)
		}
		if m.Bar != "" || m.Leaving || code == "" || code == capture.BarPolicy && isTrial {
			continue
		}
		r := newReason(CannotTakeOver, fmt.Sprintf("other members of MobilityPool %s come first, because %s", p.Name, DescribeBar(code)),
			"run tasuki-agent doctor on "+m.Node, ByPerson, time.Time{})
		if code == capture.BarDormant {
			r.Remedy = "repair its service, or write startsWithAddress: true in the pool if the service runs only on the holder"
		}
		if code == m.Service {
			r.Remedy += s.adviseOnRole(p, m.Report, own.Domain())
		}
		if m.Node == s.Node {
			r.Detail, r.Remedy = r.Detail+": "+obstacle.Detail, "remove the cause"
		}
		if m.Node == s.Node && code == capture.BarFailed && !obstacle.Until.IsZero() {
			r.By, r.Remedy, r.Until = s.Node, "tries again at once if no member serves, or after SIGHUP; otherwise it counts as fit again", obstacle.Until
		}
		findings = append(findings, Finding{r, m.Node})
	}
	return findings
}
