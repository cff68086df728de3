package workload

import (
	"slices"
	"strings"
)

// ObstacleCode says why a pod gets no successor before it leaves.
type ObstacleCode int

// The codes. Decisions go by them, and never by the words of a message.
const (
	NoObstacle   ObstacleCode = iota
	NotSingle                 // it is not the only ready pod of a workload
	AllOnOneNode              // its replicas leave together
	EndsWithNode              // Karpenter does not evict it
	NoDeployment
	NoSpareNode
	NoRight
	NotAsked
	OptedOut
	Recreates
	NoSurge
	Knative
	HasVolume
	Protected
	BudgetStaysClosed
	NoPlaceBeside
	NeighbourGoesFirst // it is handed over when the pace has moved a pod that its host affinity needs
	QuotaFull
	HandOverRefused // admission objects to the change of the pod
	PodRefused      // admission objects to the pod itself, so an evicted one would not come back
	QuotaOverdrawn  // the same with a quota
	ClaimIsDeleted  // the same with a PersistentVolumeClaim
	UpdateFails     // it would come back in a revision of its StatefulSet that does not start
	NoNodeForIt     // admission gives its successor demands that no node meets
	AwaitsReplica   // its successor is in doubt, so it stays until another replica has started
	GivenUp         // its successor did not come in this attempt
	ToleratesCordon // it is handed over, but that can be in vain

	EarlierMemberFails // its StatefulSet creates pods in order
	RoutesTraffic      // its Rollout has trafficRouting
	VolumeIsDeleted    // no other node could attach its PersistentVolume
)

var obstacleWords = map[ObstacleCode]struct{ why, remedy string }{
	AllOnOneNode:       {"all its pods are on one node, and neither a budget nor a paced drain keeps one of them", "spread its pods over nodes, or give it a budget that keeps one"},
	EndsWithNode:       {"all its pods are on one node, and end with it, because they tolerate the taint karpenter.sh/disrupted", "let it tolerate only the taints that it needs"},
	NoDeployment:       {"it has one replica, and only a Deployment can start a second pod first", "add a replica if the program allows that"},
	NoSpareNode:        {"it has one replica, and the old node goes first (surge.mode)", "add a replica"},
	NoRight:            {"it has one replica, and the controller may not hand over pods in its namespace", "set controller.gentleDrains or controller.movePods of the chart"},
	NotAsked:           {"it has one replica, and the policy starts no second pod", "set surge.restartSingleReplicas.enabled"},
	OptedOut:           {"its owner has opted out", ""},
	Recreates:          {"its strategy is Recreate", "use RollingUpdate if two pods may run together"},
	NoSurge:            {"its maxSurge is 0", "set maxSurge to 1 if two pods may run together"},
	Knative:            {"Knative could fail its revision during a hand-over", "set its min-scale to 2"},
	RoutesTraffic:      {"its Rollout has trafficRouting, which could take its traffic away during a hand-over", "add a replica"},
	HasVolume:          {"two pods may not be able to use its volume at the same time", ""},
	Protected:          {"it carries karpenter.sh/do-not-disrupt", `replace the annotation with the pod label noderotation.io/move-in-window: "true"`},
	BudgetStaysClosed:  {"a second pod would not open its PodDisruptionBudget", "let one budget select it, which wants at most one pod"},
	NoPlaceBeside:      {"no node takes a second pod while the first one runs", "relax its affinity or its spread"},
	NeighbourGoesFirst: {"its affinity needs a pod that has to move first", "relax its affinity"},
	QuotaFull:          {"a ResourceQuota has too little room for a second pod", "raise the quota by one pod"},
	HandOverRefused:    {"its hand-over is refused", "see docs/nodes/admission.md#single-replicas"},
	PodRefused:         {"admission refuses its successor, so it would not come back", "repair the workload or the webhook, or exempt the account tasuki-controller if the rule is about who creates pods (docs/nodes/admission.md#successors)"},
	QuotaOverdrawn:     {"a ResourceQuota has no room for its successor even when it is gone", "raise the quota to what it and the other pods need"},
	ClaimIsDeleted:     {"its PersistentVolumeClaim is being deleted, so any restart can erase its data", "set the persistentVolumeReclaimPolicy of its volume to Retain, save its data, and give the workload another claim; or delete the pod if its data may go"},
	VolumeIsDeleted:    {"the PersistentVolume of its claim is being deleted, so no other node could attach that", "save its data, and give the workload another claim"},
	UpdateFails:        {"its successor would get a revision that has not started", "if the update of the StatefulSet hangs, repair or undo it"},
	EarlierMemberFails: {"its StatefulSet would not create it again while an earlier member is not ready", "repair that member"},
	NoNodeForIt:        {"admission changes its successor so that it would get no node", "change what admission gives the pod, or let a NodePool launch such a node"},
	AwaitsReplica:      {"it is the last ready pod of its workload, and waits until another one has started", ""},
	GivenUp:            {"its successor did not come up beside it", ""},
	ToleratesCordon:    {"only if its successor lands on the old node, whose cordon it tolerates", "let it tolerate only the taints that it needs"},
}

// Obstacle is a code with what the cluster says about it.
type Obstacle struct {
	Code   ObstacleCode
	Detail string // for people; may be empty
}

// Why returns the obstacle in words.
func (o Obstacle) Why() string {
	if o.Detail == "" {
		return obstacleWords[o.Code].why
	}
	return obstacleWords[o.Code].why + " (" + o.Detail + ")"
}

// PreventsReturn reports whether the pod would get no successor even after its eviction. Such a pod holds up its node.
func (o Obstacle) PreventsReturn() bool {
	return slices.Contains([]ObstacleCode{PodRefused, QuotaOverdrawn, ClaimIsDeleted, VolumeIsDeleted, UpdateFails, NoNodeForIt, EarlierMemberFails}, o.Code)
}

// Remedy returns what removes the obstacle, or "" if nothing does.
func (o Obstacle) Remedy() string {
	if o.Code == PodRefused && strings.Contains(o.Detail, "no PriorityClass with name") { // the API server has no code for this
		return "create that PriorityClass again, or repair the workload's priorityClassName"
	}
	return obstacleWords[o.Code].remedy
}
