package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// A pod that is handed over has no label, so only a list of all pods finds it. The leader makes that list seldom, and looks often at the nodes
// on which it knows of such pods (N-183).
const searchInterval, strayInterval = 20 * time.Minute, 10 * time.Second

// strayPods remembers where pods may be handed over.
type strayPods struct {
	mu       sync.Mutex
	nodes    map[string]time.Time // when one was last seen or written there
	searched time.Time            // only the sweep uses it
}

func (s *strayPods) note(node string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil {
		s.nodes = map[string]time.Time{}
	}
	s.nodes[node] = now
}

func (s *strayPods) list() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.nodes))
}

// forget keeps a node for as long as a write whose answer was lost can still arrive.
func (s *strayPods) forget(node string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.nodes[node]) > 2*stepTimeout {
		delete(s.nodes, node)
	}
}

// keepPodsOwned sweeps until ctx ends.
func (r *PoolReconciler) keepPodsOwned(ctx context.Context) error {
	ctx = log.IntoContext(ctx, log.Log.WithName("sweep"))
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := r.sweepPods(ctx); err != nil && !errors.Is(err, errOutdated) && ctx.Err() == nil {
			log.FromContext(ctx).Info("a pod may be handed over without a rotation; the sweep tries again", "because", err.Error())
		}
	}, strayInterval)
	return nil
}

// sweepPods ends the moves that no rotation goes on with: those of gentle drains, and those that nobody needs.
func (r *PoolReconciler) sweepPods(ctx context.Context) (err error) {
	if now := r.Now(); now.Sub(r.strays.searched) >= searchInterval {
		for _, namespace := range r.HandOverNamespaces {
			found, unread := listHandedOver(ctx, r.Live, client.InNamespace(strings.TrimPrefix(namespace, rotation.AllNamespaces)))
			for _, pod := range found {
				r.strays.note(pod.Spec.NodeName, now)
			}
			err = errors.Join(err, unread)
		}
		if err == nil {
			r.strays.searched = now
		}
	}
	for _, node := range r.strays.list() {
		err = errors.Join(err, r.sweepPodsOn(ctx, node))
	}
	return err
}

func (r *PoolReconciler) sweepPodsOn(ctx context.Context, name string) error {
	now := r.Now()
	found, err := listHandedOver(ctx, r.Live, client.MatchingFields{"spec.nodeName": name})
	if err != nil {
		return err
	}
	if len(found) == 0 {
		if r.awaitsEvictions(ctx, name) {
			r.strays.note(name, now)
		}
		r.strays.forget(name, now)
		return nil
	}
	// The NodePool must be read last, as in ObservePool.
	var node corev1.Node
	var pool karpv1.NodePool
	_, err = cluster.GetObject(ctx, r.Live, client.ObjectKey{Name: name}, &node)
	if of := node.Labels[karpv1.NodePoolLabelKey]; of != "" {
		_, err = cluster.GetObject(ctx, r.Live, client.ObjectKey{Name: of}, &pool)
	}
	n := cluster.NodeFrom(&node)
	switch {
	case err != nil:
		return err
	case r.gentle != nil:
		found, err = r.gentle.follow(ctx, name, found)
	case slices.Contains(record.ActiveClaims(pool.Annotations), n.Claim):
		return nil
	}
	announce := func(st rotation.Step) {
		r.announcer.announceSweep(ctx, pool.Name, st)
		if r.gentle != nil && st.Act == rotation.ActGiveBackPod {
			r.gentle.moves.announceStep(ctx, pool.Name, st)
		}
	}
	for _, pod := range found {
		if n.Brief().Leaving && now.Sub(pods.HandOverTime(pod, now)) < pods.RecoveryTime { // the drain ends the move, and needs the successor
			continue
		}
		step, failed := endOfMove(ctx, &r.Observer, pod, now)
		if failed == nil {
			failed = r.applyPlan(ctx, []rotation.Step{step}, announce)
		}
		if errors.Is(failed, errPodRefused) {
			if eviction, isSafe := evictionInstead(ctx, &r.Observer, step, now); isSafe {
				failed = r.applyPlan(ctx, []rotation.Step{eviction}, announce)
			}
		}
		if !errors.Is(failed, errLastReadyPod) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// awaitsEvictions reports whether any replica may hand over a pod of the node at any moment.
func (r *PoolReconciler) awaitsEvictions(ctx context.Context, name string) bool {
	var node corev1.Node
	return r.gentle != nil && r.Cache.Get(ctx, client.ObjectKey{Name: name}, &node) == nil && isDrainedInPool(&node)
}

func listHandedOver(ctx context.Context, from client.Reader, which ...client.ListOption) (found []*corev1.Pod, err error) {
	err = cluster.EachPage(ctx, from, func(page *corev1.PodList) {
		for i := range page.Items {
			if pod := &page.Items[i]; pods.IsHandedOver(pod) && pod.DeletionTimestamp == nil {
				found = append(found, pod.DeepCopy())
			}
		}
	}, which...)
	return found, err
}

var errLastReadyPod = errors.New("it is the last ready pod of its Deployment, and its ReplicaSet would delete it: repair or undo the release, and run this again")

// endOfMove reads the owners of a pod that is handed over, and returns the write that ends its move.
func endOfMove(ctx context.Context, from *cluster.Observer, pod *corev1.Pod, now time.Time) (rotation.Step, error) {
	m, err := readMove(ctx, from, pod, now)
	step, ends := rotation.EndMove(m)
	if err == nil && !ends {
		err = errLastReadyPod
	}
	if err != nil {
		return step, fmt.Errorf("pod %s stays handed over: %w", pods.KeyOf(pod), err)
	}
	return step, nil
}

// evictionInstead returns the step for a pod whose return admission has refused. It returns false while the pod may be needed.
func evictionInstead(ctx context.Context, from *cluster.Observer, refused rotation.Step, now time.Time) (rotation.Step, bool) {
	pod := cluster.PodNamed(refused.On)
	if err := from.Live.Get(ctx, pods.KeyOf(pod), pod); err != nil || !pods.IsHandedOver(pod) {
		return rotation.Step{}, false
	}
	m, err := readMove(ctx, from, pod, now)
	return rotation.Step{Act: rotation.ActEvictPod, On: refused.On, Facts: refused.Facts, GraceSeconds: refused.GraceSeconds}, err == nil && m.IsFinished()
}

func readMove(ctx context.Context, from *cluster.Observer, pod *corev1.Pod, now time.Time) (m workload.Move, err error) {
	m = workload.NewMove(pod, now, func(w pods.Workload, withPods bool) *workload.State {
		state, unread := from.ReadWorkload(ctx, rotation.WorkloadNamed{Count: workload.Count{Workload: w}, WithPods: withPods})
		err = errors.Join(err, unread)
		return state
	})
	return m, err
}
