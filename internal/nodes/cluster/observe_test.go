package cluster

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

var now = time.Date(2026, 3, 4, 2, 10, 0, 0, time.UTC)

// Karpenter explains for each NodePool why a pod does not fit. The placeholder may run in only one of them.
func TestRefusalOfKarpenter(t *testing.T) {
	const other = `incompatible requirements, key karpenter.sh/nodepool, karpenter.sh/nodepool In [web] not in karpenter.sh/nodepool In [api] (NodePool=api)`
	for message, want := range map[string]string{
		"Failed to schedule pod, " + other + "; no instance type has enough resources (NodePool=web); " + other: "Failed to schedule pod, no instance type has enough resources (NodePool=web)",
		"Failed to schedule pod, " + other + "; " + other:                                                       "Failed to schedule pod, as it does not use NodePool web now: see the Events and conditions of the NodePool",
		"Failed to schedule pod, no nodepools found":                                                            "Failed to schedule pod, no nodepools found",
	} {
		if got := shortenRefusal(message, "web"); got != want {
			t.Errorf("%q becomes %q, want %q", message, got, want)
		}
	}
}

// Only a pod that the cordon keeps off the old node ends an attempt early (N-52).
func TestNeedsOldNode(t *testing.T) {
	began := now.Add(-time.Minute)
	s := &rotation.Snapshot{
		NodePool:   rotation.NodePool{Annotations: map[string]string{rotation.AnnotationActive: "a"}},
		NodeClaims: []rotation.NodeClaim{{Object: rotation.Object{Name: "a"}, NodeName: "node-a", Annotations: map[string]string{rotation.AnnotationStartedAt: began.Format(time.RFC3339)}}},
		Nodes: map[string]rotation.Node{"node-a": {
			Object: rotation.Object{Name: "node-a"}, Labels: map[string]string{"disk": "ssd"},
			Taints: []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}, {Key: "team", Value: "a", Effect: corev1.TaintEffectNoSchedule}},
		}},
	}
	for name, tt := range map[string]struct {
		change func(*corev1.Pod)
		needs  bool
	}{
		"it fits": {func(*corev1.Pod) {}, true},
		"it waited before": {func(p *corev1.Pod) {
			p.Status.Conditions[0].LastTransitionTime = metav1.NewTime(began.Add(-time.Minute))
		}, false},
		"it is not scheduled yet":     {func(p *corev1.Pod) { p.Status.Conditions = nil }, false},
		"it selects other nodes":      {func(p *corev1.Pod) { p.Spec.NodeSelector["disk"] = "hdd" }, false},
		"it does not tolerate a node": {func(p *corev1.Pod) { p.Spec.Tolerations = nil }, false},
		"it is a placeholder":         {func(p *corev1.Pod) { p.Labels = map[string]string{pods.LabelPlaceholder: "true"} }, false},
	} {
		p := &corev1.Pod{}
		p.Spec.NodeSelector, p.Spec.Tolerations = map[string]string{"disk": "ssd"}, []corev1.Toleration{{Key: "team", Operator: corev1.TolerationOpExists}}
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, LastTransitionTime: metav1.NewTime(now)}}
		tt.change(p)
		if got := needsOldNode(t.Context(), p, s.Nodes[s.NodeClaims[0].NodeName], s.Rotations()[0].Started.At); got != tt.needs {
			t.Errorf("%s: it needs the old node: %t", name, got)
		}
	}
}
