package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/azure"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// What the providers declare.
const (
	fastMove = 2500 * time.Millisecond
	slowMove = 35 * time.Second
)

// The times for noticing a fault in A-170. They include the pauses between the attempts that follow a slow write.
const (
	noticedWithin        = 3 * time.Second
	noticedWithoutProbes = 11 * time.Second
)

// pricedFault takes the service from the clients for as long as it lasts.
type pricedFault struct {
	clientFault
	isShared bool // no move helps
	silences bool // the agent cannot report it
}

func stopService(h *clientHost, by int) { h.noService += by }

var pricedFaults = []pricedFault{
	{clientFault: clientFault{name: "the service restarts", change: stopService}},
	{clientFault: clientFault{name: "the tunnel restarts", change: func(h *clientHost, by int) { h.noTunnel += by }}},
	{clientFault: clientFault{name: "the host pauses", change: func(h *clientHost, by int) { h.frozen += by }}, silences: true},
	{clientFault: clientFault{name: "the host reboots", change: func(h *clientHost, by int) { h.off += by }}, silences: true},
	{clientFault: clientFault{name: "a shared backend fails", change: func(h *clientHost, by int) {
		for _, o := range h.world.hosts { // the holder is the first to notice the failure, and the last to notice its end
			if stopService(o, by); o == h == (by > 0) {
				h.world.after(100*time.Millisecond, o.checkHealth)
			}
		}
	}}, isShared: true},
}

// playFault plans a fault of the first holder. The caller judges the moves and the time without answers.
func (w *clientWorld) playFault(f clientFault, begins, length time.Duration) {
	change := func(by int) func() {
		return func() {
			w.grant(time.Hour)
			w.changeFault(w.hosts[0], f, by)
		}
	}
	w.mayMove = true
	w.after(begins, change(1))
	w.after(begins+length, change(-1))
}

// watchClient runs the world for some time, and returns for how long the client got no answer.
func (w *clientWorld) watchClient(d time.Duration) (down time.Duration) {
	end, last, wasServed := w.clock+d, w.clock, true
	w.after(d, func() {})
	w.runUntil(func() bool {
		if !wasServed {
			down += w.clock - last
		}
		last, wasServed = w.clock, w.isServed()
		return w.clock >= end
	})
	return down
}

// simulatePrice lets one fault hit the holder, and compares what the client has lost with the two choices of somebody who knows how long
// the fault will last: to stay, and to move at once.
func simulatePrice(st *simStage, seed uint64, read bool) *sim {
	w := newClientWorld(seed)
	f := pricedFaults[w.rng.IntN(len(pricedFaults))]
	w.read, w.passive, w.toSite = read, false, w.toSite || f.name == "the tunnel restarts"
	clear(w.config.priority) // a move back is the wish of the user
	st.enter(w.sim)
	defer w.leave()
	w.start()
	move := []time.Duration{fastMove, slowMove}[w.rng.IntN(2)]
	if w.moveTime, w.writeTime = move, move; w.twoWrites {
		w.writeTime /= 2
	}
	length := time.Duration(w.rng.Int64N(int64(move))) * time.Duration([]int{1, 1, 2, 8}[w.rng.IntN(4)])
	begins := time.Duration(w.rng.Int64N(int64(4 * time.Second)))
	w.note("WORLD: a move takes %s, the fault %s, two writes %t, site %t, firewall %t", move, length, w.twoWrites, w.toSite, w.firewall)
	w.happens(f.name)
	w.playFault(f.clientFault, begins, length)
	down := w.watchClient(begins + length + 3*move + 15*time.Second)

	cheaper, noticing := min(length, move), noticedWithin
	if f.isShared {
		cheaper = length
	}
	if f.silences && w.firewall {
		noticing = noticedWithoutProbes
	}
	switch {
	case w.moves > 0 && length < move:
		w.breaks("law 4, short fault: it lasts %s, and causes a move of %s", length, move)
	case w.moves > 0 && f.isShared:
		w.breaks("law 4, shared fault: it causes a move")
	case down > 2*cheaper+noticing:
		w.breaks("law 4, price: the client has lost %s, and the cheaper choice costs %s", down, cheaper)
	case w.moves > 0:
		w.happens("a move pays")
	default:
		w.happens("staying pays")
	}
	return w.sim
}

// the law knows only the answers that the client has got, and the writes that the provider has carried out.
func TestSimulationOfPrices(t *testing.T) {
	tier.Declare(t, tier.CI)
	must := []string{"a move pays", "staying pays"}
	for _, f := range pricedFaults {
		must = append(must, f.name)
	}
	runSchedules(t, simulatePrice, 1000, must)
}

// newPair returns two equal hosts with a service that always runs. Host a has served for a while.
func newPair(t *testing.T, move time.Duration, change func(*clientWorld)) *clientWorld {
	return newEquals(t, 2, move, change)
}

// newEquals is newPair for any number of hosts.
func newEquals(t *testing.T, hosts int, move time.Duration, change func(*clientWorld)) *clientWorld {
	w, st := newClientWorldOf(1, max(hosts, 3)), newSimStage()
	w.nodes, w.hosts = w.nodes[:hosts], w.hosts[:hosts]
	w.toSite, w.passive, w.twoWrites, w.firewall, w.read = false, false, false, false, true
	clear(w.config.priority)
	change(w)
	st.enter(w.sim)
	t.Cleanup(func() {
		w.leave()
		if st.close(); w.broken != "" || t.Failed() {
			t.Error(strings.Join(w.notes, "\n"))
		}
	})
	w.start()
	w.moveTime, w.writeTime = move, move
	return w
}

func (h *clientHost) finds(code capture.Code) bool {
	return slices.ContainsFunc(h.loop.State().FindProblems(h.loop.HasLease(), h.now()), func(f control.Finding) bool { return f.Code == code })
}

// the check fails on whichever host has the address. Without a pause, nobody can tell that from a dead service.
func TestOverloadMovesRarely(t *testing.T) {
	tier.RaceAtNight(t)
	t.Run("with pauses", func(t *testing.T) { playOverload(t, 3*time.Second, 3, 28) })
	t.Run("without a pause", func(t *testing.T) { playOverload(t, 0, 6, int(28*time.Minute/overloadMoves)) })
}

// playOverload overloads the holder for half an hour, with a pause every 15 seconds.
func playOverload(t *testing.T, pause time.Duration, wantFirst, mostLater int) {
	w := newPair(t, fastMove, func(*clientWorld) {})
	overload := clientFault{name: "overload", change: func(_ *clientHost, by int) { w.overload = by > 0 }}
	for at := time.Duration(0); at < 30*time.Minute; at += 15 * time.Second {
		w.playFault(overload, at, 15*time.Second-pause)
	}
	movesIn := func(d time.Duration) int {
		for w.moves = 0; d > 0; d -= 10 * time.Second {
			w.grant(time.Hour)
			w.watchClient(10 * time.Second)
		}
		return w.moves / len(w.config.addresses)
	}
	if first, later := movesIn(2*time.Minute), movesIn(28*time.Minute); first != wantFirst || later > mostLater {
		t.Errorf("%d moves in two minutes and %d in the next 28, want %d and at most %d", first, later, wantFirst, mostLater)
	}
	for _, h := range w.hosts {
		if !h.finds(control.Flapping) {
			t.Errorf("the doctor of %s does not say that the address is flapping", h.name)
		}
	}
	if movesIn(time.Minute) > 0 || w.hosts[0].finds(control.Flapping) || w.hosts[1].finds(control.Flapping) {
		t.Error("the overload has ended, and the flapping has not")
	}
	holder := w.hosts[slices.IndexFunc(w.hosts, func(h *clientHost) bool { return h.serves(simAddr(1)) })]
	w.changeFault(holder, pricedFaults[0].clientFault, 1)
	if down := w.watchClient(time.Minute); down > 2*fastMove+noticedWithin {
		t.Errorf("after the flapping, a dead service costs %s", down)
	}
}

// Azure pauses a machine for up to 30 seconds.
func TestLongestPauseMovesNothing(t *testing.T) {
	for _, firewall := range []bool{false, true} {
		w := newPair(t, azure.New(provider.Profile{}).MoveTime(), func(w *clientWorld) { w.firewall = firewall })
		w.playFault(pricedFaults[2].clientFault, 0, 30*time.Second)
		if down := w.watchClient(3 * time.Minute); w.moves > 0 || down != 30*time.Second {
			t.Errorf("firewall %t: %d moves, and %s without an answer", firewall, w.moves, down)
		}
	}
}
