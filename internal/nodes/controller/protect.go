package controller

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

const (
	// Karpenter waits 15 seconds before it carries out a consolidation, so the pods are read more often than that, except in a large pool.
	sightingPause, sightingPausePerNode = 7 * time.Second, 200 * time.Millisecond
	// deniedLabelPause is how long no node is marked as due after admission has denied that.
	deniedLabelPause = 10 * time.Minute
)

// protectionPauses limits the requests for the protection of one NodePool. If it is lost, they are repeated earlier.
type protectionPauses struct{ nextSighting, nextLabel time.Time }

// protect brings the protection of the nodes up to date (N-310), and returns when the next pass has to come. Its errors stop no rotation.
func (r *PoolReconciler) protect(ctx context.Context, cached rotation.Snapshot) time.Duration {
	stored, _ := r.protections.LoadOrStore(cached.NodePool.Name, &protectionPauses{})
	pauses := stored.(*protectionPauses) // only the pass over its NodePool uses it
	cached.Reads, cached.Verdicts = rotation.NothingRead(), nil
	p := cached.Protection(r.Now())
	unread := r.sightPods(ctx, &cached, p, pauses)
	if unread != nil { // a protection must still end in time
		p = cached.Protection(r.Now())
	}
	err := errors.Join(unread, r.writeProtection(ctx, cached.NodePool.Name, p, pauses))
	pause := idleInterval
	switch {
	case errors.Is(err, errOutdated): // a new Node changes all the time, and Karpenter must not find it unprotected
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

// watchWindowPods starts a pass when a node gains or loses a pod that moves only in a window. No pass begins before it returns: one that knew
// no such pod would release their nodes.
func (r *PoolReconciler) watchWindowPods(ctx context.Context, passes workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	return r.WindowPods.Start(ctx, func(name string) {
		var node corev1.Node
		_, _ = cluster.GetObject(ctx, r.Cache, client.ObjectKey{Name: name}, &node) // a Node that is missing starts a pass when it comes
		for _, pool := range requestPoolOfLabel(ctx, &node) {
			passes.Add(pool)
		}
	})
}

// sightPods shows p the pods that it asks for, one node at a time (N-251), unless they were read a moment ago.
func (r *PoolReconciler) sightPods(ctx context.Context, s *rotation.Snapshot, p *rotation.Protection, pauses *protectionPauses) error {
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
		s.Reads.Pods.Forget(rotation.PodsOn(node))
		pauses.nextSighting = pauses.nextSighting.Add(sightingPausePerNode)
	}
	return nil
}

// writeProtection decides again at the API server if the cache calls for a write (N-93). An old cache may lack the freeze for which a node is protected.
func (r *PoolReconciler) writeProtection(ctx context.Context, pool string, cached *rotation.Protection, pauses *protectionPauses) error {
	if len(cached.Steps()) == 0 && (r.Now().Before(pauses.nextLabel) || len(cached.LateDueMarks()) == 0) {
		return nil
	}
	s, err := r.ObservePool(ctx, cluster.PoolInPages(r.Live, pool), pool, r.Now())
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
		failed := r.applyPlan(ctx, []rotation.Step{st}, func(st rotation.Step) { r.announcer.announceSweep(ctx, pool, st) })
		if st.Act == rotation.ActMarkDue && cluster.IsDenial(failed) {
			pauses.nextLabel = r.Now().Add(deniedLabelPause)
		} else if failed != nil {
			err = failed
		}
	}
	return err
}
