package seats

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// These cases have a default PriorityClass (N-422, N-423).

// setDefaultPriority returns when new pods get this priority. With 0, the cluster has no default class.
func (p *pool) setDefaultPriority(priority int32) {
	p.t.Helper()
	class := &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "default"}, Value: priority, GlobalDefault: true}
	kit.Must(p.t, client.IgnoreNotFound(p.Client.Delete(p.t.Context(), class.DeepCopy()))) // its value cannot change
	p.await("the default", func() bool {
		if priority != 0 {
			_ = p.Client.Create(p.t.Context(), class.DeepCopy()) // admission can still know the former default
		}
		probe := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "probe"}, Spec: p.workload("probe", 100).Template().Spec}
		kit.Must(p.t, p.Client.Create(p.t.Context(), probe, client.DryRunAll))
		return *probe.Spec.Priority == priority
	})
}

// resetPriorities leaves the next case no default class, and a controller that has seen no refusal.
func (p *pool) resetPriorities() {
	p.setDefaultPriority(0)
	p.controller.Kill()
	p.startController(p.t)
}

func barWorksWithDefaultClass(p *pool) {
	defer p.resetPriorities()
	p.setDefaultPriority(1000)
	waitingPodGetsItsOwnNode(p)
}

// defaultChangesBesideBar returns a case in which the bar names "small", and the next pod of "small" has another priority than the first.
// Only the barred node has room for that pod. Like each case, it fails if a pod is preempted.
func defaultChangesBesideBar(from, to int32) func(*pool) {
	return func(p *pool) {
		defer p.resetPriorities()
		p.setDefaultPriority(from)
		orders := p.beginBesideFullNode(stopTime + promptly)
		small := p.workload("small", 150).Deployment()
		p.fillNode(small)
		first := p.podOf("small")
		p.setBootTime(bootTime)
		p.release(orders, unchanged)
		p.awaitFirst(bar)
		p.setDefaultPriority(to)
		p.patch(small, `{"spec": {"replicas": 2}}`)
		p.expectSecondPodAtHome(first)
		p.expectAtHome("orders", true)
	}
}

// Pods that began before a default PriorityClass have the priority 0. The next ones have more, so a barred one would preempt.
func olderPodsGetNoBar(p *pool) {
	defer p.resetPriorities()
	orders := p.beginBesideFullNode(stopTime + promptly)
	small := p.workload("small", 150).Deployment()
	p.fillNode(small)
	first := p.podOf("small")
	p.setDefaultPriority(1000)
	p.release(orders, unchanged)
	p.awaitFirst(seat)
	p.patch(small, `{"spec": {"replicas": 2}}`)
	p.expectSecondPodAtHome(first)
	p.expectAtHome("orders", true)
	p.expectNever(bar)
	if status := p.User(p.t).Run("bin/tasuki status " + p.name); !strings.Contains(status, "has refused a bar") {
		p.t.Errorf("the status does not show the refusal:\n%s", status)
	}
}
