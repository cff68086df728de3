package report

import (
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// Check is a piece of evidence that an all-clear needs (N-262).
type Check string

// The checks that a plan can lack.
const (
	CheckController  Check = "controller"
	CheckNodePool    Check = "nodePool"
	CheckPlaceholder Check = "placeholder"
)

// uncheckedIn returns the checks for which the input has no answer.
func uncheckedIn(s *rotation.Snapshot, controller presence) (lacking []Check) {
	p := s.Governance.Policy
	if p == nil {
		return nil
	}
	if controller == (presence{}) {
		lacking = append(lacking, CheckController)
	}
	if s.NodePool.Readiness.Status == "" {
		lacking = append(lacking, CheckNodePool)
	}
	if !s.DryRun.IsDone && p.Way().Surges && len(s.NodeClaims) > 0 {
		lacking = append(lacking, CheckPlaceholder)
	}
	return lacking
}

// describeUnchecked returns one sentence about all that the plans could not check, or none.
func describeUnchecked(plans []Plan) []string {
	var claims []string
	for _, c := range []struct {
		check Check
		claim string
	}{{CheckController, "a controller runs"}, {CheckNodePool, "NodePools are Ready"}, {CheckPlaceholder, "placeholders are accepted"}} {
		if slices.ContainsFunc(plans, func(p Plan) bool { return slices.Contains(p.Unchecked, c.check) }) {
			claims = append(claims, c.claim)
		}
	}
	if len(claims) == 0 {
		return nil
	}
	return []string{"Not checked: whether " + strings.Join(claims, ", whether ") + "."}
}
