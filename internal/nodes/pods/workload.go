package pods

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Workload is the owner of pods that a rotation moves. It can be of any kind.
type Workload struct {
	Kind, Namespace, Name string

	UID, Version string    // only of a Deployment
	WantsRestart bool      // its owner wants that it is restarted and not evicted (N-180)
	NoSurge      string    // why a restart would end the old pod before the new one is Ready; empty if it would not
	Restarted    time.Time // by tasuki or by kubectl

	Excused  int      // how many of Replicas a rolling update under way may take away
	Replicas int      // that it wants
	Ready    int      // ready replicas
	NotReady []string // some of the pods that are not ready, and why; only if fewer are ready than before the drain

	// Down lists the pods that are not ready, under the same condition as NotReady.
	Down []DownPod

	MinReady time.Duration // how long a pod has to be ready until it is available
	Settling int           // how many of Ready are not available yet

	// Counted is set if the owner itself was not read. Replicas is then the number of its pods.
	Counted bool
	// Youngest is when the last of these pods was created.
	Youngest time.Time

	Ordered bool     // a StatefulSet that creates a pod only when those before it are ready
	Members []Member // its pods; only for a paced drain
}

// DownPod is a pod that is not ready.
type DownPod struct {
	Node    string // empty if it has none
	Created time.Time
}

// Needs returns how many replicas must be back after a drain: as many as were ready before, or as many as it wants by now. A rolling update
// excuses some of them, but never the last one (N-150).
func (w Workload) Needs(before int) int { return min(before, w.Replicas, max(1, w.Replicas-w.Excused)) }

// NeedsDespite returns Needs without the pods that are down for a reason of their own. They never excuse the last replica.
func (w Workload) NeedsDespite(before int, isBystander func(DownPod) bool) int {
	possible := w.Replicas
	for _, pod := range w.Down {
		if isBystander(pod) {
			possible--
		}
	}
	return min(w.Needs(before), max(1, possible))
}

func (w Workload) String() string { return fmt.Sprintf("%s %s/%s", w.Kind, w.Namespace, w.Name) }

// Is reports whether both are the same workload.
func (w Workload) Is(o Workload) bool {
	return w.Kind == o.Kind && w.Namespace == o.Namespace && w.Name == o.Name
}

// WorkloadOf returns the workload to which a pod belongs, without its replicas. For a pod of a Deployment this is the Deployment
// and not the ReplicaSet, because people know it, and because it outlives a new version. It returns false for a pod without a
// controller.
func WorkloadOf(pod *corev1.Pod) (Workload, bool) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return Workload{}, false
	}
	w := Workload{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
	if deployment, ok := strings.CutSuffix(owner.Name, "-"+pod.Labels["pod-template-hash"]); ok && owner.Kind == "ReplicaSet" {
		w.Kind, w.Name = "Deployment", deployment
	}
	return w, true
}
