package workload

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// AsksForSuccessor reports whether the owner of the pod creates another one when it has left. A pod that is handed over has its successor already.
func AsksForSuccessor(pod *corev1.Pod) bool { return NeedsSuccessor(pod) && !pods.IsHandedOver(pod) }

// mustReturn reports whether a drain may end the pod only if a successor can come (N-320). A pod that has long been down is no loss.
func mustReturn(pod *corev1.Pod, now time.Time) bool {
	return AsksForSuccessor(pod) && (pods.IsReady(pod) || PodFrom(pod).IsOnItsWay(now))
}

// obstacleToReturn returns why the pod would get no successor even after its eviction.
func (j judge) obstacleToReturn(pod *corev1.Pod) Obstacle {
	deleted := ObstacleInClaims(pod, j.cluster.ClaimsFor(pod))
	if deleted.Code != NoObstacle || !mustReturn(pod, j.now) {
		return deleted
	}
	inOrder := j.obstacleInOrder(pod)
	if inOrder.Code != NoObstacle || !j.MayHandOver {
		return inOrder
	}
	next := j.cluster.SuccessorOf(pod)
	if j.doubtsDryRun {
		next = next.WithoutGuess()
	}
	short := j.quotasAfterOthers(pod, next).ShortageAfter(pod, next)
	switch {
	case next.Refusal != "":
		return Obstacle{PodRefused, next.Refusal}
	case short.Quota != "":
		return Obstacle{QuotaOverdrawn, short.Numbers}
	case next.NoNode != "":
		return Obstacle{NoNodeForIt, next.NoNode}
	}
	return j.obstacleInUpdate(pod, next.NewRevision)
}

// ObstacleInClaims returns an obstacle if only the pod keeps its data within reach (N-517). That is also true of a pod that is down, or has no owner.
// A Job gives up its claim when it ends, whatever a drain does.
func ObstacleInClaims(pod *corev1.Pod, claims pods.Claims) Obstacle {
	name, state := claims.WorstOf(pod)
	switch {
	case pod.DeletionTimestamp != nil, pods.CanEnd(pod), !pods.OccupiesNode(pod):
	case state == pods.ClaimIsDeleted:
		return Obstacle{ClaimIsDeleted, name}
	case state == pods.VolumeIsStuck:
		return Obstacle{VolumeIsDeleted, name}
	}
	return Obstacle{}
}

// obstacleInOrder returns an obstacle if the StatefulSet of the pod would wait for an earlier member that fails (N-156).
func (j judge) obstacleInOrder(pod *corev1.Pod) Obstacle {
	if !pods.IsLaterMember(pod) {
		return Obstacle{}
	}
	set := j.cluster.Workload(workloadOf(pod), false)
	if set == nil || !set.Ordered || set.Ready >= set.Replicas {
		return Obstacle{}
	}
	set = cmp.Or(j.cluster.Workload(workloadOf(pod), true), set)
	for _, member := range set.Pods {
		isStuck := member.Terminating && !member.Since.IsZero() && j.now.Sub(member.Since) >= pods.ShortWait
		if (isStuck || member.Fails(j.now)) && pods.Ordinal(member.Name) < pods.Ordinal(pod.Name) {
			return Obstacle{EarlierMemberFails, "pod " + member.Name + ": " + cmp.Or(member.Why, "it does not end")}
		}
	}
	return Obstacle{}
}

// quotasAfterOthers adds the growth of the other successors of the node. If the sum is too much, each pod that grows shows that.
func (j judge) quotasAfterOthers(pod *corev1.Pod, next pods.Successor) pods.Quotas {
	quotas := j.cluster.QuotasIn(pod.Namespace)
	if len(quotas) == 0 || len(next.QuotaGrowth(pod)) == 0 {
		return quotas
	}
	for _, other := range j.On.Pods {
		if other.Name != pod.Name && other.Namespace == pod.Namespace && AsksForSuccessor(other) {
			quotas = quotas.AfterGrowth(other, j.cluster.SuccessorOf(other))
		}
	}
	return quotas
}

// obstacleInUpdate returns an obstacle if a revision of the pod's workload has pods, but no ready one. While they may still start, only the last
// ready pod of the workload waits for them.
func (j judge) obstacleInUpdate(pod *corev1.Pod, revision string) Obstacle {
	if revision == "" {
		return Obstacle{}
	}
	w := j.cluster.Workload(workloadOf(pod), true)
	if w == nil {
		return Obstacle{}
	}
	var failure, start Obstacle
	for _, p := range w.Pods {
		if p.Revision != revision || p.Terminating {
			continue
		}
		switch {
		case p.Ready:
			return Obstacle{}
		case !p.IsOnItsWay(j.now):
			failure = Obstacle{UpdateFails, "pod " + p.Name + ": " + p.Why}
		case w.Ready <= 1:
			start = Obstacle{AwaitsReplica, "pod " + p.Name + ": " + p.Why}
		}
	}
	return cmp.Or(failure, start)
}

// obstacleInAdmission returns what admission or a quota says against a second pod.
func (j judge) obstacleInAdmission(pod *corev1.Pod, deployment *State) Obstacle {
	next, refusal := j.cluster.SuccessorOf(pod), j.cluster.TryHandOver(pod, deployment)
	if refusal.Code == PodRefused && (next.IsAdmitted || next.Excess != nil) { // it objects only to changes of a running pod
		refusal.Code = HandOverRefused
	}
	if refusal.Code != NoObstacle {
		return refusal
	}
	short := j.cluster.QuotasIn(pod.Namespace).ShortageBeside(pod, next)
	if short.Quota != "" {
		return Obstacle{QuotaFull, short.Quota}
	}
	return Obstacle{}
}
