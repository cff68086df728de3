package platform

import (
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// quietTime is how long no pod and no NodeClaim changes if Karpenter is at rest. It looks every 10 seconds, and waits 15 before it acts.
const quietTime = 30 * time.Second

// Karpenter can go round in circles: it removes a node, the scheduler finds no room for one of its pods, and Karpenter launches another node.
// That counts as rest when the nodes have not become cheaper for this long, for each set-up. Karpenter serves them in turn.
const longestCircle = time.Minute

// awaitRest waits until consolidation has ended. A pause of Karpenter looks like rest, so it keeps Karpenter awake.
// On a busy machine, time alone shows nothing, so Karpenter must also have finished two passes over all nodes.
func (w *week) awaitRest() {
	began := time.Now()
	lowest, lowestSince := math.Inf(1), began
	changed, passesAtChange := began, w.KarpenterPasses(w)
	var woken time.Time
	w.await(func() bool {
		if time.Since(woken) > 5*time.Second {
			woken = time.Now()
			w.wakeKarpenter()
		}
		if last := w.lastChange(); last.After(changed) {
			changed, passesAtChange = last, w.KarpenterPasses(w)
		}
		if w.awaitsDrift() {
			lowest = math.Inf(1) // consolidation comes after it
			return false
		}
		if !w.isSettled() {
			return false
		}
		price := w.price()
		if price < lowest-1e-6 { // the order of a sum changes its last digits
			lowest, lowestSince = price, time.Now()
		}
		isQuiet := time.Since(changed) > quietTime && w.KarpenterPasses(w) >= passesAtChange+2
		return isQuiet || time.Since(lowestSince) > time.Duration(len(w.clusters))*longestCircle
	})
}

// awaitsDrift reports whether a node has an old template, and may be replaced now.
func (w *week) awaitsDrift() bool {
	for _, claim := range w.record.Claims {
		pool := claim.Labels[karpv1.NodePoolLabelKey]
		if claim.Labels[kit.ImageLabel] == w.images[pool] {
			continue
		}
		if w.isOpen || !slices.Contains(w.scheduledPools(), pool) && !slices.Contains(w.protectedNodes(), claim.Status.NodeName) {
			return true
		}
	}
	return false
}

// await ends a week that does not come to rest, so that it leaves no result.
func (w *week) await(holds func() bool) {
	if !w.Await(&w.record, patience, holds) {
		w.Fatalf("seed %d: the lab is not at rest after %s", w.seed, patience)
	}
}

const wakingPod = "wake-karpenter"

// wakeKarpenter deletes a pod, after which Karpenter looks at all nodes again. A change of a NodePool would make that not Ready for a moment.
func (w *week) wakeKarpenter() {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: wakingPod},
		Spec:       corev1.PodSpec{SchedulerName: "none", Containers: []corev1.Container{{Name: "c", Image: "pause"}}},
	}
	w.Apply(w, pod)
	kit.Must(w, w.Client.Delete(w.Context(), pod))
}

// isSettled reports whether no node comes or goes, and all workloads have their pods. A drain may still wait for a long Job.
func (w *week) isSettled() bool {
	for _, claim := range w.record.Claims {
		if claim.DeletionTimestamp != nil && w.hasLongJob(claim.Status.NodeName) {
			continue
		}
		isBooting := !claim.DeepCopy().StatusConditions().IsTrue(karpv1.ConditionTypeInitialized)
		if isBooting || isDisrupted(claim) || claim.DeletionTimestamp != nil {
			return false
		}
	}
	return !slices.ContainsFunc(w.clusters, w.lacksPods)
}

func (w *week) lastChange() time.Time {
	for _, v := range slices.Backward(w.History.Versions()) {
		switch v.Object.(type) {
		case *corev1.Pod, *karpv1.NodeClaim:
			if v.Object.GetName() != wakingPod {
				return v.Seen
			}
		}
	}
	return time.Time{}
}

// price returns what the nodes cost in an hour.
func (w *week) price() (sum float64) {
	for _, claim := range w.record.Claims {
		sum += priceOf(claim)
	}
	return sum
}

func (w *week) patch(o client.Object, format string, args ...any) {
	kit.Must(w, w.Client.Patch(w.Context(), o, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))
}
