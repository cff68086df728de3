package workload

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// ObstacleAtBest returns why a pod would not be handed over even as a healthy single replica that may be evicted, under a policy, a chart
// and rights that allow it. It needs no dry run. A Deployment or a Rollout that is nil counts as one with the defaults.
func ObstacleAtBest(pod *corev1.Pod, deployment *State, quotas pods.Quotas) Obstacle {
	if kind := pods.ParentOf(pod).Kind; kind != "Deployment" && kind != pods.KindRollout {
		return Obstacle{Cause: NoDeployment}
	}
	if cause := causeInSpec(pod, cmp.Or(deployment, &State{})); cause != NoCause {
		return Obstacle{Cause: cause}
	}
	isPinned := !pods.NeedsNewNode(pod) && pod.DeletionTimestamp == nil
	if isPinned || pods.HasOnePlace(pod) {
		return Obstacle{Cause: NoPlaceBeside}
	}
	if len(quotas) > 0 && quotas.FullFor(pod) != "" {
		return Obstacle{QuotaFull, quotas.FullFor(pod)}
	}
	return Obstacle{}
}

// causeInSpec returns what the owner has declared against a second pod.
func causeInSpec(pod *corev1.Pod, deployment *State) Cause {
	if deployment.NoSecondPod == NoCause && len(pods.ClaimsOf(pod)) > 0 {
		return HasVolume
	}
	return deployment.NoSecondPod
}

// IsOfCluster reports whether the obstacle lies in admission or in other pods, so that ObstacleAtBest cannot find it.
func (o Obstacle) IsOfCluster() bool {
	return o.PreventsReturn() || slices.Contains([]Cause{NoPlaceBeside, NeighbourGoesFirst, QuotaFull, HandOverRefused}, o.Cause)
}
