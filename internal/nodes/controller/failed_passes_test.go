package controller

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// withFailingList returns a reconciler for a pool with a due node. The API server answers each list of one kind with *answer, unless it is nil.
func withFailingList(kind client.ObjectList, answer *error) *testController {
	cache := apiServer(interceptor.Funcs{}, webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil), pod("web", "node-a", "1"))
	return newReconciler(cache, interceptor.NewClient(cache, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if *answer != nil && reflect.TypeOf(list) == reflect.TypeOf(kind) {
				return *answer
			}
			return c.List(ctx, list, opts...)
		},
	}), &eventLog{})
}

func TestReadsThatKeepFailingAreReported(t *testing.T) {
	for kind, answer := range map[client.ObjectList]error{
		&corev1.PodList{}:                   apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("cannot list")),
		&karpv1.NodeClaimList{}:             apierrors.NewInternalError(errors.New("conversion webhook failed")),
		&policyv1.PodDisruptionBudgetList{}: apierrors.NewTooManyRequests("try again later", 1),
	} {
		t.Run(reflect.TypeOf(kind).Elem().Name(), func(t *testing.T) {
			r := withFailingList(kind, &answer)
			if _, err := reconcileFor(t, r, 1); err == nil || r.whyPoolFails("web") != "" {
				t.Fatalf("after one pass with the error %v, the status says %q", err, r.whyPoolFails("web"))
			}
			if _, err := reconcileFor(t, r, time.Minute); !strings.Contains(r.whyPoolFails("web"), answer.Error()) {
				t.Errorf("after a minute with the error %v, the status says %q", err, r.whyPoolFails("web"))
			}
			for _, name := range []string{"candidates", "window_active"} { // of the alert TasukiWindowStalled
				if got := testutil.ToFloat64(r.announcer.Metrics.Gauges[name].WithLabelValues("web")); got != 1 {
					t.Errorf("the gauge %s is %v, want 1", name, got)
				}
			}
			answer = nil
			if reconcileOnce(t, r); r.whyPoolFails("web") != "" {
				t.Errorf("after the repair, the status says %q", r.whyPoolFails("web"))
			}
		})
	}
}

// A pool without work is decided from the cache, which does not show that the fault is over.
func TestFailingReadsAreReportedUntilOneWorks(t *testing.T) {
	answer := errors.New("cannot list")
	r := withFailingList(&corev1.PodList{}, &answer)
	_, _ = reconcileFor(t, r, time.Minute)
	if err := r.Client.Delete(t.Context(), claim("a", 0, nil)); err != nil {
		t.Fatal(err)
	}
	if _, err := reconcileFor(t, r, time.Minute); r.whyPoolFails("web") == "" {
		t.Errorf("the status says nothing after the node is gone (%v)", err)
	}
	answer = nil
	if reconcileOnce(t, r); r.whyPoolFails("web") != "" {
		t.Errorf("after the repair, the status says %q", r.whyPoolFails("web"))
	}
}

func TestRefusedWriteIsForgottenWithItsCause(t *testing.T) {
	for name, gone := range map[string]client.Object{"the due node": claim("a", 0, nil), "the policy": webPolicy(), "the NodePool": pool(nil)} {
		w := &writeLog{fail: denyWrite("patch", "web")}
		live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
		r := newReconciler(live, live, &eventLog{})
		if _, err := reconcileFor(t, r, 1); !strings.Contains(r.whyPoolFails("web"), "locked") {
			t.Fatalf("after the error %v, the status says %q", err, r.whyPoolFails("web"))
		}
		w.fail = nil
		if err := live.Delete(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		reconcileOnce(t, r)
		if why := r.whyPoolFails("web"); why != "" {
			t.Errorf("%s is gone, and the status still says %q", name, why)
		}
	}
}
