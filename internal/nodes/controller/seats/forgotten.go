package seats

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

// This file has a pod created again that the scheduler has forgotten after a bar (N-426).

// mayEvict reports whether the controller can help a forgotten pod. If not, a bar names no pod before it exists.
func (r *Reconciler) mayEvict() bool { return r.MayEvict != nil && r.MayEvict() }

// replaceForgotten looks once at the pods of each bar that has been gone for some seconds.
func (r *Reconciler) replaceForgotten(ctx context.Context, node string, present []*corev1.Pod) error {
	state := r.stateOf(node)
	for len(state.goneBars) > 0 && state.goneBars[0].IsDue(r.Now()) {
		gone := state.goneBars[0]
		site, err := r.ReadSite(ctx, node, true)
		if err != nil {
			return err
		}
		var queue seat.Queue
		r.Watch.Between(func() { queue = r.ledger.Queue() })
		for _, w := range gone.Forgotten(present, site, queue) {
			if err := r.evictWaiting(ctx, w, gone.At); err != nil {
				return err
			}
		}
		state.goneBars = slices.Delete(state.goneBars, 0, 1)
	}
	return nil
}

// evictWaiting evicts the pods of a group that existed at that time, and still have no node.
func (r *Reconciler) evictWaiting(ctx context.Context, w seat.Waiting, existedAt time.Time) error {
	var found corev1.PodList
	if err := r.Live.List(ctx, &found, client.InNamespace(w.Pod.Namespace), client.MatchingLabels(w.Pod.Labels)); err != nil {
		return err
	}
	for i := range found.Items {
		pod := &found.Items[i]
		if pods.UnschedulableSince(pod).IsZero() || pod.CreationTimestamp.After(existedAt) {
			continue
		}
		// A refusal is final. The pod may just have got a node, and otherwise the scheduler tries it within five minutes.
		err := r.Writer.EvictUnscheduled(ctx, pod)
		log.FromContext(ctx).Info("a bar has refused a pod that the scheduler may not try again, so it is evicted before it has a node",
			"pod", client.ObjectKeyFromObject(pod).String(), "error", err)
	}
	return nil
}
