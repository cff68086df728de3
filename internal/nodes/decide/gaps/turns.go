package gaps

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// A turn or the wait for a Job leaves no mark on a pod, so the webhook tells the Tracker of it. The Tracker sees for itself whether the wait has helped (N-466).

// turnMemory is how long after its last refusal an eviction still belongs to the same drain.
const turnMemory = time.Minute

// Waits notes that an eviction is delayed, because too few other replicas are ready, or because the pod may finish.
func (t *Tracker) Waits(pod *corev1.Pod, now time.Time) {
	if id := idOf(pod); t.pods[id].state != idle && len(t.turns) < mostLosses {
		t.turns[id] = now
	}
}

func (t *Tracker) forgetTurns(now time.Time) {
	maps.DeleteFunc(t.turns, func(_ podID, at time.Time) bool { return now.Sub(at) > turnMemory })
}

// becomeTurn is for a replica that has waited, and whose workload is not down without it.
func (l *loss) becomeTurn() {
	l.Event = Turn
	l.Seconds, l.IsCut = 0, false
	l.Ready, l.Replicas = 0, 0
}
