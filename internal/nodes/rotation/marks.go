package rotation

import (
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// protectNode returns the step that protects a node during the rotation of a NodeClaim (N-50), and with cordon also
// cordons it. It returns false if the node is protected already.
func protectNode(n Node, claim string, cordon bool) (Step, bool) {
	set := n.missingProtection()
	if n.Annotations[record.AnnotationSurgeFor] != claim {
		set[record.AnnotationSurgeFor] = claim
	}
	st := Step{Act: ActProtectNode, On: n.Object, Set: set, Facts: Facts{NodeClaim: claim, Node: n.Name}}
	if cordon && !n.Unschedulable {
		st.Unschedulable = new(true)
		if n.Annotations[record.AnnotationCordoned] != "true" {
			set[record.AnnotationCordoned] = "true"
		}
	}
	return st, len(set) > 0 || st.Unschedulable != nil
}

func (n Node) missingProtection() map[string]string {
	set := map[string]string{}
	if n.Annotations[record.AnnotationDoNotDisrupt] != "true" {
		set[record.AnnotationDoNotDisrupt] = "true"
		if n.Annotations[record.AnnotationDoNotDisruptOwned] != "true" {
			set[record.AnnotationDoNotDisruptOwned] = "true"
		}
	}
	return set
}

// keepNode returns the step that protects a node beyond one rotation (N-310).
func keepNode(n Node, why Purpose) Step {
	set := n.missingProtection()
	set[record.AnnotationKeptFor] = string(why)
	return Step{Act: ActKeepNode, On: n.Object, Set: set, Facts: Facts{Node: n.Name, Reason: string(why)}}
}

// releaseNode returns the step that undoes keepNode, or false if there is nothing to undo. A rotation that protects the node goes on doing so.
func releaseNode(n Node) (Step, bool) {
	st := Step{Act: ActReleaseNode, On: n.Object, Clear: record.KeysPresent(n.Annotations, record.AnnotationKeptFor), Facts: Facts{Node: n.Name}}
	if n.protectedFor() == "" && n.Annotations[record.AnnotationDoNotDisruptOwned] == "true" {
		st.Clear = append(st.Clear, record.KeysPresent(n.Annotations, record.AnnotationDoNotDisruptOwned, record.AnnotationDoNotDisrupt)...)
	}
	return st, n.keptFor() != ""
}

// unprotectForGood is unprotectNode and releaseNode in one step.
func unprotectForGood(n Node, claim string) Step {
	st := unprotectNode(n.withPurpose(""), claim)
	st.Clear = append(st.Clear, record.KeysPresent(n.Annotations, record.AnnotationKeptFor)...)
	return st
}

func (n Node) keptFor() Purpose { return Purpose(n.Annotations[record.AnnotationKeptFor]) }

func (n Node) withPurpose(why Purpose) Node {
	n.Annotations = labels.Merge(n.Annotations, labels.Set{record.AnnotationKeptFor: string(why)})
	return n
}

// mayBeKept reports whether the node stays, and do-not-disrupt has no value of somebody else.
func (n Node) mayBeKept() bool {
	return !n.Deleting && (n.Annotations[record.AnnotationDoNotDisrupt] == "" || n.Annotations[record.AnnotationDoNotDisruptOwned] == "true")
}

// unprotectNode returns the step that removes what protectNode has set. What was there before stays (N-51), and so does what keepNode needs.
func unprotectNode(n Node, claim string) Step {
	st := Step{Act: ActUnprotectNode, On: n.Object, Facts: Facts{NodeClaim: claim, Node: n.Name}}
	st.Clear = record.KeysPresent(n.Annotations, record.AnnotationSurgeFor, record.AnnotationDoNotDisruptOwned, record.AnnotationCordoned, record.AnnotationWaitsForPods, record.AnnotationLeavingAt)
	if n.keptFor() != "" {
		st.Clear = slices.DeleteFunc(st.Clear, func(key string) bool { return key == record.AnnotationDoNotDisruptOwned })
	} else if n.Annotations[record.AnnotationDoNotDisruptOwned] == "true" {
		st.Clear = append(st.Clear, record.KeysPresent(n.Annotations, record.AnnotationDoNotDisrupt)...)
	}
	if n.Annotations[record.AnnotationCordoned] == "true" && n.Unschedulable {
		st.Unschedulable = new(false)
	}
	if n.Labels[corev1.LabelNodeExcludeBalancers] == excludedByTasuki {
		st.Labels = map[string]string{corev1.LabelNodeExcludeBalancers: ""}
	}
	return st
}

const excludedByTasuki = "tasuki"

// leaveBalancers returns the step that takes a node out of load balancers, as Karpenter does before its first eviction (N-290). It returns false if
// the node has left them.
func leaveBalancers(n Node, f Facts) (Step, bool) {
	_, hasLeft := n.Labels[corev1.LabelNodeExcludeBalancers]
	return Step{Act: ActLeaveBalancers, On: n.Object, Labels: map[string]string{corev1.LabelNodeExcludeBalancers: excludedByTasuki}, UnlessDenied: true, Facts: f}, !hasLeft
}

// awaitPods returns the step that keeps new pods away from a node until its jobs have ended, or a PodDisruptionBudget allows the drain.
func awaitPods(n Node, f Facts, now time.Time) Step {
	st := Step{Act: ActAwaitPods, On: n.Object, Set: map[string]string{record.AnnotationWaitsForPods: times.FormatTime(now)}, Facts: f}
	if f.ForBudget {
		st.Set[record.AnnotationBudgetWaitAt] = times.FormatTime(now)
	} else {
		st.Clear = record.KeysPresent(n.Annotations, record.AnnotationBudgetWaitAt)
	}
	if !n.Unschedulable {
		st.Set[record.AnnotationCordoned], st.Unschedulable = "true", new(true)
	}
	return st
}

// announceDrain returns the step that tells the programs with hooks that the node is leaving (N-190).
func announceDrain(n Node, f Facts, now time.Time) Step {
	return Step{Act: ActAnnounceDrain, On: n.Object, Set: map[string]string{record.AnnotationLeavingAt: times.FormatTime(now)}, Facts: f}
}

// protectedFor returns the NodeClaim whose rotation protects the node, or "".
func (n Node) protectedFor() string { return n.Annotations[record.AnnotationSurgeFor] }

// waitsForPods reports whether the node takes no new pods until its jobs have ended. During a rotation it does not matter.
func (n Node) waitsForPods() bool {
	return n.Annotations[record.AnnotationWaitsForPods] != "" && n.Annotations[record.AnnotationSurgeFor] == ""
}

// waitsForBudget reports whether that wait began because of a PodDisruptionBudget.
func (n Node) waitsForBudget() bool {
	return n.waitsForPods() && n.Annotations[record.AnnotationBudgetWaitAt] != ""
}

// lastBudgetWait returns when the last such wait began. A time that cannot be read counts as long ago, so that the cordon ends.
func (n Node) lastBudgetWait(now time.Time) time.Time {
	at, _ := record.ReadStamp(n.Annotations, record.AnnotationBudgetWaitAt).Past(now)
	return at
}

// optsOut reports whether somebody other than tasuki has set do-not-disrupt to "true" on the Node (N-23).
func (n *Node) optsOut() bool {
	return n.Annotations[record.AnnotationDoNotDisrupt] == "true" && n.Annotations[record.AnnotationDoNotDisruptOwned] != "true"
}

// listHooks returns the names and owners of the hooks on the Node, or "" if there is none.
func (n Node) listHooks() string {
	var hooks []string
	for _, key := range slices.Sorted(maps.Keys(n.Annotations)) {
		name, isHook := strings.CutPrefix(key, record.AnnotationHookPrefix)
		if owner := n.Annotations[key]; isHook && owner != "" {
			hooks = append(hooks, name+" of "+owner)
		} else if isHook {
			hooks = append(hooks, name)
		}
	}
	return strings.Join(hooks, ", ")
}

// hasHookFrom reports whether a hook on the Node names an owner in this namespace, such as "shop/orders-db".
func (n Node) hasHookFrom(namespace string) bool {
	for key, owner := range n.Annotations {
		if strings.HasPrefix(key, record.AnnotationHookPrefix) && strings.HasPrefix(owner, namespace+"/") {
			return true
		}
	}
	return false
}

func hasOurAnnotations(n Node) bool {
	for key := range n.Annotations {
		if strings.HasPrefix(key, record.Prefix) {
			return true
		}
	}
	return false
}
