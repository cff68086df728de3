package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// With maxUnavailable, the nodes of a pool are replaced in groups (decision 15 in docs/adr/README.md). First, each node of the group
// gets its surge. Then all of them are drained. The next group starts when they are gone. With a paced drain, each node goes on by itself,
// and the next one takes its place (N-285).

// othersDrain reports whether another node of the group is being drained, or its rotation is rolled back. With a paced drain, only a node
// without a surge counts, because a label keeps the room of the others.
func (r *Underway) othersDrain() bool {
	return slices.ContainsFunc(r.others, func(o *Rotation) bool {
		return !o.State.KeepsPods() && o.node != "" && !o.Way.Paced
	})
}

// NodesAtATime returns how many nodes of a pool may be replaced at the same time (N-200). The argument is the number of its nodes, or 0 if that
// is unknown.
func (p *Policy) NodesAtATime(pool int) int {
	limit := min(record.MostRotations, max(p.MaxUnavailable, pool*p.MaxUnavailablePercent/100))
	if pool > 0 { // one node is left for new pods
		limit = min(limit, pool-1)
	}
	if !p.Way().Surges {
		return 1
	}
	return max(1, limit)
}

// CountNodesWithoutSurges returns the size of the pool. It counts neither a stuck node, nor a new node while the old node still exists.
func (s *Snapshot) CountNodesWithoutSurges(now time.Time) int {
	var began time.Time
	replaced, added, stuck := 0, 0, 0
	for i := range s.NodeClaims {
		if s.IsStuck(&s.NodeClaims[i], now) || s.NodeClaims[i].isEmptied() {
			stuck++
		} else if at := s.NodeClaims[i].StartedAt(now); !at.IsZero() {
			replaced, began = replaced+1, times.EarlierOf(began, at)
		}
	}
	for i := range s.NodeClaims {
		if s.NodeClaims[i].CreatedDuring(began) {
			added++
		}
	}
	return len(s.NodeClaims) - stuck - min(replaced, added)
}

// NodesInUse returns how many nodes the NodePool reports in its status, or 0 if it reports none.
func (n *NodePool) NodesInUse() int {
	nodes := n.InUse[placeholder.ResourceNodes]
	return int(nodes.Value())
}

// groupIsOpen reports whether another node may join the rotations under way. It may not if the group is full, if one of its nodes is already
// leaving (N-201), or if one is passed over (N-288). A rotation without a surge does not wait for a group.
func (s *Snapshot) groupIsOpen(p *Policy, all []*Rotation, now time.Time) bool {
	if len(all) >= record.MostRotations {
		return false
	}
	group := s.WithoutStuck(all, now)
	return len(group) == 0 || len(group) < s.GroupLimit(p, now).Nodes && !slices.ContainsFunc(group, (*Rotation).ClosesGroup) &&
		!slices.ContainsFunc(s.Underway(group, now), (*Underway).isPassedOver)
}

// ClosesGroup reports whether the old node is already leaving, so that no other one may join (N-201).
func (r *Rotation) ClosesGroup() bool {
	return !r.Way.Paced && (!r.Way.Surges || r.State >= record.Announced)
}

// isPassedOver reports whether a third of the attempt is over, and its new nodes have gone to others. The scheduler tries a pod less often the
// longer it has waited, so the youngest placeholder wins each new node. That ends only when no more of them come.
func (r *Underway) isPassedOver() bool {
	if !r.awaitsSurge() || r.Old == nil || r.Placeholder == nil || r.Placeholder.Launch != "" || len(r.LateLaunches()) > 0 {
		return false
	}
	start := r.start()
	return r.hasPassed(start.Add(r.deadline().Sub(start)/3)) && slices.ContainsFunc(r.Pool.NodeClaims, func(c NodeClaim) bool {
		return c.CreatedDuring(start) && c.Ready && !slices.Contains(r.hosts, c.NodeName)
	})
}

// awaitsSurge reports whether a placeholder still has no node.
func (r *Rotation) awaitsSurge() bool { return r.State.KeepsPods() && !r.placed }

// startAnother adds a node to the group if all checks pass.
func (s *Snapshot) startAnother(p *Policy, group []*Rotation, now time.Time) Decision {
	if !s.groupIsOpen(p, group, now) {
		return Decision{}
	}
	if group = s.WithoutStuck(group, now); len(group) == 0 {
		return s.startOrWait(p, now)
	}
	v := s.SurveyClaims(p, now, group...)
	if s.askAboutCandidates(p, v, group, now) {
		return Decision{}
	}
	if c := v.First(); c != nil && !s.WayFor(p, c, now).Surges { // it would be drained at once
		return Decision{}
	}
	return s.decideStart(p, v, group, now)
}

// inUseWithSurges returns the resources that the pool will use when every other rotation has its surge node. It assumes that a surge node is as
// large as the old node.
func (s *Snapshot) inUseWithSurges(group []*Rotation) corev1.ResourceList {
	used := s.NodePool.InUse.DeepCopy()
	for _, o := range group {
		if c := o.Old; c != nil && o.awaitsSurge() && used != nil {
			pods.AddResources(used, c.Allocatable)
			pods.AddResources(used, corev1.ResourceList{placeholder.ResourceNodes: resource.MustParse("1")})
		}
	}
	return used
}

// whyGroupHoldsDrain returns why a drain has to wait for another rotation of its group, or an empty Reason. A placeholder that still waits for a
// node could take the room of the pods that move (N-201).
func (r *Underway) whyGroupHoldsDrain() Reason {
	for _, o := range r.others {
		if o.awaitsSurge() && !r.Way.Overlaps {
			return Reason{Code: reason.AwaitingGroup, Message: fmt.Sprintf("NodeClaim %s of the same group has no new node yet", o.Claim)}
		}
	}
	return Reason{}
}

// rotationsAhead returns the rotations whose pods move first: those that are being drained or rolled back.
func (r *Underway) rotationsAhead() []*Rotation {
	return slices.DeleteFunc(slices.Clone(r.others), func(o *Rotation) bool { return o.State.KeepsPods() })
}

// otherUserOfClaim returns the NodeClaim of another rotation that uses this NodeClaim, as its old node or as its surge, or "".
func (r *Underway) otherUserOfClaim(c *NodeClaim) string {
	for _, o := range r.others {
		if o.SurgeClaim == c.Name || c.NodeName != "" && (c.NodeName == o.node || slices.Contains(o.hosts, c.NodeName)) {
			return o.Claim
		}
	}
	return ""
}

// otherOwnerOfNode returns the NodeClaim of another rotation that owns the node, or "". If two rotations have the same surge node, the one that is
// being drained or rolled back owns it. Otherwise, the one with the lower slot owns it.
func (r *Underway) otherOwnerOfNode(node string) string {
	for _, o := range r.others {
		if node != "" && (node == o.node || slices.Contains(o.hosts, node) && (!o.State.KeepsPods() || o.Slot < r.Slot)) {
			return o.Claim
		}
	}
	return ""
}
