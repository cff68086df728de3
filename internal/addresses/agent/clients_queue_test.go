package agent

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// queuedProvider makes only some changes at a time. Like the real ones, it lets the others wait until the time of their attempt is over.
type queuedProvider struct {
	*clientHost
	freeAt   []time.Duration    // for each change that may be in progress; nil is no limit
	hangsAt  time.Duration      // from then on, changes get no answer; 0 is never
	refusals map[netip.Addr]int // how often a change still fails when its turn has come
}

// ChangeNIC implements provider.Provider.
func (p *queuedProvider) ChangeNIC(ctx context.Context, q provider.Change) provider.Result {
	if p.freeAt == nil {
		return p.clientHost.ChangeNIC(ctx, q)
	}
	deadline := p.clock + p.disk.rows[q.ID].Updated.Add(provider.CallTime).Sub(p.now())
	lane := slices.Index(p.freeAt, slices.Min(p.freeAt))
	turn := max(p.clock, p.freeAt[lane])
	if turn >= deadline {
		p.sleep(deadline - p.clock)
		p.happens("an attempt ends in the queue")
		return provider.Result{Outcome: provider.OutcomeRetry}
	}
	if p.hangsAt > 0 && turn >= p.hangsAt {
		p.freeAt[lane] = min(deadline, turn+10*time.Second)
		p.sleep(deadline - p.clock)
		p.happens("a takeover gets stuck")
		return provider.Result{Outcome: provider.OutcomeUnknown}
	}
	if p.refusals[q.Address] > 0 {
		p.refusals[q.Address]--
		p.sleep(turn - p.clock)
		p.happens("a change is refused")
		return provider.Result{Outcome: provider.OutcomeRetry}
	}
	p.freeAt[lane] = turn + p.world.writeTime
	p.sleep(turn - p.clock)
	// This replaces q.Confirm, in which the attempts of a pool wait for each other. That would block the simulation.
	token := p.disk.rows[q.ID].Token
	claim, err := p.loop.store.ReadClaim(ctx, token.Key)
	if err != nil || capture.Gate(claim, token).Code != "" {
		return provider.Result{Outcome: provider.OutcomeRetry}
	}
	return p.changeUntil(q, deadline)
}

// simulateLargePool kills the holder of many addresses on a slow cloud. Sometimes the calls of its successor begin to hang.
func simulateLargePool(st *simStage, seed uint64, read bool) *sim {
	w := newClientWorldOf(seed, 3)
	w.read = read
	count := 5 + w.rng.IntN(56)
	for len(w.config.addresses) < count {
		w.config.addresses = append(w.config.addresses, simAddr(len(w.config.addresses)+1))
	}
	var providers []*queuedProvider
	for _, h := range w.hosts {
		p := &queuedProvider{clientHost: h}
		providers = append(providers, p)
		h.equip = func(a *Agent) {
			h.equipAgent(a)
			a.openProvider = func(provider.Profile) provider.Provider { return p }
		}
	}
	st.enter(w.sim)
	defer w.leave()
	w.start()

	w.writeTime = time.Duration(300+w.rng.IntN(5000)) * time.Millisecond
	lanes := 1 + w.rng.IntN(3)
	for _, p := range providers {
		p.freeAt = make([]time.Duration, lanes)
		p.refusals = map[netip.Addr]int{simAddr(1 + w.rng.IntN(count)): w.rng.IntN(3)}
	}
	// A move has up to two writes, and one more call for each write that outlasts its attempt.
	limit := servedAfterFault + time.Duration(3*(count/lanes+1))*w.writeTime
	takeovers := 1
	// A dormant member never replaces one that serves a part of the pool, so a passive service cannot get over a stuck takeover.
	if w.rng.IntN(4) == 0 && !w.passive {
		stuckAfter := time.Duration(w.rng.IntN(60)) * time.Second
		providers[1].hangsAt = w.clock + stuckAfter
		limit += stuckAfter + 2*time.Minute
		takeovers++
	}
	w.note("WORLD: %d addresses, %d writes of %s at a time, two %t, passive %t, b hangs at %s", count, lanes, w.writeTime, w.twoWrites, w.passive, providers[1].hangsAt)

	end := w.clock + limit
	epoch := w.store.claims[simKey(simAddr(1))].Epoch
	w.mayMove = true
	w.grant(servedAfterFault)
	w.changeFault(w.hosts[0], clientFault{name: "the host dies", change: func(h *clientHost, by int) { h.off += by }}, 1)
	w.runUntil(func() bool { return w.isServed() || w.clock > end })
	isInTime := w.isServed()
	end = w.clock + time.Minute
	w.runUntil(func() bool { return w.clock > end })
	// A stuck member with a better priority claims the pool again after its pause, but it moves nothing.
	triesAgain := providers[1].hangsAt > 0 && len(w.config.priority) > 0
	switch changes := int(w.store.claims[simKey(simAddr(1))].Epoch - epoch); {
	case changes > takeovers && !triesAgain, w.moves > takeovers*count:
		w.breaks("needless: %d changes of the holder, and %d moves of %d addresses", changes, w.moves, count)
	case !isInTime:
		w.breaks("law 1: not all addresses are served after %s", limit)
	}
	return w.sim
}

// a takeover that makes progress is not taken over, and one that is stuck is.
func TestSimulationOfLargePools(t *testing.T) {
	tier.Declare(t, tier.CI)
	runSchedules(t, simulateLargePool, 100, []string{"an attempt ends in the queue", "a change is refused", "a takeover gets stuck"})
}
