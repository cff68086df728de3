package control

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// findProblems answers doctor. With read=true, the agent first asks the cloud, and does not rely on a read that may be a minute old.
func (s Server) findProblems(r *http.Request) (any, error) {
	if r.URL.Query().Get("read") != "true" {
		return s.Agent.State().FindProblems(s.Agent.HasLease(), s.Agent.Now()), nil
	}
	state, shown := s.Agent.Inspect(r.Context())
	return append(state.FindProblems(s.Agent.HasLease(), s.Agent.Now()), state.findDriftOfOthers(shown)...), nil
}

// RouteHolder is a member that says that all routes of an address lead to it.
type RouteHolder struct {
	Node    string
	Target  capture.Target
	Address netip.Addr
}

// OtherHoldersOfRoutes returns the other members that hold addresses with routes, once for each address.
func (s *State) OtherHoldersOfRoutes() (holders []RouteHolder) {
	for p, own := range s.Config.MembershipsOf(s.Node) {
		if len(p.RouteTables) == 0 {
			continue
		}
		for _, m := range capture.RankMembers(p, own.Domain(), "", s.absent()) {
			if m.Node == s.Node || m.Has != capture.HasAll || m.Capture.NIC == "" || !s.isHeard(m.Node) {
				continue
			}
			for i := range p.Addresses {
				if claim := s.Store.Claims[keyOf(p, own, &p.Addresses[i])]; claim.Holder == capture.Holder(m.Node) && claim.Epoch <= m.Epoch {
					holders = append(holders, RouteHolder{m.Node, s.Config.TargetOf(m.Member), p.Addresses[i].Addr})
				}
			}
		}
	}
	return holders
}

// findDriftOfOthers lists where the cloud contradicts another holder, which may not have read its NIC since.
func (s *State) findDriftOfOthers(shown map[capture.Target]capture.NIC) (findings []Finding) {
	isReported := map[capture.Target]bool{}
	for _, h := range s.OtherHoldersOfRoutes() {
		nic, isRead := shown[h.Target]
		if !isRead {
			continue
		}
		add := func(about string, kind capture.DriftKind, format string, args ...any) {
			const remedy = "repairs it within a minute, or at once if you run tasuki-agent doctor there"
			findings = append(findings, Finding{newReason(capture.Code(kind), fmt.Sprintf(format, args...), remedy, h.Node, time.Time{}), about})
		}
		if lack, isIncomplete := nic.Incomplete[h.Address]; isIncomplete {
			add(h.Address.String(), capture.DriftIncomplete, "only a part of its traffic reaches the holder %s: %s", h.Node, strings.Join(lack.Parts, ", "))
		} else if !nic.Addresses[h.Address] {
			add(h.Address.String(), capture.DriftNotShown, "no route table leads it to the holder %s", h.Node)
		}
		if !nic.Forwards && !isReported[h.Target] {
			isReported[h.Target] = true
			add(h.Target.NIC, capture.DriftForwarded, "the holder %s gets no traffic, because its source/destination check is on", h.Node)
		}
	}
	return findings
}
