package agent

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// neighbours are two pools with the same members. Everything happens to the second one.
type neighbours struct {
	*clientWorld
	firstOn string // the NIC on which the address of the first pool has to stay

	// mayFollow is set while a fault of the second pool takes the first one along, because both are one service.
	mayFollow bool
}

// beginNeighbours draws a world in which the first pool has served for a while, on any host.
func beginNeighbours(st *simStage, seed uint64, read bool, prepare func(*clientWorld)) *neighbours {
	w := newClientWorld(seed)
	w.read, w.passive, w.toSite = read, false, false
	w.secondPool, w.inFirstPool = pick(w, "o", "q"), 1 // the names once decided which pool follows
	w.config.addresses = []netip.Addr{simAddr(1)}
	prepare(w)
	st.enter(w.sim)
	w.start()
	w.mayMove = true
	if len(w.config.priority) == 0 && w.rng.IntN(2) == 0 {
		w.restart(w.holder(), drainHost, time.Minute)
		w.watchClient(time.Minute)
	}
	return &neighbours{clientWorld: w, firstOn: w.cloud.on[simAddr(1)]}
}

// useAddresses gives all hosts new files at once.
func (n *neighbours) useAddresses(addresses ...netip.Addr) {
	n.config.addresses = addresses
	n.reloadAll()
}

func (w *clientWorld) reloadAll() {
	for _, h := range w.hosts {
		h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
	}
}

func (w *clientWorld) restartAgents() {
	for _, h := range w.hosts {
		h.crash()
		h.apply()
	}
}

// watch lets some time pass, and checks law 10: a pool that serves does not move because of another pool.
func (n *neighbours) watch(d time.Duration, also ...func()) {
	end := n.clock + d
	n.after(d, func() {})
	n.runUntil(func() bool {
		n.grant(time.Hour)
		if on := n.cloud.on[simAddr(1)]; n.mayFollow {
			n.firstOn = on
		} else if on != n.firstOn || !n.answersFor(simAddr(1)) {
			n.breaks("law 10: the first pool has served on %s, and is on %q because of the second one", n.firstOn, on)
		}
		for _, check := range also {
			check()
		}
		return n.clock >= end
	})
}

// secondHolder returns the host that has the address of the second pool, or else the first host.
func (n *neighbours) secondHolder() *clientHost {
	for _, h := range n.hosts {
		if n.cloud.on[simAddr(2)] == h.nic {
			return h
		}
	}
	return n.hosts[0]
}

// stopSecondService stops the service of the second pool on its holder for some time.
func (n *neighbours) stopSecondService(d time.Duration, also ...func()) {
	h := n.secondHolder()
	h.noSecondService++
	h.wake()
	n.watch(d, also...)
	h.noSecondService--
	h.wake()
}

// simulateNeighbours adds a second pool, and lets it fail. If both pools are one service, it has to join the first one.
func simulateNeighbours(st *simStage, seed uint64, read bool) *sim {
	n := beginNeighbours(st, seed, read, func(w *clientWorld) { w.service = pick(w, "", "", "shop") })
	defer n.leave()
	settle := func() {
		if n.cloud.on[simAddr(2)] != n.firstOn {
			n.happens("the pools are apart, service " + n.service)
		}
		if n.rng.IntN(3) == 0 {
			n.restartAgents()
		}
		n.watch(6 * time.Minute)
		if !n.isServed() || (n.service != "" && n.cloud.on[simAddr(2)] != n.firstOn) {
			n.breaks("law 9: the pools of service %q are on %q and %q", n.service, n.firstOn, n.cloud.on[simAddr(2)])
		}
	}
	n.useAddresses(simAddr(1), simAddr(2))
	n.watch(10 * time.Second)
	settle()
	for range 2 {
		// The pools of one service follow a fault that lasts.
		if n.service == "" && n.rng.IntN(2) == 0 {
			pick(n.clientWorld, n.hosts...).refusals = map[netip.Addr]provider.Outcome{simAddr(2): provider.OutcomePermanent}
			n.stopSecondService(2 * time.Minute)
			everywhere(func(h *clientHost, _ int) { h.refusals = nil })(n.hosts[0], 0)
		} else {
			n.mayFollow = n.service != ""
			n.stopSecondService(6 * time.Second)
		}
		settle()
		n.mayFollow = false
	}
	return n.sim
}

//
func TestSimulationOfNeighbours(t *testing.T) {
	tier.Declare(t, tier.CI)
	runSchedules(t, simulateNeighbours, 100, []string{"the pools are apart, service ", "the pools are apart, service shop"})
}
