package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Package exposure says what can interrupt a workload. This file tells it what a plan knows about the nodes that no NodePool owns.

// otherView is what those nodes mean for any workload. As in a NodePool, the next pod can land on any node that suits it.
type otherView struct {
	nodes map[string]rotation.Node // by name

	// These have the nodes as the scheduler sees them when nobody drains them.
	groups    []gentle.Group
	uncovered []*corev1.Node // have the label of a NodePool that the input lacks

	unseen       gentle.Terms // of a node that the input does not show
	installation exposure.Installation
	now          time.Time
}

func (o Objects) newOtherView(installation exposure.Installation, all []*inventory.Workload, now time.Time) otherView {
	v := otherView{nodes: map[string]rotation.Node{}, installation: installation, now: now}
	var nodes []*corev1.Node
	for i := range o.Nodes {
		n := cluster.NodeFrom(&o.Nodes[i])
		if !n.IsOther() && len(o.NodePools) > 0 {
			continue
		}
		v.nodes[n.Name] = n
		nodes = append(nodes, &o.Nodes[i])
		if !n.IsOther() && installation.LacksKarpenter {
			v.uncovered = append(v.uncovered, gentle.WithoutDrain(&o.Nodes[i]))
		}
	}
	names := make([]string, len(all))
	for i, w := range all {
		if w.Outcome != exposure.NoReplicas {
			names[i] = w.Name
		}
	}
	v.groups, v.unseen = gentle.GroupsOf(nodes, names), gentle.OnUnseenNode(names)
	return v
}

// podOf returns a pod of the workload that runs on one of the nodes, or nil.
func (v otherView) podOf(w *inventory.Workload) *corev1.Pod {
	for _, pod := range w.Pods {
		if _, isHere := v.nodes[pod.Spec.NodeName]; isHere {
			return pod
		}
	}
	return nil
}

// mayUse reports whether the workload has a pod on one of these nodes, or may get one there.
func mayUse(w *inventory.Workload, nodes []*corev1.Node) bool {
	if len(nodes) == 0 {
		return false
	}
	suits := pods.SuitsAny([]*corev1.Pod{w.Sample}, nil)
	hasNextPod := !w.IsPlaced() || (w.Kind != "Pod" && !w.IsPinned)
	return slices.ContainsFunc(nodes, func(n *corev1.Node) bool {
		runsThere := slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == n.Name })
		return runsThere || (hasNextPod && suits(n))
	})
}

// suitsNextPod reports whether the scheduler may put a new pod of the workload on one of the nodes.
func (v otherView) suitsNextPod(w *inventory.Workload) bool {
	suits := pods.SuitsAny([]*corev1.Pod{w.Sample}, nil)
	return slices.ContainsFunc(v.groups, func(g gentle.Group) bool { return slices.ContainsFunc(g.Nodes, suits) })
}

// termsFor returns the terms of each group that the workload may use.
func (v otherView) termsFor(w *inventory.Workload) (all []gentle.Terms) {
	for _, g := range v.groups {
		if mayUse(w, g.Nodes) {
			all = append(all, g.Terms)
		}
	}
	return all
}

// withOtherNodes adds what only the nodes without a NodePool do to the workload.
func (v otherView) withOtherNodes(f exposure.Facts, r resident, nodes []gentle.Terms) exposure.Facts {
	f.Pool = exposure.Pool{HasNoPool: true}
	// Only Karpenter skips the pods that tolerate its taint, and only Karpenter honours do-not-disrupt.
	f.Budget, f.EndsWithNode = r.AskedBudget, false
	if r.Protection > 0 {
		f.NoSecondPod = cmp.Or(f.NoSecondPod, workload.Obstacle{Code: workload.Protected})
	}
	isLateWithRoom := slices.ContainsFunc(nodes, func(terms gentle.Terms) bool {
		return gentle.Ask(gentle.Question{Pod: r.Sample, Node: terms, Start: r.Start.WithoutQuotaWait()}, v.now).WhyLate != ""
	})
	f.IsLateByQuota = f.WhyNoHandOver != "" && !isLateWithRoom
	if mayUse(r.Workload, v.uncovered) {
		f.WhyNoHandOver = "a node with the label karpenter.sh/nodepool gets no gentle drain here"
		f.WhyLateTurn, f.IsLateByQuota = f.WhyNoHandOver, false
	}
	return f
}

// judgeOtherNodes adds the verdict about the workloads that run on those nodes, that may come there, or that no NodePool takes.
func (o Objects) judgeOtherNodes(ctx context.Context, n *OtherNodes, found *residents, now time.Time) error {
	v := o.newOtherView(n.installation, found.all, now)
	var here []resident
	var judged []exposure.Workload
	for _, w := range found.all {
		switch {
		case !w.NeedsProof() && !found.hasPool[w]:
			judged = append(judged, exposure.WithoutProof(w.Subject, w.Outcome, w.Why))
		case w.NeedsProof() && (!found.hasPool[w] || len(v.termsFor(w)) > 0):
			here = append(here, resident{Workload: w})
		}
	}
	obstacles, stuck, crowded, err := o.findObstacles(ctx, v, here)
	mayTaint, besidePinned := v.mayBeTainted(found), v.findPinnedPods(here)
	for i, r := range here {
		nodes := slices.Concat(v.termsFor(r.Workload), []gentle.Terms{v.unseen}, besidePinned.termsFor(r.Workload))
		f := v.withOtherNodes(factsOf(r, v.installation, nodes, now), r, nodes)
		f.NoSecondPod = cmp.Or(f.NoSecondPod, obstacles[i])
		if node := crowded[r.Workload]; node != "" {
			f.WhyNoHandOver = "the pods of node " + node + " compete for room on the other nodes, so no eviction waits there until you add a node"
			f.WhyLateTurn, f.IsLateByQuota = f.WhyNoHandOver, false
		}
		f.Budget.KeepsFailingPod = stuck[r.Workload]
		f.AcceptsSpot = o.AcceptsSpot
		f.IsInNodePool = found.hasPool[r.Workload]
		f.RunsElsewhere = f.IsInNodePool && v.podOf(r.Workload) == nil
		f.TaintHelps = mayTaint && !toleratesAddonsOnly(r.Sample)
		f.CanMove = f.IsInNodePool && r.Kind != "Pod" && !r.IsPinned
		f.MayReturn = v.suitsNextPod(r.Workload)
		judged = append(judged, exposure.Judge(f))
	}
	n.Assessment = explain.Assess(n.Problems, failedMoves(OtherNodesEntry, v.nodes, found.all, n.installation))
	n.Conclusion = explain.Conclude(n.headline(), n.Doubts)
	basis := found.Basis
	basis.IsOfOtherNodes = true
	basis.Assumed = slices.Concat(v.assumptions(), basis.Assumed)
	basis.Unchecked = withFailingNodes(basis.Unchecked, n.Problems)
	if n.Reservation != "" && slices.ContainsFunc(judged, func(w exposure.Workload) bool { return w.NeedsGentleDrains }) {
		basis.Unchecked = append(slices.Clip(basis.Unchecked), mayNotWorkForEveryPod)
	}
	n.Workloads = exposure.NewVerdict(judged, basis)
	return err
}

// mayBeTainted reports whether all that needs these nodes would still get them: their DaemonSets, and the workloads that no NodePool takes.
func (v otherView) mayBeTainted(found *residents) bool {
	return !slices.ContainsFunc(found.all, func(w *inventory.Workload) bool {
		if w.Sample == nil || w.Kind == "Node" { // a static pod asks no scheduler
			return false
		}
		isDaemonHere := w.Outcome == exposure.DaemonSet && (v.podOf(w) != nil || !w.IsPlaced())
		return (isDaemonHere || !found.hasPool[w]) && !toleratesAddonsOnly(w.Sample)
	})
}

func toleratesAddonsOnly(pod *corev1.Pod) bool {
	tainted := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: exposure.AddonsOnly, Value: "true", Effect: corev1.TaintEffectNoSchedule}}}}
	return pods.SuitsAny([]*corev1.Pod{{Spec: corev1.PodSpec{Tolerations: pod.Spec.Tolerations}}}, nil)(tainted)
}

func (v otherView) assumptions() []string {
	nodes := "nodes"
	if !v.installation.LacksKarpenter && len(v.nodes) > 0 {
		nodes = "nodes without a NodePool"
	}
	assumed := []string{
		"Assumed: " + nodes + " are drained one at a time, and another node that suits the pods has room for them.",
		"Assumed: a new pod starts as fast as the last one, and only drainers that the workloads or the nodes show are at work (docs/nodes/reference/drainers.md).",
	}
	for _, n := range v.nodes {
		if limit, ok := gentle.LimitOfDeletion(n.View()); ok {
			return append(assumed, "Drain a node group of EKS before you delete it. A deletion ends all its nodes after "+
				human.Duration(limit)+", whatever a PodDisruptionBudget says.")
		}
	}
	return assumed
}

// findObstacles returns for each workload what only a dry run has against its hand-over, and the pods that no drain can evict.
// It also returns for a workload one of its nodes whose drain is an ordinary one, because room is short.
func (o Objects) findObstacles(ctx context.Context, v otherView, all []resident) (obstacles []workload.Obstacle, stuck stuckPods, crowded map[*inventory.Workload]string, err error) {
	obstacles = make([]workload.Obstacle, len(all))
	in := gentle.Input{Cluster: view.Unread()}
	if v.installation.HasWebhook && !o.FromFiles { // only then do dry runs show anything
		in.MayHandOver = true
	}
	err = o.Observer(cluster.DefaultNamespace).NewReadingWithoutPool(in.Cluster, in.MayHandOver, v.now).Answer(ctx, func() {
		stuck = stuckPods{}
		for i, r := range all {
			if pod := v.podOf(r.Workload); pod != nil {
				in.Node = v.nodes[pod.Spec.NodeName].View()
				obstacles[i] = r.obstacleAround(in, pod, v.now)
				stuck.add(r.Workload, v.nodes, in.Cluster, v.now)
			}
		}
		crowded = v.findCrowdedNodes(in, all)
	})
	return obstacles, stuck, crowded, err
}

func (v otherView) findCrowdedNodes(in gentle.Input, all []resident) map[*inventory.Workload]string {
	crowded, competes := map[*inventory.Workload]string{}, map[string]bool{}
	for _, r := range all {
		for _, pod := range r.Pods {
			n, isHere := v.nodes[pod.Spec.NodeName]
			if _, isAsked := competes[n.Name]; isHere && !isAsked {
				in.Node = n.View()
				competes[n.Name] = gentle.CompetesForRoom(in, v.now)
			}
			if competes[n.Name] {
				crowded[r.Workload] = n.Name
			}
		}
	}
	return crowded
}
