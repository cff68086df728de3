package controller

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// N-91: the anchor is written first.
func TestRotationStartsWithTheAnchor(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil), pod("p1", "node-a", "600m"), pod("p2", "node-a", "600m"))
	reconcileOnce(t, newReconciler(live, live, s))

	want := []string{"patch web", "patch a", "patch node-a", "create noderotation-room-1-a", "create noderotation-surge-a"}
	if diff := cmp.Diff(want, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	var p corev1.Pod
	if err := live.Get(t.Context(), client.ObjectKey{Namespace: "node-rotation-system", Name: "noderotation-surge-a"}, &p); err != nil {
		t.Fatal(err)
	}
	if got := p.Spec.Containers[0].Resources.Requests.Cpu().String(); got != "600m" {
		t.Errorf("placeholder requests cpu %s, want that of one pod, 600m", got)
	}
	if len(s.events) != 1 || !strings.HasPrefix(s.events[0], "Normal RotationStarted web") {
		t.Errorf("events %q, want one RotationStarted", s.events)
	}
}

// N-60: the placeholder goes before the NodeClaim.
func TestPlaceholderIsDeletedBeforeTheDrain(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	live := apiServer(w.hooks(), poolWithReadySurge()...)
	reconcileOnce(t, newReconciler(live, live, s))

	want := []string{"patch node-b", "patch web", "patch a", "delete noderotation-surge-a", "delete a"}
	if diff := cmp.Diff(want, w.made[len(w.made)-5:]); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
}

// The cache still shows a pending placeholder after readyTimeout. The API server already shows the drain.
// N-93: an old cache can only delay a rotation.
func TestOldCacheDoesNotRollBack(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	old := pendingMarks(16*time.Minute, nil)
	cache := apiServer(interceptor.Funcs{}, webPolicy(), pool(anchorOn(nil)), claim("a", 300*time.Hour, old), node("a", surgeMarks(nil)))
	live := apiServer(w.hooks(), webPolicy(), pool(anchorOn(map[string]string{record.AnnotationActiveState: "draining"})),
		claim("a", 300*time.Hour, pendingMarks(16*time.Minute, map[string]string{record.AnnotationState: "draining"})), node("a", surgeMarks(nil)))
	reconcileOnce(t, newReconciler(cache, live, s))

	if diff := cmp.Diff([]string{"delete a"}, w.made); diff != "" {
		t.Errorf("the drain should simply go on (-want +got):\n%s", diff)
	}
	if len(s.events) != 0 {
		t.Errorf("announced %q from a stale cache", s.events)
	}
}

// N-36: one rotation per NodePool.
func TestOldCacheStartsNoSecondRotation(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	cache := apiServer(interceptor.Funcs{}, webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil), claim("b", 290*time.Hour, nil), node("b", nil))
	finished := pool(map[string]string{record.AnnotationLastRotation: now.Add(-time.Second).Format(time.RFC3339)})
	live := apiServer(w.hooks(), webPolicy(), finished, claim("b", 290*time.Hour, nil), node("b", nil))
	reconcileOnce(t, newReconciler(cache, live, s))

	if len(w.made) != 0 {
		t.Errorf("wrote %q, want nothing within the cooldown", w.made)
	}
}

func TestOldCacheRepeatsNoWarning(t *testing.T) {
	s, young := &eventLog{}, time.Hour
	live := apiServer(interceptor.Funcs{}, lastMinutePolicy(), pool(nil), claim("a", young, nil), claim("b", young, nil), claim("c", young, nil), claim("d", young, nil))
	old := apiServer(interceptor.Funcs{}, lastMinutePolicy(), pool(nil), claim("a", young, nil))
	r := newReconciler(live, live, s)
	for _, cache := range []client.Client{live, old, live} {
		r.Client = cachedClient{Client: live, cache: cache}
		reconcileOnce(t, r)
	}
	told := 0
	for _, e := range s.events {
		if strings.Contains(e, "ThroughputBurstShortfall") {
			told++
		}
	}
	if told != 1 {
		t.Errorf("told %d times that the nodes born together are too many, want once: %q", told, s.events)
	}
}

// N-64, N-120: the end of a rotation is announced once.
func TestCompletionIsAnnouncedOnce(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	draining := anchorOn(map[string]string{
		record.AnnotationActiveState: "draining", record.AnnotationDrainingAt: now.Add(-time.Minute).Format(time.RFC3339),
		record.AnnotationSurgeWait: "40s", record.AnnotationSurgePath: "provisioned",
	})
	stale := apiServer(interceptor.Funcs{}, webPolicy(), pool(draining), claim("b", time.Hour, nil), node("b", surgeMarks(nil)))
	live := apiServer(w.hooks(), webPolicy(), pool(draining), claim("b", time.Hour, nil), node("b", surgeMarks(nil)))
	r := newReconciler(stale, live, s)
	for range 3 {
		reconcileOnce(t, r)
	}
	if diff := cmp.Diff([]string{"patch node-b", "patch web"}, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	if got := testutil.ToFloat64(r.announcer.Metrics.Completed.WithLabelValues("web", "success")); got != 1 {
		t.Errorf("completed_total{success} is %v after three passes over a lagging cache, want 1", got)
	}
	want := []string{"Normal RotationCompleted web: Rotated NodeClaim a (mode surge, surgePath provisioned) in 1m40s"}
	if diff := cmp.Diff(want, s.events); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestConflictEndsThePlan(t *testing.T) {
	w, s := &writeLog{fail: func(verb string, o client.Object) error {
		return apierrors.NewConflict(schema.GroupResource{Resource: "nodepools"}, o.GetName(), errors.New("moved on"))
	}}, &eventLog{}
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
	res := reconcileOnce(t, newReconciler(live, live, s))
	if len(w.made) != 0 || len(s.events) != 0 {
		t.Errorf("wrote %q and said %q after a refused first write", w.made, s.events)
	}
	if res.RequeueAfter != loop.NextPassDelay {
		t.Errorf("requeue after %s, want %s", res.RequeueAfter, loop.NextPassDelay)
	}
}

func TestIdlePoolWakesAtItsThreshold(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 24*time.Hour-30*time.Second, nil), node("a", nil))
	res := reconcileOnce(t, newReconciler(live, live, s))
	if len(w.made) != 0 {
		t.Errorf("wrote %q", w.made)
	}
	if want := 30*time.Second + 1; res.RequeueAfter != want {
		t.Errorf("wakes in %s, want %s: just past the claim's threshold", res.RequeueAfter, want)
	}
}

// N-122: what stays the same is not repeated.
func TestWarningIsNotRepeated(t *testing.T) {
	s := &eventLog{}
	frozen := pool(map[string]string{record.AnnotationFreeze: "tomorrow"})
	live := apiServer(interceptor.Funcs{}, webPolicy(), frozen, claim("a", 300*time.Hour, nil), node("a", nil))
	r := newReconciler(live, live, s)
	reconcileOnce(t, r)
	reconcileOnce(t, r)
	if len(s.events) != 1 || !strings.Contains(s.events[0], `FreezeInvalid web: annotation noderotation.io/freeze is "tomorrow"`) {
		t.Errorf("events %q, want one FreezeInvalid that quotes the value", s.events)
	}
}

// The API server is away during a drain. Nothing is decided or announced until it is back.
func TestRotationContinuesAfterAnOutage(t *testing.T) {
	away := false
	w, s := &writeLog{}, &eventLog{}
	hooks := w.hooks()
	hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		if away {
			return apierrors.NewServiceUnavailable("connection refused")
		}
		return c.List(ctx, l, opts...)
	}
	hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if away {
			return apierrors.NewServiceUnavailable("connection refused")
		}
		return c.Get(ctx, key, o, opts...)
	}
	world := func() []client.Object {
		return []client.Object{webPolicy(), pool(anchorOn(map[string]string{record.AnnotationActiveState: "draining"})),
			claim("a", 300*time.Hour, pendingMarks(time.Minute, map[string]string{record.AnnotationState: record.StateDraining})), node("a", surgeMarks(nil))}
	}
	r := newReconciler(apiServer(interceptor.Funcs{}, world()...), apiServer(hooks, world()...), s)
	away = true
	for range 3 {
		if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}}); err == nil {
			t.Fatal("no error, and so no backoff, although the API server is away")
		}
	}
	if len(w.made) > 0 || len(s.events) > 0 {
		t.Errorf("wrote %q and said %q meanwhile", w.made, s.events)
	}
	away = false
	reconcileOnce(t, r)
	if diff := cmp.Diff([]string{"delete a"}, w.made); diff != "" {
		t.Errorf("writes when it is back (-want +got):\n%s", diff)
	}
}

// The API server takes 20 seconds for a pass, and the cooldown ends in this time.
func TestSlowPassDoesNotOversleep(t *testing.T) {
	last := map[string]string{record.AnnotationLastRotation: now.Add(10*time.Second - 10*time.Minute).Format(time.RFC3339)}
	live := apiServer(interceptor.Funcs{}, webPolicy(), pool(last), claim("a", 300*time.Hour, nil), node("a", nil))
	r := newReconciler(live, live, &eventLog{})
	asked := now.Add(-20 * time.Second)
	r.Now = func() time.Time { asked = asked.Add(20 * time.Second); return asked }
	if res := reconcileOnce(t, r); res.RequeueAfter > time.Second {
		t.Errorf("the pool sleeps for %s, and could start at once", res.RequeueAfter)
	}
}

// N-10: a rotation starts only while a window is open. Here it closes while the API server answers the first read.
func TestNoStartAfterTheWindowHasClosed(t *testing.T) {
	w, night := &writeLog{}, webPolicy()
	night.Spec.MaintenanceWindows[0].Start, night.Spec.MaintenanceWindows[0].End = "02:00", "03:00"
	var closed atomic.Bool
	clock := func() time.Time {
		at := time.Date(2026, 3, 4, 2, 59, 59, 0, time.UTC)
		if closed.Load() {
			at = at.Add(20 * time.Second)
		}
		return at
	}
	hooks := w.hooks()
	hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, o ...client.ListOption) error {
		closed.Store(true)
		return c.List(ctx, l, o...)
	}
	objects := []client.Object{night, pool(nil), claim("a", 300*time.Hour, nil), node("a", nil)}
	r := newReconciler(apiServer(interceptor.Funcs{}, objects...), apiServer(hooks, objects...), &eventLog{})
	r.Now = clock
	if res := reconcileOnce(t, r); len(w.made) > 0 || res.RequeueAfter != time.Millisecond {
		t.Errorf("at %s it wrote %q, and comes again after %s", clock().Format(time.TimeOnly), w.made, res.RequeueAfter)
	}
}
