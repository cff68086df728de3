package gentle

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Package workload says what happens to a pod. This file tells it what is known about a node that another program drains.

// drainOf returns how the pods leave a node, and the cluster around that node.
func drainOf(in Input, t Terms) (workload.Drain, workload.MovingCluster) {
	if t.getsNodes {
		return in.Owner.Rules.Drain()
	}
	d := workload.Drain{On: in.Cluster.OnNode(in.Node.Name), Surges: true, HandsOver: !t.isExempt, MayHandOver: t.mayHandOver}
	return d, withoutNewNode{in.Cluster, in}
}

// foreseeObstacle returns why a pod would not be handed over if somebody drained its node now.
func foreseeObstacle(in Input, pod *corev1.Pod, now time.Time) workload.Obstacle {
	d, around := drainOf(in, TermsOf(in))
	if present, hasNoNewNode := around.(withoutNewNode); hasNoNewNode {
		around = withSpareNode{present}
	}
	return d.FateOf(around, pod, now).Obstacle
}

// withoutNewNode is the workload.MovingCluster of a node whose successors no NodePool launches a node for. It foretells no room, because the
// scheduler and the autoscalers soon show that.
type withoutNewNode struct {
	*view.Cluster
	in Input
}

func (withoutNewNode) Stranded() map[types.NamespacedName]string { return nil }
func (withoutNewNode) LeavesWithNode(*corev1.Pod) bool           { return false }
func (withoutNewNode) Arrived() []*corev1.Pod                    { return nil }

// ClaimsFor reads none, because a gentle drain cannot keep a pod for the sake of its data.
func (withoutNewNode) ClaimsFor(*corev1.Pod) pods.Claims { return pods.Claims{} }

// HasHookFrom returns false, because only rotations wait for hooks.
func (withoutNewNode) HasHookFrom(string) bool { return false }

func (a withoutNewNode) SuccessorOf(pod *corev1.Pod) pods.Successor {
	if !a.in.MayHandOver {
		return pods.Successor{}
	}
	return a.TrySuccessor(pod)
}

func (a withoutNewNode) IsLeaving(node string) bool {
	if a.in.Owner != nil {
		return a.in.Owner.Rules.IsLeaving(node)
	}
	return node != a.in.Node.Name && a.NodeNamed(node).Leaving
}

func (a withoutNewNode) EndMakesRoom(old *corev1.Pod, successor string) bool {
	return a.IsInTheWay(old, successor, place.Search{Cluster: a.places(), Old: a.in.Node.Name})
}

func (a withoutNewNode) places() place.Cluster {
	return a.PlacesOn(func(yield func(place.Node) bool) {
		for _, n := range a.ClusterNodes() {
			if !yield(n.Node) {
				return
			}
		}
	})
}

// FitsBeside reports whether a node that nobody drains suits the pod, however full that node is (N-371).
func (a withoutNewNode) FitsBeside(pod *corev1.Pod) bool {
	return suitsOpenNode(a.Cluster, a.SuccessorOf(pod).InPlaceOf(pod))
}

func suitsOpenNode(c *view.Cluster, some ...*corev1.Pod) bool {
	suits := pods.SuitsAny(some, nil)
	return slices.ContainsFunc(c.ClusterNodes(), func(n view.Node) bool { return !n.IsDrained && suits(afterItsStart(n)) })
}

// afterItsStart returns the node without the taints that Kubernetes and the cloud remove once it works.
func afterItsStart(n view.Node) *corev1.Node {
	ofStart := []string{corev1.TaintNodeNotReady, "node.cloudprovider.kubernetes.io/uninitialized"}
	node := &corev1.Node{}
	node.Name, node.Labels = n.Name, n.Labels
	node.Spec.Taints = slices.DeleteFunc(slices.Clone(n.Taints), func(t corev1.Taint) bool { return slices.Contains(ofStart, t.Key) })
	return node
}

// withSpareNode adds what a plan assumes: nobody else drains a node, and an empty copy of the drained node exists (N-377).
type withSpareNode struct{ withoutNewNode }

// FitsBeside reports whether a node takes the successor of a pod, although the pod counts for its affinity and its spread.
func (a withSpareNode) FitsBeside(pod *corev1.Pod) bool {
	if len(pods.TopologyKeys(pod)) == 0 || !pods.CanJudge(pod) {
		return true
	}
	successor := new(*a.SuccessorOf(pod).InPlaceOf(pod))
	successor.Name += "/successor"
	moving := []*corev1.Pod{successor}
	peers := a.places().PeersOf(moving)
	hosts := a.places().DrainedHost(moving, a.in.Node.Name)
	for _, n := range a.ClusterNodes() {
		if n.Name == a.in.Node.Name {
			n.Name += "-spare"
			n.Labels = labels.Merge(n.Labels, labels.Set{corev1.LabelHostname: n.Name})
		}
		node := WithoutDrain(afterItsStart(n))
		node.Status.Allocatable = n.Allocatable
		hosts = append(hosts, pods.Host{Node: node, Pods: peers[n.Name], Open: true})
	}
	return len(pods.Place(moving, hosts, nil)) == 0
}

// hostsIn implements hosts.
type hostsIn struct {
	in  Input
	now time.Time
}

func (h hostsIn) isNodeComing(pod types.NamespacedName) bool {
	return h.in.Cluster.AllLaunches().PromiseNodeTo(pod, h.now)
}

func (h hostsIn) isPoolLaunching() bool {
	return h.in.Owner != nil && slices.ContainsFunc(h.in.Owner.Pool.Claims, func(c Claim) bool {
		isStarting := !c.Ready || h.now.Sub(c.ReadySince) < startLimit
		return isStarting && c.Deleting.IsZero() && h.now.Sub(c.Created) < pods.LongestDelay
	})
}

func (h hostsIn) isNodeDown(name string) bool { return h.in.Cluster.NodeNamed(name).IsDown }

// isFullFor goes by a pod of this drain that has had no node for as long as an autoscaler may take to answer.
func (h hostsIn) isFullFor(pod *corev1.Pod) bool {
	hasWaitedInVain := func(next *corev1.Pod) bool {
		isOfDrain := slices.ContainsFunc(h.in.pods(), func(old *corev1.Pod) bool { return pods.ParentOf(old) == pods.ParentOf(next) })
		return isOfDrain && h.now.Sub(pods.UnschedulableSince(next)) >= autoscalerTime && onlyLacksRoom(next) && !h.isNodeComing(pods.KeyOf(next))
	}
	return h.in.Owner == nil && slices.ContainsFunc(h.in.Cluster.WaitingPods(), hasWaitedInVain) && lacksRoom(h.in, pod)
}

// onlyLacksRoom is false for a pod that an autoscaler may pass over although it can add nodes.
func onlyLacksRoom(pod *corev1.Pod) bool {
	return pods.NeedsNewNode(pod) && len(pods.ClaimsOf(pod)) == 0 && !pods.HasRequiredAffinity(pod)
}
