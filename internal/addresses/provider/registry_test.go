package provider_test

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// fakeProvider makes changes by a function.
type fakeProvider func(context.Context, provider.Change) provider.Result

func (fakeProvider) MoveTime() time.Duration { return 0 }

func (f fakeProvider) ChangeNIC(ctx context.Context, c provider.Change) provider.Result {
	return f(ctx, c)
}

func (f fakeProvider) ReadNIC(ctx context.Context, nic string, _ ...netip.Addr) provider.Reading {
	return provider.Reading{Result: f(ctx, provider.Change{NIC: nic})}
}

// open returns a fake as the agent gets it, and the log.
func open(f fakeProvider) (provider.Provider, *safeBuffer) {
	log := &safeBuffer{}
	r := provider.NewRegistry(slog.New(slog.NewTextHandler(log, nil)), map[string]func(provider.Profile) provider.Provider{
		"fake": func(provider.Profile) provider.Provider { return f },
	})
	return r.Provider(provider.Profile{Provider: "fake"}), log
}

type safeBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}

func changeOf(nic string) provider.Change {
	return provider.Change{ID: "id", Verb: capture.EnableForwarding, NIC: nic}
}

func wantOutcome(t *testing.T, r provider.Result, want provider.Outcome, words string) {
	t.Helper()
	if r.Outcome != want || !strings.Contains(r.Message, words) {
		t.Errorf("got %s (%s), want %s with %q", r.Outcome, r.Message, want, words)
	}
}

// a call that does not return blocks its NIC, and no other, until it returns.
func TestHangingCallBlocksItsNIC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		p, log := open(func(_ context.Context, c provider.Change) provider.Result {
			if c.NIC == "hangs" {
				<-release // whatever becomes of the context
			}
			return provider.Result{Outcome: provider.OutcomeDone}
		})
		began := time.Now()
		wantOutcome(t, p.ChangeNIC(t.Context(), changeOf("hangs")), provider.OutcomeUnknown, "has not returned")
		if took := time.Since(began); took >= capture.AttemptTimeout {
			t.Errorf("the agent got no answer for %s, and gives the attempt up after %s", took, capture.AttemptTimeout)
		}
		if !strings.Contains(log.String(), "level=ERROR") || !strings.Contains(log.String(), "nic=hangs") {
			t.Errorf("the log does not say so: %s", log)
		}
		wantOutcome(t, p.ChangeNIC(t.Context(), changeOf("hangs")), provider.OutcomeRetry, "was not sent")
		wantOutcome(t, p.ReadNIC(t.Context(), "hangs").Result, provider.OutcomeRetry, "earlier call")
		wantOutcome(t, p.ChangeNIC(t.Context(), changeOf("other")), provider.OutcomeDone, "")
		close(release)
		synctest.Wait()
		wantOutcome(t, p.ChangeNIC(t.Context(), changeOf("hangs")), provider.OutcomeDone, "")
	})
}

// The caller's deadline is when the journal gives the attempt up, so the call has to end before it.
func TestCallEndsBeforeTheDeadlineOfItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := open(func(ctx context.Context, _ provider.Change) provider.Result {
			<-ctx.Done()
			return provider.Result{Outcome: provider.OutcomeUnknown}
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		wantOutcome(t, p.ChangeNIC(ctx, changeOf("a")), provider.OutcomeUnknown, "")
		if ctx.Err() != nil {
			t.Error("the call ended after the deadline")
		}
	})
}

func TestPanicOfAProviderDoesNotEndTheAgent(t *testing.T) {
	p, log := open(func(context.Context, provider.Change) provider.Result { panic("a bug") })
	wantOutcome(t, p.ChangeNIC(t.Context(), changeOf("a")), provider.OutcomeUnknown, "panicked")
	if !strings.Contains(log.String(), "a bug") {
		t.Errorf("the log does not show it: %s", log)
	}
}

func TestMessageIsOnePrintableLine(t *testing.T) {
	p, _ := open(func(context.Context, provider.Change) provider.Result {
		return provider.Result{Outcome: provider.OutcomeRetry, Message: "a\r\n\tb\x1b[31m\x00 c" + strings.Repeat("é", 8<<10)}
	})
	got := p.ChangeNIC(t.Context(), changeOf("a")).Message
	if !strings.HasPrefix(got, "a b [31m cé") || !strings.HasSuffix(got, "é ...") || len(got) > 9<<10 {
		t.Errorf("got %d bytes: %.20q ... %q", len(got), got, got[len(got)-8:])
	}
}

func TestProfileWithoutAProviderIsRefused(t *testing.T) {
	r := provider.NewRegistry(slog.New(slog.DiscardHandler), nil)
	wantOutcome(t, r.Provider(provider.Profile{Name: "p", Provider: "gcp"}).ChangeNIC(t.Context(), changeOf("a")), provider.OutcomeRefused, `profile p names the provider "gcp"`)
}
