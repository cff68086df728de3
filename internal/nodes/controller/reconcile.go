package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

const (
	// idleInterval and activeInterval are the longest pauses between two passes over a NodePool without and with a
	// rotation (N-97). They only matter if an event was lost: events and Decision.Wake start a pass earlier.
	idleInterval   = time.Minute
	activeInterval = 30 * time.Second
	// nextPassDelay is the pause after a write, so that the watch cache can catch up.
	nextPassDelay = 100 * time.Millisecond
	// refusalDelay is the pause after admission or a budget has refused a write to a pod.
	refusalDelay = 2 * time.Second
)

// PoolReconciler rotates the nodes of NodePools. Each call of Reconcile is one pass over one NodePool.
type PoolReconciler struct {
	cluster.Observer
	Client client.Client // reads from the watch caches, writes to the API server

	PlaceholderImage                          string
	PlaceholderPriorityClass                  string
	PlaceholderLabels, PlaceholderAnnotations map[string]string

	ownImage    string // of the controller, if placeholders on Linux run it instead of PlaceholderImage
	pullSecrets []corev1.LocalObjectReference
	user, group int64 // of the controller; 0 if it is root or not known

	Now func() time.Time

	checkLease func() error    // returns an error once another replica may lead; nil without leader election
	firstSweep <-chan struct{} // closed when the sweep of a new leader is over; nil does not wait for it
	announcer  *announcer
	lastErrors sync.Map // NodePool name -> why its last plan failed
	failures   failedPasses
	turns      turns
	steps      stepTurns
	verdicts   keptVerdicts
	strays     strayPods
	gentle     *gentleDrains // nil without the webhook

	protections sync.Map // NodePool name -> *protectionPauses
	waits       sync.Map // NodePool name -> rotation.Waits
}

// decider decides about a snapshot again after it has changed.
type decider func() (rotation.Decision, error)

// Reconcile makes one pass over the NodePool.
func (r *PoolReconciler) Reconcile(ctx context.Context, req reconcile.Request) (result reconcile.Result, err error) {
	if r.firstSweep != nil {
		select {
		case <-r.firstSweep:
		case <-ctx.Done():
			return reconcile.Result{}, ctx.Err()
		}
	}
	defer r.turns.endPass(req.Name)
	defer func() { r.failures.record(req.Name, err, r.Now()) }()
	now := r.Now()
	cached, err := r.ObservePool(ctx, cluster.WithoutCopies(r.Client), req.Name, now)
	if err != nil {
		return reconcile.Result{}, err
	}
	if cached == nil {
		r.announcer.forgetPool(req.Name)
		r.verdicts.forget(req.Name)
		r.protections.Delete(req.Name)
		r.waits.Delete(req.Name)
		return reconcile.Result{}, r.sweepDeletedPool(ctx, req.Name)
	}
	defer func() { // the rotations are served first
		wake := r.Now().Add(result.RequeueAfter)
		if pause := r.protect(ctx, *cached); err == nil {
			result.RequeueAfter = max(time.Millisecond, min(pause, wake.Sub(r.Now())))
		}
	}()
	kept := r.verdicts.of(req.Name, now)
	if cached.Verdicts = kept.byClaim; len(kept.byClaim) > 0 && !kept.until.IsZero() { // what has started this pass may have outdated them
		defer func() { result.RequeueAfter = min(result.RequeueAfter, max(nextPassDelay, kept.until.Sub(r.Now()))) }()
	}
	if r.failures.lasting(req.Name) != "" { // alerts must not rest on the last good pass, and only the API server can show that the fault is over
		r.announcer.metrics.setWaitGauges(req.Name, cached.GaugesSoFar(now))
		return r.reconcileLive(ctx, req.Name, cached.Verdicts)
	}
	d := finding.Decide(*cached, now)
	// In a large pool, the Nodes cost more than the pods that a decision needs. So they are read again only if there is something to write.
	if len(d.Needs) > 0 && len(cached.NodeClaims) > cmp.Or(r.NodesAtOnce, cluster.MostNodesAtOnce) {
		if d, err = r.decide(ctx, r.NewReading(cached, now), cached); err != nil {
			return afterFailedRead(err)
		}
	}
	isIdle := len(d.Plan) == 0 && len(d.Needs) == 0 && len(r.countWaits(cached, d, now)) == 0
	if isIdle && r.announcer.knowsWarnings(poolRef(cached), d.Warnings) {
		r.announcer.announceDecision(ctx, poolRef(cached), d)
		return sleepUntilNextChange(d, r.Now()), nil
	}
	return r.reconcileLive(ctx, req.Name, cached.Verdicts)
}

// decide reads what the decision asks for, and remembers the verdicts. A plan does not wait until all stuck nodes are read.
func (r *PoolReconciler) decide(ctx context.Context, reading *cluster.Reading, s *rotation.Snapshot) (rotation.Decision, error) {
	d, err := reading.Decide(ctx, finding.Decide)
	r.verdicts.keep(s.NodePool.Name, s.Verdicts, err == nil, r.Now())
	if errors.Is(err, cluster.ErrUnfinished) && len(d.Plan) > 0 {
		return d, nil
	}
	return d, err
}

// afterFailedRead lets the next pass go on if this one has read as much as it may (N-251).
func afterFailedRead(err error) (reconcile.Result, error) {
	if errors.Is(err, cluster.ErrUnfinished) {
		return reconcile.Result{RequeueAfter: nextPassDelay}, nil
	}
	return reconcile.Result{}, err
}

// reconcileLive observes the NodePool at the API server, decides, acts and announces.
func (r *PoolReconciler) reconcileLive(ctx context.Context, name string, verdicts map[string]*rotation.Verdict) (reconcile.Result, error) {
	now, turn, step := r.Now(), r.turns.count(), r.steps.count()
	s, err := r.ObservePool(ctx, cluster.PoolInPages(r.Live, name), name, now)
	if err != nil {
		return reconcile.Result{}, err
	}
	if s == nil { // the deletion reaches the cache soon
		return reconcile.Result{RequeueAfter: nextPassDelay}, nil
	}
	if err := r.FindPlaceholders(ctx, s); err != nil {
		return reconcile.Result{}, err
	}
	if text, ok := r.lastErrors.Load(name); ok {
		s.LastWriteError = text.(string)
	}
	s.Verdicts = verdicts
	reading, pool := r.NewReading(s, now), poolRef(s)
	decide := func() (rotation.Decision, error) { return r.decide(ctx, reading, s) }
	d, err := decide()
	if err == nil && d.Reason.Code == reason.Sweeping {
		if r.sweepStrays(ctx, pool, d.Plan) {
			return reconcile.Result{RequeueAfter: nextPassDelay}, nil
		}
		s.Unswept = true // nothing could be removed, so decide without the strays
		d, err = decide()
	}
	if err == nil && reading.ForgetOldConsents(d.Plan) {
		d, err = decide()
	}
	if err == nil {
		d, err = r.withoutRefusedPods(ctx, s, d, decide)
	}
	if err != nil {
		return afterFailedRead(err)
	}
	r.announcer.announceDecision(ctx, pool, d)
	notes := r.countWaits(s, d, now)
	if len(d.Plan) == 0 {
		_ = r.applyPlan(ctx, notes, func(rotation.Step) {}) // they are optional, and the next pass repeats them
		if d.Reason.Code == reason.WriteFailed {            // the commands read it in the status of the policy
			r.lastErrors.Store(name, d.Reason.Message)
		} else if d.Active == "" {
			r.lastErrors.Delete(name)
		}
		return sleepUntilNextChange(d, r.Now()), nil
	}
	// The window can have closed while the API server kept the reads waiting.
	if startsAttempt(d.Plan) && !d.Wake.IsZero() && !r.Now().Before(d.Wake) {
		return reconcile.Result{RequeueAfter: time.Millisecond}, nil
	}
	hasTurn := false
	defer r.steps.end(name)
	takeTurn := func(plan []rotation.Step) bool {
		if !r.steps.take(name, plan, step) {
			return false
		}
		if !hasTurn && needsTurn(s, plan) {
			hasTurn = r.turns.take(name, turn)
			return hasTurn
		}
		return true
	}
	defer func() {
		if hasTurn {
			r.turns.end()
		}
	}()
	if !takeTurn(d.Plan) {
		return reconcile.Result{RequeueAfter: nextPassDelay}, nil
	}
	err = r.applyPlan(ctx, d.Plan, func(st rotation.Step) { r.announcer.announceStep(ctx, pool, st) })
	r.rememberError(name, err)
	if err != nil && !errors.Is(err, errOutdated) && r.continueOtherRotations(ctx, s, d.Active, decide, takeTurn) {
		return reconcile.Result{RequeueAfter: nextPassDelay}, nil
	}
	switch {
	case errors.Is(err, errOutdated):
		log.FromContext(ctx).V(1).Info("plan refused, deciding anew", "because", err.Error())
	case errors.Is(err, errPodRefused):
		return reconcile.Result{RequeueAfter: refusalDelay}, nil
	case errors.Is(err, errTerminating), errors.Is(err, errNameTaken):
		log.FromContext(ctx).Info("plan waits", "because", err.Error())
		return reconcile.Result{RequeueAfter: activeInterval}, nil
	case err != nil:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: nextPassDelay}, nil
}

// continueOtherRotations carries out the plans of the other rotations of a NodePool after the plan for one rotation has failed. It reports whether
// it wrote something.
func (r *PoolReconciler) continueOtherRotations(ctx context.Context, s *rotation.Snapshot, failed string, decide decider, takeTurn func([]rotation.Step) bool) (written bool) {
	for len(s.Stalled)+1 < len(record.ActiveClaims(s.NodePool.Annotations)) && ctx.Err() == nil {
		s.Stalled = append(s.Stalled, failed)
		d, err := decide()
		if err != nil || len(d.Plan) == 0 || !takeTurn(d.Plan) {
			return false
		}
		failed = d.Active
		err = r.applyPlan(ctx, d.Plan, func(st rotation.Step) { written = true; r.announcer.announceStep(ctx, poolRef(s), st) })
		if err == nil {
			return written
		}
		log.FromContext(ctx).Info("another rotation of the NodePool cannot continue, either", "nodeclaim", failed, "because", err.Error())
	}
	return written
}

// rememberError keeps the error of a plan, so that the Event of a failed attempt can quote it. Nothing is decided by it.
func (r *PoolReconciler) rememberError(pool string, err error) {
	switch {
	case err == nil:
		r.lastErrors.Delete(pool)
	case !errors.Is(err, errOutdated) && !errors.Is(err, errTerminating) && !errors.Is(err, errPodRefused):
		r.lastErrors.Store(pool, err.Error())
	}
}

// startsAttempt reports whether a plan begins an attempt, for which a window must be open.
func startsAttempt(plan []rotation.Step) bool {
	return slices.ContainsFunc(plan, func(st rotation.Step) bool {
		return st.Act == rotation.ActClaimAnchor || st.Act == rotation.ActMarkPending
	})
}

// needsTurn reports whether the plan depends on what other NodePools do at the same time.
func needsTurn(s *rotation.Snapshot, plan []rotation.Step) bool {
	p := s.Governance.Policy
	limited := s.MaxRotations > 0 || p != nil && p.MaxRotations > 0
	startsDrain := slices.ContainsFunc(plan, func(st rotation.Step) bool {
		return st.Act == rotation.ActMarkDraining || st.Act == rotation.ActBeginPace
	})
	return limited && startsAttempt(plan) || s.Reads.Replicas.Len() > 0 && startsDrain
}

// sleepUntilNextChange returns the pause until the decision can change by itself.
func sleepUntilNextChange(d rotation.Decision, now time.Time) reconcile.Result {
	longest := idleInterval
	if d.Active != "" {
		longest = activeInterval
	}
	if d.Wake.IsZero() {
		return reconcile.Result{RequeueAfter: longest}
	}
	return reconcile.Result{RequeueAfter: max(time.Millisecond, min(longest, d.Wake.Sub(now)))}
}

func poolRef(s *rotation.Snapshot) *metav1.PartialObjectMetadata { return objectRef(s.NodePool.Object) }

// countWaits adds the time since the last pass to the waits of a pool, and returns the writes about long ones (N-264).
func (r *PoolReconciler) countWaits(s *rotation.Snapshot, d rotation.Decision, now time.Time) []rotation.Step {
	stored, _ := r.waits.Load(s.NodePool.Name)
	before, _ := stored.(rotation.Waits)
	after, notes := before.After(s, d, now)
	r.waits.Store(s.NodePool.Name, after)
	return notes
}
