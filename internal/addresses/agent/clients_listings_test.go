package agent

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// layout says which pool lists each address.
type layout map[netip.Addr]string

// pools returns the pools of the layout. All have the settings of a pattern.
func (l layout) pools(pattern capture.Pool) (pools []capture.Pool) {
	for _, name := range slices.Compact(slices.Sorted(maps.Values(l))) {
		p := pattern
		p.Name, p.Addresses = name, nil
		for _, a := range slices.SortedFunc(maps.Keys(l), netip.Addr.Compare) {
			if l[a] == name {
				p.Addresses = append(p.Addresses, capture.Address{Addr: a})
			}
		}
		pools = append(pools, p)
	}
	return pools
}

// listings moves addresses with attachments between pools, and judges by what a person has attached and retired (law 8).
type listings struct {
	*clientWorld
	layout layout
	wanted map[netip.Addr][]capture.Attachment
	names  int // of pools so far
}

func beginListings(st *simStage, seed uint64, read bool) *listings {
	w := newClientWorld(seed)
	w.read, w.passive, w.toSite = read, false, false
	w.config.addresses = []netip.Addr{simAddr(1), simAddr(2), simAddr(3)}
	l := &listings{clientWorld: w, layout: layout{simAddr(1): "web", simAddr(2): "web", simAddr(3): "api"}, wanted: map[netip.Addr][]capture.Attachment{}}
	for _, h := range w.hosts {
		h.layout = maps.Clone(l.layout)
	}
	onAzure(w)
	st.enter(w.sim)
	w.start()
	w.mayMove = true
	for _, a := range w.config.addresses {
		l.attach(a)
	}
	w.writeTime = pick(w, 2*time.Second, 8*time.Second, 20*time.Second)
	return l
}

// attach lets a person attach a public address, and waits until the holder has read its NIC.
func (l *listings) attach(a netip.Addr) {
	l.wanted[a] = []capture.Attachment{{Kind: "publicIPAddress", ID: "public-" + a.String() + "-" + l.clock.String()}}
	l.attached[a] = l.wanted[a]
	l.watch(70 * time.Second)
}

// watch lets some time pass. An address on a NIC has exactly the attachments that are wanted.
func (l *listings) watch(d time.Duration) {
	end := l.clock + d
	l.after(d, func() {})
	l.runUntil(func() bool {
		l.grant(time.Hour)
		for a, want := range l.wanted {
			switch got := l.attached[a]; {
			case l.cloud.on[a] == "", slices.Equal(got, want):
			case len(want) == 0:
				l.breaks("law 8, retired: %s has got %v back", a, got)
			default:
				l.breaks("law 8, in use: %s has %v, and a person has attached %v", a, got, want)
			}
		}
		return l.clock >= end
	})
}

// edit gives the hosts the files of the layout: at once, within two seconds, or within twenty.
func (l *listings) edit() {
	l.note("FILES: %v", l.layout)
	l.config.addresses = slices.SortedFunc(maps.Keys(l.layout), netip.Addr.Compare)
	apart, files := pick(l.clientWorld, 0, 2*time.Second, 20*time.Second), maps.Clone(l.layout)
	for _, h := range l.hosts {
		l.after(time.Duration(l.rng.Int64N(int64(apart)+1)), func() {
			h.layout = files
			h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
		})
	}
}

func (l *listings) newName() string {
	l.names++
	return pick(l.clientWorld, "a", "z") + string(rune('a'+l.names))
}

// rename gives the addresses of a pool to another name.
func (l *listings) rename(from, to string) {
	for a, pool := range l.layout {
		if pool == from {
			l.layout[a] = to
		}
	}
}

// settle waits until the last edit has had all its effects.
func (l *listings) settle() {
	l.watch(4*time.Minute + 8*l.writeTime)
	if !l.isServed() {
		l.breaks("law 8, served: the addresses of %v are on %v", l.layout, l.cloud.on)
		return
	}
	for a, pool := range l.layout {
		if holder := l.store.claims[capture.Key{Pool: pool, Address: a, Domain: simDomain}].Holder; l.hostOf(l.cloud.on[a]).name != string(holder) {
			l.breaks("law 8, arrived: %s is on %s, and its holder is %s", a, l.cloud.on[a], holder)
		}
	}
}

// retire takes the second address out of the pool of the first one, and waits for its release. It returns that pool.
func (l *listings) retire() (pool string) {
	pool = l.layout[simAddr(1)]
	if l.layout[simAddr(2)] != pool {
		l.layout[simAddr(2)] = pool
		l.edit()
		l.settle()
	}
	delete(l.layout, simAddr(2))
	l.edit()
	l.besideFault()
	l.settle()
	if l.cloud.on[simAddr(2)] != "" {
		l.breaks("law 8, released: %s is in no pool, and still on a NIC", simAddr(2))
	}
	return pool
}

// reuse lists the second address again. Without its attachments, it gets a new one afterwards.
func (l *listings) reuse(pool string, getsThemBack bool) {
	if !getsThemBack {
		l.wanted[simAddr(2)] = nil
	}
	l.layout[simAddr(2)] = pool
	l.edit()
	l.besideFault()
	l.settle()
	if !getsThemBack {
		l.attach(simAddr(2))
	}
}

// regroup plays an edit after which each address is still in a pool.
func (l *listings) regroup(change func()) {
	change()
	l.edit()
	l.besideFault()
	l.settle()
}

var listingEvents = []struct {
	name string
	play func(*listings)
}{
	{"pools are merged", func(l *listings) { l.regroup(func() { l.rename(l.layout[simAddr(3)], l.layout[simAddr(1)]) }) }},
	{"a pool is split", func(l *listings) { l.regroup(func() { l.layout[simAddr(2+l.rng.IntN(2))] = l.newName() }) }},
	{"addresses are swapped", func(l *listings) {
		l.regroup(func() { l.layout[simAddr(2)], l.layout[simAddr(3)] = l.layout[simAddr(3)], l.layout[simAddr(2)] })
	}},
	{"a pool is renamed", func(l *listings) { l.regroup(func() { l.rename(l.layout[simAddr(2)], l.newName()) }) }},
	{"an edit is taken back", func(l *listings) {
		pool := l.retire()
		l.watch(pick(l.clientWorld, 0, 40*time.Minute))
		l.reuse(pool, true)
	}},
	{"an edit is taken back after a rename", func(l *listings) {
		name := l.newName()
		l.rename(l.retire(), name)
		if l.rng.IntN(2) == 0 {
			l.edit()
			l.settle()
		}
		l.reuse(name, true)
	}},
	{"an address is reused in another pool", func(l *listings) {
		l.retire()
		l.reuse(l.newName(), false)
	}},
	{"an address is reused after an hour", func(l *listings) {
		pool, fault := l.retire(), pick(l.clientWorld, func(*clientHost, int) {}, everywhere(powerOff))
		l.change(l.hosts[0], fault, 1)
		l.watch(time.Hour)
		l.change(l.hosts[0], fault, -1)
		l.reuse(pool, false)
	}},
	{"an address is reused after forget", func(l *listings) {
		pool, h := l.retire(), pick(l.clientWorld, l.hosts...)
		h.ask(func(ctx context.Context) {
			if forgotten, err := h.loop.forget(ctx, simAddr(2)); len(forgotten) == 0 {
				l.breaks("law 8, forget: it ends nothing: %v", err)
			}
		})
		l.watch(time.Second)
		l.reuse(pool, false)
	}},
	{"no NIC has the addresses for hours", func(l *listings) {
		l.change(l.hosts[0], everywhere(powerOff), 1)
		l.deleteFromNICs()
		l.watch(3 * time.Hour)
		l.regroup(func() {
			l.layout[simAddr(2)] = l.newName()
			l.after(pick(l.clientWorld, 0, 30*time.Second), func() { l.change(l.hosts[0], everywhere(powerOff), -1) })
		})
	}},
}

func (l *listings) deleteFromNICs() {
	for _, a := range l.config.addresses {
		l.cloud.move(a, "")
		delete(l.attached, a)
	}
}

var faultsBesideEdits = append([]clientFault{
	{name: "no fault", change: func(*clientHost, int) {}},
	{name: "an agent is killed", change: func(h *clientHost, _ int) { h.crash() }},
	{name: "all hosts die", change: everywhere(powerOff)},
	{name: "a host loses the store", change: func(h *clientHost, by int) { h.noStore += by }},
}, faultsOfAHolder...)

// besideFault lets a fault begin during an edit or soon after it, and end within two minutes.
func (l *listings) besideFault() {
	fault, h := pick(l.clientWorld, faultsBesideEdits...), pick(l.clientWorld, l.hosts...)
	l.happens(fault.name)
	l.watch(time.Duration(l.rng.Int64N(int64(30 * time.Second))))
	l.note("EVENT: %s", fault.name)
	l.change(h, fault.change, 1)
	l.watch(pick(l.clientWorld, 20*time.Second, 2*time.Minute))
	l.change(h, fault.change, -1)
}

func simulateListings(st *simStage, seed uint64, read bool) *sim {
	l := beginListings(st, seed, read)
	defer l.leave()
	for range 2 {
		event := pick(l.clientWorld, listingEvents...)
		l.happens(event.name)
		l.note("EVENT: %s", event.name)
		event.play(l)
	}
	// Only a move shows what the agents have stored.
	for _, h := range l.hosts {
		l.change(h, drainHost, 1)
		l.watch(time.Minute + 4*l.writeTime)
		l.change(h, drainHost, -1)
	}
	l.settle()
	return l.sim
}

// no attachment in use is lost, and none that has retired returns.
func TestSimulationOfListings(t *testing.T) {
	tier.Declare(t, tier.CI)
	var must []string
	for _, event := range listingEvents {
		must = append(must, event.name)
	}
	for _, fault := range faultsBesideEdits {
		must = append(must, fault.name)
	}
	runSchedules(t, simulateListings, 60, must)
}

// no NIC has the address for hours, because all members only observe. One of them may have lost it from its files.
func TestListedAddressIsOwedWithoutALimit(t *testing.T) {
	for _, isMistyped := range []bool{false, true} {
		st := newSimStage()
		l := beginListings(st, 1, true)
		observe := everywhere(func(h *clientHost, by int) {
			h.observes += by
			h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
		})
		l.change(l.hosts[0], observe, 1)
		l.watch(time.Second)
		l.deleteFromNICs()
		if h := l.hosts[0]; isMistyped {
			delete(h.layout, simAddr(2))
			h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
		}
		l.watch(2 * time.Hour)
		if on := l.cloud.on[simAddr(2)]; on != "" {
			t.Errorf("the address is still on %s, so the test shows nothing", on)
		}
		l.edit()
		l.change(l.hosts[0], observe, -1)
		l.settle()
		if l.broken != "" {
			t.Errorf("mistyped on one host: %t. %s", isMistyped, l.broken)
		}
		l.leave()
		st.close()
	}
}

// the last release kept the public address of another pool for an address that has been reused since, and no NIC has the address.
func TestUpgradeBringsNoRetiredAttachmentBack(t *testing.T) {
	st := newSimStage()
	defer st.close()
	l := beginListings(st, 1, true)
	defer l.leave()
	records := map[capture.PoolMember]claims.Member{}
	for a, pool := range (layout{simAddr(1): "web", simAddr(2): "shop", simAddr(3): "api"}) {
		stored := l.wanted[a][0]
		stored.Pool = pool
		records[claims.AttachmentsKey(simKey(a))] = claims.AttachmentsRecord([]capture.Attachment{stored})
	}
	l.change(l.hosts[0], everywhere(powerOff), 1)
	l.deleteFromNICs()
	l.wanted[simAddr(2)] = nil
	maps.Copy(l.store.members, records)
	l.store.wrote(simChange{members: records})
	l.change(l.hosts[0], everywhere(powerOff), -1)
	l.settle()
	if l.broken != "" {
		t.Error(l.broken)
	}
}
