package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Stored attachments are owed to an address while any pool lists it, and retire when none does. The hosts get new files at
// different times, so each one says in its report which of these addresses it lists.

// followListings brings the stored attachments up to date with the files. It comes before the decision, which may assign an address.
func (a *Agent) followListings(ctx context.Context) error {
	for _, record := range a.attachedRecords() {
		all := a.attachments[record].WithoutEnded(a.now())
		pool, others := a.poolOfRecord(record), a.poolsOfOthers(record)
		switch {
		case slices.ContainsFunc(others, func(other string) bool { return other != pool }):
			// Hosts whose files differ would otherwise write their own pools in turns.
		case pool != "":
			all = all.ListedIn(pool, a.now()).BroughtInto(pool)
		case a.knowsPoolOf(all):
			all = all.Unlisted(a.now())
		}
		if err := a.replaceAttachments(ctx, record, all); err != nil {
			return err
		}
	}
	return nil
}

// attachedRecords returns the keys of the records that have attachments, in order.
func (a *Agent) attachedRecords() (records []capture.PoolMember) {
	for record, all := range a.attachments {
		if len(all) > 0 {
			records = append(records, record)
		}
	}
	slices.SortFunc(records, func(x, y capture.PoolMember) int { return cmp.Compare(x.Node, y.Node) })
	return records
}

// poolOfRecord returns the pool that lists the address of a record in the files of this host, or "". This host need not be its member.
func (a *Agent) poolOfRecord(record capture.PoolMember) string {
	key := claims.SplitAttachmentsKey(record)
	for i := range a.config.Pools {
		p := &a.config.Pools[i]
		// A nodeSelector may select no node for a while.
		isInDomain := len(p.Members) == 0 || slices.ContainsFunc(p.Members, func(m capture.Member) bool { return m.Domain() == key.Domain })
		if isInDomain && p.HasAddress(key.Address) {
			return p.Name
		}
	}
	return ""
}

// poolsOfOthers returns the pools in which other live hosts list the address of a record.
func (a *Agent) poolsOfOthers(record capture.PoolMember) (pools []string) {
	for _, node := range a.storeState.Alive {
		if pool := a.reports[node].Attached[record.Node].Pool; pool != "" && node != a.node {
			pools = append(pools, pool)
		}
	}
	return pools
}

func (a *Agent) isInAnyPool(record capture.PoolMember) bool {
	return a.poolOfRecord(record) != "" || len(a.poolsOfOthers(record)) > 0
}

// knowsPoolOf reports whether this host is or was a member of the pool of some attachments. Other hosts may only share the store, and
// their files say nothing about that pool.
func (a *Agent) knowsPoolOf(all claims.Attachments) bool {
	return slices.ContainsFunc(all, func(at capture.Attachment) bool {
		_, wasMember := a.storeState.Members[capture.PoolMember{Pool: at.Pool, Node: a.node}]
		return wasMember || slices.ContainsFunc(a.memberNICs, func(n capture.MemberNIC) bool { return n.Pool == at.Pool && n.Node == a.node })
	})
}

// addressUses returns claims.Report.Attached.
func (a *Agent) addressUses() map[string]claims.AddressUse {
	uses := map[string]claims.AddressUse{}
	for _, record := range a.attachedRecords() {
		use := claims.AddressUse{Pool: a.poolOfRecord(record)}
		address := claims.SplitAttachmentsKey(record).Address
		use.Releases = use.Pool == "" && !a.isListed(address) && a.view.MayHaveAddress(address)
		if use != (claims.AddressUse{}) {
			uses[record.Node] = use
		}
	}
	return uses
}

// whoReleases returns a host that still has to release the address of a record, or "". A dead holder counts, too: its NIC still has the
// attachments, and they would follow the address into its next pool.
func (a *Agent) whoReleases(record capture.PoolMember) string {
	for _, node := range slices.Sorted(maps.Keys(a.reports)) {
		if a.reports[node].Attached[record.Node].Releases {
			return node
		}
	}
	if a.isInAnyPool(record) {
		return ""
	}
	for _, key := range slices.SortedFunc(maps.Keys(a.storeState.Claims), capture.Key.Compare) {
		holder := a.storeState.Claims[key].Holder
		if claims.AttachmentsKey(key) == record && holder != capture.None && !slices.Contains(a.storeState.Alive, string(holder)) {
			return string(holder)
		}
	}
	return ""
}
