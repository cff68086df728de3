package seats_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/awslabs/operatorpkg/status"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/seats"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

// restart is a labelled pod that stops on a protected node, and has an hour for that.
type restart struct {
	*seats.Reconciler
	t         *testing.T
	server    client.WithWatch
	now       time.Time
	creations int
	tracker   *seat.Tracker
	ghosts    []corev1.Pod // that are deleted, and still in the cache
}

func newRestart(t *testing.T, admit func(*corev1.Pod) error) *restart {
	node := looptest.Node("a", map[string]string{
		record.AnnotationKeptFor: "window", record.AnnotationDoNotDisrupt: "true", record.AnnotationDoNotDisruptOwned: "true",
	})
	node.OwnerReferences = []metav1.OwnerReference{{Kind: "NodeClaim", Name: "a"}}
	node.Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")}
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "orders"}}
	old := looptest.Pod("orders-0", node.Name, "1")
	old.Labels = map[string]string{pods.LabelMoveInWindow: "true", appsv1.StatefulSetPodNameLabel: old.Name}
	old.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set.Name, Controller: new(true)}}
	old.DeletionTimestamp = new(metav1.NewTime(looptest.Now.Add(time.Hour)))

	pool := looptest.Pool(nil)
	pool.Status.Conditions = []status.Condition{{Type: "Ready", Status: metav1.ConditionTrue}}

	r := &restart{t: t, now: looptest.Now}
	r.server = looptest.APIServer(interceptor.Funcs{Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		r.creations++
		if err := admit(o.(*corev1.Pod)); err != nil {
			return err
		}
		return c.Create(ctx, o, opts...)
	}}, looptest.WebPolicy(), pool, looptest.Claim("a", time.Hour, nil), node, looptest.Node("b", nil), set)
	r.lead().Changed(old, false, r.now)
	return r
}

// lead replaces the leader, and returns the new one's listener.
func (r *restart) lead() *seat.Tracker {
	cache := interceptor.NewClient(r.server, interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		err := c.List(ctx, l, opts...)
		if found, arePods := l.(*corev1.PodList); arePods {
			found.Items = append(found.Items, r.ghosts...)
		}
		return err
	}})
	r.Reconciler = looptest.LoopOf[*seats.Reconciler](looptest.LeaderWithCache(cache, r.server, &looptest.EventLog{}))
	r.Now = func() time.Time { return r.now }
	r.tracker = r.Listen()
	return r.tracker
}

// playFor makes the passes of this time, and returns the pods that exist afterwards.
func (r *restart) playFor(d time.Duration) []corev1.Pod {
	r.t.Helper()
	for end := r.now.Add(d); r.now.Before(end); {
		result, err := r.Reconcile(r.t.Context(), loop.RequestFor("node-a")[0])
		if err != nil {
			r.t.Fatal(err)
		}
		r.now = r.now.Add(max(result.RequeueAfter, 100*time.Millisecond))
	}
	var all corev1.PodList
	if err := r.server.List(r.t.Context(), &all); err != nil {
		r.t.Fatal(err)
	}
	return all.Items
}

func admitAll(*corev1.Pod) error { return nil }

// N-424
func TestNextLeaderAndUninstallDeleteTheSeat(t *testing.T) {
	r := newRestart(t, admitAll)
	got := r.playFor(time.Minute)
	if len(got) != 1 || r.creations != 1 || !pods.OwnedBy(&got[0], "Node") || len(pods.Requests(&got[0])) > 0 {
		t.Fatalf("%d creations have left %+v, want one seat of the Node that requests nothing", r.creations, got)
	}
	steps, err := controller.FindMarks(t.Context(), r.server)
	deletesSeat := func(s rotation.Step) bool { return strings.HasSuffix(s.On.Name, got[0].Name) }
	if err != nil || !slices.ContainsFunc(steps, deletesSeat) {
		t.Errorf("an uninstall makes the steps %+v, and fails with %v", steps, err)
	}
	r.lead()
	if got := r.playFor(time.Second); len(got) > 0 {
		t.Errorf("the next leader has left %s", got[0].Name)
	}
}

// N-425: a bar changes and changes back, as when a Deployment is scaled. The cache has not yet heard that the first bar is gone.
func TestRoomIsNeverOpenBetweenTwoBars(t *testing.T) {
	r := newRestart(t, admitAll)
	podOfRevision := func(hash string) *corev1.Pod {
		pod := looptest.Pod(hash, "node-b", "1")
		pod.Labels = map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: hash}
		return pod
	}
	barsAfterPass := func() []corev1.Pod {
		return slices.DeleteFunc(r.playFor(time.Millisecond), func(pod corev1.Pod) bool { return pod.Spec.Affinity.PodAntiAffinity == nil })
	}
	r.tracker.Changed(podOfRevision("api"), false, r.now)
	first := barsAfterPass()
	r.tracker.Changed(podOfRevision("web"), false, r.now)
	second := barsAfterPass()
	if len(first) != 1 || len(second) != 1 || first[0].Name == second[0].Name {
		t.Fatalf("the node has had the bars %v and %v, want two different ones", first, second)
	}
	r.ghosts = first
	r.tracker.Changed(podOfRevision("web"), true, r.now)
	if got := barsAfterPass(); len(got) != 1 || got[0].Name != first[0].Name {
		t.Errorf("the node has %d bars, want only the first one", len(got))
	}
}

// N-423
func TestRefusedSeatCostsFewWrites(t *testing.T) {
	for name, c := range map[string]struct {
		admit       func(*corev1.Pod) error
		least, most int // creations in 15 minutes
	}{
		"a policy": {func(pod *corev1.Pod) error {
			return apierrors.NewForbidden(corev1.Resource("pods"), pod.Name, errors.New("denied the request"))
		}, 2, 2},
		"a sidecar": {func(pod *corev1.Pod) error {
			pod.Spec.Containers = append(pod.Spec.Containers, looptest.Pod("", "", "100m").Spec.Containers...)
			return nil
		}, 2, 2},
		"a full quota": {func(*corev1.Pod) error { return looptest.OverQuota }, 100, 300},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestart(t, c.admit)
			if got := r.playFor(15 * time.Minute); len(got) > 0 || r.creations < c.least || r.creations > c.most {
				t.Errorf("%d creations have left %d pods, want %d to %d and none", r.creations, len(got), c.least, c.most)
			}
		})
	}
}

// N-423
func TestRefusalShowsUntilASeatIsAccepted(t *testing.T) {
	refusal := error(apierrors.NewForbidden(corev1.Resource("pods"), "tasuki-seat", errors.New("denied the request")))
	r := newRestart(t, func(*corev1.Pod) error { return refusal })
	r.playFor(time.Second)
	if got := r.Refusals.Describe(r.now); !strings.Contains(got, "refused a seat") || !strings.Contains(got, "denied the request") {
		t.Errorf("people are told %q", got)
	}
	if got := r.Refusals.Describe(r.now.Add(25 * time.Hour)); got != "" {
		t.Errorf("a day later, people are still told %q", got)
	}
	refusal = nil
	if got := r.playFor(11 * time.Minute); len(got) != 1 || r.Refusals.Describe(r.now) != "" {
		t.Errorf("after the repair, the node has %d seats, and people are told %q", len(got), r.Refusals.Describe(r.now))
	}
}

// N-428, N-424: the held pod stops for an hour.
func TestSeatYieldsToTheKubelet(t *testing.T) {
	ends := func(reason string) func(*corev1.Node, *corev1.Pod) {
		return func(_ *corev1.Node, seat *corev1.Pod) {
			seat.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: reason}
		}
	}
	reports := func(kind corev1.NodeConditionType, status corev1.ConditionStatus) func(*corev1.Node, *corev1.Pod) {
		return func(node *corev1.Node, _ *corev1.Pod) {
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: kind, Status: status})
		}
	}
	for name, c := range map[string]struct {
		kubelet         func(*corev1.Node, *corev1.Pod)
		left, creations int
	}{
		"evicts it":            {ends("Evicted"), 0, 1},
		"refuses it":           {ends("OutOfpods"), 0, 1},
		"ends it at its time":  {ends("DeadlineExceeded"), 1, 2},
		"lacks memory":         {reports(corev1.NodeMemoryPressure, corev1.ConditionTrue), 0, 1},
		"lacks disk":           {reports(corev1.NodeDiskPressure, corev1.ConditionTrue), 0, 1},
		"lacks process IDs":    {reports(corev1.NodePIDPressure, corev1.ConditionTrue), 0, 1},
		"is under no pressure": {reports(corev1.NodeMemoryPressure, corev1.ConditionFalse), 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, node := newRestart(t, admitAll), &corev1.Node{}
			seat := &r.playFor(time.Second)[0]
			if err := r.server.Get(t.Context(), client.ObjectKey{Name: "node-a"}, node); err != nil {
				t.Fatal(err)
			}
			c.kubelet(node, seat)
			cluster.Trim(node) // as the cache does
			if err := errors.Join(r.server.Status().Update(t.Context(), node), r.server.Status().Update(t.Context(), seat)); err != nil {
				t.Fatal(err)
			}
			if got := r.playFor(10 * time.Second); len(got) != c.left || r.creations != c.creations {
				t.Errorf("%d creations have left %d pods, want %d and %d", r.creations, len(got), c.creations, c.left)
			}
		})
	}
}
