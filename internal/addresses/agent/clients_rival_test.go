package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func stopAgent(h *clientHost, by int) { h.noAgent += by }
func freeze(h *clientHost, by int)    { h.frozen += by }

// shortFault is a fault of the real primary that must not send the address to a former one.
type shortFault struct {
	name string
	play func(w *clientWorld, former *clientHost)
}

func holderFails(fault func(*clientHost, int), length time.Duration) func(*clientWorld, *clientHost) {
	return func(w *clientWorld, _ *clientHost) { w.restart(w.holder(), fault, length) }
}

var shortFaults = []shortFault{
	{"the check fails for 1.5 s", holderFails(stopService, 1500*time.Millisecond)},
	{"the service restarts for 12 s", holderFails(stopService, 12*time.Second)},
	{"the agent stops for 15 s", holderFails(stopAgent, 15*time.Second)},
	{"the host pauses for 8 s", holderFails(freeze, 8*time.Second)},
	{"the host reboots for 12 s", holderFails(powerOff, 12*time.Second)},
	{"the check fails three times", func(w *clientWorld, _ *clientHost) {
		for range 3 {
			w.restart(w.holder(), stopService, 4*time.Second)
			w.watchClient(3*w.check.Interval + time.Second)
		}
	}},
	{"the agent of the former primary restarts during the fault", func(w *clientWorld, former *clientHost) {
		holder := w.holder()
		w.change(holder, stopService, 1)
		w.restart(former, stopAgent, 4*time.Second)
		w.watchClient(4 * time.Second)
		w.change(holder, stopService, -1)
	}},
	{"both fail, and the former primary is back first", func(w *clientWorld, former *clientHost) {
		holder := w.holder()
		w.change(holder, stopService, 1)
		w.restart(former, stopService, 8*time.Second)
		w.watchClient(4 * time.Second)
		w.change(holder, stopService, -1)
	}},
}

// returnAsPrimary lets a replica pass the check beside the holder for some time.
func (w *clientWorld) returnAsPrimary(former *clientHost, beside time.Duration) {
	w.change(former, stopService, -1)
	w.watchClient(beside)
}

// playFormerPrimary is an event of a history. It justifies no move.
func (h *history) playFormerPrimary() int {
	h.watchClient(h.loadDrains + 40*time.Second) // earlier outages of the holder no longer add up
	former := pick(h.clientWorld, h.standbys()...)
	h.returnAsPrimary(former, time.Duration(pick(h.clientWorld, 25, 60))*time.Second)
	fault := pick(h.clientWorld, shortFaults...)
	h.happens(fault.name)
	h.note("EVENT: %s", fault.name)
	fault.play(h.clientWorld, former)
	h.watchClient(15 * time.Second)
	h.change(former, stopService, 1)
	h.watchClient(10 * time.Second)
	return 0
}

// failOverAndReturn replaces a primary that is cut off. It returns, and nobody demotes it.
func (w *clientWorld) failOverAndReturn(beside time.Duration) (former, promoted *clientHost) {
	former, promoted = w.holder(), w.standbys()[0]
	w.change(former, freeze, 1)
	w.change(promoted, stopService, -1)
	w.watchClient(15 * time.Second)
	w.change(former, freeze, -1)
	w.watchClient(beside)
	w.moves = 0
	return former, promoted
}

//
func TestShortFaultBesideFormerPrimary(t *testing.T) {
	tier.RaceAtNight(t)
	for _, fault := range shortFaults {
		t.Run(fault.name, func(t *testing.T) {
			eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
				w.declarePrimary()
				former, promoted := w.failOverAndReturn(time.Minute)
				fault.play(w, former)
				w.watchClient(time.Minute)
				if w.moves > 0 || !promoted.serves(simAddr(1)) {
					t.Errorf("%d moves, and %s has the address", w.moves, w.holder().name)
				}
			})
		})
	}
}

// a primary that was replaced while it passed needs no time to become a rival.
func TestShortFaultRightAfterTheReturn(t *testing.T) {
	w, _, _ := newDatabase(t)
	w.failOverAndReturn(2 * time.Second)
	w.restart(w.holder(), stopService, 4*time.Second)
	if w.watchClient(time.Minute); w.moves > 0 {
		t.Errorf("%d moves", w.moves)
	}
}

// the rival may be the only primary that is left.
func TestLastingFaultBesideFormerPrimary(t *testing.T) {
	for name, fault := range map[string]func(*clientHost, int){
		"the service dies": stopService,
		"the host dies":    powerOff,
		"the agent and the service die": func(h *clientHost, by int) {
			stopAgent(h, by)
			stopService(h, by)
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
				w.declarePrimary()
				former, promoted := w.failOverAndReturn(time.Minute)
				w.change(promoted, fault, 1)
				down := w.watchClient(12 * time.Second)
				const why = "a has long passed the check"
				if !former.advises(control.NotServed, why) && !former.advises(control.ServiceUnknown, why) {
					t.Error("doctor does not explain the wait")
				}
				down += w.awaitService()
				if t.Logf("the fault costs %s", down); down > replacedWithin-fastMove || w.moves != 1 {
					t.Errorf("%d moves, want one within the bound", w.moves)
				}
			})
		})
	}
}

// advises reports whether the doctor of a host has a finding whose remedy contains some words.
func (h *clientHost) advises(code capture.Code, words string) bool {
	return slices.ContainsFunc(h.loop.State().FindProblems(h.loop.HasLease(), h.now()), func(f control.Finding) bool {
		return f.Code == code && strings.Contains(f.Remedy, words)
	})
}

// the new primary is promoted before the old one is demoted.
func TestSwitchoverWithOverlap(t *testing.T) {
	for _, overlap := range []time.Duration{time.Second, 5 * time.Second, 10 * time.Second} {
		t.Run(fmt.Sprint(overlap), func(t *testing.T) {
			eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
				w.declarePrimary()
				for range 3 {
					old := w.holder()
					w.returnAsPrimary(w.standbys()[0], overlap)
					w.change(old, stopService, 1)
					if down := w.awaitService(); down > w.switchoverPrice(0) {
						t.Errorf("the switchover costs %s, want at most %s", down, w.switchoverPrice(0))
					}
					w.watchClient(5 * time.Second)
				}
			})
		})
	}
}

// a former primary that was demoted is a replica like any other.
func TestSwitchoverToDemotedRival(t *testing.T) {
	eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
		w.declarePrimary()
		former, _ := w.failOverAndReturn(time.Minute)
		w.change(former, stopService, 1)
		w.watchClient(10 * time.Second)
		if down := w.switchOver(former, time.Second); down > w.switchoverPrice(time.Second) {
			t.Errorf("the switchover costs %s, want at most %s", down, w.switchoverPrice(time.Second))
		}
	})
}

// the rival has the best priority, but the cluster has promoted a third member.
func TestPromotedMemberComesBeforeRival(t *testing.T) {
	for name, fault := range map[string]func(*clientHost, int){"the service dies": stopService, "the host dies": powerOff, "a drain": drainHost} {
		t.Run(name, func(t *testing.T) {
			w := newEquals(t, 3, fastMove, func(w *clientWorld) {
				w.pollChecks(httpCheck, errorReply, noReply)
				w.config.priority["b"], w.config.priority["c"] = 1, 2
			})
			w.mayMove = true
			w.declarePrimary()
			_, promoted := w.failOverAndReturn(time.Minute)
			w.returnAsPrimary(w.hosts[2], 2*time.Second)
			w.change(promoted, fault, 1)
			if down := w.watchClient(time.Minute); down > fastMove+noticedWithin || w.moves != 1 || w.holder() != w.hosts[2] {
				t.Errorf("%d moves to %s, and %s without an answer", w.moves, w.holder().name, down)
			}
		})
	}
}

// a person knows which primary is the real one.
func TestDrainEndsTheWaitForRival(t *testing.T) {
	w, _, _ := newDatabase(t)
	_, promoted := w.failOverAndReturn(time.Minute)
	w.change(promoted, stopService, 1)
	w.watchClient(3 * time.Second)
	w.change(promoted, drainHost, 1)
	if down := w.awaitService(); down > fastMove+time.Second {
		t.Errorf("clients wait %s after the drain", down)
	}
}
