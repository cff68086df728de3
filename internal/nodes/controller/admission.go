package controller

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// withoutRefusedPods creates the pods of a decision as a dry run, and decides again while the cluster refuses one. So a quota or an
// admission policy costs no cordon (N-230), and an image that it forbids costs no time (N-221).
func (r *PoolReconciler) withoutRefusedPods(ctx context.Context, s *rotation.Snapshot, d rotation.Decision, decide decider) (rotation.Decision, error) {
	asking, cancel := context.WithTimeout(ctx, stepTimeout) // for all pods together, because the snapshot gets old
	defer cancel()
	s.RefusedPods = map[string]rotation.PodRefusal{}
	tried := map[string]bool{}
	for {
		known := len(s.RefusedPods)
		for _, step := range d.Plan {
			if step.Pull == nil && (step.Create == nil || !startsAttempt(d.Plan)) || tried[step.On.Name] {
				continue
			}
			tried[step.On.Name] = true
			err := r.tryStep(asking, step)
			if step.Pull == nil && cluster.LacksDryRun(err) { // says nothing about the real placeholder, and nodes would expire
				continue
			}
			isTooSlow := (errors.Is(err, context.DeadlineExceeded) || apierrors.IsTimeout(err)) && (step.Pull != nil || known > 0)
			if cluster.IsRefusal(err) || isTooSlow {
				s.RefusedPods[step.On.Name] = rotation.PodRefusal{Message: err.Error(), QuotaFull: isQuotaFull(err)}
			} else if client.IgnoreAlreadyExists(err) != nil {
				err = fmt.Errorf("create pod %s as a dry run: %w", step.On.Name, err)
				r.rememberError(s.NodePool.Name, err)
				return d, err
			}
		}
		if len(s.RefusedPods) == known {
			return d, nil
		}
		var err error
		if d, err = decide(); err != nil {
			return d, err
		}
	}
}

// tryStep creates the pod of a step as a dry run. A dry run uses up no quota, so only the single placeholder shows whether all the room fits
// into it. If a policy refuses that one, the smaller ones may still pass.
func (r *PoolReconciler) tryStep(ctx context.Context, step rotation.Step, options ...client.CreateOption) error {
	try := func(build func() *corev1.Pod) error {
		_, err := r.createPod(ctx, build, append(options, client.DryRunAll)...)
		return err
	}
	if step.Pull != nil {
		return try(func() *corev1.Pod { return r.pullPod(step) })
	}
	if step.Create.Single != nil {
		if err := try(func() *corev1.Pod { return r.placeholderPod(new(step.Create.AsSingle()), 0) }); !cluster.IsRefusal(err) || isQuotaFull(err) {
			return err
		}
	}
	return try(func() *corev1.Pod { return r.placeholderPod(step.Create, 0) })
}

// createPod creates the pod that build returns. A quota demands requests for CPU and memory, but a LimitRange
// can forbid a request of 0. So the second try leaves such a request to the default of the LimitRange (N-45).
func (r *PoolReconciler) createPod(ctx context.Context, build func() *corev1.Pod, options ...client.CreateOption) (*corev1.Pod, error) {
	pod := build()
	err := r.Client.Create(ctx, pod, options...)
	if !apierrors.IsForbidden(err) {
		return pod, err
	}
	pod = build()
	resources, differs := pod.Spec.Containers[0].Resources, false
	for name, request := range resources.Requests {
		if request.IsZero() && breaksLimitRange(err, name) {
			delete(resources.Requests, name)
			delete(resources.Limits, name)
			differs = true
		}
	}
	if !differs {
		return pod, err
	}
	return pod, r.Client.Create(ctx, pod, options...)
}

// isQuotaFull reports whether a ResourceQuota has no room for a pod. The API server has no code for this.
func isQuotaFull(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota:")
}

// breaksLimitRange reports whether a LimitRange has refused the amount of a resource. The API server has no code for this, either.
func breaksLimitRange(err error, name corev1.ResourceName) bool {
	return strings.Contains(err.Error(), string(name)+" usage per") || strings.Contains(err.Error(), string(name)+" max limit to request ratio")
}
