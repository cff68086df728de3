package agent

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Declines implements healthChecks. Only a polledCheck gets answers.
func (h *clientHost) Declines(string) bool { return false }

func (*fixedCheck) Declines(string) bool { return false }

// simulateRenames runs one schedule of drains and of new and old names, which the hosts get up to two seconds apart.
func simulateRenames(st *simStage, seed uint64, read bool) *sim {
	w := newClientWorld(seed)
	w.read, w.passive, w.twoWrites = read, false, false
	clear(w.config.priority) // otherwise the end of a drain moves the addresses, too
	st.enter(w.sim)
	defer w.leave()
	w.start()
	for _, h := range w.hosts {
		h.kernel.changed = func(what string, a netip.Addr) {
			if what == "remove" && w.cloud.on[a] == h.nic {
				w.breaks("A-120: %s removes %s, which its NIC has", h.name, a)
			}
		}
	}
	pass := func(d time.Duration) {
		end := w.clock + d
		w.after(d, func() {})
		w.runUntil(func() bool {
			if !w.isServed() {
				w.breaks("A-15: clients get no answer at %s", w.clock)
			}
			return w.clock >= end
		})
	}
	for range 8 {
		if w.mayMove = w.rng.IntN(3) == 0; w.mayMove {
			h := w.hosts[w.rng.IntN(len(w.hosts))]
			w.happens("a drain")
			w.grant(servedAfterFault)
			w.store.drain(h.name, true)
			pass(5 * time.Second)
			w.store.drain(h.name, false)
		} else {
			name, apart := []string{"p", "q", "r"}[w.rng.IntN(3)], w.rng.Int64N(2)*int64(2*time.Second)
			w.happens("a rename")
			w.note("RENAME to %s", name)
			for _, h := range w.hosts {
				c := h.files()
				c.Pools[0].Name, c.Policy.Modes[name] = name, c.Pools[0].Mode
				w.after(time.Duration(w.rng.Int64N(apart+1)), func() { h.ask(func(context.Context) { h.loop.useConfig(c) }) })
			}
		}
		pass([]time.Duration{3, 10, 70}[w.rng.IntN(3)] * time.Second)
	}
	return w.sim
}

// no series of renames moves an address or interrupts a client, and no drain between them does the latter.
func TestSimulationWithRenames(t *testing.T) {
	tier.Declare(t, tier.CI)
	runSchedules(t, simulateRenames, 300, []string{"a drain", "a rename"})
}
