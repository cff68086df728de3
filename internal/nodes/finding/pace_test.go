package finding_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	. "github.com/tasuki-io/tasuki/internal/nodes/rotation"
	. "github.com/tasuki-io/tasuki/test/poolmodel"
)

// A paced group needs the time for two launches (N-288). Other pools, and those of which nothing is known, get no warning.
func TestSlowLaunchesInAPacedGroup(t *testing.T) {
	const slow = "9m0s/1m0s 2m0s/1m0s 11m0s/1m0s"
	for name, tc := range map[string]struct {
		edit     func(*Policy, *NodePool)
		measured string
		want     string
	}{
		"an estimate":          {edit: func(p *Policy, _ *NodePool) { p.ProvisioningEstimate = new(10 * time.Minute) }, want: "10m0s by provisioningEstimate.*20m0s or more"},
		"measured":             {measured: slow, want: "9m0s as measured.*18m0s or more"},
		"nodes that stay":      {edit: func(_ *Policy, n *NodePool) { n.ExpireAfter = nil }, measured: slow, want: "9m0s as measured"},
		"one slow launch":      {measured: "2m0s/1m0s 14m0s/1m0s 2m0s/1m0s"},
		"the remedy":           {edit: func(p *Policy, _ *NodePool) { p.ReadyTimeout = 18 * time.Minute }, measured: slow},
		"one node at a time":   {edit: func(p *Policy, _ *NodePool) { p.MaxUnavailable = 1 }, measured: slow},
		"no paced drain":       {edit: func(p *Policy, _ *NodePool) { p.PaceTimeout = 0 }, measured: slow},
		"only a short timeout": {edit: func(p *Policy, _ *NodePool) { p.ReadyTimeout = 6 * time.Minute }},
	} {
		w := NewPool(t, "2026-06-09T00:00:00Z", twiceWeekly)
		p, pool := w.Governance.Policy, w.NodePool
		p.PaceTimeout, p.MaxUnavailable = 30*time.Minute, 3
		if pool.Annotations = map[string]string{AnnotationDurations: tc.measured}; tc.edit != nil {
			tc.edit(p, &pool)
		}
		got := ""
		for _, f := range finding.InGroups(p, pool, make([]NodeClaim, 6)).Soundness {
			if f.Code == reason.ReadyTimeoutShortForGroups {
				got += f.Message + "; " + f.Remedy
			}
		}
		if (got == "") != (tc.want == "") || !regexp.MustCompile(tc.want).MatchString(got) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
