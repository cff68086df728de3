package rotation

import (
	"time"
)

// MaxNodeAge is how old a node of EKS Auto Mode can get, including its drain.
const MaxNodeAge = 21 * 24 * time.Hour

// HardCapOf returns when EKS Auto Mode ends a node that has not expired by then, or the zero time. Only forecasts use it.
func (n *NodePool) HardCapOf(c *NodeClaim) time.Time {
	if !n.AutoMode || c.ExpireAfter != nil && *c.ExpireAfter <= MaxNodeAge {
		return time.Time{}
	}
	return c.Created.Add(MaxNodeAge)
}
