package rotation

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/reason"
)

// No placeholder can hold a device, and by default Karpenter launches no node for a pod with a ResourceClaim. Such pods fitted their old node,
// so they have a place on a node of the same type on which all devices are there and free (N-244).

// PodsWithDevices returns the pods of a node that have a ResourceClaim, and that their owners create again.
func (s *Snapshot) PodsWithDevices(node string) []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(s.PodsOn(node)), func(pod *corev1.Pod) bool {
		return !pods.UsesDevices(pod) || !pods.NeedsNewNode(pod) || metav1.GetControllerOf(pod) == nil
	})
}

func devicesAreMissing(r *Underway) answer {
	q, due := r.search()
	if !due {
		return answer{}
	}
	needy := slices.DeleteFunc(r.Pool.PodsWithDevices(r.node), r.Pool.StrandedOn(r.Old).Has)
	if len(needy) == 0 {
		return answer{}
	}
	why := ""
	for _, host := range slices.Backward(q.Surges) {
		if why = q.WhyNoDevices(r.Pool.Nodes[r.node].asHost(), r.Pool.Nodes[host].asHost()); why == "" {
			return answer{}
		}
	}
	return r.waitUntil(r.deadline(), fail, Reason{Code: reason.NoPlace, Message: fmt.Sprintf("pod %s would have no free device: %s", pods.KeyOf(needy[0]), why)})
}
