package report

import (
	"slices"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// judgeJobsAmong returns the answers about the Jobs of a NodePool whose other workloads are judged (N-509).
func (v poolView) judgeJobsAmong(all []resident, neighbours []exposure.Workload) (judged []exposure.Workload) {
	whyNoRoom := whyNodeMayGoFirst(v.pool)
	for _, r := range all {
		if r.isJob() {
			judged = append(judged, v.judgeJob(r).Among(exposure.JobSurroundings{JobTies: r.Ties, Neighbours: neighbours, WhyNoRoom: whyNoRoom}))
		}
	}
	return judged
}

// whyNodeMayGoFirst names the cases of Karpenter's TerminateFirstDrift. A plan sees neither that feature gate, nor how full a reservation is.
func whyNodeMayGoFirst(s *rotation.Snapshot) string {
	limit, isLimited := s.NodePool.Limits["nodes"]
	// Files can lack the nodes.
	isAtLimit := isLimited && (len(s.NodeClaims) == 0 || int64(len(s.NodeClaims)) >= limit.Value())
	if s.NodePool.Static && isAtLimit {
		return "limits.nodes may leave its NodePool no spare node"
	}
	types, isListed := placeholder.ListedValues(s.NodePool.Requirements, karpv1.CapacityTypeLabelKey)
	if isListed && slices.Equal(types, []string{karpv1.CapacityTypeReserved}) {
		return "a full reservation may leave its NodePool no spare node"
	}
	return ""
}
