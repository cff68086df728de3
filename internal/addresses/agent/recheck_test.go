package agent

import (
	"context"
	"testing"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
)

// fixedCheck is a health check whose result a test sets.
type fixedCheck struct{ healthy, wavers bool }

func (*fixedCheck) Use(*config.Config, string)            {}
func (*fixedCheck) Run(context.Context)                   {}
func (c *fixedCheck) Result(string) (bool, bool, string)  { return c.healthy, true, "" }
func (c *fixedCheck) LastCheck(string) (bool, bool, bool) { return c.wavers, false, false }

// the standby has the claim and has begun its attempt when the holder tells what its next check has shown.
func TestLastLookAtTheHolder(t *testing.T) {
	for name, tt := range map[string]struct {
		next fixedCheck
		want string
	}{
		"it is healthy":         {fixedCheck{healthy: true}, "a"},
		"it has passed a check": {fixedCheck{wavers: true}, "a"},
		"it still fails":        {fixedCheck{}, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			c := s.pool(automatic)
			p := &c.Pools[0]
			p.Deliver, p.Health, p.Members[1].Priority = capture.DeliverToHost, &capture.HealthCheck{PacedByUser: true}, 0
			a, b, check := s.host("a", c), s.host("b", c), &fixedCheck{healthy: true}
			a.health, b.health = check, &fixedCheck{healthy: true}
			a.settle()
			b.settle()
			check.healthy = false
			a.settle()
			begun, err := b.runPass(t.Context())
			if err != nil || len(begun) != 1 {
				t.Fatalf("b begins %d attempts: %v", len(begun), err)
			}
			*check = tt.next
			a.settle()
			b.finishAll(begun)
			b.settle()
			s.holds("eni-" + tt.want)
			if got := b.status().Addresses[0].Holder; got != tt.want {
				t.Errorf("the holder is %s, want %s", got, tt.want)
			}
		})
	}
}
