package loop

import (
	"cmp"
	"sync"
	"time"
)

// lastingFailure is how long all passes over a NodePool must have failed before people hear of it. A lost answer needs nobody.
const lastingFailure = 20 * time.Second

// Subject is what a pass is about.
type Subject struct{ kind, name string }

// Pool is the subject of the rotations of a NodePool.
func Pool(name string) Subject { return Subject{"NodePool", name} }

// Policy is the subject of the status of a RotationPolicy.
func Policy(name string) Subject { return Subject{"RotationPolicy", name} }

// Failures is the one record of what the controller cannot do. The commands read the cluster with the rights of their user, and would find
// nothing in the way. The zero value is empty.
type Failures struct {
	mu        sync.Mutex
	bySubject map[Subject]failure
}

type failure struct {
	write string // why the last plan has failed

	pass        string    // why the last pass has failed
	first, last time.Time // of the passes that have failed in a row
}

func (f failure) lasting() string {
	if f.last.Sub(f.first) < lastingFailure {
		return ""
	}
	return f.pass
}

// NotePass notes how a pass has ended.
func (f *Failures) NotePass(of Subject, err error, now time.Time) {
	f.update(of, func(old failure) failure {
		if err == nil {
			return failure{write: old.write}
		}
		return failure{write: old.write, pass: err.Error(), first: cmp.Or(old.first, now), last: now}
	})
}

// NoteWrite notes why a plan has failed. An empty text says that no write fails any more.
func (f *Failures) NoteWrite(of Subject, why string) {
	f.update(of, func(known failure) failure {
		known.write = why
		return known
	})
}

// Clear forgets everything, after a repair that may have ended all failures.
func (f *Failures) Clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.bySubject)
}

// LastWrite returns what NoteWrite has noted.
func (f *Failures) LastWrite(of Subject) string { return f.get(of).write }

// Lasting returns the last error if all passes have failed for lastingFailure, or "".
func (f *Failures) Lasting(of Subject) string { return f.get(of).lasting() }

// Why returns what people are told about a subject, or "".
func (f *Failures) Why(of Subject) string { return cmp.Or(f.Lasting(of), f.LastWrite(of)) }

// AnyLasting returns a lasting error of any Pool, or of any Policy, or "". It is the same one as long as they stay.
func (f *Failures) AnyLasting(kind func(name string) Subject) (why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for of, failed := range f.bySubject {
		if of == kind(of.name) {
			why = max(why, failed.lasting())
		}
	}
	return why
}

func (f *Failures) get(of Subject) failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bySubject[of]
}

func (f *Failures) update(of Subject, change func(failure) failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	after := change(f.bySubject[of])
	if after == (failure{}) {
		delete(f.bySubject, of)
		return
	}
	if f.bySubject == nil {
		f.bySubject = map[Subject]failure{}
	}
	f.bySubject[of] = after
}
