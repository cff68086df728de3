package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Gap is a workload that has no ready pod while its node is replaced.
type Gap struct {
	Workload string `json:"workload"`
	Why      string `json:"why"`
	Remedy   string `json:"remedy,omitempty"`
}

// fatesIn returns the gaps that the replacement of each node would cause now, and the Deployments that would run two pods.
func fatesIn(s *rotation.Snapshot, now time.Time) (gaps []Gap, twoPods []string) {
	p := s.Governance.Policy
	if p == nil {
		return nil, nil
	}
	for _, c := range slices.SortedFunc(slices.Values(s.NodeClaims), func(a, b rotation.NodeClaim) int { return cmp.Compare(a.NodeName, b.NodeName) }) {
		situation, seen := s.SituationOn(p, &c, now), map[pods.Workload]bool{}
		for _, pod := range situation.On.Pods {
			w, _ := pods.WorkloadOf(pod)
			if why, has := situation.GapOf(pod); has && !seen[w] {
				seen[w], gaps = true, append(gaps, Gap{w.String(), why.Why(), why.Remedy()})
			}
		}
		for _, single := range situation.Singles() {
			if w, _ := pods.WorkloadOf(single.Pod); single.Route == workload.HandedOver {
				twoPods = append(twoPods, w.String())
			}
		}
	}
	slices.Sort(twoPods)
	return gaps, slices.Compact(twoPods)
}
