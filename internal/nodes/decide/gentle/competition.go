package gentle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// A successor comes before its neighbours, so it always gets the last place. In a plain drain, a replica under a budget can get that place, and
// the drain may end only then. So where pods compete for room outside of NodePools, the drain is an ordinary one (N-371).

const (
	// mostComparedNodes limits of how many nodes a decision reads the pods. More suitable nodes than these count as room for all pods.
	mostComparedNodes = 20
	// firstComparedNodes are tried before the others are read. They have enough room in most groups.
	firstComparedNodes = 3
	// mostDrainedNodes limits how many of the nodes that are cordoned together count.
	mostDrainedNodes = 10
)

// isOrdinary reports whether no eviction waits on a node that no NodePool owns.
func isOrdinary(in Input, now time.Time) bool { return hasNoOpenNode(in) || CompetesForRoom(in, now) }

// hasNoOpenNode reports whether no node that nobody drains suits any pod that has to leave. A move under way goes on.
func hasNoOpenNode(in Input) bool {
	if slices.ContainsFunc(in.pods(), pods.IsHandedOver) {
		return false
	}
	leaving := slices.DeleteFunc(slices.Clone(in.pods()), func(pod *corev1.Pod) bool { return !workload.NeedsSuccessor(pod) })
	return !suitsOpenNode(in.Cluster, leaving...)
}

// CompetesForRoom reports whether the drain of a node that no NodePool owns is an ordinary one. That is so if a replica or a Rollout under a budget
// has to leave, and the pods that fit on other nodes alone do not fit there together.
func CompetesForRoom(in Input, now time.Time) bool {
	if slices.ContainsFunc(in.pods(), pods.IsHandedOver) { // its successor has the place already
		return false
	}
	drained := drainedTogether(in, now)
	hasGuardedReplica := func(on *pods.OnNode) bool {
		return slices.ContainsFunc(on.Pods, func(pod *corev1.Pod) bool {
			isReplica := func(b pods.Budget) bool { return b.Expected > 1 && b.Selects(pod) }
			hasBudget := slices.ContainsFunc(on.Budgets, isReplica) || mayLoseSuccessor(pod, on.Budgets)
			return hasBudget && !pods.IsOfController(pod, pod.Namespace) && stillNeedsPlace(in, pod)
		})
	}
	if !slices.ContainsFunc(drained, hasGuardedReplica) {
		return false
	}
	var moving []*corev1.Pod
	for _, on := range drained {
		for _, pod := range on.Pods {
			if stillNeedsPlace(in, pod) {
				moving = append(moving, pod)
			}
		}
	}
	moving = append(moving, leftWithoutNode(in, moving, now)...)
	open := openNodesFor(in, moving)
	if len(moving) < 2 || len(open) > mostComparedNodes {
		return false
	}
	if len(open) > firstComparedNodes && len(unplacedOn(in, open[:firstComparedNodes], moving)) == 0 {
		return false
	}
	// A pod without any place competes with nobody. So a full group still waits for its autoscaler.
	fitsAlone := func(left pods.Unplaced) bool { return len(unplacedOn(in, open, []*corev1.Pod{left.Pod})) == 0 }
	return slices.ContainsFunc(unplacedOn(in, open, moving), fitsAlone)
}

// mayLoseSuccessor reports whether the pod is of a Rollout with a budget. If its hand-over ends early, it is given back, and its successor loses
// its place (N-376).
func mayLoseSuccessor(pod *corev1.Pod, budgets []pods.Budget) bool {
	return pods.IsOfRollout(pod) && slices.ContainsFunc(budgets, func(b pods.Budget) bool { return b.Selects(pod) })
}

// drainedTogether returns the pods of the node, and then those of the nodes that were cordoned with it.
func drainedTogether(in Input, now time.Time) []*pods.OnNode {
	all := []*pods.OnNode{in.Cluster.OnNode(in.Node.Name)}
	if !in.Node.IsDrained {
		return all
	}
	cordoned, _ := cordonedWith(in.Node, in.Cluster.ClusterNodes(), now)
	for _, n := range cordoned {
		if n.Name != in.Node.Name && len(all) < mostDrainedNodes {
			all = append(all, in.Cluster.OnNode(n.Name))
		}
	}
	return all
}

// stillNeedsPlace also counts a pod that stops, until its successor has a node. The evictions of a drain come one after the other.
func stillNeedsPlace(in Input, pod *corev1.Pod) bool {
	if pod.DeletionTimestamp == nil {
		return workload.AsksForSuccessor(pod)
	}
	if !hasSizeInOwner(pod) {
		return false
	}
	owner := in.Cluster.Workload(pods.ParentOf(pod), true)
	if owner == nil {
		return false
	}
	placed := 0
	for _, p := range owner.Pods {
		if !p.Terminating && p.Node.Name != "" {
			placed++
		}
	}
	return placed < owner.Replicas
}

// leftWithoutNode returns the pods that have lost their nodes in the present drains, and are of other workloads than these.
func leftWithoutNode(in Input, moving []*corev1.Pod, now time.Time) []*corev1.Pod {
	if !in.Node.IsDrained {
		return nil
	}
	_, began := cordonedWith(in.Node, in.Cluster.ClusterNodes(), now)
	waiting := slices.DeleteFunc(in.Cluster.WaitingPods(), func(next *corev1.Pod) bool {
		isCounted := slices.ContainsFunc(moving, func(old *corev1.Pod) bool { return pods.ParentOf(old) == pods.ParentOf(next) })
		return isCounted || pods.UnschedulableSince(next).Before(began) || !pods.IsKeptOutByDrain(next)
	})
	return waiting[:min(len(waiting), waiters.MostWorkloads)]
}

// lacksRoom reports whether the successor of a pod fits on no node that nobody drains.
func lacksRoom(in Input, pod *corev1.Pod) bool {
	moving := []*corev1.Pod{pod}
	open := openNodesFor(in, moving)
	return len(open) <= mostComparedNodes && len(unplacedOn(in, open, moving)) > 0
}

// openNodesFor returns the nodes that nobody drains, and that suit one of the pods. It stops when it has more than are compared.
func openNodesFor(in Input, moving []*corev1.Pod) (open []*corev1.Node) {
	suits := pods.SuitsAny(moving, nil)
	for _, n := range in.Cluster.ClusterNodes() {
		if len(open) > mostComparedNodes {
			break
		}
		node := afterItsStart(n)
		node.Status.Allocatable = n.Allocatable
		if n.Name != in.Node.Name && !n.IsDrained && !n.IsDown && suits(node) {
			open = append(open, node)
		}
	}
	return open
}

func unplacedOn(in Input, open []*corev1.Node, moving []*corev1.Pod) []pods.Unplaced {
	hosts := make([]pods.Host, len(open))
	for i, node := range open {
		hosts[i] = pods.Host{Node: node, Pods: in.Cluster.PodsOn(node.Name), Open: true}
	}
	return pods.Place(moving, hosts, nil)
}

// crowdedNamespaces returns those whose pods compete for room in a quota. A successor would keep the new pod of another workload from being
// created, and the owner of that pod would back off for minutes. That is foreseen if the quota has no room for a successor of each pod on several nodes
// which are cordoned together. On one node, it shows when a hand-over has lost its room to other pods.
func crowdedNamespaces(in Input, now time.Time) sets.Set[string] {
	drained := drainedTogether(in, now)
	crowded := sets.New[string]()
	for _, pod := range in.pods() {
		if !workload.HasParent(pod) || !in.MayHandOver || crowded.Has(pod.Namespace) {
			continue
		}
		hasLostRoom := pods.IsHandedOver(pod) && in.Cluster.MoveOf(pod, now).LacksSuccessor() && in.Cluster.QuotasIn(pod.Namespace).Count(pod)
		if hasLostRoom || (len(drained) > 1 && competesForQuota(in, pod.Namespace, drained)) {
			crowded.Insert(pod.Namespace)
		}
	}
	return crowded
}

func competesForQuota(in Input, namespace string, drained []*pods.OnNode) bool {
	quotas := in.Cluster.QuotasIn(namespace)
	var leaving []*corev1.Pod
	nodes := sets.New[string]()
	for _, on := range drained {
		for _, pod := range on.Pods {
			if pod.Namespace == namespace && quotas.Count(pod) && stillNeedsPlace(in, pod) {
				leaving = append(leaving, pod)
				nodes.Insert(pod.Spec.NodeName)
			}
		}
	}
	return nodes.Len() > 1 && quotas.FullFor(leaving...) != ""
}
