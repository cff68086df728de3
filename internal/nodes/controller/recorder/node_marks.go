package recorder

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

const (
	taintSpotNotice = "aws-node-termination-handler/spot-itn"
	taintRebooting  = "karpenter.sh/rebooting"
)

// followNodes shows the Tracker each change of the Nodes or the NodeClaims.
func (w *podWatch) followNodes(ctx context.Context, informers cache.Informers, kind client.Object) error {
	informer, err := informers.GetInformer(ctx, kind)
	if err != nil {
		return err
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { w.mark(o, false) },
		UpdateFunc: func(_, o any) { w.mark(o, false) },
		DeleteFunc: func(o any) { w.mark(o, true) },
	})
	return err
}

func (w *podWatch) mark(o any, isGone bool) {
	if missed, ok := o.(toolscache.DeletedFinalStateUnknown); ok {
		o = missed.Obj
	}
	now := w.now()
	w.with(func(l *gaps.Tracker) {
		switch o := o.(type) {
		case *corev1.Node:
			l.Mark(o.Name, now, func(m *gaps.Marks) {
				markNode(m, o, isGone, now)
				m.Version = o.ResourceVersion
				if isGone {
					m.Version = ""
				}
			})
		case *karpv1.NodeClaim:
			if o.Status.NodeName != "" {
				l.Mark(o.Status.NodeName, now, func(m *gaps.Marks) { markClaim(m, o, isGone, now) })
			}
		}
	})
}

func markNode(m *gaps.Marks, n *corev1.Node, isGone bool, now time.Time) {
	// A cloud gives the name of a Node that is gone to the next machine.
	if m.NodeUID != "" && m.NodeUID != string(n.UID) {
		*m = gaps.Marks{}
	}
	hasTaint := func(key string) bool {
		return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
	}
	m.NodeUID = string(n.UID)
	m.Pool = n.Labels[karpv1.NodePoolLabelKey]
	m.IsSpot = drainer.IsSpot(n.Labels)
	m.Cordon.Set(n.Spec.Unschedulable, now)
	m.Cordon.BeganBy(cluster.TimeOfCordon(n))
	m.Taint.Set(slices.ContainsFunc(n.Spec.Taints, drainer.IsTaintOfDrain) || hasTaint(taintRebooting), now)
	m.SpotNotice.Set(hasTaint(taintSpotNotice), now)
	if n.DeletionTimestamp != nil {
		m.Deleted = times.EarlierOf(m.Deleted, n.DeletionTimestamp.Time)
	} else if !m.IsClaimDeleted {
		m.IsPicked = hasTaint(karpv1.DisruptedTaintKey)
	}
	if isGone {
		m.Deleted = cmp.Or(m.Deleted, now)
		m.Stopped = cmp.Or(m.Stopped, now)
	}
}

func markClaim(m *gaps.Marks, c *karpv1.NodeClaim, isGone bool, now time.Time) {
	isDeleted := c.DeletionTimestamp != nil
	// The NodeClaim of an earlier Node with this name can outlast that.
	if isDeleted && m.Claim != "" && m.Claim != c.Name {
		return
	}
	claim := cluster.NodeClaimFrom(c)
	state := claim.RotationState()
	m.Claim = c.Name
	began := m.Attempt.From
	m.Attempt.Set(!isGone && (state == record.StatePending || state == record.StateDraining), now)
	if !m.Attempt.From.Equal(began) {
		m.Stepped, m.Overridden = nil, nil
	}
	if budgets := record.ReadAttempt(c.Annotations[record.AnnotationAttempt]).Overridden; len(budgets) > 0 {
		m.Overridden = budgets
	}
	if pod := c.Annotations[record.AnnotationEvicted]; pod != "" && !slices.Contains(m.Stepped, pod) {
		m.Stepped = append(m.Stepped, pod)
	}
	if !isDeleted {
		return
	}
	m.Deleted = times.EarlierOf(m.Deleted, c.DeletionTimestamp.Time)
	m.Deadline, _ = time.Parse(time.RFC3339, c.Annotations[karpv1.NodeClaimTerminationTimestampAnnotationKey]) // without it, there is none
	m.Stopped = cmp.Or(m.Stopped, claim.Terminating)
	// Only the state at the deletion says who has caused it.
	if m.IsClaimDeleted {
		return
	}
	m.IsClaimDeleted = true
	m.IsRotated = state == record.StateDraining
	if life := c.Spec.ExpireAfter.Duration; life != nil {
		m.Expires = c.CreationTimestamp.Add(*life).Truncate(time.Second)
	}
	m.Disruption = claim.DisruptionReason
	m.IsDrifted = !claim.Drifted.IsZero()
}
