package cluster

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestInPlaceDriftOutlastsTheTrim(t *testing.T) {
	for gates, want := range map[string]bool{
		"NodeRepair=false, InPlaceDrift=true":  true,
		"InPlaceDrift=false,NodeRepair=true":   false,
		"InPlaceDrift=true,InPlaceDrift=false": false,
		"":                                     false,
	} {
		pod := &corev1.Pod{}
		pod.Labels = map[string]string{LabelName: "karpenter"}
		pod.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{{Name: "FEATURE_GATES", Value: gates}}}}
		before := MayRebootForDrift(pod)
		TrimPod(pod)
		if after := MayRebootForDrift(pod); before != want || after != want {
			t.Errorf("%q: it may reboot: %t, and after the trim: %t", gates, before, after)
		}
	}
}
