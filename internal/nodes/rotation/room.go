package rotation

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Search looks for places for pods that leave a node.
type Search struct {
	Moving []*corev1.Pod
	Old    string
	Surges []string // empty for pods that no new node would take

	pool *Snapshot
}

func podsWithTopology(onNode []*corev1.Pod) (tied []*corev1.Pod) {
	for _, pod := range onNode {
		if len(pods.TopologyKeys(pod)) > 0 && pods.NeedsNewNode(pod) {
			tied = append(tied, pod)
		}
	}
	return tied
}

// isAbandoned reports whether a pod is spread over a label for which the pool has a node with a value that it no longer launches, such as
// a removed zone.
func (s *Snapshot) isAbandoned(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pods.TopologyKeys(pod), func(key string) bool {
		abandoned, known := s.Reads.abandoned.Peek(key)
		if known {
			return abandoned
		}
		for _, n := range s.Nodes {
			value, has := n.Labels[key]
			abandoned = abandoned || has && !placeholder.Allows(s.NodePool.Requirements, key, value)
		}
		s.Reads.abandoned.Remember(key, abandoned)
		return abandoned
	})
}

// Stranded says which pods of a node can run on no other node (N-56).
type Stranded struct {
	Why map[types.NamespacedName]string

	withoutPeers []*corev1.Pod // were taken to keep their domains
}

// Has reports whether the pod is one of them.
func (st Stranded) Has(pod *corev1.Pod) bool { return st.Why[pods.KeyOf(pod)] != "" }

// StrandedOn returns the pods on the node of c, which may be nil, that no new node and no other node would take. Nobody can tell whether
// another node has a free device, so a pod with one needs a new node.
//
// It asks for the peers only if a domain is abandoned. Otherwise they matter so rarely that they are read when the node gets its placeholders.
func (s *Snapshot) StrandedOn(c *NodeClaim) (st Stranded) {
	if c == nil || !c.Deleting.IsZero() || len(s.PodsOn(c.NodeName)) == 0 {
		return st
	}
	knowsPeers := func(tied []*corev1.Pod) bool { return len(tied) > 0 && s.Knows(func() { s.peersOf(tied) }) }
	if st, known := s.Reads.Stranded.Peek(PodsOn(c.NodeName)); known && !knowsPeers(st.withoutPeers) {
		return st
	}
	lacking := s.Ask(func() {
		order := s.orderFor(c)
		if tied := podsWithTopology(order.Pods); slices.ContainsFunc(tied, s.isAbandoned) || knowsPeers(tied) {
			s.addHosts(&order, c.NodeName)
		} else {
			st.withoutPeers = tied
		}
		st.Why = s.withoutPlace(c, order.WithoutNewNode())
	})
	if len(lacking) == 0 {
		s.Reads.Stranded.Remember(PodsOn(c.NodeName), st)
	}
	return st
}

// withoutPlace returns those of the pods that no new node would take which no other node takes, either.
func (s *Snapshot) withoutPlace(c *NodeClaim, noNewNode map[types.NamespacedName]string) map[types.NamespacedName]string {
	if len(noNewNode) == 0 {
		return nil
	}
	withDevices := s.PodsWithDevices(c.NodeName)
	q := Search{Old: c.NodeName, pool: s, Moving: slices.DeleteFunc(slices.Clone(s.PodsOn(c.NodeName)), func(pod *corev1.Pod) bool {
		return noNewNode[pods.KeyOf(pod)] == "" || !pods.NeedsPlace(pod) && !slices.Contains(withDevices, pod)
	})}
	if len(q.Moving) == 0 {
		return nil
	}
	stranded, left := map[types.NamespacedName]string{}, podsOf(q.unplaced(q.Alternatives()))
	for _, pod := range q.Moving {
		if pods.UsesDevices(pod) || slices.Contains(left, pod) {
			stranded[pods.KeyOf(pod)] = "no other node can take it: " + noNewNode[pods.KeyOf(pod)]
		}
	}
	return stranded
}

// mostAlternatives limits how many more nodes a search looks at, because all their pods have to be read.
const mostAlternatives = 10

// Alternatives returns the nodes that could take the pods for which the surge nodes have no place, the youngest first. A node that a rotation uses
// is none of them.
func (q Search) Alternatives() (names []string) {
	s, left := q.pool, q.Moving
	if len(q.Surges) > 0 {
		left = podsOf(q.unplaced(nil))
	}
	if len(left) == 0 {
		return nil
	}
	suits := pods.SuitsAny(left, s.volumesFor(left))
	var found []Node
	for n := range s.allNodes {
		reserved := n.protectedFor() != "" || slices.ContainsFunc(s.Placeholders, func(p Placeholder) bool { return p.NodeName == n.Name })
		if n.Name != q.Old && !slices.Contains(q.Surges, n.Name) && !reserved && s.whyUnusable(n, nil) == "" && !s.isLeaving(n.Brief()) && suits(n.object()) {
			found = append(found, n)
		}
	}
	slices.SortFunc(found, func(a, b Node) int {
		return cmp.Or(b.ReadySince.Compare(a.ReadySince), strings.Compare(a.Name, b.Name))
	})
	for _, n := range found[:min(len(found), mostAlternatives)] {
		names = append(names, n.Name)
	}
	return names
}

// unplaced returns the pods that have no place on the surge nodes and these other nodes.
func (q Search) unplaced(others []string) []pods.Unplaced {
	s, open := q.pool, slices.Concat(q.Surges, others)
	hosts, volumes := make([]pods.Host, len(open)), s.volumesFor(q.Moving)
	for n := range s.allNodes {
		if i := slices.Index(open, n.Name); i >= 0 {
			hosts[i] = pods.Host{Node: n.object(), Open: true}
		}
	}
	for i, name := range open { // allNodes has no order, and the reads need one
		if hosts[i].Open {
			if hosts[i].Pods = s.PodsOn(name); len(volumes) > 0 {
				hosts[i].AttachLimits = s.Reads.AttachLimits.Get(AttachLimitsOf(name), s.needs)
			}
		}
	}
	for _, p := range s.Placeholders {
		if i := slices.Index(open, p.NodeName); i >= 0 {
			hosts[i].Reserved = append(hosts[i].Reserved, p.StandsFor)
		}
	}
	hosts = slices.DeleteFunc(hosts, func(h pods.Host) bool { return h.Node == nil })
	if slices.ContainsFunc(q.Moving, func(pod *corev1.Pod) bool { return len(pods.PeersOf(pod)) > 0 }) {
		hosts = append(hosts, s.closedHosts(q.Moving, func(name string) bool { return name == q.Old || slices.Contains(open, name) })...)
	}
	return pods.Place(q.Moving, hosts, volumes)
}

// closedHosts returns the nodes of the cluster with the peers of some pods on them. Nodes that are leaving do not count for a spread.
func (s *Snapshot) closedHosts(moving []*corev1.Pod, except func(name string) bool) (hosts []pods.Host) {
	peers := s.peersOf(moving)
	for n := range s.allNodes {
		if !except(n.Name) && !s.isLeaving(n.Brief()) {
			hosts = append(hosts, pods.Host{Node: n.object(), Pods: peers[n.Name]})
		}
	}
	return hosts
}

func podsOf(all []pods.Unplaced) (found []*corev1.Pod) {
	for _, u := range all {
		found = append(found, u.Pod)
	}
	return found
}

func (s *Snapshot) allNodes(yield func(Node) bool) {
	for _, n := range s.Nodes {
		if !yield(n) {
			return
		}
	}
	slices.Values(s.Reads.OtherNodes.Get(OtherNodes{}, s.needs))(yield)
}

// object returns the Node as the libraries of the scheduler need it.
func (n Node) object() *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels},
		Spec:       corev1.NodeSpec{Taints: n.Taints, Unschedulable: n.Unschedulable},
		Status:     corev1.NodeStatus{Allocatable: n.Allocatable},
	}
}

// UncheckedFindings returns a warning if rights are missing for some checks (N-58).
func (s *Snapshot) UncheckedFindings() []Reason {
	if len(s.Unchecked) == 0 {
		return nil
	}
	return []Reason{warning("ChecksIncomplete", "grant these rights, as the chart and examples/roles.yaml do",
		"nodes are replaced, but tasuki may not check %s", strings.Join(s.Unchecked, ", or "))}
}
