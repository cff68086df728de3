package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/sqlitefile"
)

// ReadState implements claims.Store.
func (s *Store) ReadState(ctx context.Context) (claims.State, error) {
	s.heartbeatsMu.Lock()
	defer s.heartbeatsMu.Unlock()
	state := claims.State{Claims: map[capture.Key]capture.Claim{}, Homes: map[capture.Home]claims.HomeRecord{}, Members: map[capture.PoolMember]claims.Member{}}
	err := s.read(ctx, func(tx *sqlitefile.Tx) (err error) {
		if state.Revision, err = s.currentRevision(tx); err != nil {
			return err
		}
		err = tx.Rows(`SELECT pool, address, domain, epoch, holder FROM epochs`, nil, func(scan sqlitefile.Scan) error {
			var key capture.Key
			var claim capture.Claim
			err := scan(&key.Pool, (*addressText)(&key.Address), &key.Domain, &claim.Epoch, &claim.Holder)
			state.Claims[key] = claim
			return err
		})
		if err != nil {
			return err
		}
		err = tx.Rows(`SELECT pool, address, node, site, epoch FROM homes`, nil, func(scan sqlitefile.Scan) error {
			var address capture.Home
			var home claims.HomeRecord
			err := scan(&address.Pool, (*addressText)(&address.Addr), &home.Node, &home.Site, &home.Epoch)
			state.Homes[address] = home
			return err
		})
		if err != nil {
			return err
		}
		err = tx.Rows(`SELECT pool, node, nic, unhealthy, leaving, config FROM members`, nil, func(scan sqlitefile.Scan) error {
			var member capture.PoolMember
			var record claims.Member
			err := scan(&member.Pool, &member.Node, &record.NIC, &record.Unhealthy, &record.Leaving, &record.Config)
			state.Members[member] = record
			return err
		})
		if err != nil {
			return err
		}
		err = tx.Rows(`SELECT node FROM drains ORDER BY node`, nil, func(scan sqlitefile.Scan) error {
			var node string
			err := scan(&node)
			state.Drained = append(state.Drained, node)
			return err
		})
		if err != nil {
			return err
		}
		state.Alive, err = s.aliveNodes(tx)
		return err
	})
	return state, err
}

// pollInterval is how often WaitForChange reads the file. That takes two short queries. It also notices leases that end
// and files that are replaced, which a watch on the file would not.
const pollInterval = 100 * time.Millisecond

// WaitForChange implements claims.Store.
func (s *Store) WaitForChange(ctx context.Context, seen claims.State) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		if changed, err := s.hasChanged(ctx, seen); err != nil || changed {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

func (s *Store) hasChanged(ctx context.Context, seen claims.State) (changed bool, err error) {
	s.heartbeatsMu.Lock()
	defer s.heartbeatsMu.Unlock()
	err = s.read(ctx, func(tx *sqlitefile.Tx) error {
		revision, err := s.currentRevision(tx)
		if err != nil {
			return err
		}
		alive, err := s.aliveNodes(tx)
		changed = revision != seen.Revision || !slices.Equal(alive, seen.Alive)
		return err
	})
	return changed, err
}

// ReadClaim implements claims.Store.
func (s *Store) ReadClaim(ctx context.Context, key capture.Key) (claim capture.Claim, err error) {
	err = s.read(ctx, func(tx *sqlitefile.Tx) error {
		err := tx.Row(`SELECT epoch, holder FROM epochs WHERE pool = ? AND address = ? AND domain = ?`,
			[]any{key.Pool, capture.FormatAddress(key.Address), key.Domain}, &claim.Epoch, &claim.Holder)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		return err
	})
	return claim, err
}

// RaiseEpochs implements claims.Store.
func (s *Store) RaiseEpochs(ctx context.Context, changes []capture.ClaimChange) ([]bool, error) {
	if err := claims.CheckChanges(changes); err != nil {
		return nil, err
	}
	done := make([]bool, len(changes))
	err := s.writeRevision(ctx, func(tx *sqlitefile.Tx, revision int64) (bool, error) {
		for i := range changes {
			n, err := replaceClaim(tx, &changes[i], revision)
			if err != nil {
				return false, fmt.Errorf("raise the epoch of %s to %s: %w", changes[i].Key, changes[i].To, err)
			}
			done[i] = n > 0
		}
		return slices.Contains(done, true), nil
	})
	if err != nil {
		return nil, err
	}
	return done, nil
}

// replaceClaim returns 0 if the claim is no longer the one that the change expects.
func replaceClaim(tx *sqlitefile.Tx, b *capture.ClaimChange, revision int64) (int64, error) {
	pool, address, domain := b.Key.Pool, capture.FormatAddress(b.Key.Address), b.Key.Domain
	if b.From == (capture.Claim{}) {
		return tx.Exec(`
			INSERT INTO epochs (pool, address, domain, epoch, holder, rev, line)
			SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?1 || '/' || ?2 || '@' || ?3 || ' ' || ?5 || ' ' || ?4
			WHERE NOT EXISTS (SELECT 1 FROM epochs WHERE pool = ?1 AND address = ?2 AND domain = ?3)`,
			pool, address, domain, b.To.Epoch, b.To.Holder, revision)
	}
	return tx.Exec(`
		UPDATE epochs SET epoch = ?4, holder = ?5, rev = ?6, line = ?1 || '/' || ?2 || '@' || ?3 || ' ' || ?5 || ' ' || ?4
		WHERE pool = ?1 AND address = ?2 AND domain = ?3 AND epoch = ?7 AND holder = ?8`,
		pool, address, domain, b.To.Epoch, b.To.Holder, revision, b.From.Epoch, b.From.Holder)
}

// SetDrained implements claims.Store.
func (s *Store) SetDrained(ctx context.Context, node string, drained bool) error {
	query := `DELETE FROM drains WHERE node = ?`
	if drained {
		query = `INSERT INTO drains (node) VALUES (?) ON CONFLICT DO NOTHING`
	}
	return s.writeRevision(ctx, func(tx *sqlitefile.Tx, _ int64) (bool, error) {
		n, err := tx.Exec(query, node)
		return n > 0, err
	})
}

// SetHome implements claims.Store.
func (s *Store) SetHome(ctx context.Context, address capture.Home, location capture.Location) (home claims.HomeRecord, err error) {
	pool, addr := address.Pool, capture.FormatAddress(address.Addr)
	err = s.writeRevision(ctx, func(tx *sqlitefile.Tx, revision int64) (bool, error) {
		err := tx.Row(`SELECT node, site, epoch FROM homes WHERE pool = ? AND address = ?`, []any{pool, addr}, &home.Node, &home.Site, &home.Epoch)
		switch {
		case err != nil && !errors.Is(err, sql.ErrNoRows):
			return false, err
		case err == nil && home.Location == location:
			return false, nil
		}
		query := `UPDATE homes SET node = ?3, site = ?4, epoch = ?5, rev = ?6, line = ?1 || '/' || ?2 || ' ' || ?3 || '@' || ?4 || ' ' || ?5
			WHERE pool = ?1 AND address = ?2`
		if home.Epoch == 0 {
			query = `INSERT INTO homes (pool, address, node, site, epoch, rev, line)
				VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?1 || '/' || ?2 || ' ' || ?3 || '@' || ?4 || ' ' || ?5)`
		}
		home = claims.HomeRecord{Location: location, Epoch: home.Epoch + 1}
		_, err = tx.Exec(query, pool, addr, location.Node, location.Site, home.Epoch, revision)
		return true, err
	})
	return home, err
}

// SetMember implements claims.Store.
func (s *Store) SetMember(ctx context.Context, member capture.PoolMember, record claims.Member) error {
	return s.writeRevision(ctx, func(tx *sqlitefile.Tx, _ int64) (bool, error) {
		if record == (claims.Member{}) {
			n, err := tx.Exec(`DELETE FROM members WHERE pool = ? AND node = ?`, member.Pool, member.Node)
			return n > 0, err
		}
		_, err := tx.Exec(`INSERT INTO members (pool, node, nic, unhealthy, leaving, config) VALUES (?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET nic = excluded.nic, unhealthy = excluded.unhealthy, leaving = excluded.leaving, config = excluded.config`,
			member.Pool, member.Node, record.NIC, record.Unhealthy, record.Leaving, record.Config)
		return true, err
	})
}

// RenewLease implements claims.Store.
func (s *Store) RenewLease(ctx context.Context, node string, ttl time.Duration) (time.Time, error) {
	if err := claims.CheckTTL(node, ttl); err != nil {
		return time.Time{}, err
	}
	started := s.now()
	err := s.write(ctx, func(tx *sqlitefile.Tx) error {
		_, err := tx.Exec(`INSERT INTO leases (node, ttl, beat) VALUES (?, ?, 1)
			ON CONFLICT DO UPDATE SET ttl = excluded.ttl, beat = beat + 1`, node, int64(ttl))
		return err
	})
	if err != nil {
		return time.Time{}, err
	}
	return started.Add(ttl), nil // no reader has seen this heartbeat earlier
}

// aliveNodes returns the nodes whose lease has not ended, as this process sees it. The caller locks heartbeatsMu before
// it begins the transaction: heartbeats that are judged in another order than they were read look like new ones.
func (s *Store) aliveNodes(tx *sqlitefile.Tx) ([]string, error) {
	beats := map[string]claims.Heartbeat{}
	err := tx.Rows(`SELECT node, ttl, beat FROM leases`, nil, func(scan sqlitefile.Scan) error {
		var node string
		var beat claims.Heartbeat
		err := scan(&node, &beat.TTL, &beat.Count)
		beats[node] = beat
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.heartbeats.AliveNodes(beats, s.now()), nil
}

// addressText reads what capture.FormatAddress returned.
type addressText netip.Addr

// Scan implements sql.Scanner.
func (a *addressText) Scan(value any) error {
	text, ok := value.(string)
	if !ok {
		return fmt.Errorf("%v is not the text of an address", value)
	}
	return (*netip.Addr)(a).UnmarshalText([]byte(text))
}
