package main

import (
	"cmp"
	"regexp"
	"strconv"
	"time"
)

var weeksAndDays = regexp.MustCompile(`^(?:(\d{1,3})w)?(?:(\d{1,4})d)?(.*)$`)

// parseDuration reads a Go duration that may begin with weeks and days, such as 2w or 1d12h.
func parseDuration(text string) (time.Duration, bool) {
	m := weeksAndDays.FindStringSubmatch(text)
	if m == nil || text == "" {
		return 0, false
	}
	weeks, _ := strconv.Atoi(m[1]) // 0 if it is empty
	days, _ := strconv.Atoi(m[2])
	rest, err := time.ParseDuration(cmp.Or(m[3], "0"))
	return time.Duration(7*weeks+days)*24*time.Hour + rest, err == nil
}

// moment is a time as people write it in a flag: a time, a date, or a distance from now.
type moment struct {
	at       time.Time
	isDate   bool
	distance time.Duration
}

func parseMoment(text string) (moment, bool) {
	if d, ok := parseDuration(text); ok {
		return moment{distance: d}, true
	}
	if at, err := time.Parse(time.DateOnly, text); err == nil {
		return moment{at: at, isDate: true}, true
	}
	at, err := time.Parse(time.RFC3339, text)
	return moment{at: at}, err == nil
}

// ahead returns the moment as the end of something. A date is included.
func (m moment) ahead(now time.Time, zone *time.Location) time.Time {
	if m.isDate {
		return time.Date(m.at.Year(), m.at.Month(), m.at.Day()+1, 0, 0, 0, 0, zone)
	}
	return cmp.Or(m.at, now.Add(m.distance))
}

// ago returns the moment as the start of something.
func (m moment) ago(now time.Time, zone *time.Location) time.Time {
	if m.isDate {
		return time.Date(m.at.Year(), m.at.Month(), m.at.Day(), 0, 0, 0, 0, zone)
	}
	return cmp.Or(m.at, now.Add(-m.distance))
}

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)`)

// withOffset rewrites the times of a text for a zone. They stay RFC 3339, which flags and scripts read.
func withOffset(zone *time.Location, text string) string {
	return timestamp.ReplaceAllStringFunc(text, func(word string) string {
		if t, err := time.Parse(time.RFC3339, word); err == nil {
			return t.In(zone).Format(time.RFC3339)
		}
		return word
	})
}
