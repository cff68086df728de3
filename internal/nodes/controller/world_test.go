package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/moves"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/protect"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/rotate"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// now is a Wednesday. The window of the test policy is always open.
var now = time.Date(2026, 3, 4, 2, 10, 0, 0, time.UTC)

func apiServer(hooks interceptor.Funcs, objects ...client.Object) client.WithWatch {
	create := hooks.Create
	hooks.Create = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if review, ok := o.(*authorizationv1.SelfSubjectAccessReview); ok {
			review.Status.Allowed = true
			return nil
		}
		if create != nil {
			return create(ctx, c, o, opts...)
		}
		return c.Create(ctx, o, opts...)
	}
	return fake.NewClientBuilder().WithScheme(Scheme()).
		WithIndex(&corev1.Pod{}, "spec.nodeName", func(o client.Object) []string {
			return []string{o.(*corev1.Pod).Spec.NodeName}
		}).
		WithIndex(&corev1.Event{}, "reason", func(o client.Object) []string {
			return []string{o.(*corev1.Event).Reason}
		}).
		WithInterceptorFuncs(hooks).WithStatusSubresource(&v1alpha1.RotationPolicy{}).WithObjects(objects...).Build()
}

// eventLog records Events.
type eventLog struct {
	mu     sync.Mutex
	events []string
}

func (s *eventLog) Record(_ context.Context, on *metav1.PartialObjectMetadata, kind, reason, _, note string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, fmt.Sprintf("%s %s %s: %s", kind, reason, on.Name, note))
}

// told returns the Events without their notes.
func (s *eventLog) told() []string {
	var out []string
	for _, e := range s.events {
		head, _, _ := strings.Cut(e, ":")
		out = append(out, head)
	}
	return out
}

// logLines records log lines.
type logLines struct{ lines []string }

func (w *logLines) in(ctx context.Context) context.Context {
	return log.IntoContext(ctx, funcr.New(func(_, line string) {
		w.lines = append(w.lines, strings.TrimPrefix(line, `"level"=0 "msg"=`))
	}, funcr.Options{}))
}

// writeLog records writes, and can let some of them fail.
type writeLog struct {
	made []string
	fail func(verb string, o client.Object) error
}

func (w *writeLog) hooks() interceptor.Funcs {
	note := func(verb string, o client.Object) error {
		if w.fail != nil {
			if err := w.fail(verb, o); err != nil {
				return err
			}
		}
		w.made = append(w.made, verb+" "+o.GetName())
		return nil
	}
	return interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if isDryRun(opts) {
				return nil
			}
			if err := note("create", o); err != nil {
				return err
			}
			return c.Create(ctx, o, opts...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if err := note("patch", o); err != nil {
				return err
			}
			return c.Patch(ctx, o, p, opts...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			if err := note("delete", o); err != nil {
				return err
			}
			return c.Delete(ctx, o, opts...)
		},
	}
}

func isDryRun(opts []client.CreateOption) bool {
	return len((&client.CreateOptions{}).ApplyOptions(opts).DryRun) > 0
}

// denyWrite acts like a webhook that refuses one kind of write to an object.
func denyWrite(verb, name string) func(string, client.Object) error {
	return func(v string, o client.Object) error {
		if v == verb && o.GetName() == name {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "objects"}, name, errors.New("denied the request: locked"))
		}
		return nil
	}
}

func newReconciler(cache, live client.Client, s *eventLog) *testController {
	return newTestController(s, &loop.Env{
		Observer: cluster.Observer{Live: live, Cache: cache, Namespace: "node-rotation-system"},
		Client:   cachedClient{Client: live, cache: cache}, Now: func() time.Time { return now },
	})
}

// testController has the loops of one leader. They run only when a test calls them.
type testController struct {
	*replica
	rotation   *rotate.Reconciler
	protection *protect.Reconciler
	firstSweep *rotate.FirstSweep
	podSweep   *moves.Sweeper
}

func newTestController(events announce.EventRecorder, env *loop.Env) *testController {
	r := newReplica(env, Options{PlaceholderImage: "pause", PlaceholderPriorityClass: "noderotation-placeholder"})
	r.announcer, r.swept = announce.New(events, announce.NewMetrics(prometheus.NewRegistry())), nil
	c := &testController{r, loopOf[*rotate.Reconciler](r), loopOf[*protect.Reconciler](r), loopOf[*rotate.FirstSweep](r), loopOf[*moves.Sweeper](r)}
	c.firstSweep.CompleteHistory = func(context.Context) error { return nil } // it has no history
	return c
}

// loopOf returns a new loop from the list of the product.
func loopOf[T loop.Loop](r *replica) T {
	for _, l := range r.loops(nil) {
		if found, ok := l.(T); ok {
			return found
		}
	}
	panic(fmt.Sprintf("no %s runs", reflect.TypeFor[T]()))
}

// Reconcile makes a pass of the rotation, and then one of the protection. It returns the shorter pause.
func (c *testController) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	result, err := c.rotation.Reconcile(ctx, req)
	protected, unprotected := c.protection.Reconcile(ctx, req)
	result.RequeueAfter = min(result.RequeueAfter, protected.RequeueAfter)
	return result, errors.Join(err, unprotected)
}

func (c *testController) whyPoolFails(pool string) string { return c.failures.Why(loop.Pool(pool)) }

// cachedClient reads from one client, the cache, and writes to another, as the client of a manager does.
type cachedClient struct {
	client.Client
	cache client.Reader
}

func (s cachedClient) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	return s.cache.Get(ctx, key, o, opts...)
}

func (s cachedClient) List(ctx context.Context, l client.ObjectList, opts ...client.ListOption) error {
	return s.cache.List(ctx, l, opts...)
}

func reconcileOnce(t *testing.T, r *testController) reconcile.Result {
	t.Helper()
	res, err := r.Reconcile(context.Background(), reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}})
	if err != nil {
		t.Fatalf("reconcile: %v", err)
	}
	return res
}

// reconcileFor runs the passes that the queue would start in this time, and counts them. After an error it waits for
// loop.ActiveInterval.
func reconcileFor(t *testing.T, r *testController, a time.Duration) (passes int, last error) {
	t.Helper()
	at := r.Now()
	r.Now = func() time.Time { return at }
	for end := at.Add(a); at.Before(end); passes++ {
		res, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}})
		if last = err; err != nil {
			res.RequeueAfter = loop.ActiveInterval
		}
		at = at.Add(max(time.Millisecond, res.RequeueAfter))
	}
	return passes, last
}

func pool(annotations map[string]string) *karpv1.NodePool {
	p := &karpv1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: "web", UID: "pool", Labels: map[string]string{"workload": "web"}, Annotations: annotations}}
	p.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration("336h")
	p.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: time.Hour}
	return p
}

func claim(name string, age time.Duration, annotations map[string]string) *karpv1.NodeClaim {
	c := &karpv1.NodeClaim{ObjectMeta: metav1.ObjectMeta{
		Name: name, UID: types.UID(name), Labels: map[string]string{karpv1.NodePoolLabelKey: "web"},
		CreationTimestamp: metav1.NewTime(now.Add(-age)), Annotations: annotations,
	}}
	c.Spec.ExpireAfter = karpv1.MustParseNillableDuration("336h")
	c.Spec.TerminationGracePeriod = &metav1.Duration{Duration: time.Hour}
	c.Status.NodeName = "node-" + name
	c.StatusConditions().SetTrue("Ready")
	for _, cond := range []string{"Launched", "Registered", "Initialized"} {
		c.StatusConditions().SetTrue(cond)
	}
	for i := range c.Status.Conditions { // they have the time of the real clock
		c.Status.Conditions[i].LastTransitionTime = c.CreationTimestamp
	}
	return c
}

func node(of string, annotations map[string]string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name: "node-" + of, UID: types.UID("node-" + of), Annotations: annotations,
			Labels: map[string]string{karpv1.NodePoolLabelKey: "web", "kubernetes.io/hostname": "host-" + of},
		},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func pod(name, on, cpu string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID(name)},
		Spec: corev1.PodSpec{NodeName: on, Containers: []corev1.Container{{Name: "c", Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu)},
		}}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

// placeholderOn returns the placeholder for a, running on a node.
func placeholderOn(on string) *corev1.Pod {
	p := pod(placeholder.Name("a"), on, "1")
	p.Namespace = "node-rotation-system"
	p.Labels = map[string]string{pods.LabelPlaceholder: "true"}
	p.Annotations = map[string]string{record.AnnotationSurgeFor: "a"}
	p.Spec.NodeSelector = map[string]string{karpv1.NodePoolLabelKey: "web"}
	return p
}

func poolWithReadySurge() []client.Object {
	return []client.Object{
		webPolicy(), pool(anchorOn(nil)),
		claim("a", 300*time.Hour, pendingMarks(time.Minute, nil)), node("a", surgeMarks(map[string]string{record.AnnotationCordoned: "true"})),
		claim("b", 30*time.Second, nil), node("b", nil), placeholderOn("node-b"),
	}
}

// policy returns a policy that is always open and rotates nodes older than a day.
func policy(name string, selector map[string]string) *v1alpha1.RotationPolicy {
	p := &v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), Generation: 1, CreationTimestamp: metav1.NewTime(now)}}
	p.Spec.NodePoolSelector.MatchLabels = map[string]v1alpha1.LabelValue{}
	for k, v := range selector {
		p.Spec.NodePoolSelector.MatchLabels[k] = v1alpha1.LabelValue(v)
	}
	p.Spec.AgeThreshold = "24h"
	p.Spec.MinRotationChances = 2
	p.Spec.MaintenanceWindows = []v1alpha1.MaintenanceWindow{{
		Timezone: "UTC", Days: []v1alpha1.Weekday{"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"}, Start: "00:00", End: "24:00",
	}}
	p.Spec.Surge.ReadyTimeout.Duration = 15 * time.Minute
	p.Spec.Surge.CooldownAfter.Duration = 10 * time.Minute
	p.Spec.Surge.RetryBackoff.Duration = 30 * time.Minute
	p.Spec.Surge.MatchNodeRequirements.Required = []string{corev1.LabelTopologyZone}
	return p
}

func webPolicy() *v1alpha1.RotationPolicy { return policy("web", map[string]string{"workload": "web"}) }

// pendingMarks returns the annotations of a NodeClaim whose attempt began the given time ago.
func pendingMarks(ago time.Duration, more map[string]string) map[string]string {
	a := map[string]string{
		record.AnnotationState: record.StatePending, record.AnnotationStartedAt: now.Add(-ago).Format(time.RFC3339),
	}
	maps.Copy(a, more)
	return a
}

func anchorOn(more map[string]string) map[string]string {
	a := map[string]string{record.AnnotationActive: "a"}
	maps.Copy(a, more)
	return a
}

func surgeMarks(more map[string]string) map[string]string {
	a := map[string]string{
		record.AnnotationSurgeFor: "a", record.AnnotationDoNotDisrupt: "true", record.AnnotationDoNotDisruptOwned: "true",
	}
	maps.Copy(a, more)
	return a
}

// fleetSize is the size of a cluster of equal pools.
type fleetSize struct{ pools, nodes int } // nodes are those of all pools

// objects returns a cluster in which no node is due.
func (s fleetSize) objects() (all []client.Object) {
	all = append(all, webPolicy())
	for i := range s.pools {
		p := pool(nil)
		p.Name, p.UID = s.pool(i), types.UID(s.pool(i))
		all = append(all, p)
	}
	for i := range s.nodes {
		name, labels := fmt.Sprintf("c%05d", i), map[string]string{karpv1.NodePoolLabelKey: s.pool(i % s.pools)}
		c, n := claim(name, time.Hour, map[string]string{"example.com/note": "x"}), node(name, nil)
		c.Labels, n.Labels = labels, labels
		all = append(all, c, n)
	}
	return all
}

func (s fleetSize) pool(i int) string { return fmt.Sprintf("pool-%d", i) }

// parseYAML reads an object and refuses unknown fields.
func parseYAML(t *testing.T, text string, into any) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), into); err != nil {
		t.Fatal(err)
	}
}
