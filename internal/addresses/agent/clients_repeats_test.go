package agent

import (
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// polledCheck counts results as health.Checks does with its default times. The plain check of a clientHost has no streaks.
type polledCheck struct {
	*clientHost
	known, healthy bool
	streak         int
	hangs          bool // a check of a broken service ends with its timeout
}

func (c *polledCheck) Result(string) (healthy, known bool, problem string) {
	return c.healthy, c.known, "failed"
}

func (c *polledCheck) LastCheck(string) (wavers, refused bool) {
	return c.known && c.streak > 0, !c.hangs
}

func (c *polledCheck) poll() {
	passes, takes := c.noService == 0 && !c.isOverloaded(), time.Duration(0)
	if !passes && c.hangs {
		takes = time.Second
	}
	c.world.after(takes, func() {
		before, pause := *c, 400*time.Millisecond
		if c.streak++; c.known && passes == c.healthy {
			c.streak = 0
		} else if c.streak == 3 || passes && !c.known {
			c.known, c.healthy, c.streak = true, passes, 0
		}
		if *c != before {
			c.wake()
		}
		if !passes && c.streak > 0 {
			pause = 100 * time.Millisecond
		}
		c.world.after(max(0, pause-takes), c.poll)
	})
}

// newPolledPair returns the pair of newPair with polledChecks. Any move is allowed, so the caller has to judge.
func newPolledPair(t *testing.T, move time.Duration, hangs bool) *clientWorld {
	w := newPair(t, move, func(w *clientWorld) {
		w.config.addresses = w.config.addresses[:1]
		for i, h := range w.hosts {
			c := &polledCheck{clientHost: h, hangs: hangs}
			h.equip = func(a *Agent) {
				h.equipAgent(a)
				a.health = c
			}
			w.after(time.Duration(1+i)*130*time.Millisecond, c.poll)
		}
	})
	w.mayMove = true
	return w
}

// planChange lets a fault of a host begin or end.
func (w *clientWorld) planChange(at time.Duration, host int, change func(*clientHost, int), by int) {
	w.after(at, func() {
		w.grant(time.Hour)
		w.changeFault(w.hosts[host], clientFault{name: "a planned change", change: change}, by)
	})
}

// planCrashLoop lets the service of a host fail and work in turns.
func (w *clientWorld) planCrashLoop(host int, down, up, total time.Duration) {
	for at := time.Duration(0); at < total; at += down + up {
		w.planChange(at, host, stopService, 1)
		w.planChange(at+down, host, stopService, -1)
	}
}

func powerOff(h *clientHost, by int)  { h.off += by }
func drainHost(h *clientHost, by int) { h.store.drain(h.name, by > 0) }

// faults that repeat, overlap, or follow a move.
func TestFaultsThatComeTogether(t *testing.T) {
	const s, price = time.Second, 2*fastMove + noticedWithin
	secondFault := func(change func(*clientHost, int)) func(*clientWorld) {
		return func(w *clientWorld) {
			w.planChange(0, 0, stopService, 1)
			w.planChange(7*s, 0, stopService, -1)
			w.planChange(9*s, 1, change, 1)
		}
	}
	for name, tt := range map[string]struct {
		plan    func(*clientWorld)
		hangs   bool
		moves   int
		maxDown time.Duration
	}{
		"the service works for one second in six": {
			plan: func(w *clientWorld) { w.planCrashLoop(0, 5*s, s, time.Minute) }, moves: 1, maxDown: price,
		},
		"every check hangs": {
			plan: func(w *clientWorld) { w.planChange(0, 0, stopService, 1) }, hangs: true, moves: 1, maxDown: price + 3*s,
		},
		"single checks hang": {
			plan: func(w *clientWorld) { w.planCrashLoop(0, s/2, 5*s/2, 30*s) }, hangs: true, maxDown: 5 * s,
		},
		"the service of the new holder dies": {plan: secondFault(stopService), moves: 2, maxDown: 2 * price},
		"the new holder dies":                {plan: secondFault(powerOff), moves: 2, maxDown: 2 * price},
		"a drain during a shared failure": {plan: func(w *clientWorld) {
			w.planChange(0, 0, everywhere(stopService), 1)
			w.planChange(5*s, 0, drainHost, 1)
			w.planChange(20*s, 0, everywhere(stopService), -1)
		}, moves: 1, maxDown: 20*s + fastMove},
		"both hosts reboot, and the standby is back first": {plan: func(w *clientWorld) {
			w.planChange(0, 0, everywhere(powerOff), 1)
			w.planChange(20*s, 1, powerOff, -1)
			w.planChange(22*s, 0, powerOff, -1)
		}, maxDown: 22*s + noticedWithin},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPolledPair(t, fastMove, tt.hangs)
			tt.plan(w)
			if down := w.watchClient(time.Minute); w.moves != tt.moves || down > tt.maxDown {
				t.Errorf("%d moves and %s without an answer, want %d and at most %s", w.moves, down, tt.moves, tt.maxDown)
			}
		})
	}
}

// flapping delays only the moves that a service causes.
func TestFlappingDelaysNoDrainAndNoDeadHost(t *testing.T) {
	for name, change := range map[string]func(*clientHost, int){"a drain": drainHost, "the host dies": powerOff} {
		t.Run(name, func(t *testing.T) {
			w := newPolledPair(t, fastMove, false)
			overload := func(_ *clientHost, by int) { w.overload = by > 0 }
			w.planChange(0, 0, overload, 1)
			w.planChange(80*time.Second, 0, overload, -1)
			if w.watchClient(90 * time.Second); w.moves != 3 || !w.hosts[0].finds(control.Flapping) {
				t.Fatalf("the overload has caused %d moves, want 3 and the finding %s", w.moves, control.Flapping)
			}
			w.planChange(0, 1, change, 1)
			if w.watchClient(2*fastMove + noticedWithin); !w.hosts[0].serves(simAddr(1)) {
				t.Error("the other host does not serve yet")
			}
		})
	}
}
