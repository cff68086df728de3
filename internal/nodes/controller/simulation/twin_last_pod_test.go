package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// A drain takes one pod of auth into a fault, and gets stuck on the budget of web. A day of grace makes this the last window of the node with
// the other pod, although the fault ends long before that node expires (N-29, N-153).
func TestLastWindowLeavesTheLastPod(t *testing.T) {
	tier.Declare(t, tier.CI)
	const lasts = 8 * time.Hour
	after := firstWindow.Add
	refusal := func(target int) timed[weekFault] {
		return timed[weekFault]{what: refusedWorkload, target: target, at: after(4 * time.Minute), lasts: lasts}
	}
	image := []timed[weekFault]{{what: badImage, at: after(-time.Minute), lasts: lasts}}
	for _, c := range []struct {
		setting weekSetting
		faults  []timed[weekFault]
	}{
		{withoutMovePods, []timed[weekFault]{refusal(2), refusal(5)}},
		{withGentleDrains, image},
		{withTwoAtATime, image},
		{withoutMovePods, image},
	} {
		t.Run(fmt.Sprint(c.faults[0].what, " and ", c.setting), func(t *testing.T) {
			fragile := weekTraits{isFragile: true}
			w := newWeek(t, &weekHistory{
				number: 1, start: after(-14 * time.Hour), faults: c.faults,
				settings:  []weekSetting{withDefaultBudget, withDayOfGrace, c.setting},
				deadlines: []time.Time{after(20 * time.Hour), after(21 * time.Hour), after(44 * time.Hour), after(68 * time.Hour)},
				workloads: []judgedWorkload{
					{name: "db", replicas: 1, maxUnavailable: -1, weekTraits: weekTraits{isStateful: true, isFragile: true, hasLabel: true}},
					{name: "api", replicas: 2, maxUnavailable: 1, weekTraits: fragile},
					{name: "web", replicas: 6, maxUnavailable: 1, weekTraits: fragile},
					{name: "cart", replicas: 1, maxUnavailable: -1},
					{name: "mail", replicas: 1, maxUnavailable: -1, weekTraits: weekTraits{isStateful: true}},
					{name: "auth", replicas: 2, maxUnavailable: -1, weekTraits: fragile},
				},
			}, true)
			w.playUntil(after(5 * time.Hour))
			if ready := w.readyOf(w.workloads[5]); ready != 1 || len(w.broken) > 0 {
				t.Errorf("auth has %d ready pods, want 1 and no broken law:\n%s", ready, strings.Join(w.diary, "\n"))
			}
			if status := w.status(); !status.NeedsPerson {
				t.Errorf("the status needs no person: %v", status.Problems)
			}
		})
	}
}
