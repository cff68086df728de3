package agent

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// playWithPublicAddress plays a story about the second address, which begins with a public IP address.
func playWithPublicAddress(t *testing.T, play func(l *listings, holder, standby *clientHost)) {
	for seed := uint64(1); seed <= 4; seed++ {
		st := newSimStage()
		l := beginListings(st, seed, true)
		// The story judges this address itself.
		delete(l.wanted, simAddr(2))
		holder, standby := l.hostOf(l.cloud.on[simAddr(2)]), l.hosts[0]
		if standby == holder {
			standby = l.hosts[1]
		}
		play(l, holder, standby)
		if l.broken != "" {
			t.Errorf("seed %d: %s", seed, l.broken)
		}
		l.leave()
		st.close()
	}
}

// giveFiles puts the present layout in force on a host at once.
func (l *listings) giveFiles(h *clientHost) {
	h.layout = maps.Clone(l.layout)
	h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
}

// expectInternalReuse gives the second address to the pool api, where it must have no attachment.
func (l *listings) expectInternalReuse() {
	l.layout[simAddr(2)] = "api"
	l.edit()
	l.watch(6 * time.Minute)
	if nic, got := l.cloud.on[simAddr(2)], l.attached[simAddr(2)]; nic == "" || len(got) > 0 {
		l.breaks("the reused address is on %q with %v", nic, got)
	}
}

// A standby is off while the address retires, and starts with its old files.
func TestOldFilesBringNoRetiredAttachmentBack(t *testing.T) {
	for _, isReusedBefore := range []bool{false, true} {
		playWithPublicAddress(t, func(l *listings, _, standby *clientHost) {
			old := maps.Clone(l.layout)
			l.change(standby, powerOff, 1)
			l.watch(time.Minute)
			delete(l.layout, simAddr(2))
			l.edit()
			l.watch(5 * time.Minute)
			if isReusedBefore {
				l.expectInternalReuse()
			}
			standby.layout = old
			l.change(standby, powerOff, -1)
			l.watch(3 * time.Minute)
			l.expectInternalReuse()
		})
	}
}

// The agent of a standby waits for a reload, so it still lists the address after its release.
func TestReleasedAttachmentGoesToNoOtherPool(t *testing.T) {
	playWithPublicAddress(t, func(l *listings, _, standby *clientHost) {
		delete(l.layout, simAddr(2))
		l.config.addresses = append(l.config.addresses[:1:1], simAddr(3))
		for _, h := range l.hosts {
			if h != standby {
				l.giveFiles(h)
			}
		}
		l.watch(70 * time.Minute)
		l.expectInternalReuse()
	})
}

// The NIC of a dead holder still has the attachment, so forget could not keep its word.
func TestForgetWaitsForADeadHolder(t *testing.T) {
	playWithPublicAddress(t, func(l *listings, holder, standby *clientHost) {
		delete(l.layout, simAddr(2))
		l.edit()
		l.watch(0)
		for _, h := range l.hosts {
			l.giveFiles(h)
		}
		l.change(holder, powerOff, 1)
		l.watch(5 * time.Minute)
		var refusal error
		standby.ask(func(ctx context.Context) { _, refusal = standby.loop.forget(ctx, simAddr(2)) })
		l.watch(time.Second)
		if refusal == nil || !strings.Contains(refusal.Error(), "node "+holder.name+" has not released") {
			l.breaks("forget answers %v", refusal)
		}
	})
}

// Hosts in another network share the store, and have the same private address in their pool.
func TestAttachmentOfAnotherNetworkStays(t *testing.T) {
	playWithPublicAddress(t, func(l *listings, holder, _ *clientHost) {
		l.attached[simAddr(2)] = nil
		l.watch(70 * time.Second)
		key := claims.AttachmentsKey(simKey(simAddr(2)))
		records := map[capture.PoolMember]claims.Member{
			key:                         {NIC: `[{"kind":"publicIPAddress","id":"of-prod","pool":"prod","owed":true}]`},
			{Pool: "prod", Node: "far"}: {NIC: "nic-far", Config: "digest"},
		}
		maps.Copy(l.store.members, records)
		l.store.wrote(simChange{members: records})
		l.watch(70 * time.Second)
		l.change(holder, drainHost, 1)
		l.watch(4 * time.Minute)
		if record, got := l.store.members[key].NIC, l.attached[simAddr(2)]; !strings.Contains(record, "of-prod") || len(got) > 0 {
			l.breaks("the record is %s, and the address has %v", record, got)
		}
	})
}
