package rotation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/known"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Reads holds what is read only when a decision asks for it (N-250). A check simply gets what it needs. If that is not read, the decision
// has no plan and lists it in Needs, and the caller reads it and decides again.
type Reads struct {
	Pods            known.Table[PodsOn, *pods.OnNode]
	Replicas        known.Table[ReplicasOf, []Replica]
	Workloads       known.Table[WorkloadNamed, *pods.Workload] // nil if it does not exist
	Volumes         known.Table[AllVolumes, pods.Volumes]
	OtherNodes      known.Table[OtherNodes, []Node]
	Peers           known.Table[PeersIn, []*corev1.Pod]
	AttachLimits    known.Table[AttachLimitsOf, map[string]int]  // by CSI driver
	DaemonSets      known.Table[DaemonSetNamed, *corev1.PodSpec] // nil if it does not exist or may not be read
	Devices         known.Table[DevicesOf, []Devices]
	Refusals        known.Table[RefusalOf, LaunchRefusal]
	Unschedulable   known.Table[UnschedulablePods, []*corev1.Pod]
	OtherController known.Table[OtherController, string] // the name of its pod, or ""

	// These follow from the others. Nobody has to read them.
	Stranded  known.Table[PodsOn, Stranded]
	abandoned known.Table[string, bool] // by label, see isAbandoned
}

// NothingRead returns the Reads with which a pass begins.
func NothingRead() Reads {
	return Reads{
		known.New[PodsOn, *pods.OnNode](), known.New[ReplicasOf, []Replica](), known.New[WorkloadNamed, *pods.Workload](),
		known.New[AllVolumes, pods.Volumes](), known.New[OtherNodes, []Node](), known.New[PeersIn, []*corev1.Pod](),
		known.New[AttachLimitsOf, map[string]int](), known.New[DaemonSetNamed, *corev1.PodSpec](), known.New[DevicesOf, []Devices](),
		known.New[RefusalOf, LaunchRefusal](), known.New[UnschedulablePods, []*corev1.Pod](), known.New[OtherController, string](),
		known.New[PodsOn, Stranded](), known.New[string, bool](),
	}
}

// NothingElse returns the Reads of a cluster that has nothing but the pool. A model replaces the tables that it has values for.
func NothingElse() Reads {
	return Reads{
		Pods: known.Empty[PodsOn, *pods.OnNode](), Replicas: known.Empty[ReplicasOf, []Replica](), Workloads: known.Empty[WorkloadNamed, *pods.Workload](),
		Volumes: known.Empty[AllVolumes, pods.Volumes](), OtherNodes: known.Empty[OtherNodes, []Node](), Peers: known.Empty[PeersIn, []*corev1.Pod](),
		AttachLimits: known.Empty[AttachLimitsOf, map[string]int](), DaemonSets: known.Empty[DaemonSetNamed, *corev1.PodSpec](),
		Devices: known.Empty[DevicesOf, []Devices](), Refusals: known.Empty[RefusalOf, LaunchRefusal](),
		Unschedulable: known.Empty[UnschedulablePods, []*corev1.Pod](), OtherController: known.Empty[OtherController, string](),
	}
}

// Count returns how many values are read.
func (t *Reads) Count() int {
	return t.Pods.Len() + t.Replicas.Len() + t.Workloads.Len() + t.Volumes.Len() + t.OtherNodes.Len() + t.Peers.Len() + t.AttachLimits.Len() +
		t.DaemonSets.Len() + t.Devices.Len() + t.Refusals.Len() + t.Unschedulable.Len() + t.OtherController.Len()
}

// The keys of Reads.
type (
	PodsOn         string               // a node: its pods and their PodDisruptionBudgets
	AttachLimitsOf string               // a node: how many volumes it can have
	DevicesOf      string               // a node: how many devices it has
	RefusalOf      string               // the UID of a placeholder: why Karpenter launches no node for it
	DaemonSetNamed types.NamespacedName // its template

	AllVolumes        struct{}
	OtherNodes        struct{} // those of the cluster that are not of the pool
	UnschedulablePods struct{}
	OtherController   struct{} // node-rotation-controller, which would write the same annotations

	// ReplicasOf asks for the pods of an owner. They all have this value of the label, unless that is "".
	ReplicasOf struct{ Namespace, Owner, Label, Value string }

	// WorkloadNamed asks for a workload. If fewer replicas are ready than before a drain, the answer says which ones are not.
	WorkloadNamed struct {
		Kind, Namespace, Name string
		ReadyBefore           int
		WithMembers           bool // it lists all pods instead
	}

	// PeersIn asks for the pods that a selector selects. The namespace "" means all.
	PeersIn struct{ Namespace, Selector string }
)

// Replica is one pod of a workload that runs several.
type Replica struct {
	Owner  string // UID of the controller of the pod, such as a ReplicaSet
	Ready  bool
	Broken bool      // it has been down for pods.RecoveryTime
	Node   NodeBrief // without a name if the pod has none yet
}

// NodeBrief is enough to tell whether a Node is leaving. A Replica keeps no more, because each pool has its own copy of all replicas of its workloads.
type NodeBrief struct {
	Name, Claim string
	Leaving     bool // it is being deleted, or Karpenter has tainted it
}

// Brief returns the node as a NodeBrief.
func (n Node) Brief() NodeBrief {
	return NodeBrief{Name: n.Name, Claim: n.Claim, Leaving: n.Deleting || n.DisruptionTaint() != ""}
}

// LaunchRefusal is what Karpenter last said about a placeholder. It is zero if Karpenter said nothing.
type LaunchRefusal struct {
	Message string
	At      time.Time
}

// Ask runs code that uses the snapshot, and returns what it got without having it. Its results count only if that is nothing. Outside of
// Ask and Decide, the use of something that is not read panics.
func (s *Snapshot) Ask(use func()) known.Needs {
	if s.needs == nil {
		s.needs = &known.Needs{}
		defer func() { s.needs = nil }()
	}
	before := len(*s.needs)
	use()
	return (*s.needs)[before:]
}

// Knows is Ask for results that the caller can do without. It asks for nothing, and reports whether the results count.
func (s *Snapshot) Knows(use func()) bool {
	lacking := len(s.Ask(use))
	if s.needs != nil {
		*s.needs = (*s.needs)[:len(*s.needs)-lacking]
	}
	return lacking == 0
}

// Lacks reports whether the decision so far rests on something that is not read.
func (s *Snapshot) Lacks() bool { return s.needs != nil && len(*s.needs) > 0 }

var emptyNode = pods.NewOnNode(nil, nil)

// OnNode returns the pods of a node and their PodDisruptionBudgets. A NodeClaim without a node has none.
func (s *Snapshot) OnNode(node string) *pods.OnNode {
	if node != "" {
		if on := s.Reads.Pods.Get(PodsOn(node), s.needs); on != nil {
			return on
		}
	}
	return emptyNode
}

// PodsOn returns the pods of a node. Do not change the result.
func (s *Snapshot) PodsOn(node string) []*corev1.Pod { return s.OnNode(node).Pods }

// BudgetsOn returns the budgets that select a pod of the node. Do not change the result.
func (s *Snapshot) BudgetsOn(node string) []pods.Budget { return s.OnNode(node).Budgets }

// volumesFor returns the volumes of the cluster if one of the pods has a claim.
func (s *Snapshot) volumesFor(some []*corev1.Pod) pods.Volumes {
	for _, pod := range some {
		if len(pods.ClaimsOf(pod)) > 0 {
			return s.Reads.Volumes.Get(AllVolumes{}, s.needs)
		}
	}
	return nil
}

// workloadNow returns the state of a workload, and whether it exists. One that was deleted wants no replica. Ready is of the time before
// the drain, or 0.
func (s *Snapshot) workloadNow(before pods.Workload) (pods.Workload, bool) {
	if w := s.Reads.Workloads.Get(WorkloadNamed{before.Kind, before.Namespace, before.Name, before.Ready, false}, s.needs); w != nil {
		return *w, true
	}
	return pods.Workload{}, false
}

func (s *Snapshot) replicasOf(pod *corev1.Pod) []Replica {
	key := ReplicasOf{Namespace: pod.Namespace, Owner: pods.OwnerOf(pod)}
	key.Label, key.Value = pods.RevisionOf(pod)
	return s.Reads.Replicas.Get(key, s.needs)
}

// peersOf returns the pods on which the topology of these pods depends, by node.
func (s *Snapshot) peersOf(moving []*corev1.Pod) map[string][]*corev1.Pod {
	byNode, asked, seen := map[string][]*corev1.Pod{}, map[PeersIn]bool{}, map[types.NamespacedName]bool{}
	for _, pod := range moving {
		for _, peers := range pods.PeersOf(pod) {
			key := PeersIn{peers.Namespace, peers.Selector.String()}
			if asked[key] {
				continue
			}
			asked[key] = true
			for _, peer := range s.Reads.Peers.Get(key, s.needs) {
				if !seen[pods.KeyOf(peer)] {
					seen[pods.KeyOf(peer)], byNode[peer.Spec.NodeName] = true, append(byNode[peer.Spec.NodeName], peer)
				}
			}
		}
	}
	return byNode
}

// OtherControllerPod returns the name of a running pod of node-rotation-controller, or "".
func (s *Snapshot) OtherControllerPod() string {
	return s.Reads.OtherController.Get(OtherController{}, s.needs)
}
