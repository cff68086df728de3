package waiters

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// This file finds the pending pods that no other node can take, however many Karpenter launches.

// pinned returns the newest pod whose selector, node affinity or local volume allows only this node.
func (d Drain) pinned(overdue []*corev1.Pod) List {
	volumes := d.places().VolumesFor(overdue)
	own, next := d.Node.Object(), replacementOf(d.Node).Object()
	for _, pod := range slices.Backward(overdue) {
		suits := pods.SuitsAny([]*corev1.Pod{pod}, volumes)
		if !suits(own) || suits(next) {
			continue
		}
		isAlternative := func(n view.Node) bool { return !n.IsDrained && suits(n.Object()) }
		if !slices.ContainsFunc(d.Cluster.ClusterNodes(), isAlternative) {
			return List{{Why: fmt.Sprintf("pod %s can run only on this node", pods.KeyOf(pod)), Since: pods.UnschedulableSince(pod)}}
		}
	}
	return nil
}

// replacementOf returns a node that differs only in its name. The drivers of local volumes repeat that name in labels of their own.
func replacementOf(old place.Node) place.Node {
	next := old
	next.Name += "-next"
	next.Labels = maps.Clone(old.Labels)
	for key, value := range old.Labels {
		if value == old.Name || value == old.Labels[corev1.LabelHostname] {
			next.Labels[key] = next.Name
		}
	}
	return next
}

// forNeighbours returns the pods whose affinity only pods of this node satisfy, such as the next step of a pipeline.
func (d Drain) forNeighbours(overdue []*corev1.Pod) (all List) {
	for _, pod := range overdue {
		var needed []*corev1.Pod
		for _, other := range d.pods() {
			// Each new node gets the pods of DaemonSets, too.
			if pods.OccupiesNode(other) && pods.MustJoin(pod, other) {
				needed = append(needed, other)
			}
		}
		if len(needed) > 0 && !d.hasNeighbourElsewhere(pod) {
			all = append(all, Waiter{Why: fmt.Sprintf("pod %s can run only beside pod %s", pods.KeyOf(pod), needed[0].Name), Needs: needed})
		}
	}
	return all
}

func (d Drain) hasNeighbourElsewhere(pod *corev1.Pod) bool {
	takesPods := func(node string) bool {
		return node != "" && node != d.Node.Name && !d.Cluster.NodeNamed(node).IsDrained
	}
	for _, selected := range pods.PeersToJoin(pod) {
		for _, other := range d.places().PodsSelectedBy(selected) {
			if pods.MustJoin(pod, other) && takesPods(other.Spec.NodeName) {
				return true
			}
		}
	}
	return false
}

// places serves only the reads, so it needs no nodes.
func (d Drain) places() place.Cluster { return d.Cluster.PlacesOn(nil) }
