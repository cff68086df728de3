package controller

import (
	"context"
	"errors"
	"slices"
	"strings"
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
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/rotate"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// poolWithStrays returns an idle pool on which a rotation of a has left all of its marks.
func poolWithStrays() []client.Object {
	old := node("a", surgeMarks(map[string]string{record.AnnotationCordoned: "true"}))
	old.Spec.Unschedulable = true
	return []client.Object{
		pool(map[string]string{record.AnnotationActiveState: "draining"}),
		claim("a", 300*time.Hour, pendingMarks(time.Hour, nil)), old,
		claim("b", time.Hour, nil), node("b", surgeMarks(nil)), placeholderOn("node-b"),
	}
}

func sweep(t *testing.T, r *testController) {
	t.Helper()
	done := make(chan struct{})
	r.firstSweep.Done = done
	if err := r.firstSweep.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	<-done
}

// N-315
func TestSweepKeepsTheMarkOfALabelledPod(t *testing.T) {
	database := &corev1.Pod{}
	parseYAML(t, `{metadata: {namespace: shop, name: db, labels: {noderotation.io/move-in-window: "true"}}, spec: {nodeName: node-a}}`, database)
	live := apiServer(new(writeLog).hooks(), append(poolWithStrays(), database)...)
	sweep(t, newReconciler(live, live, &eventLog{}))
	var n corev1.Node
	err := live.Get(t.Context(), client.ObjectKey{Name: "node-a"}, &n)
	if err != nil || n.Spec.Unschedulable || n.Annotations[record.AnnotationDoNotDisrupt] != "true" {
		t.Errorf("node-a: %v, unschedulable %t, annotations %v", err, n.Spec.Unschedulable, n.Annotations)
	}
}

func TestSweepRemovesAllStrays(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	live := apiServer(w.hooks(), poolWithStrays()...)
	r := newReconciler(live, live, s)
	sweep(t, r)
	slices.Sort(w.made)
	want := []string{"delete noderotation-surge-a", "patch a", "patch node-a", "patch node-b", "patch web"}
	if diff := cmp.Diff(want, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	var n corev1.Node
	if err := live.Get(t.Context(), client.ObjectKey{Name: "node-a"}, &n); err != nil || n.Spec.Unschedulable || len(n.Annotations) > 0 {
		t.Errorf("node-a: %v, unschedulable %t, annotations %v", err, n.Spec.Unschedulable, n.Annotations)
	}
	if diff := cmp.Diff([]string{"Warning RotationFailed a"}, s.told()); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
	if got := testutil.ToFloat64(r.announcer.Metrics.Completed.WithLabelValues("web", "failure")); got != 1 {
		t.Errorf("completed_total{failure} is %v, want 1", got)
	}
	w.made = nil
	sweep(t, r)
	if len(w.made) > 0 {
		t.Errorf("a second sweep wrote %q", w.made)
	}
}

// The old leader wrote an anchor shortly before the lease changed. The cache of the new leader does not show it yet.
func TestSweepSparesRotationUnknownToTheCache(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	cache := apiServer(interceptor.Funcs{}, poolWithStrays()...)
	world := poolWithStrays()
	world[0] = pool(anchorOn(map[string]string{record.AnnotationActiveState: "draining"}))
	sweep(t, newReconciler(cache, apiServer(w.hooks(), world...), s))
	if len(w.made) > 0 || len(s.events) > 0 {
		t.Errorf("wrote %q and said %q on an anchored pool", w.made, s.events)
	}
}

func TestSweepReadsTheAPIServer(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	live := apiServer(w.hooks(), pool(nil), claim("a", 300*time.Hour, map[string]string{record.AnnotationState: record.StateExpired}), node("a", nil), node("b", nil))
	sweep(t, newReconciler(apiServer(interceptor.Funcs{}, poolWithStrays()...), live, s))
	if len(w.made) > 0 || len(s.events) > 0 {
		t.Errorf("wrote %q and said %q by what a cache remembered", w.made, s.events)
	}
}

func TestSweepTriesAgainAndContinuesAfterErrors(t *testing.T) {
	s := &eventLog{}
	maxDenials := 0
	w := &writeLog{}
	w.fail = func(_ string, o client.Object) error {
		switch {
		case o.GetName() == "node-a" && maxDenials < 2:
			maxDenials++
			return apierrors.NewConflict(schema.GroupResource{Resource: "nodes"}, o.GetName(), errors.New("moved on"))
		case o.GetName() == "node-b":
			return apierrors.NewInternalError(errors.New("no"))
		}
		return nil
	}
	live := apiServer(w.hooks(), poolWithStrays()...)
	sweep(t, newReconciler(live, live, s))
	slices.Sort(w.made)
	if got := strings.Join(w.made, ", "); got != "delete noderotation-surge-a, patch a, patch node-a, patch web" {
		t.Errorf("writes %s", got)
	}
}

func TestFirstPassWaitsForTheSweep(t *testing.T) {
	reads := 0
	live := apiServer(interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		reads++
		return c.List(ctx, l, opts...)
	}}, webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
	r := newReconciler(live, live, &eventLog{})
	r.rotation.Swept = make(loop.Gate)
	r.protection.Swept = r.rotation.Swept
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := r.Reconcile(ctx, reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}})
	if !errors.Is(err, context.DeadlineExceeded) || reads > 0 {
		t.Errorf("%v after %d lists; want it to wait", err, reads)
	}
}

// If the anchors cannot be read, nothing is surely a stray.
func TestSweepWithoutAnchorsWritesNothing(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	hooks := w.hooks()
	hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		if _, ok := l.(*karpv1.NodePoolList); ok {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "nodepools"}, "", nil)
		}
		return c.List(ctx, l, opts...)
	}
	live := apiServer(hooks, poolWithStrays()...)
	sweep(t, newReconciler(live, live, s))
	if len(w.made) > 0 {
		t.Errorf("wrote %q", w.made)
	}
}

func TestOnlyTheLeaderSweeps(t *testing.T) {
	if !(&rotate.FirstSweep{}).NeedLeaderElection() {
		t.Error("a standby would sweep under a leader")
	}
}

func TestPassesBeginAfterAFailedSweep(t *testing.T) {
	live := apiServer(interceptor.Funcs{}, poolWithStrays()...)
	done := make(chan struct{})
	first := newReconciler(live, live, &eventLog{}).firstSweep
	first.Done = done
	if err := first.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-done:
	default:
		t.Error("they wait for ever")
	}
}

// The NodePool is deleted with --cascade=orphan during a rotation, and its nodes stay. Marks of other pools are not touched.
func TestStraysOfDeletedPoolAreRemoved(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	n := node("a", surgeMarks(map[string]string{record.AnnotationCordoned: "true"}))
	n.Spec.Unschedulable = true
	other, theirs := node("o", map[string]string{record.AnnotationSurgeFor: "o"}), placeholderOn("")
	other.Labels[karpv1.NodePoolLabelKey], theirs.Name, theirs.UID = "api", "noderotation-surge-o", "o"
	theirs.Spec.NodeSelector[karpv1.NodePoolLabelKey] = "api"
	live := apiServer(w.hooks(), webPolicy(), claim("a", 300*time.Hour, pendingMarks(time.Minute, nil)), n, placeholderOn(""), other, theirs)
	r := newReconciler(live, live, s)
	for range 3 {
		reconcileOnce(t, r)
	}
	if diff := cmp.Diff([]string{"delete noderotation-surge-a", "patch node-a", "patch a"}, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	var got corev1.Node
	if err := live.Get(t.Context(), client.ObjectKey{Name: "node-a"}, &got); err != nil || got.Spec.Unschedulable || len(got.Annotations) > 0 {
		t.Errorf("its node is cordoned=%t with %v (%v)", got.Spec.Unschedulable, got.Annotations, err)
	}
}

func TestPoolMissingFromTheCacheIsNotSwept(t *testing.T) {
	w, objects := &writeLog{}, poolWithReadySurge()
	live := apiServer(w.hooks(), objects...)
	cache := apiServer(interceptor.Funcs{}, append(objects[:1:1], objects[2:]...)...)
	if reconcileOnce(t, newReconciler(cache, live, &eventLog{})); len(w.made) > 0 {
		t.Errorf("wrote %q", w.made)
	}
}

// A webhook protects a node with a stray mark. The other strays are removed, and the rotation of a ends.
func TestStrayThatCannotBeRemovedDoesNotStopThePool(t *testing.T) {
	w := &writeLog{fail: denyWrite("patch", "node-y")}
	stray := func(of string) client.Object {
		n := node(of, map[string]string{record.AnnotationCordoned: "true"})
		n.Spec.Unschedulable = true
		return n
	}
	live := apiServer(w.hooks(), webPolicy(), pool(anchorOn(map[string]string{record.AnnotationActiveState: "draining"})),
		claim("b", time.Hour, nil), node("b", surgeMarks(nil)), claim("y", time.Hour, nil), stray("y"), claim("z", time.Hour, nil), stray("z"))
	r := newReconciler(live, live, &eventLog{})
	for range 3 {
		reconcileOnce(t, r)
	}
	if diff := cmp.Diff([]string{"patch node-z", "patch node-b", "patch web"}, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	w.fail = nil
	reconcileOnce(t, r)
	if last := w.made[len(w.made)-1]; last != "patch node-y" {
		t.Errorf("let go of, the mark is still there; the last write is %q", last)
	}
}
