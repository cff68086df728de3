package agent

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// The agent stops while calls are in progress. It still records how they end.
func TestAStopLosesNoEnding(t *testing.T) {
	s := newSite(t)
	h := s.host("a", s.pool(automatic))
	started, let := make(chan struct{}, 10), make(chan struct{})
	h.openProvider = func(provider.Profile) provider.Provider {
		return stubProvider{func(provider.Change) provider.Result {
			started <- struct{}{}
			<-let
			return provider.Result{Outcome: provider.OutcomeDone}
		}}
	}
	ctx, stop := context.WithCancel(t.Context())
	ran := make(chan error)
	go func() { ran <- h.Run(ctx) }()
	<-started
	<-started // the forwarding and the assignment
	err := h.runBetweenPasses(t.Context(), func() {
		close(let)
		time.Sleep(100 * time.Millisecond) // what has ended waits to be heard
		stop()
	})
	if err := <-ran; err != nil {
		t.Error(err)
	}
	if left := h.rows(capture.Running); err != nil || len(left) > 0 || len(h.rows(capture.Succeeded)) != 2 {
		t.Errorf("left running: %v (%v), succeeded: %v", left, err, h.rows(capture.Succeeded))
	}
}

// a change waits for its turn on the NIC, and the epoch may rise in the meantime. The provider can ask the gate again.
func TestTheProviderAsksTheGateBeforeItSends(t *testing.T) {
	s := newSite(t)
	h := s.host("a", s.pool(automatic))
	asked := false
	h.openProvider = func(provider.Profile) provider.Provider {
		return stubProvider{func(c provider.Change) provider.Result {
			if c.Verb != capture.Assign {
				return provider.Result{Outcome: provider.OutcomeDone}
			}
			asked = true
			if until, err := c.Confirm(t.Context()); err != nil || !until.Equal(h.lease.end()) {
				t.Errorf("the gate agrees until %s (%v), want the end of the lease", until, err)
			}
			key := capture.Key{Pool: "p", Address: c.Address, Domain: "provider:cloud-a:placement:g"}
			current, err := h.store.ReadClaim(t.Context(), key)
			if err != nil {
				t.Error(err)
			}
			next := capture.Claim{Epoch: current.Epoch + 1, Holder: "b"}
			if done, err := h.store.RaiseEpochs(t.Context(), []capture.ClaimChange{{Key: key, From: current, To: next}}); err != nil || !done[0] {
				t.Errorf("the epoch did not rise: %v, %v", done, err)
			}
			if _, err := c.Confirm(t.Context()); err == nil {
				t.Error("the gate agrees although another node is the holder")
			}
			return provider.Result{Outcome: provider.OutcomeRetry}
		}}
	}
	begun, err := h.runPass(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if h.finishAll(begun); !asked {
		t.Error("nothing was assigned")
	}
}

// stubProvider calls a function for each change, and shows empty NICs.
type stubProvider struct {
	change func(provider.Change) provider.Result
}

func (stubProvider) MoveTime() time.Duration { return 0 }

func (s stubProvider) ChangeNIC(_ context.Context, c provider.Change) provider.Result {
	return s.change(c)
}

func (s stubProvider) ReadNIC(context.Context, string, ...netip.Addr) provider.Reading {
	return provider.Reading{Result: provider.Result{Outcome: provider.OutcomeDone}, NIC: &provider.NIC{}}
}
