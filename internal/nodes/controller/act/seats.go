package act

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

// barDeadline lets the kubelet end a bar while the controller is down.
const barDeadline = 90

// SeatPod returns a seat or a bar. It is as confined as a placeholder, requests nothing and never starts.
func (p *Pods) SeatPod(node *corev1.Node, spec seat.Pod) *corev1.Pod {
	pod := p.inertPod(&placeholder.Set{OS: node.Labels[corev1.LabelOSStable]}, &placeholder.Spec{Name: spec.Name})
	neverStart(pod)
	pod.Labels[pods.LabelPlaceholder] = pods.SeatLabelValue
	delete(pod.Annotations, record.AnnotationSurgeFor)
	// Karpenter ignores a pod that a Node owns. Without a controller, kubectl drain would refuse the node.
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: new(true)}}
	pod.Spec.NodeName = node.Name
	pod.Spec.NodeSelector = nil
	pod.Spec.Affinity = spec.Affinity
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	for _, taint := range node.Spec.Taints {
		if taint.Effect == corev1.TaintEffectNoExecute {
			pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Key: taint.Key, Value: taint.Value, Effect: taint.Effect})
		}
	}
	if spec.Kind == seat.KindBar {
		// With the priority of a placeholder, each barred pod would preempt it.
		pod.Spec.PriorityClassName = ""
		pod.Spec.Priority = &spec.Priority
		pod.Spec.PreemptionPolicy = nil
		pod.Spec.ActiveDeadlineSeconds = new(int64(barDeadline))
	}
	return pod
}

// ErrTakesRoom says that admission has given requests to a seat or a bar.
var ErrTakesRoom = errors.New("a LimitRange or a webhook has added requests, so it would take room from other pods")

// CreateSeat creates a seat or a bar. If that gets requests, it deletes the pod again and returns ErrTakesRoom.
func (p *Pods) CreateSeat(ctx context.Context, node *corev1.Node, spec seat.Pod) error {
	pod := p.SeatPod(node, spec)
	if err := p.Client.Create(ctx, pod); err != nil {
		return client.IgnoreAlreadyExists(err)
	}
	if len(pods.Requests(pod)) > 0 {
		return errors.Join(fmt.Errorf("pod %s: %w", pod.Name, ErrTakesRoom), p.DeleteSeat(ctx, pod))
	}
	return nil
}

// DeleteSeat deletes a seat or a bar at once.
func (p *Pods) DeleteSeat(ctx context.Context, pod *corev1.Pod) error {
	return client.IgnoreNotFound(p.Client.Delete(ctx, pod, client.GracePeriodSeconds(0)))
}
