package loop

import (
	"context"
	"reflect"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// WatchPools returns a queue that starts a pass over a NodePool when something that its snapshot holds has changed. The pass begins after
// delay. For a pod that moves only in a window, it begins at once.
func (e *Env) WatchPools(mgr ctrl.Manager, name string, delay time.Duration) *builder.Builder {
	itself := func(_ context.Context, pool client.Object) []reconcile.Request { return RequestFor(pool.GetName()) }
	return ctrl.NewControllerManagedBy(mgr).
		Named(name).
		Watches(&karpv1.NodePool{}, enqueueAfter(delay, itself), builder.WithPredicates(PoolChanges)).
		Watches(&karpv1.NodeClaim{}, enqueueAfter(delay, RequestPoolOfLabel), builder.WithPredicates(ClaimChanges)).
		Watches(&corev1.Node{}, enqueueAfter(delay, RequestPoolOfLabel), builder.WithPredicates(NodeChanges)).
		Watches(&corev1.Pod{}, enqueueAfter(delay, RequestPoolOfPlaceholder)).
		WatchesRawSource(source.Func(e.watchWindowPods)).
		// When a rotation ends, another NodePool may begin.
		Watches(&karpv1.NodePool{}, enqueueAfter(delay, e.RequestEveryPool), builder.WithPredicates(AnchorChanges)).
		// A policy can change which policy governs any NodePool.
		Watches(&v1alpha1.RotationPolicy{}, enqueueAfter(delay, e.RequestEveryPool), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WithOptions(PoolOptions(mgr.GetLogger()))
}

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// enqueueAfter joins the events of the delay into one pass. Later events do not postpone it.
func enqueueAfter(delay time.Duration, requests handler.MapFunc) handler.EventHandler {
	if delay == 0 {
		return handler.EnqueueRequestsFromMapFunc(requests)
	}
	add := func(ctx context.Context, o client.Object, passes queue) {
		for _, request := range requests(ctx, o) {
			passes.AddAfter(request, delay)
		}
	}
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, passes queue) { add(ctx, e.Object, passes) },
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, passes queue) { add(ctx, e.ObjectNew, passes) },
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, passes queue) { add(ctx, e.Object, passes) },
	}
}

// watchWindowPods starts a pass when a node gains or loses a pod that moves only in a window. No pass begins before it returns: one that knew
// no such pod would release their nodes.
func (e *Env) watchWindowPods(ctx context.Context, passes queue) error {
	return e.WindowPods.Start(ctx, e.requestPoolOfNode(ctx, passes, 0))
}

// WatchJobs returns a source that starts a pass when a node gains or loses a running Job. The pass begins after delay.
func (e *Env) WatchJobs(delay time.Duration) source.Source {
	return source.Func(func(ctx context.Context, passes queue) error {
		if e.Jobs != nil {
			e.Jobs.Report(e.requestPoolOfNode(ctx, passes, delay))
		}
		return nil
	})
}

func (e *Env) requestPoolOfNode(ctx context.Context, passes queue, delay time.Duration) func(node string) {
	return func(name string) {
		var node corev1.Node
		_, _ = cluster.GetObject(ctx, e.Cache, client.ObjectKey{Name: name}, &node) // a Node that is missing starts a pass when it comes
		for _, pool := range RequestPoolOfLabel(ctx, &node) {
			passes.AddAfter(pool, delay)
		}
	}
}

// RequestEveryPool is the handler.MapFunc of a change that concerns all NodePools.
func (e *Env) RequestEveryPool(ctx context.Context, _ client.Object) []reconcile.Request {
	return RequestsForAll(ctx, e.Client, &karpv1.NodePoolList{})
}

// PoolOptions returns the options of a queue of NodePools.
func PoolOptions(log logr.Logger) controller.Options {
	return controller.Options{
		MaxConcurrentReconciles: 32, // they mostly wait for the API server
		// A failing pass is repeated at least every ActiveInterval, so that a readyTimeout is not missed by much.
		RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](NextPassDelay, ActiveInterval),
		LogConstructor: func(req *reconcile.Request) logr.Logger {
			if req == nil {
				return log
			}
			return log.WithValues("nodepool", req.Name)
		},
	}
}

// These predicates ignore updates that change nothing that a snapshot holds.
var (
	PoolChanges = ChangesIn(func(p *karpv1.NodePool) any {
		v := cluster.NodePoolFrom(p)
		v.Version = ""
		return []any{v, p.Labels}
	})
	AnchorChanges = ChangesIn(func(p *karpv1.NodePool) any {
		seen, _ := rotation.RotationIn(cluster.NodePoolFrom(p), "")
		return []any{seen, len(record.ActiveClaims(p.Annotations))}
	})
	ClaimChanges = ChangesIn(func(c *karpv1.NodeClaim) any {
		v := cluster.NodeClaimFrom(c)
		v.Version = ""
		return v
	})
	NodeChanges = ChangesIn(func(n *corev1.Node) any {
		v := cluster.NodeFrom(n)
		v.Version = ""
		return v
	})
)

// ChangesIn ignores updates that leave what read returns as it was.
func ChangesIn[T client.Object](read func(T) any) predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, ok1 := e.ObjectOld.(T)
		after, ok2 := e.ObjectNew.(T)
		return !ok1 || !ok2 || !reflect.DeepEqual(read(before), read(after))
	}}
}

// RequestPoolOfLabel returns the NodePool of a Node or NodeClaim.
func RequestPoolOfLabel(_ context.Context, o client.Object) []reconcile.Request {
	return RequestFor(o.GetLabels()[karpv1.NodePoolLabelKey])
}

// RequestPoolOfPlaceholder returns the NodePool in which a placeholder reserves room.
func RequestPoolOfPlaceholder(_ context.Context, o client.Object) []reconcile.Request {
	if p, ok := o.(*corev1.Pod); ok {
		return RequestFor(p.Spec.NodeSelector[karpv1.NodePoolLabelKey])
	}
	return nil
}

// RequestFor returns no request for an empty name.
func RequestFor(name string) []reconcile.Request {
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Name: name}}}
}

// RequestsForAll returns a request for each object of the kind of the list.
func RequestsForAll(ctx context.Context, from client.Reader, list client.ObjectList) []reconcile.Request {
	if err := from.List(ctx, list); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "cannot list the objects that a change concerns; they follow at their next pass")
		return nil
	}
	var out []reconcile.Request
	_ = meta.EachListItem(list, func(o runtime.Object) error {
		out = append(out, RequestFor(o.(client.Object).GetName())...)
		return nil
	})
	return out
}
