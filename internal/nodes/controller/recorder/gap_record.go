package recorder

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

const (
	passInterval = time.Second
	passTimeout  = 10 * time.Second
	// writeInterval is the least time between two writes of a ConfigMap, so that a large drain needs few of them (N-465).
	writeInterval = 10 * time.Second
	// readInterval is how often a replica without news looks for the records that another one has left without an end, or uncounted.
	readInterval = time.Minute

	// The counters of a replica end with it. So it counts a gap only when the same drain has spared it, and leaves the gap to the other
	// replica while its own node is drained.
	countDelay        = 5 * time.Second
	countDelayInDrain = time.Minute

	mostPendingRecords = 5000
	// readLimit leaves a pass the time for its writes.
	readLimit = 3 * time.Second
)

// GapRecord finds, stores and counts every interruption by a drain, and those that tasuki has prevented (N-313). Every replica runs it, because
// a drain can take the leader, too.
type GapRecord struct {
	*loop.Env
	Server    client.WithWatch  // the API server
	Pods      *cluster.PodWatch // it runs with this loop, for all its listeners
	Informers cache.Informers
	Metrics   *announce.GapMetrics
	OwnNode   string // "" outside of the cluster

	listening sync.Once
	watch     *podWatch

	volumes   []*volume
	watched   watchedTime
	nextBeat  time.Time
	lastError string
}

// volume is one ConfigMap of the record, with what this replica has for it.
type volume struct {
	history.Volume
	pending             []gaps.Record
	nextRead, nextWrite time.Time
}

// NoteWait takes a pod whose eviction waits for its turn or for its end. The webhook can call it before Start.
func (r *GapRecord) NoteWait(pod *corev1.Pod) {
	r.listen()
	r.watch.with(func(t *gaps.Tracker) { t.Waits(pod, r.Now()) })
}

// NoteRequest takes the node of a pod that somebody wants to evict. The webhook can call it before Start.
func (r *GapRecord) NoteRequest(node string) {
	r.listen()
	now := r.Now()
	r.watch.with(func(t *gaps.Tracker) {
		if t.IsDrained(node, now) {
			r.watch.asked.Add(node, history.Period{From: now, Until: now})
		}
	})
}

func (r *GapRecord) listen() { r.listening.Do(func() { r.watch = listenTo(r.Pods, r.Now) }) }

// Register implements loop.Loop.
func (r *GapRecord) Register(mgr ctrl.Manager) error { return mgr.Add(r) }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (r *GapRecord) NeedLeaderElection() bool { return false }

// Start records until ctx ends.
func (r *GapRecord) Start(ctx context.Context) error {
	r.listen()
	for _, v := range history.Volumes {
		r.volumes = append(r.volumes, &volume{Volume: v})
	}
	err := r.watch.followNodes(ctx, r.Informers, &corev1.Node{})
	if !r.WithoutKarpenter {
		err = cmp.Or(err, r.watch.followNodes(ctx, r.Informers, &karpv1.NodeClaim{}))
	}
	if err != nil && ctx.Err() == nil {
		return err
	}
	var following sync.WaitGroup
	following.Go(func() { r.Pods.Run(ctx) })
	wait.UntilWithContext(ctx, func(ctx context.Context) { r.logOnce(ctx, r.pass(ctx, false)) }, passInterval)
	following.Wait()
	// The other replica may write at the same time, and this one gets no later pass.
	r.logOnce(ctx, retry.OnError(retry.DefaultRetry, isRace, func() error { return r.pass(ctx, true) }))
	return nil
}

// isRace reports whether the other replica has written first.
func isRace(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

// pass writes what the Tracker has decided.
func (r *GapRecord) pass(ctx context.Context, isLast bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), passTimeout)
	defer cancel()
	watched, isListed := r.watch.Watched()
	news := r.watch.settle(ctx, r.Server, &r.Observer, isLast)
	for _, at := range news.Doubts {
		r.watched.doubt(at)
	}
	r.queue(ctx, news.Records)
	var err error
	for _, v := range r.volumes {
		if (isListed || len(v.pending) > 0) && (isLast || v.isDue(r.Now())) {
			err = cmp.Or(err, r.updateBook(ctx, v, cmp.Or(watched.From, r.Now()), isListed && !isLast))
		}
	}
	// A new list may have begun meanwhile, and the Tracker then tells nothing of what is undecided.
	if _, isStillListed := r.watch.Watched(); err != nil || !isListed || !isStillListed {
		return err
	}
	return r.noteWatched(ctx, watched, news.Undecided, isLast)
}

func (v *volume) isDue(now time.Time) bool {
	hasWork := len(v.pending) > 0 || !now.Before(v.nextRead)
	return hasWork && !now.Before(v.nextWrite)
}

func (r *GapRecord) logOnce(ctx context.Context, err error) {
	switch {
	case err == nil:
		r.lastError = ""
	case !isRace(err) && err.Error() != r.lastError:
		r.lastError = err.Error()
		log.FromContext(ctx).Info("the record of interruptions is not written; drains and rotations go on without it", "because", r.lastError)
	}
}

// queue adds what only the moment of an interruption can say: the policy and the workload may change later.
func (r *GapRecord) queue(ctx context.Context, news []gaps.Record) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	for _, record := range news {
		v := r.volumes[slices.IndexFunc(r.volumes, func(v *volume) bool { return v.Has(record.Event) })]
		if len(v.pending) == mostPendingRecords {
			r.watched.doubt(record.Time)
			continue
		}
		if record.Event.IsInterruption() {
			r.addPolicy(ctx, &record)
		}
		v.pending = append(v.pending, record)
	}
}

func (r *GapRecord) addPolicy(ctx context.Context, to *gaps.Record) {
	if policy := r.policyOf(ctx, to.NodePool); policy != nil {
		to.HasPolicy = true
		_, to.InWindow = policy.Windows.At(to.Time)
	}
	if to.BreaksPromise() {
		// Without an answer the alert fires, which is the safe side.
		owner, _ := r.ReadWorkload(ctx, view.WorkloadNamed{Count: workload.Count{Workload: to.Workload()}})
		to.IsAccepted = r.AcceptsGaps(to.Namespace)
		if owner != nil {
			to.IsAccepted = owner.AcceptsGaps
		}
	}
}

// policyOf returns nil unless a valid policy governs the NodePool.
func (r *GapRecord) policyOf(ctx context.Context, name string) *rotation.Policy {
	if name == "" || r.WithoutKarpenter {
		return nil
	}
	var pool karpv1.NodePool
	var policies v1alpha1.RotationPolicyList
	if r.Client.Get(ctx, client.ObjectKey{Name: name}, &pool) != nil || r.Client.List(ctx, &policies) != nil {
		return nil
	}
	policy := cluster.GoverningPolicy(&pool, policies.Items, r.Now(), r.ReadPolicy).Policy
	if policy == nil || policy.Invalid != "" {
		return nil
	}
	return policy
}

// updateBook stores the pending records of a volume. A replica that goes on watching also counts them, and follows the records of others.
func (r *GapRecord) updateBook(ctx context.Context, v *volume, watchedSince time.Time, goesOn bool) error {
	now := r.Now()
	stored, err := r.readConfigMap(ctx, v.ConfigMap)
	if err != nil {
		return err
	}
	book := history.ParseGapBook(stored.Data, now)
	book.Begin(v.Volume, v.completeSince(watchedSince, now))
	for _, record := range v.pending {
		book.Add(record)
	}
	book.Expire(now)
	var taken history.Uncounted
	isLeft := false
	if goesOn {
		taken, isLeft = book.Count(now.Add(-r.delayOfCount(now)))
	}
	before := maps.Clone(stored.Data)
	book.Format(v.Volume, stored.Data)
	if !maps.Equal(before, stored.Data) {
		if err := r.writeConfigMap(ctx, stored); err != nil {
			return err
		}
		v.nextWrite = now.Add(writeInterval)
	}
	v.pending = nil
	r.Metrics.Add(taken)
	r.Metrics.ShowBrokenPromises(book.Gaps.Records)
	v.nextRead = now.Add(readInterval)
	if isLeft {
		v.nextRead = now.Add(2 * passInterval)
	}
	if goesOn {
		r.resume(book.Records())
	}
	return nil
}

// completeSince returns from when a new ConfigMap has every record. If somebody has deleted the last one, the records in that are lost.
func (v *volume) completeSince(watchedSince, now time.Time) time.Time {
	if v.nextRead.IsZero() {
		return watchedSince
	}
	return now
}

func (r *GapRecord) delayOfCount(now time.Time) time.Duration {
	delay := countDelay
	r.watch.with(func(l *gaps.Tracker) {
		if l.IsDrained(r.OwnNode, now) {
			delay = countDelayInDrain
		}
	})
	return delay
}

func (r *GapRecord) resume(stored []gaps.Record) {
	r.watch.with(func(t *gaps.Tracker) {
		if r.watch.IsListed() {
			t.Resume(stored...)
		}
	})
}

// noteWatched writes the heartbeat, unless the other replica has just done that. A time counts as watched only when its records are stored.
func (r *GapRecord) noteWatched(ctx context.Context, watched history.Period, undecided []time.Time, isLast bool) error {
	now := r.Now()
	if !isLast && now.Before(r.nextBeat) {
		return nil
	}
	r.startCounters(ctx)
	stored, err := r.readConfigMap(ctx, history.WatchConfigMap)
	if err != nil {
		return err
	}
	open := undecided
	for _, v := range r.volumes {
		for _, record := range v.pending {
			open = append(open, record.Time)
		}
	}
	own := r.watched.own(watched, open, now)
	asked := r.watch.addRequestsTo(stored.Data[history.AskedKey])
	needsWrite := isLast || asked != stored.Data[history.AskedKey]
	stored.Data[history.AskedKey] = asked
	for _, v := range r.volumes {
		joined, isNews := r.watched.addTo(history.ParseWatched(stored.Data[v.WatchKey]), own)
		stored.Data[v.WatchKey] = joined.Format()
		needsWrite = needsWrite || isNews
	}
	if needsWrite {
		if err := r.writeConfigMap(ctx, stored); err != nil {
			return err
		}
	}
	r.watched.toRetract = nil
	r.nextBeat = now.Add(history.Heartbeat)
	return nil
}

// startCounters covers the NodePools, and the nodes that none owns.
func (r *GapRecord) startCounters(ctx context.Context) {
	r.Metrics.Start("")
	if r.WithoutKarpenter {
		return
	}
	var pools karpv1.NodePoolList
	_ = r.Client.List(ctx, &pools) // the cache fails only when the controller ends
	for i := range pools.Items {
		r.Metrics.Start(pools.Items[i].Name)
	}
}

// readConfigMap returns a new one if it does not exist.
func (r *GapRecord) readConfigMap(ctx context.Context, name string) (*corev1.ConfigMap, error) {
	stored := &corev1.ConfigMap{}
	exists, err := cluster.GetObject(ctx, r.Server, client.ObjectKey{Namespace: r.Namespace, Name: name}, stored)
	if !exists {
		stored.Namespace, stored.Name = r.Namespace, name
		stored.Labels = map[string]string{"app.kubernetes.io/managed-by": loop.ControllerName}
	}
	if stored.Data == nil {
		stored.Data = map[string]string{}
	}
	return stored, err
}

func (r *GapRecord) writeConfigMap(ctx context.Context, stored *corev1.ConfigMap) error {
	if stored.ResourceVersion == "" {
		return r.Server.Create(ctx, stored)
	}
	return r.Server.Update(ctx, stored)
}
