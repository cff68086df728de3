package human

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Duration returns the two largest units of a duration, such as "21d 22h".
func Duration(d time.Duration) string { return inUnits(d, 2) }

var units = []struct {
	name   string
	length time.Duration
}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}}

func inUnits(d time.Duration, most int) string {
	var parts []string
	left := d.Abs()
	for _, u := range units {
		if left >= u.length && len(parts) < most {
			parts = append(parts, fmt.Sprintf("%d%s", left/u.length, u.name))
		}
		left %= u.length
	}
	switch {
	case len(parts) == 0:
		return "0s"
	case d < 0:
		return "-" + strings.Join(parts, " ")
	}
	return strings.Join(parts, " ")
}

// Setting returns a duration that a policy or a NodePool accepts, such as "480h". They have no unit for days.
func Setting(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// Durations rewrites the Go durations of a text as Duration does.
func Durations(text string) string { return rewriteDurations(text, Duration) }

// Formula rewrites the Go durations of a text with all their units, so that a sum still adds up.
func Formula(text string) string {
	return rewriteDurations(text, func(d time.Duration) string { return inUnits(d, len(units)) })
}

// Advice rewrites the Go durations of a text as Setting does, so that people can copy them.
func Advice(text string) string { return rewriteDurations(text, Setting) }

var (
	word       = regexp.MustCompile(`[^\s(),;:]+`)
	goDuration = regexp.MustCompile(`^-?(\d+h)?\d+m[\d.]+s$`)
)

// rewriteDurations changes only whole words: a node can have the name api-5m22s.
func rewriteDurations(text string, format func(time.Duration) string) string {
	return word.ReplaceAllStringFunc(text, func(w string) string {
		value := strings.TrimSuffix(w, ".") // it may end a sentence
		if d, err := time.ParseDuration(value); err == nil && goDuration.MatchString(value) {
			return format(d) + w[len(value):]
		}
		return w
	})
}
