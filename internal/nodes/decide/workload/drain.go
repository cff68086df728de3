package workload

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Drain says how the pods leave one node. It knows no rotation, so it can also describe a drain that another program has begun.
type Drain struct {
	On *pods.OnNode

	Began   time.Time
	Timeout time.Duration // that the successor of a hand-over has to become ready

	Surges       bool // the pods get room before they leave
	Paces        bool // tasuki evicts them in steps
	HandsOver    bool // the pods of all Deployments with one replica, and not only of those that ask for it
	WaitsForPods bool // that have no owner
	Forces       bool // in the end, the node goes although pods may not be evicted

	JobLimit time.Duration // for how long a running Job is awaited; 0 means not at all

	MayHandOver bool           // the controller has the rights for that
	GracePeriod *time.Duration // after which Karpenter deletes the pods; nil means never

	GivenUp      map[string]string // the Deployments whose successors did not come up beside the old pod, and why
	NotEvictable map[string]string // the pods that the cluster does not let tasuki evict, and why

	IsLastWindow func(time.Time) bool // of the node; nil means never

	// Override says what the policy does about the closed budget of a pod. It is nil if the policy overrides none on this node.
	Override func(*corev1.Pod, time.Time) Override

	// AwaitsStandby reports whether a pod is a primary that can switch over when the pace has moved a standby off this node (N-511). It may be nil.
	AwaitsStandby func(*corev1.Pod, time.Time) bool

	Foreseen *Foreseen // only in a forecast
}

// Cluster answers the questions of a Drain. An answer can cost a request, so a Drain asks only if the answer matters.
type Cluster interface {
	// Workload returns nil if the workload does not exist.
	Workload(w pods.Workload, withPods bool) *State
	ReplicasOf(*corev1.Pod) []Pod
	QuotasIn(namespace string) pods.Quotas
	ClaimsFor(*corev1.Pod) pods.Claims

	// SuccessorOf returns what admission says to the pod that would take the place of this one.
	SuccessorOf(*corev1.Pod) pods.Successor
	// TryHandOver returns what admission says to the hand-over of the pod to this Deployment.
	TryHandOver(*corev1.Pod, *State) Obstacle

	// Stranded returns the pods whose successors no node would take, and why.
	Stranded() map[types.NamespacedName]string
	// FitsBeside reports whether a successor has a place while the pod still runs.
	FitsBeside(*corev1.Pod) bool
	// LeavesWithNode reports whether a successor can start only when the node or other pods are gone.
	LeavesWithNode(*corev1.Pod) bool

	// HasHookFrom reports whether a program of the namespace moves its pods before the drain.
	HasHookFrom(namespace string) bool
}

// Fates returns what happens to each pod of the node (N-182).
func (d Drain) Fates(c Cluster, now time.Time) Fates {
	return d.judgeAt(c, now).fatesOf(d.On.Pods)
}

// FateOf returns the entry of Fates for one pod, without the budgets that only all pods together would break.
func (d Drain) FateOf(c Cluster, pod *corev1.Pod, now time.Time) Fate {
	return d.judgeAt(c, now).fateOf(pod)
}

// Blockers returns Fates(c, now).Blockers(). It skips the pods that cannot hold up the node, because a forecast asks thousands of times.
func (d Drain) Blockers(c Cluster, now time.Time) []pods.Blocker {
	doubtful := d.On.MayBlock(d.forcedAfter())
	if d.MayLackSuccessors() || len(c.Stranded()) > 0 {
		doubtful = d.On.Pods
	}
	return d.judgeAt(c, now).fatesOf(doubtful).Blockers()
}

// MayLackSuccessors reports whether a read or a dry run can show that a pod would not come back.
func (d *Drain) MayLackSuccessors() bool {
	if d.Foreseen != nil {
		return d.Foreseen.keepsPods
	}
	return d.MayHandOver || d.On.HasLaterMember || d.On.HasClaims
}

// forcedAfter returns after how long Karpenter deletes pods without an eviction, or nil. In a paced drain they have left before that.
func (d *Drain) forcedAfter() *time.Duration {
	if d.Paces {
		return nil
	}
	return d.GracePeriod
}

// HasParent reports whether the pod has an owner to which a drain can hand it over: a Deployment or an Argo Rollout.
func HasParent(pod *corev1.Pod) bool {
	return pods.IsOfRollout(pod) || workloadOf(pod).Kind == "Deployment"
}

// WantsHandOver reports whether the pod is a single replica, and the drain or its Deployment wants it handed over.
func (d Drain) WantsHandOver(c Cluster, pod *corev1.Pod) bool {
	if !Serves(pod) || !HasParent(pod) {
		return false
	}
	w := c.Workload(pods.ParentOf(pod), false)
	return w != nil && w.Replicas == 1 && (d.HandsOver || w.WantsHandOver)
}
