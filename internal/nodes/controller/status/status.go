// Package status writes the status of RotationPolicies, and makes the checks whose results only that status shows.
package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// Reconciler writes the status of RotationPolicies. Nothing is decided by a status, so it reads only the watch
// caches (N-114).
type Reconciler struct {
	Client       client.Client
	Now          func() time.Time
	MaxRotations int
	Settings     *v1alpha1.ControllerSettings
	Failures     *loop.Failures
	Rights       func() cluster.Rights // nil leaves Settings as they are
	DryRuns      *DryRuns              // nil publishes none
	Webhook      *WebhookCheck         // nil without gentleDrains
	Definition   *SelfCheck
	RefusedSeats func(time.Time) string // may be nil
	Wake         loop.Signal            // starts a pass over every policy

	oldDefinition bool // the API server drops the fields that its CustomResourceDefinition does not have yet
	dropsDryRuns  bool // the same for a definition that lacks only the newest field
}

// Reconcile writes the status of one policy if it has changed.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	result, err := r.writeStatus(ctx, req)
	r.Failures.NotePass(loop.Policy(req.Name), err, r.Now())
	return result, err
}

func (r *Reconciler) writeStatus(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var policies v1alpha1.RotationPolicyList
	var pools karpv1.NodePoolList
	var claims karpv1.NodeClaimList
	for _, list := range []client.ObjectList{&policies, &pools, &claims} {
		if err := cluster.WithoutCopies(r.Client).List(ctx, list); err != nil {
			return reconcile.Result{}, err
		}
	}
	i := slices.IndexFunc(policies.Items, func(p v1alpha1.RotationPolicy) bool { return p.Name == req.Name })
	if i < 0 {
		return reconcile.Result{}, nil
	}
	policy := policies.Items[i].DeepCopy()
	status := OfPolicy(policy, policies.Items, pools.Items, claims.Items, r.Now())
	if why := r.Definition.Result(ctx); why != "" {
		meta.SetStatusCondition(&status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionSound, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonDefinitionTooOld, ObservedGeneration: policy.Generation, Message: why,
		})
	}
	status.MaxRotations, status.Controller = int32(r.MaxRotations), r.Settings.DeepCopy()
	var rights cluster.Rights
	if r.Rights != nil {
		rights = r.Rights()
		status.Controller.MayEvict, status.Controller.RestartNamespaces = rights.MayEvict, cluster.RestartNamespaces(rights.MayHandOver)
		status.Controller.MayDelete = rights.MayDelete
	}
	r.addWriteErrors(&status, policy, policies.Items, pools.Items, rights.Missing.Why())
	r.addRefusedSeats(&status)
	status.PlaceholderDryRuns = r.DryRuns.of(policy.Name, policies.Items, pools.Items)
	again := reconcile.Result{RequeueAfter: r.Webhook.addTo(ctx, &status)} // a write error or a broken path causes no event
	keepTransitionTimes(status.Conditions, policy.Status.Conditions)
	if r.oldDefinition { // what cannot be stored is no reason to write
		policy.Status.Controller, policy.Status.WriteFailedNodePools = status.Controller, status.WriteFailedNodePools
	}
	if r.dropsDryRuns && r.Definition.Result(ctx) != "" {
		policy.Status.PlaceholderDryRuns = status.PlaceholderDryRuns
	}
	if equality.Semantic.DeepEqual(status, policy.Status) {
		return again, nil
	}
	policy.Status = status
	err := r.Client.Status().Update(ctx, policy)
	r.oldDefinition = policy.Status.Controller == nil
	r.dropsDryRuns = len(policy.Status.PlaceholderDryRuns) < len(status.PlaceholderDryRuns)
	if apierrors.IsConflict(err) { // the cache shows the other change soon
		return reconcile.Result{RequeueAfter: loop.NextPassDelay}, nil
	}
	return again, client.IgnoreNotFound(err)
}

func (r *Reconciler) addRefusedSeats(status *v1alpha1.RotationPolicyStatus) {
	meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionSeatsAccepted)
	if r.RefusedSeats == nil {
		return
	}
	if why := r.RefusedSeats(r.Now()); why != "" {
		meta.SetStatusCondition(&status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionSeatsAccepted, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonSeatRefused,
			ObservedGeneration: status.ObservedGeneration, Message: why,
		})
	}
}

// keepTransitionTimes undoes the transitions of a condition that was set twice, and is now as before. Otherwise each pass would write.
func keepTransitionTimes(conditions, before []metav1.Condition) {
	for i, c := range conditions {
		if old := meta.FindStatusCondition(before, c.Type); old != nil && old.Status == c.Status {
			conditions[i].LastTransitionTime = old.LastTransitionTime
		}
	}
}

// addWriteErrors makes a policy not Ready if the last write for a NodePool that it governs has failed, if its reads keep failing, or if they would.
func (r *Reconciler) addWriteErrors(status *v1alpha1.RotationPolicyStatus, p *v1alpha1.RotationPolicy, all []v1alpha1.RotationPolicy, pools []karpv1.NodePool, missingRights string) {
	if !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) {
		return
	}
	var failed []string
	for i := range pools {
		top := cluster.MostSpecificPolicies(&pools[i], all)
		if why := cmp.Or(r.Failures.Why(loop.Pool(pools[i].Name)), missingRights); why != "" && len(top) == 1 && top[0].Name == p.Name {
			failed = append(failed, fmt.Sprintf("NodePool %s: %s", pools[i].Name, why))
			status.WriteFailedNodePools = append(status.WriteFailedNodePools, pools[i].Name)
		}
	}
	if len(failed) == 0 {
		return
	}
	slices.Sort(failed)
	slices.Sort(status.WriteFailedNodePools)
	meta.SetStatusCondition(&status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonWriteFailed, ObservedGeneration: p.Generation,
		LastTransitionTime: metav1.NewTime(r.Now()), Message: strings.Join(failed[:min(len(failed), maxFindingsInCondition)], "; "),
	})
}

// Register starts a pass over every policy when a policy changes, because it can now tie with another one, and when a
// NodePool or NodeClaim changes in what the status depends on.
func (r *Reconciler) Register(mgr ctrl.Manager) error {
	everyPolicy := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request {
		return loop.RequestsForAll(ctx, r.Client, &v1alpha1.RotationPolicyList{})
	})
	return ctrl.NewControllerManagedBy(mgr).
		Named("policy-status").
		For(&v1alpha1.RotationPolicy{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.RotationPolicy{}, everyPolicy, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&karpv1.NodePool{}, everyPolicy, builder.WithPredicates(loop.ChangesIn(func(p *karpv1.NodePool) any {
			v := cluster.NodePoolFrom(p)
			return []any{p.Labels, len(record.ActiveClaims(p.Annotations)) > 0, v.ExpireAfter, v.GracePeriod, v.Static}
		}))).
		Watches(&karpv1.NodeClaim{}, everyPolicy, builder.WithPredicates(loop.ChangesIn(func(c *karpv1.NodeClaim) any {
			v := cluster.NodeClaimFrom(c)
			return []any{c.Labels[karpv1.NodePoolLabelKey], v.ExpireAfter, v.GracePeriod, v.Deleting.IsZero()}
		}))).
		WatchesRawSource(source.Channel(r.Wake, everyPolicy)).
		Complete(r)
}
