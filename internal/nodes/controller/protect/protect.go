// Package protect keeps Karpenter from consolidating the nodes for which tasuki has a plan (N-310). It has a queue of its own, because the
// pass of a rotation can wait a minute for its evictions.
package protect

import (
	"context"
	"errors"
	"sync"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/act"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

const (
	// Karpenter waits 15 seconds before it carries out a consolidation, so the pods are read more often than that, except in a large pool.
	sightingPause, sightingPausePerNode = 7 * time.Second, 200 * time.Millisecond
	// deniedLabelPause is how long no node is marked as due after admission has denied that.
	deniedLabelPause = 10 * time.Minute
	// EventDelay is the pause between an event and its pass. Most events come from a rotation that is about to write to the same Nodes.
	EventDelay = time.Second
)

// protectionPauses limits the requests for the protection of one NodePool. If it is lost, they are repeated earlier.
type protectionPauses struct{ nextSighting, nextLabel time.Time }

// Reconciler brings the protection of the nodes up to date. Each call of Reconcile is one pass over one NodePool.
type Reconciler struct {
	*loop.Env
	Writer    *act.Writer
	Announcer *announce.Announcer
	Memos     func(pool string, now time.Time) map[string]*rotation.Memo // about the nodes that the rotation has read
	Swept     loop.Gate                                                  // the first pass waits for it

	pauses sync.Map // NodePool name -> *protectionPauses
}

// Register implements loop.Loop.
func (r *Reconciler) Register(mgr ctrl.Manager) error {
	return r.WatchPools(mgr, "protection", EventDelay).WatchesRawSource(r.WatchJobs(EventDelay)).Complete(r)
}

// Reconcile makes one pass over the NodePool.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if err := r.Swept.Wait(ctx); err != nil {
		return reconcile.Result{}, err
	}
	cached, err := r.ObservePool(ctx, cluster.WithoutCopies(r.Client), req.Name, r.Now())
	r.Announcer.Metrics.SetProtected(req.Name, cached)
	if cached == nil { // the sweep releases the nodes of a NodePool that is gone
		r.pauses.Delete(req.Name)
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: max(time.Millisecond, r.protect(ctx, cached))}, nil
}

// protect returns when the next pass has to come.
func (r *Reconciler) protect(ctx context.Context, cached *rotation.Snapshot) time.Duration {
	stored, _ := r.pauses.LoadOrStore(cached.NodePool.Name, &protectionPauses{})
	pauses := stored.(*protectionPauses) // only the pass over its NodePool uses it
	p, unread := r.collectFacts(ctx, cached, pauses)
	err := errors.Join(unread, r.writeProtection(ctx, cached.NodePool.Name, p, pauses))
	pause := loop.IdleInterval
	switch {
	case errors.Is(err, act.ErrOutdated): // a new Node changes all the time, and Karpenter must not find it unprotected
		pause = time.Second
	case err != nil:
		log.FromContext(ctx).Info("the protection from consolidation is not up to date; the next pass tries again", "because", err.Error())
		pause = sightingPause
	case p.DependsOnPods(), p.KeepsUnjudged():
		pause = max(time.Second, pauses.nextSighting.Sub(r.Now()))
	}
	if !p.WindowChanges.IsZero() {
		pause = min(pause, p.WindowChanges.Sub(r.Now()))
	}
	return pause
}

// collectFacts reads all that the protection of a pool depends on. After an error, its result knows no pods, but still ends a protection in time.
func (r *Reconciler) collectFacts(ctx context.Context, s *rotation.Snapshot, pauses *protectionPauses) (*rotation.Protection, error) {
	p := s.Protection(r.Now())
	p.SkipBlocked(r.Memos(s.NodePool.Name, r.Now()))
	if err := r.sightPods(ctx, s, p, pauses); err != nil {
		return s.Protection(r.Now()), err
	}
	return p, nil
}

// sightPods shows p the pods that it asks for, one node at a time (N-251), unless they were read a moment ago.
func (r *Reconciler) sightPods(ctx context.Context, s *rotation.Snapshot, p *rotation.Protection, pauses *protectionPauses) error {
	now := r.Now()
	if now.Before(pauses.nextSighting) || len(p.ToJudge()) == 0 && !p.DependsOnPods() {
		return nil
	}
	pauses.nextSighting = now.Add(sightingPause)
	reading := r.NewReading(s, now)
	if err := reading.Answer(ctx, p.FindReceivers); err != nil {
		return err
	}
	for _, node := range p.ToJudge() {
		if err := reading.Answer(ctx, func() { p.Judge(node) }); err != nil {
			return err
		}
		s.Reads.Pods.Forget(view.PodsOn(node))
		pauses.nextSighting = pauses.nextSighting.Add(sightingPausePerNode)
	}
	return nil
}

// writeProtection decides again at the API server if the cache calls for a write (N-93). An old cache may lack the freeze for which a node is protected.
func (r *Reconciler) writeProtection(ctx context.Context, pool string, cached *rotation.Protection, pauses *protectionPauses) error {
	if len(cached.Steps()) == 0 && (r.Now().Before(pauses.nextLabel) || len(cached.LateDueMarks()) == 0) {
		return nil
	}
	s, err := r.ObservePool(ctx, cluster.PoolInPages(r.Live, r.Cache, pool), pool, r.Now())
	if s == nil || err != nil {
		return err
	}
	if err := r.FindPlaceholders(ctx, s); err != nil {
		return err
	}
	p := s.Protection(r.Now())
	p.Sightings = cached.Sightings
	written := map[rotation.Object]bool{} // its event starts the pass for a second write
	for _, st := range append(p.Steps(), p.LateDueMarks()...) {
		if written[st.On] || st.Act == rotation.ActMarkDue && r.Now().Before(pauses.nextLabel) {
			continue
		}
		written[st.On], st.Optional, st.UnlessDenied = true, false, false
		failed := r.Writer.ApplyPlan(ctx, []rotation.Step{st}, func(st rotation.Step) { r.Announcer.Sweep(ctx, pool, st) })
		if st.Act == rotation.ActMarkDue && cluster.IsDenial(failed) {
			pauses.nextLabel = r.Now().Add(deniedLabelPause)
		} else if failed != nil {
			err = failed
		}
	}
	return err
}
