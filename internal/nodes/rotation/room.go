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

	// DaemonSets holds the templates of those on the old nodes. One that could not be read is left out.
	DaemonSets map[types.NamespacedName]*corev1.PodSpec
}

// Search looks for places for pods that leave a node.
type Search struct {
	Moving     []*corev1.Pod
	Old, Surge string // Surge is empty for pods that no new node would take
	pool       *Snapshot
}

// Searches returns the searches on which the decision depends: for each surge that is ready, and for the pods that no new node would take.
func (s *Snapshot) Searches(now time.Time) []Search {
	var all []Search
	for _, r := range s.Underway(s.Rotations(), now) {
		if q, due := r.search(); due {
			all = append(all, q)
		}
	}
	for q := range s.searchesWithoutNewNode {
		all = append(all, q)
	}
	return all
}

// searchesWithoutNewNode yields a search for each inspected node with pods that no new node would take.
func (s *Snapshot) searchesWithoutNewNode(yield func(Search, *placeholder.Order) bool) {
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		if len(s.Pods[c.NodeName]) == 0 || !c.Deleting.IsZero() {
			continue
		}
		order := s.orderFor(c)
		moving := slices.DeleteFunc(slices.Clone(order.Pods), func(pod *corev1.Pod) bool { return !pods.NeedsPlace(pod) || order.WhyNoNewNode(pod) == "" })
		if len(moving) > 0 && !yield(Search{Moving: moving, Old: c.NodeName, pool: s}, &order) {
			return
		}
	}
}

// FindStranded sets Stranded (N-56). Call it after Room is complete.
func (s *Snapshot) FindStranded() {
	s.Stranded = map[types.NamespacedName]string{}
	for q, order := range s.searchesWithoutNewNode {
		for _, u := range q.unplaced(q.Alternatives()) {
			s.Stranded[keyOf(u.Pod)] = "no other node can take it: " + order.WhyNoNewNode(u.Pod)
		}
	}
}

// IsStranded reports whether the pod can run on no other node.
func (s *Snapshot) IsStranded(pod *corev1.Pod) bool { return s.Stranded[keyOf(pod)] != "" }

func keyOf(pod *corev1.Pod) types.NamespacedName {
	return types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
}

// mostAlternatives limits how many more nodes a search looks at, because all their pods have to be read.
const mostAlternatives = 10

// Alternatives returns the nodes that could take the pods for which the surge node has no place, the youngest first. A node that a rotation uses
// is none of them.
func (q Search) Alternatives() (names []string) {
	s, left := q.pool, q.Moving
	if q.Surge != "" {
		left = podsOf(q.unplaced(nil))
	}
	if len(left) == 0 {
		return nil
	}
	suits := pods.SuitsAny(left, s.Volumes)
	var found []Node
	for n := range s.allNodes {
		reserved := n.protectedFor() != "" || slices.ContainsFunc(s.Placeholders, func(p Placeholder) bool { return p.NodeName == n.Name })
		if n.Name != q.Old && n.Name != q.Surge && !reserved && s.whyUnusable(n, nil) == "" && !s.isLeaving(n) && suits(n.object()) {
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

// unplaced returns the pods that have no place on the surge node and these other nodes. Nodes that are leaving do not count for a spread.
func (q Search) unplaced(others []string) []pods.Unplaced {
	s, open := q.pool, append([]string{q.Surge}, others...)
	needsPeers := slices.ContainsFunc(q.Moving, func(pod *corev1.Pod) bool { return len(pods.PeersOf(pod)) > 0 })
	hosts := make([]pods.Host, len(open))
	for n := range s.allNodes {
		if i := slices.Index(open, n.Name); i >= 0 {
			hosts[i] = pods.Host{Node: n.object(), Open: true, AttachLimits: s.Room.AttachLimits[n.Name], Pods: s.Pods[n.Name]}
			if hosts[i].Pods == nil {
				hosts[i].Pods = s.Room.Pods[n.Name]
			}
		} else if needsPeers && n.Name != q.Old && !s.isLeaving(n) {
			hosts = append(hosts, pods.Host{Node: n.object(), Pods: s.Room.Peers[n.Name]})
		}
	}
	return pods.Place(q.Moving, slices.DeleteFunc(hosts, func(h pods.Host) bool { return h.Node == nil }), s.Volumes)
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
