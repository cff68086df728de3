package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// These tests show which missing pods a rollout excuses after a drain (N-150). Each has a namespace of its own, in which it breaks something.

func poolWithNamespace(t *testing.T, name string) (*pool, *corev1.Namespace) {
	t.Helper()
	p := newPool(t, useSharedCluster(t), name, withoutDisruption, withExpiry("720h"))
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
	p.create(namespace)
	return p, namespace
}

// podsOfApp returns the selector and the template of a workload.
func (p *pool) podsOfApp(app, cpus string) (*metav1.LabelSelector, corev1.PodTemplateSpec) {
	template := p.podTemplate(cpu(cpus))
	template.Labels["app"] = app
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, template
}

// waitObject reads an object again until it meets a condition.
func (p *pool) waitObject(o client.Object, what string, met func() bool) {
	p.t.Helper()
	p.waitFor(what, func() string {
		if p.exists(o) && met() {
			return ""
		}
		return fmt.Sprintf("%+v", o)
	})
}

func withShortVerification(policy *v1alpha1.RotationPolicy) {
	policy.Spec.Surge.Verify = v1alpha1.Verify{Enabled: true, Timeout: metav1.Duration{Duration: 5 * time.Second}}
}

// checkFrozenAfterOneNode waits for the end of the first rotation, which has to freeze the pool for a reason with these words.
func (p *pool) checkFrozenAfterOneNode(words string) {
	p.t.Helper()
	p.waitRotations(1)
	if why := p.getNodePool().Annotations[notRecovered]; !strings.Contains(why, words) {
		p.t.Fatalf("after the first node the pool is frozen because of %q, want %q", why, words)
	}
	p.waitExplanation("", "frozen", words)
	if all := p.rotations(); len(all) != 1 {
		p.t.Errorf("%d nodes were replaced, want 1", len(all))
	}
}

// The namespace refuses new pods. The Deployment then has too few pods of its current template, as during a rollout.
func TestRefusedSuccessorsFreezeThePool(t *testing.T) {
	p, namespace := poolWithNamespace(t, "refused-successors")
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "web"}, Spec: appsv1.DeploymentSpec{Replicas: new(int32(3))}}
	d.Spec.Selector, d.Spec.Template = p.podsOfApp("web", "3")
	p.create(d)
	p.waitObject(d, "three ready pods", func() bool { return d.Status.ReadyReplicas == 3 })
	p.patch(namespace, `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
	p.changeTemplate("2")
	p.applyPolicy(onlyDrift, withShortVerification)
	p.checkFrozenAfterOneNode("violates PodSecurity")
	if !p.exists(d) || d.Status.ReadyReplicas != 2 {
		t.Errorf("%d pods are ready, want 2", d.Status.ReadyReplicas)
	}
}

// A StatefulSet with OnDelete keeps two revisions in its status for ever. Its pods do not start on new nodes.
func TestUpdatedOnDeleteStatefulSetFreezesThePool(t *testing.T) {
	p, _ := poolWithNamespace(t, "on-delete")
	p.changeTemplate("1")
	var sets []*appsv1.StatefulSet
	for _, name := range []string{"a", "b", "c"} {
		s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: name}}
		s.Spec.UpdateStrategy.Type = appsv1.OnDeleteStatefulSetStrategyType
		s.Spec.Selector, s.Spec.Template = p.podsOfApp(name, "3")
		s.Spec.Template.Spec.NodeSelector[generation] = "1"
		p.create(s)
		sets = append(sets, s)
	}
	for _, s := range sets {
		p.waitObject(s, "a ready pod", func() bool { return s.Status.ReadyReplicas == 1 })
		p.patch(s, `{"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}}`)
		p.waitObject(s, "a new revision", func() bool { return s.Status.UpdateRevision != s.Status.CurrentRevision })
		p.delete(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: s.Name + "-0"}})
		p.waitObject(s, "an updated pod", func() bool { return s.Status.UpdatedReplicas == 1 && s.Status.ReadyReplicas == 1 })
	}
	p.changeTemplate("2")
	p.applyPolicy(onlyDrift, withShortVerification)
	p.checkFrozenAfterOneNode("0 now, 1 before the drain")
}

// A slow rollout begins during the drain, and takes one of four pods away, as its strategy allows.
func TestRolloutDuringADrainFreezesNothing(t *testing.T) {
	p := newPool(t, useSharedCluster(t), "slow-rollout")
	d := p.deploy("web", 4, cpu("500m"))
	last := p.createPod("last", "100m", func(pod *corev1.Pod) { pod.Finalizers = []string{"example.com/hold-the-drain"} })
	p.waitSettled(1, 4)
	p.applyPolicy(func(policy *v1alpha1.RotationPolicy) {
		policy.Spec.Surge.Verify = v1alpha1.Verify{Enabled: true, Timeout: metav1.Duration{Duration: time.Minute}}
	})
	p.waitDrain(p.initialClaims[0])
	p.patch(d, `{"spec": {"template": {"spec": {"schedulingGates": [{"name": "example.com/slow"}]}}}}`)
	p.waitObject(d, "a rollout", func() bool { return d.Status.UpdatedReplicas == 2 && d.Status.ReadyReplicas == 3 })
	p.patch(last, `{"metadata": {"finalizers": null}}`)
	p.waitRotated()
	if why := p.getNodePool().Annotations[notRecovered]; why != "" {
		t.Errorf("the pool is frozen: %s", why)
	}
}
