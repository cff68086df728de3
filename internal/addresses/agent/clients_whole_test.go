package agent

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// attachmentRefusal says how Azure refuses all attachments to a host.
type attachmentRefusal string

const (
	noRefusal       attachmentRefusal = ""
	refusesAlways   attachmentRefusal = "a host may not join an attachment"
	refusesOnlyReal attachmentRefusal = "only the real write is refused"
)

var publicAddress = capture.Attachment{Kind: "publicIPAddress", ID: "public"}

// tryAttachments does what the provider of Azure does about refused and missing attachments. The result has no outcome if the
// assignment goes on as usual.
func (h *clientHost) tryAttachments(ctx context.Context, q provider.Change) provider.Result {
	w := h.world
	if w.attached == nil || q.Verb != capture.Assign || w.writes[q.Address] > w.clock {
		return provider.Result{}
	}
	present, missing := capture.SplitAttachments(q.Attachments)
	at := w.cloud.on[q.Address]
	switch {
	case at == q.NIC && len(missing) > 0:
		if h.refusesAttachments == noRefusal {
			w.attached[q.Address] = []capture.Attachment{publicAddress}
		}
		return provider.Result{Outcome: provider.OutcomeDone}
	case at == q.NIC, len(present) == 0, h.refusesAttachments == noRefusal:
	case at != "" && (q.IsUrgent || h.refusesAttachments == refusesOnlyReal):
	case !q.IsUrgent:
		return provider.Result{Outcome: provider.OutcomePermanent}
	default:
		left := publicAddress
		left.IsMissing = true
		if q.SaveAttachments(ctx, []capture.Attachment{left}) != nil {
			return provider.Result{Outcome: provider.OutcomeRetry}
		}
		return provider.Result{Outcome: provider.OutcomeAgain}
	}
	return provider.Result{}
}

// checkAttachments adds what the takeover check of Azure finds out about attachments.
func (h *clientHost) checkAttachments(s *control.State, check *provider.TakeoverCheck) {
	key := capture.Key{Pool: h.world.secondPool, Address: simAddr(2), Domain: simDomain}
	switch present, missing := capture.SplitAttachments(s.Attachments.Of(key)); {
	case len(missing) > 0:
		check.Attaches = map[netip.Addr]bool{key.Address: h.refusesAttachments != refusesAlways}
	case len(present) > 0 && h.refusesAttachments == refusesAlways:
		check.Blocked[key.Address], check.Obstacles = "a right is missing", []string{"a right is missing"}
	}
}

func onAzure(w *clientWorld) {
	w.twoWrites, w.checksTakeovers, w.config.provider = true, true, "azure"
	w.attached = map[netip.Addr][]capture.Attachment{}
	w.write()
}

// attachPublicAddress adds the second address, and lets a person attach a public address to it.
func (n *neighbours) attachPublicAddress() {
	n.useAddresses(simAddr(1), simAddr(2))
	n.watch(10 * time.Second)
	n.attached[simAddr(2)] = []capture.Attachment{publicAddress}
	n.watch(2 * control.NICReadInterval)
	n.writeTime = pick(n.clientWorld, 2*time.Second, 8*time.Second, 40*time.Second)
}

func (n *neighbours) isWhole() bool {
	return n.answersFor(simAddr(2)) && len(n.attached[simAddr(2)]) > 0
}

// checkNoAllClear checks law 3 for a missing attachment.
func (n *neighbours) checkNoAllClear() {
	if !n.answersFor(simAddr(2)) || n.isWhole() {
		return
	}
	n.happens("an attachment is missing")
	for _, h := range n.hosts {
		if h.loop != nil && !h.admitsOutage() {
			n.breaks("law 3, attachment: the public address is down, and the doctor of %s does not say so", h.name)
		}
	}
}

// simulateRefusedAttachments lets Azure refuse the public address of the second pool to some standbys. Then the holder fails for a while,
// or the standbys get better priorities.
func simulateRefusedAttachments(st *simStage, seed uint64, read bool) *sim {
	n := beginNeighbours(st, seed, read, func(w *clientWorld) { onAzure(w); clear(w.config.priority) })
	defer n.leave()
	n.attachPublicAddress()
	first := n.secondHolder()
	for _, h := range n.hosts {
		if h != first {
			h.refusesAttachments = pick(n.clientWorld, noRefusal, refusesAlways, refusesOnlyReal, refusesOnlyReal)
			n.happens(string(h.refusesAttachments))
		}
	}
	if n.rng.IntN(2) == 0 {
		n.secondPriority = map[string]int{first.name: 1}
		n.reloadAll()
	}

	// A host that was refused takes the address from no healthy holder again.
	takes, wasOn := map[*clientHost]int{}, first.nic
	countTakes := func() {
		on := n.cloud.on[simAddr(2)]
		if on == "" && wasOn != "" && n.hostOf(wasOn).refusesAttachments == noRefusal {
			taker := n.find(string(n.store.claims[capture.Key{Pool: n.secondPool, Address: simAddr(2), Domain: simDomain}].Holder))
			h := n.hostOf(taker.nic)
			if takes[h]++; takes[h] > 1 && h.refusesAttachments != noRefusal && n.hostOf(wasOn).noSecondService == 0 {
				n.breaks("law 8, again: %s was refused, and takes the address from a healthy holder", h.name)
			}
		}
		wasOn = on
	}
	if n.rng.IntN(2) == 0 {
		n.stopSecondService(3*time.Minute, n.checkNoAllClear, countTakes)
	}
	n.watch(3*time.Minute+10*n.writeTime, n.checkNoAllClear, countTakes)
	for range 2 {
		if !n.isWhole() {
			n.breaks("law 8, whole: %s could serve the public address, which is down", first.name)
		}
		n.watch(25*time.Minute, n.checkNoAllClear, countTakes)
		n.restartAgents()
	}
	return n.sim
}

func (w *clientWorld) hostOf(nic string) *clientHost {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *clientHost) bool { return h.nic == nic })]
}

//
func TestSimulationOfRefusedAttachments(t *testing.T) {
	tier.Declare(t, tier.CI)
	runSchedules(t, simulateRefusedAttachments, 60, []string{"an attachment is missing", string(refusesAlways), string(refusesOnlyReal)})
}

// no member can attach the public address. Each tries once, and a person gives it up.
func TestAttachmentThatNobodyGets(t *testing.T) {
	st := newSimStage()
	defer st.close()
	n := beginNeighbours(st, 1, true, onAzure)
	defer n.leave()
	n.attachPublicAddress()
	for _, h := range n.hosts {
		h.refusesAttachments = refusesOnlyReal
	}
	n.stopSecondService(3 * time.Minute)
	n.watch(10*time.Minute, n.checkNoAllClear)
	n.moves = 0
	n.watch(30*time.Minute, n.checkNoAllClear)
	h := n.hosts[0]
	if n.moves > 0 || !h.finds(control.AttachmentMissing) {
		t.Errorf("%d more moves, and doctor names the attachment: %t", n.moves, h.finds(control.AttachmentMissing))
	}
	h.ask(func(ctx context.Context) { _, _ = h.loop.forget(ctx, simAddr(2)) })
	n.watch(5 * time.Second)
	for _, h := range n.hosts {
		if problems := h.loop.State().FindProblems(true, h.now()); len(problems) > 0 || n.broken != "" {
			t.Errorf("after forget, the doctor of %s says %v. %s", h.name, problems, n.broken)
		}
	}
}

// storeWithoutPool writes the attachments of the second address as a release did that named no pool.
func (n *neighbours) storeWithoutPool() {
	record := claims.AttachmentsRecord([]capture.Attachment{publicAddress})
	h := n.hosts[0]
	h.ask(func(ctx context.Context) {
		_ = h.loop.store.SetMember(ctx, claims.AttachmentsKey(simKey(simAddr(2))), record)
	})
	n.watch(time.Second)
}

// simulateRetiredAddress takes an address with a public address out of its pool, and uses it again in the same pool or in another one.
func simulateRetiredAddress(st *simStage, seed uint64, read bool) *sim {
	n := beginNeighbours(st, seed, read, onAzure)
	defer n.leave()
	n.attachPublicAddress()
	upgrade := pick(n.clientWorld, "no upgrade", "an upgrade while it serves", "an upgrade after it has retired")
	n.happens(upgrade)
	if upgrade == "an upgrade while it serves" {
		n.storeWithoutPool()
	}
	for round := range 3 {
		n.useAddresses(simAddr(1))
		n.watch(3 * time.Minute)
		if round == 0 && upgrade == "an upgrade after it has retired" {
			n.storeWithoutPool()
		}
		if n.rng.IntN(2) == 0 {
			n.restartAgents()
		}
		n.inFirstPool = pick(n.clientWorld, 1, 2)
		n.useAddresses(simAddr(1), simAddr(2))
		n.watch(3 * time.Minute)
		if want := n.inFirstPool == 1 && upgrade != "an upgrade after it has retired"; !n.isServed() || n.isWhole() != want {
			n.breaks("law 8, pool: the address is back in its own pool: %t, and has %v after %s", n.inFirstPool == 1, n.attached[simAddr(2)], upgrade)
		}
	}
	return n.sim
}

//
func TestSimulationOfRetiredAddresses(t *testing.T) {
	tier.Declare(t, tier.CI)
	runSchedules(t, simulateRetiredAddress, 60, []string{"no upgrade", "an upgrade while it serves", "an upgrade after it has retired"})
}

// beginWithPublicAddress lets the second pool adopt an address that the holder of the first pool has with a public address.
func beginWithPublicAddress(st *simStage, seed uint64) *neighbours {
	n := beginNeighbours(st, seed, true, func(w *clientWorld) { onAzure(w); clear(w.config.priority) })
	n.cloud.move(simAddr(2), n.firstOn)
	n.attachPublicAddress()
	n.writeTime = 2 * time.Second
	return n
}

// the address was there before tasuki, so it keeps its NIC and its public address when its pool retires. Both are still in use.
func TestAttachmentOnTheNICFollowsIntoAnotherPool(t *testing.T) {
	for _, pause := range []time.Duration{3 * time.Minute, 2 * time.Hour} {
		st := newSimStage()
		n := beginWithPublicAddress(st, 1)
		n.secondPool = ""
		n.useAddresses(simAddr(1))
		n.watch(pause)
		n.secondPool = "admin"
		n.useAddresses(simAddr(1), simAddr(2))
		n.watch(3 * time.Minute)
		first := n.secondHolder()
		n.stopSecondService(3 * time.Minute)
		if n.secondHolder() == first || !n.isWhole() || n.broken != "" {
			t.Errorf("after %s, the address has %v on %s. %s", pause, n.attached[simAddr(2)], n.secondHolder().name, n.broken)
		}
		n.leave()
		st.close()
	}
}

// no NIC has the public address while its pool gets another name.
func TestStoredAttachmentFollowsARename(t *testing.T) {
	rename := func(n *neighbours) {
		n.secondPool = "www"
		n.reloadAll()
	}
	for what, story := range map[string]func(n *neighbours){
		"it is missing": func(n *neighbours) {
			first := n.secondHolder()
			for _, h := range n.hosts {
				if h != first {
					h.refusesAttachments = refusesAlways
				}
			}
			first.noSecondService++
			first.wake()
			n.watch(3 * time.Minute)
			rename(n)
			n.watch(time.Minute)
			if n.isWhole() || !first.finds(control.AttachmentMissing) {
				t.Errorf("the address has %v, and doctor names a missing attachment: %t", n.attached[simAddr(2)], first.finds(control.AttachmentMissing))
			}
			first.noSecondService--
			first.wake()
		},
		"the address is on no NIC": func(n *neighbours) {
			n.cloud.move(simAddr(2), "")
			delete(n.attached, simAddr(2))
			n.secondPool = "www"
			n.restartAgents()
		},
		"the standbys get the new name later": func(n *neighbours) {
			first, name := n.secondHolder(), n.secondPool
			n.secondPool = "www"
			renamed := first.files()
			n.secondPool = name
			first.ask(func(context.Context) { first.loop.useConfig(renamed) })
			n.watch(time.Second)
			key := capture.Key{Pool: name, Address: simAddr(2), Domain: simDomain}
			for _, h := range n.hosts {
				if got := h.loop.attachments.Of(key); len(got) != 1 {
					t.Errorf("under the old name, %s finds %v", h.name, got)
				}
			}
			rename(n)
			n.stopSecondService(3 * time.Minute)
		},
	} {
		st := newSimStage()
		n := beginWithPublicAddress(st, 1)
		story(n)
		n.watch(10 * time.Minute)
		if !n.isWhole() || n.broken != "" {
			t.Errorf("%s: the address has %v. %s", what, n.attached[simAddr(2)], n.broken)
		}
		n.leave()
		st.close()
	}
}
