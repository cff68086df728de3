package rotation

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Package gentle answers the drains of other programs. This file says what the marks of a node and the rules of a NodePool mean for them.

// IsOther reports whether no NodePool owns the node.
func (n Node) IsOther() bool { return n.Labels[labelNodePool] == "" }

// IsDrained reports whether the node is cordoned, or has the taint with which Karpenter or another drainer begins.
func (n Node) IsDrained() bool {
	return n.Unschedulable || n.DisruptionTaint() != "" || (n.IsOther() && slices.ContainsFunc(n.Taints, drainer.IsTaintOfDrain))
}

// ForGentleDrains returns the policy that says how pods leave, or nil. Of those that tie, one that hands pods over is enough (N-115).
func (g Governance) ForGentleDrains() *Policy {
	for _, p := range g.policies() {
		if p.HandsOver && p.Way().Surges {
			return p
		}
	}
	return cmp.Or(g.policies()...)
}

// IsCordonedByUs reports whether a rotation has cordoned the node, or goes on under the cordon that it has found there.
func (n Node) IsCordonedByUs() bool {
	isBeingReplaced := n.Claim != "" && n.protectedFor() == n.Claim
	return n.hasOwnCordon() || (n.Unschedulable && isBeingReplaced)
}

func (n Node) hasOwnCordon() bool {
	return n.Unschedulable && n.Annotations[record.AnnotationCordoned] == "true"
}

// View returns the node with what its marks mean.
func (n Node) View() view.Node {
	return view.Node{
		Node: n.AsHost(), Claim: n.Claim, CordonedBy: n.CordonedBy,
		IsOther: n.IsOther(), IsDown: n.Down, IsDeleted: n.Deleting, IsDrained: n.IsDrained(),
		IsRemovedByKarpenter: slices.ContainsFunc(n.Taints, func(t corev1.Taint) bool { return t.Key == taintDisrupted }),
		IsCordonedByUs:       n.IsCordonedByUs(),
		IsCordonedForSurge:   n.hasOwnCordon() && n.Annotations[record.AnnotationWaitsForPods] == "" && !n.Brief().Leaving,
		IsKeptForWindow:      n.IsKeptForWindow(),
	}
}

// DrainedClaim answers the questions of a gentle drain that depend on the rules of a NodePool.
type DrainedClaim struct {
	Pool  *Snapshot
	Claim *NodeClaim
}

// StateOfRotation returns record.Anchored if the NodeClaim has no rotation.
func (d DrainedClaim) StateOfRotation() record.State {
	for _, r := range d.Pool.Rotations() {
		if r.Claim == d.Claim.Name {
			return r.State
		}
	}
	return record.Anchored
}

// Drain returns how the pods leave without an attempt, and the cluster around their node.
func (d DrainedClaim) Drain() (workload.Drain, workload.MovingCluster) {
	drain, cluster := d.Pool.DrainOf(d.Pool.Governance.ForGentleDrains(), d.Claim)
	return drain, aroundDrain{Cluster: cluster, pool: d.Pool, node: d.Claim.NodeName}
}

// IsLeaving reports whether another node is being drained, or will be in a moment.
func (d DrainedClaim) IsLeaving(node string) bool {
	return d.Pool.leavingNodesBeside(d.Claim.NodeName)[node]
}

// HoldsIn reports whether a policy holds the single replicas of a namespace that cannot run twice.
func (d DrainedClaim) HoldsIn(namespace string, now time.Time) bool {
	return d.Pool.HoldsIn(namespace, now)
}

// Waiters returns the pods for whose sake a wait for Jobs ends.
func (d DrainedClaim) Waiters(now time.Time) waiters.List { return d.Pool.WaitersFor(d.Claim, now) }
