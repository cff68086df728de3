package finding

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// hasOperator reports whether the owner of a pod may move it when its node is cordoned. Kubernetes's own controllers never do.
func hasOperator(pod *corev1.Pod) bool {
	owner, owned := pods.WorkloadOf(pod)
	return owned && !slices.Contains([]string{"Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController", "Job"}, owner.Kind)
}

// movesAtCordon reports whether an operator is expected to open the budget of a pod when its node is cordoned. For a known operator, that needs a
// standby that can take over (N-511).
func movesAtCordon(s *rotation.Snapshot, pod *corev1.Pod, now time.Time) bool {
	if _, isKnown := databases.OperatorOf(pod); !isKnown {
		return hasOperator(pod)
	}
	return databases.IsPrimary(pod) && !s.HindranceTo(pod, now).Lasts()
}

// trustsCordon reports whether a forecast expects a cordon to open the budgets of operators on a node (N-212). It does until one has been in vain.
func trustsCordon(s *rotation.Snapshot, node string) bool {
	n := s.Nodes[node]
	return s.Governance.Policy.WaitForPods && !n.WasCordonedInVain() && !n.Brief().Leaving
}

// AfterCordon returns the pods of a node without the budgets that their operators are expected to open.
func AfterCordon(s *rotation.Snapshot, node string, now time.Time) *pods.OnNode {
	on := s.OnNode(node)
	moves := func(pod *corev1.Pod) bool { return movesAtCordon(s, pod, now) }
	if !trustsCordon(s, node) || !slices.ContainsFunc(on.MayBlock(nil), moves) {
		return on
	}
	opens := func(b pods.Budget) bool {
		hasOtherPod := slices.ContainsFunc(on.Pods, func(pod *corev1.Pod) bool { return b.Selects(pod) && !moves(pod) })
		return b.Allowed <= 0 && b.HasItsPods() && !hasOtherPod
	}
	return pods.NewOnNode(on.Pods, slices.DeleteFunc(slices.Clone(on.Budgets), opens))
}

// IsOfDatabase reports whether the remedy is one for a database with a closed budget.
func (h Hold) IsOfDatabase() bool { return h.CordonMayEnd && h.optionsForDatabase() != nil }

// optionsForDatabase returns what lets a database of a known kind leave under its closed budget, or nil.
func (h Hold) optionsForDatabase() []string {
	s, p := h.pool, h.pool.Governance.Policy
	if databases.IsPrimary(h.pod) && s.WantsStandby(h.pod) {
		var steps []string
		if hindrance := s.HindranceTo(h.pod, h.now); hindrance.Lasts() {
			steps = append(steps, "let a standby on another node take over; now none can, because "+hindrance.Why)
		}
		if !p.WaitForPods {
			steps = append(steps, "set surge.waitForPods.enabled, so that its operator switches over in the window")
		}
		if len(steps) == 0 {
			return []string{"ask its operator why it has not switched over at the cordon"}
		}
		return []string{strings.Join(steps, ", and ")}
	}
	if databases.CloudNativePG.Runs(h.pod) && !databases.IsPrimary(h.pod) { // the budget of the standbys lets one go
		return []string{"repair the instance of the database that is missing or down"}
	}
	mayBeHeld := workload.HoldingOfPod(h.pod) == workload.CannotRunTwice
	if !mayBeHeld || !p.Way().Paced || !s.OverrideOf(h.pod, s.BudgetsOn(h.claim.NodeName), h.now).Applies() {
		return nil
	}
	value := rotation.OverridesAlways
	if s.KarpenterOverridesOn(h.claim) {
		value = rotation.OverridesLikeKarpenter
	}
	if p.Overrides == value || p.Overrides == rotation.OverridesAlways || p.OverrideRefused {
		return nil
	}
	return []string{
		fmt.Sprintf("let tasuki restart the pod in the window in spite of its budget, with moveInWindow.enabled and moveInWindow.overrideBudgets: %s", value),
		h.afterLabel("let the budget allow one eviction"),
	}
}
