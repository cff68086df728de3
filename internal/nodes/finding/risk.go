package finding

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// failuresToDoubt is after how many failed attempts nobody should count on the next one.
const failuresToDoubt = 2

// RiskOf returns why a node may expire although a forecast replaces it: the forecast assumes that a problem ends, and nothing shows that it
// will (N-261).
func RiskOf(c *rotation.NodeClaim, now time.Time) rotation.Reason {
	switch {
	case !c.Deleting.IsZero() || c.RotationState() == record.StateDraining:
	case c.RetryCount() >= failuresToDoubt && c.RetryCountError() == nil:
		return rotation.Reason{Code: reason.AttemptsKeepFailing, Message: fmt.Sprintf("%d attempts have failed: %s", c.RetryCount(), cmp.Or(c.LastError(), "tasuki history has the causes"))}
	case c.IsBroken(now):
		return rotation.Reason{Code: reason.NotReady, Message: "it is not Ready, and only a node that is Ready is replaced"}
	}
	return rotation.Reason{}
}

func failureFindings(s *rotation.Snapshot, now time.Time) (fs []rotation.Reason) {
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; RiskOf(c, now).Code == reason.AttemptsKeepFailing {
			fs = append(fs, warning(reason.AttemptsKeepFailing, "repair the cause: see docs/nodes/runbook.md#rotationfailed", "NodeClaim %s: %s", c.Name, RiskOf(c, now).Message))
		}
	}
	return fs
}

// WhyStopped returns what keeps all nodes of a pool from being replaced, and does not end by itself before the given time.
func WhyStopped(s *rotation.Snapshot, now, until time.Time) rotation.Reason {
	p := s.Governance.Policy
	if s.LastWriteError != "" {
		return rotation.Reason{Code: reason.WriteFailed, Message: s.LastWriteError}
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
