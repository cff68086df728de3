package seats

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// Each case here has a harm that a bar against all pods does (N-422).

// addPriorityClass creates one with the name of the pool.
func (p *pool) addPriorityClass(priority int32) {
	p.Apply(p.t, &schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: p.name}, Value: priority})
}

func (p *pool) withPriority(w kit.Workload, priority int32) kit.Workload {
	p.addPriorityClass(priority)
	w.Change = func(t *corev1.PodTemplateSpec) { t.Spec.PriorityClassName = p.name }
	return w
}

// Karpenter would launch a node for a later pod that fits beside the bar, and one of a higher priority would preempt.
func laterPodsPassTheBar(p *pool) {
	orders := p.beginBesideFullNode(stopTime + promptly)
	p.addWaitingPod(time.Hour)
	p.release(orders, unchanged)
	p.awaitFirst(bar)
	p.Apply(p.t, p.workload("later", 150).Deployment(), p.withPriority(p.workload("urgent", 150), 1000).Deployment())
	p.expectAtHome("later", true)
	p.expectAtHome("urgent", true)
	if len(p.seats()) < 2 { // a new bar comes before the old one goes
		p.t.Error("the pods have not started while the seat and the bar were there")
	}
	p.expectAtHome("orders", true)
	p.expectNodes(3)
}

// N-425: the bar names "small", and only the barred node has room for its second pod. No launch helps it, so the bar must let it pass.
func barredPodThatFitsPasses(p *pool) {
	orders := p.beginFull(stopTime + promptly)
	p.fillNode(p.workload("full", 1900).Deployment())
	small := p.workload("small", 100).Deployment()
	p.fillNode(small)
	p.setBootTime(time.Hour)
	p.release(orders, unchanged)
	p.awaitFirst(bar)
	first := p.podOf("small")
	p.patch(small, `{"spec": {"replicas": 2}}`)
	p.expectSecondPodAtHome(first)
	p.expectAtHome("orders", true)
}

// releaseBesideBar changes the pod spec of a Deployment that the bar has found harmless. Only the barred node has room for the new pod,
// and no launch helps it.
func releaseBesideBar(p *pool, spec string) {
	orders := p.beginBesideFullNode(stopTime + promptly)
	api := p.workload("api", 100).Deployment()
	p.patch(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: p.home}},
		`{"metadata": {"labels": {"disk": "fast"}}, "spec": {"taints": [{"key": "disk", "effect": "PreferNoSchedule"}]}}`)
	if p.fillNode(api) == p.home {
		p.t.Fatal("api has begun on the node of the held pod")
	}
	p.setBootTime(time.Hour)
	p.release(orders, unchanged)
	p.awaitFirst(bar)
	p.letBarLookOld()
	first := p.podOf("api")
	p.patch(api, `{"spec": {"template": {"spec": %s}}}`, spec)
	p.expectSecondPodAtHome(first)
	p.expectAtHome("orders", true)
}

// letBarLookOld gives it the start time that KWOK leaves out. The scheduler preempts the pod that has started last.
func (p *pool) letBarLookOld() {
	started := fmt.Appendf(nil, `{"status": {"startTime": %q}}`, time.Now().Add(-time.Hour).UTC().Format(time.RFC3339))
	for _, pod := range p.seats() {
		kit.Must(p.t, client.IgnoreNotFound(p.Client.Status().Patch(p.t.Context(), &pod, client.RawPatch(types.MergePatchType, started))))
	}
}

// expectSecondPodAtHome fails unless another pod of that workload promptly gets the node of the held pod.
func (p *pool) expectSecondPodAtHome(first *corev1.Pod) {
	latest := time.Now().Add(promptly)
	bound := whenSeen(p, "a node for the second pod", func(_ lab.Version, pod *corev1.Pod) bool {
		return pod.Namespace == p.name && pod.Labels["app"] == first.Labels["app"] && pod.UID != first.UID && pod.Spec.NodeName == p.home
	})
	if bound.After(latest) {
		p.t.Errorf("the second pod got its node %s too late", bound.Sub(latest))
	}
}

// N-425: no node would refuse the new pod for its room, so the end of a bar would not wake it on Kubernetes 1.32 to 1.35.
func pinnedPodOfReleasePasses(p *pool) {
	releaseBesideBar(p, `{"nodeSelector": {"disk": "fast"}}`)
}

// N-425: if the new pod were barred, it could preempt "full".
func urgentPodOfReleasePasses(p *pool) {
	p.addPriorityClass(1000)
	releaseBesideBar(p, fmt.Sprintf(`{"priorityClassName": %q}`, p.name))
}

func endlessRestartsKeepNobodyWaiting(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	p.addWaitingPod(bootTime)
	for end := time.Now().Add(bootTime + 2*promptly); time.Now().Before(end) && p.podOf("web").Spec.NodeName == ""; {
		p.release(orders, unchanged)
		p.expectAtHome("orders", true)
	}
	p.expectOneLaunch()
}

// Karpenter can launch nothing, so a barred pod would wait for good.
func poolAtItsLimitGetsNoBar(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	// KWOK reports the requests of its first pods as the capacity of a node, so no fixed number is the limit.
	var used resource.Quantity
	for _, claim := range p.claims() {
		used.Add(*claim.Status.Capacity.Cpu())
	}
	p.patch(kit.Pool(p.name), `{"spec": {"limits": {"cpu": %q}}}`, used.String())
	p.Apply(p.t, p.workload("web", 900).Deployment())
	expectRoomForWeb(p, p.release(orders, neverReturns))
	p.expectNever(bar)
	p.awaitFirst(seat)
}

// Before Kubernetes 1.36, the end of a bar does not wake a pod that only the bar has refused. Its launch would, but this one hangs.
func onlyNodeGetsNoBar(p *pool) {
	orders := p.beginFull(stopTime)
	p.addWaitingPod(time.Hour)
	expectRoomForWeb(p, p.release(orders, neverReturns))
	p.expectNever(bar)
}

// N-423: a seat and a bar would take the slots of the next pods.
func lastSlotsStayFree(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: p.home}}
	kit.Must(p.t, p.Client.Status().Patch(p.t.Context(), node, client.RawPatch(types.MergePatchType, []byte(`{"status": {"allocatable": {"pods": "5"}}}`))))
	p.release(orders, unchanged)
	p.expectAtHome("orders", true)
	p.expectNever(seat)
	p.expectNever(bar)
}

// The launch wakes the pod while the bar is still there.
func launchWakesBarredPod(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	p.addWaitingPod(stopTime + longestAbsence + 10*time.Second)
	p.release(orders, neverReturns)
	p.awaitFirst(bar)
	p.expectOneLaunch()
}

// longestAbsence is how long a node waits for a successor.
const longestAbsence = 30 * time.Second

// N-421: the launch hangs, and the successor never comes. A full node has refused the pod, too, so the end of the bar wakes it.
func endOfBarWakesPod(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	p.addWaitingPod(time.Hour)
	old := p.release(orders, neverReturns)
	p.awaitFirst(bar)
	p.expectNodeBy("web", p.whenGone(old).Add(longestAbsence+promptly))
	p.expectAtHome("web", true)
}

// N-424: the bar stays while no controller runs, and still keeps no pod from its launch.
func nextControllerSweeps(p *pool) {
	orders := p.beginBesideFullNode(stopTime)
	p.addWaitingPod(bootTime)
	p.release(orders, unchanged)
	p.awaitFirst(bar)
	p.controller.Kill()
	defer p.startController(p.t)
	p.expectAtHome("orders", true)
	p.expectOneLaunch()
	if len(p.seats()) == 0 {
		p.t.Error("the controller was killed too late, so the next one has nothing to sweep")
	}
}

// When "leaves" has gone, "web" can get room by preempting "batch". It has to get the room of the held pod instead.
// The bar may name only "batch".
func nobodyIsPreempted(p *pool) {
	orders := p.beginFull(stopTime)
	leaves := p.workload("leaves", 350).Deployment()
	p.fillNode(p.workload("stays", 800).Deployment(), leaves, p.withPriority(p.workload("batch", 700), -5).Deployment())
	p.addWaitingPod(time.Hour)
	old, leaving := p.release(orders, neverReturns), p.podOf("leaves")
	gone := p.whenGone(old)
	// A pod in its back-off would not have had its turn yet.
	kit.Wait(promptly, func() bool { return p.podOf("web").Spec.NodeName != "" })
	kit.Must(p.t, p.Client.Delete(p.t.Context(), leaves))
	p.whenGone(leaving)
	p.expectNodeBy("web", gone.Add(promptly))
	p.expectAtHome("web", true)
}
