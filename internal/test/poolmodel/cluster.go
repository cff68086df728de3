package poolmodel

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Cluster holds what a decision has to ask for.
type Cluster struct {
	Pods       map[string][]*corev1.Pod // by node
	Budgets    []pods.Budget
	Replicas   map[string][]workload.Pod // by the UID of their owner
	Workloads  []workload.State
	DaemonSets map[place.DaemonSetNamed]*corev1.PodSpec
	Volumes    pods.Volumes
	Refusals   map[rotation.RefusalOf]rotation.LaunchRefusal
}

// Clone returns a Cluster that later changes do not reach.
func (c *Cluster) Clone() Cluster {
	out := Cluster{
		map[string][]*corev1.Pod{}, slices.Clone(c.Budgets), maps.Clone(c.Replicas), slices.Clone(c.Workloads), maps.Clone(c.DaemonSets),
		maps.Clone(c.Volumes), maps.Clone(c.Refusals),
	}
	for node, on := range c.Pods {
		for _, pod := range on {
			out.Pods[node] = append(out.Pods[node], pod.DeepCopy())
		}
	}
	return out
}

// Tables returns Reads that lack nothing, and follow later changes.
func (c *Cluster) Tables() rotation.Reads {
	reads := rotation.NothingElse()
	reads.Pods = known.Complete(func(node view.PodsOn) *pods.OnNode { return pods.NewOnNode(c.Pods[string(node)], c.Budgets) })
	reads.DaemonSets = known.Complete(func(key place.DaemonSetNamed) *corev1.PodSpec { return c.DaemonSets[key] })
	reads.Volumes = known.Complete(func(place.AllVolumes) pods.Volumes { return c.Volumes })
	reads.Refusals = known.Complete(func(of rotation.RefusalOf) rotation.LaunchRefusal { return c.Refusals[of] })
	reads.Unschedulable = known.Complete(func(view.UnschedulablePods) []*corev1.Pod { return c.Pods[""] })
	reads.Peers = known.Complete(c.peers)
	reads.Replicas = known.Complete(func(key view.ReplicasOf) []workload.Pod { return c.Replicas[key.Owner] })
	reads.Workloads = known.Complete(func(key view.WorkloadNamed) *workload.State {
		if i := slices.IndexFunc(c.Workloads, func(w workload.State) bool { return w.Workload == key.Workload }); i >= 0 {
			return new(c.Workloads[i])
		}
		return nil
	})
	return reads
}

func (c *Cluster) peers(key place.PeersIn) (found []*corev1.Pod) {
	selector, _ := labels.Parse(key.Selector) // a selector has printed it
	for _, node := range slices.Sorted(maps.Keys(c.Pods)) {
		for _, pod := range c.Pods[node] {
			if node != "" && selector.Matches(labels.Set(pod.Labels)) {
				found = append(found, pod)
			}
		}
	}
	return found
}

// DecideOnDemand decides as the controller does: it begins with nothing, and gets only what it asks for. After each round it calls between,
// which may be nil. It returns the last decision, and all that was asked for.
func (w *World) DecideOnDemand(between func(*rotation.Snapshot)) (d rotation.Decision, asked known.Needs) {
	s := w.CopySnapshot()
	all, t := s.Reads, rotation.NothingRead()
	for s.Reads = t; ; {
		if d = finding.Decide(s, w.Now); len(d.Needs) == 0 {
			return d, asked
		}
		if asked = append(asked, d.Needs...); between != nil {
			between(&s)
		}
		copyNeeds(d.Needs, all.Pods, t.Pods)
		copyNeeds(d.Needs, all.Replicas, t.Replicas)
		copyNeeds(d.Needs, all.Workloads, t.Workloads)
		copyNeeds(d.Needs, all.Quotas, t.Quotas)
		copyNeeds(d.Needs, all.DryRuns, t.DryRuns)
		copyNeeds(d.Needs, all.Successors, t.Successors)
		copyNeeds(d.Needs, all.Volumes, t.Volumes)
		copyNeeds(d.Needs, all.OtherNodes, t.OtherNodes)
		copyNeeds(d.Needs, all.Peers, t.Peers)
		copyNeeds(d.Needs, all.AttachLimits, t.AttachLimits)
		copyNeeds(d.Needs, all.DaemonSets, t.DaemonSets)
		copyNeeds(d.Needs, all.Devices, t.Devices)
		copyNeeds(d.Needs, all.Refusals, t.Refusals)
		copyNeeds(d.Needs, all.Unschedulable, t.Unschedulable)
		copyNeeds(d.Needs, all.Unstarted, t.Unstarted)
		copyNeeds(d.Needs, all.EveryNode, t.EveryNode)
		copyNeeds(d.Needs, all.Launches, t.Launches)
		copyNeeds(d.Needs, all.OtherController, t.OtherController)
	}
}

func copyNeeds[K comparable, V any](needs known.Needs, from, to known.Table[K, V]) {
	for _, key := range known.Of[K](needs) {
		to.Set(key, from.Get(key, nil))
	}
}

// NodesAsked returns the nodes whose pods the decision asks for, in that order.
func (w *World) NodesAsked() (nodes []string) {
	_, asked := w.DecideOnDemand(nil)
	for _, node := range known.Of[view.PodsOn](asked) {
		nodes = append(nodes, string(node))
	}
	return nodes
}

// WorkloadsAsked returns the workloads that the decision asks for.
func (w *World) WorkloadsAsked() (all workload.Counts) {
	_, asked := w.DecideOnDemand(nil)
	for _, key := range known.Of[view.WorkloadNamed](asked) {
		all = append(all, key.Count)
	}
	return all
}

// AddReplica adds a pod to the other pods of an owner.
func (c *Cluster) AddReplica(owner string, p workload.Pod) {
	if c.Replicas == nil {
		c.Replicas = map[string][]workload.Pod{}
	}
	c.Replicas[owner] = append(slices.Clip(c.Replicas[owner]), p)
}

// NewWorkload returns a workload of the namespace default, without its pods.
func NewWorkload(kind, name string, replicas, ready int) workload.State {
	return workload.State{Workload: pods.Workload{Kind: kind, Namespace: "default", Name: name}, Replicas: replicas, Ready: ready}
}
