package waiters

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// A volume for one node stays attached until the last pod that mounts it has left. So a Job keeps it from each pod that starts elsewhere.

// forVolumes returns the pods that need a volume of this node. If it is known that the pod of a workload cannot start without that volume, the
// workload loses no two minutes (N-507).
func (d Drain) forVolumes(now time.Time) List {
	all := d.SharingVolumes()
	for _, holder := range d.pods() {
		for _, claim := range heldClaimsOf(holder) {
			for _, pod := range d.Cluster.UnstartedIn(claim.Namespace) {
				if pod.Spec.NodeName == d.Node.Name || !pods.OccupiesNode(pod) || !slices.Contains(pods.ClaimsOf(pod), claim) {
					continue
				}
				volume, isKnown := d.places().VolumesFor([]*corev1.Pod{pod})[claim]
				if isKnown && !volume.OneNode {
					continue
				}
				if (isKnown && !pods.CanEnd(pod)) || now.Sub(pod.CreationTimestamp.Time) >= Patience {
					all = append(all, Waiter{Why: fmt.Sprintf("pod %s waits for the volume %s", pods.KeyOf(pod), claim.Name), Needs: []*corev1.Pod{holder}})
				}
			}
		}
	}
	return all
}

// SharingVolumes returns the pods of workloads that are still on the node, and whose successors would wait for a volume that a Job mounts.
func (d Drain) SharingVolumes() (all List) {
	for _, job := range d.pods() {
		if !pods.CanEnd(job) {
			continue
		}
		for _, claim := range heldClaimsOf(job) {
			for _, pod := range d.pods() {
				shares := pods.IsEvicted(pod) && !pods.CanEnd(pod) && slices.Contains(pods.ClaimsOf(pod), claim)
				if shares && d.places().VolumesFor([]*corev1.Pod{pod})[claim].OneNode {
					why := fmt.Sprintf("%s shares the volume %s with it, and only one node can attach that", pods.WorkloadOrPod(pod), claim.Name)
					all = append(all, Waiter{Why: why, Needs: []*corev1.Pod{job}, IsStillOnNode: true})
				}
			}
		}
	}
	return all
}

// heldClaimsOf returns the claims that a pod keeps on its node during a wait for Jobs. An ephemeral volume serves no other pod.
func heldClaimsOf(pod *corev1.Pod) (claims []types.NamespacedName) {
	leavesAtOnce := !pods.CanEnd(pod) && pods.RoundOf(pod) == pods.OrdinaryPods
	if leavesAtOnce || pods.HasFinished(pod) {
		return nil
	}
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, types.NamespacedName{Namespace: pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName})
		}
	}
	return claims
}
