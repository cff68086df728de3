package controller

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/act"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// recordDeleteOptions returns an API server that stores the options of deletions in asked.
func recordDeleteOptions(asked *client.DeleteOptions, objects ...client.Object) client.WithWatch {
	return apiServer(interceptor.Funcs{Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
		asked.ApplyOptions(opts)
		return c.Delete(ctx, o, opts...)
	}}, objects...)
}

func ignoreStep(rotation.Step) {}

// The plan marks the NodeClaim and then deletes it in the version that the mark has made. If somebody changes it in between, it
// stays.
func TestNodeClaimIsDeletedOnlyInDecidedVersion(t *testing.T) {
	var asked client.DeleteOptions
	live := recordDeleteOptions(&asked, claim("a", 0, nil))
	on := rotation.Object{Kind: rotation.KindNodeClaim, Name: "a", UID: "a", Version: "999"}
	marked := ""
	err := newReconciler(live, live, &eventLog{}).writer.ApplyPlan(t.Context(), []rotation.Step{
		{Act: rotation.ActMarkDraining, On: on, Set: map[string]string{record.AnnotationState: record.StateDraining}},
		{Act: rotation.ActDeleteNodeClaim, On: on},
	}, func(st rotation.Step) {
		var c karpv1.NodeClaim
		if st.Act == rotation.ActMarkDraining {
			if err := live.Get(t.Context(), client.ObjectKey{Name: "a"}, &c); err != nil {
				t.Fatal(err)
			}
			marked = c.ResourceVersion
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	p := asked.Preconditions
	if p == nil || p.UID == nil || *p.UID != "a" || p.ResourceVersion == nil || *p.ResourceVersion != marked {
		t.Errorf("deleted under %+v, want uid a and version %s", p, marked)
	}
}

// N-92: a write is valid for one version only. The API server refuses it for any other.
func TestWriteIsValidForOneVersion(t *testing.T) {
	live := apiServer(interceptor.Funcs{}, pool(nil))
	r := newReconciler(live, live, &eventLog{})
	step := rotation.Step{
		Act: rotation.ActClaimAnchor, On: rotation.Object{Kind: rotation.KindNodePool, Name: "web", UID: "pool", Version: "1"},
		Set: map[string]string{record.AnnotationActive: "a"},
	}
	err := r.writer.ApplyPlan(t.Context(), []rotation.Step{step}, func(rotation.Step) { t.Error("announced a refused step") })
	if !errors.Is(err, act.ErrOutdated) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func deletePlaceholder(uid string) []rotation.Step {
	return []rotation.Step{{Act: rotation.ActDeletePlaceholder, On: rotation.Object{Kind: rotation.KindPlaceholder, Name: placeholder.Name("a"), UID: uid}}}
}

// The room must be free at once. A new placeholder with the same name must not be deleted.
func TestPlaceholderIsDeletedWithoutGracePeriod(t *testing.T) {
	var asked client.DeleteOptions
	p := placeholderOn("node-b")
	live := recordDeleteOptions(&asked, p)
	if err := newReconciler(live, live, &eventLog{}).writer.ApplyPlan(t.Context(), deletePlaceholder(string(p.UID)), ignoreStep); err != nil {
		t.Fatal(err)
	}
	if asked.GracePeriodSeconds == nil || *asked.GracePeriodSeconds != 0 {
		t.Errorf("deleted with a grace period of %v, want 0", asked.GracePeriodSeconds)
	}
	if asked.Preconditions == nil || asked.Preconditions.UID == nil || *asked.Preconditions.UID != p.UID {
		t.Errorf("deleted under %+v, want its uid", asked.Preconditions)
	}
}

// A finalizer holds a placeholder that was deleted before.
func TestTerminatingPlaceholderIsNotDeletedAgain(t *testing.T) {
	w := &writeLog{}
	held := placeholderOn("node-b")
	held.Finalizers, held.DeletionTimestamp = []string{"example.com/audit"}, &metav1.Time{Time: now}
	live := apiServer(w.hooks(), held)
	r := newReconciler(live, live, &eventLog{})
	if err := r.writer.ApplyPlan(t.Context(), deletePlaceholder(string(held.UID)), ignoreStep); !errors.Is(err, act.ErrTerminating) {
		t.Errorf("%v, want it to wait", err)
	}
	if err := r.writer.ApplyPlan(t.Context(), deletePlaceholder("an earlier one"), ignoreStep); err != nil {
		t.Errorf("%v, although the one that was decided on is gone", err)
	}
	if len(w.made) > 0 {
		t.Errorf("wrote %q", w.made)
	}
}

// The API server marks a pod and then removes it. If the controller is killed in between, the pod stays terminating without a finalizer.
func TestHalfDeletedPlaceholderIsDeletedAgain(t *testing.T) {
	p := placeholderOn("node-b")
	live := apiServer(interceptor.Funcs{Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		defer o.SetDeletionTimestamp(&metav1.Time{Time: now}) // the fake cannot store such a pod
		return c.Get(ctx, key, o, opts...)
	}}, p)
	err := newReconciler(live, live, &eventLog{}).writer.ApplyPlan(t.Context(), deletePlaceholder(string(p.UID)), ignoreStep)
	if err != nil {
		t.Error(err)
	}
}

// If the NodeClaim were deleted while a finalizer holds the placeholder, Karpenter would launch a second node.
func TestNodeClaimStaysWhilePlaceholderIsThere(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	world := poolWithReadySurge()
	world[len(world)-1].SetFinalizers([]string{"example.com/audit"})
	live := apiServer(w.hooks(), world...)
	res := reconcileOnce(t, newReconciler(live, live, s))
	if got := w.made[len(w.made)-1]; got != "delete noderotation-surge-a" {
		t.Errorf("last write %q, want the deletion of the placeholder", got)
	}
	if res.RequeueAfter != loop.ActiveInterval {
		t.Errorf("requeue after %s, want %s", res.RequeueAfter, loop.ActiveInterval)
	}
	var c karpv1.NodeClaim
	if err := live.Get(t.Context(), client.ObjectKey{Name: "a"}, &c); err != nil || c.DeletionTimestamp != nil {
		t.Errorf("NodeClaim a: %v, deleted %v; want it untouched", err, c.DeletionTimestamp)
	}
}

// SIGTERM arrives during a write. The write is finished and announced, and the next one is left to the next leader.
func TestWriteIsFinishedWhenTheControllerStops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	w, s := &writeLog{}, &eventLog{}
	w.fail = func(string, client.Object) error { cancel(); return nil }
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
	_, err := newReconciler(live, live, s).Reconcile(ctx, reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the end of the context", err)
	}
	if diff := cmp.Diff([]string{"patch web"}, w.made); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
	if len(s.events) != 1 {
		t.Errorf("announced %q, want the start", s.events)
	}
}

// A pod moves onto the surge node between the deletion of the placeholder and that of the node. The node stays, and the failure
// says why.
func TestRollbackKeepsNodeWithNewPod(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	hooks := w.hooks()
	remove := hooks.Delete
	hooks.Delete = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
		if err := remove(ctx, c, o, opts...); err != nil || o.GetName() != "noderotation-surge-a" {
			return err
		}
		return c.Create(ctx, pod("api", "node-b", "1"))
	}
	objects := poolWithReadySurge()
	objects[1] = pool(anchorOn(map[string]string{record.AnnotationFreeze: now.Add(time.Hour).Format(time.RFC3339)}))
	objects[2] = claim("a", 300*time.Hour, pendingMarks(20*time.Minute, map[string]string{record.AnnotationSurgeClaim: "b"}))
	objects[4] = claim("b", 19*time.Minute, nil)
	live := apiServer(hooks, objects...)
	r := newReconciler(live, live, s)
	for range 3 {
		reconcileOnce(t, r)
	}
	if strings.Contains(strings.Join(w.made, ","), "delete b") {
		t.Errorf("NodeClaim b is reaped, and its node runs default/api: %q", w.made)
	}
	if last := s.events[len(s.events)-1]; !strings.Contains(last, "RotationTakenBack") || !strings.Contains(last, "surge node node-b already runs default/api: it stays") {
		t.Errorf("the last Event is %q", last)
	}
}

// The namespace of the placeholders was deleted. Deciding again does not help, so the passes must not repeat at once.
func TestMissingNamespaceIsReported(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	w.fail = func(verb string, o client.Object) error {
		if verb == "create" {
			return apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "node-rotation-system")
		}
		return nil
	}
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
	r := newReconciler(live, live, s)
	if passes, err := reconcileFor(t, r, time.Minute); err == nil || passes > 3 {
		t.Errorf("%d passes in a minute, all of them in vain, and the error %v", passes, err)
	}
	reconcileFor(t, r, 15*time.Minute)
	if last := s.events[len(s.events)-1]; !strings.Contains(last, "RotationFailed") || !strings.Contains(last, `"node-rotation-system" not found`) {
		t.Errorf("the last Event is %q, want a failure that says what is missing", last)
	}
}

// Another pod has the name of the placeholder. It stays, and the attempt fails with this reason.
func TestTakenPlaceholderNameIsReported(t *testing.T) {
	w, s := &writeLog{}, &eventLog{}
	p := placeholderOn("")
	p.Labels, p.Annotations, p.Spec.NodeSelector = nil, nil, nil
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil), p)
	r := newReconciler(live, live, s)
	if passes, err := reconcileFor(t, r, time.Minute); err != nil || passes > 3 {
		t.Errorf("%d passes in a minute, all of them in vain (%v)", passes, err)
	}
	reconcileFor(t, r, 15*time.Minute)
	if last := s.events[len(s.events)-1]; !strings.Contains(last, "RotationFailed") || !strings.Contains(last, "already exists") {
		t.Errorf("the last Event is %q, want a failure that says what is in the way", last)
	}
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(p), &corev1.Pod{}); err != nil {
		t.Errorf("somebody's pod: %v", err)
	}
}

// A quota forbids the placeholder after its dry run. The Event of the failed attempt quotes the quota.
func TestFailureQuotesWhyThePlaceholderWasRefused(t *testing.T) {
	s := &eventLog{}
	w := &writeLog{fail: func(verb string, _ client.Object) error {
		if verb == "create" {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("exceeded quota: pods"))
		}
		return nil
	}}
	live := apiServer(w.hooks(), webPolicy(), pool(nil), claim("a", 300*time.Hour, nil), node("a", nil))
	r := newReconciler(live, live, s)
	if _, err := r.Reconcile(t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Name: "web"}}); err == nil {
		t.Fatal("no error although the placeholder was refused")
	}
	r.Now = func() time.Time { return now.Add(16 * time.Minute) }
	reconcileOnce(t, r)
	last := s.events[len(s.events)-1]
	if !strings.HasPrefix(last, "Warning RotationFailed a") || !strings.Contains(last, "exceeded quota: pods") {
		t.Errorf("the last Event is %q, want a failure that quotes the quota", last)
	}
}

// N-40, N-45: where the placeholder may run, that it never preempts, and that it meets the restricted Pod Security Standard.
func TestPlaceholderPod(t *testing.T) {
	one := corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("1")}
	spec := placeholder.Spec{
		Name: "noderotation-surge-a", StandsFor: "shop/web-1",
		Requests: one, Limits: one, Tolerations: []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpEqual, Value: "web", Effect: corev1.TaintEffectNoSchedule}},
		Required: []corev1.NodeSelectorRequirement{{Key: "zone", Operator: corev1.NodeSelectorOpIn, Values: []string{"a"}}},
	}
	var want corev1.Pod
	parseYAML(t, `
metadata:
  name: noderotation-surge-a
  namespace: node-rotation-system
  labels: {noderotation.io/placeholder: "true", app.kubernetes.io/name: tasuki-placeholder}
  annotations: {noderotation.io/surge-for: a, noderotation.io/placeholders: "2", noderotation.io/stands-for: shop/web-1}
  ownerReferences: [{apiVersion: karpenter.sh/v1, kind: NodeClaim, name: a, uid: u}]
spec:
  priorityClassName: noderotation-placeholder
  preemptionPolicy: Never
  nodeSelector: {karpenter.sh/nodepool: web}
  affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}, {key: noderotation.io/launched-for-placeholder, operator: DoesNotExist}]}]}}}
  tolerations: [{key: dedicated, operator: Equal, value: web, effect: NoSchedule}]
  restartPolicy: Always
  terminationGracePeriodSeconds: 0
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {runAsNonRoot: true, runAsUser: 65535, runAsGroup: 65535, seccompProfile: {type: RuntimeDefault}}
  containers:
  - name: pause
    image: pause
    livenessProbe: {tcpSocket: {port: 1}, initialDelaySeconds: 2147483647}
    readinessProbe: {tcpSocket: {port: 2}, initialDelaySeconds: 2147483647}
    resources: {requests: {cpu: "0", memory: "0", nvidia.com/gpu: "1"}, limits: {cpu: 200m, memory: 64Mi, nvidia.com/gpu: "1"}}
    securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
`, &want)
	set := &placeholder.Set{NodePool: "web", SurgeFor: "a", ClaimUID: "u", Pods: []placeholder.Spec{spec, spec}}
	if diff := cmp.Diff(&want, newReconciler(nil, nil, nil).pods.PlaceholderPod(set, 0)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	// N-240: the others wait for a ConfigMap that does not exist.
	parseYAML(t, `{volumes: [{name: never-starts, configMap: {name: tasuki-never-starts-this-placeholder}}]}`, &want.Spec)
	parseYAML(t, `{volumeMounts: [{name: never-starts, mountPath: /never-starts, readOnly: true}]}`, &want.Spec.Containers[0])
	if diff := cmp.Diff(&want, newReconciler(nil, nil, nil).pods.PlaceholderPod(set, 1)); diff != "" {
		t.Errorf("the second one (-want +got):\n%s", diff)
	}
}

// A node that satisfies only one of the two bounds must not get half of the weight.
func TestBoundsOfOneValueAreOnePreference(t *testing.T) {
	above := corev1.NodeSelectorRequirement{Key: "cpu", Operator: corev1.NodeSelectorOpGt, Values: []string{"3"}}
	below := corev1.NodeSelectorRequirement{Key: "cpu", Operator: corev1.NodeSelectorOpLt, Values: []string{"9"}}
	rack := corev1.NodeSelectorRequirement{Key: "rack", Operator: corev1.NodeSelectorOpIn, Values: []string{"a"}}
	a := placeholder.For(placeholder.Order{
		Preferred: []string{"cpu", "rack"}, Labels: map[string]string{"rack": "a"},
		OfClaim: []placeholder.Requirement{{Key: "cpu", Operator: "Gt", Values: above.Values}, {Key: "cpu", Operator: "Lt", Values: below.Values}},
	}).Pods[0].Affinity()
	var got [][]corev1.NodeSelectorRequirement
	for _, p := range a.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
		got = append(got, p.Preference.MatchExpressions)
	}
	if diff := cmp.Diff([][]corev1.NodeSelectorRequirement{{above, below}, {rack}}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
