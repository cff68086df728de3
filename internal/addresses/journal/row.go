package journal

import (
	"errors"
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/sqlitefile"
)

// readRows returns the actions that the end of a query selects. Their times are wall clock times.
func (t *tx) readRows(where string, args ...any) (rows []Row, err error) {
	err = t.Rows(`
		SELECT id, verb, pool, address, domain, epoch, holder, provider, provider_ref, nic, reassign, repair, undoes,
			state, attempts, unanswered, not_before, deadline, reason, code, approver, superseded, found, taken, created, updated
		FROM actions `+where, args, func(scan sqlitefile.Scan) error {
		var r Row
		var id, address string
		var notBefore, deadline, created, updated storedTime
		err := scan(&id, &r.Verb, &r.Key.Pool, &address, &r.Key.Domain, &r.Epoch, &r.Holder, &r.Provider, &r.ProviderRef, &r.NIC, &r.Reassign, &r.Repair, &r.Undoes,
			&r.State, &r.Attempts, &r.Unanswered, &notBefore, &deadline, &r.Reason, &r.Code, &r.Approver, &r.Superseded, &r.Preexisting, &r.Taken, &created, &updated)
		if err != nil {
			return err
		}
		if err := r.Key.Address.UnmarshalText([]byte(address)); err != nil {
			return t.file.Damaged("action %s: %v", id, err)
		}
		if r.ID() != id {
			return t.file.Damaged("action %s has what belongs to %s", id, r.ID())
		}
		r.NotBefore, r.Deadline, r.Created, r.Updated = notBefore.Time, deadline.Time, created.Time, updated.Time
		rows = append(rows, r)
		return nil
	})
	return rows, err
}

// readRow returns one action, or ErrNoAction.
func (t *tx) readRow(id string) (Row, error) {
	rows, err := t.readRows(`WHERE id = ?`, id)
	switch {
	case err != nil:
		return Row{}, err
	case len(rows) == 0:
		return Row{}, fmt.Errorf("%w: %s", ErrNoAction, id)
	}
	return rows[0], nil
}

// findRow returns one action, and whether it exists.
func (t *tx) findRow(id string) (r Row, found bool, err error) {
	r, err = t.readRow(id)
	if errors.Is(err, ErrNoAction) {
		return r, false, nil
	}
	return r, err == nil, err
}

// nextWrite is the number of the current write.
const nextWrite = `(SELECT coalesce(max(written), 0) + 1 FROM actions)`

func (t *tx) insertAction(a capture.Action, detail string, now time.Time) (capture.Action, error) {
	a = capture.Action{Token: a.Token, Target: a.Target, Reassign: a.Reassign, Repair: a.Repair, Undoes: a.Undoes, State: capture.Pending, Updated: now}
	_, err := t.Exec(`
		INSERT INTO actions (id, verb, pool, address, domain, epoch, holder, provider, provider_ref, nic, reassign, repair, undoes,
			state, attempts, unanswered, not_before, deadline, reason, code, approver, superseded, created, updated, written)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0, 0, '', '', '', '', '', 0, ?, ?, `+nextWrite+`)`,
		a.ID(), a.Verb, a.Key.Pool, capture.FormatAddress(a.Key.Address), a.Key.Domain, a.Epoch, a.Holder, a.Provider, a.ProviderRef, a.NIC, a.Reassign, a.Repair, a.Undoes,
		a.State, timeText(now), timeText(now))
	if err != nil {
		return a, err
	}
	return a, t.insertEvent(a, "", detail, now)
}

// setState writes an action in its new state. Times without a meaning in that state are cleared. The times
// that are left were set by this process, so they can be compared with its monotonic clock.
func (t *tx) setState(r *Row, to capture.State, detail string, now time.Time) (capture.Action, error) {
	from := r.State
	if r.State = to; to != from {
		r.Updated = now
	}
	if to != capture.Running {
		r.Deadline = time.Time{}
	}
	if to != capture.Approved && to != capture.Failed {
		r.NotBefore = time.Time{}
	}
	if to == capture.Succeeded {
		r.Reason, r.Code = "", ""
	}
	_, err := t.Exec(`
		UPDATE actions SET state = ?, attempts = ?, unanswered = ?, not_before = ?, deadline = ?, reason = ?, code = ?, approver = ?, superseded = ?, found = ?, taken = ?,
			updated = ?, written = `+nextWrite+` WHERE id = ?`,
		r.State, r.Attempts, r.Unanswered, timeText(r.NotBefore), timeText(r.Deadline), r.Reason, r.Code, r.Approver, r.Superseded, r.Preexisting, r.Taken,
		timeText(r.Updated), r.ID())
	if err != nil {
		return r.Action, err
	}
	return r.Action, t.insertEvent(r.Action, from, detail, now)
}

func (t *tx) insertEvent(a capture.Action, from capture.State, detail string, now time.Time) error {
	_, err := t.Exec(`INSERT INTO events (at, id, from_state, to_state, attempt, detail) VALUES (?, ?, ?, ?, ?, ?)`,
		timeText(now), a.ID(), from, a.State, a.Attempts, detail)
	return err
}

// timeText returns a time in a form that can be sorted as text.
func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000000000Z")
}

// storedTime reads what timeText has written.
type storedTime struct{ time.Time }

// Scan implements sql.Scanner.
func (s *storedTime) Scan(v any) (err error) {
	text, _ := v.(string)
	if s.Time = (time.Time{}); text != "" {
		s.Time, err = time.Parse(time.RFC3339Nano, text)
	}
	return err
}
