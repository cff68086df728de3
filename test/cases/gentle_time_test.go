package cases

import (
	"flag"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var karpenterVersion = flag.String("cases.karpenter", "", "the `tag` of Karpenter for TestGentleDrainInTime and TestJobsFinish, such as v1.0.8")

// A delay spends all the time that no other pod needs, and no more (N-331).
func TestGentleDrainInTime(t *testing.T) {
	tier.Declare(t, tier.Long)
	t.Parallel()
	c := startCluster(t, false, withGentleDrains, withTimedStops, func(o *kit.Options) { o.Lab.KarpenterVersion = *karpenterVersion })
	for name, play := range map[string]func(*pool){
		"bounded-node":    func(p *pool) { p.deployDrainCase(3); p.expectTimeToStop("dns-a") },
		"spot-budget":     func(p *pool) { p.deployDrainCase(3); p.expectTimeToStop("dns-b") },
		"spot-rounds":     func(p *pool) { p.deployDrainCase(5); p.expectTimeToStop() },
		"reservation":     reservationIsInterrupted,
		"slow-successor":  successorNeedsMostOfItsTime,
		"quick-successor": successorIsQuick,
		"spot-drift":      spotNodeDrifts,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(c.newPool(t, name))
		})
	}
}

// deployDrainCase applies the file of the case, with its name for the NodePool and the namespace.
func (p *pool) deployDrainCase(pods int) {
	p.objects = p.load(p.t, "drains/"+p.name).objects
	for _, o := range p.objects {
		if o.GetKind() == "NodePool" {
			o.SetName(p.name)
			continue
		}
		o.SetNamespace(p.name)
		if o.GetKind() != "PodDisruptionBudget" {
			kit.Must(p.t, unstructured.SetNestedField(o.Object, "true", "spec", "template", "metadata", "labels", lab.SlowLabel))
			kit.Must(p.t, unstructured.SetNestedField(o.Object, p.name, "spec", "template", "spec", "nodeSelector", karpv1.NodePoolLabelKey))
		}
	}
	p.Apply(p.t, kit.Namespace(p.name))
	p.apply()
	p.hurryPods(pods)
	p.awaitPods(pods)
	p.govern()
}

// expectTimeToStop deletes the NodeClaim. Each pod has to get its 30 seconds within two minutes, and these apps have to keep a ready pod.
func (p *pool) expectTimeToStop(withoutGap ...string) {
	old, end := p.pods(), time.Now().Add(spotNotice)
	kit.Must(p.t, p.Client.Delete(p.t.Context(), &p.claims()[0]))
	p.await("the end of the node", func() bool { return len(p.oldClaims()) == 0 })
	for _, pod := range old {
		stop := p.stopOf(pod, end)
		p.t.Logf("%s gets SIGTERM after %.0f s", pod.Name, (spotNotice - stop.nodeLeft).Seconds())
		if min(stop.grace, stop.nodeLeft) < 30*time.Second-graceRounding {
			p.t.Errorf("%s has only %s to stop", pod.Name, min(stop.grace, stop.nodeLeft))
		}
	}
	var past kit.Record
	past.Update(p.History.Versions())
	for _, app := range withoutGap {
		if gaps := past.App(p.namespace, app).Gaps(p.changed); len(gaps) > 0 {
			p.t.Errorf("%s had the gaps %+v", app, gaps)
		}
	}
}

// The successor is ready soon, but not available within the notice.
func reservationIsInterrupted(p *pool) {
	p.deployDrainCase(1)
	p.patch(&p.claims()[0], `{"metadata": {"labels": {"karpenter.k8s.aws/capacity-reservation-interruptible": "true"}}}`)
	p.expectTimeToStop("shop")
}

// KWOK has no pod that runs and is not Ready, so the test writes its status.
func successorNeedsMostOfItsTime(p *pool) {
	p.deployDrainCase(1)
	old := p.podOf("jvm")
	p.keepNewPodsPending()
	p.drift("")
	var next []corev1.Pod
	p.await("a successor with a node", func() bool {
		next = slices.DeleteFunc(p.pods(), func(pod corev1.Pod) bool { return pod.UID == old.UID || pod.Spec.NodeName == "" })
		return len(next) > 0
	})
	setStatus := func(status string) {
		kit.Must(p.t, p.Client.Status().Patch(p.t.Context(), &next[0], client.RawPatch(types.StrategicMergePatchType, []byte(`{"status": `+status+`}`))))
	}
	setStatus(`{"phase": "Running"}`)
	time.Sleep(time.Until(next[0].CreationTimestamp.Add(270 * time.Second)))
	setStatus(`{"conditions": [{"type": "Ready", "status": "True"}]}`)
	p.expectGentleDrain(1)
}

// From 1.15 on, Karpenter does not ask again for a pod with the timed mark. Its move has to end long before the mark does.
func successorIsQuick(p *pool) {
	p.Apply(p.t, kit.Namespace(p.name))
	p.Apply(p.t, append(p.singles(), drawnNode{name: p.name}.nodePool())...)
	p.awaitPods(2)
	p.govern()
	p.expectTimeToStop("plain", "guarded")
	p.expectNoTrace()
}

// Karpenter says why it removes the node, so there is no notice.
func spotNodeDrifts(p *pool) {
	slow := p.workload("slow", 1)
	slow.Start = spotNotice
	p.Apply(p.t, kit.Namespace(p.name), slow.Deployment(), drawnNode{name: p.name, hasNotice: true}.nodePool())
	p.hurryPods(1)
	p.awaitPods(1)
	p.govern()
	p.drift("")
	p.expectGentleDrain(1)
}
