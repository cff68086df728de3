package seats_test

import (
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/seat"
)

func (r *restart) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// addAPI lets the pool launch nodes, and gives its second node the pod of a Deployment that a bar can name.
func (r *restart) addAPI() {
	pool, claim := &karpv1.NodePool{}, &karpv1.NodeClaim{}
	r.must(r.server.Get(r.t.Context(), client.ObjectKey{Name: "web"}, pool))
	r.must(r.server.Get(r.t.Context(), client.ObjectKey{Name: "a"}, claim))
	for _, c := range pool.StatusConditions().List() {
		pool.StatusConditions().SetTrue(c.Type)
	}
	claim.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2")}
	r.must(r.server.Update(r.t.Context(), pool))
	r.must(r.server.Update(r.t.Context(), claim))
	r.ledger.Changed(podOfAPI("running", "node-b"), false, r.now)
}

// podOfAPI returns a pod whose name is also its revision.
func podOfAPI(name, node string) *corev1.Pod {
	pod := looptest.Pod(name, node, "100m")
	pod.Labels = map[string]string{"app": "api", appsv1.DefaultDeploymentUniqueLabelKey: name}
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "api-" + name, Controller: new(true)}}
	return pod
}

// addWaiting creates a pod of a release that the scheduler has refused.
func (r *restart) addWaiting(name string, nodeSelector map[string]string) {
	pod := podOfAPI(name, "")
	pod.Spec.NodeSelector = nodeSelector
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, LastTransitionTime: metav1.NewTime(r.now),
	}}}
	r.must(r.server.Create(r.t.Context(), pod))
	r.ledger.Changed(pod, false, r.now)
}

func hasBar(all []corev1.Pod) bool {
	return slices.ContainsFunc(all, func(pod corev1.Pod) bool { return seat.IsBar(&pod) })
}

// N-426: the second node has refused "ordinary" for its room, so the scheduler tries that pod again.
func TestOnlyAForgottenPodIsEvicted(t *testing.T) {
	r := newRestart(t, admitAll)
	r.MayEvict = func() bool { return true }
	r.addAPI()
	if !hasBar(r.playFor(time.Second)) {
		t.Fatal("no bar names the Deployment")
	}
	r.addWaiting("ordinary", nil)
	r.addWaiting("pinned", map[string]string{corev1.LabelHostname: "host-a"})
	left := r.playFor(10 * time.Second)
	for name, want := range map[string]bool{"ordinary": true, "pinned": false} {
		if got := slices.ContainsFunc(left, func(pod corev1.Pod) bool { return pod.Name == name }); got != want {
			t.Errorf("pod %s exists: got %t, want %t", name, got, want)
		}
	}
}

// N-426
func TestWithoutTheRightToEvictNoDeploymentIsNamed(t *testing.T) {
	r := newRestart(t, admitAll)
	r.addAPI()
	if got := r.playFor(time.Second); len(got) != 1 || hasBar(got) {
		t.Errorf("got %d pods, want only the seat", len(got))
	}
}
