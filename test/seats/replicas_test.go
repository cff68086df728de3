package seats

import (
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// A pod of a StatefulSet gets a seat although it is not held (N-420).

// cache returns a workload that is not held. Its pod takes this long to stop.
func (p *pool) cache(milli int, stop time.Duration) kit.Workload {
	w := p.workload("cache", milli)
	w.Change = func(t *corev1.PodTemplateSpec) {
		t.Labels[pods.LabelMoveInWindow] = "false"
		t.Annotations[lab.StopAnnotation] = strconv.Itoa(int(stop.Seconds()))
	}
	return w
}

// restartCache returns the node of the next pod.
func (p *pool) restartCache(owner client.Object) string {
	old := p.podOf("cache")
	p.patch(owner, `{"spec": {"template": {"metadata": {"annotations": {"version": "2"}}}}}`)
	p.whenGone(old)
	return p.awaitNodeOf("cache")
}

// The held pod has gone first, and the scheduler prefers its larger room. A gate holds its successor back, so that this moment is long.
func replicaLeavesTheRoom(p *pool) {
	orders := p.statefulSet(p.orders(1200, stopTime))
	p.begin(orders, p.workload("accounts", 600).Deployment())
	cache := p.statefulSet(p.cache(500, stopTime))
	own := p.fillNode(cache, p.workload("full", 1300).Deployment())
	p.whenGone(p.release(orders, neverReturns))
	if got := p.restartCache(cache); got != own {
		p.t.Errorf("the replica has moved from node %s to %s", own, got)
	}
	p.patch(p.podOf("orders"), `{"spec": {"schedulingGates": null}}`)
	p.expectAtHome("orders", true)
	p.expectNodes(2)
}

// A pod that waits would take the only room in which the replica can run.
func replicaWithLocalVolumeReturns(p *pool) {
	p.beginFull(stopTime)
	p.full = p.fillNode(p.workload("full", 900).Deployment())
	w := p.cache(900, stopTime)
	volume := w.Volume(0, kit.ZoneA)
	// A driver such as TopoLVM has its own label. KWOK's hostnames differ from the names of its nodes, which Kubernetes 1.30 cannot handle for a volume.
	const label = "topology.example.com/node"
	p.patch(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: p.full}}, `{"metadata": {"labels": {%q: "own"}}}`, label)
	onHost := corev1.NodeSelectorRequirement{Key: label, Operator: corev1.NodeSelectorOpIn, Values: []string{"own"}}
	volume[0].(*corev1.PersistentVolume).Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0] = onHost
	p.Apply(p.t, volume...)
	cache := w.StatefulSet()
	p.fillNode(cache)
	p.addWaitingPod(bootTime)
	p.restartCache(cache)
	p.expectOneLaunch()
}
