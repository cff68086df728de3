package status

import (
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

// SelfCheck finds a fault of the installation while nothing rotates, so that no window is lost to it (N-98). A nil check finds none.
type SelfCheck struct {
	Ask func(context.Context) (fault string, err error)

	asked time.Time
	fault string
}

// selfCheckTimeout is how long the status of a policy waits for a check. It is also how soon a fault is checked again.
const selfCheckTimeout = 10 * time.Second

// Result repeats the check if its result is old. If the check fails, it returns the previous result. Only one goroutine may call it.
func (c *SelfCheck) Result(ctx context.Context) string {
	if c == nil {
		return ""
	}
	if age := time.Since(c.asked); age < selfCheckTimeout || age < loop.IdleInterval && c.fault == "" {
		return c.fault
	}
	ctx, cancel := context.WithTimeout(ctx, selfCheckTimeout)
	defer cancel()
	c.asked = time.Now()
	if fault, err := c.Ask(ctx); err == nil && fault != c.fault {
		if c.fault = fault; fault != "" {
			log.FromContext(ctx).Info("the installation is incomplete", "because", fault)
		}
	}
	return c.fault
}
