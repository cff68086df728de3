// Package seats writes the seats and bars that let a held pod return to its node when it restarts. Package seat decides on them.
package seats

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/act"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

const (
	// passInterval is the longest pause during a restart. Launches and cordons start no pass.
	passInterval = 500 * time.Millisecond
	passTimeout  = 10 * time.Second
)

// Reconciler gives each node the seats and the bar that it should have. It stores nothing, so a new leader deletes those of the last one.
type Reconciler struct {
	*loop.Env
	Writer   *act.Pods
	Watch    *cluster.PodWatch
	Refusals *Refusals

	tracker *seat.Tracker // only inside of Watch.Between

	paces sync.Map // a *pace for each node with a restart
}

// pace limits the writes to one node.
type pace struct {
	writes int
	next   time.Time
}

// Register implements loop.Loop. A standby listens to the pods, too, because it gets no new list when it begins to lead.
func (r *Reconciler) Register(mgr ctrl.Manager) error {
	r.tracker = seat.NewTracker(cluster.TrimPod)
	r.Watch.Listen(r.tracker)
	return ctrl.NewControllerManagedBy(mgr).
		Named("seats").
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(requestNodeOfSeat)).
		WatchesRawSource(source.Func(r.watchRestarts)).
		WithOptions(controller.Options{
			MaxConcurrentReconciles: 16,
			RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](loop.NextPassDelay, passTimeout),
		}).
		Complete(r)
}

func requestNodeOfSeat(_ context.Context, o client.Object) []reconcile.Request {
	if o.GetLabels()[pods.LabelPlaceholder] != pods.SeatLabelValue {
		return nil
	}
	return loop.RequestFor(o.(*corev1.Pod).Spec.NodeName)
}

func (r *Reconciler) watchRestarts(_ context.Context, passes workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	r.Watch.Between(func() {
		r.tracker.Wake = func(node string) { passes.Add(reconcile.Request{NamespacedName: client.ObjectKey{Name: node}}) }
	})
	return nil
}

// Reconcile makes one pass over a node.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	node := req.Name
	present, err := r.listSeats(ctx, r.Cache, node)
	if err != nil {
		return reconcile.Result{}, err
	}
	unread := r.findSuccessors(ctx, node, present)
	restarts, queue := r.observe(node)
	restarts = slices.DeleteFunc(restarts, func(restart seat.Restart) bool { return restart.Successor == nil })
	site, err := r.ReadSite(ctx, node, len(restarts) > 0)
	site.Seats = present
	if err == nil && len(restarts) > 0 && site.NeedsPods(queue) {
		site.Pods, err = cluster.ListPodsOnNode(ctx, r.Live, node)
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	wanted := seat.Wanted(site, restarts, queue, r.Now())
	if seat.CountsOnPresentBar(wanted, present) { // the cache can still show one that an earlier pass has deleted
		if present, err = r.listSeats(ctx, r.Live, node); err != nil {
			return reconcile.Result{}, err
		}
	}
	missing := slices.DeleteFunc(seat.Missing(wanted, present), r.isRefused)
	pause := r.paceOf(node).next.Sub(r.Now())
	if pause <= 0 {
		err = r.create(ctx, site.Node, missing)
	} else if slices.ContainsFunc(missing, seat.Pod.IsBar) {
		// The old bar stays until the new one is there, so that the room is never open in between.
		return reconcile.Result{RequeueAfter: pause}, nil
	}
	err = errors.Join(unread, err)
	for _, pod := range seat.Unwanted(wanted, present) {
		err = errors.Join(err, r.Writer.DeleteSeat(ctx, pod))
	}
	if len(restarts) == 0 {
		r.paces.Delete(node)
	}
	if err != nil || len(restarts) == 0 {
		return reconcile.Result{}, err
	}
	if pause > 0 && len(missing) > 0 {
		return reconcile.Result{RequeueAfter: min(pause, passInterval)}, nil
	}
	return reconcile.Result{RequeueAfter: passInterval}, nil
}

func (r *Reconciler) observe(node string) (restarts []seat.Restart, queue seat.Queue) {
	r.Watch.Between(func() {
		restarts = r.tracker.RestartsOn(node, r.Now())
		if slices.ContainsFunc(restarts, func(restart seat.Restart) bool { return restart.Successor != nil }) {
			queue = r.tracker.Queue()
		}
	})
	if len(queue.Revisions) > 0 {
		queue.Releases = r.WindowPods.Releases()
	}
	return restarts, queue
}

// findSuccessors ends the restarts that get no seat. These are most of them, and they cost no request.
func (r *Reconciler) findSuccessors(ctx context.Context, node string, present []*corev1.Pod) error {
	var restarts []seat.Restart
	r.Watch.Between(func() { restarts = r.tracker.RestartsOn(node, r.Now()) })
	site, err := r.ReadSite(ctx, node, false)
	if err != nil {
		return err
	}
	site.Seats = present
	var maySeat bool
	r.Watch.Between(func() { maySeat = r.tracker.MaySeat(site, r.Now()) })
	for _, restart := range restarts {
		successor := restart.Successor
		switch {
		case !maySeat:
			successor = nil
		case successor == nil:
			if successor, err = r.ReadSuccessor(ctx, restart.Pod, site.Node, r.Now()); err != nil {
				return err
			}
		}
		r.Watch.Between(func() { r.tracker.Expect(restart.Pod.UID, successor) })
	}
	return nil
}

// listSeats returns the seats and bars of a node.
func (r *Reconciler) listSeats(ctx context.Context, from client.Reader, node string) (found []*corev1.Pod, err error) {
	var all corev1.PodList
	err = from.List(ctx, &all, client.InNamespace(r.Namespace), client.MatchingLabels{pods.LabelPlaceholder: pods.SeatLabelValue})
	for i := range all.Items {
		if all.Items[i].Spec.NodeName == node {
			found = append(found, &all.Items[i])
		}
	}
	return found, err
}

func (r *Reconciler) paceOf(node string) *pace {
	stored, _ := r.paces.LoadOrStore(node, &pace{})
	return stored.(*pace)
}

func (r *Reconciler) isRefused(pod seat.Pod) bool {
	_, isPaused := r.Refusals.within(refusalPause, pod.Kind, r.Now())
	return isPaused
}

// create writes as many of the pods as the node has slots for. Without them, a restart goes as it does without tasuki, so a refusal is no error.
func (r *Reconciler) create(ctx context.Context, node *corev1.Node, missing []seat.Pod) error {
	if len(missing) == 0 {
		return nil
	}
	pace := r.paceOf(node.Name)
	pace.writes++
	pace.next = r.Now().Add(seat.Pause(pace.writes))
	onNode, err := cluster.ListPodsOnNode(ctx, r.Live, node.Name)
	if err != nil {
		return err
	}
	missing = seat.Missing(missing, onNode) // the cache can be behind
	for _, pod := range missing[:min(len(missing), seat.SpareSlots(node, onNode))] {
		err := r.Writer.CreateSeat(ctx, node, pod)
		switch {
		case err == nil:
			r.Refusals.noteSuccess(pod.Kind)
			log.FromContext(ctx).Info("a pod restarts, so its node got a "+string(pod.Kind), "node", node.Name, "pod", pod.Name)
		case act.IsQuotaFull(err):
			log.FromContext(ctx).Info("the quota has no room for a "+string(pod.Kind), "node", node.Name, "because", err.Error())
		case errors.Is(err, act.ErrTakesRoom), cluster.IsRefusal(err):
			r.Refusals.noteRefusal(pod.Kind, err, r.Now())
			log.FromContext(ctx).Info("the cluster refuses a "+string(pod.Kind)+", so restarted pods can keep more nodes until the window",
				"node", node.Name, "because", err.Error(), "nextTryIn", refusalPause.String())
		default:
			return err
		}
	}
	return nil
}
