package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// A placeholder that runs does not show that the pods of the old node can run. These checks do, directly before the drain.

// search returns the search for the pods of the old node. It is due if the surge is ready and the drain has not begun. A Node from a file may
// not say how large it is, and then nobody can tell.
func (r *Underway) search() (q Search, due bool) {
	if r.Phase != PhaseSurge && r.Phase != PhaseRestart && r.Phase != PhaseHooks {
		return Search{}, false
	}
	host, _ := r.SurgeHost()
	return r.Pool.searchFor(r.node, host.Name), !host.Allocatable.Pods().IsZero()
}

// searchFor leaves out stranded pods. They hold up the drain themselves, unless the policy forces it (N-56).
func (s *Snapshot) searchFor(old, surge string) Search {
	moving := slices.DeleteFunc(slices.Clone(s.Pods[old]), func(pod *corev1.Pod) bool { return !pods.NeedsPlace(pod) || s.IsStranded(pod) })
	return Search{Moving: moving, Old: old, Surge: surge, pool: s}
}

func podHasNoPlace(r *Underway) (verdict, Reason) {
	q, due := r.search()
	if !due || r.Pool.Room == nil {
		return goOn, Reason{}
	}
	alternatives := q.Alternatives()
	for _, o := range r.others { // each has its own surge node, but all share the other nodes
		if len(alternatives) > 0 && o.surge != "" {
			q.Moving = append(q.Moving, podsOf(r.Pool.searchFor(o.node, o.surge).unplaced(nil))...)
		}
	}
	var parts []string
	for _, u := range q.unplaced(alternatives) {
		parts = append(parts, fmt.Sprintf("pod %s would have no place: %s", keyOf(u.Pod), u.Why))
	}
	if len(parts) == 0 {
		return goOn, Reason{}
	}
	return r.waitUntil(r.deadline(), fail, Reason{Code: ReasonNoPlace, Message: listSome(parts, maxBlockersInMessage, "; ")})
}

func daemonSetIsNotReady(r *Underway) (verdict, Reason) {
	q, due := r.search()
	if !due || r.Pool.Room == nil {
		return goOn, Reason{}
	}
	var parts []string
	for _, old := range r.Pool.Pods[q.Old] {
		set, _ := pods.WorkloadOf(old)
		if set.Kind != "DaemonSet" || !pods.IsReady(old) || old.DeletionTimestamp != nil {
			continue
		}
		successors := slices.DeleteFunc(slices.Clone(r.Pool.Pods[q.Surge]), func(pod *corev1.Pod) bool { of, _ := pods.WorkloadOf(pod); return !of.Is(set) })
		template := r.Pool.Room.DaemonSets[types.NamespacedName{Namespace: set.Namespace, Name: set.Name}]
		switch {
		case slices.ContainsFunc(successors, pods.IsReady):
		case len(successors) > 0:
			parts = append(parts, fmt.Sprintf("%s is not Ready on node %s: pod %s: %s", set, q.Surge, successors[0].Name, pods.WhyNotReady(successors[0])))
		case template != nil && pods.SuitsAny([]*corev1.Pod{{Spec: *template}}, nil)(r.Pool.Nodes[q.Surge].object()):
			parts = append(parts, fmt.Sprintf("%s has no pod on node %s", set, q.Surge))
		}
	}
	if len(parts) == 0 {
		return goOn, Reason{}
	}
	return r.waitUntil(r.deadline(), fail, Reason{Code: ReasonAwaitingDaemonSets, Message: listSome(parts, maxBlockersInMessage, "; ")})
}

// needsEmptyNode reports whether the attempt gives up its surge node for an empty one (N-54). It does so once. The DaemonSets of a new node get
// time to start, but those of an older node have had it.
func (r *Underway) needsEmptyNode(why Code) bool {
	if r.Phase == PhaseRestart || r.Placeholder == nil || r.Placeholder.Alone {
		return false
	}
	host, _ := r.SurgeHost()
	return why == ReasonNoPlace || why == ReasonAwaitingDaemonSets && r.Pool.surgePath(host, r.start().Add(-r.policy.provisioningTime())) == PathAbsorbed
}

// causedClaims returns the NodeClaims that Karpenter has created for a placeholder since a time, if they are empty and no other rotation uses them.
func (r *Underway) causedClaims(since time.Time) []*NodeClaim {
	return slices.DeleteFunc(r.claimsCreatedDuring(since), func(c *NodeClaim) bool {
		occupied := slices.ContainsFunc(r.Pool.nodesOfClaim(c), func(node string) bool { return slices.ContainsFunc(r.Pool.Pods[node], pods.OccupiesNode) })
		return !c.isForPlaceholder() || occupied || r.otherUserOfClaim(c) != ""
	})
}

func (c *NodeClaim) isForPlaceholder() bool {
	return slices.ContainsFunc(c.Requirements, func(r placeholder.Requirement) bool { return r.Key == placeholder.Marker })
}

// newNodesDoNotFit stops Karpenter, which launches one node after the other if its estimate of their size is too high.
func newNodesDoNotFit(r *Underway) (verdict, Reason) {
	if p := r.Placeholder; p != nil && p.NodeName == "" && p.Waiting.Applies() && r.launchesInVain(p.Created) {
		return fail, Reason{Message: fmt.Sprintf("Karpenter launches one node after the other, and placeholder %s fits none: %s", p.Name, p.Waiting.Message)}
	}
	return goOn, Reason{}
}

// launchesInVain reports whether two empty nodes have come up since a time for each placeholder that waits.
func (r *Underway) launchesInVain(since time.Time) bool {
	arrived := slices.DeleteFunc(r.causedClaims(since), func(c *NodeClaim) bool { return !c.Ready })
	return r.surge == "" && len(arrived) >= 2*(1+r.othersAwaitingSurge())
}

// startupTime is how long a new node may be Ready without taking the placeholder, while a pod waits for the old node.
const startupTime = 30 * time.Second

// NewNodeStalls reports whether a node has come up for the placeholder and does not take it, for example because a startup taint stays (N-52).
func (r *Underway) NewNodeStalls() bool {
	return slices.ContainsFunc(r.causedClaims(r.start()), func(c *NodeClaim) bool {
		n := r.Pool.Nodes[c.NodeName]
		return n.Ready && r.hasPassed(n.ReadySince.Add(startupTime))
	})
}

// FitsOldNode reports whether the old node has room for one more pod, apart from its cordon and taints.
func (r *Underway) FitsOldNode(pod *corev1.Pod) bool {
	node := r.Pool.Nodes[r.node].object()
	node.Spec = corev1.NodeSpec{}
	return len(pods.Place([]*corev1.Pod{pod}, []pods.Host{{Node: node, Pods: r.Pool.Pods[r.node], Open: true}}, r.Pool.Volumes)) == 0
}
