package config

import (
	"cmp"
	"fmt"
	"os/exec"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// setHealthPace lets a check find a dead service within a second. A user who has set the interval or a count has chosen how long a
// service may fail, and keeps this time.
func setHealthPace(d *document, h *capture.HealthCheck) {
	setsPace := d.has("health.interval") || d.has("health.failures") || d.has("health.successes")
	if h.PacedByUser = setsPace || d.has("health.retryInterval"); setsPace {
		h.RetryInterval = cmp.Or(h.RetryInterval, h.Interval)
		return
	}
	h.Interval, h.RetryInterval = 400*time.Millisecond, cmp.Or(h.RetryInterval, 100*time.Millisecond)
	if len(h.Command) > 0 { // a program costs more than a request
		h.Interval = time.Second
	}
}

// MissingPrograms returns a line for each command of a pool that this host cannot run.
func MissingPrograms(p *capture.Pool) (lines []string) {
	check := func(field string, command []string) {
		if len(command) == 0 {
			return
		}
		if _, err := exec.LookPath(command[0]); err != nil {
			lines = append(lines, fmt.Sprintf("%s of MobilityPool %s cannot run on this host: %v", field, p.Name, err))
		}
	}
	check("onAcquire", p.OnAcquire)
	check("onRelease", p.OnRelease)
	if p.Health != nil {
		check("health.command", p.Health.Command)
	}
	return lines
}
