package seats

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// stopTime leaves the controller time for its writes, also on a busy machine.
const stopTime = 6 * time.Second

// beginAtPeak adds a second node that is nearly empty. The scheduler prefers that one.
func (p *pool) beginAtPeak(orders client.Object) {
	p.begin(orders, p.statefulSet(p.workload("accounts", 1100)))
	p.fillNode(p.workload("web", 400).Deployment())
	p.expectNodes(2)
}

func releaseAtPeak(p *pool, orders client.Object) {
	p.beginAtPeak(orders)
	p.release(orders, unchanged)
}

// N-420: the pod returns, so Karpenter can remove the node of the peak.
func statefulSetReturns(p *pool) {
	releaseAtPeak(p, p.statefulSet(p.orders(500, stopTime)))
	p.expectAtHome("orders", true)
	p.patch(p.workload("web", 0).Deployment(), `{"spec": {"replicas": 0}}`)
	p.patch(kit.Pool(p.name), `{"spec": {"disruption": {"consolidateAfter": "0s"}}}`)
	p.await("the end of the second node", func() bool { return len(p.claims()) == 1 })
}

func labelledDeploymentReturns(p *pool) {
	p.setHold(false)
	orders := p.orders(500, stopTime).Deployment()
	orders.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	orders.Spec.Template.Labels[pods.LabelMoveInWindow] = "true"
	releaseAtPeak(p, orders)
	p.expectAtHome("orders", true)
}

// N-425: the scheduler is busy, so tasuki sees the new revision first, and must not add it to the bar.
func lateSuccessorPassesTheBar(p *pool) {
	orders := p.orders(500, stopTime).Deployment()
	orders.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	p.beginAtPeak(orders)
	p.Lab.StopComponent(lab.Scheduler)
	p.release(orders, unchanged)
	p.await("the successor", func() bool { return p.podOf("orders") != nil })
	time.Sleep(3 * time.Second)
	kit.Must(p.t, p.Lab.StartComponent(p.whole.Context(), lab.Scheduler))
	p.expectAtHome("orders", true)
	p.awaitFirst(bar)
}

// otherPodStrays is the control: without a seat, the scheduler chooses the node of the peak.
func otherPodStrays(p *pool) {
	orders := p.orders(500, stopTime).Deployment()
	orders.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	orders.Spec.Template.Labels[pods.LabelMoveInWindow] = "false"
	releaseAtPeak(p, orders)
	p.expectAtHome("orders", false)
	p.expectNever(seat)
}

// N-422: the pod that waits would take the room first.
func waitingPodGetsItsOwnNode(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	p.addWaitingPod(bootTime)
	p.release(orders, unchanged)
	p.expectAtHome("orders", true)
	p.awaitFirst(bar)
	p.expectOneLaunch()
}

// N-425: the pods of a scale-up come in the moment in which the room is free. A gate holds the successor back, so that this moment is long.
func newPodsLeaveTheRoom(p *pool) {
	orders := p.beginFull(stopTime)
	api := p.workload("api", 900).Deployment()
	p.fillNode(api, p.workload("full", 900).Deployment())
	p.setBootTime(bootTime)
	p.whenGone(p.release(orders, neverReturns))
	p.patch(api, `{"spec": {"replicas": 2}}`)
	p.await("a launch for the new pod", func() bool { return len(p.claims()) == 3 })
	p.patch(p.podOf("orders"), `{"spec": {"schedulingGates": null}}`)
	p.expectAtHome("orders", true)
	p.expectAtHome("api", false)
}

// N-426: a quota keeps the first pod of a release back until the room is free, as a busy controller does.
func firstPodOfReleaseLeavesTheRoom(p *pool) {
	orders := p.beginFull(stopTime)
	api := p.workload("api", 900).Deployment()
	p.fillNode(api, p.workload("full", 900).Deployment())
	p.setBootTime(bootTime)
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: "no-pods"}}
	quota.Spec.Hard = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("0")}
	p.Apply(p.t, quota)
	p.await("the quota", func() bool {
		kit.Must(p.t, p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(quota), quota))
		return len(quota.Status.Hard) > 0
	})
	old := p.release(orders, neverReturns)
	p.patch(api, `{"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}}`)
	p.whenGone(old)
	kit.Must(p.t, p.Client.Delete(p.t.Context(), quota))
	p.await("a launch for the new pod, and the successor", func() bool { return len(p.claims()) == 3 && p.podOf("orders") != nil })
	p.patch(p.podOf("orders"), `{"spec": {"schedulingGates": null}}`)
	p.expectAtHome("orders", true)
	p.expectAtHome("api", false)
}

// The test is the operator. As CloudNativePG does, it gives the pod its role only after the start.
func podOfOperatorReturns(p *pool) {
	newPod := func() *corev1.Pod {
		template := p.orders(500, stopTime).Template()
		template.Namespace, template.Name = p.name, "orders"
		template.Labels[pods.LabelMoveInWindow] = "true"
		template.OwnerReferences = []metav1.OwnerReference{{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "orders", UID: "orders", Controller: new(true)}}
		return &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	}
	p.beginAtPeak(newPod())
	old := p.podOf("orders")
	p.patch(old, `{"metadata": {"labels": {"cnpg.io/instanceRole": "primary", "role": "primary"}}}`)
	kit.Must(p.t, p.Client.Delete(p.t.Context(), old))
	p.whenGone(old)
	p.Apply(p.t, newPod())
	p.expectAtHome("orders", true)
}

func podFollowsItsOwnPreference(p *pool) {
	orders := p.statefulSet(p.orders(500, stopTime))
	p.beginAtPeak(orders)
	p.patch(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: p.awaitNodeOf("web")}}, `{"metadata": {"labels": {"disk": "fast"}}}`)
	p.release(orders, `{"affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [
		{"weight": 100, "preference": {"matchExpressions": [{"key": "disk", "operator": "In", "values": ["fast"]}]}}]}}}`)
	p.expectAtHome("orders", false)
	p.expectNever(seat)
}

// expectRoomForWeb checks that "web" gets the room of the old pod as soon as that has gone.
func expectRoomForWeb(p *pool, old *corev1.Pod) {
	p.expectNodeBy("web", p.whenGone(old).Add(promptly))
	p.expectAtHome("web", true)
}

func scaleDownGetsNoSeat(p *pool) {
	orders := p.beginFull(stopTime)
	p.addWaitingPod(time.Hour)
	old := p.podOf("orders")
	p.patch(orders, `{"spec": {"replicas": 0}}`)
	expectRoomForWeb(p, old)
	p.expectNever(seat)
}

func deletionGetsNoSeat(p *pool) {
	orders := p.beginFull(stopTime)
	p.addWaitingPod(time.Hour)
	old := p.podOf("orders")
	kit.Must(p.t, p.Client.Delete(p.t.Context(), orders))
	expectRoomForWeb(p, old)
	p.expectNever(seat)
}

// N-421: the seat goes as soon as the scheduler has refused the successor.
func grownPodGetsAnotherNode(p *pool) {
	orders := p.beginFull(stopTime)
	p.setBootTime(bootTime)
	p.release(orders, `{"containers": [{"name": "c", "image": "pause", "resources": {"requests": {"cpu": "1500m"}}}]}`)
	p.awaitFirst(seat)
	p.await("the end of the seat", func() bool { return len(p.seats()) == 0 })
	if node := p.podOf("orders").Spec.NodeName; node != "" {
		p.t.Errorf("the seat has stayed until the successor had node %s", node)
	}
	p.expectAtHome("orders", false)
}

func cordonEndsTheSeat(p *pool) {
	orders := p.beginBesideFullNode(time.Hour)
	p.addWaitingPod(time.Hour)
	p.release(orders, unchanged)
	p.awaitFirst(bar)
	node := &corev1.Node{}
	node.Name = p.home
	p.patch(node, `{"spec": {"unschedulable": true}}`)
	if !kit.Wait(promptly, func() bool { return len(p.seats()) == 0 }) {
		p.t.Error("a seat or a bar stays on the cordoned node")
	}
}
