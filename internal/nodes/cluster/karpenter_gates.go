package cluster

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// annotationInPlaceDrift exists only in memory. It keeps what the environment of Karpenter's pod says, because TrimPod removes that.
const annotationInPlaceDrift = record.Prefix + "in-place-drift"

// IsKarpenter reports whether a pod or a template has the name that Karpenter's chart gives it.
func IsKarpenter(pod *corev1.Pod) bool { return pod.Labels[LabelName] == "karpenter" }

// MayRebootForDrift reports whether the pod is a Karpenter with the feature gate InPlaceDrift. That Karpenter can drain a drifted node for a
// reboot. It then deletes no NodeClaim, and launches no other node.
func MayRebootForDrift(pod *corev1.Pod) bool {
	if !IsKarpenter(pod) {
		return false
	}
	for _, c := range pod.Spec.Containers {
		for _, variable := range c.Env {
			if variable.Name == "FEATURE_GATES" && hasGate(variable.Value, "InPlaceDrift") {
				return true
			}
		}
	}
	return pod.Annotations[annotationInPlaceDrift] != ""
}

// hasGate reads a list such as "A=true,B=false". As in Karpenter, the last entry for a gate counts.
func hasGate(gates, wanted string) (isOn bool) {
	for entry := range strings.SplitSeq(gates, ",") {
		name, value, _ := strings.Cut(entry, "=")
		if strings.TrimSpace(name) == wanted {
			isOn, _ = strconv.ParseBool(strings.TrimSpace(value))
		}
	}
	return isOn
}
