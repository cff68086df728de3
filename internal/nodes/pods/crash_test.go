package pods

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestFailsFrom(t *testing.T) {
	down := time.Date(2026, 6, 10, 2, 0, 0, 0, time.UTC)
	endedAt := func(d time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(down.Add(d))}}
	}
	for name, tt := range map[string]struct {
		container corev1.ContainerStatus
		after     time.Duration
	}{
		"it starts":               {corev1.ContainerStatus{}, RecoveryTime},
		"it was killed once more": {corev1.ContainerStatus{State: endedAt(0), LastTerminationState: endedAt(-time.Hour)}, RecoveryTime},
		"between two back-offs":   {corev1.ContainerStatus{State: endedAt(2 * time.Minute), LastTerminationState: endedAt(time.Minute)}, 0},
		"it gets no image":        {corev1.ContainerStatus{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}, 0},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(down)}},
			ContainerStatuses: []corev1.ContainerStatus{tt.container},
		}}
		if got := FailsFrom(pod).Sub(down); got != tt.after {
			t.Errorf("%s: it counts as crashing after %s, want %s", name, got, tt.after)
		}
	}
}
