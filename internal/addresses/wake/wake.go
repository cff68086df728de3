// Package wake lets one goroutine tell another that there is something new to look at, and lets it wait.
package wake

import (
	"context"
	"time"
)

// Signal has a value while there is news. One value stands for several events.
type Signal chan struct{}

// New returns a signal without news.
func New() Signal { return make(Signal, 1) }

// Send wakes the reader. It never blocks.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Sleep waits, and returns an error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
