package control

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Handover says how far a node that is drained or shutting down has got.
type Handover struct {
	Node string `json:"node"`
	// Waits is what has not happened yet. It is empty when the node can be switched off.
	Waits string `json:"waits,omitempty"`
	// Stuck says why addresses stay on the node, after all others have left.
	Stuck string `json:"stuck,omitempty"`
	// Outage says why clients are not served, if only the end of this drain can help them.
	Outage string `json:"outage,omitempty"`
}

func (s Server) handOver(r *http.Request) (any, error) {
	if err := s.Agent.SetShuttingDown(r.Context(), true); err != nil {
		return nil, err
	}
	s.logRequest(r, "handover")
	state := s.Agent.State()
	return state.describeHandover(state.Node, false), nil
}

func (s Server) showHandover(r *http.Request) (any, error) {
	state := s.Agent.State()
	return state.describeHandover(cmp.Or(r.URL.Query().Get("node"), state.Node), r.URL.Query().Get("drained") == "true"), nil
}

// describeHandover can answer for every member, from its report.
func (s *State) describeHandover(node string, isDrained bool) Handover {
	h, absent := Handover{Node: node}, s.absent()
	switch {
	case s.PassFailure != nil:
		h.Stuck = "the last pass failed: " + s.PassFailure.Error()
		return h
	case isDrained && !absent.Drained[node]:
		h.Waits = "the claims store does not show the drain"
		return h
	}
	for p, m := range s.Config.MembershipsOf(node) {
		if !m.IsGrouped() || !isDrained && m.Capture.Method == capture.ProxyARP { // keepalived hands over when it stops
			continue
		}
		for _, g := range s.groupsOf(p, m) {
			if why := s.whyNotServed(&g, g.holders[0]); isDrained && why.Code == NotServed && s.shouldUndrain(&g, node) {
				h.Outage = why.Detail
			}
			own, isHolder := g.member(capture.Holder(node)), slices.Contains(g.holders, capture.Holder(node))
			switch hasSome, why := isHolder || own.Placed && s.isHeard(node), s.whyNobodyFollows(&g, node); {
			case hasSome && why != "" && !absent.Forced[node] && !s.hasArrived(&g, node):
				h.Stuck = why
			case hasSome:
				h.Waits = fmt.Sprintf("%s has not released the addresses of MobilityPool %s", node, p.Name)
			case own.Has == capture.HasUntold && s.isHeard(node) && node != s.Node:
				h.Stuck = fmt.Sprintf("the agent of %s does not report what it has released: run the command there, or upgrade it", node)
			case isDrained && !absent.Forced[node] && m.Capture.Method != capture.ProxyARP && g.holders[0] != capture.None && own.Epoch > 0:
				h.Waits = cmp.Or(h.Waits, s.whyNotServed(&g, g.holders[0]).Detail)
			}
		}
	}
	if h.Waits != "" {
		h.Stuck = ""
	}
	return h
}

// shouldUndrain reports whether a node that a command has drained is the only way to serve a group that has left it.
func (s *State) shouldUndrain(g *group, node string) bool {
	absent, m := s.absent(), *g.member(capture.Holder(node))
	if m.Bar != capture.BarDrain || m.Drain || absent.Forced[node] || !s.isHeard(node) || slices.Contains(g.holders, capture.Holder(node)) {
		return false
	}
	m.Bar = ""
	return m.CanFollowDrain() && s.whyNobodyFollows(g, node) != ""
}

// hasArrived reports whether another member than node holds a group and has its addresses.
func (s *State) hasArrived(g *group, node string) bool {
	next := g.member(g.holders[0])
	return next != nil && next.Node != node && next.Has == capture.HasAll
}

// whyNoSuccessor returns why addresses that a node holds have to stay there, "" if all can move.
func (s *State) whyNoSuccessor(node string) string {
	for p, m := range s.Config.MembershipsOf(node) {
		for _, g := range s.groupsOf(p, m) {
			if why := s.whyNobodyFollows(&g, node); why != "" && m.IsGrouped() && slices.Contains(g.holders, capture.Holder(node)) {
				return why
			}
		}
	}
	return ""
}

func (s *State) whyNobodyFollows(g *group, node string) string {
	if slices.ContainsFunc(g.ranked, func(m capture.RankedMember) bool { return m.Node != node && s.isHeard(m.Node) && m.CanFollowDrain() }) {
		return ""
	}
	return fmt.Sprintf("no other member can serve MobilityPool %s (%s)", g.pool.Name, s.describeOthers(g.ranked, node))
}
