package real

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// requestsPerSecond is the rate of each client. A new connection costs PostgreSQL about 25 ms, so more would overload two cores.
const requestsPerSecond = 4

// attempt is one request.
type attempt struct {
	key  string
	sent time.Time
	err  error
}

// steadyClient does not wait for an answer before its next request. A client that waits would count too few failures.
type steadyClient struct {
	target server
	// stop returns when each attempt has its result.
	stop func()

	mu       sync.Mutex
	attempts []attempt
}

func (r *run) startClient(target server) *steadyClient {
	c := &steadyClient{target: target}
	sending, stopSending := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() {
		ticks := time.Tick(time.Second / requestsPerSecond)
		for n := 0; sending.Err() == nil; n++ {
			a := attempt{key: fmt.Sprint(r.played, "-", n), sent: <-ticks}
			running.Go(func() { c.send(r.Context(), a) })
		}
	})
	c.stop = func() {
		stopSending()
		running.Wait()
	}
	return c
}

func (c *steadyClient) send(ctx context.Context, a attempt) {
	a.err = c.target.ask(ctx, a.key)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempts = append(c.attempts, a)
}

// traffic is what one client has seen.
type traffic struct {
	Requests, Failed int
	// SilentSeconds counts the seconds in which the server has answered no request.
	SilentSeconds int
	// LostWrites were acknowledged, and are missing at the end.
	LostWrites int
}

// evaluate looks for each acknowledged write of a client that has stopped.
func (r *run) evaluate(c *steadyClient) traffic {
	slices.SortFunc(c.attempts, func(a, b attempt) int { return a.sent.Compare(b.sent) })
	r.logFailures(c)
	seen := countFailures(c.attempts)
	if s, keepsData := c.target.protocol.(store); keepsData {
		var keys []string
		r.await(string(c.target.name)+" shows its keys", func() (err error) {
			ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
			defer cancel()
			keys, err = s.readKeys(ctx)
			return err
		})
		seen.LostWrites = countLostWrites(c.attempts, keys)
	}
	return seen
}

// countFailures needs the attempts in the order in which they were sent.
func countFailures(attempts []attempt) (seen traffic) {
	seconds, answered := sets.New[int](), sets.New[int]()
	for _, a := range attempts {
		second := int(a.sent.Sub(attempts[0].sent).Seconds())
		seconds.Insert(second)
		if a.err == nil {
			answered.Insert(second)
		} else {
			seen.Failed++
		}
	}
	seen.Requests = len(attempts)
	seen.SilentSeconds = len(seconds) - len(answered)
	return seen
}

func countLostWrites(attempts []attempt, keys []string) (lost int) {
	kept := sets.New(keys...)
	for _, a := range attempts {
		if a.err == nil && !kept.Has(a.key) {
			lost++
		}
	}
	return lost
}

// logFailures writes a line for each series of failures, so that a person can find its cause.
func (r *run) logFailures(c *steadyClient) {
	const pause = 3 * time.Second
	var series [][]attempt
	var last time.Time
	for _, a := range c.attempts {
		if a.err == nil {
			continue
		}
		if a.sent.Sub(last) > pause {
			series = append(series, nil)
		}
		series[len(series)-1] = append(series[len(series)-1], a)
		last = a.sent
	}
	for _, failed := range series {
		first, end := failed[0], failed[len(failed)-1].sent
		r.cluster.Logf("%s: %d requests failed from %s to %s: %.200q", c.target.name, len(failed), first.sent.Format(time.TimeOnly), end.Format(time.TimeOnly), first.err)
	}
}

func TestCounting(t *testing.T) {
	at := func(milliseconds int) time.Time { return time.UnixMilli(int64(milliseconds)) }
	attempts := []attempt{
		{"kept", at(0), nil},
		{"refused", at(500), context.DeadlineExceeded},
		{"written without an answer", at(1000), context.DeadlineExceeded},
		{"refused again", at(1500), context.DeadlineExceeded},
		{"lost", at(2000), nil},
	}
	if got, want := countFailures(attempts), (traffic{Requests: 5, Failed: 3, SilentSeconds: 1}); got != want {
		t.Errorf("counted %+v, want %+v", got, want)
	}
	if lost := countLostWrites(attempts, []string{"kept", "written without an answer"}); lost != 1 {
		t.Errorf("counted %d lost writes, want 1", lost)
	}
}
