package recorder

import (
	"context"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// Expiries announces the nodes of governed pools that Karpenter expires (N-270), and records due nodes that leave in another way.
// It follows the watch and not the passes, because an empty node can be gone before the next pass.
type Expiries struct {
	*loop.Env
	Announcer *announce.Announcer
	Informers cache.Informers

	mu      sync.Mutex
	deleted map[string][]deletedClaim // by NodePool
	wake    chan struct{}
}

// deletedClaim is a NodeClaim as it was before somebody deleted it.
type deletedClaim struct {
	rotation.NodeClaim
	at    time.Time
	why   string // Karpenter has disrupted it, such as Underutilized; empty if it has not
	found bool   // it was being deleted already when this leader began, so the one before may have announced it
}

// Register implements loop.Loop.
func (w *Expiries) Register(mgr ctrl.Manager) error { return mgr.Add(w) }

// Start watches until ctx ends. Only the leader runs it.
func (w *Expiries) Start(ctx context.Context) error {
	w.deleted, w.wake = map[string][]deletedClaim{}, make(chan struct{}, 1)
	claims, err := w.Informers.GetInformer(ctx, &karpv1.NodeClaim{})
	if err == nil {
		_, err = claims.AddEventHandler(toolscache.ResourceEventHandlerDetailedFuncs{
			AddFunc:    func(o any, _ bool) { w.note(nil, o) },
			UpdateFunc: w.note,
		})
	}
	for err == nil && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-w.wake:
			w.mu.Lock()
			deleted := w.deleted
			w.deleted = map[string][]deletedClaim{}
			w.mu.Unlock()
			for pool, claims := range deleted {
				w.announceExpiries(log.IntoContext(ctx, log.FromContext(ctx).WithValues("nodepool", pool)), pool, claims)
			}
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// note keeps a NodeClaim whose deletion has begun. Karpenter's finalizer makes that an update. before is nil if the NodeClaim is new to the watch.
func (w *Expiries) note(before, after any) {
	old, _ := before.(*karpv1.NodeClaim)
	c, _ := after.(*karpv1.NodeClaim)
	if c == nil || c.DeletionTimestamp == nil || old != nil && old.DeletionTimestamp != nil {
		return
	}
	d := deletedClaim{NodeClaim: cluster.NodeClaimFrom(c), at: c.DeletionTimestamp.Time, found: old == nil}
	d.why = d.DisruptionReason
	d.Deleting, d.Terminating = time.Time{}, time.Time{}
	w.mu.Lock()
	defer w.mu.Unlock()
	pool := c.Labels[karpv1.NodePoolLabelKey]
	w.deleted[pool] = append(w.deleted[pool], d)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

func (w *Expiries) announceExpiries(ctx context.Context, pool string, deleted []deletedClaim) {
	now := w.Now()
	var s *rotation.Snapshot
	_ = wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (done bool, err error) {
		if s, err = w.ObservePool(ctx, cluster.WithoutCopies(w.Client), pool, now); err != nil {
			log.FromContext(ctx).Error(err, "cannot tell yet whether deleted nodes have expired")
		}
		return err == nil, nil
	})
	if s == nil || s.Governance.Policy == nil && len(s.Governance.Conflict) == 0 {
		return
	}
	reading, inWindow := w.NewReading(s, now), w.Announcer.LastReasonInWindow(pool)
	for _, d := range deleted {
		end := s.NodePool.EndOfLife(&d.NodeClaim)
		if end.IsZero() || d.at.Before(end.Truncate(time.Second)) || d.RotationState() == record.StateDraining {
			w.recordRemoval(s, d)
			continue
		}
		var why rotation.Reason
		if err := reading.Answer(ctx, func() { why = finding.WhyExpired(s, &d.NodeClaim, inWindow) }); err != nil {
			why.Message += fmt.Sprintf("; its pods cannot be read: %v", err)
		}
		s.Reads.Pods.Forget(view.PodsOn(d.NodeName))
		e := history.Entry{
			Time: d.at, NodePool: pool, NodeClaim: d.Name, Node: d.NodeName, Age: d.at.Sub(d.Created).String(),
			Outcome: history.Expired, Reason: string(why.Code), Detail: why.Message,
		}
		tell := func() { w.Announcer.Expiry(ctx, s, e) }
		if d.found {
			w.Announcer.History.Add(history.Change{Entry: e}, tell)
		} else {
			tell()
			w.Announcer.History.Add(history.Change{Entry: e}, nil)
		}
	}
}

// recordRemoval adds a due node to the history that somebody else has deleted (N-313). During an attempt, the end of that says so.
func (w *Expiries) recordRemoval(s *rotation.Snapshot, d deletedClaim) {
	if !s.WaitedForTurn(&d.NodeClaim, d.at) {
		return
	}
	e := history.Entry{
		Time: d.at, NodePool: s.NodePool.Name, NodeClaim: d.Name, Node: d.NodeName, Age: d.at.Sub(d.Created).String(),
		Outcome: history.Removed, Reason: d.why, Detail: "Karpenter disrupted the node before its turn",
	}
	if d.why == "" {
		e.Detail = "the node was deleted before its turn, for example by a person or a spot interruption"
	}
	w.Announcer.History.Add(history.Change{Entry: e}, nil)
}
