package controller_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/rights"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// rightsLab is a controller whose account can lose rights. Its pool has a due node, with the only pod of a Deployment.
type rightsLab struct {
	*looptest.Leader
	denied      sync.Map    // of cluster.Right
	refusesPods atomic.Bool // as Pod Security does
}

func newRightsLab(t *testing.T, movesPods bool, denied ...cluster.Right) *rightsLab {
	l := &rightsLab{}
	for _, right := range denied {
		l.denied.Store(right, true)
	}
	deployment, set, only := &appsv1.Deployment{}, &appsv1.ReplicaSet{}, &corev1.Pod{}
	const spec = `spec: {replicas: 1, selector: {matchLabels: {app: web}}, template: {spec: {containers: [{name: c}]}}}, status: {replicas: 1, readyReplicas: 1}`
	looptest.ParseYAML(t, `{metadata: {namespace: shop, name: web}, `+spec+`}`, deployment)
	looptest.ParseYAML(t, `{metadata: {namespace: shop, name: web-abc}, `+spec+`}`, set)
	looptest.ParseYAML(t, `{metadata: {namespace: shop, name: only, labels: {app: web, pod-template-hash: abc},
		ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-abc, controller: true}]},
		spec: {nodeName: node-a}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, only)
	stored := looptest.APIServer(interceptor.Funcs{}, looptest.WebPolicy(), looptest.Pool(nil), looptest.Claim("a", 30*time.Hour, nil), looptest.Node("a", nil), deployment, set, only)
	live := interceptor.NewClient(stored, interceptor.Funcs{Create: l.create, SubResourceCreate: evictNothing})
	l.Leader = looptest.LeaderWithCache(live, live, &looptest.EventLog{})
	looptest.LoopOf[*rights.Owner](l.Leader).Installation.MovesPods = movesPods
	if err := looptest.LoopOf[*rights.Owner](l.Leader).Preflight(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.FollowRights(live)
	go func() { _ = looptest.LoopOf[*rights.Owner](l.Leader).Start(t.Context()) }() // it returns no error
	synctest.Wait()
	return l
}

func evictNothing(context.Context, client.Client, string, client.Object, client.Object, ...client.SubResourceCreateOption) error {
	return nil
}

func (l *rightsLab) create(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
	if review, ok := o.(*authorizationv1.SelfSubjectAccessReview); ok {
		_, isDenied := l.denied.Load(cluster.Right(*review.Spec.ResourceAttributes))
		review.Status.Allowed = !isDenied
		return nil
	}
	switch _, isDenied := l.denied.Load(cluster.CreatePods); {
	case o.GetNamespace() != "shop":
	case isDenied:
		return apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New(`User "tasuki" cannot create resource "pods"`))
	case l.refusesPods.Load():
		return apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New(`violates PodSecurity "restricted:latest"`))
	}
	return c.Create(ctx, o, opts...)
}

// expectStart runs the passes of 90 seconds. The clock of the owner of the rights stands still meanwhile.
func (l *rightsLab) expectStart(t *testing.T, when string, want bool) {
	t.Helper()
	_, err := looptest.ReconcileFor(t, l.Leader, 90*time.Second)
	p := looptest.Pool(nil)
	err = errors.Join(err, l.Live.Get(t.Context(), client.ObjectKeyFromObject(p), p))
	if has := len(record.ActiveClaims(p.Annotations)) > 0; has != want || err != nil {
		t.Fatalf("%s: a rotation has begun: %t; reasons %v; error %v", when, has, l.Announcer.LastReasons("web"), err)
	}
}

// N-98: the dry run is denied before the owner's next round of questions.
func TestHoldOutlastsTheRightToTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newRightsLab(t, true)
		l.refusesPods.Store(true)
		l.expectStart(t, "admission refuses the successor", false)
		l.denied.Store(cluster.CreatePods, true)
		l.expectStart(t, "the right is gone", false)
		if why := l.Rights().Missing.Why(); !strings.Contains(why, "not allowed to create pods") {
			t.Errorf("people are told %q", why)
		}
		l.denied.Clear()
		time.Sleep(6 * time.Second)
		l.expectStart(t, "the right is back", false)
		l.refusesPods.Store(false)
		l.expectStart(t, "admission accepts the successor", true)
	})
}

func TestLateRightNeedsNoRestart(t *testing.T) {
	for name, c := range map[string]struct {
		movesPods bool
		late      cluster.Right
		waits     bool
	}{
		"movePods, to patch":  {true, cluster.PatchPods, true},
		"movePods, to create": {true, cluster.CreatePods, true},
		"movePods, to evict":  {true, cluster.EvictPods, true},
		"nothing is promised": {false, cluster.EvictPods, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newRightsLab(t, c.movesPods, c.late)
				l.expectStart(t, "before the right", !c.waits)
				l.denied.Clear()
				time.Sleep(31 * time.Second)
				l.expectStart(t, "with the right", true)
				if diff := cmp.Diff(cluster.Rights{Missing: cluster.MissingRights{}, MayEvict: true, MayHandOver: c.movesPods, MayDelete: c.movesPods}, l.Rights()); diff != "" {
					t.Errorf("rights (-want +got):\n%s", diff)
				}
				if looptest.LoopOf[*rights.Owner](l.Leader).NeedLeaderElection() {
					t.Error("a standby would not notice the right")
				}
			})
		})
	}
}

func TestRightWithoutItsPolicyHasAMetric(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "tasuki-dry-runs-only"
		l := newRightsLab(t, false, cluster.CreatePods)
		expect := func(when string, want float64) {
			time.Sleep(3 * time.Minute)
			synctest.Wait()
			if got := testutil.ToFloat64(l.Announcer.Metrics.Unguarded.WithLabelValues(name)); got != want {
				t.Errorf("%s: the gauge is %v, want %v", when, got, want)
			}
		}
		expect("without the right", 0)
		l.denied.Clear()
		expect("after a failed upgrade", 1)
		guard, binding := &registrationv1.ValidatingAdmissionPolicy{}, &registrationv1.ValidatingAdmissionPolicyBinding{}
		guard.Name = name
		looptest.ParseYAML(t, `{metadata: {name: `+name+`}, spec: {policyName: `+name+`, validationActions: [Deny]}}`, binding)
		if err := errors.Join(l.Client.Create(t.Context(), guard), l.Client.Create(t.Context(), binding)); err != nil {
			t.Fatal(err)
		}
		expect("with the policy", 0)
	})
}
