package agent

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// The times of the checks, as the configuration fills them in.
var (
	httpCheck    = capture.HealthCheck{Interval: 400 * time.Millisecond, RetryInterval: 100 * time.Millisecond, Timeout: time.Second, Failures: 3, Successes: 3}
	commandCheck = capture.HealthCheck{Interval: time.Second, RetryInterval: 100 * time.Millisecond, Timeout: time.Second, Failures: 3, Successes: 3}
	pacedCheck   = capture.HealthCheck{Interval: 2 * time.Second, RetryInterval: 2 * time.Second, Timeout: time.Second, Failures: 3, Successes: 3, PacedByUser: true}
)

// symptom is how a check fails.
type symptom string

const (
	portClosed symptom = "a closed port"
	errorReply symptom = "an error" // a status of 503, or the exit code of a command
	noReply    symptom = "a timeout"
)

// polledCheck counts results as health.Checks does. The plain check of a clientHost has no streaks.
type polledCheck struct {
	*clientHost
	known, healthy bool
	streak         int
	last           symptom // of the last failure
}

func (c *polledCheck) Result(string) (healthy, known bool, problem string) {
	return c.healthy, c.known, "failed"
}

func (c *polledCheck) LastCheck(string) (wavers, refused, timedOut bool) {
	return c.known && c.streak > 0, c.last == portClosed, c.last == noReply
}

func (c *polledCheck) Declines(string) bool { return c.last == errorReply }

func (c *polledCheck) poll() {
	w, fails, takes := c.world, symptom(""), time.Duration(0)
	if !c.isOverloaded() {
		c.idleUntil = w.clock + w.loadArrives
	}
	isFull := c.isOverloaded() && w.clock >= c.idleUntil
	if isFull {
		c.loadedUntil = w.clock + w.loadDrains
	}
	switch {
	case c.noReplica > 0:
		fails = portClosed
	case c.noService > c.isPrimary:
		fails = w.whenStopped
	case c.isPrimary > 0:
		fails = errorReply
	case isFull || w.clock < c.loadedUntil:
		fails = w.whenOverloaded
	}
	if fails == noReply {
		takes = w.check.Timeout
	}
	w.after(takes, func() {
		before, pause, passes := *c, w.check.Interval, fails == ""
		c.last = cmp.Or(fails, c.last)
		if c.streak++; c.known && passes == c.healthy {
			c.streak = 0
		} else if c.streak == 3 || passes && !c.known {
			c.known, c.healthy, c.streak = true, passes, 0
		}
		if *c != before {
			c.wake()
		}
		if !passes && c.streak > 0 {
			pause = w.check.RetryInterval
		}
		w.after(max(0, pause-takes), c.poll)
	})
}

// pollChecks gives the world one address, and each host a polledCheck.
func (w *clientWorld) pollChecks(check capture.HealthCheck, whenStopped, whenOverloaded symptom) {
	w.config.addresses, w.check, w.whenStopped, w.whenOverloaded = w.config.addresses[:1], check, whenStopped, whenOverloaded
	for i, h := range w.hosts {
		c := &polledCheck{clientHost: h}
		h.equip = func(a *Agent) {
			h.equipAgent(a)
			a.health = c
		}
		w.after(time.Duration(1+i)*130*time.Millisecond, c.poll)
	}
}

// newPolledPair returns the pair of newPair with polledChecks. Any move is allowed, so the caller has to judge.
func newPolledPair(t *testing.T, move time.Duration, hangs bool) *clientWorld {
	w := newPair(t, move, func(w *clientWorld) {
		if w.pollChecks(httpCheck, portClosed, errorReply); hangs {
			w.whenStopped, w.whenOverloaded = noReply, noReply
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
			w.planChange(50*time.Second, 0, overload, -1)
			if w.watchClient(55 * time.Second); w.moves != 3 || !w.hosts[0].finds(control.Flapping) {
				t.Fatalf("the overload has caused %d moves, want 3 and the finding %s", w.moves, control.Flapping)
			}
			w.planChange(0, 1, change, 1)
			if w.watchClient(2*fastMove + noticedWithin); !w.hosts[0].serves(simAddr(1)) {
				t.Error("the other host does not serve yet")
			}
		})
	}
}

// watchOutage runs the world until the client gets answers again, and returns for how long it got none.
func (w *clientWorld) watchOutage() time.Duration {
	down := w.watchClient(5 * time.Second)
	for !w.isServed() && down < 10*time.Minute && w.broken == "" {
		down += w.watchClient(5 * time.Second)
	}
	return down
}

// only the primary of a database passes the check.
func TestSwitchoversAreNotFlapping(t *testing.T) {
	for _, move := range []time.Duration{fastMove, slowMove} {
		for _, hangs := range []bool{false, true} {
			t.Run(fmt.Sprintf("move %s, hangs %t", move, hangs), func(t *testing.T) {
				w := newPolledPair(t, move, hangs)
				w.declarePrimary()
				for i := range 4 {
					w.planChange(0, i%2, stopService, 1)
					w.planChange(time.Second, 1-i%2, stopService, -1)
					down := w.watchOutage()
					if t.Logf("switchover %d costs %s", i+1, down); down > 2*move+noticedWithin+3*time.Second {
						t.Errorf("switchover %d costs more than a single fault", i+1)
					}
					if w.hosts[0].finds(control.Flapping) || w.hosts[1].finds(control.Flapping) {
						t.Errorf("switchover %d counts as flapping", i+1)
					}
					w.watchClient(30 * time.Second)
				}
			})
		}
	}
}

// the rest ends when the overload has ended.
func TestServiceDiesAfterOverload(t *testing.T) {
	for _, move := range []time.Duration{fastMove, slowMove} {
		t.Run(move.String(), func(t *testing.T) {
			w := newPolledPair(t, move, false)
			overload := func(_ *clientHost, by int) { w.overload = by > 0 }
			w.planChange(0, 0, overload, 1)
			for i := 0; w.moves < 3 && i < 200; i++ {
				w.watchClient(5 * time.Second)
			}
			w.planChange(0, 0, overload, -1)
			if w.watchClient(move + 10*time.Second); w.moves != 3 {
				t.Fatalf("the overload has caused %d moves, want 3", w.moves)
			}
			w.planChange(0, 1, stopService, 1)
			down := w.watchOutage()
			if t.Logf("the dead service costs %s", down); down > max(move, 15*time.Second)+move+noticedWithin {
				t.Error("the rest has kept the address on a dead service")
			}
		})
	}
}

// outages add up.
func TestCrashLoops(t *testing.T) {
	tier.RaceAtNight(t)
	const s, total = time.Second, 5 * time.Minute
	for name, tt := range map[string]struct {
		move, down, up time.Duration
		isShared       bool
		moves          int
		maxDown        time.Duration
	}{
		"a fast provider":         {move: fastMove, down: 2 * s, up: s, moves: 1, maxDown: 25 * s},
		"a slow provider":         {move: slowMove, down: 30 * s, up: 3 * s, moves: 1, maxDown: 3*slowMove + 15*s},
		"restarts that are apart": {move: fastMove, down: 2 * s, up: 3 * s, maxDown: total},
		"shared, fast provider":   {move: fastMove, down: 2 * s, up: s, isShared: true, maxDown: total},
		"shared, slow provider":   {move: slowMove, down: 30 * s, up: 3 * s, isShared: true, maxDown: total},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPolledPair(t, tt.move, false)
			if w.planCrashLoop(0, tt.down, tt.up, total); tt.isShared {
				w.planCrashLoop(1, tt.down, tt.up, total)
			}
			down := w.watchClient(total)
			if t.Logf("%d moves and %s without an answer", w.moves, down); w.moves != tt.moves || down > tt.maxDown {
				t.Errorf("want %d and at most %s", tt.moves, tt.maxDown)
			}
		})
	}
}
