package vpc

import (
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

func TestWatchCountsAGapThatDoesNotEnd(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	r := newRig(t, "s3", 2, nil)
	r.begin(service + pair)
	if report := r.Watch(func() { r.b.Die(); r.a.Die() }); report.LongestGap < time.Second {
		t.Errorf("nobody answers, and the client reports: %s", report)
	}
}
