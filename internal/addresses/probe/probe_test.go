package probe

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// a host is silent after four misses in a row, and only if it has answered before.
func TestResults(t *testing.T) {
	for story, want := range map[string]capture.Reach{
		"------": capture.ReachUnknown, "+---+---": capture.ReachUp, "+----": capture.ReachDown, "+-----+": capture.ReachUp,
		"--------": capture.ReachNever, "--------+": capture.ReachUp, "+--------": capture.ReachDown,
	} {
		synctest.Test(t, func(t *testing.T) {
			p, sent, hosts := New(wake.New()), 0, map[string]netip.Addr{"a": netip.MustParseAddr("127.0.0.1")}
			p.answers = func(context.Context, netip.Addr) bool { sent++; return story[sent-1] == '+' }
			p.Probe(t.Context(), hosts)
			time.Sleep(time.Duration(len(story))*interval - time.Millisecond)
			if got := p.Probe(t.Context(), hosts)["a"]; got != want {
				t.Errorf("after %s the result is %q, want %q", story, got, want)
			}
		})
	}
}
