package agent

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Between the two writes of a move on Azure, no NIC knows what was attached to the address. So the claims store keeps that.

// learnAttachments takes the attachments out of the records of the store, and returns the rest. If the store has lost a record, the last
// one still counts.
func (a *Agent) learnAttachments(records map[capture.PoolMember]claims.Member) map[capture.PoolMember]claims.Member {
	stored := claims.AttachmentRecords{}
	a.attachmentsOfOthers = claims.AttachmentRecords{}
	rest := make(map[capture.PoolMember]claims.Member, len(records))
	for key, record := range records {
		if !claims.IsAttachmentsKey(key) {
			rest[key] = record
		} else if all, isValid := claims.ParseAttachments(record); isValid {
			own, others := splitByNetwork(all, a.config.Pools, records)
			a.attachmentsOfOthers[key] = others
			if !slices.Equal(own, a.attachments[key]) {
				stored[key] = own
			}
		}
	}
	a.useAttachments(stored)
	return rest
}

// useAttachments takes over some changed records. It replaces the map, because the published state refers to the old one.
func (a *Agent) useAttachments(changed claims.AttachmentRecords) {
	if len(changed) == 0 {
		return
	}
	all := claims.AttachmentRecords{}
	maps.Copy(all, a.attachments)
	maps.Copy(all, changed)
	a.attachments, a.proof.isOutdated = all, true
	for t, nic := range a.nics {
		a.setNIC(t, a.withMissingAttachments(t, nic))
	}
}

// adoptAttachments gives stored attachments without a pool to the pool that holds their address now. If none does, they are forgotten,
// because nothing says which service they were for. This comes before the decision, which may give the address to another pool.
func (a *Agent) adoptAttachments(ctx context.Context) error {
	for record, all := range a.attachments {
		if len(all.In(claims.NoPool)) == 0 {
			continue
		}
		var held capture.Key
		for key, claim := range a.storeState.Claims {
			if claims.AttachmentsKey(key) == record && claim.Holder != capture.None && claim.Epoch > a.storeState.Claims[held].Epoch {
				held = key
			}
		}
		adopted := all.AdoptedBy(held.Pool)
		if held.Pool == claims.NoPool {
			adopted = all.NotIn(claims.NoPool)
		}
		if err := a.replaceAttachments(ctx, record, adopted); err != nil {
			return err
		}
	}
	return nil
}

// replaceAttachments writes the whole record of an address if it has changed, and uses it at once.
func (a *Agent) replaceAttachments(ctx context.Context, record capture.PoolMember, all claims.Attachments) error {
	if slices.Equal(all, a.attachments[record]) {
		return nil
	}
	if err := a.saveAttachments(ctx, record, a.attachments[record], all, a.attachmentsOfOthers[record]); err != nil {
		return err
	}
	a.useAttachments(claims.AttachmentRecords{record: all})
	return nil
}

// publishAttachments stores what the NICs of this host show for the addresses that it holds. So the attachments survive the deletion of
// the NIC, and a standby can check in advance that it may carry them.
func (a *Agent) publishAttachments(ctx context.Context) error {
	for p, m := range a.config.MembershipsOf(a.node) {
		nic := a.nics[a.config.TargetOf(m)]
		for i := range p.Addresses {
			key := capture.Key{Pool: p.Name, Address: p.Addresses[i].Addr, Domain: m.Domain()}
			shown, isShown := nic.Attached[key.Address]
			if !isShown {
				continue
			}
			h := a.view.History(key)
			if h.CurrentClaim().Holder != capture.Holder(a.node) || nic.At.Before(h.Since) {
				continue
			}
			all := capture.UpdateAttachments(a.attachments.Of(key), shown)
			record := claims.AttachmentsKey(key)
			before := a.attachments[record]
			if err := a.saveAttachments(ctx, record, before, before.With(key.Pool, all), a.attachmentsOfOthers[record]); err != nil {
				return err
			}
		}
	}
	return nil
}

// saveAttachments replaces the record of an address if its attachments have changed. It keeps those of other networks.
// Any goroutine may call this.
func (a *Agent) saveAttachments(ctx context.Context, record capture.PoolMember, before, changed, ofOthers claims.Attachments) error {
	if slices.Equal(changed, before) {
		return nil
	}
	if err := a.store.SetMember(ctx, record, claims.AttachmentsRecord(slices.Concat(changed, ofOthers))); err != nil {
		return fmt.Errorf("write what is attached to %s to the claims store: %w", record.Node, err)
	}
	a.announcer.announceAttachments(record, before, changed)
	return nil
}

// withMissingAttachments returns a read of a NIC in which an address is incomplete if a move has left an attachment behind.
func (a *Agent) withMissingAttachments(t capture.Target, nic capture.NIC) capture.NIC {
	if len(nic.Attached) == 0 {
		return nic
	}
	nic.Incomplete = map[netip.Addr]capture.Lack{}
	for p, m := range a.config.MembershipsOf(a.node) {
		for i := range p.Addresses {
			key := capture.Key{Pool: p.Name, Address: p.Addresses[i].Addr, Domain: m.Domain()}
			shown, isShown := nic.Attached[key.Address]
			if !isShown || a.config.TargetOf(m) != t {
				continue
			}
			_, missing := capture.SplitAttachments(capture.UpdateAttachments(a.attachments.Of(key), shown))
			for _, attachment := range missing {
				parts := append(nic.Incomplete[key.Address].Parts, "Azure has refused to attach "+attachment.ID)
				nic.Incomplete[key.Address] = capture.Lack{Parts: parts}
			}
		}
	}
	return nic
}

// readAttachments gives the change the stored attachments of its address, and the way to store others. It reads the store again, because
// a host that has lost the claim since the last pass may have begun a move.
func (t *attempt) readAttachments(ctx context.Context) error {
	key, store := t.action.Key, t.agent.store
	if !t.action.ForgetsAttachments() || !key.Address.IsValid() {
		return nil
	}
	state, err := store.ReadState(ctx)
	if err != nil {
		return fmt.Errorf("the claims store did not say what is attached to %s: %w", key.Address, err)
	}
	whole, isStored := claims.ParseAttachments(state.Members[claims.AttachmentsKey(key)])
	stored, ofOthers := splitByNetwork(whole, t.pools, state.Members)
	// Attachments without a pool are newer than the last pass, so they come from this move.
	record := stored.AdoptedBy(key.Pool)
	// The attachments may have retired since the last pass. A release must still know the missing ones, and an assignment gets them back.
	if isStored {
		t.change.Attachments = record.ListedIn(key.Pool, t.agent.now()).In(key.Pool)
	}
	t.change.SaveAttachments = func(ctx context.Context, all []capture.Attachment) error {
		changed := record.ListedIn(key.Pool, t.agent.now()).With(key.Pool, all)
		switch {
		case t.retiresAddress:
			// The attachments retire in the same write, because no agent may live to see the end of this release.
			changed = record.RetiredWith(key.Pool, all, t.agent.now())
		case t.isUnlistedHere:
			changed = changed.Released()
		}
		err := t.agent.saveAttachments(ctx, claims.AttachmentsKey(key), stored, changed, ofOthers)
		if err == nil && t.action.Verb == capture.Unassign {
			t.agent.announcer.announceCarried(t.action, all)
		}
		return err
	}
	return nil
}
