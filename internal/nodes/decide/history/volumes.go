package history

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// A GapBook is in two ConfigMaps. After a rollback, ef18794 fills the first one without regard to keys that it does not know (N-465).
const (
	GapsConfigMap   = "tasuki-gaps"
	DrainsConfigMap = "tasuki-drains"
)

// Volume is the part of a GapBook that one ConfigMap has.
type Volume struct {
	ConfigMap string
	WatchKey  string // in the WatchConfigMap; a release notes its time only for the lists that it writes

	shelves []shelf
}

// The volumes.
var (
	GapsVolume   = Volume{GapsConfigMap, WatchKey, []shelf{{gaps.Gap, "gaps", 700 << 10}, {gaps.HandOver, "avoided", 250 << 10}}}
	DrainsVolume = Volume{DrainsConfigMap, "watched-2.json", []shelf{
		{gaps.LostMajority, "majorities", 150 << 10}, {gaps.EndedJob, "jobs", 400 << 10}, {gaps.Turn, "turns", 150 << 10}, {gaps.FinishedJob, "finished-jobs", 150 << 10},
	}}

	Volumes = []Volume{GapsVolume, DrainsVolume}
)

// Has reports whether the records of an event belong into the volume.
func (v Volume) Has(e gaps.Event) bool {
	return slices.ContainsFunc(v.shelves, func(s shelf) bool { return s.event == e })
}

const (
	// volumeBytes leaves room for the damaged lines in a ConfigMap of 1 MiB.
	volumeBytes  = 950 << 10
	damagedBytes = 16 << 10 // of each shelf
	longestLine  = 2 << 10
)

// shelf stores one list. It may use the room that the others leave, but none pushes the records of another out of its share.
type shelf struct {
	event gaps.Event
	name  string
	share int // bytes
}

func (s shelf) key() string        { return s.name + "-1.jsonl" }
func (s shelf) sinceKey() string   { return s.name + "-since" }
func (s shelf) damagedKey() string { return s.name + "-damaged-1.jsonl" }

// storedRecord has the field by which ef18794 tells a hand-over from a gap.
type storedRecord struct {
	gaps.Record
	IsAvoided bool `json:"avoided,omitempty"`
}

// DamagedLine is a line that cannot be read, with the time in which its record has probably begun (N-463).
type DamagedLine struct {
	Period
	Text string `json:"line"`
}

// ParseGapBook returns what Format has written into one ConfigMap, or into all.
func ParseGapBook(data map[string]string, now time.Time) (b GapBook) {
	for _, v := range Volumes {
		for _, s := range v.shelves {
			*b.List(s.event) = s.parse(data, now.UTC().Truncate(time.Second))
		}
	}
	return b
}

func (s shelf) parse(data map[string]string, now time.Time) (list RecordList) {
	list.Since, _ = time.Parse(time.RFC3339, data[s.sinceKey()]) // without it, the list proves nothing
	for line := range strings.Lines(data[s.damagedKey()]) {
		var d DamagedLine
		if json.Unmarshal([]byte(line), &d) != nil || d.Until.IsZero() {
			d = damaged(line, list.Since, now)
		}
		list.Damaged = append(list.Damaged, d)
	}
	// The record of a damaged line has begun between those of its neighbours.
	var unread []string
	previous := list.Since
	placeBefore := func(next time.Time) {
		for _, line := range unread {
			list.Damaged = append(list.Damaged, damaged(line, previous, next))
		}
		unread, previous = nil, next
	}
	for line := range strings.Lines(data[s.key()]) {
		r := gaps.Record{Event: s.event}
		switch {
		case strings.TrimSpace(line) == "":
		case json.Unmarshal([]byte(line), &r) != nil, r.ID == "", r.Time.IsZero(), r.Ready < 0:
			unread = append(unread, line)
		default:
			placeBefore(r.Time)
			list.Records = append(list.Records, r)
		}
	}
	placeBefore(now)
	return list
}

func damaged(line string, a, b time.Time) DamagedLine {
	if b.Before(a) {
		a, b = b, a
	}
	text := strings.TrimSuffix(line[:min(len(line), longestLine)], "\n")
	return DamagedLine{Period{a, b.Add(time.Second)}, strings.ToValidUTF8(text, "")}
}

// Format writes the newest records of a volume that fit into the data of its ConfigMap. It leaves the keys of later releases alone.
func (b *GapBook) Format(v Volume, data map[string]string) {
	for _, s := range v.shelves {
		delete(data, s.key())
		delete(data, s.damagedKey())
		delete(data, s.sinceKey())
	}
	room := volumeBytes
	for _, text := range data {
		room -= len(text)
	}
	lines, reserved := make([][]datedLine, len(v.shelves)), make([]int, len(v.shelves))
	for i, s := range v.shelves {
		for _, r := range b.List(s.event).Records {
			lines[i] = append(lines[i], newDatedLine(storedRecord{r, r.Event == gaps.HandOver}, r.Time.Add(time.Second)))
		}
		reserved[i] = min(s.share, sizeOf(lines[i]))
		room -= reserved[i]
	}
	for i, s := range v.shelves {
		s.format(*b.List(s.event), lines[i], reserved[i]+room, data)
		room += reserved[i] - len(data[s.key()])
	}
}

func (s shelf) format(list RecordList, records []datedLine, room int, data map[string]string) {
	var damaged []datedLine
	for _, d := range list.Damaged {
		damaged = append(damaged, newDatedLine(d, d.Until))
	}
	since := list.Since
	data[s.key()], since = newest(records, room, since)
	if len(damaged) > 0 {
		data[s.damagedKey()], since = newest(damaged, damagedBytes, since)
	}
	data[s.sinceKey()] = since.UTC().Format(time.RFC3339)
}

// datedLine is a line of a ConfigMap. Without it, the list is complete only from its end on.
type datedLine struct {
	text string
	end  time.Time
}

func newDatedLine(value any, end time.Time) datedLine {
	text, _ := json.Marshal(value) // of texts and times of the clock
	return datedLine{string(text) + "\n", end}
}

func sizeOf(lines []datedLine) (size int) {
	for _, line := range lines {
		size += len(line.text)
	}
	return size
}

// newest returns the last lines that fit, and since when these are all.
func newest(lines []datedLine, room int, since time.Time) (string, time.Time) {
	var text strings.Builder
	excess := sizeOf(lines) - room
	for _, line := range lines {
		if excess > 0 {
			excess -= len(line.text)
			since = times.LaterOf(since, line.end)
			continue
		}
		text.WriteString(line.text)
	}
	return text.String(), since
}
