package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Package databases says which pods with a closed budget can leave. This file says on which nodes a policy lets them (N-512), and when (N-513).

// Overriding is moveInWindow.overrideBudgets.
type Overriding string

// The values that override a budget. Any other one does not.
const (
	OverridesLikeKarpenter Overriding = "LikeKarpenter"
	OverridesAlways        Overriding = "Always"
)

// overridesOn reports whether the policy overrides the budgets of lone databases on the node of c.
func (s *Snapshot) overridesOn(p *Policy, c *NodeClaim) bool {
	return p.Overrides == OverridesAlways || (p.Overrides == OverridesLikeKarpenter && s.KarpenterOverridesOn(c))
}

// KarpenterOverridesOn reports whether Karpenter will end the pods of the node of c in spite of their budgets.
func (s *Snapshot) KarpenterOverridesOn(c *NodeClaim) bool {
	mayGoForDrift := !c.Drifted.IsZero() && !s.NodePool.KeepsDrifted
	return c.GracePeriod != nil && (c.ExpireAfter != nil || mayGoForDrift)
}

// KarpenterOverridesOnAll reports whether that is so for each node of the pool that ever has to go, and for later ones.
func (s *Snapshot) KarpenterOverridesOnAll() bool {
	isForced := func(grace, life *time.Duration) bool {
		return grace != nil && (life != nil || !s.NodePool.KeepsDrifted)
	}
	isSpared := func(c NodeClaim) bool { return c.Deleting.IsZero() && !isForced(c.GracePeriod, c.ExpireAfter) }
	return isForced(s.NodePool.GracePeriod, s.NodePool.ExpireAfter) && !slices.ContainsFunc(s.NodeClaims, isSpared)
}

// OverrideOf returns what a policy with overrideBudgets does about the budget of a pod, whether the pod is ready or not. It returns the zero value
// unless the pod is the only one of a closed budget.
func (s *Snapshot) OverrideOf(pod *corev1.Pod, budgets []pods.Budget, now time.Time) workload.Override {
	b, isClosed := databases.ClosedBudgetOf(pod, budgets)
	if !isClosed {
		return workload.Override{}
	}
	e := databases.Evidence{Pod: pod, Budget: b}
	readOwner := func() databases.Owner {
		e.Owner = s.Reads.Owners.Get(view.OwnerUnder{Workload: pods.WorkloadOrPod(pod), Budget: b.Name}, s.Needs)
		return e.Owner
	}
	o := workload.Override{Budget: b.Namespace + "/" + b.Name, WhyNot: databases.WhyBudgetStands(pod, b, readOwner)}
	if o.Applies() {
		e.Claims = s.ClaimsFor(pod)
		o.Owner, o.Delay = e.Owner.OwnerReference, e.Delay(now)
	}
	return o
}

// overrideIn returns the workload.Drain.Override of a node.
func (s *Snapshot) overrideIn(p *Policy, node string) func(*corev1.Pod, time.Time) workload.Override {
	return func(pod *corev1.Pod, now time.Time) workload.Override {
		if !p.holdsIn(pod.Namespace) || !s.isWindowPod(node, pod) {
			return workload.Override{}
		}
		o := s.OverrideOf(pod, s.BudgetsOn(node), now)
		if o.Applies() {
			o.Delay = cmp.Or(s.delayByJob(pod, node), s.delayByLoss(pod, now), o.Delay)
		}
		return o
	}
}

// delayByJob keeps a database while a backup has its volume, because no other node could attach that.
func (s *Snapshot) delayByJob(pod *corev1.Pod, node string) workload.Delay {
	job := pods.JobOnDiskOf(pod, s.PodsOn(node), s.Places().VolumesFor)
	if job == nil {
		return workload.Delay{}
	}
	return workload.Delay{Blocker: pods.Blocker{
		Kind: "Pod", Name: pods.KeyOf(job).String(), Owner: pods.WorkloadOrPod(job).String(), Ends: true,
		Why: fmt.Sprintf("it uses the volume of pod %s, which moves when it has ended", pods.KeyOf(pod)),
	}}
}

// delayByLoss keeps each database while an operator has not replaced the only pod that an earlier rotation has removed (N-518). Unlike N-153, that
// also holds in the last window of a node, and without surge.verify.
func (s *Snapshot) delayByLoss(pod *corev1.Pod, now time.Time) workload.Delay {
	lost := s.abandonedWorkloads(now)
	if len(lost) == 0 {
		return workload.Delay{}
	}
	return workload.Delay{Remedy: "repair the operator of " + lost[0].Workload.String(), Blocker: pods.Blocker{
		Kind: "Pod", Name: pods.KeyOf(pod).String(), Owner: pods.WorkloadOrPod(pod).String(), PreventsReturn: true,
		Why: fmt.Sprintf("%s has had no pod since an earlier rotation, so tasuki overrides no other budget", lost[0].Workload),
	}}
}

// isWindowPod reports whether the pod on a node moves only in a window. In a forecast, pods leave the nodes on which they are listed.
func (s *Snapshot) isWindowPod(node string, pod *corev1.Pod) bool {
	w := pods.WorkloadOrPod(pod)
	if s.Reads.Foreseen == nil {
		return slices.Contains(s.WindowWorkloads[node], w)
	}
	for _, all := range s.WindowWorkloads {
		if slices.Contains(all, w) {
			return true
		}
	}
	return false
}

// HoldsPrimariesIn reports whether a policy moves the primaries of a namespace only in a window (N-510).
func (s *Snapshot) HoldsPrimariesIn(namespace string, now time.Time) bool {
	holds := func(p *Policy) bool { return p.WaitForPods && p.holdsIn(namespace) }
	return slices.ContainsFunc(s.Governance.policies(), holds) && !s.IsStopped(now)
}

// WantsStandby reports whether the workload of a primary is meant to have further instances.
func (s *Snapshot) WantsStandby(primary *corev1.Pod) bool {
	w := s.InstancesOf(primary)
	return w != nil && w.Replicas > 1
}

// HindranceTo returns why no standby can take over from a primary. A standby on its node is no hindrance if a paced drain moves that first.
func (s *Snapshot) HindranceTo(primary *corev1.Pod, now time.Time) databases.Hindrance {
	h := s.presentHindranceTo(primary, now)
	if p := s.Governance.Policy; h.Standby != "" && (p == nil || p.Way().Paced) {
		return databases.Hindrance{}
	}
	return h
}

// awaitsStandby is the workload.Drain.AwaitsStandby of a policy with waitForPods.
func (s *Snapshot) awaitsStandby(pod *corev1.Pod, now time.Time) bool {
	return databases.IsPrimary(pod) && s.presentHindranceTo(pod, now).Standby != ""
}

func (s *Snapshot) presentHindranceTo(primary *corev1.Pod, now time.Time) databases.Hindrance {
	if databases.CloudNativePG.Runs(primary) {
		switch o := s.clusterOf(primary); {
		case o.Cluster.IsPaused:
			return databases.Hindrance{Why: "its operator ignores it while it has " + databases.PauseAnnotation + ": disabled"}
		case o.Name != "" && o.Cluster.Operator.IsDown(now):
			return databases.Hindrance{Why: o.Cluster.Operator.WhyDown()}
		}
	}
	return databases.HindranceTo(primary, s.InstancesOf(primary), func(node string) bool { return s.Nodes[node].Unschedulable }, now)
}

// InstancesOf returns the workload of a primary with its pods, or nil. The pods of a Cluster do not show an instance that is missing.
func (s *Snapshot) InstancesOf(primary *corev1.Pod) *workload.State {
	of := pods.WorkloadOrPod(primary)
	w := s.Workload(of, true)
	if w != nil && databases.CloudNativePG.Runs(primary) {
		w = new(*w)
		w.Replicas = max(w.Replicas, s.clusterOf(primary).Replicas)
	}
	return w
}

func (s *Snapshot) clusterOf(instance *corev1.Pod) databases.Owner {
	return s.Reads.Owners.Get(view.OwnerUnder{Workload: pods.WorkloadOrPod(instance)}, s.Needs)
}

// WasCordonedInVain reports whether a cordon has not opened the budgets of the node (N-212).
func (n Node) WasCordonedInVain() bool {
	return n.Annotations[record.AnnotationBudgetWaitAt] != "" && !n.waitsForPods()
}

// whyOverrideWaits lets one rotation of a pool at a time override budgets, so that a bad image takes one database at most.
func (r *Underway) whyOverrideWaits() string {
	for _, o := range r.others {
		if o.State != record.Pacing || o.Old == nil {
			continue
		}
		other := (&Underway{o, r.Pool, r.policy, nil, r.now}).pace()
		lacksSingle := o.LastEvicted != "" && slices.ContainsFunc(other.MissingCounts(), func(c workload.Count) bool { return c.Ready == 1 })
		isOlder := o.PaceBegan.At.Before(r.PaceBegan.At) || (o.PaceBegan.At.Equal(r.PaceBegan.At) && o.Claim < r.Claim)
		if lacksSingle || (isOlder && slices.ContainsFunc(other.Fates(), workload.Fate.IsOverridden)) {
			return fmt.Sprintf("the single replicas of node %s move first", o.node)
		}
	}
	return ""
}

// detachTime is left to a volume after the grace period of its pod.
const detachTime = 2 * time.Minute

// drainWouldCutShutdown keeps a node while Karpenter's drain would shorten the grace period of a pod that still writes to its volume (N-513).
func drainWouldCutShutdown(r *Underway) answer {
	if r.Old.GracePeriod == nil {
		return answer{}
	}
	var drainFrom time.Time
	var why string
	for _, pod := range r.Pool.PodsOn(r.node) {
		if !pods.IsShuttingDown(pod, r.now) || len(pods.ClaimsOf(pod)) == 0 {
			continue
		}
		if from := pod.DeletionTimestamp.Add(detachTime - *r.Old.GracePeriod); from.After(drainFrom) {
			drainFrom, why = from, fmt.Sprintf("pod %s shuts down, and Karpenter's drain would not leave it its grace period", pods.KeyOf(pod))
		}
	}
	return r.waitInSteps(drainFrom, goOn, why)
}
