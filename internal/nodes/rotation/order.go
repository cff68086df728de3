package rotation

import (
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
)

// request says how new placeholders differ from the usual ones, and why.
type request struct {
	alone   bool // on empty nodes (N-54)
	relaxed bool // without what is only desirable (N-242)
	why     string
}

// createPlaceholders returns the steps that mark the nodes that are due, and replace the placeholders by new ones.
func (r *Underway) createPlaceholders(q request) []Step {
	set := placeholder.Set{NodePool: r.Pool.NodePool.Name, SurgeFor: r.Claim}
	var plan []Step
	if !r.Pool.OnlyTimes {
		due := r.nodesToAvoid()
		avoids := len(due) > 0 || r.policy.PaceTimeout > 0 && len(r.others) > 0 // see releaseRoom
		set, plan = r.Pool.placeholdersFor(r.policy, r.Old, q, avoids), r.markDue(due)
	}
	f := Facts{NodeClaim: r.Claim, Node: r.node, Reason: q.why, Relaxed: q.relaxed, Again: len(r.Placeholders) > 0}
	return append(append(plan, r.deletePlaceholder()...),
		Step{Act: ActCreatePlaceholder, On: Object{Kind: KindPlaceholder, Name: placeholder.Name(r.Claim)}, Create: &set, Facts: f})
}

// placeholdersFor returns the placeholders for the rotation of c.
func (s *Snapshot) placeholdersFor(p *Policy, c *NodeClaim, q request, avoidsDue bool) placeholder.Set {
	o := s.orderFor(c)
	o.Required, o.Preferred, o.WholeNode = p.Required, p.Preferred, p.WholeNodeReservation
	o.Apart, o.AvoidsDue, o.Alone, o.Relaxed = p.NodesAtATime(len(s.NodeClaims)) > 1, avoidsDue, q.alone, q.relaxed
	o.MinValues, o.TooNarrow = s.NodePool.MinValues, q.relaxed && strings.Contains(q.why, "minValues requirement is not met")
	s.addHosts(&o, c.NodeName)
	return placeholder.For(o)
}

// orderFor describes the node of c and its pool.
func (s *Snapshot) orderFor(c *NodeClaim) placeholder.Order {
	node := s.Nodes[c.NodeName]
	return placeholder.Order{
		NodePool: s.NodePool.Name, Claim: c.Name, ClaimUID: c.UID, Pods: s.PodsOn(c.NodeName), Volumes: s.places().VolumesFor(s.PodsOn(c.NodeName)),
		Labels: node.Labels, ClaimLabels: c.Labels, Estimate: c.Allocatable, Actual: node.Allocatable,
		OfClaim: c.Requirements, OfPool: s.NodePool.Requirements, Taints: s.NodePool.Taints, NodeTaints: node.Taints,
		Others: func(yield func(map[string]string) bool) {
			for name, other := range s.Nodes {
				if name != node.Name && !yield(other.Labels) {
					return
				}
			}
		},
	}
}

// addHosts lets an order know where the other pods of its workloads are, if they matter.
func (s *Snapshot) addHosts(o *placeholder.Order, old string) {
	tied := podsWithTopology(o.Pods)
	if o.KnowsHosts = len(tied) > 0; o.KnowsHosts {
		o.Hosts = s.places().ClosedHosts(tied, old)
	}
}
