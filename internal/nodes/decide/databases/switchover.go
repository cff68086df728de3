package databases

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Hindrance says why no standby can take over from a primary now. It is zero if one can.
type Hindrance struct {
	Why    string
	Passes bool // when an instance has moved or restarted

	// Standby names a standby on the node of the primary, if nothing else lasts. It has to leave first.
	Standby string
}

// Lasts reports whether a person has to act.
func (h Hindrance) Lasts() bool { return h.Why != "" && !h.Passes }

// HindranceTo takes the workload of the primary with all its pods, which may be nil. CloudNativePG does not switch over while any instance is not
// ready or shares the node of the primary, and never to a cordoned node (N-511).
func HindranceTo(primary *corev1.Pod, w *workload.State, isCordoned func(node string) bool, now time.Time) Hindrance {
	if w == nil || w.Replicas < 2 {
		return Hindrance{Why: "it has no standby"}
	}
	failing := slices.IndexFunc(w.Pods, func(p workload.Pod) bool { return p.Fails(now) })
	unready := slices.IndexFunc(w.Pods, func(p workload.Pod) bool { return !p.Ready })
	beside := slices.IndexFunc(w.Pods, func(p workload.Pod) bool {
		return p.Name != primary.Name && p.Node.Name == primary.Spec.NodeName && !p.Terminating
	})
	mayTakeOver := func(p workload.Pod) bool { return p.Name != primary.Name && !isCordoned(p.Node.Name) }
	switch {
	case failing >= 0:
		return Hindrance{Why: fmt.Sprintf("its instance %s is not ready", w.Pods[failing].Name)}
	case beside >= 0:
		name := w.Pods[beside].Name
		return Hindrance{Why: fmt.Sprintf("its standby %s runs on the node of its primary (kubectl delete pod -n %s %s moves it)", name, primary.Namespace, name), Standby: name}
	case unready >= 0:
		return Hindrance{Why: fmt.Sprintf("its instance %s is not ready", w.Pods[unready].Name), Passes: true}
	case len(w.Pods) < w.Replicas:
		return Hindrance{Why: fmt.Sprintf("it has only %d of its %d instances", len(w.Pods), w.Replicas), Passes: true}
	case !slices.ContainsFunc(w.Pods, mayTakeOver):
		return Hindrance{Why: "the nodes of its standbys are cordoned", Passes: true}
	}
	return Hindrance{}
}

// WasUnsettledAt reports whether an instance has been down for a moment since a time. A cordon from that time then shows nothing about the operator.
func WasUnsettledAt(since time.Time, w *workload.State, now time.Time) bool {
	hasRestarted := func(p workload.Pod) bool { return p.IsOnItsWay(now) || (p.Ready && p.Since.After(since)) }
	return w != nil && slices.ContainsFunc(w.Pods, hasRestarted)
}
