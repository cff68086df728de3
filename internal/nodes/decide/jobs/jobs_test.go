package jobs

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// N-500
func TestPodIsAwaitedWhileAContainerWorks(t *testing.T) {
	works := corev1.ContainerStatus{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	crashes := corev1.ContainerStatus{RestartCount: 6, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}
	for name, c := range map[string]struct {
		sidecars, containers []corev1.ContainerStatus
		want                 bool
	}{
		"its only container crashes":  {nil, []corev1.ContainerStatus{crashes}, false},
		"a second container crashes":  {nil, []corev1.ContainerStatus{works, crashes}, true},
		"a sidecar crashes":           {[]corev1.ContainerStatus{crashes}, []corev1.ContainerStatus{works}, true},
		"only its sidecar still runs": {[]corev1.ContainerStatus{works}, []corev1.ContainerStatus{crashes}, false},
	} {
		pod := &corev1.Pod{
			Spec:   corev1.PodSpec{NodeName: "a", RestartPolicy: corev1.RestartPolicyOnFailure},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, InitContainerStatuses: c.sidecars, ContainerStatuses: c.containers},
		}
		if _, got := RunOf(pod); got != c.want {
			t.Errorf("%s: awaited is %t", name, got)
		}
	}
}
