package status_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/status"
)

// N-110, N-111: which policy governs a pool.
func TestMostSpecificPolicyGoverns(t *testing.T) {
	labels := map[string]string{"workload": "web", "team": "a"}
	catchAll := looptest.Policy("catch-all", nil)
	byWorkload := looptest.Policy("workload", map[string]string{"workload": "web"})
	byBoth := looptest.Policy("both", labels)
	byTeam := looptest.Policy("team", map[string]string{"team": "a"})
	other := looptest.Policy("other", map[string]string{"workload": "api", "team": "a", "x": "y"})
	named := func(name string, labels map[string]string, pools ...string) *v1alpha1.RotationPolicy {
		p := looptest.Policy(name, labels)
		p.Spec.NodePoolSelector.Names = pools
		return p
	}
	for _, tc := range []struct {
		name     string
		policies []*v1alpha1.RotationPolicy
		governs  string
		conflict []string
	}{
		{"none", nil, "", nil},
		{"a catch-all alone", []*v1alpha1.RotationPolicy{catchAll}, "catch-all", nil},
		{"a catch-all loses to any key", []*v1alpha1.RotationPolicy{catchAll, byWorkload}, "workload", nil},
		{"more constraints win", []*v1alpha1.RotationPolicy{byWorkload, byBoth, byTeam}, "both", nil},
		{"what does not match does not count", []*v1alpha1.RotationPolicy{byWorkload, other}, "workload", nil},
		{"a tie at the top is a conflict", []*v1alpha1.RotationPolicy{byWorkload, catchAll, byTeam}, "", []string{"team", "workload"}},
		{"a name wins over all labels", []*v1alpha1.RotationPolicy{byBoth, named("named", nil, "api", "web")}, "named", nil},
		{"another name", []*v1alpha1.RotationPolicy{catchAll, named("named", labels, "web-2")}, "catch-all", nil},
		{"labels beside a name must hold", []*v1alpha1.RotationPolicy{named("named", map[string]string{"team": "b"}, "web")}, "", nil},
		{"named twice", []*v1alpha1.RotationPolicy{named("a", nil, "web"), named("b", nil, "web", "api")}, "", []string{"a", "b"}},
		{"two catch-alls", []*v1alpha1.RotationPolicy{catchAll, looptest.Policy("catch-all-2", nil)}, "", []string{"catch-all", "catch-all-2"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var all []v1alpha1.RotationPolicy
			for _, p := range tc.policies {
				all = append(all, *p)
			}
			g := cluster.GoverningPolicy(&metav1.ObjectMeta{Name: "web", Labels: labels}, all, looptest.Now, nil)
			got := ""
			if g.Policy != nil {
				got = g.Policy.Name
			}
			if got != tc.governs {
				t.Errorf("governed by %q, want %q", got, tc.governs)
			}
			if diff := cmp.Diff(tc.conflict, g.Conflict); diff != "" {
				t.Errorf("conflict (-want +got):\n%s", diff)
			}
		})
	}
}

func TestReadPolicyDefaults(t *testing.T) {
	p := looptest.WebPolicy()
	p.Spec.AgeThreshold = "auto"
	p.Spec.Surge.CooldownAfter.Duration = time.Hour
	got := cluster.ReadPolicy(p, looptest.Now)
	if got.AgeThreshold != 0 || got.FailurePause != time.Hour || got.Invalid != "" {
		t.Errorf("got %+v: want auto, failurePause max(10m, cooldownAfter), valid", got)
	}
	p.Spec.Surge.CooldownAfter.Duration = 0
	if got := cluster.ReadPolicy(p, looptest.Now).FailurePause; got != 10*time.Minute {
		t.Errorf("failurePause %s, want 10m", got)
	}
	p.Spec.Surge.FailurePause = &metav1.Duration{Duration: time.Minute}
	if got := cluster.ReadPolicy(p, looptest.Now).FailurePause; got != time.Minute {
		t.Errorf("failurePause %s, want the 1m that is set", got)
	}
}

func TestReadPolicyEstimates(t *testing.T) {
	p := looptest.WebPolicy()
	if got := cluster.ReadPolicy(p, looptest.Now); got.DrainEstimate != nil || got.ProvisioningEstimate != nil {
		t.Errorf("unset estimates read as %v and %v", got.DrainEstimate, got.ProvisioningEstimate)
	}
	p.Spec.Surge.DrainEstimate = &metav1.Duration{Duration: 20 * time.Minute}
	p.Spec.Surge.ProvisioningEstimate = &metav1.Duration{Duration: 2 * time.Minute}
	got := cluster.ReadPolicy(p, looptest.Now)
	if *got.DrainEstimate != 20*time.Minute || *got.ProvisioningEstimate != 2*time.Minute {
		t.Errorf("estimates read as %v and %v", got.DrainEstimate, got.ProvisioningEstimate)
	}
}

func TestReadPolicyInvalid(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*v1alpha1.RotationPolicy)
		want   string
	}{
		"a zone that nobody knows":   {func(p *v1alpha1.RotationPolicy) { p.Spec.MaintenanceWindows[0].Timezone = "Asia/Nowhere" }, `spec.maintenanceWindows[0]`},
		"an age that is no duration": {func(p *v1alpha1.RotationPolicy) { p.Spec.AgeThreshold = "10 days" }, `spec.ageThreshold is "10 days"`},
	} {
		t.Run(name, func(t *testing.T) {
			p := looptest.WebPolicy()
			tc.change(p)
			if got := cluster.ReadPolicy(p, looptest.Now).Invalid; !strings.Contains(got, tc.want) {
				t.Errorf("invalid because %q, want it to contain %q", got, tc.want)
			}
		})
	}
}

// N-114: nothing is decided by the status of a policy.
func TestStatusDecidesNothing(t *testing.T) {
	p, shown := looptest.WebPolicy(), looptest.WebPolicy()
	shown.Status = v1alpha1.RotationPolicyStatus{
		MatchedNodePools: 7, RotatingNodePools: 1, ObservedGeneration: 9,
		Conditions: []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonInvalid}},
	}
	if got, want := cluster.ReadPolicy(shown, looptest.Now), cluster.ReadPolicy(p, looptest.Now); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if g := cluster.GoverningPolicy(looptest.Pool(nil), []v1alpha1.RotationPolicy{*shown}, looptest.Now, nil); g.Policy == nil {
		t.Errorf("it does not govern: %+v", g)
	}
}

func TestStatusOfAPolicy(t *testing.T) {
	named := func(name string, labels, annotations map[string]string) karpv1.NodePool {
		p := looptest.Pool(annotations)
		p.Name, p.Labels = name, labels
		return *p
	}
	webLabels := map[string]string{"workload": "web", "team": "a"}
	pools := []karpv1.NodePool{named("web-2", webLabels, looptest.AnchorOn(nil)), named("web-1", webLabels, nil), named("api", map[string]string{"workload": "api"}, looptest.AnchorOn(nil))}
	short := named("web-short", webLabels, nil)
	short.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration("25h")
	broken, negative := looptest.WebPolicy(), looptest.WebPolicy()
	broken.Spec.MaintenanceWindows[0].Timezone = "Mars/Olympus"
	negative.Spec.MinRotationChances = 0
	catchAll := looptest.Policy("catch-all", nil)
	for _, tt := range []struct {
		name              string
		policy            *v1alpha1.RotationPolicy
		others            []*v1alpha1.RotationPolicy
		pools             []karpv1.NodePool
		matched, rotating int32
		reason, message   string
	}{
		{"it governs two, of which one rotates", looptest.WebPolicy(), nil, pools, 2, 1, "Accepted", "the policy is valid, and no other one ties with it"},
		{"no pool at all", looptest.WebPolicy(), nil, nil, 0, 0, "Accepted", "the policy is valid, and no other one ties with it"},
		{"a more specific one takes its pools", looptest.WebPolicy(), []*v1alpha1.RotationPolicy{looptest.Policy("both", webLabels)}, pools, 0, 0, "Accepted", "the policy is valid, and no other one ties with it"},
		{"a catch-all keeps the rest", catchAll, []*v1alpha1.RotationPolicy{looptest.WebPolicy()}, pools, 1, 1, "Accepted", "the policy is valid, and no other one ties with it"},
		{"a tie", looptest.WebPolicy(), []*v1alpha1.RotationPolicy{looptest.Policy("team", map[string]string{"team": "a"})}, pools, 0, 0, "Conflict",
			"NodePool web-1 is selected with equal specificity by team, web; NodePool web-2 is selected with equal specificity by team, web: narrow one of the selectors"},
		{"unusable, and it ties", broken, []*v1alpha1.RotationPolicy{looptest.Policy("team", map[string]string{"team": "a"})}, pools, 0, 0, "Invalid",
			cluster.ReadPolicy(broken, looptest.Now).Invalid},
		{"unusable on any pool", negative, nil, nil, 0, 0, "Invalid", "KBelowOne: minRotationChances is 0; set minRotationChances to 2 or more"},
		{"unusable on one pool", looptest.WebPolicy(), nil, append(pools, short), 3, 1, "Invalid",
			"NodePool web-short: OverrideGBelowOne: no node is rotated, because windows are too rare for these settings: ageThreshold 24h0m0s leaves floor((expireAfter 25h0m0s - longest rotation 1h17m0s - 24h0m0s) / window period 1m0s) = -17 whole window periods before the deadline; set ageThreshold to auto; or set ageThreshold to at most 23h0m0s, which leaves a node one window"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			all := []v1alpha1.RotationPolicy{*tt.policy}
			for _, o := range tt.others {
				all = append(all, *o)
			}
			wantStatus := metav1.ConditionFalse
			if tt.reason == v1alpha1.ReasonAccepted {
				wantStatus = metav1.ConditionTrue
			}
			want := v1alpha1.RotationPolicyStatus{
				ObservedGeneration: 1, MatchedNodePools: tt.matched, RotatingNodePools: tt.rotating,
				Conditions: []metav1.Condition{{Type: "Ready", Status: wantStatus, Reason: tt.reason, Message: tt.message, ObservedGeneration: 1, LastTransitionTime: metav1.NewTime(looptest.Now)}},
			}
			got := status.OfPolicy(tt.policy, all, tt.pools, nil, looptest.Now)
			governs := *got.DeepCopy()
			governs.Conditions = governs.Conditions[:1] // the others are about findings
			if diff := cmp.Diff(want, governs, cmpopts.IgnoreFields(metav1.Condition{}, "LastTransitionTime")); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			// Later, with the same to say, nothing in it moves.
			shown := tt.policy.DeepCopy()
			shown.Status = got
			if diff := cmp.Diff(got, status.OfPolicy(shown, all, tt.pools, nil, looptest.Now.Add(time.Hour))); diff != "" {
				t.Errorf("an hour later (-then +now):\n%s", diff)
			}
		})
	}
}

func TestStatusIsWrittenWhenItChanges(t *testing.T) {
	updates, fail := 0, error(nil)
	hooks := interceptor.Funcs{SubResourceUpdate: func(ctx context.Context, c client.Client, sub string, o client.Object, opts ...client.SubResourceUpdateOption) error {
		updates++
		if fail != nil {
			return fail
		}
		return c.SubResource(sub).Update(ctx, o, opts...)
	}}
	live := looptest.APIServer(hooks, looptest.WebPolicy(), looptest.Pool(nil))
	r := &status.Reconciler{Client: live, Now: func() time.Time { return looptest.Now }, Failures: &loop.Failures{}}
	reconcileStatus := func(name string) reconcile.Result {
		t.Helper()
		res, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Name: name}})
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	reconcileStatus("web")
	reconcileStatus("web")
	reconcileStatus("gone")
	if updates != 1 {
		t.Errorf("%d writes, want 1", updates)
	}
	var p v1alpha1.RotationPolicy
	if err := live.Get(t.Context(), client.ObjectKey{Name: "web"}, &p); err != nil || p.Status.MatchedNodePools != 1 || len(p.Status.Conditions) != 5 {
		t.Errorf("%v: %+v", err, p.Status)
	}
	rotating := looptest.Pool(nil)
	if err := live.Get(t.Context(), client.ObjectKey{Name: "web"}, rotating); err != nil {
		t.Fatal(err)
	}
	rotating.Annotations = looptest.AnchorOn(nil)
	if err := live.Update(t.Context(), rotating); err != nil {
		t.Fatal(err)
	}
	fail = apierrors.NewConflict(schema.GroupResource{Resource: "rotationpolicies"}, "web", errors.New("moved on"))
	if res := reconcileStatus("web"); res.RequeueAfter != loop.NextPassDelay {
		t.Errorf("requeue after %s on a conflict, want %s", res.RequeueAfter, loop.NextPassDelay)
	}
	fail = nil
	reconcileStatus("web")
	if err := live.Get(t.Context(), client.ObjectKey{Name: "web"}, &p); err != nil || p.Status.RotatingNodePools != 1 {
		t.Errorf("%v: %+v", err, p.Status)
	}
	if got := loop.RequestsForAll(t.Context(), live, &v1alpha1.RotationPolicyList{}); len(got) != 1 || got[0].Name != "web" {
		t.Errorf("a pool wakes %v", got)
	}
}

// Each class of findings has a condition, with the code of the first finding.
func TestConditionsOfAPolicy(t *testing.T) {
	sound := func() *v1alpha1.RotationPolicy {
		p := looptest.WebPolicy()
		p.Spec.MaintenanceWindows[0].Days, p.Spec.MaintenanceWindows[0].End = []v1alpha1.Weekday{"Wed", "Sat"}, "02:00"
		p.Spec.AgeThreshold = "auto"
		return p
	}
	many := func(n int) (all []karpv1.NodeClaim) {
		for i := range n {
			all = append(all, *looptest.Claim(fmt.Sprint("c", i), time.Hour, nil))
		}
		return all
	}
	short := looptest.Claim("short", time.Hour, nil)
	short.Spec.ExpireAfter = karpv1.MustParseNillableDuration("48h")
	for _, tt := range []struct {
		name   string
		change func(*v1alpha1.RotationPolicy, *karpv1.NodePool)
		claims []karpv1.NodeClaim
		want   string // Feasible, Sound, ThroughputSufficient, LeadSufficient
		says   string // in the message of one of them
	}{
		{"all is well", func(*v1alpha1.RotationPolicy, *karpv1.NodePool) {}, many(2), "True NoFindings, True NoFindings, True NoFindings, True NoFindings", "the windows hold"},
		{"it cannot keep its promise", func(_ *v1alpha1.RotationPolicy, p *karpv1.NodePool) {
			p.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration("48h")
		}, nil, "False ANonPositive, True NoFindings, True NoFindings, True NoFindings", "NodePool web: ANonPositive: no node is rotated, because windows are too rare for these settings: ageThreshold = expireAfter 48h0m0s - "},
		{"a fixed number of nodes", func(_ *v1alpha1.RotationPolicy, p *karpv1.NodePool) { p.Spec.Replicas = new(int64(2)) }, nil,
			"False StaticNodePool, True NoFindings, True NoFindings, True NoFindings", "spec.replicas is set"},
		{"nothing bounds a drain", func(_ *v1alpha1.RotationPolicy, p *karpv1.NodePool) {
			p.Spec.Template.Spec.TerminationGracePeriod = nil
		}, nil,
			"True NoFindings, False TGPUnset, True NoFindings, True NoFindings", "set terminationGracePeriod"},
		{"more nodes than windows", func(*v1alpha1.RotationPolicy, *karpv1.NodePool) {}, many(40),
			"True NoFindings, True NoFindings, False ThroughputBelowArrival, True NoFindings", "ThroughputBurstShortfall"},
		{"a life too short", func(*v1alpha1.RotationPolicy, *karpv1.NodePool) {}, []karpv1.NodeClaim{*short},
			"True NoFindings, True NoFindings, True NoFindings, False ShortLead", "NodeClaim short: expireAfter 48h0m0s"},
		{"unreadable", func(p *v1alpha1.RotationPolicy, _ *karpv1.NodePool) {
			p.Spec.MaintenanceWindows[0].Timezone = "Mars/Olympus"
		}, nil,
			"Unknown Invalid, Unknown Invalid, Unknown Invalid, Unknown Invalid", "Mars/Olympus"},
		{"of no use on any pool", func(p *v1alpha1.RotationPolicy, pool *karpv1.NodePool) {
			p.Spec.MinRotationChances, pool.Labels = 0, nil
		}, nil, "False KBelowOne, True NoFindings, True NoFindings, True NoFindings", "minRotationChances is 0"},
		{"nor on this one, and that is said once", func(p *v1alpha1.RotationPolicy, _ *karpv1.NodePool) { p.Spec.MinRotationChances = 0 }, nil,
			"False KBelowOne, True NoFindings, True NoFindings, True NoFindings", "KBelowOne: minRotationChances is 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, np := sound(), looptest.Pool(nil)
			tt.change(p, np)
			var got, said []string
			for _, c := range status.OfPolicy(p, []v1alpha1.RotationPolicy{*p}, []karpv1.NodePool{*np}, tt.claims, looptest.Now).Conditions {
				if c.Type != v1alpha1.ConditionReady {
					got, said = append(got, string(c.Status)+" "+c.Reason), append(said, c.Message)
				}
			}
			if text := strings.Join(said, "\n") + "\n"; strings.Join(got, ", ") != tt.want || !strings.Contains(text, tt.says) || strings.Count(text, "KBelowOne") > 1 {
				t.Errorf("%s\nwant %s\n%s", strings.Join(got, ", "), tt.want, text)
			}
		})
	}
}

// The status has the settings and the NodePools with a failed write. If an older CustomResourceDefinition drops them, the controller does not
// write again and again.
func TestStatusPublishesSettings(t *testing.T) {
	for _, old := range []bool{false, true} {
		var sent []v1alpha1.RotationPolicyStatus
		live := looptest.APIServer(interceptor.Funcs{SubResourceUpdate: func(ctx context.Context, c client.Client, sub string, o client.Object, opts ...client.SubResourceUpdateOption) error {
			status := &o.(*v1alpha1.RotationPolicy).Status
			if sent = append(sent, *status.DeepCopy()); old {
				status.Controller, status.WriteFailedNodePools = nil, nil
			}
			return c.SubResource(sub).Update(ctx, o, opts...)
		}}, looptest.WebPolicy(), looptest.Pool(nil))
		settings := &v1alpha1.ControllerSettings{Namespace: "ops", RestartNamespaces: []string{"shop"}}
		failures := &loop.Failures{}
		failures.NoteWrite(loop.Pool("web"), "forbidden")
		r := &status.Reconciler{Client: live, Now: func() time.Time { return looptest.Now }, Settings: settings, Failures: failures}
		for range 3 {
			if _, err := r.Reconcile(t.Context(), loop.RequestFor("web")[0]); err != nil {
				t.Fatal(err)
			}
		}
		if len(sent) != 1 || !cmp.Equal(sent[0].Controller, settings) || !slices.Equal(sent[0].WriteFailedNodePools, []string{"web"}) {
			t.Errorf("old definition %t: wrote %+v", old, sent)
		}
	}
}
