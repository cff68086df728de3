// Package document is a claims store for services that can replace a text only if nobody else has changed it. The claims are
// one JSON document with a line for each of them, so that people can read it. Packages kubernetes and bucket say where it is.
package document

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Backend is where a Store keeps its document and its leases. Reads include every write that was acknowledged before the call.
//
// No write is ever repeated: if the answer to the first one was lost, the second one would report that nothing was replaced.
type Backend interface {
	// String names the place for people.
	String() string

	// ReadDocument returns the zero Document if there is none.
	ReadDocument(ctx context.Context) (Document, error)

	// ReplaceDocument writes a text unless the document has changed since it was read, and reports whether it did.
	ReplaceDocument(ctx context.Context, read Document, text string) (replaced bool, err error)

	// ReadLeases returns the leases of all nodes.
	ReadLeases(ctx context.Context) (map[string]Lease, error)

	// ReplaceLease writes the lease of a node unless it has changed since it was read, and reports whether it did. The zero
	// Lease stands for none.
	ReplaceLease(ctx context.Context, node string, read, lease Lease) (replaced bool, err error)

	// Watch calls hasChanged with what the backend has now, and again about every second and whenever that is different. It
	// returns nil when hasChanged returns true, or when it may have missed something.
	Watch(ctx context.Context, hasChanged func(text string, leases map[string]Lease) bool) error
}

// Document is the text with the claims.
type Document struct {
	Text    string
	Version string // differs after each write; only the backend knows what it means
}

// Lease is what a node writes to show that it is alive. The lease ends when it has not changed for its TTL.
type Lease struct {
	Agent   string // who renews it
	TTL     time.Duration
	Renewed time.Time // in whole microseconds; later than that of the lease before it
	Version string    // for the backend
}

// RequestTimeout is how long a backend waits for one answer.
const RequestTimeout = 5 * time.Second

// Store is a claims store in a Backend.
type Store struct {
	backend Backend
	agent   string
	now     func() time.Time
	editing chan struct{} // has a value while an edit is in progress: edits of one agent must not refuse each other

	mu         sync.Mutex
	heartbeats claims.Heartbeats
	lastText   string
	lastState  claims.State // what lastText says
	leasesRead time.Time    // when the leases could last be read
	isDown     bool         // they could not be read since then
}

var _ claims.Store = (*Store)(nil)

// New returns the store in a backend. The agent is an ID that survives a restart, so that only the same agent continues a lease.
func New(backend Backend, agent string) *Store {
	return &Store{backend: backend, agent: agent, now: time.Now, editing: make(chan struct{}, 1)}
}

// Close does nothing: every call ends with its context.
func (s *Store) Close() error { return nil }

// ReadState implements claims.Store. It reads the leases last: whoever has claimed an address had a lease before.
func (s *Store) ReadState(ctx context.Context) (claims.State, error) {
	_, state, err := s.readDocument(ctx)
	if err != nil {
		return claims.State{}, err
	}
	leases, err := s.readLeases(ctx)
	if err != nil {
		return claims.State{}, err
	}
	state.Alive = s.aliveNodes(leases)
	return state, nil
}

// WaitForChange implements claims.Store.
func (s *Store) WaitForChange(ctx context.Context, seen claims.State) error {
	return s.backend.Watch(ctx, func(text string, leases map[string]Lease) bool {
		state, err := s.decode(text)
		return err != nil || state.Revision != seen.Revision || !slices.Equal(s.aliveNodes(leases), seen.Alive)
	})
}

// ReadClaim implements claims.Store.
func (s *Store) ReadClaim(ctx context.Context, key capture.Key) (capture.Claim, error) {
	_, state, err := s.readDocument(ctx)
	return state.Claims[key], err
}

func (s *Store) readDocument(ctx context.Context) (Document, claims.State, error) {
	d, err := s.backend.ReadDocument(ctx)
	if err != nil {
		return d, claims.State{}, err
	}
	state, err := s.decode(d.Text)
	return d, state, err
}

// decode remembers the last document, because a takeover of many addresses reads the same one many times.
func (s *Store) decode(text string) (claims.State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lastState.Revision == "" || text != s.lastText {
		state, err := decodeState(text)
		if err != nil {
			return claims.State{}, fmt.Errorf("%s is damaged: %w: correct it or delete it. If you delete it, the agents continue with higher epochs than those in their journals, and addresses may move", s.backend, err)
		}
		s.lastText, s.lastState = text, state
	}
	return s.lastState, nil
}

// edit replaces the document with one that change has changed. If another agent is faster, it calls change again with a newer one.
func (s *Store) edit(ctx context.Context, change func(*claims.State) (changed bool)) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case s.editing <- struct{}{}:
		defer func() { <-s.editing }()
	}
	for {
		d, state, err := s.readDocument(ctx)
		if err != nil {
			return err
		}
		// Others may still read the old maps.
		state.Claims, state.Homes, state.Members = maps.Clone(state.Claims), maps.Clone(state.Homes), maps.Clone(state.Members)
		state.Drained = slices.Clone(state.Drained)
		if !change(&state) {
			return nil
		}
		if replaced, err := s.backend.ReplaceDocument(ctx, d, encodeState(state)); err != nil || replaced {
			return err
		}
		if err := pauseAfterConflict(ctx); err != nil {
			return err
		}
	}
}

// pauseAfterConflict waits for a random time, so that agents that write at the same moment do not meet again.
func pauseAfterConflict(ctx context.Context) error {
	return wake.Sleep(ctx, rand.N(50*time.Millisecond))
}

// RaiseEpochs implements claims.Store.
func (s *Store) RaiseEpochs(ctx context.Context, changes []capture.ClaimChange) ([]bool, error) {
	if err := claims.CheckChanges(changes); err != nil {
		return nil, err
	}
	done := make([]bool, len(changes))
	err := s.edit(ctx, func(state *claims.State) bool {
		for i := range changes {
			c := &changes[i]
			if done[i] = state.Claims[c.Key] == c.From; done[i] {
				state.Claims[c.Key] = c.To
			}
		}
		return slices.Contains(done, true)
	})
	if err != nil {
		return nil, err
	}
	return done, nil
}

// SetDrained implements claims.Store.
func (s *Store) SetDrained(ctx context.Context, node string, drained bool) error {
	return s.edit(ctx, func(state *claims.State) bool {
		i, found := slices.BinarySearch(state.Drained, node)
		switch {
		case found == drained:
			return false
		case drained:
			state.Drained = slices.Insert(state.Drained, i, node)
		default:
			state.Drained = slices.Delete(state.Drained, i, i+1)
		}
		return true
	})
}

// SetHome implements claims.Store.
func (s *Store) SetHome(ctx context.Context, address capture.Home, location capture.Location) (home claims.HomeRecord, err error) {
	err = s.edit(ctx, func(state *claims.State) bool {
		home = state.Homes[address]
		if home.Epoch > 0 && home.Location == location {
			return false
		}
		home = claims.HomeRecord{Location: location, Epoch: home.Epoch + 1}
		state.Homes[address] = home
		return true
	})
	return home, err
}

// SetMember implements claims.Store.
func (s *Store) SetMember(ctx context.Context, member capture.PoolMember, record claims.Member) error {
	return s.edit(ctx, func(state *claims.State) bool {
		if state.Members[member] == record {
			return false
		}
		if state.Members[member] = record; record == (claims.Member{}) {
			delete(state.Members, member)
		}
		return true
	})
}

// RenewLease implements claims.Store.
func (s *Store) RenewLease(ctx context.Context, node string, ttl time.Duration) (time.Time, error) {
	if err := claims.CheckTTL(node, ttl); err != nil {
		return time.Time{}, err
	}
	for {
		leases, err := s.readLeases(ctx)
		if err != nil {
			return time.Time{}, err
		}
		alive, current := s.aliveNodes(leases), leases[node]
		if current.Agent != s.agent && slices.Contains(alive, node) {
			return time.Time{}, fmt.Errorf("%w: node %s in %s, by agent %s: stop one of the two, or give it another --node; when the other is gone already, this one goes on as soon as that lease has ended",
				claims.ErrRival, node, s.backend, current.Agent)
		}
		started := s.now()
		next := Lease{Agent: s.agent, TTL: ttl, Renewed: started.UTC().Truncate(time.Microsecond)}
		if !next.Renewed.After(current.Renewed) { // the clock was set back
			next.Renewed = current.Renewed.Add(time.Microsecond)
		}
		replaced, err := s.backend.ReplaceLease(ctx, node, current, next)
		if err != nil {
			return time.Time{}, err
		}
		if replaced {
			s.removeOldLeases(ctx, leases)
			return started.Add(ttl), nil // no reader has seen this renewal earlier
		}
		if err := pauseAfterConflict(ctx); err != nil {
			return time.Time{}, err
		}
	}
}

// readLeases reads the leases of all nodes. While the backend is down, no node can renew its lease. When an agent reaches the backend again, it must
// not take the other nodes for dead because of that.
func (s *Store) readLeases(ctx context.Context) (map[string]Lease, error) {
	leases, err := s.backend.ReadLeases(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.isDown = s.isDown || !errors.Is(err, context.Canceled) // a renewal that was overtaken by the next one
		return nil, err
	}
	now := s.now()
	if s.isDown {
		s.heartbeats.IgnoreSilence(now.Sub(s.leasesRead))
	}
	s.leasesRead, s.isDown = now, false
	return leases, nil
}

// aliveNodes returns the nodes whose lease has not ended, as this process sees it. An answer that comes after a newer one makes
// a lease look renewed. That is harmless: the lease then seems to last longer, never shorter.
func (s *Store) aliveNodes(leases map[string]Lease) []string {
	beats := make(map[string]claims.Heartbeat, len(leases))
	for node, lease := range leases {
		beats[node] = claims.Heartbeat{Count: lease.Renewed.UnixMicro(), TTL: lease.TTL}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heartbeats.AliveNodes(beats, s.now())
}

// keepEndedLease is how long the lease of a node that is gone stays, for people who look for it.
const keepEndedLease = 24 * time.Hour

// removeOldLeases removes the leases of nodes that are gone for good. If that fails, the next renewal tries it again.
func (s *Store) removeOldLeases(ctx context.Context, leases map[string]Lease) {
	for node, lease := range leases {
		s.mu.Lock()
		silence := s.heartbeats.SilenceOf(node, s.now())
		s.mu.Unlock()
		if silence > keepEndedLease+lease.TTL {
			_, _ = s.backend.ReplaceLease(ctx, node, lease, Lease{})
		}
	}
}
