package finding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// CrashesOnDriftedNodes returns a reason for each drifted node on which a pod crashes, unless Karpenter is free to replace it (N-316). After a bad
// image was taken back, such a pod only needs another node. It is only advice if something else keeps the node, or if the pods
// are merely not ready, as a standby is by design.
func CrashesOnDriftedNodes(s *rotation.Snapshot, now time.Time) (urgent, advice []rotation.Reason) {
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if c.Drifted.IsZero() || !c.Deleting.IsZero() {
			continue
		}
		crashing := slices.DeleteFunc(slices.Clone(s.PodsOn(c.NodeName)), func(pod *corev1.Pod) bool {
			return !workload.AsksForSuccessor(pod) || !times.HasPassed(pods.FailsFrom(pod), now)
		})
		switch {
		case len(crashing) == 0:
		case s.Nodes[c.NodeName].IsProtected() && slices.ContainsFunc(crashing, pods.HasFailingContainer):
			urgent = append(urgent, crashOn(s, c, crashing, "tasuki protects"))
		case s.Nodes[c.NodeName].IsProtected():
			advice = append(advice, crashOn(s, c, crashing, "tasuki protects"))
		case !s.NodePool.AllowsDrift(now), len(pods.EvictionBlockers(s.PodsOn(c.NodeName), s.BudgetsOn(c.NodeName), now)) > 0, hasClosedBudget(s, c):
			advice = append(advice, crashOn(s, c, crashing, "a budget or a pod keeps"))
		}
	}
	return urgent, advice
}

// hasClosedBudget goes by Karpenter, which also stops at a budget that would let a pod go because it is not ready.
func hasClosedBudget(s *rotation.Snapshot, c *rotation.NodeClaim) bool {
	return slices.ContainsFunc(s.BudgetsOn(c.NodeName), func(b pods.Budget) bool { return b.Allowed == 0 })
}

// crashOn prints commands of kubectl, because a frozen pool accepts no rotation.
func crashOn(s *rotation.Snapshot, c *rotation.NodeClaim, crashing []*corev1.Pod, whoKeeps string) rotation.Reason {
	commands := []string{"kubectl cordon " + strings.Join(suspectNodes(s, c), " ")}
	for _, pod := range crashing {
		commands = append(commands, fmt.Sprintf("kubectl -n %s delete pod %s", pod.Namespace, pod.Name))
	}
	remedy := fmt.Sprintf("if the node is the cause, move these pods: %s; or move all its pods, also those that serve: kubectl delete nodeclaim %s", strings.Join(commands, " && "), c.Name)
	return warning(reason.CrashOnDriftedNode, remedy, "%s the drifted node %s, on which pods crash or stay unready: %s",
		whoKeeps, c.NodeName, rotation.ListSome(pods.Names(crashing), rotation.MaxBlockersInMessage, ", "))
}

// mostSuspects keeps a command from cordoning a large pool in which all nodes have drifted.
const mostSuspects = 10

// suspectNodes returns the node of c, and the drifted nodes that were launched nearest to it. They probably have the same image, so the next pod would
// crash there, too.
func suspectNodes(s *rotation.Snapshot, c *rotation.NodeClaim) []string {
	var others []*rotation.NodeClaim
	for i := range s.NodeClaims {
		other := &s.NodeClaims[i]
		if other != c && other.NodeName != "" && !other.Drifted.IsZero() && other.Deleting.IsZero() {
			others = append(others, other)
		}
	}
	slices.SortFunc(others, func(a, b *rotation.NodeClaim) int {
		return cmp.Or(cmp.Compare(a.Created.Sub(c.Created).Abs(), b.Created.Sub(c.Created).Abs()), cmp.Compare(a.Name, b.Name))
	})
	names := []string{c.NodeName}
	for _, other := range others[:min(len(others), mostSuspects-1)] {
		names = append(names, other.NodeName)
	}
	return names
}
