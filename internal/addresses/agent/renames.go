package agent

import (
	"context"
	"maps"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Attachments are stored for one placement group, and retired ones for one pool. They follow both to a new name.

// followRenames gives stored attachments to the new name of their group or pool. It comes before publishMembers, which overwrites the
// evidence: the Member records say which pools a host had before its last change of the files.
func (a *Agent) followRenames(ctx context.Context) error {
	for _, record := range a.attachedRecords() {
		all := a.attachments[record]
		for _, attachment := range all {
			if attachment.IsOwed {
				continue
			}
			if name := a.newNameOf(attachment.Pool); name != "" {
				all = all.Renamed(attachment.Pool, name)
			}
		}
		if err := a.replaceAttachments(ctx, record, all); err != nil {
			return err
		}
		if err := a.followIntoOtherGroup(ctx, record); err != nil {
			return err
		}
	}
	return nil
}

// followIntoOtherGroup copies a record to the group that has its address now.
func (a *Agent) followIntoOtherGroup(ctx context.Context, record capture.PoolMember) error {
	if a.poolOfRecord(record) != "" {
		return nil
	}
	to, isFound := a.findInOtherGroup(record)
	due := a.attachments[record].ListedIn(to.Pool, a.now()).In(to.Pool)
	if !isFound || len(due) == 0 {
		return nil
	}
	next := claims.AttachmentsKey(to)
	return a.replaceAttachments(ctx, next, a.attachments[next].With(to.Pool, due))
}

// newNameOf returns the name that the last change of the files has given to a pool of this host, or "". That change has removed the pool,
// and has added one with an address that was in use.
func (a *Agent) newNameOf(former string) string {
	wasListed := func(pool string) bool {
		return a.storeState.Members[capture.PoolMember{Pool: pool, Node: a.node}].Config != ""
	}
	if !wasListed(former) || slices.ContainsFunc(a.config.Pools, func(p capture.Pool) bool { return p.Name == former }) {
		return ""
	}
	for p := range a.config.MembershipsOf(a.node) {
		if wasListed(p.Name) {
			continue
		}
		for key, claim := range a.storeState.Claims {
			if key.Pool == former && claim.Holder != capture.None && p.HasAddress(key.Address) && !a.hasRetired(key) {
				return p.Name
			}
		}
	}
	return ""
}

// hasRetired reports whether the address of a key has left its pool. Its claim does not tell that if the holder was dead at the time.
func (a *Agent) hasRetired(k capture.Key) bool {
	return slices.ContainsFunc(a.attachments[claims.AttachmentsKey(k)], func(at capture.Attachment) bool {
		return at.Pool == k.Pool && !at.Retired.IsZero()
	})
}

// findInOtherGroup returns the key that the address of a record has now, if its last holder has gone to another group with it. Any other
// group may be in another network.
func (a *Agent) findInOtherGroup(record capture.PoolMember) (to capture.Key, isFound bool) {
	stored := claims.SplitAttachmentsKey(record)
	var last capture.Claim
	var lastKey capture.Key
	for _, key := range slices.SortedFunc(maps.Keys(a.storeState.Claims), capture.Key.Compare) {
		if claim := a.storeState.Claims[key]; claims.AttachmentsKey(key) == record && claim.Holder != capture.None && claim.Epoch > last.Epoch {
			last, lastKey = claim, key
		}
	}
	if last.Holder == capture.None || a.hasNewerClaim(lastKey) {
		return to, false
	}
	for p, m := range a.config.MembershipsOf(string(last.Holder)) {
		to = capture.Key{Pool: p.Name, Address: stored.Address, Domain: m.Domain()}
		current := a.storeState.Claims[to]
		hasOldNameBack := p.Name == lastKey.Pool && current.Epoch < last.Epoch
		if p.HasAddress(to.Address) && (current.Holder == capture.None || hasOldNameBack) {
			return to, true
		}
	}
	return to, false
}

// hasNewerClaim reports whether the address of a key was claimed later in another group of its pool.
func (a *Agent) hasNewerClaim(k capture.Key) bool {
	for other, claim := range a.storeState.Claims {
		if other.Pool == k.Pool && other.Address == k.Address && claim.Epoch > a.storeState.Claims[k].Epoch {
			return true
		}
	}
	return false
}
