package controller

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
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// statusReconciler writes the status of RotationPolicies. Nothing is decided by a status, so it reads only the watch
// caches (N-114).
type statusReconciler struct {
	Client        client.Client
	Now           func() time.Time
	MaxRotations  int
	Settings      *v1alpha1.ControllerSettings
	whyPoolFails  func(pool string) string
	placeholders  *placeholderChecks // nil publishes none
	evictions     *evictionRight     // nil leaves Settings as they are
	webhook       *webhookCheck      // nil without gentleDrains
	definition    *selfCheck
	fitness       *fitness
	oldDefinition bool // the API server drops the fields that its CustomResourceDefinition does not have yet
	dropsDryRuns  bool // the same for a definition that lacks only the newest field
}

// Reconcile writes the status of one policy if it has changed.
func (r *statusReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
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
	status := policyStatus(policy, policies.Items, pools.Items, claims.Items, r.Now())
	if why := r.definition.result(ctx); why != "" {
		meta.SetStatusCondition(&status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionSound, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonDefinitionTooOld, ObservedGeneration: policy.Generation, Message: why,
		})
	}
	status.MaxRotations, status.Controller = int32(r.MaxRotations), r.Settings.DeepCopy()
	if r.evictions != nil {
		if policy.Spec.Surge.PacedDrain.Enabled {
			r.evictions.isGranted()
		}
		status.Controller.MayEvict = r.evictions.lastAnswer()
	}
	r.addWriteErrors(&status, policy, policies.Items, pools.Items, r.fitness.missingRights())
	status.PlaceholderDryRuns = r.placeholders.dryRunsOf(policy.Name, policies.Items, pools.Items)
	again := reconcile.Result{RequeueAfter: r.webhook.addTo(ctx, &status)} // a write error or a broken path causes no event
	keepTransitionTimes(status.Conditions, policy.Status.Conditions)
	if r.oldDefinition { // what cannot be stored is no reason to write
		policy.Status.Controller, policy.Status.WriteFailedNodePools = status.Controller, status.WriteFailedNodePools
	}
	if r.dropsDryRuns && r.definition.result(ctx) != "" {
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
		return reconcile.Result{RequeueAfter: nextPassDelay}, nil
	}
	return again, client.IgnoreNotFound(err)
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
func (r *statusReconciler) addWriteErrors(status *v1alpha1.RotationPolicyStatus, p *v1alpha1.RotationPolicy, all []v1alpha1.RotationPolicy, pools []karpv1.NodePool, missingRights string) {
	if r.whyPoolFails == nil || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) {
		return
	}
	var failed []string
	for i := range pools {
		top := cluster.MostSpecificPolicies(&pools[i], all)
		if why := cmp.Or(r.whyPoolFails(pools[i].Name), missingRights); why != "" && len(top) == 1 && top[0].Name == p.Name {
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

// policyStatus returns the status of a policy on these NodePools.
func policyStatus(p *v1alpha1.RotationPolicy, all []v1alpha1.RotationPolicy, pools []karpv1.NodePool, claims []karpv1.NodeClaim, now time.Time) v1alpha1.RotationPolicyStatus {
	out := v1alpha1.RotationPolicyStatus{ObservedGeneration: p.Generation, Conditions: slices.Clone(p.Status.Conditions)}
	found := newPolicyFindings(cluster.AddSharedExclusions(cluster.ReadPolicy(p, now), all))
	var ties []string
	pools = slices.SortedFunc(slices.Values(pools), func(a, b karpv1.NodePool) int { return cmp.Compare(a.Name, b.Name) })
	for i := range pools {
		pool := &pools[i]
		top := cluster.MostSpecificPolicies(pool, all)
		switch {
		case !slices.ContainsFunc(top, func(o *v1alpha1.RotationPolicy) bool { return o.Name == p.Name }):
			continue
		case len(top) > 1:
			ties = append(ties, fmt.Sprintf("NodePool %s is selected with equal specificity by %s", pool.Name, strings.Join(cluster.PolicyNames(top), ", ")))
			continue
		}
		out.MatchedNodePools++
		if len(record.ActiveClaims(pool.Annotations)) > 0 {
			out.RotatingNodePools++
		}
		found.addPool(pool, claims, now)
	}
	ready := metav1.Condition{
		Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonAccepted,
		Message: "the policy is valid, and no other one ties with it",
	}
	switch {
	case found.unusable != "":
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, v1alpha1.ReasonInvalid, found.unusable
	case len(ties) > 0:
		ready.Status, ready.Reason = metav1.ConditionFalse, v1alpha1.ReasonConflict
		ready.Message = strings.Join(ties, "; ") + ": narrow one of the selectors"
	}
	for _, c := range append([]metav1.Condition{ready}, found.conditions()...) {
		c.ObservedGeneration, c.LastTransitionTime = p.Generation, metav1.NewTime(now)
		meta.SetStatusCondition(&out.Conditions, c)
	}
	return out
}

// policyFindings collects the findings of a policy on all NodePools that it governs.
type policyFindings struct {
	policy      *rotation.Policy
	unusable    string                    // the first reason why nothing can rotate
	general     []rotation.Code           // codes that hold for every NodePool and are not repeated for each
	byCondition map[string][]shownFinding // condition type -> findings
}

type shownFinding struct{ code, text string }

func (f shownFinding) String() string { return f.text }

// findingConditions are the types of the conditions that show findings, and their message if there is none.
var findingConditions = []struct{ condition, allWell string }{
	{v1alpha1.ConditionFeasible, "no finding keeps a governed NodePool from rotating"},
	{v1alpha1.ConditionSound, "there is no warning about the policy on the NodePools that it governs"},
	{v1alpha1.ConditionThroughputSufficient, "the windows hold the rotations that become due"},
	{v1alpha1.ConditionLeadSufficient, "every NodeClaim lives long enough for the chances that the policy promises"},
}

// newPolicyFindings returns the findings that hold for every NodePool.
func newPolicyFindings(p *rotation.Policy) *policyFindings {
	out := &policyFindings{policy: p, unusable: p.Invalid, byCondition: map[string][]shownFinding{}}
	for _, f := range finding.InGroups(p, rotation.NodePool{}, nil).Fatal {
		out.add(v1alpha1.ConditionFeasible, f, "")
		out.general = append(out.general, f.Code)
	}
	return out
}

func (fs *policyFindings) add(condition string, f rotation.Reason, where string) {
	if slices.Contains(fs.general, f.Code) {
		return
	}
	text := fmt.Sprintf("%s%s: %s", where, f.Code, f)
	fs.byCondition[condition] = append(fs.byCondition[condition], shownFinding{string(f.Code), text})
	if condition == v1alpha1.ConditionFeasible && f.Code != rotation.StaticPool.Code {
		fs.unusable = cmp.Or(fs.unusable, text)
	}
}

// addPool adds the findings of the policy on a NodePool that it governs.
func (fs *policyFindings) addPool(pool *karpv1.NodePool, all []karpv1.NodeClaim, now time.Time) {
	p, claims := cluster.NodePoolFrom(pool), cluster.NodeClaimsOf(pool.Name, all)
	groups := finding.InGroups(fs.policy, p, finding.ClaimsWithoutSurge(p, claims, now))
	groups.Soundness = append(finding.GapFindings(fs.policy, p, now), groups.Soundness...)
	if p.Static && fs.policy.Way().Surges {
		groups.Fatal = append(groups.Fatal, rotation.StaticPool)
	}
	for condition, findings := range map[string][]rotation.Reason{
		v1alpha1.ConditionFeasible: groups.Fatal, v1alpha1.ConditionSound: groups.Soundness,
		v1alpha1.ConditionThroughputSufficient: groups.Throughput, v1alpha1.ConditionLeadSufficient: finding.ShortLeads(fs.policy, p, claims),
	} {
		for _, f := range findings {
			fs.add(condition, f, "NodePool "+pool.Name+": ")
		}
	}
}

// maxFindingsInCondition is how many findings the message of a condition quotes.
const maxFindingsInCondition = 5

func (fs *policyFindings) conditions() []metav1.Condition {
	var out []metav1.Condition
	for _, t := range findingConditions {
		c := metav1.Condition{Type: t.condition, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonNoFindings, Message: t.allWell}
		found := fs.byCondition[t.condition]
		switch {
		case fs.policy.Invalid != "": // findings about the valid rest would mislead
			c.Status, c.Reason, c.Message = metav1.ConditionUnknown, v1alpha1.ReasonInvalid, fs.policy.Invalid
		case len(found) > 0:
			c.Status, c.Reason, c.Message = metav1.ConditionFalse, found[0].code, rotation.ListSome(found, maxFindingsInCondition, "; ")
		}
		out = append(out, c)
	}
	return out
}

// setup starts a pass over every policy when a policy changes, because it can now tie with another one, and when a
// NodePool or NodeClaim changes in what the status depends on.
func (r *statusReconciler) setup(mgr ctrl.Manager) error {
	everyPolicy := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request {
		return requestsForAll(ctx, r.Client, &v1alpha1.RotationPolicyList{})
	})
	return ctrl.NewControllerManagedBy(mgr).
		Named("policy-status").
		For(&v1alpha1.RotationPolicy{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.RotationPolicy{}, everyPolicy, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&karpv1.NodePool{}, everyPolicy, builder.WithPredicates(changesIn(func(p *karpv1.NodePool) any {
			v := cluster.NodePoolFrom(p)
			return []any{p.Labels, len(record.ActiveClaims(p.Annotations)) > 0, v.ExpireAfter, v.GracePeriod, v.Static}
		}))).
		Watches(&karpv1.NodeClaim{}, everyPolicy, builder.WithPredicates(changesIn(func(c *karpv1.NodeClaim) any {
			v := cluster.NodeClaimFrom(c)
			return []any{c.Labels[karpv1.NodePoolLabelKey], v.ExpireAfter, v.GracePeriod, v.Deleting.IsZero()}
		}))).
		WatchesRawSource(source.Channel(r.placeholders.changed, everyPolicy)).
		Complete(r.fitness.observing(r))
}
