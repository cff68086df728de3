package agent

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// serviceWorld has two pools with one service. Its clients need both addresses on one host.
type serviceWorld struct {
	*clientWorld
	down      time.Duration // for which these clients have got no answer
	apart     time.Duration // for which two hosts have had the addresses
	firstMove int           // moves of the first pool, which has no fault of its own
}

func (w *serviceWorld) isTogether() bool {
	return slices.ContainsFunc(w.hosts, func(h *clientHost) bool { return h.serves(simAddr(1)) && h.serves(simAddr(2)) })
}

// watch lets some time pass, and checks law 3: no member gives an all-clear while the pools are apart.
func (w *serviceWorld) watch(d time.Duration) {
	end, last, apartSince := w.clock+d, w.clock, w.clock
	wasDown, wasApart, wasOn := false, false, w.cloud.on[simAddr(1)]
	w.after(d, func() {})
	w.runUntil(func() bool {
		w.grant(time.Hour)
		if wasDown {
			w.down += w.clock - last
		}
		if wasApart {
			w.apart += w.clock - last
		} else {
			apartSince = w.clock
		}
		first, second := w.cloud.on[simAddr(1)], w.cloud.on[simAddr(2)]
		if first != "" && first != wasOn {
			w.firstMove, wasOn = w.firstMove+1, first
		}
		last, wasDown, wasApart = w.clock, !w.isTogether(), first != second && first != "" && second != ""
		for _, h := range w.hosts {
			if wasApart && w.clock-apartSince > reportedWithin && h.loop != nil && !h.paused {
				if w.happens("the service stays apart"); !h.admitsOutage() || h.gauges()["tasuki_capture_served"] {
					w.breaks("law 3, apart: the pools are on %s and %s, and %s does not say so", first, second, h.name)
				}
			}
		}
		return w.clock >= end
	})
}

func stopSecond(h *clientHost, by int) {
	h.noSecondService += by
	h.wake()
}

// serviceEvents hit the second pool, or the whole holder. If a standby can serve both pools, isOneStep says that they part for
// no longer than one write takes.
var serviceEvents = []struct {
	name      string
	isOneStep bool
	mostMoves int // of the first pool, until the fault has ended
	play      func(w *serviceWorld, holder *clientHost)
}{
	{"one pool fails", true, 1, func(w *serviceWorld, h *clientHost) {
		w.lasts(h, stopSecond, pick(w.clientWorld, 45*time.Second, 5*time.Minute))
	}},
	{"one pool fails for a moment", true, 0, func(w *serviceWorld, h *clientHost) { w.lasts(h, stopSecond, time.Second) }},
	{"one pool fails everywhere", true, 0, func(w *serviceWorld, h *clientHost) { w.lasts(h, everywhere(stopSecond), time.Minute) }},
	{"the holder dies", true, 1, func(w *serviceWorld, h *clientHost) { w.lasts(h, powerOff, 3*time.Minute) }},
	{"the holder is drained", true, 1, func(w *serviceWorld, h *clientHost) { w.lasts(h, drainHost, 3*time.Minute) }},
	{"one pool keeps crashing", true, 14, func(w *serviceWorld, h *clientHost) {
		for range 20 {
			w.lasts(h, stopSecond, 7*time.Second)
			w.watch(53 * time.Second)
		}
	}},
	{"an agent is killed during the move", false, 2, func(w *serviceWorld, h *clientHost) {
		victim := pick(w.clientWorld, w.hosts...)
		w.after(w.moveTime+time.Duration(w.rng.Int64N(int64(w.writeTime))), func() { victim.crash(); victim.apply() })
		w.lasts(h, stopSecond, 4*time.Minute)
	}},
	{"the next holder is refused one address", false, 3, func(w *serviceWorld, h *clientHost) {
		next := pick(w.clientWorld, w.standbys()...)
		next.refusals = map[netip.Addr]provider.Outcome{simAddr(1 + w.rng.IntN(2)): provider.OutcomePermanent}
		w.lasts(h, stopSecond, 4*time.Minute)
		next.refusals = nil
		w.reloadAll()
	}},
}

// standbyFaults make one standby unable to serve one pool or both.
var standbyFaults = []clientFault{
	{name: "all standbys are well", change: func(*clientHost, int) {}},
	{name: "a standby lacks the second service", change: stopSecond},
	{name: "a standby lacks the first service", change: func(h *clientHost, by int) { h.noFirstService += by; h.wake() }},
	{name: "a standby is dead", change: powerOff},
}

func (w *serviceWorld) lasts(h *clientHost, fault func(*clientHost, int), d time.Duration) {
	w.change(h, fault, 1)
	w.watch(d)
	w.change(h, fault, -1)
}

// simulateService checks law 9: the pools of a service part only if no member can serve both, and they move only for a reason.
func simulateService(st *simStage, seed uint64, read bool) *sim {
	w := &serviceWorld{clientWorld: newClientWorld(seed)}
	w.read, w.passive, w.toSite, w.service = read, false, false, "firewall"
	w.secondPool, w.inFirstPool = pick(w.clientWorld, "o", "q"), 1
	w.config.addresses = []netip.Addr{simAddr(1), simAddr(2)}
	st.enter(w.sim)
	defer w.leave()
	w.start()
	w.mayMove, w.writeTime = true, pick(w.clientWorld, w.writeTime, w.writeTime, 2*time.Second, 15*time.Second)
	if w.writeTime > fastMove {
		w.moveTime = slowMove
	}
	holder, standby, fault := w.holder(), pick(w.clientWorld, w.standbys()...), pick(w.clientWorld, standbyFaults...)
	event := pick(w.clientWorld, serviceEvents...)
	w.happens(fault.name)
	w.happens(event.name)
	w.note("EVENT: %s, %s at %s; writes of %s, priorities %v", event.name, fault.name, standby.name, w.writeTime, w.config.priority)
	w.change(standby, fault.change, 1)
	if w.watch(time.Minute); w.firstMove > 0 || w.down > 0 {
		w.breaks("law 9, healthy: the holder is well, and its clients have waited for %s", w.down)
	}

	hasSuccessor := len(w.hosts) > 2 || fault.name == standbyFaults[0].name
	event.play(w, holder)
	if w.firstMove > event.mostMoves {
		w.breaks("law 9, moves: %s, and the first pool has moved %d times", event.name, w.firstMove)
	}
	w.watch(7 * time.Minute)
	if event.isOneStep && hasSuccessor && w.apart > time.Duration(w.firstMove)*(w.writeTime+time.Second)+time.Second {
		w.breaks("law 9, one step: %s, and the pools were apart for %s", event.name, w.apart)
	}
	w.change(standby, fault.change, -1)
	if w.watch(12 * time.Minute); !w.isTogether() {
		w.breaks("law 9, together: all faults have ended, and the addresses are on %v", w.cloud.on)
	}
	w.note("RESULT: %s, %s: down %s, apart %s, moves %d", event.name, fault.name, w.down, w.apart, w.moves)
	return w.sim
}

//
func TestSimulationOfAService(t *testing.T) {
	tier.Declare(t, tier.CI)
	must := []string{"the service stays apart"}
	for _, event := range serviceEvents {
		must = append(must, event.name)
	}
	for _, fault := range standbyFaults {
		must = append(must, fault.name)
	}
	runSchedules(t, simulateService, 120, must)
}

// The standby is refused the failed pool, although its takeover check has passed. The service must work again when its holder does.
func TestHealthyPoolWaitsForTheFailedOne(t *testing.T) {
	for _, refusal := range []provider.Outcome{provider.OutcomePermanent, provider.OutcomeTaken, provider.OutcomeRetry, provider.OutcomeUnknown} {
		st := newSimStage()
		w := &serviceWorld{clientWorld: newClientWorld(1)}
		w.passive, w.toSite, w.twoWrites, w.firewall = false, false, false, false
		w.service, w.secondPool, w.inFirstPool = "firewall", "q", 1
		w.checksTakeovers = refusal != provider.OutcomePermanent
		w.config.addresses = []netip.Addr{simAddr(1), simAddr(2)}
		clear(w.config.priority)
		st.enter(w.sim)
		w.start()
		w.mayMove = true
		for _, standby := range w.standbys() {
			standby.refusals = map[netip.Addr]provider.Outcome{simAddr(2): refusal}
		}
		w.lasts(w.holder(), stopSecond, time.Minute)
		w.watch(10 * time.Minute)
		if w.firstMove > 0 || w.down > time.Minute+time.Second {
			t.Errorf("%s: the healthy pool has moved %d times, and a fault of a minute has cost %s", refusal, w.firstMove, w.down)
		}
		w.leave()
		st.close()
	}
}
