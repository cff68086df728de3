package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Route says how a pod leaves its node.
type Route int

// The routes of a pod.
const (
	Evicted         Route = iota // by Karpenter's drain, together with all others
	HandedOver                   // its successor starts first (N-180)
	Paced                        // tasuki evicts it in a step (N-281)
	LeftToKarpenter              // a pace cannot move it, or it ends with its node
	HeldUp                       // it keeps its node
)

// Fate says what happens to a pod when its node is replaced, and why it is not handed over, or not yet.
type Fate struct {
	Route Route
	Obstacle
}

// Situation is all that the fates of the pods of one node depend on. Its functions are called only if their answer matters.
type Situation struct {
	On  *pods.OnNode
	Now time.Time

	Surges, Paces bool
	HandsOver     bool // the policy asks for that for all Deployments
	MayHandOverIn func(namespace string) bool

	// Forbidden has the pods that the cluster does not let tasuki evict, and the Deployments whose successor did not come in this attempt.
	Forbidden map[string]string

	Read       func(Count) *State
	ReplicasOf func(*corev1.Pod) []Pod
	QuotasIn   func(namespace string) pods.Quotas
	DryRun     func(*corev1.Pod, *State) Obstacle
	FitsBeside func(*corev1.Pod) bool // a successor has a place while the pod still runs
	Stays      func(*corev1.Pod) bool // it has no other place, or cannot go alone
}

// FateOf is the one answer to "what happens to this pod?" (N-182). The controller, the forecast, the list of gaps and init all go by it.
func (s *Situation) FateOf(pod *corev1.Pod) Fate {
	f := Fate{Obstacle: s.obstacleOf(pod)}
	switch {
	case f.Cause == NoCause, f.Cause == NeighbourGoesFirst && !s.isBlocked(pod): // the pace can end before its turn
		f.Route = HandedOver
	case f.Cause == PodRefused, s.isBlocked(pod):
		f.Route = HeldUp
	case !s.Paces && pods.IsEvicted(pod):
		f.Route = Evicted
	case !pods.IsPaced(pod), s.Stays(pod), s.Forbidden[pods.KeyOf(pod).String()] != "":
		f.Route = LeftToKarpenter
	default:
		f.Route = Paced
	}
	return f
}

// isBlocked reports whether a budget or do-not-disrupt keeps the pod for more than a moment.
func (s *Situation) isBlocked(pod *corev1.Pod) bool {
	isAsked := pod.DeletionTimestamp == nil && !pods.HasFinished(pod) && (pods.IsEvicted(pod) || pods.HasDoNotDisrupt(pod, s.Now))
	return isAsked && len(pods.Lasting(pods.EvictionBlockers([]*corev1.Pod{pod}, s.On.Budgets, s.Now))) > 0
}

// obstacleOf begins with what needs no read.
func (s *Situation) obstacleOf(pod *corev1.Pod) Obstacle {
	of := workloadOf(pod)
	switch {
	case !serves(pod):
		return Obstacle{Cause: NotSingle}
	case of.Kind != "Deployment":
		return Obstacle{Cause: NoDeployment}
	case !s.Surges:
		return Obstacle{Cause: NoSpareNode}
	case !s.MayHandOverIn(pod.Namespace):
		return Obstacle{Cause: NoRight}
	case pods.HasDoNotDisrupt(pod, s.Now):
		return Obstacle{Cause: Protected}
	case s.Forbidden[of.String()] != "":
		return Obstacle{GivenUp, s.Forbidden[of.String()]}
	case pods.IsHandedOver(pod): // a move under way goes on, whatever happens to its Deployment
		return Obstacle{}
	}
	w := s.Read(Count{Workload: of})
	switch {
	case w == nil, w.Replicas != 1, !pods.OwnedBy(pod, "ReplicaSet"):
		return Obstacle{Cause: NotSingle}
	case w.NoSecondPod != NoCause:
		return Obstacle{Cause: w.NoSecondPod}
	case len(pods.ClaimsOf(pod)) > 0:
		return Obstacle{Cause: HasVolume}
	case !s.IsAskedFor(pod):
		return Obstacle{Cause: NotAsked}
	case !pods.SuccessorOpensBudgets(s.On.Budgets, pod, s.Now):
		return Obstacle{Cause: BudgetStaysClosed}
	}
	if refusal := s.DryRun(pod, w); refusal.Cause != NoCause {
		return refusal
	}
	if quota := s.QuotasIn(pod.Namespace).FullFor(pod); quota != "" {
		return Obstacle{QuotaFull, quota}
	}
	if !s.FitsBeside(pod) {
		return Obstacle{Cause: NoPlaceBeside}
	}
	return Obstacle{Cause: s.causeInNeighbours(pod)}
}

// serves reports whether a workload loses something with the pod.
func serves(pod *corev1.Pod) bool {
	isUp := pod.DeletionTimestamp == nil && (pods.IsReady(pod) || pods.IsHandedOver(pod))
	return isUp && pods.OccupiesNode(pod) && pods.OwnerOf(pod) != "" && !pods.CanEnd(pod) && !pods.BelongsToNode(pod)
}

// IsAskedFor reports whether the pod is a single replica, and the policy or its Deployment wants it handed over.
func (s *Situation) IsAskedFor(pod *corev1.Pod) bool {
	if !serves(pod) || workloadOf(pod).Kind != "Deployment" {
		return false
	}
	w := s.Read(Count{Workload: workloadOf(pod)})
	return w != nil && w.Replicas == 1 && (s.HandsOver || w.WantsHandOver)
}

// GapOf returns why the fate of a pod leaves its workload without a ready pod for a moment. It returns false if it does not.
func (s *Situation) GapOf(pod *corev1.Pod) (Obstacle, bool) {
	if !serves(pod) {
		return Obstacle{}, false
	}
	replicas := s.ReplicasOf(pod)
	if slices.ContainsFunc(replicas, func(r Pod) bool { return r.Ready && r.Node.Name != pod.Spec.NodeName }) {
		return Obstacle{}, false
	}
	f, hasBudget := s.FateOf(pod), slices.ContainsFunc(s.On.Budgets, func(b pods.Budget) bool { return b.Selects(pod) })
	switch {
	case f.Route == HandedOver:
		return Obstacle{Cause: ToleratesCordon}, pods.ToleratesCordon(pod)
	case f.Route == HeldUp, pods.IsEvicted(pod) && pods.KeepsAPod(s.On.Budgets, pod):
		return Obstacle{}, false
	case len(replicas) > 1, f.Cause == NotSingle:
		return Obstacle{Cause: AllOnOneNode}, len(replicas) < 2 || f.Route != Paced || hasBudget
	}
	return f.Obstacle, true
}
