package etcd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// Store is a claims store in an etcd cluster.
type Store struct {
	options Options
	closed  context.Context // ends with Close
	cancel  context.CancelFunc

	mu     sync.Mutex
	client *clientv3.Client // nil until it is needed
	member int              // counts up with each member that failed
	last   *claims.State    // read from the current member
}

var _ claims.Store = (*Store)(nil)

// Open returns the store in a cluster. It reads the files of the options, and connects with the first call.
func Open(o Options) (*Store, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	closed, cancel := context.WithCancel(context.Background())
	return &Store{options: o, closed: closed, cancel: cancel, member: rand.IntN(len(o.Endpoints))}, nil
}

// Close ends all calls. Leases continue until their TTL has passed, so an agent that restarts quickly keeps its own.
func (s *Store) Close() error {
	s.cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		_ = s.client.Close() // it only reports that its context has ended
	}
	return nil
}

// ReadState implements claims.Store. If the cluster has not changed since the last call, it returns the same state: an
// agent reads the state in each pass, and mostly nothing has changed.
func (s *Store) ReadState(ctx context.Context) (claims.State, error) {
	s.mu.Lock()
	last := s.last
	s.mu.Unlock()
	if last != nil {
		r, err := s.get(ctx, s.options.Prefix, clientv3.WithCountOnly())
		if err != nil {
			return claims.State{}, err
		}
		if strconv.FormatInt(r.Header.Revision, 10) == last.Revision {
			return *last, nil
		}
	}
	state := claims.State{Claims: map[capture.Key]capture.Claim{}, Homes: map[capture.Home]claims.HomeRecord{}, Members: map[capture.PoolMember]claims.Member{}}
	r, err := s.get(ctx, s.options.Prefix, clientv3.WithPrefix())
	if err != nil {
		return state, err
	}
	for _, kv := range r.Kvs {
		if err := s.addToState(&state, kv); err != nil {
			return state, err
		}
	}
	slices.Sort(state.Drained) // keys are sorted by their escaped names
	slices.Sort(state.Alive)
	state.Revision = strconv.FormatInt(r.Header.Revision, 10)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = &state
	return state, nil
}

// WaitForChange implements claims.Store. It opens a watch without the help of the client, which would continue it after a
// reconnect. If the cluster was restored from a backup meanwhile, that watch would miss changes.
func (s *Store) WaitForChange(ctx context.Context, seen claims.State) error {
	revision, err := strconv.ParseInt(seen.Revision, 10, 64)
	if err != nil {
		return nil // nothing was read yet
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closed, cancel)()
	err = s.callOnce(ctx, func(ctx context.Context, c *clientv3.Client) error {
		stream, err := etcdserverpb.NewWatchClient(c.ActiveConnection()).Watch(clientv3.WithRequireLeader(ctx))
		if err != nil {
			return err
		}
		_ = stream.Send(&etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: &etcdserverpb.WatchCreateRequest{
			Key: []byte(s.options.Prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(s.options.Prefix)), StartRevision: revision + 1,
		}}}) // Recv returns the reason if this failed
		for {
			r, err := stream.Recv()
			switch {
			case err != nil:
				return err
			case r.Canceled && r.CompactRevision == 0:
				return errors.New(r.CancelReason)
			case len(r.Events) > 0, r.Canceled, r.Header.Revision < revision: // changed, compacted, restored
				return nil
			}
		}
	})
	if err != nil {
		return s.explainError(ctx, "watch "+s.options.Prefix, err)
	}
	return nil
}

// ReadClaim implements claims.Store.
func (s *Store) ReadClaim(ctx context.Context, key capture.Key) (capture.Claim, error) {
	kv, err := s.getOne(ctx, s.claimKey(key))
	if err != nil || kv == nil {
		return capture.Claim{}, err
	}
	return decodeClaim(kv)
}

// get reads from a majority of the cluster.
func (s *Store) get(ctx context.Context, key string, options ...clientv3.OpOption) (r *clientv3.GetResponse, err error) {
	err = s.retry(ctx, "read "+key, func(ctx context.Context, c *clientv3.Client) (err error) {
		r, err = c.Get(ctx, key, options...)
		return err
	})
	return r, err
}

// getOne returns nil if the key does not exist.
func (s *Store) getOne(ctx context.Context, key string) (*mvccpb.KeyValue, error) {
	r, err := s.get(ctx, key)
	if err != nil || len(r.Kvs) == 0 {
		return nil, err
	}
	return r.Kvs[0], nil
}

// changesPerTransaction leaves room below the limit of a cluster, which is 128 operations by default.
const changesPerTransaction = 100

// RaiseEpochs implements claims.Store. It never repeats a transaction: if the answer to the first one was lost, the
// second one would report that nothing was replaced.
func (s *Store) RaiseEpochs(ctx context.Context, changes []capture.ClaimChange) ([]bool, error) {
	if err := claims.CheckChanges(changes); err != nil {
		return nil, err
	}
	ctx, cancel := s.withTimeout(ctx, s.options.Timeout)
	defer cancel()
	done := make([]bool, 0, len(changes))
	for batch := range slices.Chunk(changes, changesPerTransaction) {
		writes := make([]clientv3.Op, len(batch))
		for i, b := range batch {
			key, current := s.claimKey(b.Key), ""
			if b.From != (capture.Claim{}) {
				current = encodeRecord(claimRecord(b.From))
			}
			put := clientv3.OpPut(key, encodeRecord(claimRecord(b.To)))
			writes[i] = clientv3.OpTxn([]clientv3.Cmp{hasValue(key, current)}, []clientv3.Op{put}, nil)
		}
		err := s.callOnce(ctx, func(ctx context.Context, c *clientv3.Client) error {
			r, err := c.Txn(ctx).Then(writes...).Commit()
			if err != nil {
				return err
			}
			for i := range batch {
				done = append(done, r.Responses[i].GetResponseTxn().Succeeded)
			}
			return nil
		})
		if err != nil {
			return nil, s.explainError(ctx, fmt.Sprintf("raise %d epochs from %s on", len(batch), s.claimKey(batch[0].Key)), err)
		}
	}
	return done, nil
}

// hasValue compares the value of a key. An empty value means that the key does not exist.
func hasValue(key, value string) clientv3.Cmp {
	if value == "" {
		return clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	}
	return clientv3.Compare(clientv3.Value(key), "=", value)
}

// replaceValue writes a key if it still has the current value, and reports whether it did.
func (s *Store) replaceValue(ctx context.Context, key string, current *mvccpb.KeyValue, value string, options ...clientv3.OpOption) (replaced bool, err error) {
	text := ""
	if current != nil {
		text = string(current.Value)
	}
	err = s.retry(ctx, "write "+key, func(ctx context.Context, c *clientv3.Client) error {
		r, err := c.Txn(ctx).If(hasValue(key, text)).Then(clientv3.OpPut(key, value, options...)).Commit()
		replaced = err == nil && r.Succeeded
		return err
	})
	return replaced, err
}

// SetDrained implements claims.Store.
func (s *Store) SetDrained(ctx context.Context, node string, drained bool) error {
	key := s.keyOf("drains", node)
	if drained {
		_, err := s.replaceValue(ctx, key, nil, "drained")
		return err
	}
	return s.deleteKey(ctx, key)
}

func (s *Store) deleteKey(ctx context.Context, key string) error {
	return s.retry(ctx, "delete "+key, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Delete(ctx, key)
		return err
	})
}

// SetHome implements claims.Store.
func (s *Store) SetHome(ctx context.Context, address capture.Home, location capture.Location) (claims.HomeRecord, error) {
	key := s.keyOf("homes", address.Pool, capture.FormatAddress(address.Addr))
	for {
		current, err := s.getOne(ctx, key)
		if err != nil {
			return claims.HomeRecord{}, err
		}
		var record homeRecord
		if current != nil {
			if record, err = decodeRecord[homeRecord](current); err != nil {
				return claims.HomeRecord{}, describeDamage(current, err)
			}
			if record.home().Location == location {
				return record.home(), nil
			}
		}
		record = homeRecord{Node: location.Node, Site: location.Site, Epoch: record.Epoch + 1}
		if replaced, err := s.replaceValue(ctx, key, current, encodeRecord(record)); err != nil || replaced {
			return record.home(), err
		}
	}
}

// SetMember implements claims.Store. Only the member itself writes its record, so nothing is compared.
func (s *Store) SetMember(ctx context.Context, member capture.PoolMember, record claims.Member) error {
	key := s.keyOf("members", member.Pool, member.Node)
	if record == (claims.Member{}) {
		return s.deleteKey(ctx, key)
	}
	return s.retry(ctx, "write "+key, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, key, encodeRecord(memberRecord(record)))
		return err
	})
}

// RenewLease implements claims.Store. The cluster rounds the TTL up to whole seconds, and to its own minimum.
func (s *Store) RenewLease(ctx context.Context, node string, ttl time.Duration) (time.Time, error) {
	if err := claims.CheckTTL(node, ttl); err != nil {
		return time.Time{}, err
	}
	key := s.keyOf("alive", node)
	record := leaseRecord{TTL: ttl.String(), Agent: s.options.Agent}
	for {
		current, err := s.getOne(ctx, key)
		if err != nil {
			return time.Time{}, err
		}
		if current != nil {
			// Records of earlier versions have more fields, so an error is no reason to stop.
			if other, _ := decodeRecord[leaseRecord](current); other.Agent != "" && other.Agent != record.Agent {
				return time.Time{}, fmt.Errorf("%w: node %s under the prefix %s of etcd at %s, see %s: stop one of the two, or give it another --node, or its ClaimsStore another prefix; when the other is gone already, this one goes on as soon as that lease has ended",
					claims.ErrRival, node, s.options.Prefix, strings.Join(s.options.Endpoints, ","), current.Value)
			}
			if string(current.Value) == encodeRecord(record) {
				end, err := s.keepLeaseAlive(ctx, key, clientv3.LeaseID(current.Lease))
				if !errors.Is(err, rpctypes.ErrLeaseNotFound) {
					return end, err
				}
			}
		}
		id, end, err := s.grantLease(ctx, key, ttl)
		if err != nil {
			return time.Time{}, err
		}
		replaced, err := s.replaceValue(ctx, key, current, encodeRecord(record), clientv3.WithLease(id))
		if replaced || err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return end, err
		}
	}
}

func (s *Store) grantLease(ctx context.Context, key string, ttl time.Duration) (id clientv3.LeaseID, end time.Time, err error) {
	err = s.retry(ctx, "grant a lease for "+key, func(ctx context.Context, c *clientv3.Client) error {
		started := time.Now()
		r, err := c.Grant(ctx, int64((ttl+time.Second-1)/time.Second))
		if err == nil {
			id, end = r.ID, started.Add(time.Duration(r.TTL)*time.Second)
		}
		return err
	})
	return id, end, err
}

// keepLeaseAlive does not use KeepAliveOnce of the client, which repeats its request without a pause while the cluster
// is away.
func (s *Store) keepLeaseAlive(ctx context.Context, key string, id clientv3.LeaseID) (end time.Time, err error) {
	err = s.retry(ctx, "renew the lease of "+key, func(ctx context.Context, c *clientv3.Client) error {
		started := time.Now()
		ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
		defer cancel()
		stream, err := etcdserverpb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(ctx)
		if err != nil {
			return err
		}
		_ = stream.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: int64(id)}) // Recv returns the reason if this failed
		r, err := stream.Recv()
		if err == nil && r.TTL <= 0 {
			err = rpctypes.ErrLeaseNotFound
		}
		if err == nil {
			end = started.Add(time.Duration(r.TTL) * time.Second)
		}
		return err
	})
	return end, err
}
