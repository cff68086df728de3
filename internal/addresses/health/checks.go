// Package health finds out whether the services of this host work.
package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Checks runs the health checks of this host's pools.
type Checks struct {
	log         *slog.Logger
	changed     wake.Signal // a pool has become healthy or unhealthy, or a check has ended differently from the one before
	listChanged wake.Signal

	mu     sync.Mutex
	checks map[string]*check // by pool
}

// check is the check of one pool.
type check struct {
	spec    *capture.HealthCheck
	needs   []netip.Addr       // without these on this host, the check would reach the holder
	stop    context.CancelFunc // nil before it runs
	known   bool               // there is a result
	healthy bool
	streak  int   // results in a row that differ from healthy
	failure error // the last one
}

// New returns checks that do not run yet.
func New(log *slog.Logger, changed wake.Signal) *Checks {
	return &Checks{log: log, changed: changed, listChanged: wake.New(), checks: map[string]*check{}}
}

// Use takes over the checks of a new configuration. One that has not changed keeps its result.
func (h *Checks) Use(c *config.Config, node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	wanted := map[string]*check{}
	for p := range c.MembershipsOf(node) {
		if p.Health == nil {
			continue
		}
		wanted[p.Name] = &check{spec: p.Health}
		if p.Deliver == capture.DeliverToHost {
			wanted[p.Name].needs = p.CheckedAddresses()
		}
		if old := h.checks[p.Name]; old != nil && reflect.DeepEqual(old.spec, p.Health) && slices.Equal(old.needs, wanted[p.Name].needs) {
			wanted[p.Name] = old
		}
	}
	for pool, old := range h.checks {
		if wanted[pool] != old && old.stop != nil {
			old.stop()
		}
	}
	h.checks = wanted
	h.listChanged.Send()
}

// Run runs the checks until ctx ends.
func (h *Checks) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait() // no command outlives the agent
	for {
		h.mu.Lock()
		for pool, c := range h.checks {
			if c.stop == nil {
				var checking context.Context
				checking, c.stop = context.WithCancel(ctx)
				running.Go(func() { h.repeat(checking, pool, c) })
			}
		}
		h.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-h.listChanged:
		}
	}
}

func (h *Checks) repeat(ctx context.Context, pool string, c *check) {
	for {
		began := time.Now()
		limited, cancel := context.WithTimeout(ctx, c.spec.Timeout)
		err := errAddressElsewhere
		if hasAddresses(c.needs) {
			err = checkService(limited, c.spec)
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		h.record(pool, c, err)
		if wake.Sleep(ctx, h.pauseAfter(c, err)-time.Since(began)) != nil {
			return
		}
	}
}

// pauseAfter returns the time from the start of one check to the next. It is shorter while a failure has to be confirmed, except
// for a missing address: the agent needs a moment to restore one that another tool has removed.
func (h *Checks) pauseAfter(c *check, result error) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if result != nil && c.streak > 0 && !errors.Is(result, errAddressElsewhere) {
		return cmp.Or(c.spec.RetryInterval, c.spec.Interval)
	}
	return c.spec.Interval
}

// record counts a result. One success is enough at first, because the service may have run before the agent started.
func (h *Checks) record(pool string, c *check, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := c.kindOfFailure()
	healthy, needed := err == nil, c.spec.Successes
	if err != nil {
		c.failure, needed = err, c.spec.Failures
	} else if !c.known {
		needed = 1
	}
	if c.known && healthy == c.healthy {
		if c.streak > 0 || c.kindOfFailure() != before {
			h.changed.Send()
		}
		c.streak = 0
		return
	}
	if c.streak++; c.streak < needed {
		if c.known && c.streak == 1 {
			h.changed.Send()
		}
		return
	}
	c.known, c.healthy, c.streak = true, healthy, 0
	switch {
	case healthy:
		h.log.Info("the service works", "pool", pool)
	case errors.Is(err, errAddressElsewhere):
		h.log.Info("the health check waits until this host has the address that it names", "pool", pool)
	default:
		h.log.Warn("the service does not work: if this lasts, its addresses go to a member where it does", "pool", pool, "error", err)
	}
	h.changed.Send()
}

// Result returns whether the service of a pool works, and the last problem. It is not known before the first results. A check
// that waits for its address fails without a problem.
func (h *Checks) Result(pool string) (healthy, known bool, problem string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.checks[pool]
	if c == nil {
		return true, true, ""
	}
	if c.failure != nil && !errors.Is(c.failure, errAddressElsewhere) {
		problem = c.failure.Error()
	}
	return c.healthy, c.known, problem
}

// LastCheck says whether the last check of a pool contradicts its result, which changes only after several checks, and whether the last
// failure was a port on which nothing listens, or a timeout.
func (h *Checks) LastCheck(pool string) (wavers, refused, timedOut bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.checks[pool]
	if c == nil {
		return false, false, false
	}
	kind := c.kindOfFailure()
	return c.known && c.streak > 0, kind == portClosed, kind == noAnswer
}
