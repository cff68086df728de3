package rotate_test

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

	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
)

// withFailingList returns a reconciler for a pool with a due node. The API server answers each list of one kind with *answer, unless it is nil.
func withFailingList(kind client.ObjectList, answer *error) *looptest.Leader {
	cache := looptest.APIServer(interceptor.Funcs{}, looptest.WebPolicy(), looptest.Pool(nil), looptest.Claim("a", 300*time.Hour, nil), looptest.Node("a", nil), looptest.Pod("web", "node-a", "1"))
	return looptest.LeaderWithCache(cache, interceptor.NewClient(cache, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if *answer != nil && reflect.TypeOf(list) == reflect.TypeOf(kind) {
				return *answer
			}
			return c.List(ctx, list, opts...)
		},
	}), &looptest.EventLog{})
}

func TestReadsThatKeepFailingAreReported(t *testing.T) {
	for kind, answer := range map[client.ObjectList]error{
		&corev1.PodList{}:                   apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("cannot list")),
		&karpv1.NodeClaimList{}:             apierrors.NewInternalError(errors.New("conversion webhook failed")),
		&policyv1.PodDisruptionBudgetList{}: apierrors.NewTooManyRequests("try again later", 1),
	} {
		t.Run(reflect.TypeOf(kind).Elem().Name(), func(t *testing.T) {
			r := withFailingList(kind, &answer)
			if _, err := looptest.ReconcileFor(t, r, 1); err == nil || r.WhyPoolFails("web") != "" {
				t.Fatalf("after one pass with the error %v, the status says %q", err, r.WhyPoolFails("web"))
			}
			if _, err := looptest.ReconcileFor(t, r, time.Minute); !strings.Contains(r.WhyPoolFails("web"), answer.Error()) {
				t.Errorf("after a minute with the error %v, the status says %q", err, r.WhyPoolFails("web"))
			}
			for _, name := range []string{"candidates", "window_active"} { // of the alert TasukiWindowStalled
				if got := testutil.ToFloat64(r.Announcer.Metrics.Gauges[name].WithLabelValues("web")); got != 1 {
					t.Errorf("the gauge %s is %v, want 1", name, got)
				}
			}
			answer = nil
			if looptest.ReconcileOnce(t, r); r.WhyPoolFails("web") != "" {
				t.Errorf("after the repair, the status says %q", r.WhyPoolFails("web"))
			}
		})
	}
}

// A pool without work is decided from the cache, which does not show that the fault is over.
func TestFailingReadsAreReportedUntilOneWorks(t *testing.T) {
	answer := errors.New("cannot list")
	r := withFailingList(&corev1.PodList{}, &answer)
	_, _ = looptest.ReconcileFor(t, r, time.Minute)
	if err := r.Client.Delete(t.Context(), looptest.Claim("a", 0, nil)); err != nil {
		t.Fatal(err)
	}
	if _, err := looptest.ReconcileFor(t, r, time.Minute); r.WhyPoolFails("web") == "" {
		t.Errorf("the status says nothing after the node is gone (%v)", err)
	}
	answer = nil
	if looptest.ReconcileOnce(t, r); r.WhyPoolFails("web") != "" {
		t.Errorf("after the repair, the status says %q", r.WhyPoolFails("web"))
	}
}

func TestRefusedWriteIsForgottenWithItsCause(t *testing.T) {
	for name, gone := range map[string]client.Object{"the due node": looptest.Claim("a", 0, nil), "the policy": looptest.WebPolicy(), "the NodePool": looptest.Pool(nil)} {
		w := &looptest.WriteLog{Fail: looptest.DenyWrite("patch", "web")}
		live := looptest.APIServer(w.Hooks(), looptest.WebPolicy(), looptest.Pool(nil), looptest.Claim("a", 300*time.Hour, nil), looptest.Node("a", nil))
		r := looptest.LeaderWithCache(live, live, &looptest.EventLog{})
		if _, err := looptest.ReconcileFor(t, r, 1); !strings.Contains(r.WhyPoolFails("web"), "locked") {
			t.Fatalf("after the error %v, the status says %q", err, r.WhyPoolFails("web"))
		}
		w.Fail = nil
		if err := live.Delete(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		looptest.ReconcileOnce(t, r)
		if why := r.WhyPoolFails("web"); why != "" {
			t.Errorf("%s is gone, and the status still says %q", name, why)
		}
	}
}
