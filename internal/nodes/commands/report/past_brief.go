package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
)

// WeekDays is how far tasuki status looks back.
const WeekDays = 7

// Brief is Summary for a screen, which leaves out what has not happened. It is "" if no controller has begun a record.
func (r GapRecord) Brief(days int, now time.Time) string {
	from := now.Add(-time.Duration(days) * 24 * time.Hour)
	watched := r.Evidence(from, now).Length(now)
	switch {
	case !r.Exists && r.Unread == "":
		return ""
	case watched == 0 && len(r.Since(from, gaps.Gap, gaps.LostMajority, gaps.EndedJob)) == 0:
		return "Not known, because " + cmp.Or(r.Unread, "no controller has watched yet") + "."
	}
	sentences := []string{r.describeGaps(r.Since(from, gaps.Gap))}
	add := func(label string, events ...gaps.Event) {
		if n := len(r.Since(from, events...)); n > 0 {
			sentences = append(sentences, fmt.Sprintf("%s: %d.", label, n))
		}
	}
	add("Lost majorities", gaps.LostMajority)
	add("Ended pods of Jobs", gaps.EndedJob)
	add("Prevented", gaps.HandOver, gaps.Turn)
	add("Jobs that tasuki has let finish", gaps.FinishedJob)
	if r.Unread != "" {
		sentences = append(sentences, "But "+r.Unread+".")
	}
	return strings.Join(sentences, " ") + describeWatched(watched, now.Sub(from))
}

func (r GapRecord) describeGaps(all []gaps.Record) string {
	inside := 0
	for _, gap := range all {
		if gap.InWindow {
			inside++
		}
	}
	switch {
	case len(all) == 0:
		return "No gap."
	case !r.HasWindow:
		return human.Count(len(all), "gap") + "."
	}
	return fmt.Sprintf("%s outside the window, %d inside.", human.Count(len(all)-inside, "gap"), inside)
}

// Outages returns the gaps and lost majorities that last, the oldest first. Without a controller that would have seen their end, it returns none.
func (r GapRecord) Outages(now time.Time) []gaps.Record {
	const lately = 5 * time.Minute
	if r.Evidence(now.Add(-lately), now).Length(now) == 0 {
		return nil
	}
	hasEnded := func(one gaps.Record) bool { return !one.Lasts() }
	return slices.DeleteFunc(r.Since(time.Time{}, gaps.Gap, gaps.LostMajority), hasEnded)
}
