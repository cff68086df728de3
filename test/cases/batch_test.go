package cases

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

// Karpenter has one batch for the whole cluster. A batch that another case has begun can end in the instant in which the first placeholders of this
// one arrive, and no setting prevents that. Karpenter then chooses a node for a part of them, and the expected nodes do not apply.

const batchIdleTime = 3 * time.Second

// splitBatch ends a play whose nodes Karpenter has chosen in several batches.
type splitBatch struct{}

// playInWholeBatches plays a case, and once more from the beginning if a batch was split. The second play has no excuse, so a controller that
// creates its placeholders too slowly still fails.
func (c *cluster) playInWholeBatches(t *testing.T, file string, play func(*pool)) {
	first := c.load(t, file)
	first.mayRepeat = true
	defer func() {
		switch cause := recover(); cause {
		case nil:
		case splitBatch{}:
			t.Log("Karpenter's batch ended among the placeholders of one node, so the case begins again")
			first.remove()
			play(c.load(t, file))
		default:
			panic(cause)
		}
	}()
	play(first)
}

// batchWasSplit reports whether a placeholder came too late for one launch, and got a node from a later batch.
func (p *pool) batchWasSplit() bool {
	claims := p.claims()
	for _, pod := range lab.VersionsOf(p.history, p.isPlaceholder) {
		own := slices.IndexFunc(claims, func(c karpv1.NodeClaim) bool {
			return pod.Spec.NodeName != "" && c.Status.NodeName == pod.Spec.NodeName
		})
		if own >= 0 && slices.ContainsFunc(claims, func(missed karpv1.NodeClaim) bool {
			at := missed.CreationTimestamp.Time
			return pod.CreationTimestamp.Sub(at).Abs() < batchIdleTime && claims[own].CreationTimestamp.Sub(at) >= batchIdleTime
		}) {
			return true
		}
	}
	return false
}

func (p *pool) isPlaceholder(pod *corev1.Pod) bool {
	return pod.Namespace == lab.ControllerNamespace && pod.Spec.NodeSelector[karpv1.NodePoolLabelKey] == p.name
}

// remove deletes the objects of the file except its namespaces, and waits until their pods and nodes are gone.
func (p *pool) remove() {
	for _, o := range slices.Backward(p.objects) {
		if o.GetKind() != "Namespace" && o.GetKind() != "NodePool" {
			must(p.t, client.IgnoreNotFound(p.client.Delete(p.t.Context(), o.DeepCopy())))
		}
	}
	p.awaitPods(0)
	must(p.t, p.client.DeleteAllOf(p.t.Context(), &karpv1.NodeClaim{}, client.MatchingLabels{karpv1.NodePoolLabelKey: p.name}))
	p.await("an empty pool", func() bool { return len(p.claims()) == 0 })
	must(p.t, p.client.Delete(p.t.Context(), p.nodePool()))
}
