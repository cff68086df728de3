package place

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Search looks for places for pods that leave a node.
type Search struct {
	Cluster
	Moving []*corev1.Pod
	Old    string
	Surges []string // empty for pods that no new node would take

	// SharesRoom lets the pods go to the nodes of other rotations, as the scheduler does when their placeholders are gone.
	SharesRoom bool
}

// Unplaced returns the pods that have a place neither on the surge nodes nor on other nodes (N-53). Each of the rivals has its own surge nodes, but
// all share the other nodes. With SharesRoom, the pods that come first get the room.
func (q Search) Unplaced(rivals iter.Seq[Search]) []pods.Unplaced {
	alternatives := q.alternatives()
	if len(alternatives) > 0 && !q.SharesRoom {
		for rival := range rivals {
			q.Moving = append(q.Moving, podsOf(rival.unplacedOn(nil))...)
		}
	}
	return q.unplacedOn(alternatives)
}

// Stranded returns the pods that no other node takes. Nobody can tell whether another node has a free device, so that includes all pods with one.
func (q Search) Stranded() []*corev1.Pod {
	if len(q.Moving) == 0 {
		return nil
	}
	left := podsOf(q.unplacedOn(q.alternatives()))
	return slices.DeleteFunc(slices.Clone(q.Moving), func(pod *corev1.Pod) bool { return !pods.UsesDevices(pod) && !slices.Contains(left, pod) })
}

// mostAlternatives limits how many more nodes a search looks at, because all their pods have to be read.
const mostAlternatives = 10

// alternatives returns the free nodes that could take the pods for which the surge nodes have no place, the youngest first.
func (q Search) alternatives() (names []string) {
	left := q.Moving
	if len(q.Surges) > 0 {
		left = podsOf(q.unplacedOn(nil))
	}
	if len(left) == 0 {
		return nil
	}
	suits := pods.SuitsAny(left, q.VolumesFor(left))
	var found []Node
	for n := range q.Nodes {
		isAvailable := n.Free && (!n.Protected || q.SharesRoom)
		if isAvailable && n.Name != q.Old && !slices.Contains(q.Surges, n.Name) && suits(n.Object()) {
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

// unplacedOn returns the pods that have no place on the surge nodes and these other nodes.
func (q Search) unplacedOn(others []string) []pods.Unplaced {
	volumes := q.VolumesFor(q.Moving)
	return pods.Place(q.Moving, q.hosts(slices.Concat(q.Surges, others), volumes), volumes)
}

// hosts returns the nodes that may take pods, and after them those that only count as topology domains.
func (q Search) hosts(open []string, volumes pods.Volumes) []pods.Host {
	hosts := make([]pods.Host, len(open))
	for n := range q.Nodes {
		if i := slices.Index(open, n.Name); i >= 0 {
			hosts[i] = pods.Host{Node: n.Object(), Open: true, Reserved: n.Reserved}
		}
	}
	for i, name := range open { // the nodes have no order, and the reads need one
		if hosts[i].Open {
			if hosts[i].Pods = q.PodsOn(name); len(volumes) > 0 {
				hosts[i].AttachLimits = q.Reads.AttachLimits.Get(AttachLimitsOf(name), q.Needs)
			}
		}
	}
	hosts = slices.DeleteFunc(hosts, func(h pods.Host) bool { return h.Node == nil })
	if slices.ContainsFunc(q.Moving, func(pod *corev1.Pod) bool { return len(pods.PeersOf(pod)) > 0 }) {
		hosts = slices.Concat(hosts, q.ClosedHosts(q.Moving, append(slices.Clip(open), q.Old)...), q.DrainedHost(q.Moving, q.Old))
	}
	return hosts
}

// ClosedHosts returns the nodes of the cluster with the peers of some pods on them. Nodes that are leaving do not count for a spread.
func (c Cluster) ClosedHosts(moving []*corev1.Pod, except ...string) (hosts []pods.Host) {
	peers := c.PeersOf(moving)
	for n := range c.Nodes {
		if !n.Leaving && !slices.Contains(except, n.Name) {
			hosts = append(hosts, pods.Host{Node: n.Object(), Pods: peers[n.Name]})
		}
	}
	return hosts
}

// DrainedHost returns a node as the scheduler sees it while its pods leave: it takes none, but still counts as a domain.
func (c Cluster) DrainedHost(moving []*corev1.Pod, name string) []pods.Host {
	for n := range c.Nodes {
		if n.Name == name {
			n.Taints = append(slices.Clip(n.Taints), corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
			return []pods.Host{{Node: n.Object(), Pods: c.PeersOf(moving)[name]}}
		}
	}
	return nil
}

func podsOf(all []pods.Unplaced) (found []*corev1.Pod) {
	for _, u := range all {
		found = append(found, u.Pod)
	}
	return found
}
