package kit

import (
	"testing"
	"time"
)

// Patience is several times what one step of a rotation takes on two busy cores.
const Patience = 5 * time.Minute

// Wait reports whether a condition came true within the limit. It asks often at first, and then once a second.
func Wait(limit time.Duration, holds func() bool) bool { return Poll(limit, time.Second, holds) }

// Poll is Wait for a condition that may hold only briefly.
func Poll(limit, longestPause time.Duration, holds func() bool) bool {
	end := time.Now().Add(limit)
	for pause := 100 * time.Millisecond; !holds(); pause = min(2*pause, longestPause) {
		if time.Now().After(end) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// Must ends the test if there is an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
