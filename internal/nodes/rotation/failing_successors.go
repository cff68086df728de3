package rotation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// successorsFail reports whether other pods of a workload have shown that a serving pod of the node would not come back. Then even the last
// window leaves the node alone: the fault may be repaired before it expires (N-29, N-153).
func (s *Snapshot) successorsFail(node string, now time.Time) bool {
	d := workload.Departure{Node: node, On: s.OnNode(node), ReplicasOf: s.replicasNamed}
	return d.HasLastPodOfCrashing(now) || s.hasPodOfRefused(node, now)
}

// hasPodOfRefused stands in for a dry run where tasuki may not make one.
func (s *Snapshot) hasPodOfRefused(node string, now time.Time) bool {
	refused := s.RefusedWorkloads(now)
	return len(refused) > 0 && slices.ContainsFunc(s.PodsOn(node), func(pod *corev1.Pod) bool {
		w, _ := pods.WorkloadOf(pod)
		return refused.Of(w) > 0 && pods.IsReady(pod) && !s.MayHandOverIn(pod.Namespace)
	})
}

// RefusedWorkloads returns the workloads that get no new pods since the last drain, or since one that is stuck.
func (s *Snapshot) RefusedWorkloads(now time.Time) workload.Counts {
	if s.Reads.Foreseen != nil { // a forecast does not know which pods exist
		return s.Reads.RefusedToday
	}
	refused := s.lastLedger(s.reader(false), now).Refused()
	for _, r := range s.Rotations() {
		if s.IsStuck(r.Old, now) {
			refused = append(refused, s.ledgerSince(r.PodsLeftFrom().At, r.Workloads, s.reader(false), now).Refused()...)
		}
	}
	return refused
}
