package history

import (
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// RecordLife is for how long a GapBook keeps a record (N-465).
const RecordLife = 90 * 24 * time.Hour

// GapBook is the stored record of what drains have done to workloads (N-313). Every replica writes to it.
type GapBook struct {
	Gaps, Majorities, Jobs         RecordList
	HandOvers, Turns, FinishedJobs RecordList
}

// RecordList has the records of one gaps.Event, in the order in which they were written.
type RecordList struct {
	Records []gaps.Record
	Since   time.Time // earlier records are dropped, or were never written; zero until the list has begun
	Damaged []DamagedLine
}

// List returns the records of an event.
func (b *GapBook) List(of gaps.Event) *RecordList {
	return b.Lists()[of]
}

// Lists returns all of them, in the order of their events.
func (b *GapBook) Lists() []*RecordList {
	return []*RecordList{&b.Gaps, &b.Majorities, &b.Jobs, &b.HandOvers, &b.Turns, &b.FinishedJobs}
}

// Records returns those of all lists.
func (b *GapBook) Records() (all []gaps.Record) {
	for _, list := range b.Lists() {
		all = append(all, list.Records...)
	}
	return all
}

// Begin notes from when the new lists of a volume have every record.
func (b *GapBook) Begin(v Volume, since time.Time) {
	for _, s := range v.shelves {
		if list := b.List(s.event); list.Since.IsZero() {
			list.Since = since.UTC().Truncate(time.Second)
		}
	}
}

// Add takes a new record, or the end of a known one. Several replicas tell the same, so only the first beginning and the first end count.
func (b *GapBook) Add(r gaps.Record) {
	list := b.List(r.Event)
	i := slices.IndexFunc(list.Records, func(known gaps.Record) bool { return known.ID == r.ID })
	switch {
	case i < 0:
		list.Records = append(list.Records, r)
	case list.Records[i].Lasts() && !r.Lasts():
		list.Records[i].Seconds, list.Records[i].IsCut = r.Seconds, r.IsCut
	}
}

// Expire drops what is older than RecordLife, unless it still lasts.
func (b *GapBook) Expire(now time.Time) {
	oldest := now.Add(-RecordLife).UTC().Truncate(time.Second)
	for _, list := range b.Lists() {
		before := len(list.Records) + len(list.Damaged)
		list.Records = slices.DeleteFunc(list.Records, func(r gaps.Record) bool { return r.Time.Before(oldest) && !r.Lasts() })
		list.Damaged = slices.DeleteFunc(list.Damaged, func(d DamagedLine) bool { return d.Until.Before(oldest) })
		if len(list.Records)+len(list.Damaged) < before {
			list.Since = times.LaterOf(list.Since, oldest)
		}
	}
}

// CountDamaged returns how many lines of a volume cannot be read.
func (b *GapBook) CountDamaged(v Volume) (n int) {
	for _, s := range v.shelves {
		n += len(b.List(s.event).Damaged)
	}
	return n
}

// Uncounted is what no replica has added to its counters yet.
type Uncounted struct {
	Begun, Ended []gaps.Record
}

// Count marks the records up to a time as counted, and returns those that were not. isLeft reports whether later ones wait.
func (b *GapBook) Count(upTo time.Time) (taken Uncounted, isLeft bool) {
	for _, list := range b.Lists() {
		for i := range list.Records {
			r := &list.Records[i]
			needsEnd := r.Seconds > 0 && !r.IsEndCounted
			if r.IsCounted && !needsEnd {
				continue
			}
			if r.Time.After(upTo) {
				isLeft = true
				continue
			}
			if !r.IsCounted {
				taken.Begun = append(taken.Begun, *r)
			}
			if needsEnd {
				taken.Ended = append(taken.Ended, *r)
			}
			r.IsCounted, r.IsEndCounted = true, r.Seconds > 0
		}
	}
	return taken, isLeft
}

// Evidence says for which part of the time between from and now the lists of some events are complete.
func (b *GapBook) Evidence(watched Watched, from, now time.Time, of ...gaps.Event) Evidence {
	watched = watched.Until(now)
	for _, event := range of {
		list := b.List(event)
		if list.Since.IsZero() {
			return Evidence{}
		}
		from = times.LaterOf(from, list.Since)
		for _, line := range list.Damaged {
			watched = watched.Without(line.Period)
		}
	}
	return watched.EvidenceSince(from, now)
}
