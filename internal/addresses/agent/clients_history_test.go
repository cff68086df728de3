package agent

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// The numbers of A-172.
const (
	replacedWithin = 30 * time.Second // a holder that fails without a pause, whatever came before
	servesWellFor  = 15 * time.Second // after this time, nothing that came before counts. It includes the time for the checks
	overloadMoves  = 20 * time.Second // from the third move on, an overload moves the address at most once in this time
)

// history plays one event after the other, and judges each by the client's answers and the provider's writes.
type history struct {
	*clientWorld
	calmFor time.Duration // how long the holder has served since the last event
	unused  int           // moves that the last event has justified, and not caused yet
}

func pick[T any](w *clientWorld, from ...T) T { return from[w.rng.IntN(len(from))] }

func (w *clientWorld) holder() *clientHost {
	return w.hosts[max(0, slices.IndexFunc(w.hosts, func(h *clientHost) bool { return w.cloud.on[simAddr(1)] == h.nic }))]
}

func (w *clientWorld) standbys() []*clientHost {
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *clientHost) bool { return h == w.holder() })
}

// change begins or ends a fault now. The caller judges what follows.
func (w *clientWorld) change(h *clientHost, fault func(*clientHost, int), by int) {
	w.grant(time.Hour)
	w.changeFault(h, clientFault{name: "a planned change", change: fault}, by)
}

// awaitService runs the world until the client gets answers and no write is under way, and returns for how long it got none.
func (w *clientWorld) awaitService() (down time.Duration) {
	for (!w.isServed() || w.writes[simAddr(1)] > w.clock) && down < 10*time.Minute && w.broken == "" {
		down += w.watchClient(200 * time.Millisecond)
	}
	return down
}

// restart stops a service for some time.
func (w *clientWorld) restart(h *clientHost, fault func(*clientHost, int), length time.Duration) {
	w.change(h, fault, 1)
	w.watchClient(length)
	w.change(h, fault, -1)
}

// declarePrimary makes the standbys replicas, and says so in the configuration.
func (w *clientWorld) declarePrimary() {
	w.check.PrimaryOnly = true
	for _, h := range w.hosts {
		h.ask(func(context.Context) { h.loop.useConfig(h.files()) })
	}
	for _, replica := range w.standbys() {
		w.change(replica, stopService, 1)
	}
	w.watchClient(10 * time.Second)
}

// switchOver demotes the holder and promotes a replica, and returns for how long the client got no answer.
func (w *clientWorld) switchOver(to *clientHost, promotesAfter time.Duration) time.Duration {
	w.change(w.holder(), stopService, 1)
	down := w.watchClient(promotesAfter)
	w.change(to, stopService, -1)
	return down + w.awaitService()
}

// timeToFail returns how long the check needs at most to call a stopped service unhealthy.
func (w *clientWorld) timeToFail() time.Duration {
	if w.whenStopped == noReply {
		return w.check.Interval + 2*max(w.check.RetryInterval, w.check.Timeout) + w.check.Timeout
	}
	return w.check.Interval + 2*w.check.RetryInterval
}

// switchoverPrice returns what a switchover costs if the address moves as soon as the checks of both hosts have changed.
func (w *clientWorld) switchoverPrice(promotesAfter time.Duration) time.Duration {
	price := max(w.timeToFail(), promotesAfter+3*w.check.Interval) + w.writeTime + 500*time.Millisecond
	if w.whenStopped == noReply { // the last check of the replica still hangs
		price += w.check.Timeout
	}
	return price
}

func (h *history) isCalm() bool { return h.calmFor >= servesWellFor+h.loadDrains }

// pastEvent returns how many moves it justifies between equal members.
type pastEvent struct {
	name string
	play func(*history) (moves int)
}

// switchovers are the only event that justifies moves in a pool with a primary.
var switchovers = pastEvent{"switchovers", (*history).playSwitchovers}

var formerPrimary = pastEvent{"a former primary", (*history).playFormerPrimary}

var pastEvents = []pastEvent{
	{"a short restart", func(h *history) int {
		if h.restart(h.holder(), stopService, time.Second); h.calmFor > 3*h.moveTime && h.isCalm() {
			return 0
		}
		return 1 // outages add up
	}},
	{"a shared failure", func(h *history) int {
		if h.restart(h.holder(), everywhere(stopService), time.Duration(pick(h.clientWorld, 2, 7, 40))*time.Second); h.isCalm() {
			return 0
		}
		return 1
	}},
	{"a crash", func(h *history) int {
		h.restart(h.holder(), stopService, 7*time.Second+h.moveTime-fastMove)
		return 1
	}},
	{"a rolling restart", func(h *history) int {
		for _, host := range h.hosts {
			h.restart(host, stopService, 6*time.Second)
			h.watchClient(9 * time.Second)
		}
		return len(h.hosts)
	}},
	{"the standbys die", func(h *history) int {
		fault, standbys := stopService, h.standbys()
		if h.check.PrimaryOnly {
			fault = killReplica
		}
		for _, by := range []int{1, -1} {
			for _, standby := range standbys {
				h.change(standby, fault, by)
			}
			h.watchClient(15 * time.Second)
		}
		if h.isCalm() {
			return 0
		}
		return 1
	}},
	{"forgotten drains", (*history).playForgottenDrains},
	{"an overload", func(h *history) int {
		length := time.Duration(pick(h.clientWorld, 10, 45, 120)) * time.Second
		for end := h.clock + length; h.clock < end && h.broken == ""; h.watchClient(5 * time.Second) {
			h.overload = true
			h.grant(time.Hour)
		}
		h.overload = false
		return len(h.hosts) + 1 + int(length/overloadMoves)
	}},
}

// playForgottenDrains upgrades some or all standbys, and undrains them much later.
func (h *history) playForgottenDrains() int {
	standbys := h.standbys()
	forgotten := standbys[h.rng.IntN(len(standbys)):]
	for _, standby := range forgotten {
		h.change(standby, drainHost, 1)
		h.restart(standby, stopAgent, time.Second)
	}
	h.watchClient(30 * time.Second)
	for _, standby := range forgotten {
		h.change(standby, drainHost, -1)
	}
	if h.isCalm() {
		return 0
	}
	return 1
}

// playSwitchovers lets the primary change some times.
func (h *history) playSwitchovers() int {
	h.watchClient(h.loadDrains + 10*time.Second) // the checks must have seen the end of the last event
	times := 1 + h.rng.IntN(5)
	for i := range times {
		promotesAfter := time.Duration(pick(h.clientWorld, 0, 1, 1, 8)) * time.Second
		if down := h.switchOver(pick(h.clientWorld, h.standbys()...), promotesAfter); down > h.switchoverPrice(promotesAfter) {
			h.breaks("law 5, switchover: number %d costs %s, and the checks and the provider need %s", i+1, down, h.switchoverPrice(promotesAfter))
		}
		h.watchClient(time.Duration(pick(h.clientWorld, 3, 3, 8, 30))*time.Second + 2*(h.check.Interval-httpCheck.Interval))
	}
	return times
}

// simulateHistory plays up to ten events that pass, and then a fault of the holder that stays.
func simulateHistory(st *simStage, seed uint64, read bool) *sim {
	w, isForReaders := newClientWorld(seed), seed%5 == 0
	if isForReaders {
		w = newClientWorldOf(seed, 3+int(seed%2))
	}
	w.read, w.passive, w.toSite, w.twoWrites, w.firewall = read, false, false, false, false
	clear(w.config.priority) // a move back is the wish of the user
	w.pollChecks(pick(w, httpCheck, httpCheck, commandCheck, pacedCheck), pick(w, portClosed, errorReply, noReply), pick(w, errorReply, noReply))
	st.enter(w.sim)
	defer w.leave()
	w.start()
	w.mayMove, w.loadDrains = true, pick(w, 0, 0, 5*time.Second)
	if w.rng.IntN(5) == 0 {
		w.moveTime, w.writeTime = slowMove, slowMove
	}
	w.loadArrives, w.judgesAlerts = pick(w, 0, 0, 4*time.Second, 12*time.Second), true
	events := pastEvents
	if isForReaders {
		w.declareReaders()
		events = slices.Concat(readerEvents, readerEvents, events)
	} else if w.rng.IntN(3) == 0 {
		w.declarePrimary()
		events = append([]pastEvent{switchovers, switchovers, switchovers, formerPrimary, formerPrimary}, events...)
	}
	w.note("WORLD: a move takes %s, check %+v, stopped is %s, overload is %s, arrives in %s and drains in %s", w.writeTime, w.check, w.whenStopped, w.whenOverloaded, w.loadArrives, w.loadDrains)
	h := &history{clientWorld: w, calmFor: 30 * time.Second}
	for range w.rng.IntN(11) {
		event := pick(w, events...)
		w.happens(event.name)
		w.note("EVENT: %s", event.name)
		w.moves = 0
		justified := event.play(h)
		if w.check.PrimaryOnly && event.name != switchovers.name {
			justified = 0
		}
		w.awaitService()
		h.rest(time.Duration(pick(w, 1, 4, 25, 25, 90)) * time.Second)
		if w.moves > justified {
			w.breaks("law 5, needless moves: %s has caused %d, and justifies %d", event.name, w.moves, justified)
		}
		h.unused = justified - w.moves
	}
	h.playLastingFault()
	return w.sim
}

// rest lets some time pass without a fault. A late move begins it again.
func (h *history) rest(d time.Duration) {
	for moves := -1; moves != h.moves && h.broken == ""; h.awaitService() {
		moves = h.moves
		h.watchClient(d)
	}
	if h.calmFor = d; d > time.Minute {
		h.checkQuiet()
	}
}

func (h *history) playLastingFault() {
	fault := pick(h.clientWorld, stopService, stopService, stopService, powerOff)
	h.note("EVENT: the lasting fault")
	h.moves = 0
	if h.change(h.holder(), fault, 1); h.check.PrimaryOnly {
		h.change(pick(h.clientWorld, h.standbys()...), stopService, -1)
	}
	down := h.awaitService()
	h.watchClient(time.Minute)
	// The provider's time is its write, and on Azure the wait for a recovery.
	switch bound, single := replacedWithin+h.writeTime+h.moveTime-fastMove, h.timeToFail()+h.moveTime+h.writeTime+time.Second; {
	case down > bound:
		h.breaks("law 5, bound: the lasting fault costs %s, and may cost %s", down, bound)
	case h.isCalm() && h.calmFor > h.moveTime+servesWellFor && down > max(single, h.moveTime+h.writeTime+noticedWithin):
		h.breaks("law 5, served well: the lasting fault costs %s, and without a history %s", down, single)
	case h.moves != 1:
		h.breaks("law 5, needless moves: the lasting fault has caused %d", h.moves)
	case down > single+5*time.Second:
		h.happens("the last move waits")
	}
}

// the price of a fault does not depend on what came before, except within the bound.
// the alerts follow the faults.
func TestSimulationOfHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	must := []string{"the last move waits", switchovers.name, noAnswer, noStandby, doctorWarns, keepsMoving, allIsWell}
	must = append(must, quietWithEquals, quietWithPrimary, quietWithReaders, quietBesideFault, twoPrimaries)
	for _, fault := range shortFaults {
		must = append(must, fault.name)
	}
	for _, event := range slices.Concat(pastEvents, readerEvents) {
		must = append(must, event.name)
	}
	runSchedules(t, simulateHistory, 250, must)
}

// eachKindOfCheck runs a test on a pair for each check with the default times, and each way in which it fails.
func eachKindOfCheck(t *testing.T, test func(*testing.T, *clientWorld)) {
	for name, check := range map[string]capture.HealthCheck{"http": httpCheck, "command": commandCheck} {
		for _, fails := range []symptom{portClosed, errorReply, noReply} {
			t.Run(fmt.Sprintf("%s with %s", name, fails), func(t *testing.T) {
				w := newPair(t, fastMove, func(w *clientWorld) { w.pollChecks(check, fails, noReply) })
				w.mayMove, w.writeTime = true, 100*time.Millisecond
				test(t, w)
			})
		}
	}
}

func (w *clientWorld) isFlapping() bool {
	return slices.ContainsFunc(w.hosts, func(h *clientHost) bool { return h.loop != nil && h.finds(control.Flapping) })
}

// moves that have ended an outage do not delay the next one.
func TestDeadAfterRestarts(t *testing.T) {
	const s = time.Second
	for name, past := range map[string]func(*clientWorld){
		"two rolling restarts": func(w *clientWorld) {
			for _, pause := range []time.Duration{69 * s, 30 * s} {
				w.restart(w.hosts[0], stopService, 6*s)
				w.watchClient(9 * s)
				w.restart(w.hosts[1], stopService, 6*s)
				w.watchClient(pause)
			}
		},
		"three crashes": func(w *clientWorld) {
			for range 3 {
				w.restart(w.holder(), stopService, 7*s)
				w.watchClient(20 * s)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
				if past(w); w.moves < 3 || w.isFlapping() {
					t.Errorf("%d moves, flapping: %t; want at least 3 that are not flapping", w.moves, w.isFlapping())
				}
				w.change(w.holder(), stopService, 1)
				down, most := w.awaitService(), w.timeToFail()+fastMove+s/2
				if t.Logf("the dead service costs %s", down); down > most {
					t.Errorf("want at most %s, as without the restarts", most)
				}
			})
		})
	}
}

// the primary changes again three seconds after clients are served.
func TestQuickSwitchBack(t *testing.T) {
	eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
		w.declarePrimary()
		for i := range 5 {
			down, most := w.switchOver(w.standbys()[0], time.Second), w.switchoverPrice(time.Second)
			if t.Logf("switchover %d costs %s", i+1, down); down > most || w.isFlapping() {
				t.Errorf("flapping: %t; want at most %s, and no flapping", w.isFlapping(), most)
			}
			w.watchClient(3 * time.Second)
		}
	})
}

// under overload, too, one member begins to pass when the holder fails. That is no switchover, even if the load follows slowly.
func TestOverloadIsNoSwitchover(t *testing.T) {
	tier.RaceAtNight(t)
	const s = time.Second
	for _, load := range []struct{ arrives, drains time.Duration }{{0, 0}, {0, 3 * s}, {0, 8 * s}, {3 * s, 5 * s}, {6 * s, 8 * s}, {12 * s, 5 * s}, {20 * s, 5 * s}} {
		eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
			w.loadArrives, w.loadDrains, w.whenOverloaded, w.overload, w.judgesAlerts = load.arrives, load.drains, w.whenStopped, true, true
			for range 12 {
				w.grant(time.Hour)
				w.watchClient(10 * time.Second)
			}
			if w.moves > 7 || !w.isFlapping() {
				t.Errorf("the load arrives in %s and drains in %s: %d moves in two minutes, flapping: %t; want at most 7, and flapping", load.arrives, load.drains, w.moves, w.isFlapping())
			}
		})
	}
}

// each move away from the better member helps. The moves back do not, so they become rarer.
func TestBetterMemberThatKeepsCrashing(t *testing.T) {
	w := newPair(t, fastMove, func(w *clientWorld) {
		w.pollChecks(httpCheck, portClosed, noReply)
		w.config.priority["b"] = 1
	})
	w.mayMove = true
	w.planCrashLoop(0, 7*time.Second, 53*time.Second, 20*time.Minute)
	if w.watchClient(20 * time.Minute); w.moves > 14 || w.isFlapping() {
		t.Errorf("%d moves for 20 crashes, flapping: %t; want at most 14, and no flapping", w.moves, w.isFlapping())
	}
}

// a holder has not served well just because its checks need long to fail.
func TestOverloadWithSlowChecks(t *testing.T) {
	slow := pacedCheck
	slow.Interval, slow.RetryInterval = 6*time.Second, 6*time.Second
	w := newPair(t, fastMove, func(w *clientWorld) { w.pollChecks(slow, portClosed, noReply) })
	w.mayMove, w.overload = true, true
	for range 30 {
		w.grant(time.Hour)
		w.watchClient(10 * time.Second)
	}
	if !w.isFlapping() {
		t.Errorf("%d moves in five minutes do not count as flapping", w.moves)
	}
}

// a backend of both hosts fails, and the standby notices the failure and its end some seconds before the holder does.
func TestSharedFailureIsNoSwitchover(t *testing.T) {
	for _, ahead := range []time.Duration{2 * time.Second, 4 * time.Second, 6 * time.Second} {
		eachKindOfCheck(t, func(t *testing.T, w *clientWorld) {
			holder, standby := w.holder(), w.standbys()[0]
			w.change(standby, stopService, 1)
			w.watchClient(ahead)
			w.change(holder, stopService, 1)
			w.watchClient(10 * time.Second)
			w.change(standby, stopService, -1)
			w.watchClient(2 * time.Second)
			w.change(holder, stopService, -1)
			if w.watchClient(20 * time.Second); w.moves > 0 {
				t.Errorf("the standby is %s ahead: %d moves", ahead, w.moves)
			}
		})
	}
}
