package finding

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// strayPodFindings names each pod that stays handed over after its attempt, because a release has ended its ReplicaSet (N-183).
func strayPodFindings(s *rotation.Snapshot, now time.Time) (all []rotation.Reason) {
	active := record.ActiveClaims(s.NodePool.Annotations)
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if slices.Contains(active, c.Name) {
			continue
		}
		for _, pod := range s.PodsOn(c.NodeName) {
			if !pods.IsHandedOver(pod) || pod.DeletionTimestamp != nil {
				continue
			}
			move := s.MoveOf(pod, now)
			if move.End() == workload.Wait {
				all = append(all, warning(reason.PodStaysHandedOver, undoRemedy(move),
					"pod %s is the only ready one of %s, and nothing would replace it, because a release has ended its ReplicaSet", pods.KeyOf(pod), move.Deployment.Workload))
			}
		}
	}
	return all
}

func undoRemedy(m workload.Move) string {
	if m.ReplicaSet == nil || m.Deployment.Kind == pods.KindRollout {
		return "release a version that starts"
	}
	return fmt.Sprintf("repair the release, or run kubectl -n %s rollout undo deployment/%s --to-revision=%s", m.Pod.Namespace, m.Deployment.Name, cmp.Or(m.ReplicaSet.Revision, "REVISION"))
}
