package rotation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Room is what the search for places needs to know beside the pool. The caller reads it only if Searches returns something.
type Room struct {
	Nodes        []Node                    // of the whole cluster, but without those of the pool
	Pods         map[string][]*corev1.Pod  // of the nodes that Search.Alternatives names, unless the Snapshot has them
	Peers        map[string][]*corev1.Pod  // those that pods.PeersOf names for the moving pods, by node
	AttachLimits map[string]map[string]int // by node and CSI driver
	Devices      map[string][]Devices      // by node; only if the old node has pods with devices

	// Asked holds the namespaces and selectors whose pods Peers contains.
	Asked map[[2]string]bool

	// DaemonSets holds the templates of those on the old nodes. One that could not be read is left out.
	DaemonSets map[types.NamespacedName]*corev1.PodSpec
}

// KnowsPeers reports whether the Room, which may be nil, has all pods on which the topology of these pods depends.
func (room *Room) KnowsPeers(moving []*corev1.Pod) bool {
	return room != nil && !slices.ContainsFunc(moving, func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(pods.PeersOf(pod), func(p pods.Peers) bool { return !room.Asked[p.Key()] })
	})
}

// Search looks for places for pods that leave a node.
type Search struct {
	Moving []*corev1.Pod
	Old    string
	Surges []string // empty for pods that no new node would take

	// OnlyPeers is set if the search only chooses the domains of placeholders. It then looks at no single node.
	OnlyPeers bool

	pool *Snapshot
}

// Searches returns the searches on which the decision depends: for each surge that is ready, for the pods that no new node would take,
// and for the domains of placeholders.
func (s *Snapshot) Searches(now time.Time) []Search {
	var all []Search
	askForPeers := func(node string) {
		if tied := podsWithTopology(s.Pods[node]); len(tied) > 0 {
			all = append(all, Search{Moving: tied, Old: node, OnlyPeers: true, pool: s})
		}
	}
	rotations := s.Rotations()
	for _, r := range s.Underway(rotations, now) {
		if q, due := r.search(); due {
			all = append(all, q)
		}
		if r.needsPlaceholder {
			askForPeers(r.node)
		}
	}
	if p := s.Governance.Policy; p != nil && !p.Surgeless && len(s.Pods) > 0 && s.groupIsOpen(p, rotations, now) {
		if c := s.SurveyClaims(p, now, rotations...).First(); c != nil {
			askForPeers(c.NodeName)
		}
	}
	isAbandoned := s.abandonedDomains()
	for i := range s.NodeClaims {
		if c := &s.NodeClaims[i]; c.Deleting.IsZero() && slices.ContainsFunc(s.Pods[c.NodeName], isAbandoned) {
			askForPeers(c.NodeName)
		}
	}
	for q := range s.searchesWithoutNewNode {
		all = append(all, q)
	}
	return all
}

func podsWithTopology(onNode []*corev1.Pod) (tied []*corev1.Pod) {
	for _, pod := range onNode {
		if len(pods.TopologyKeys(pod)) > 0 && pods.NeedsNewNode(pod) {
			tied = append(tied, pod)
		}
	}
	return tied
}

// abandonedDomains returns a function that reports whether a pod is spread over a label for which the pool has a node with a value that
// it no longer launches, such as a removed zone. Only then do the commands read the peers of all nodes.
func (s *Snapshot) abandonedDomains() func(*corev1.Pod) bool {
	known := map[string]bool{}
	return func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(pods.TopologyKeys(pod), func(key string) bool {
			if _, ok := known[key]; !ok {
				known[key] = false
				for _, n := range s.Nodes {
					value, has := n.Labels[key]
					known[key] = known[key] || has && !placeholder.Allows(s.NodePool.Requirements, key, value)
				}
			}
			return known[key]
		})
	}
}

// searchesWithoutNewNode yields a search for each inspected node with pods that no new node would take, and why none would.
func (s *Snapshot) searchesWithoutNewNode(yield func(Search, map[types.NamespacedName]string) bool) {
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if len(s.Pods[c.NodeName]) == 0 || !c.Deleting.IsZero() {
			continue
		}
		order := s.orderFor(c)
		s.addHosts(&order, c.NodeName)
		why := order.WithoutNewNode()
		if len(why) == 0 {
			continue
		}
		withDevices := s.PodsWithDevices(c.NodeName)
		moving := slices.DeleteFunc(slices.Clone(order.Pods), func(pod *corev1.Pod) bool {
			return why[pods.KeyOf(pod)] == "" || !pods.NeedsPlace(pod) && !slices.Contains(withDevices, pod)
		})
		if len(moving) > 0 && !yield(Search{Moving: moving, Old: c.NodeName, pool: s}, why) {
			return
		}
	}
}

// FindStranded sets Stranded (N-56). Call it after Room is complete. Nobody can tell whether another node has a free device, so a pod
// with a device needs a new node.
func (s *Snapshot) FindStranded() {
	s.Stranded = map[types.NamespacedName]string{}
	for q, why := range s.searchesWithoutNewNode {
		left := podsOf(q.unplaced(q.Alternatives()))
		for _, pod := range q.Moving {
			if pods.UsesDevices(pod) || slices.Contains(left, pod) {
				s.Stranded[pods.KeyOf(pod)] = "no other node can take it: " + why[pods.KeyOf(pod)]
			}
		}
	}
}

// IsStranded reports whether the pod can run on no other node.
func (s *Snapshot) IsStranded(pod *corev1.Pod) bool { return s.Stranded[pods.KeyOf(pod)] != "" }

// mostAlternatives limits how many more nodes a search looks at, because all their pods have to be read.
const mostAlternatives = 10

// Alternatives returns the nodes that could take the pods for which the surge nodes have no place, the youngest first. A node that a rotation uses
// is none of them.
func (q Search) Alternatives() (names []string) {
	s, left := q.pool, q.Moving
	if len(q.Surges) > 0 {
		left = podsOf(q.unplaced(nil))
	}
	if len(left) == 0 || q.OnlyPeers {
		return nil
	}
	suits := pods.SuitsAny(left, s.Volumes)
	var found []Node
	for n := range s.allNodes {
		reserved := n.protectedFor() != "" || slices.ContainsFunc(s.Placeholders, func(p Placeholder) bool { return p.NodeName == n.Name })
		if n.Name != q.Old && !slices.Contains(q.Surges, n.Name) && !reserved && s.whyUnusable(n, nil) == "" && !s.isLeaving(n) && suits(n.object()) {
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
	hosts := make([]pods.Host, len(open))
	for n := range s.allNodes {
		if i := slices.Index(open, n.Name); i >= 0 {
			hosts[i] = pods.Host{Node: n.object(), Open: true, AttachLimits: s.Room.AttachLimits[n.Name], Pods: s.Pods[n.Name]}
			if hosts[i].Pods == nil {
				hosts[i].Pods = s.Room.Pods[n.Name]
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
		hosts = append(hosts, s.closedHosts(func(name string) bool { return name == q.Old || slices.Contains(open, name) })...)
	}
	return pods.Place(q.Moving, hosts, s.Volumes)
}

// closedHosts returns the nodes of the cluster with the peers on them. Nodes that are leaving do not count for a spread.
func (s *Snapshot) closedHosts(except func(name string) bool) (hosts []pods.Host) {
	for n := range s.allNodes {
		if !except(n.Name) && !s.isLeaving(n) {
			hosts = append(hosts, pods.Host{Node: n.object(), Pods: s.Room.Peers[n.Name]})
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
	slices.Values(s.Room.Nodes)(yield)
}

// object returns the Node as the libraries of the scheduler need it.
func (n Node) object() *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels},
		Spec:       corev1.NodeSpec{Taints: n.Taints, Unschedulable: n.Unschedulable},
		Status:     corev1.NodeStatus{Allocatable: n.Allocatable},
	}
}

// uncheckedFindings returns a warning if rights are missing for some checks (N-58).
func (s *Snapshot) uncheckedFindings() []Reason {
	if len(s.Unchecked) == 0 {
		return nil
	}
	return []Reason{warning("ChecksIncomplete", "grant these rights, as the chart and examples/roles.yaml do",
		"nodes are replaced, but tasuki may not check %s", strings.Join(s.Unchecked, ", or "))}
}
