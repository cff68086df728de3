package finding

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Risk is why nodes may expire although a forecast replaces them: the forecast assumes that attempts succeed, and the cluster gives a reason
// to doubt that (N-262).
type Risk struct {
	rotation.Reason
	NodeClaims []string

	// NeedsPerson is set if the cause is known to last, or the next chance is the last one. Otherwise a retry can still save the nodes.
	NeedsPerson bool
}

// IsOfPool reports whether the cause is in the way of any attempt, and not only the end of an earlier one.
func (r Risk) IsOfPool() bool {
	return r.Code == reason.NodePoolNotReady || r.Code == reason.PlaceholderRefused
}

// Risks returns the risks of a governed NodePool: first those of the pool, and then its failed attempts.
func Risks(s *rotation.Snapshot, now time.Time) []Risk {
	p := s.Governance.Policy
	if p == nil || !p.CanStart(s.NodePool) {
		return nil
	}
	return slices.Concat(readinessRisks(s, now), placeholderRisks(s), failureRisks(s, now))
}

// RiskOf returns the first risk of one node, if it has one.
func RiskOf(s *rotation.Snapshot, c *rotation.NodeClaim, now time.Time) rotation.Reason {
	for _, r := range Risks(s, now) {
		if slices.Contains(r.NodeClaims, c.Name) {
			return r.Reason
		}
	}
	return WhyBroken(s, c, now)
}

// WhyBroken returns a reason if a node has been down for so long that nobody should count on its rotation (N-260).
func WhyBroken(s *rotation.Snapshot, c *rotation.NodeClaim, now time.Time) rotation.Reason {
	switch {
	case IsLeaving(s, c):
	case s.Nodes[c.NodeName].IsDead(now):
		return rotation.Reason{Code: reason.NotReady, Message: "its Node is not Ready, and only a node that is Ready is replaced"}
	case c.IsBroken(now):
		return rotation.Reason{Code: reason.NotReady, Message: "it is not Ready, and only a node that is Ready is replaced"}
	}
	return rotation.Reason{}
}

// IsLeaving reports whether a node is being removed, or is about to be. Karpenter taints a node that it consolidates minutes before it
// deletes the NodeClaim.
func IsLeaving(s *rotation.Snapshot, c *rotation.NodeClaim) bool {
	return !c.Deleting.IsZero() || c.RotationState() == record.StateDraining || s.Nodes[c.NodeName].Brief().Leaving
}

// readinessRisks asks for nobody while Karpenter may still be checking the NodePool.
func readinessRisks(s *rotation.Snapshot, now time.Time) []Risk {
	r := s.NodePool.Readiness
	if r.Status == "" || r.Status == corev1.ConditionTrue {
		return nil
	}
	risk := Risk{NeedsPerson: r.Status == corev1.ConditionFalse || now.Sub(r.Since) >= pods.RecoveryTime}
	risk.Reason = rotation.Reason{Code: reason.NodePoolNotReady, Message: fmt.Sprintf("NodePool %s is not Ready, so Karpenter launches no node for it: %s", s.NodePool.Name, r.Why)}
	for i := range s.NodeClaims {
		if !IsLeaving(s, &s.NodeClaims[i]) {
			risk.NodeClaims = append(risk.NodeClaims, s.NodeClaims[i].Name)
		}
	}
	slices.Sort(risk.NodeClaims)
	return []Risk{risk}
}

// WhyStopped returns what keeps all nodes of a pool from being replaced, and does not end by itself before the given time.
func WhyStopped(s *rotation.Snapshot, now, until time.Time) rotation.Reason {
	p := s.Governance.Policy
	if s.LastWriteError != "" {
		return WhyWritesFail(s)
	}
	for r := range s.AllReasonsNotToStart(p, nil, now) {
		isHold := r.Code == reason.Frozen || r.Code == reason.DisruptionBudget || r.Severity == rotation.Warn
		if isHold && (r.Until.IsZero() || r.Until.After(until)) {
			return r
		}
	}
	if why := s.WhyLastWorkloadsStayDown(now); why != "" && len(record.ActiveClaims(s.NodePool.Annotations)) == 0 {
		return rotation.Reason{Code: reason.WorkloadAtRisk, Message: why}
	}
	return rotation.Reason{}
}
