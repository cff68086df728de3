package rotation

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// Only this file reads and writes karpenter.sh/do-not-disrupt on a Node, and the annotations that say why it is there.

// protectionMark is what a Node stores about its protection. The zero value protects nothing.
type protectionMark struct {
	rotation string  // the NodeClaim in whose rotation the node has a part
	keptFor  Purpose // that outlasts a rotation
}

// withMark returns the step with the difference between the annotations of a node and the mark that it should have.
func (st Step) withMark(n Node, want protectionMark) Step {
	st.On, st.Facts.Node = n.Object, n.Name
	st.setIfChanged(n, record.AnnotationSurgeFor, want.rotation)
	st.setIfChanged(n, record.AnnotationKeptFor, string(want.keptFor))
	isOver := want == protectionMark{}
	protects := !isOver && (len(st.Set) > 0 || st.Act == ActProtectNode || st.Act == ActKeepNode)
	if protects && !n.hasDoNotDisrupt() { // a mark of a user stays theirs (N-51)
		st.setIfChanged(n, record.AnnotationDoNotDisrupt, "true")
		st.setIfChanged(n, record.AnnotationDoNotDisruptOwned, "true")
	}

	keyIf := func(isMeant bool, key string) []string {
		if !isMeant {
			return nil
		}
		return record.KeysPresent(n.Annotations, key)
	}
	st.Clear = slices.Concat(
		keyIf(want.rotation == "", record.AnnotationSurgeFor),
		keyIf(isOver, record.AnnotationDoNotDisruptOwned),
		st.Clear,
		keyIf(isOver && n.hasOurMark(), record.AnnotationDoNotDisrupt),
		keyIf(want.keptFor == "", record.AnnotationKeptFor),
	)
	return st
}

// setIfChanged lets the step set an annotation, unless the value is empty or the node has it.
func (st *Step) setIfChanged(n Node, key, value string) {
	if value != "" && n.Annotations[key] != value {
		st.Set = labels.Merge(st.Set, labels.Set{key: value})
	}
}

// keepFor returns the step after which a node is kept for this purpose, or for none. It returns false if that is so already.
func keepFor(n Node, why Purpose) (Step, bool) {
	st := Step{Act: ActKeepNode, Facts: Facts{Reason: string(why)}}
	if why == "" {
		st.Act = ActReleaseNode
	}
	lacksMark := why != "" && n.isOpenToKarpenter()
	if why == n.keptFor() && !lacksMark {
		return Step{}, false
	}
	return st.withMark(n, markInRotation(n.protectedFor(), why)), true
}

func (n Node) keptFor() Purpose { return Purpose(n.Annotations[record.AnnotationKeptFor]) }

// forFreeze is what d492a87 writes for ForHalfEmpty and ForReplicas.
const forFreeze Purpose = "freeze"

// storedPurpose returns what a node is kept for, in the words of this release.
func (s *Snapshot) storedPurpose(n Node) Purpose {
	if n.keptFor() != forFreeze {
		return n.keptFor()
	}
	c := s.ClaimOnNode(n.Name)
	if c != nil && c.LastError() != "" {
		return ForHalfEmpty
	}
	return ForReplicas
}

// releaseCommand returns how a person ends the protection of a half-empty node. The sweep then removes the rest of the mark.
func releaseCommand(n Node) string {
	return "kubectl annotate node " + n.Name + " " + record.AnnotationKeptFor + "-"
}

func (n Node) hasDoNotDisrupt() bool { return n.Annotations[record.AnnotationDoNotDisrupt] == "true" }

func (n Node) hasOurMark() bool { return n.Annotations[record.AnnotationDoNotDisruptOwned] == "true" }

// isOpenToKarpenter reports whether do-not-disrupt has no value at all.
func (n Node) isOpenToKarpenter() bool { return n.Annotations[record.AnnotationDoNotDisrupt] == "" }

// protectedFor returns the NodeClaim whose rotation protects the node, or "".
func (n Node) protectedFor() string { return n.Annotations[record.AnnotationSurgeFor] }

// mayBeKept reports whether the node stays, and do-not-disrupt has no value of somebody else.
func (n Node) mayBeKept() bool {
	return !n.Deleting && (n.isOpenToKarpenter() || n.hasOurMark())
}

// optsOut reports whether somebody other than tasuki has set do-not-disrupt to "true" on the Node (N-23).
func (n *Node) optsOut() bool {
	return n.hasDoNotDisrupt() && !n.hasOurMark()
}
