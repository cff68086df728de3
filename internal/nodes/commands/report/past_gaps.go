package report

import (
	"context"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/window"
)

// PastDays is how far a plan looks back.
const PastDays = 30

// Past is what has really happened in a cluster. No verdict depends on it.
type Past struct {
	GapRecord
	From, Until time.Time
	Windows     []PoolWindows // as today's policies have them
}

// PoolWindows are the past windows of one NodePool.
type PoolWindows struct {
	NodePool string
	Open     []window.Occurrence
}

// WithPast returns the answer with the record of gaps, unless it is about files. Each safe workload gets its gaps outside the window.
func (o Objects) WithPast(ctx context.Context, a Answer, namespace string, pools []string, now time.Time) Answer {
	if o.FromFiles {
		return a
	}
	return o.withRecord(a, readGapRecord(ctx, o.Live, o.recordNamespace(ctx, o.Live, namespace), now).of(pools), now)
}

func (o Objects) withRecord(a Answer, r GapRecord, now time.Time) Answer {
	past := &Past{GapRecord: r.underPolicies(o.Policies), From: now.Add(-PastDays * 24 * time.Hour), Until: now}
	outside := map[string][]exposure.PastGap{}
	for _, r := range past.Since(past.From, gaps.Gap) {
		if !r.InWindow {
			name := r.Workload().String()
			outside[name] = append(outside[name], exposure.NewPastGap(r))
		}
	}
	for _, p := range a.Plans {
		p.OutsideWindow.NotePastGaps(outside)
		policy := cluster.GoverningPolicy(o.NodePool(p.NodePool), o.Policies, now, nil).Policy
		if policy != nil && policy.Invalid == "" {
			past.Windows = append(past.Windows, PoolWindows{p.NodePool, policy.Windows.Between(past.From, now)})
		}
	}
	if a.OtherNodes != nil {
		a.OtherNodes.Workloads.NotePastGaps(outside)
	}
	a.Past = past
	return a
}
