package window

import (
	"fmt"
	"slices"
	"time"
)

const dayMinutes = 24 * 60

// weekdays are the accepted names, in the order of [time.Weekday].
var weekdays = [7]string{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"}

// Rule is one maintenanceWindows entry: a wall-clock start and end on
// some weekdays of one time zone. Build it with [ParseRule]; the zero Rule
// never opens.
type Rule struct {
	zone *time.Location
	days uint8 // bit i is set if an occurrence starts on time.Weekday(i)

	weeks uint8 // bit i is set if it starts in weeks[i] of a month; 0 means every week

	// Minutes after the midnight that begins the civil date. 0 <= start <
	// dayMinutes and start < end; an end beyond dayMinutes is on the next date.
	start, end int64
}

// ParseRule reads one entry.
//
//   - timezone is an IANA name such as "Asia/Tokyo" or "UTC".
//   - days are "Mon" to "Sun", at least one, each at most once.
//   - start and end are "HH:MM", from "00:00" to "23:59"; end may be "24:00".
//
// An end before the start runs past midnight, and such an occurrence belongs
// to the weekday on which it starts. An end equal to the start is refused.
//
// An error quotes the value that it refuses and says what to write instead.
func ParseRule(timezone string, days []string, start, end string) (Rule, error) {
	zone, err := parseZone(timezone)
	if err != nil {
		return Rule{}, err
	}
	set, err := parseDays(days)
	if err != nil {
		return Rule{}, err
	}
	from, ok := parseClock(start)
	if !ok || from == dayMinutes {
		return Rule{}, fmt.Errorf(`start %q is not a time of day: write HH:MM from "00:00" to "23:59"`, start)
	}
	to, ok := parseClock(end)
	if !ok {
		return Rule{}, fmt.Errorf(`end %q is not a time of day: write HH:MM from "00:00" to "24:00"`, end)
	}
	if to == from {
		return Rule{}, fmt.Errorf(`start %q equals end %q: write "00:00" and "24:00" for the whole day, or move one of them`, start, end)
	}
	if to < from {
		to += dayMinutes
	}
	return Rule{zone: zone, days: set, start: from, end: to}, nil
}

// alwaysOpen reports whether the rule is open all day on every day.
func (r Rule) alwaysOpen() bool {
	return r.days == 1<<len(weekdays)-1 && r.weeks == 0 && r.end-r.start == dayMinutes
}

func (r Rule) startsOn(day time.Weekday) bool {
	return r.days&(1<<day) != 0
}

func parseZone(name string) (*time.Location, error) {
	// LoadLocation would return UTC for "" and the zone of the machine for "Local".
	if name == "" || name == "Local" {
		return nil, fmt.Errorf(`timezone %q does not name a zone: write an IANA name such as "Asia/Tokyo" or "UTC"`, name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf(`timezone %q is unknown: write an IANA name such as "Asia/Tokyo" or "UTC": %w`, name, err)
	}
	return zone, nil
}

func parseDays(days []string) (uint8, error) {
	if len(days) == 0 {
		return 0, fmt.Errorf(`days %q is empty: write at least one of Mon, Tue, Wed, Thu, Fri, Sat, Sun`, days)
	}
	var set uint8
	for _, name := range days {
		day := slices.Index(weekdays[:], name)
		if day < 0 {
			return 0, fmt.Errorf(`day %q is not a weekday: write Mon, Tue, Wed, Thu, Fri, Sat or Sun`, name)
		}
		if set&(1<<day) != 0 {
			return 0, fmt.Errorf(`day %q is listed twice: write each weekday once`, name)
		}
		set |= 1 << day
	}
	return set, nil
}

// parseClock returns the minutes after midnight of "HH:MM", "00:00" to "24:00".
func parseClock(s string) (int64, bool) {
	if s == "24:00" {
		return dayMinutes, true
	}
	t, err := time.Parse("15:04", s) // also accepts an hour with one digit
	return int64(t.Hour()*60 + t.Minute()), err == nil && len(s) == len("HH:MM")
}
