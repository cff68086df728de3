package workload

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// A policy with moveInWindow holds the single replicas that cannot run twice: they keep their nodes as if they had the label (N-395).

// Holding is what a pod or its owner says about that. The controller keeps it for every pod, so it is one byte.
type Holding uint8

// The answers. Only the one of the pod and the one of its owner together say whether the pod is held.
const (
	NeverHeld      Holding = iota
	HasReplicas            // so only a primary is held (N-510)
	RunsTwice              // as far as this object says
	CannotRunTwice         // so it is held, unless the other one says NeverHeld
)

// HoldingOfPod returns what a pod says. A pod that is pinned to its node is never held, because its gap would not end in the window.
func HoldingOfPod(pod *corev1.Pod) Holding {
	running := *pod
	running.DeletionTimestamp = nil
	isExempt := pod.Labels[pods.LabelMoveInWindow] == "false"
	switch {
	case isExempt, !NeedsSuccessor(&running), !pods.NeedsNewNode(&running):
		return NeverHeld
	case DeclaredObstacle(&running, nil) != NoObstacle:
		return CannotRunTwice
	}
	return RunsTwice
}

// HoldingOfOwner returns what a workload says, which may be nil. The pods of Knative come and go with its requests.
func HoldingOfOwner(w *State) Holding {
	switch {
	case w == nil, w.Replicas < 1, w.IsDeleted, w.AcceptsGaps, w.NoSecondPod == Knative:
		return NeverHeld
	case w.Replicas > 1:
		return HasReplicas
	case w.NoSecondPod != NoObstacle:
		return CannotRunTwice
	}
	return RunsTwice
}

// IsHeldWith reports whether a pod is held if it and its owner say this.
func (h Holding) IsHeldWith(other Holding) bool {
	return min(h, other) >= RunsTwice && max(h, other) == CannotRunTwice
}

// IsHeld reports whether such a policy holds a healthy pod. The owner is pods.ParentOf the pod. That of an operator's kind is not read, and has
// as many replicas as pods.
func IsHeld(pod *corev1.Pod, owner *State) bool {
	return HoldingOfPod(pod).IsHeldWith(HoldingOfOwner(owner))
}
