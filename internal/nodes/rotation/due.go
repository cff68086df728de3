package rotation

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// A pod that moves to a node that is due has to move again, and may meet other replicas there. So a rotation marks these nodes (N-47): the
// label keeps placeholders away, and the taint makes the scheduler prefer other nodes for the successors. No mark is needed for safety, so
// a write that fails stops nothing.

// mostAvoided limits the writes of one rotation in a large pool.
const mostAvoided = 100

// nodesToAvoid returns the other nodes that are due and take pods, the most urgent ones first. A node that has opted out stays, so it is none of them.
func (r *Underway) nodesToAvoid() (nodes []Node) {
	var due []*NodeClaim
	for i := range r.Pool.NodeClaims {
		c := &r.Pool.NodeClaims[i]
		n, registered := r.Pool.Nodes[c.NodeName]
		after, rotates := r.policy.DueAfter(c.Life())
		isDue := rotates && r.now.After(after) || c.RequestedRotation() != ""
		// With an ageThreshold below the time that a node needs to start, the surge node itself is due.
		if isDue && registered && c.Name != r.Claim && !c.CreatedDuring(r.start()) && c.Deleting.IsZero() && !n.Unschedulable && !n.optsOut() && r.otherUserOfClaim(c) == "" {
			due = append(due, c)
		}
	}
	slices.SortFunc(due, CompareDeadlines)
	for _, c := range due[:min(len(due), mostAvoided)] {
		nodes = append(nodes, r.Pool.Nodes[c.NodeName])
	}
	return nodes
}

// avoids reports whether the placeholders should not be on a node, because it is marked.
func (r *Underway) avoids(node string) bool {
	return r.Placeholder.Insists && r.Pool.Nodes[node].Labels[placeholder.LabelDue] != ""
}

// poolAsOwner is the owner of marks that stay until the last rotation of a NodePool ends. No NodeClaim can have this name.
func poolAsOwner(pool string) string { return string(KindNodePool) + "/" + pool }

func (r *Underway) markDue(nodes []Node) (plan []Step) {
	owner := r.Claim
	if r.Way.Overlaps { // rotations overlap, and each would take the marks from the next
		owner = poolAsOwner(r.Pool.NodePool.Name)
	}
	for _, n := range nodes {
		if n.avoidedFor() == "" {
			taints := append(withoutDueTaint(n.Taints), corev1.Taint{Key: placeholder.LabelDue, Effect: corev1.TaintEffectPreferNoSchedule})
			plan = append(plan, Step{
				Act: ActMarkDue, On: n.Object, Set: map[string]string{record.AnnotationAvoidedFor: owner}, Due: &DueMark{Labelled: true, Taints: taints},
				Optional: true, Facts: Facts{NodeClaim: r.Claim, Node: n.Name},
			})
		}
	}
	return plan
}

// releaseRoom returns the steps that delete the placeholders. With a paced drain, other rotations create theirs while the pods move. So first the
// label keeps these away from the surge nodes (N-285).
func (r *Underway) releaseRoom() (plan []Step) {
	hosts, _ := r.SurgeHosts()
	for _, n := range hosts {
		if r.Way.Overlaps && r.policy.NodesAtATime(len(r.Pool.NodeClaims)) > 1 && n.avoidedFor() == "" {
			plan = append(plan, Step{
				Act: ActMarkDue, On: n.Object, Set: map[string]string{record.AnnotationAvoidedFor: r.Claim}, Due: &DueMark{Labelled: true, Taints: n.Taints},
				UnlessDenied: true, Facts: Facts{NodeClaim: r.Claim, Node: n.Name},
			})
		}
	}
	return append(plan, r.deletePlaceholder()...)
}

// unmarkDue returns the steps that remove the marks of this rotation. If one fails, the sweep repeats it.
func (r *Underway) unmarkDue() (plan []Step) {
	owners := []string{r.Claim}
	if len(record.ActiveClaims(r.Pool.NodePool.Annotations)) <= 1 {
		owners = append(owners, poolAsOwner(r.Pool.NodePool.Name))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Pool.Nodes)) {
		if n := r.Pool.Nodes[name]; slices.Contains(owners, n.avoidedFor()) {
			step := unmarkDue(n)
			step.Optional = true
			plan = append(plan, step)
		}
	}
	return plan
}

func unmarkDue(n Node) Step {
	return Step{
		Act: ActUnmarkDue, On: n.Object, Clear: []string{record.AnnotationAvoidedFor}, Due: &DueMark{Taints: withoutDueTaint(n.Taints)},
		Facts: Facts{NodeClaim: n.avoidedFor(), Node: n.Name},
	}
}

// avoidedFor returns the NodeClaim whose rotation has marked the node as due, or "".
func (n Node) avoidedFor() string { return n.Annotations[record.AnnotationAvoidedFor] }

func withoutDueTaint(taints []corev1.Taint) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(taints), func(t corev1.Taint) bool { return t.Key == placeholder.LabelDue })
}
