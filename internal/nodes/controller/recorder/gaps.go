package recorder

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/history"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Gaps records each workload that loses its last ready pod in a pool that rotates, whoever has ended the pod (N-313). It follows the changes
// of pods only during rotations, and keeps no pod.
type Gaps struct {
	*loop.Env
	History   *announce.HistoryWriter
	Server    client.WithWatch
	Informers cache.Informers

	nodes   *recentNodes
	version string                 // up to which the pods are followed
	rotated map[string]time.Time   // when each NodePool was last seen with a rotation
	ended   chan loss              // machines that have stopped
	lost    map[pods.Workload]loss // nobody has looked for their other pods yet
	down    map[pods.Workload]loss

	// serving has a pod of the workload that was ready at version, if the watch has shown one. A later read cannot tell that.
	serving map[pods.Workload]servingPod
}

type servingPod struct {
	uid   types.UID
	since time.Time
}

// loss says where and when a ready pod has ended.
type loss struct {
	pool, node string
	at         time.Time

	uid   types.UID     // of the pod, which looks ready also after its machine has stopped
	owner pods.Workload // that controls the pod; for a Deployment, its ReplicaSet
	name  pods.Workload // that the history gives to the workload; set by findGaps
}

// WatchLingers is how long after a rotation its gaps can still get their end, and how long after a loss a failed read is repeated.
const WatchLingers = 2 * time.Minute

// Register implements loop.Loop.
func (w *Gaps) Register(mgr ctrl.Manager) error { return mgr.Add(w) }

// Start watches until ctx ends. Only the leader runs it.
func (w *Gaps) Start(ctx context.Context) error {
	w.rotated, w.ended, w.lost, w.down = map[string]time.Time{}, make(chan loss, 100), map[pods.Workload]loss{}, map[pods.Workload]loss{}
	w.nodes = newRecentNodes(w.Now)
	err := cmp.Or(
		w.handle(ctx, &corev1.Node{}, w.nodes),
		w.handle(ctx, &karpv1.NodeClaim{}, toolscache.ResourceEventHandlerFuncs{UpdateFunc: w.noteClaim, DeleteFunc: func(o any) { w.noteClaim(o, nil) }}),
	)
	if err != nil && ctx.Err() == nil {
		return err
	}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if !w.notePools(ctx) {
			w.version, w.serving = "", nil
			clear(w.lost)
			clear(w.down)
			for len(w.ended) > 0 {
				<-w.ended
			}
		} else if err := w.follow(ctx); err != nil {
			log.FromContext(ctx).V(1).Info("the history may lack gaps", "because", err.Error())
		}
	}, time.Second)
	return nil
}

func (w *Gaps) handle(ctx context.Context, kind client.Object, handler toolscache.ResourceEventHandler) error {
	informer, err := w.Informers.GetInformer(ctx, kind)
	if err == nil {
		_, err = informer.AddEventHandler(handler)
	}
	return err
}

// notePools reports whether a NodePool rotates, or has just rotated.
func (w *Gaps) notePools(ctx context.Context) bool {
	var pools karpv1.NodePoolList
	_ = cluster.WithoutCopies(w.Client).List(ctx, &pools) // the cache fails only when the controller ends
	for i := range pools.Items {
		if len(record.ActiveClaims(pools.Items[i].Annotations)) > 0 {
			w.rotated[pools.Items[i].Name] = w.Now()
		}
	}
	for pool, at := range w.rotated {
		if w.Now().Sub(at) > WatchLingers {
			delete(w.rotated, pool)
		}
	}
	return len(w.rotated) > 0
}

// noteClaim notes a machine that stops. Its pods look ready for another minute. after is nil if the NodeClaim is gone.
func (w *Gaps) noteClaim(before, after any) {
	runs := func(o any) bool {
		c, _ := o.(*karpv1.NodeClaim)
		return c != nil && c.Status.NodeName != "" && (c.DeletionTimestamp == nil || cluster.NodeClaimFrom(c).Terminating.IsZero())
	}
	if c, _ := before.(*karpv1.NodeClaim); runs(before) && !runs(after) {
		w.queueMachine(loss{pool: c.Labels[karpv1.NodePoolLabelKey], node: c.Status.NodeName, at: w.Now()})
	}
}

func (w *Gaps) queueMachine(machine loss) {
	select {
	case w.ended <- machine:
	default: // the informer must not wait
	}
}

// readsAgain reports whether a read about a loss has failed, and gets another try.
func (w *Gaps) readsAgain(l loss, err error) bool {
	return err != nil && w.Now().Sub(l.at) < WatchLingers
}

// follow returns when no pool rotates any more, or the API server ends the watch.
func (w *Gaps) follow(ctx context.Context) error {
	var list corev1.PodList
	if w.version == "" { // without one, the watch would begin with every pod of the cluster
		if err := w.Server.List(ctx, &list, client.InNamespace(w.Namespace), client.Limit(1)); err != nil {
			return err
		}
		w.version, w.serving = list.ResourceVersion, map[pods.Workload]servingPod{}
	}
	changes, err := w.Server.Watch(ctx, &list, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: w.version}})
	if err != nil {
		return err
	}
	defer changes.Stop()
	for tick := time.Tick(time.Second); ; {
		select {
		case e, isOpen := <-changes.ResultChan():
			pod, isPod := e.Object.(*corev1.Pod)
			if !isOpen {
				return nil
			} else if !isPod {
				w.version = ""
				return apierrors.FromObject(e.Object)
			}
			w.version = pod.ResourceVersion
			w.notePod(pod, e.Type == watch.Deleted)
		case machine := <-w.ended:
			err = w.noteMachine(ctx, machine)
		case <-tick:
			if err = w.findGaps(ctx); !w.notePools(ctx) {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}

func (w *Gaps) notePod(pod *corev1.Pod, isGone bool) {
	of, serves := servedWorkload(pod)
	w.forgetServing(of, pod)
	if !serves && !isRunningJob(pod) {
		return
	}
	if pod.DeletionTimestamp == nil && !isGone {
		if serves {
			w.noteServing(of, servingPod{uid: pod.UID, since: workload.PodFrom(pod).Since})
		}
		return
	}
	node := w.nodes.get(pod.Spec.NodeName)
	l := loss{pool: node.pool, node: pod.Spec.NodeName, at: w.Now()}
	if pod.DeletionTimestamp != nil { // which is the end of the grace period
		l.at = pod.DeletionTimestamp.Add(-time.Duration(*cmp.Or(pod.DeletionGracePeriodSeconds, new(int64))) * time.Second)
	}
	other, hasOther := w.serving[of]
	switch {
	case serves && hasOther && !other.since.After(l.at): // no gap
	case serves:
		w.noteLoss(pod, l)
	case wasEvicted(pod) || node.wasDeletedBy(l.at): // else a person or its deadline has ended the Job
		w.recordJob(pod, l)
	}
}

func (w *Gaps) noteServing(of pods.Workload, pod servingPod) {
	w.serving[of] = pod
	if l, isDown := w.down[of]; isDown && pod.uid != l.uid && !pod.since.Before(l.at) {
		w.recordGap(of, l, pod.since)
	}
}

func (w *Gaps) forgetServing(of pods.Workload, pod *corev1.Pod) {
	if w.serving[of].uid == pod.UID {
		delete(w.serving, of)
	}
}

func (w *Gaps) noteMachine(ctx context.Context, machine loss) error {
	if w.rotated[machine.pool].IsZero() {
		return nil
	}
	left, err := cluster.ListPodsOnNode(ctx, w.Server, machine.node)
	if w.readsAgain(machine, err) {
		w.queueMachine(machine)
	}
	for _, pod := range left {
		of, serves := servedWorkload(pod)
		w.forgetServing(of, pod)
		switch {
		case pod.DeletionTimestamp != nil:
		case serves:
			w.noteLoss(pod, machine)
		case isRunningJob(pod):
			w.recordJob(pod, machine)
		}
	}
	return err
}

func isRunningJob(pod *corev1.Pod) bool {
	of, _ := pods.WorkloadOf(pod)
	return of.Kind == "Job" && pod.Status.Phase == corev1.PodRunning
}

func wasEvicted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
}

// recordJob adds the Job of a pod to the attempt on its node, if there is one.
func (w *Gaps) recordJob(pod *corev1.Pod, l loss) {
	if w.rotated[l.pool].IsZero() {
		return
	}
	of, _ := pods.WorkloadOf(pod)
	job := history.Job{Namespace: of.Namespace, Name: of.Name, Time: l.at.UTC().Truncate(time.Second)}
	w.History.Add(history.Change{Entry: history.Entry{NodePool: l.pool, Node: l.node}, EndedJob: &job}, nil)
}

// servedWorkload returns the workload of a pod that is ready and is meant to keep running.
func servedWorkload(pod *corev1.Pod) (pods.Workload, bool) {
	of, isOwned := pods.WorkloadOf(pod)
	return of, isOwned && pods.IsReady(pod) && pods.OccupiesNode(pod) && !pods.CanEnd(pod)
}

func (w *Gaps) noteLoss(pod *corev1.Pod, l loss) {
	of, _ := pods.WorkloadOf(pod)
	owner := metav1.GetControllerOf(pod)
	l.uid = pod.UID
	l.at, l.owner = l.at.UTC().Truncate(time.Second), pods.Workload{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
	if _, isDown := w.down[of]; !isDown && !w.rotated[l.pool].IsZero() && l.at.After(w.lost[of].at) {
		w.lost[of] = l
	}
}

// findGaps looks whether the workloads that have lost a pod had another one.
func (w *Gaps) findGaps(ctx context.Context) error {
	for of, l := range w.lost {
		state, err := w.ReadWithPods(ctx, of)
		if err == nil && state == nil && l.owner != of { // the ReplicaSet has lost its Deployment, or never had one
			state, err = w.ReadWithPods(ctx, l.owner)
		}
		if !w.readsAgain(l, err) {
			delete(w.lost, of)
		}
		if err != nil {
			return err
		}
		if state == nil || state.Replicas == 0 { // its owner wants no pod
			continue
		}
		if hadNoReadyPod(state, l.at) {
			l.name = state.Workload
			w.recordGap(of, l, gaps.ReadySince(state))
		}
	}
	return nil
}

// hadNoReadyPod reports whether today's pods prove a gap at that time. The watch can be minutes late. A pod that was created after the first
// one was back replaces a replica that may have served meanwhile.
func hadNoReadyPod(state *workload.State, at time.Time) bool {
	back := gaps.ReadySince(state)
	replacesAnother := func(p workload.Pod) bool { return state.Replicas > 1 && !p.Created.Before(back) }
	return back.IsZero() || back.After(at) && !slices.ContainsFunc(state.Pods, replacesAnother)
}

// recordGap adds a gap to the history. Its end is zero while it lasts.
func (w *Gaps) recordGap(of pods.Workload, l loss, end time.Time) {
	gap := history.Gap{Kind: l.name.Kind, Namespace: l.name.Namespace, Name: l.name.Name, Time: l.at}
	if w.down[of] = l; !end.IsZero() {
		gap.Duration = end.Sub(l.at).String()
		delete(w.down, of)
	}
	w.History.Add(history.Change{Entry: history.Entry{NodePool: l.pool, Node: l.node}, Seen: &gap}, nil)
}
