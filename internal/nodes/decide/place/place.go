// Package place finds out whether the pods of a node can run on other nodes. It knows no rotation and no policy.
package place

import (
	"iter"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Cluster is all that a search looks at.
type Cluster struct {
	Nodes  iter.Seq[Node] // of all pools, in any order
	PodsOn func(node string) []*corev1.Pod
	Reads  *Reads
	Needs  *known.Needs // collects what is not read
}

// Node is a node as the scheduler sees it.
type Node struct {
	Name          string
	Labels        map[string]string
	Taints        []corev1.Taint
	Allocatable   corev1.ResourceList
	Unschedulable bool
	ReadySince    time.Time

	Leaving   bool     // it is being drained
	Free      bool     // it takes pods, and has no placeholder
	Protected bool     // a rotation uses it
	Reserved  []string // the moving pods whose placeholders are on it
}

// Object returns the Node as the libraries of the scheduler need it.
func (n Node) Object() *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels},
		Spec:       corev1.NodeSpec{Taints: n.Taints, Unschedulable: n.Unschedulable},
		Status:     corev1.NodeStatus{Allocatable: n.Allocatable},
	}
}

// Reads holds what is read only when a search asks for it (N-250).
type Reads struct {
	Volumes      known.Table[AllVolumes, pods.Volumes]
	Peers        known.Table[PeersIn, []*corev1.Pod]
	AttachLimits known.Table[AttachLimitsOf, map[string]int]  // by CSI driver
	DaemonSets   known.Table[DaemonSetNamed, *corev1.PodSpec] // nil if it does not exist or may not be read
	Devices      known.Table[DevicesOf, []Devices]
}

// The keys of Reads.
type (
	AllVolumes     struct{}
	AttachLimitsOf string               // a node: how many volumes it can have
	DevicesOf      string               // a node: how many devices it has
	DaemonSetNamed types.NamespacedName // its template

	// PeersIn asks for the pods that a selector selects. The namespace "" means all.
	PeersIn struct{ Namespace, Selector string }
)

// Devices says how many devices a driver publishes for a node.
type Devices struct {
	Driver string
	Count  int
}

// VolumesFor returns the volumes of the cluster if one of the pods has a claim.
func (c Cluster) VolumesFor(some []*corev1.Pod) pods.Volumes {
	for _, pod := range some {
		if len(pods.ClaimsOf(pod)) > 0 {
			return c.Reads.Volumes.Get(AllVolumes{}, c.Needs)
		}
	}
	return nil
}

// PeersOf returns the pods on which the topology of these pods depends, by node.
func (c Cluster) PeersOf(moving []*corev1.Pod) map[string][]*corev1.Pod {
	byNode, asked, seen := map[string][]*corev1.Pod{}, map[PeersIn]bool{}, map[types.NamespacedName]bool{}
	for _, pod := range moving {
		for _, peers := range pods.PeersOf(pod) {
			key := PeersIn{peers.Namespace, peers.Selector.String()}
			if asked[key] {
				continue
			}
			asked[key] = true
			for _, peer := range c.PodsSelectedBy(peers) {
				if !seen[pods.KeyOf(peer)] {
					seen[pods.KeyOf(peer)], byNode[peer.Spec.NodeName] = true, append(byNode[peer.Spec.NodeName], peer)
				}
			}
		}
	}
	return byNode
}

// PodsSelectedBy returns the selected pods of all nodes. They have only their names, labels, nodes and affinities.
func (c Cluster) PodsSelectedBy(peers pods.Peers) []*corev1.Pod {
	return c.Reads.Peers.Get(PeersIn{peers.Namespace, peers.Selector.String()}, c.Needs)
}
