package claims

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// Store is a claims store. Many goroutines and many processes use the same store at the same time.
//
// Every method returns an error when ctx ends, and may give up earlier. After an error, a write may or may not have
// happened: the caller reads the store before it decides again.
type Store interface {
	// ReadState returns everything in the store, as it was at one moment after the call began. It therefore includes
	// every write that was acknowledged before the call. The caller must not modify it.
	ReadState(ctx context.Context) (State, error)

	// WaitForChange returns nil when ReadState may return something else than seen. Renewed leases are not a change, but
	// ended and new ones are. After an error, the caller reads the store again.
	WaitForChange(ctx context.Context, seen State) error

	// ReadClaim returns the current claim of one key, or the zero Claim if nobody ever claimed it. It includes every write
	// that was acknowledged before the call: the gate depends on it.
	ReadClaim(ctx context.Context, key capture.Key) (capture.Claim, error)

	// RaiseEpochs replaces each claim that still equals its From, and reports which ones it replaced. It compares and
	// writes in one step. Replaced claims are durable when it returns. It changes nothing if [CheckChanges] refuses
	// the changes.
	RaiseEpochs(ctx context.Context, changes []capture.ClaimChange) ([]bool, error)

	// SetDrained drains a node or ends its drain.
	SetDrained(ctx context.Context, node string, drained bool) error

	// SetHome records where an address lives. The epoch of the record rises by one if that is a change. An empty location
	// means that the address lives nowhere.
	SetHome(ctx context.Context, address capture.Home, location capture.Location) (HomeRecord, error)

	// SetMember replaces what a member tells the others about itself. The record stays when the member has died. The zero
	// Member removes it.
	SetMember(ctx context.Context, member capture.PoolMember, record Member) error

	// RenewLease shows that a node is alive for the duration ttl. It returns the earliest time, by the monotonic clock of
	// this process, at which another agent can see the lease end. It returns ErrRival if another agent renews the lease
	// of this node and the store can tell the two apart.
	RenewLease(ctx context.Context, node string, ttl time.Duration) (time.Time, error)

	Close() error
}

// ErrRival means that another agent renews the lease of the same node: two hosts have the same node name.
var ErrRival = errors.New("another agent keeps the node alive")

// State is the content of a claims store.
type State struct {
	// Revision differs whenever claims, homes, drains or members differ. Only the store knows what it means.
	Revision string

	Claims  map[capture.Key]capture.Claim // without keys that were never claimed
	Homes   map[capture.Home]HomeRecord   // only those that were set with SetHome
	Members map[capture.PoolMember]Member // only those that were set with SetMember
	Drained []string                      // sorted
	Alive   []string                      // nodes whose lease has not ended, sorted
}

// Member is what a member of a pool tells the others about itself.
type Member struct {
	NIC       string // with which it holds addresses
	Unhealthy bool   // its service does not work
	Leaving   bool   // its node is about to be removed
	Config    string // the digest of its configuration; empty if it has left the pool
}

// HomeRecord says where an address lives. Its epoch starts at 1 and counts the moves. It is not a capture epoch.
type HomeRecord struct {
	capture.Location
	Epoch uint64
}

// HomeOf returns where an address lives. Epoch 0 means that the configuration says it.
func (s *State) HomeOf(p *capture.Pool, a *capture.Address) HomeRecord {
	if home, isSet := s.Homes[capture.Home{Pool: p.Name, Addr: a.Addr}]; isSet {
		return home
	}
	return HomeRecord{Location: a.Owner}
}

// CheckChanges returns an error if one of the changes does not raise its epoch, or raises it above what every store
// can count.
func CheckChanges(changes []capture.ClaimChange) error {
	for i := range changes {
		switch c := &changes[i]; {
		case c.To.Epoch <= c.From.Epoch:
			return fmt.Errorf("%s cannot go from %s to %s: an epoch only rises", c.Key, c.From, c.To)
		case c.To.Epoch > math.MaxInt64:
			return fmt.Errorf("%s cannot go to %s: the highest epoch is %d", c.Key, c.To, math.MaxInt64)
		}
	}
	return nil
}

// CheckTTL returns an error if a lease cannot last for the duration ttl.
func CheckTTL(node string, ttl time.Duration) error {
	if ttl <= 0 {
		return fmt.Errorf("the lease of %s cannot last %s: set a leaseTTL above zero", node, ttl)
	}
	return nil
}
