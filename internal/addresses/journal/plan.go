package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// ApplyPlan writes the journal's part of a plan in one transaction. Entries that do not fit the current state
// of their action are ignored.
//
// Some entries depend on a claim change of the same plan, which may have failed. So the gate is asked again.
func (j *Journal) ApplyPlan(ctx context.Context, plan *capture.Plan, now time.Time) (r Receipt, err error) {
	if len(plan.Skips)+len(plan.RemovedMarkers)+len(plan.Releases)+len(plan.NewActions)+len(plan.Approvals)+len(plan.Retries) == 0 {
		return r, nil
	}
	for _, a := range slices.Concat(plan.Releases, plan.NewActions) {
		if a.State != capture.Pending || a.Attempts != 0 {
			return r, fmt.Errorf("%s is planned as %s with %d attempts: an action begins as pending", a.ID(), a.State, a.Attempts)
		}
	}
	err = j.write(ctx, func(t *tx) error {
		return (&planWriter{tx: t, receipt: &r, now: now, plan: plan}).write()
	})
	if err != nil {
		return Receipt{}, err
	}
	return r, nil
}

type planWriter struct {
	*tx
	receipt *Receipt
	now     time.Time
	plan    *capture.Plan
}

func (w *planWriter) write() error {
	for _, s := range w.plan.Skips {
		if err := w.skipAction(s); err != nil {
			return err
		}
	}
	for _, m := range w.plan.RemovedMarkers {
		if err := w.removeMarker(m); err != nil {
			return err
		}
	}
	for _, a := range w.plan.Releases {
		if err := w.addAction(a, true); err != nil {
			return err
		}
	}
	for _, a := range w.plan.NewActions {
		if err := w.addAction(a, false); err != nil {
			return err
		}
	}
	for _, a := range w.plan.Approvals {
		r, found, err := w.findRow(a.ID())
		if found && r.State == capture.Pending {
			r.Approver = capture.ByPolicy
			err = w.setState(&r, capture.Approved, "approved by the "+capture.ByPolicy)
		}
		if err != nil {
			return err
		}
	}
	for _, a := range w.plan.Retries {
		r, found, err := w.findRow(a.ID())
		if found && r.State == capture.Running && r.Attempts == a.Attempts {
			err = w.setState(&r, capture.Approved, "the attempt has not ended in time")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *planWriter) setState(r *Row, to capture.State, detail string) error {
	a, err := w.tx.setState(r, to, detail, w.now)
	w.receipt.Actions = append(w.receipt.Actions, a)
	return err
}

func (w *planWriter) skipAction(s capture.Skip) error {
	r, found, err := w.findRow(s.Action.ID())
	if err != nil || !found || !r.State.IsOpen() || r.State != s.Action.State || r.Attempts != s.Action.Attempts {
		return err
	}
	if stale, err := w.isStillStale(r.Token); err != nil || !stale {
		return err
	}
	r.Reason = s.Why.String()
	return w.setState(&r, capture.Skipped, r.Reason)
}

// isStillStale reports false if something is stale only because of a claim change that failed.
func (w *planWriter) isStillStale(token capture.Token) (bool, error) {
	if !slices.ContainsFunc(w.plan.ClaimChanges, func(c capture.ClaimChange) bool { return c.Key == token.Key }) {
		return true, nil
	}
	why, err := w.whyGateRefuses(token)
	return why.Code != "", err
}

func (w *planWriter) removeMarker(m capture.Marker) error {
	if stale, err := w.isStillStale(m.Token); err != nil || !stale {
		return err
	}
	n, err := w.Exec(`DELETE FROM markers WHERE id = ?`, m.ID())
	if n > 0 {
		w.receipt.RemovedMarkers = append(w.receipt.RemovedMarkers, m)
	}
	return err
}

// addAction writes a new action, and its release marker, if the gate accepts the action.
func (w *planWriter) addAction(a capture.Action, withMarker bool) error {
	why, err := w.whyGateRefuses(a.Token)
	if err != nil {
		return err
	}
	if why.Code != "" {
		w.receipt.Refused = append(w.receipt.Refused, capture.Skip{Action: a, Why: why})
		return nil
	}
	if withMarker {
		n, err := w.Exec(`
			INSERT INTO markers (id, verb, pool, address, domain, epoch, holder, provider, provider_ref, nic, repair)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING`,
			a.Marker().ID(), a.Verb, a.Key.Pool, capture.FormatAddress(a.Key.Address), a.Key.Domain, a.Epoch, a.Holder, a.Provider, a.ProviderRef, a.NIC, a.Repair)
		if err != nil {
			return err
		}
		if n > 0 {
			w.receipt.AddedMarkers = append(w.receipt.AddedMarkers, a.Marker())
		}
	}
	if _, found, err := w.findRow(a.ID()); found || err != nil {
		return err
	}
	a, err = w.insertAction(a, "", w.now)
	w.receipt.Actions = append(w.receipt.Actions, a)
	return err
}
