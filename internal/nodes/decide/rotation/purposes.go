package rotation

import (
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
)

// A rotation makes spare room, which Karpenter's consolidation uses within seconds. So tasuki protects a node for as long as it has a plan for it,
// and no longer (N-310). Only this file says which nodes these are. protect.go and half_empty.go collect the facts, and protection_mark.go writes.

// Purpose says why tasuki protects a node.
type Purpose string

// The purposes. All but the first are values of record.AnnotationKeptFor.
const (
	ForRotation  Purpose = "rotation"  // it is the old node or a surge node (N-50)
	ForHalfEmpty Purpose = "halfEmpty" // an attempt has moved some of its pods, and has ended (N-311)
	ForReplicas  Purpose = "replicas"  // it has an old pod of a workload that such an attempt has left short
	ForImage     Purpose = "image"     // it has drifted, and the new image is suspect (N-348) or on trial (N-443)
	ForPods      Purpose = "pods"      // it is new, or has received pods
	ForTurn      Purpose = "turn"      // it waits for its turn
	ForWindow    Purpose = "window"    // one of its pods moves only in a window (N-315)
	ForDatabase  Purpose = "database"  // the window is open, and Karpenter would force such a pod against its budget (N-514)
	ForJobs      Purpose = "jobs"      // one of its Jobs may still finish (N-502)
)

// purposeRule is one row of purposes.
type purposeRule struct {
	name  Purpose
	holds func(nodeFacts) bool
	ends  string // for people

	// endsWithWindow marks a purpose that only serves the rotations of one window. It is not worth holding back a new image (N-312).
	endsWithWindow bool
}

// purposes has every reason to protect a node. The first one that holds names the mark. The mark of a rotation also stores the next one.
var purposes = []purposeRule{
	{name: ForRotation, holds: func(f nodeFacts) bool { return f.rotation != "" }, ends: "until the rotation ends"},
	{name: ForHalfEmpty, holds: func(f nodeFacts) bool { return f.hasLostPods }, ends: "until it is replaced, empty or released"},
	{name: ForReplicas, holds: keepsOldReplica, ends: "until a workload on it has recovered"},
	{name: ForImage, holds: func(f nodeFacts) bool { return f.awaitsImage }, ends: "while the new image is suspect or on trial"},
	{name: ForPods, holds: keepsMovedPods, ends: "while rotations go on", endsWithWindow: true},
	{name: ForTurn, holds: func(f nodeFacts) bool { return f.waitsForTurn }, ends: "while rotations go on", endsWithWindow: true},
	{name: ForWindow, holds: keepsWindowPod, ends: "until the next window"},
	{name: ForDatabase, holds: func(f nodeFacts) bool { return f.hasDatabase }, ends: "until a rotation moves its database"},
	{name: ForJobs, holds: func(f nodeFacts) bool { return f.awaitsJobs && !f.isLeftToDrift }, ends: "until its Jobs have finished"},
}

// nodeFacts is all that the protection of one node depends on.
type nodeFacts struct {
	rotation      string // the NodeClaim in whose rotation the node has a part
	isExempt      bool   // it is leaving, has no policy, or has the mark of a user
	isEmpty       bool
	isLeftToDrift bool // it has drifted, and the budgets let Karpenter replace it now
	awaitsImage   bool // it has drifted, and the new image is suspect or on trial
	awaitsJobs    bool // it has a Job, a Job of the pool is within its limit, and the mark does not pause

	hasLostPods   bool // in an attempt that has ended early
	hasOldReplica bool // of a workload that such an attempt has left short
	mayLackPod    bool // one of its workloads is not known to be complete

	hasMovedPods bool // from a rotation of this window
	getsPods     bool // from a rotation under way
	waitsForTurn bool
	isCrowdedOut bool // mostAvoided younger nodes have such moved pods, too

	hasWindowPod     bool // that moves only in a window
	awaitsWindowPod  bool // the last one has just gone
	crashesOnDrifted bool // all such pods crash, and the node has drifted
	isWindowShut     bool // or about to close, or the pool is frozen
	hasDatabase      bool // whose budget is closed, and that a rotation can move; only in an open window

	// isHoldFutile is set if the node has drifted, and no window would replace it before it expires.
	isHoldFutile bool

	poolRotates, poolHasFrozen, othersWait bool
}

func keepsOldReplica(f nodeFacts) bool { return f.hasOldReplica && (f.poolHasFrozen || f.mayLackPod) }

func keepsWindowPod(f nodeFacts) bool {
	hasPodToKeep := f.hasWindowPod && !f.crashesOnDrifted
	return f.isWindowShut && !f.isHoldFutile && (hasPodToKeep || f.awaitsWindowPod)
}

func keepsMovedPods(f nodeFacts) bool {
	rotationsGoOn := f.poolRotates || f.othersWait && !f.poolHasFrozen
	if f.hasMovedPods && !f.isCrowdedOut && rotationsGoOn {
		return true
	}
	return f.getsPods && !f.waitsForTurn
}

// markFor returns the mark that a node should have.
func markFor(f nodeFacts) (mark protectionMark) {
	for _, rule := range purposes {
		yields := f.isExempt || (f.isEmpty && rule.name.followsRotation()) || (rule.endsWithWindow && f.isLeftToDrift)
		switch {
		case !rule.holds(f):
		case rule.name == ForRotation:
			mark.rotation = f.rotation
		case !yields:
			mark.keptFor = rule.name
			return mark
		}
	}
	return mark
}

// markInRotation returns the mark of a node that has a part in the rotation of a NodeClaim, or in none. A rotation lacks the facts for the
// other rows, so keptFor stands.
func markInRotation(claim string, keptFor Purpose) protectionMark {
	mark := markFor(nodeFacts{rotation: claim})
	mark.keptFor = keptFor
	return mark
}

// purposeAfterRotation returns what a node is kept for when it leaves a rotation. Karpenter needs only a moment without the mark to take a labelled
// pod, and the same plan may freeze the pool. So the mark stays, and Protection removes it if the window is open (N-315).
func purposeAfterRotation(n Node, keptFor Purpose, hasWindowPod bool) Purpose {
	if keptFor == "" && hasWindowPod && n.IsProtected() && !n.Deleting {
		return ForWindow
	}
	return keptFor
}

// whyProtected returns the first purpose for which a node is protected, or "".
func whyProtected(f nodeFacts) Purpose {
	mark := markFor(f)
	if mark.rotation != "" {
		return ForRotation
	}
	return mark.keptFor
}

// factsInMark returns what the mark of a node remembers of earlier rotations.
func factsInMark(n Node, stored Purpose) nodeFacts {
	return nodeFacts{
		isExempt:    !n.mayBeKept(),
		hasLostPods: stored == ForHalfEmpty, hasOldReplica: stored == ForReplicas, mayLackPod: true, hasMovedPods: stored == ForPods,
	}
}

// rule returns the zero rule for a purpose that this release does not know.
func (p Purpose) rule() purposeRule {
	for _, rule := range purposes {
		if rule.name == p {
			return rule
		}
	}
	return purposeRule{}
}

// Ends says how long a node is protected for this purpose.
func (p Purpose) Ends() string { return p.rule().ends }

// LifeOf returns all that says when a NodeClaim is due. A protection that outlasts the window ends with a rotation (N-314).
func (s *Snapshot) LifeOf(c *NodeClaim) terms.Life {
	life, keptFor := c.Life(), s.storedPurpose(s.Nodes[c.NodeName])
	life.IsHalfEmpty = keptFor == ForHalfEmpty
	isKept := keptFor == ForReplicas || s.isKeptBetweenWindows(c.NodeName)
	life.IsKeptFromDrift = isKept && !s.NodePool.KeepsDrifted
	return life
}

// followsRotation reports whether a rotation has given the node this purpose. Only such a purpose depends on all pods of the node.
func (p Purpose) followsRotation() bool {
	return p != "" && p != ForWindow && p != ForDatabase && p != ForImage && p != ForJobs
}
