package control

import (
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// roles sorts the members of a pool by what their health checks say. A check cannot tell a broken service that answers no from one that does
// so by design, so only the declaration of the user silences an alert.
type roles struct {
	passing   []string
	declining []string // their check answers no
	unknown   int      // their agent is silent, or they fail in another way
}

func (s *State) rolesIn(p *capture.Pool, domain capture.Domain) (r roles) {
	for _, m := range capture.RankMembers(p, domain, "", s.absent()) {
		switch {
		case !s.isHeard(m.Node), m.Service != "" && !m.Declines:
			r.unknown++
		case m.Declines:
			r.declining = append(r.declining, m.Node)
		default:
			r.passing = append(r.passing, m.Node)
		}
	}
	slices.Sort(r.declining)
	return r
}

func (r roles) fitsPrimaryOnly() bool {
	return r.unknown == 0 && len(r.passing) == 1 && len(r.declining) > 0
}

func (r roles) fitsReplicasOnly() bool {
	return r.unknown == 0 && len(r.passing) > 1 && len(r.declining) == 1
}

// IsInReserve reports whether a member fails its health check by design: its service starts with the address, it is a replica beside a
// primary that passes the check, or it is the one primary of a pool for readers.
func (s *State) IsInReserve(p *capture.Pool, r capture.Report, domain capture.Domain) bool {
	switch {
	case r.Has == capture.HasAll:
		return false
	case p.StartsWithAddress():
		return r.Service == capture.BarDormant && !p.StartIsGuessed()
	case !r.Declines:
		return false
	case p.IsForReaders():
		return len(s.rolesIn(p, domain).declining) == 1
	}
	return p.HasPrimary() && len(s.rolesIn(p, domain).passing) > 0
}

// adviseOnRole returns a sentence to append to the remedy for a standby whose check answers no, or "". It names a declaration only if the
// checks of all members fit it.
func (s *State) adviseOnRole(p *capture.Pool, r capture.Report, domain capture.Domain) string {
	if !r.Declines || r.Has == capture.HasAll || p.HasPrimary() || p.StartsWithAddress() && !p.StartIsGuessed() {
		return ""
	}
	switch roles := s.rolesIn(p, domain); {
	case p.IsForReaders():
		return ". The check fails on " + strings.Join(roles.declining, " and ") + ", but should fail only on the primary, which needs no repair"
	case roles.fitsPrimaryOnly():
		return ". If it is a replica, and only the primary passes the check, write health.primaryOnly: true in the pool"
	case roles.fitsReplicasOnly():
		return ". If it is the primary, and only replicas pass the check, write health.replicasOnly: true in the pool"
	}
	return ""
}
