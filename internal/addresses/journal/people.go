package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/sqlitefile"
)

// Filter selects actions. The zero value selects all.
type Filter struct {
	States  []capture.State
	Pool    string
	Address netip.Addr
	Limit   int // 0 means no limit
}

const noLimit = -1 // as the LIMIT of a query

// ListActions returns the actions that a filter selects. The last written is the first.
func (j *Journal) ListActions(ctx context.Context, f Filter) (rows []Row, err error) {
	where, args := `WHERE true`, []any(nil)
	if len(f.States) > 0 {
		where += ` AND state IN (?` + strings.Repeat(`, ?`, len(f.States)-1) + `)`
		for _, s := range f.States {
			args = append(args, s)
		}
	}
	if f.Pool != "" {
		where, args = where+` AND pool = ?`, append(args, f.Pool)
	}
	if f.Address.IsValid() {
		where, args = where+` AND address = ?`, append(args, capture.FormatAddress(f.Address))
	}
	err = j.read(ctx, func(t *tx) error {
		rows, err = t.readRows(where+` ORDER BY written DESC LIMIT ?`, append(args, cmp.Or(f.Limit, noLimit))...)
		return err
	})
	return rows, err
}

// GetAction returns one action, or ErrNoAction.
func (j *Journal) GetAction(ctx context.Context, id string) (r Row, err error) {
	err = j.read(ctx, func(t *tx) error {
		r, err = t.readRow(id)
		return err
	})
	return r, err
}

// ListEvents returns the last events of an action, or of all actions if id is empty. The oldest is the first.
func (j *Journal) ListEvents(ctx context.Context, id string, last int) (events []Event, err error) {
	err = j.read(ctx, func(t *tx) error {
		return t.Rows(`SELECT at, id, from_state, to_state, attempt, detail FROM events WHERE ?1 = '' OR id = ?1 ORDER BY n DESC LIMIT ?2`,
			[]any{id, cmp.Or(last, noLimit)}, func(scan sqlitefile.Scan) error {
				var e Event
				var at storedTime
				err := scan(&at, &e.ID, &e.From, &e.To, &e.Attempt, &e.Detail)
				e.At = at.Time
				events = append(events, e)
				return err
			})
	})
	slices.Reverse(events)
	return events, err
}

// ApproveActions approves actions that are pending or were approved only by the policy, and returns them.
// Others stay as they are. If one does not exist, nothing is done.
func (j *Journal) ApproveActions(ctx context.Context, ids []string, who string, now time.Time) ([]capture.Action, error) {
	if who == "" {
		return nil, errors.New("an approval needs the name of who approves")
	}
	return j.changeActions(ctx, ids, "approved by "+who, now, func(r *Row) (capture.State, bool) {
		byPolicy := r.Approver == capture.ByPolicy && (r.State == capture.Approved || r.State == capture.Failed)
		if r.State != capture.Pending && !byPolicy {
			return "", false
		}
		r.Approver = who
		if r.State == capture.Pending {
			return capture.Approved, true
		}
		return r.State, true
	})
}

// EndBackoff lets actions start without waiting for the time after their last attempt, and returns them.
// Others stay as they are. If one does not exist, nothing is done.
func (j *Journal) EndBackoff(ctx context.Context, ids []string, now time.Time) ([]capture.Action, error) {
	return j.changeActions(ctx, ids, "its backoff was ended", now, func(r *Row) (capture.State, bool) {
		waits := !r.NotBefore.IsZero()
		r.NotBefore = time.Time{}
		return r.State, waits
	})
}

func (j *Journal) changeActions(ctx context.Context, ids []string, detail string, now time.Time, change func(*Row) (to capture.State, changed bool)) (actions []capture.Action, err error) {
	err = j.write(ctx, func(t *tx) error {
		for _, id := range ids {
			r, err := t.readRow(id)
			if err != nil {
				return err
			}
			to, changed := change(&r)
			if !changed {
				continue
			}
			a, err := t.setState(&r, to, detail, now)
			if err != nil {
				return err
			}
			actions = append(actions, a)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return actions, nil
}

// PlanUndo plans the opposite of a successful action at the current epoch. If the gate refuses it, nothing
// is written, and stale says why.
func (j *Journal) PlanUndo(ctx context.Context, id, who string, now time.Time) (undo capture.Action, stale capture.Reason, err error) {
	if who == "" {
		return undo, stale, errors.New("an undo needs the name of who asks for it")
	}
	err = j.write(ctx, func(t *tx) error {
		r, err := t.readRow(id)
		switch {
		case err != nil:
			return err
		case r.State != capture.Succeeded:
			return fmt.Errorf("%s is %s: only what has succeeded is undone", id, r.State)
		case r.Undoes != "":
			return fmt.Errorf("%s undoes %s: it has no undo", id, r.Undoes)
		}
		current, err := t.knownClaim(r.Key)
		if err != nil {
			return err
		}
		undo = r.Action.Undo(current)
		if stale = capture.Gate(current, undo.Token); stale.Code != "" {
			return nil
		}
		planned, found, err := t.findRow(undo.ID())
		if err != nil {
			return err
		}
		if found {
			return fmt.Errorf("%s is planned already, undoes %s and is %s", undo.ID(), planned.Undoes, planned.State)
		}
		undo, err = t.insertAction(undo, "undoes "+id+", for "+who, now)
		return err
	})
	if err != nil {
		return capture.Action{}, capture.Reason{}, err
	}
	return undo, stale, nil
}
