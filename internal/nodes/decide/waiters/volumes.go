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

// forVolumes returns the pods that need a volume of this node.
func (d Drain) forVolumes(now time.Time) List {
	all := d.SharingVolumes()
	for _, holder := range d.pods() {
		for _, claim := range heldClaimsOf(holder) {
			for _, pod := range d.Cluster.UnstartedIn(claim.Namespace) {
				if pod.Spec.NodeName == d.Node.Name || !pods.OccupiesNode(pod) || !slices.Contains(pods.ClaimsOf(pod), claim) {
					continue
				}
				if d.hasWaitedFor(claim, pod, now) {
					all = append(all, Waiter{Why: fmt.Sprintf("pod %s waits for the volume %s", pods.KeyOf(pod), claim.Name), Needs: []*corev1.Pod{holder}})
				}
			}
		}
	}
	return all
}

// hasWaitedFor reports whether the patience of a pod that has not started is over. If it is known that the pod of a workload cannot start without
// the volume, the workload loses no two minutes (N-507).
func (d Drain) hasWaitedFor(claim types.NamespacedName, pod *corev1.Pod, now time.Time) bool {
	volume, isKnown := d.places().VolumesFor([]*corev1.Pod{pod})[claim]
	if isKnown && !volume.OneNode {
		// The modes are only a promise, which a disk may not keep. A share needs no attachment, so its pod only pulls slowly.
		return volume.IsAttached && pod.Status.StartTime != nil && now.Sub(pod.Status.StartTime.Time) >= Patience
	}
	return (isKnown && !pods.CanEnd(pod)) || now.Sub(pod.CreationTimestamp.Time) >= Patience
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

// heldClaimsOf returns the claims that a pod keeps on its node during a wait for Jobs. Other pods can also mount that of an ephemeral volume.
func heldClaimsOf(pod *corev1.Pod) []types.NamespacedName {
	leavesAtOnce := !pods.CanEnd(pod) && pods.RoundOf(pod) == pods.OrdinaryPods
	if leavesAtOnce || pods.HasFinished(pod) {
		return nil
	}
	return pods.ClaimsOf(pod)
}
