package agent

import (
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Hosts in two networks can share a claims store, and use the same private address. They then share the record of its attachments, too.
// Each host leaves the attachments of the other network as they are.

// splitByNetwork divides a record into the attachments that concern these pools, and those of other networks.
func splitByNetwork(all claims.Attachments, pools []capture.Pool, members map[capture.PoolMember]claims.Member) (own, others claims.Attachments) {
	for _, attachment := range all {
		if isOfOtherNetwork(attachment.Pool, pools, members) {
			others = append(others, attachment)
		} else {
			own = append(own, attachment)
		}
	}
	return own, others
}

// isOfOtherNetwork reports whether a pool is still in use, and has never had a member that these pools have.
func isOfOtherNetwork(name string, pools []capture.Pool, members map[capture.PoolMember]claims.Member) bool {
	if slices.ContainsFunc(pools, func(p capture.Pool) bool { return p.Name == name }) {
		return false
	}
	isInUse := false
	for member, record := range members {
		if member.Pool != name {
			continue
		}
		for _, p := range pools {
			if slices.ContainsFunc(p.Members, func(m capture.Member) bool { return m.Node == member.Node }) {
				return false
			}
		}
		isInUse = isInUse || record.Config != ""
	}
	return isInUse
}
