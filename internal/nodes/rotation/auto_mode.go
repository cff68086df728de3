package rotation

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// The findings that only NodePools of EKS Auto Mode have (N-232). docs/nodes/auto-mode.md explains them.

const ownPoolRemedy = "move the workloads to a NodePool of your own: see docs/nodes/auto-mode.md"

func (n *NodePool) isBuiltIn() bool {
	return n.AutoMode && (n.Name == "system" || n.Name == "general-purpose")
}

func builtInFindings(pool NodePool) []Reason {
	if !pool.isBuiltIn() {
		return nil
	}
	return []Reason{warning(reason.BuiltInNodePool, ownPoolRemedy,
		"EKS manages this NodePool, and may remove the annotations in which tasuki keeps a rotation and a freeze")}
}

func weeklyImages(pool NodePool) Reason {
	remedy := `set reasons: [Age, Drift] in the policy, and add {nodes: "0", reasons: [Drifted]} to spec.disruption.budgets of the NodePool, beside an entry such as {nodes: "10%"}`
	if pool.isBuiltIn() {
		remedy = ownPoolRemedy
	}
	return warning(reason.DriftOutsideWindows, remedy, "EKS Auto Mode releases a machine image about once a week, and then replaces the nodes at any hour")
}

// HardCapOf returns when EKS Auto Mode ends a node that has not expired by then, or the zero time. Only forecasts use it.
func (n *NodePool) HardCapOf(c *NodeClaim) time.Time {
	if !n.AutoMode || c.ExpireAfter != nil && *c.ExpireAfter <= maxNodeAge {
		return time.Time{}
	}
	return c.Created.Add(maxNodeAge)
}
