package agent

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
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

// the address arrives while the agent stops.
func TestAStopRunsTheCommandOfItsLastCall(t *testing.T) {
	s := newSite(t)
	c, ended := s.pool(automatic), filepath.Join(s.dir, "ended")
	c.Pools[0].OnAcquire = []string{"touch", ended}
	h := s.host("a", c)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	h.openProvider = func(provider.Profile) provider.Provider {
		return stubProvider{func(c provider.Change) provider.Result {
			if c.Verb == capture.Assign {
				stop()
			}
			return provider.Result{Outcome: provider.OutcomeDone}
		}}
	}
	if err := h.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(ended); err != nil {
		t.Errorf("onAcquire has not run: %v", err)
	}
}

//
func TestReportAndHookWaitForOnRelease(t *testing.T) {
	s := newSite(t)
	h := s.host("a", s.pool(automatic))
	h.settle()
	drained, mayEnd := s.pool(automatic, "a", "b"), filepath.Join(s.dir, "may-end")
	drained.Pools[0].OnRelease = []string{"sh", "-c", "until test -e " + mayEnd + "; do sleep 0.05; done"}
	h.useConfig(drained)
	hasHook := true
	h.setDrainHook = func(wanted bool) { hasHook = wanted }
	expectWait := func(when string, want bool) {
		h.settle()
		(&loop{Agent: h.Agent}).updateDrainHook()
		if told := h.reports["a"].Pools["p"].InOnRelease; told != want || hasHook != want {
			t.Errorf("%s onRelease, the report says %t and the hook %t, want %t", when, told, hasHook, want)
		}
	}
	expectWait("before", true)
	h.runAddressCommands()
	expectWait("during", true)
	if err := os.WriteFile(mayEnd, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	h.commands.running.Wait()
	expectWait("after", false)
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
