package control

import (
	"context"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// IsInReserve reports whether a member fails its health check only because it is a standby: its service starts with the address, or it is
// a replica beside a primary that passes the check.
func (s *State) IsInReserve(p *capture.Pool, r capture.Report, domain capture.Domain) bool {
	switch {
	case r.Has == capture.HasAll:
		return false
	case p.StartsWithAddress():
		return r.Service == capture.BarDormant && !p.StartIsGuessed()
	}
	return r.Declines && slices.ContainsFunc(capture.RankMembers(p, domain, "", s.Absent), func(m capture.RankedMember) bool {
		return m.Service == "" && s.isHeard(m.Node)
	})
}

// CheckTakeover lets the agent ask its cloud whether the host could get the addresses of its pools.
func (c *Client) CheckTakeover(ctx context.Context) (checks []provider.TakeoverCheck, err error) {
	return checks, c.get(ctx, "takeover", nil, &checks)
}

// ObstaclesOf returns the problems that some checks have found.
func ObstaclesOf(checks []provider.TakeoverCheck) (findings []Finding) {
	for _, c := range checks {
		for _, obstacle := range c.Obstacles {
			findings = append(findings, Finding{newReason(CannotTakeOver, obstacle, "repair this before the host has to take over", ByPerson, time.Time{}), c.NIC})
		}
	}
	return findings
}
