package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file has the one list of the workloads that lack pods since tasuki has moved them, and says which nodes wait for them (N-153).

// Loss is an entry of that list.
type Loss struct {
	workload.Loss
	isUnderWay bool // its rotation is about to decide whether the pool freezes

	// blamesImage is stored, because a forecast replaces the nodes that show it.
	blamesImage bool
}

// Losses returns the list as it is now.
func (s *Snapshot) Losses(now time.Time) []Loss { return s.losses(s.Reader(false), now) }

// LastingLosses leaves out the pods that are on their way (N-260), and the rotations that are.
func (s *Snapshot) LastingLosses(now time.Time) []Loss {
	all := s.losses(func(c workload.Count) *workload.State { return s.Reader(false)(c).Settled(now) }, now)
	return slices.DeleteFunc(all, func(l Loss) bool { return l.isUnderWay })
}

func (s *Snapshot) losses(read func(workload.Count) *workload.State, now time.Time) (all []Loss) {
	if s.Reads.Foreseen != nil {
		// A forecast does not know which pods exist. It keeps a loss for as long as the pool remembers the workload.
		return slices.DeleteFunc(slices.Clone(s.Reads.LossesToday), func(l Loss) bool { return s.readyBefore(l.Workload) == 0 })
	}
	rotations := s.Rotations()
	moving := s.movingWorkloads(rotations, now)
	for _, l := range s.lastLedger(read, now).Losses(moving) {
		l.Why = s.describeLastLoss(l)
		all = append(all, Loss{Loss: l, blamesImage: s.blamesImage(l)})
	}
	for _, r := range rotations {
		for _, l := range s.ledgerSince(r.PodsLeftFrom().At, r.Workloads, read, now).Losses(moving) {
			l.Why = fmt.Sprintf("a pod that has left NodeClaim %s is not back: %s", r.Claim, l.Why)
			all = append(all, Loss{Loss: l, isUnderWay: !s.IsStuck(r.Old, now), blamesImage: s.blamesImage(l)})
		}
	}
	return all
}

// movingWorkloads returns those of the drains in all pools. A stuck drain moves only the pods that still shut down.
func (s *Snapshot) movingWorkloads(rotations []*Rotation, now time.Time) (moving workload.Counts) {
	for _, r := range rotations {
		for _, count := range r.Workloads {
			if !s.IsStuck(r.Old, now) || s.Reader(false)(count).HasTerminatingPod() {
				moving = append(moving, count)
			}
		}
	}
	for _, pool := range s.Elsewhere {
		moving = slices.Concat(moving, pool.Moving, pool.Evicted)
	}
	return moving
}

func (s *Snapshot) describeLastLoss(l workload.Loss) string {
	what := "a workload of the last replaced node is down again"
	if s.hasHalfEmptyNode() {
		what = "a pod that tasuki has evicted is not back"
	}
	return fmt.Sprintf("%s: %s; repair it, or go on with kubectl annotate nodepool %s %s-", what, l.Why, s.NodePool.Name, record.AnnotationLastWorkloads)
}

// WhyLossStopsPool describes the first lasting loss of a pool in which nothing rotates, or returns "".
func (s *Snapshot) WhyLossStopsPool(now time.Time) string {
	all := s.LastingLosses(now)
	if len(all) == 0 || len(record.ActiveClaims(s.NodePool.Annotations)) > 0 {
		return ""
	}
	return all[0].Why
}

// stillFailing returns the workloads of the last drain whose successors fail, or are not created. A node that had to go in spite of them does not show that the others can.
// One failing replica among many says too little about the new nodes.
func (s *Snapshot) stillFailing(now time.Time) workload.Counts {
	losses, abandoned := s.Losses(now), s.abandonedWorkloads(now)
	return slices.DeleteFunc(s.NodePool.lastWorkloads(), func(c workload.Count) bool {
		fails := func(l Loss) bool { return l.Workload == c.Workload && l.IsLarge && len(l.StaysDownOn) > 0 }
		return !slices.ContainsFunc(losses, fails) && abandoned.Of(c.Workload) == 0
	})
}

// abandonedWorkloads returns those of the last drain whose operator wants a pod, and has created none (N-518).
func (s *Snapshot) abandonedWorkloads(now time.Time) workload.Counts {
	last := workload.Ledger{Now: now, Read: s.Reader(false), Before: s.NodePool.lastWorkloads()}
	return last.Abandoned()
}

// hasFailingSuccessor reports whether a pod of one of the losses fails on the node.
func hasFailingSuccessor(losses []Loss, node string) bool {
	return slices.ContainsFunc(losses, func(l Loss) bool { return slices.Contains(l.FailsOn, node) })
}

// whyLossHolds says why no pod may leave the node, or returns "". A node has to go if it has no later window, or if a successor fails on it. It then
// waits only for the rotations under way, and for the sake of pods that would get no successor.
func (s *Snapshot) whyLossHolds(node string, isLastWindow bool, now time.Time) string {
	all := s.Losses(now)
	hasToGo := isLastWindow || hasFailingSuccessor(all, node)
	for _, l := range all {
		if !hasToGo || l.isUnderWay || s.servesRefused(node, l) {
			return l.Why
		}
	}
	if hasToGo {
		return ""
	}
	return s.whyImageHolds(node, now)
}

// servesRefused stands in for a dry run where tasuki may not make one.
func (s *Snapshot) servesRefused(node string, l Loss) bool {
	serves := func(pod *corev1.Pod) bool { return pods.WorkloadOrPod(pod) == l.Workload && pods.IsReady(pod) }
	return l.IsRefused && !s.MayHandOver && slices.ContainsFunc(s.PodsOn(node), serves)
}

// lossHoldsPace evicts nothing while the pool has a loss. Karpenter's drain would send the rest into the same fault, so only a node without a later
// window is left to that.
func lossHoldsPace(r *Underway) answer {
	isLastWindow := r.policy.isLastWindow(r.Old, r.start())
	then := takeBack
	if isLastWindow {
		then = goOn
	}
	return r.waitInSteps(r.deadline(), then, r.Pool.whyLossHolds(r.node, isLastWindow, r.now))
}
