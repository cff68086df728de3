package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Gap is a workload that has no ready pod while its node is replaced.
type Gap struct {
	Workload string `json:"workload"`
	Why      string `json:"why"`
	Remedy   string `json:"remedy,omitempty"`
	// The pods lack the label noderotation.io/move-in-window, so tasuki does not keep consolidation from causing this gap at any hour.
	AtAnyHour bool `json:"atAnyHour,omitempty"`
}

// AdviseLabel returns what keeps these gaps in the window, or "" if all have the label. some names workloads.
func AdviseLabel(gaps []Gap, some func([]string) string) string {
	var atAnyHour []string
	for _, gap := range gaps {
		if gap.AtAnyHour {
			atAnyHour = append(atAnyHour, gap.Workload)
		}
	}
	if len(atAnyHour) == 0 {
		return ""
	}
	whose := "the pods"
	if len(atAnyHour) < len(gaps) {
		whose += " of " + some(atAnyHour)
	}
	return "Consolidation can cause such a gap at any hour, unless a setting stops it. To keep the gap in the window, give " + whose + " the label " + pods.LabelMoveInWindow + "=true."
}

// fatesIn returns the gaps that the replacement of each node would cause now, and the Deployments that would run two pods.
func fatesIn(s *rotation.Snapshot, now time.Time) (gaps []Gap, twoPods []string) {
	p := s.Governance.Policy
	if p == nil {
		return nil, nil
	}
	for _, c := range slices.SortedFunc(slices.Values(s.NodeClaims), func(a, b rotation.NodeClaim) int { return cmp.Compare(a.NodeName, b.NodeName) }) {
		drain, cluster := s.DrainOf(p, &c)
		drain.On = forecast.WhenRecovered(drain.On, now)
		fates := drain.Fates(cluster, now)
		for _, gap := range fates.Gaps(cluster) {
			remedy := gap.Remedy()
			if gap.Cause == workload.NoRight && s.ChartMovesPods {
				remedy = finding.RestoreRights
			}
			hasLabel := slices.Contains(s.WindowWorkloads[c.NodeName], gap.Workload)
			gaps = append(gaps, Gap{gap.Workload.String(), gap.Why(), remedy, !hasLabel})
		}
		for _, w := range fates.TwoPods() {
			twoPods = append(twoPods, w.String())
		}
	}
	slices.Sort(twoPods)
	return sortGaps(gaps), slices.Compact(twoPods)
}

func sortGaps(gaps []Gap) []Gap {
	slices.SortStableFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.Workload, b.Workload) })
	return slices.Compact(gaps)
}
