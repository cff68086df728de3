package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/sqlitefile"
)

// NoteClaims stores claims that are or were current. A known epoch never falls.
func (j *Journal) NoteClaims(ctx context.Context, claims map[capture.Key]capture.Claim) error {
	if len(claims) == 0 {
		return nil
	}
	return j.write(ctx, func(t *tx) error {
		for _, k := range slices.SortedFunc(maps.Keys(claims), capture.Key.Compare) {
			if err := t.noteClaim(k, claims[k]); err != nil {
				return fmt.Errorf("noting that %s is claimed by %s: %w", k, claims[k], err)
			}
		}
		return nil
	})
}

func (t *tx) noteClaim(k capture.Key, c capture.Claim) error {
	if c.Epoch > math.MaxInt64 {
		return fmt.Errorf("a journal counts up to epoch %d", math.MaxInt64)
	}
	before, err := t.knownClaim(k)
	if err != nil || !c.SaysMoreThan(before) {
		return err
	}
	query := `INSERT INTO known (pool, address, domain, epoch, holder, line)
		VALUES (?1, ?2, ?3, ?4, ?5, ?1 || '/' || ?2 || '@' || ?3 || ' ' || ?5 || ' ' || ?4)`
	if before.Epoch > 0 {
		query = `UPDATE known SET epoch = ?4, holder = ?5, line = ?1 || '/' || ?2 || '@' || ?3 || ' ' || ?5 || ' ' || ?4
			WHERE pool = ?1 AND address = ?2 AND domain = ?3`
	}
	_, err = t.Exec(query, k.Pool, capture.FormatAddress(k.Address), k.Domain, c.Epoch, c.Holder)
	return err
}

// knownClaim returns the claim that the gate uses. An unknown key has the zero Claim, which nothing passes.
func (t *tx) knownClaim(k capture.Key) (c capture.Claim, err error) {
	err = t.Row(`SELECT epoch, holder FROM known WHERE pool = ? AND address = ? AND domain = ?`,
		[]any{k.Pool, capture.FormatAddress(k.Address), k.Domain}, &c.Epoch, &c.Holder)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return c, err
}

func (t *tx) whyGateRefuses(token capture.Token) (capture.Reason, error) {
	c, err := t.knownClaim(token.Key)
	return capture.Gate(c, token), err
}

// Load reads everything that decisions depend on.
func (j *Journal) Load(ctx context.Context) (c Contents, err error) {
	err = j.read(ctx, func(t *tx) error {
		c = Contents{Known: map[capture.Key]capture.Claim{}}
		if err := t.readKnown(c.Known); err != nil {
			return err
		}
		rows, err := t.readRows(`ORDER BY written`)
		for _, r := range rows {
			c.Actions = append(c.Actions, r.Action)
		}
		if err != nil {
			return err
		}
		if c.NICs, err = t.readNICs(); err != nil {
			return err
		}
		c.Markers, err = t.readMarkers()
		return err
	})
	return c, err
}

func (t *tx) readKnown(known map[capture.Key]capture.Claim) error {
	return t.Rows(`SELECT pool, address, domain, epoch, holder FROM known`, nil, func(scan sqlitefile.Scan) error {
		var k capture.Key
		var c capture.Claim
		var address string
		err := scan(&k.Pool, &address, &k.Domain, &c.Epoch, &c.Holder)
		if err != nil {
			return err
		}
		if err := k.Address.UnmarshalText([]byte(address)); err != nil {
			return t.file.Damaged("%v", err)
		}
		known[k] = c
		return nil
	})
}

func (t *tx) readMarkers() (markers []capture.Marker, err error) {
	const query = `SELECT id, verb, pool, address, domain, epoch, holder, provider, provider_ref, nic, repair FROM markers ORDER BY id`
	err = t.Rows(query, nil, func(scan sqlitefile.Scan) error {
		var m capture.Marker
		var id, address string
		err := scan(&id, &m.Verb, &m.Key.Pool, &address, &m.Key.Domain, &m.Epoch, &m.Holder, &m.Provider, &m.ProviderRef, &m.NIC, &m.Repair)
		if err != nil {
			return err
		}
		if err := m.Key.Address.UnmarshalText([]byte(address)); err != nil || m.ID() != id {
			return t.file.Damaged("marker %s has what belongs to %s", id, m.ID())
		}
		markers = append(markers, m)
		return nil
	})
	return markers, err
}
