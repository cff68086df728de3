package protect_test

import (
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// heldScene is a pool whose policy holds pods, while its window is closed. Its node has the only pod of a StatefulSet.
type heldScene struct {
	pool      *karpv1.NodePool
	policy    *v1alpha1.RotationPolicy
	namespace *corev1.Namespace
	set       *appsv1.StatefulSet
	web       *appsv1.Deployment
	pod       *corev1.Pod
	more      []client.Object
}

func newHeldScene(t *testing.T) *heldScene {
	s := &heldScene{pool: looptest.Pool(map[string]string{}), policy: looptest.WebPolicy(), pod: operatedPod("db", "node-a")}
	s.policy.Spec.MaintenanceWindows[0].Start = "12:00"
	s.policy.Spec.MoveInWindow.Enabled = true
	looptest.ParseYAML(t, `{metadata: {name: default}}`, &s.namespace)
	looptest.ParseYAML(t, `{metadata: {namespace: default, name: db}, spec: {replicas: 1, selector: {matchLabels: {app: db}}}}`, &s.set)
	looptest.ParseYAML(t, `{metadata: {namespace: default, name: web}, spec: {replicas: 1, selector: {matchLabels: {app: db}}}}`, &s.web)
	s.pod.Labels = map[string]string{"app": "db"}
	s.ownedBy("apps/v1", "StatefulSet", "db")
	return s
}

func (s *heldScene) ownedBy(version, kind, name string) {
	s.pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: version, Kind: kind, Name: name, Controller: new(true)}}
}

func (s *heldScene) ofDeployment() {
	s.ownedBy("apps/v1", "ReplicaSet", "web-abc")
	s.pod.Labels["pod-template-hash"] = "abc"
}

func (s *heldScene) freeze(d time.Duration) {
	s.pool.Annotations[record.AnnotationFreeze] = looptest.Now.Add(d).Format(time.RFC3339)
}

// start runs the protection, and returns the API server.
func (s *heldScene) start(t *testing.T) client.WithWatch {
	time.Sleep(time.Until(looptest.Now))
	objects := append(s.more, s.pool, s.policy, s.namespace, s.set, s.web, s.pod, looptest.Claim("a", time.Hour, nil), looptest.Node("a", nil))
	live := looptest.APIServer(interceptor.Funcs{}, objects...)
	r := looptest.LeaderWithCache(live, live, &looptest.EventLog{})
	allPods := cluster.NewPodWatch(live, time.Now)
	namespaces := cluster.NewNamespaceWatch(live)
	r.Now, r.WindowPods = time.Now, cluster.NewWindowPods(allPods, namespaces)
	go func() { _ = namespaces.Start(t.Context()) }()
	go allPods.Run(t.Context())
	runLoops(t, r.Protection)
	time.Sleep(time.Second)
	looptest.ReconcileOnce(t, r)
	return live
}

// isKept waits for less time than Karpenter does before it consolidates.
func isKept(t *testing.T, live client.Client) bool {
	time.Sleep(5 * time.Second)
	node := looptest.Node("a", nil)
	if err := live.Get(t.Context(), client.ObjectKeyFromObject(node), node); err != nil {
		t.Fatal(err)
	}
	return node.Annotations[record.AnnotationDoNotDisrupt] == "true"
}

// The controller watches, and the commands read. Both must hold the same pods (N-395, N-396).
func TestWhichPodsAPolicyHolds(t *testing.T) {
	accepts := map[string]string{record.AnnotationAcceptGaps: "a cache"}
	ofOperator := func(s *heldScene) { s.ownedBy("example.test/v1", "Cluster", "db") }
	leadsToPrimary := func(s *heldScene) {
		s.policy.Spec.Surge.WaitForPods.Enabled, s.pod.Labels["spilo-role"] = true, "master"
		s.set.Spec.Replicas, s.web.Spec.Replicas = new(int32(2)), new(int32(2))
	}
	for name, c := range map[string]struct {
		change func(*heldScene)
		want   bool
	}{
		"a StatefulSet":            {func(*heldScene) {}, true},
		"it has two replicas":      {func(s *heldScene) { s.set.Spec.Replicas = new(int32(2)) }, false},
		"a Deployment":             {(*heldScene).ofDeployment, false},
		"one with Recreate":        {func(s *heldScene) { s.ofDeployment(); s.web.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType }, true},
		"an operator's only pod":   {ofOperator, true},
		"one of an operator's two": {func(s *heldScene) { ofOperator(s); s.more = append(s.more, operatedPod("db", "node-b")) }, false},
		"a primary of Zalando's":   {leadsToPrimary, true},
		"its connection pooler":    {func(s *heldScene) { s.ofDeployment(); leadsToPrimary(s) }, false},
		"a Job": {func(s *heldScene) {
			s.ownedBy("batch/v1", "Job", "report")
			s.pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		}, false},
		"a bare pod":                 {func(s *heldScene) { s.pod.OwnerReferences = nil }, false},
		"a stored policy":            {func(s *heldScene) { s.policy.Spec.MoveInWindow.Enabled = false }, false},
		"an excepted namespace":      {func(s *heldScene) { s.policy.Spec.MoveInWindow.ExceptNamespaces = []string{"def*"} }, false},
		"the label says false":       {func(s *heldScene) { s.pod.Labels[pods.LabelMoveInWindow] = "false" }, false},
		"its owner accepts gaps":     {func(s *heldScene) { s.set.Annotations = accepts }, false},
		"its namespace accepts them": {func(s *heldScene) { s.namespace.Annotations = accepts }, false},
		"it has crashed for an hour": {crashesForAnHour, false},
		"a freeze of a month":        {func(s *heldScene) { s.freeze(30 * 24 * time.Hour) }, true},
		"Stop everything":            {func(s *heldScene) { s.freeze(70 * 365 * 24 * time.Hour) }, false},
		"that also ends the label":   {func(s *heldScene) { s.freeze(70 * 365 * 24 * time.Hour); s.pod.Labels[pods.LabelMoveInWindow] = "true" }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newHeldScene(t)
			c.change(s)
			live := s.start(t)
			if got := isKept(t, live); got != c.want {
				t.Errorf("%s: the node is kept: %t", name, got)
			}
			if s.pod.Labels[pods.LabelMoveInWindow] == "true" {
				return
			}
			acceptsGaps := func(string) bool { return record.AcceptanceIn(s.namespace.Annotations) != "" }
			reader := cluster.Observer{Live: live, NamespaceAcceptsGaps: acceptsGaps}
			lists, err := reader.ReadLists(t.Context(), live, nil)
			if err != nil {
				t.Fatal(err)
			}
			snapshot := reader.NewSnapshot(s.pool, lists, time.Now())
			err = reader.ReadHeldPods(t.Context(), snapshot, lists.Pods, time.Now())
			if err != nil || (len(snapshot.WindowWorkloads) > 0) != c.want {
				t.Errorf("%s: a command finds %v; the error is %v", name, snapshot.WindowWorkloads, err)
			}
		})
	}
}

func crashesForAnHour(s *heldScene) {
	since := metav1.NewTime(looptest.Now.Add(-time.Hour))
	s.pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: since}}
	s.pod.Status.ContainerStatuses = []corev1.ContainerStatus{{RestartCount: 9, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}
}

// No pod changes when a StatefulSet is scaled down to one whose other pod has no node.
func TestMarkFollowsTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newHeldScene(t)
		s.set.Spec.Replicas = new(int32(2))
		live := s.start(t)
		before := isKept(t, live)
		s.set.Spec.Replicas = new(int32(1))
		if err := live.Update(t.Context(), s.set); err != nil {
			t.Fatal(err)
		}
		if after := isKept(t, live); before || !after {
			t.Errorf("the node is kept with two replicas: %t; with one: %t", before, after)
		}
	})
}

// No pod and no owner changes when their Namespace stops accepting gaps (N-411).
func TestMarkFollowsTheNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newHeldScene(t)
		s.namespace.Annotations = map[string]string{record.AnnotationAcceptGaps: "only previews"}
		live := s.start(t)
		before := isKept(t, live)
		s.namespace.Annotations = nil
		if err := live.Update(t.Context(), s.namespace); err != nil {
			t.Fatal(err)
		}
		if after := isKept(t, live); before || !after {
			t.Errorf("the node is kept while its namespace accepts gaps: %t; afterwards: %t", before, after)
		}
	})
}
