package provider

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Registry opens the provider of each profile once, and calls it by the rules that hold for all of them.
type Registry struct {
	log  *slog.Logger
	open map[string]func(Profile) Provider // by Profile.Provider

	mu     sync.Mutex
	opened map[Profile]Provider
	hung   map[nicID]int // calls that have not returned although their time is over
}

// nicID names a NIC whichever profile leads to it.
type nicID struct{ provider, nic string }

// NewRegistry returns a registry of providers. Each function opens the provider of a profile and makes no request.
func NewRegistry(log *slog.Logger, open map[string]func(Profile) Provider) *Registry {
	return &Registry{log: log, open: open, opened: map[Profile]Provider{}, hung: map[nicID]int{}}
}

// Provider returns the provider that a profile leads to. It is ready at once, and refuses all calls if the profile
// names no provider that there is.
func (r *Registry) Provider(p Profile) Provider {
	r.mu.Lock()
	defer r.mu.Unlock()
	scope := p.Scope
	p.Scope = nil // all NICs share one provider
	if r.opened[p] == nil {
		open := r.open[p.Provider]
		if open == nil {
			return unknownProvider{p, slices.Sorted(maps.Keys(r.open))}
		}
		r.opened[p] = open(p)
	}
	return &guarded{registry: r, profile: p, scope: scope, provider: r.opened[p]}
}

// unknownProvider is the provider of a profile that names none of those that there are.
type unknownProvider struct {
	profile Profile
	known   []string
}

func (u unknownProvider) ReadNIC(context.Context, string, ...netip.Addr) Reading {
	return Reading{Result: u.ChangeNIC(context.Background(), Change{})}
}

func (u unknownProvider) ChangeNIC(context.Context, Change) Result {
	return Resultf(OutcomeRefused, "", "profile %s names the provider %q: write one of %s", u.profile.Name, u.profile.Provider, strings.Join(u.known, ", "))
}

func (unknownProvider) MoveTime() time.Duration { return 0 }

// guarded is a provider whose calls end in time, and whose NICs are left alone while a call for them hangs.
type guarded struct {
	registry *Registry
	profile  Profile
	scope    *Scope
	provider Provider
}

const (
	// CallTime is how long a call may take. It leaves the agent time to record the result within
	// capture.AttemptTimeout.
	CallTime = capture.AttemptTimeout - margin
	margin   = 2 * time.Second
	// returnTime is how long a call may take to return after its context has ended.
	returnTime = margin / 2
)

// MoveTime implements Provider.
func (g *guarded) MoveTime() time.Duration { return g.provider.MoveTime() }

// ReadNIC implements Provider.
func (g *guarded) ReadNIC(ctx context.Context, nic string, addresses ...netip.Addr) Reading {
	reading, err := callInTime(ctx, g, nic, func(ctx context.Context) Reading { return g.provider.ReadNIC(ctx, nic, addresses...) })
	if err != nil {
		return Reading{Result: Resultf(OutcomeRetry, "", "read %s: %v", nic, err)}
	}
	reading.Message = tidyMessage(reading.Message)
	return reading
}

// ChangeNIC implements Provider.
func (g *guarded) ChangeNIC(ctx context.Context, c Change) Result {
	if err := c.checkFields(); err != nil {
		return Resultf(OutcomeRefused, "", "%v", err)
	}
	result, err := callInTime(ctx, g, c.NIC, func(ctx context.Context) Result { return g.provider.ChangeNIC(ctx, c) })
	switch {
	case err == errBlocked:
		return Resultf(OutcomeRetry, "", "%s on %s was not sent: %v", c.Verb, c.NIC, err)
	case err != nil:
		return Resultf(OutcomeUnknown, "", "%s on %s may be done yet: %v", c.Verb, c.NIC, err)
	}
	result.Message = tidyMessage(result.Message)
	return result
}

var (
	errBlocked = errors.New("an earlier call for this NIC has not returned although its time is over, and could still reach the provider: restart the agent if this lasts")
	errHung    = errors.New("the call has not returned although its time is over: nothing is sent for this NIC until it does")
	errPanic   = errors.New("the call panicked, which the log of the agent shows: please report it")
)

// callInTime makes a call and returns when the call does, but no later than shortly after its deadline. A call that
// does not return blocks its NIC.
func callInTime[T any](ctx context.Context, g *guarded, nic string, call func(context.Context) T) (result T, err error) {
	id, began := nicID{g.profile.Provider, nic}, time.Now()
	if g.registry.isBlocked(id) {
		return result, errBlocked
	}
	deadline := began.Add(CallTime)
	if end, ok := ctx.Deadline(); ok && end.Add(-margin).Before(deadline) {
		deadline = end.Add(-margin)
	}
	ctx, cancel := context.WithDeadline(WithScope(ctx, g.scope), deadline)
	defer cancel()
	type ending struct {
		result T
		err    error
	}
	returned := make(chan ending, 1)
	go func() {
		end := ending{err: errPanic}
		defer func() {
			if cause := recover(); cause != nil {
				g.registry.log.Error("a provider call panicked", "nic", nic, "panic", cause, "stack", string(debug.Stack()))
			}
			returned <- end
		}()
		end = ending{result: call(ctx)}
	}()
	select {
	case end := <-returned:
		return end.result, end.err
	case <-ctx.Done():
	}
	select {
	case end := <-returned:
		return end.result, end.err
	case <-time.After(returnTime):
	}
	g.registry.blockNIC(id, began)
	go func() {
		<-returned
		g.registry.unblockNIC(id)
	}()
	return result, errHung
}

func (r *Registry) isBlocked(id nicID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hung[id] > 0
}

// blockNIC keeps new calls from a NIC while one hangs.
func (r *Registry) blockNIC(id nicID, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hung[id]++
	r.log.Error("a provider call hangs: nothing is sent for this NIC until it returns; restart the agent if this lasts",
		"provider", id.provider, "nic", id.nic, "began", began, "hanging", r.hung[id])
}

func (r *Registry) unblockNIC(id nicID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hung[id]--; r.hung[id] == 0 {
		delete(r.hung, id)
		r.log.Info("a provider call that had hung has returned: calls for this NIC go on", "provider", id.provider, "nic", id.nic)
	}
}

// checkFields returns why a change makes no sense.
func (c *Change) checkFields() error {
	addressed := c.Verb == capture.Assign || c.Verb == capture.Unassign
	switch {
	case !slices.Contains(capture.Verbs(), c.Verb):
		return fmt.Errorf("no provider can do %q", c.Verb)
	case c.NIC == "" || c.ID == "":
		return fmt.Errorf("%s names no NIC, or has no ID", c.Verb)
	case addressed != c.Address.IsValid():
		return fmt.Errorf("%s on %s has the address %s", c.Verb, c.NIC, c.Address)
	case c.Address.Zone() != "" || c.Address.Is4In6():
		return fmt.Errorf("address %s: no provider assigns an address with a zone, or an IPv4 address written as IPv6", c.Address)
	case (len(c.TakeFrom) > 0 || c.Silent) && c.Verb != capture.Assign:
		return fmt.Errorf("%s on %s: only %s can take an address from another NIC, or be silent", c.Verb, c.NIC, capture.Assign)
	}
	return nil
}

// maxMessage limits a message in bytes.
const maxMessage = 8 << 10

// tidyMessage returns a text of a provider as one printable line.
func tidyMessage(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return ' '
	}, s)
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > maxMessage {
		s = strings.ToValidUTF8(s[:maxMessage], "") + " ..."
	}
	return s
}
