package report

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

const (
	// stuckAfter is how long a drainer has to ask in vain. One refusal can be that of a budget whose status is a moment behind.
	stuckAfter = time.Minute
	// usualDrain is for Karpenter to reach every pod of a deleted node, and usualLaunch for an autoscaler to bring a node.
	usualDrain, usualLaunch = 5 * time.Minute, 5 * time.Minute
)

// StuckDrain is a drain under way that ends only if a person acts (N-467).
type StuckDrain struct {
	Node, NodePool string // NodePool is OtherNodesEntry if none owns the node
	Since          time.Time
	Blockers       []pods.Blocker
	Down           []gaps.Record
}

func (d StuckDrain) String() string {
	var blockers, down []string
	for _, b := range d.Blockers {
		blockers = append(blockers, b.String())
	}
	text := d.describeStop() + ": " + rotation.ListSome(blockers, maxNamesInNote, "; ")
	for _, r := range d.Down {
		down = append(down, DescribeOutage(r))
	}
	if len(down) == 0 {
		return text
	}
	return text + ". Meanwhile, " + human.Some(down, maxNamesInNote)
}

func (d StuckDrain) describeStop() string {
	return fmt.Sprintf("the drain of node %s has been stuck since %s", d.Node, times.FormatTime(d.Since))
}

// brief names only the objects that block the drain.
func (d StuckDrain) brief() string {
	var names []string
	for _, b := range d.Blockers {
		names = append(names, b.Kind+" "+b.Name)
	}
	return d.describeStop() + ", held up by " + someObjects(names, namesOfTask)
}

// remedy is about the first blocker.
func (d StuckDrain) remedy() string {
	const orEnd = ". If the node can come back, you can also end the drain and uncordon it"
	switch first := d.Blockers[0]; {
	case first.Kind == "Pod":
		return "remove do-not-disrupt from the pod, or delete the pod" + orEnd
	case first.CordonMayEnd:
		return "let the budget allow an eviction, or delete the pod that it protects" + orEnd
	}
	return "repair the pods that the budget lacks" + orEnd
}

// DescribeOutage returns a record that lasts as a sentence without its full stop.
func DescribeOutage(r gaps.Record) string {
	what := "has no ready pod"
	if r.Event == gaps.LostMajority {
		what = "has lost its majority"
	}
	return fmt.Sprintf("%s %s since %s", r.Workload(), what, times.FormatTime(r.Time))
}

// stuckDrains are in the order of the names of their nodes.
type stuckDrains []StuckDrain

func (all stuckDrains) problemsOf(pool string) (problems []explain.Problem) {
	for _, d := range all {
		if d.NodePool == pool {
			problems = append(problems, explain.NewProblem(pool, explain.Hindered, rotation.Reason{Code: reason.DrainBlocked, Message: d.String(), Remedy: d.remedy()}))
		}
	}
	return problems
}

func checkStuckDrains(f facts, _ []explain.Problem) []explain.Problem {
	return f.stuck.problemsOf(f.plan.NodePool)
}

// findStuckDrains covers the nodes of these NodePools, or all nodes if there are no names. The objects must have all pods.
func (o Objects) findStuckDrains(ctx context.Context, r GapRecord, pools []pool, names []string, now time.Time) (all stuckDrains, err error) {
	asked := history.ParseAsked(r.watched[history.AskedKey])
	asked.DropEnded(now)
	var drained []*corev1.Node
	for i := range o.Nodes {
		n := &o.Nodes[i]
		if !beginOfLongDrain(n, asked, now).IsZero() && isChosen(names, n.Labels[karpv1.NodePoolLabelKey]) && !isForcedByPolicy(n, pools) {
			drained = append(drained, n)
		}
	}
	if len(drained) == 0 {
		return nil, nil
	}
	read := view.Unread()
	err = o.Observer(cluster.DefaultNamespace).NewReadingWithoutPool(read, false, now).Answer(ctx, func() {
		all = nil
		for _, n := range drained {
			d := StuckDrain{Node: n.Name, NodePool: n.Labels[karpv1.NodePoolLabelKey], Since: beginOfLongDrain(n, asked, now)}
			if d.Blockers = o.lastingBlockers(n, read.OnNode(n.Name), now); len(d.Blockers) > 0 {
				all = append(all, d)
			}
		}
	})
	for i := range all {
		d := &all[i]
		// An upgrade drains several nodes of a pool, and a pod of any of them can be waiting for this one.
		for _, one := range r.Since(time.Time{}, gaps.Gap, gaps.LostMajority) {
			isOfUpgrade := one.NodePool == d.NodePool && one.Time.After(d.Since.Add(-time.Hour))
			if one.Lasts() && (one.Node == d.Node || isOfUpgrade) {
				d.Down = append(d.Down, one)
			}
		}
		if o.NodePool(d.NodePool) == nil {
			d.NodePool = OtherNodesEntry
		}
	}
	slices.SortFunc(all, func(a, b StuckDrain) int { return strings.Compare(a.Node, b.Node) })
	return all, err
}

// beginOfLongDrain returns the zero time unless somebody has been draining the node for a while. A cordon or a taint alone does not show that.
func beginOfLongDrain(n *corev1.Node, asked history.Asked, now time.Time) time.Time {
	requests := asked[n.Name]
	isAskedInVain := cluster.NodeFrom(n).IsDrained() && requests.Until.Sub(requests.From) >= stuckAfter
	switch {
	case n.DeletionTimestamp != nil && (isAskedInVain || now.Sub(n.DeletionTimestamp.Time) >= usualDrain):
		return n.DeletionTimestamp.Time
	case isAskedInVain:
		return requests.From
	}
	return time.Time{}
}

// isForcedByPolicy reports whether a rotation drains the node although its pods block it, as the policy has asked.
func isForcedByPolicy(n *corev1.Node, pools []pool) bool {
	return slices.ContainsFunc(pools, func(p pool) bool {
		c, policy := p.ClaimOnNode(n.Name), validPolicyOf(p.Snapshot)
		return c != nil && c.RotationState() == record.StateDraining && c.GracePeriod != nil && policy != nil && policy.ForceBlockedNodes
	})
}

// lastingBlockers returns why the pods of a drained node do not leave, without what ends by itself.
func (o Objects) lastingBlockers(n *corev1.Node, on *pods.OnNode, now time.Time) []pods.Blocker {
	// A hand-over opens a closed budget, and tasuki ends it after five minutes.
	if slices.ContainsFunc(on.Pods, pods.IsHandedOver) {
		return nil
	}
	// Only Karpenter honours do-not-disrupt. With a deadline, that wait is what the owner has asked for.
	at := slices.IndexFunc(o.NodeClaims, func(c karpv1.NodeClaim) bool { return c.Status.NodeName == n.Name })
	isByKarpenter := at >= 0 && n.DeletionTimestamp != nil
	var leaving []*corev1.Pod
	for _, pod := range on.Pods {
		switch {
		case !pods.OccupiesNode(pod), pod.DeletionTimestamp != nil, isByKarpenter && !pods.IsEvicted(pod):
		case pods.CanEnd(pod) && pod.Status.Phase == corev1.PodRunning: // whatever holds it, it ends by itself
		case !pods.HasDoNotDisrupt(pod, now):
			leaving = append(leaving, pod)
		case !isByKarpenter:
			unprotected := *pod
			unprotected.Annotations = maps.Clone(pod.Annotations)
			delete(unprotected.Annotations, record.AnnotationDoNotDisrupt)
			leaving = append(leaving, &unprotected)
		case o.NodeClaims[at].Spec.TerminationGracePeriod == nil:
			leaving = append(leaving, pod)
		}
	}
	return slices.DeleteFunc(pods.EvictionBlockers(leaving, on.Budgets, now), func(b pods.Blocker) bool {
		return b.Ends || (b.Passes && !o.waitsInVain(b, now))
	})
}

// waitsInVain reports whether a closed budget lacks a pod that fails, or that gets no node.
func (o Objects) waitsInVain(budget pods.Blocker, now time.Time) bool {
	staysDown := func(pod *corev1.Pod) bool {
		p := workload.PodFrom(pod)
		hasNoNode := p.Node.Name == "" && now.Sub(p.Created) >= usualLaunch
		return !pods.HasFinished(pod) && (p.Fails(now) || hasNoNode)
	}
	for i := range o.Budgets {
		if b := &o.Budgets[i]; b.Namespace+"/"+b.Name == budget.Name {
			return slices.ContainsFunc(o.Index.SelectedBy(b), staysDown)
		}
	}
	return false
}

// WhyStuck returns the error with which tasuki status ends, or "". It has the details only if no entry of the answer shows them.
func (s Status) WhyStuck() string {
	var nodes []string
	for _, d := range s.stuck {
		if d.NodePool == OtherNodesEntry && s.OtherNodes == nil {
			return d.String()
		}
		nodes = append(nodes, d.Node)
	}
	if len(nodes) == 0 {
		return ""
	}
	return "the drain of node " + human.Some(nodes, maxNamesInNote) + " is stuck, and needs a person"
}
