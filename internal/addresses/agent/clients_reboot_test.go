package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// timedFault is a fault of the first holder. Without a duration, it never ends.
type timedFault struct {
	name          string
	begins, lasts time.Duration
}

const agentStops, hostDies, peersCutOff = "the agent stops", "the host dies", "the peers are cut off"

// A host that restarts without its agent answers probes, but its kernel has lost the address.
func TestDormantStandbyBesideAHolderWithoutAgent(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		faults []timedFault
		moves  int
	}{
		"a restart after the agent has stopped": {[]timedFault{{agentStops, 0, 0}, {hostDies, 8 * s, 17 * s}}, 1},
		"the agent does not start at boot":      {[]timedFault{{hostDies, 0, 25 * s}, {agentStops, 5 * s, 0}}, 1},
		"only the agent stops":                  {[]timedFault{{agentStops, 0, 0}}, 0},
		"the agent has outlived lost probes":    {[]timedFault{{peersCutOff, 0, 5 * s}, {agentStops, 7 * s, 0}}, 0},
		"the agent has run since the restart":   {[]timedFault{{hostDies, 0, 1200 * time.Millisecond}, {agentStops, 20 * s, 0}}, 0},
	} {
		for _, moveTime := range []time.Duration{fastMove, slowMove} {
			t.Run(fmt.Sprint(name, ", moves of ", moveTime), func(t *testing.T) {
				w := playBesideDormant(moveTime, c.faults)
				if w.broken != "" || !w.isServed() || w.moves != c.moves {
					t.Errorf("%d moves, want %d; served: %t\n%s", w.moves, c.moves, w.isServed(), strings.Join(w.notes, "\n"))
				}
			})
		}
	}
}

// Where a move is slow, these silences end before it pays. The holder then serves again, and must keep the address.
func TestSilenceIsNotAlwaysARestart(t *testing.T) {
	const s = time.Second
	for name, faults := range map[string][]timedFault{
		"a short silence without an agent":    {{agentStops, 0, 0}, {peersCutOff, 30 * s, 2 * s}},
		"a short silence without the store":   {{"the store is cut off", 0, 120 * s}, {peersCutOff, 30 * s, 2 * s}},
		"short silences do not add up":        {{agentStops, 0, 0}, {peersCutOff, 5 * s, 8 * s}, {peersCutOff, 17 * s, 8 * s}},
		"the agent has outlived a long one":   {{peersCutOff, 0, 20 * s}, {agentStops, 22 * s, 0}},
		"the agent has run since the restart": {{hostDies, 0, 20 * s}, {agentStops, 40 * s, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			if w := playBesideDormant(slowMove, faults); w.broken != "" || !w.isServed() || w.moves != 0 {
				t.Errorf("%d moves; served: %t\n%s", w.moves, w.isServed(), strings.Join(w.notes, "\n"))
			}
		})
	}
}

// playBesideDormant plays three minutes of a pool with one address, whose service starts with the address.
func playBesideDormant(moveTime time.Duration, faults []timedFault) *clientWorld {
	st, w := newSimStage(), newClientWorld(1)
	defer st.close()
	w.passive, w.toSite, w.firewall = true, false, false
	w.config.addresses = w.config.addresses[:1]
	w.read, w.moveTime = true, moveTime
	st.enter(w.sim)
	defer w.leave()
	w.start()
	w.mayMove = true
	holder := w.holder()
	for _, timed := range faults {
		i := slices.IndexFunc(clientFaults, func(f clientFault) bool { return f.name == timed.name })
		change := func(by int) {
			w.grant(servedAfterFault + moveTime - fastMove)
			w.changeFault(holder, clientFaults[i], by)
		}
		w.after(timed.begins, func() { change(1) })
		if timed.lasts > 0 {
			w.after(timed.begins+timed.lasts, func() { change(-1) })
		}
	}
	w.runUntil(func() bool { return w.clock > 3*time.Minute })
	return w
}
