package rotation

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// When another program drains a node, its evictions wait for the hand-overs that a rotation would make (N-330). Package workload says what each
// eviction needs. This file turns that into writes, and says who owns a move.

// IsDrained reports whether the node is cordoned, or has the taint of Karpenter's drain.
func (n Node) IsDrained() bool { return n.Unschedulable || n.hasDisruptedTaint() }

func (n Node) hasDisruptedTaint() bool {
	return slices.ContainsFunc(n.Taints, func(t corev1.Taint) bool { return t.Key == taintDisrupted })
}

// CordonedAt returns when Kubernetes has tainted the node for its cordon, or the zero time.
func (n Node) CordonedAt() time.Time {
	for _, t := range n.Taints {
		if t.Key == corev1.TaintNodeUnschedulable && t.TimeAdded != nil {
			return t.TimeAdded.Time
		}
	}
	return time.Time{}
}

// GentleDrain is a decision about the evictions on one node.
type GentleDrain struct {
	Replies []workload.Reply // an eviction without one goes on
	Plan    []Step           // its steps do not depend on each other

	hasBegunToMove bool // a rotation of the node
	now            time.Time
}

// Follows reports whether a rotation or a drain still goes on with the move of a pod. Otherwise the sweep ends it (N-332).
func (g GentleDrain) Follows(pod *corev1.Pod) bool {
	isFollowed := func(r workload.Reply) bool {
		return r.Pod.UID == pod.UID && g.now.Before(r.Until.Add(workload.ReturnDelay))
	}
	return g.hasBegunToMove || slices.ContainsFunc(g.Replies, isFollowed)
}

// DecideGentleDrain answers evictions on a node. since says for each pod when its eviction was first delayed, or has the zero time.
func (s *Snapshot) DecideGentleDrain(node string, since map[types.NamespacedName]time.Time, now time.Time) GentleDrain {
	n, claim, p := s.Nodes[node], s.ClaimOnNode(node), s.Governance.Policy
	state := s.stateOfRotation(claim)
	g := GentleDrain{hasBegunToMove: state >= record.HandingOver, now: now}
	isGoverned := p != nil && p.Invalid == ""
	if claim == nil || !isGoverned || !n.IsDrained() {
		return g
	}
	drain, cluster := s.DrainOf(p, claim)
	asked := workload.Evictions{Since: since, NodeEnds: claim.endOfNode(), Notice: claim.spotNotice()}
	g.Replies = drain.Replies(aroundDrain{Cluster: cluster, pool: s, node: node}, asked, now)
	if g.hasBegunToMove && state.HasAttempt() { // the attempt writes, and the evictions only wait for it
		return g
	}
	for _, r := range g.Replies {
		switch r.Needs {
		case workload.HandOver:
			w, _ := pods.WorkloadOf(r.Pod)
			step := HandOverStep(r.Pod, cluster.Workload(w, false).UID, workload.BeginOfDelayedMove(r.Pod, now))
			mark := pods.TimedMark(r.Pod, r.Until)
			if mark != "" && n.hasDisruptedTaint() {
				step.Set[record.AnnotationDoNotDisrupt] = mark
			}
			step.Facts.Deadline = r.Until
			g.Plan = append(g.Plan, step)
		case workload.Evict:
			g.Plan = append(g.Plan, podStep(ActEvictPod, r.Pod))
		}
	}
	return g
}

// stateOfRotation returns record.Anchored if the NodeClaim, which may be nil, has no rotation.
func (s *Snapshot) stateOfRotation(c *NodeClaim) record.State {
	for _, r := range s.Rotations() {
		if c != nil && r.Claim == c.Name {
			return r.State
		}
	}
	return record.Anchored
}

// endOfNode returns when the node of a NodeClaim that is being deleted can end with its pods, or the zero time. Nothing shows a spot notice, so
// each deletion of a spot node counts as one.
func (c *NodeClaim) endOfNode() (end time.Time) {
	if c.Deleting.IsZero() {
		return end
	}
	if c.GracePeriod != nil {
		end = c.Deleting.Add(*c.GracePeriod)
	}
	if c.spotNotice() > 0 {
		end = times.EarlierOf(end, c.Deleting.Add(c.spotNotice()))
	}
	return times.EarlierOf(end, c.ForcedAt)
}

// spotNotice returns how long before its end the cloud announces that it takes the node, or 0 if that is no spot node.
func (c *NodeClaim) spotNotice() time.Duration {
	if c.Labels["karpenter.sh/capacity-type"] != "spot" {
		return 0
	}
	for key := range c.Labels {
		if strings.Contains(key, ".azure.com/") || strings.HasPrefix(key, "cloud.google.com/") {
			return 30 * time.Second
		}
	}
	return 2 * time.Minute // of AWS
}
