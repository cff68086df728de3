package agent

import (
	"context"
	"fmt"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// observe reads the claims store. It writes nothing.
func (a *Agent) observe(ctx context.Context) (claims.State, error) {
	began := a.now()
	state, err := a.store.ReadState(ctx)
	if err != nil {
		return state, fmt.Errorf("read the claims store: %w", err)
	}
	a.storeRead, a.storeTook = began, a.now().Sub(began)
	return state, nil
}

func (a *Agent) loadJournal(ctx context.Context) error {
	contents, err := a.journal.Load(ctx)
	if err != nil {
		return err
	}
	now := a.now()
	a.view, a.claimed, a.journalUnsure = capture.NewView(), map[capture.Key]bool{}, false
	a.storeState.Revision = "" // the new view has to learn the claims again
	for key, claim := range contents.Known {
		a.view.NoteClaim(key, claim)
	}
	for _, action := range contents.Actions {
		a.view.RestoreAction(action, now)
	}
	for _, release := range contents.Markers {
		a.view.AddMarker(release)
	}
	a.memberNICs = contents.NICs
	a.lan.NoteJournalLoaded(contents.Actions, now)
	return nil
}

// distrustJournal makes the next pass read the journal again: a write that failed may have been done all the same.
func (a *Agent) distrustJournal(err error) error {
	a.journalUnsure, a.journalFailure = true, err
	return err
}
