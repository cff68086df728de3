package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/probe"
)

// Signs are the problems of a pool that no health check shows.
type Signs struct {
	Flapping          bool
	HolderUnreachable bool // it has stopped answering probes, and its agent is alive
	ProbeBlocked      bool // it has never answered
}

// FindSigns returns the signs of a pool, for the metrics. FindProblems describes them.
func (s *State) FindSigns(p *capture.Pool, m *capture.Member) (signs Signs) {
	for _, g := range s.groupsOf(p, m) {
		signs.Flapping = signs.Flapping || g.trouble.Flapping
		for _, holder := range g.holders {
			signs.HolderUnreachable = signs.HolderUnreachable || len(s.whoMisses(&g, holder)) > 0
			signs.ProbeBlocked = signs.ProbeBlocked || len(s.whoIsBlocked(&g, holder)) > 0
		}
	}
	return signs
}

// whoFinds returns the possible successors of a live holder whose probes of it have one of some results.
func (s *State) whoFinds(g *group, holder capture.Holder, results ...capture.Reach) (nodes []string) {
	if s.whyBlind() != nil || !s.isHeard(string(holder)) {
		return nil
	}
	for _, m := range g.ranked {
		if m.Bar == "" && m.Service != capture.BarCutOff && slices.Contains(results, s.Absent.Probes[m.Node][string(holder)]) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

func (s *State) whoMisses(g *group, holder capture.Holder) []string {
	return s.whoFinds(g, holder, capture.ReachDown, capture.ReachCut)
}

// whoIsBlocked returns nobody if probes make no difference to the pool.
func (s *State) whoIsBlocked(g *group, holder capture.Holder) []string {
	if g.pool.WaitsForLease && !g.pool.StartsWithAddress() {
		return nil
	}
	return s.whoFinds(g, holder, capture.ReachNever)
}

// whyUnreachable describes a holder that may be cut off from its clients, although it reports no fault.
func (s *State) whyUnreachable(g *group, holder capture.Holder) (r Reason, isUnreachable bool) {
	nodes := s.whoMisses(g, holder)
	return newReason(ServiceUnknown,
		fmt.Sprintf("clients may not be served: the holder %s still has its lease, but has stopped answering the probes of %s", holder, strings.Join(nodes, ", ")),
		fmt.Sprintf("try the address. If it does not answer, run tasuki-agent drain %s. If it does, allow TCP port %d between the members", holder, probe.Port),
		ByPerson, time.Time{}), len(nodes) > 0
}

// describeSigns returns the findings about flapping and about a blocked probe port.
func (s *State) describeSigns(g *group) (findings []Finding) {
	if t := g.trouble; t.Flapping {
		findings = append(findings, Finding{newReason(Flapping,
			fmt.Sprintf("the addresses are flapping: the service has failed on one holder after the other, and they have moved %d times, last at %s. The next move waits, at most until the holder has failed for most of a minute", t.Moves, t.LastMove.UTC().Format(time.RFC3339)),
			"look for a cause that follows the addresses, such as overload or a health.timeout that is too short", ByPerson, time.Time{}), g.pool.Name})
	}
	for _, holder := range g.holders {
		nodes := s.whoIsBlocked(g, holder)
		if len(nodes) == 0 {
			continue
		}
		delay := g.pool.LeaseTTL
		if g.pool.StartIsGuessed() {
			delay += capture.PassingFault
		}
		findings = append(findings, Finding{newReason(ProbeBlocked,
			fmt.Sprintf("the holder of MobilityPool %s has never answered a probe of %s: if its host dies, the failover can take %s or more", g.pool.Name, strings.Join(nodes, ", "), delay),
			fmt.Sprintf("allow TCP port %d between the members, in the firewalls of the hosts and of the cloud", probe.Port), ByPerson, time.Time{}), string(holder)})
	}
	return findings
}
