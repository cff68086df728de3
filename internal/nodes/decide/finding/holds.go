package finding

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Hold is something that would hold up the drain of a node now, and does not pass in a moment.
type Hold struct {
	pods.Blocker
	Workload string    // or the blocker itself, if its pod has no owner
	Until    time.Time // by when it is expected to have ended; zero if it stays
	IsGuess  bool      // nothing enforces that end

	pod    *corev1.Pod // that stays longest
	budget pods.Budget
	pool   *rotation.Snapshot
	claim  *rotation.NodeClaim
	now    time.Time
}

// HoldsOn returns what would hold up the node of c. It leaves out what is sure to end before the node is due.
func HoldsOn(s *rotation.Snapshot, c *rotation.NodeClaim, now time.Time) (all []Hold) {
	p := s.Governance.Policy
	due, _ := p.DueAfter(s.LifeOf(c))
	for _, b := range pods.Lasting(s.BlockersOf(p, c, now)) {
		h := Hold{Blocker: b, Workload: b.Kind + " " + b.Name, pool: s, claim: c, now: now}
		h.findPod(s.OnNode(c.NodeName))
		if !b.Until.IsZero() {
			h.Until, h.IsGuess = b.Until, false
		}
		if slices.ContainsFunc(StartingSingles(s, c, now), func(one workload.Fate) bool { return one.Pod == h.pod }) {
			continue
		}
		if owner, owned := pods.WorkloadOf(h.pod); owned {
			h.Workload = owner.String()
		}
		if h.Until.IsZero() || h.IsGuess || h.Until.After(due) || c.RequestedRotation() != "" {
			all = append(all, h)
		}
	}
	return all
}

// MissedHandOver reports whether pods hold up a node only because it is too late for a surge, and so for their hand-over (N-81).
func MissedHandOver(s *rotation.Snapshot, c *rotation.NodeClaim, now time.Time) bool {
	p := s.Governance.Policy
	return s.WayFor(p, c, now) != p.Way() && len(s.BlockersOf(p, c, now)) > 0 && len(s.BlockersOf(p.WithoutFallback(), c, now)) == 0
}

func (h *Hold) findPod(on *pods.OnNode) {
	for _, b := range on.Budgets {
		if h.Kind == "PodDisruptionBudget" && h.Name == b.Namespace+"/"+b.Name {
			h.budget = b
		}
	}
	h.pod = &corev1.Pod{}
	for _, pod := range on.Pods {
		if !h.budget.Selects(pod) && (h.Kind != "Pod" || h.Name != pods.KeyOf(pod).String()) {
			continue
		}
		end, isGuess := EndOfJob(pod, h.now), pod.Spec.ActiveDeadlineSeconds == nil
		if own := cmp.Or(pod.DeletionTimestamp, &metav1.Time{Time: pods.ProtectedUntil(pod, h.now)}).Time; h.Ends && !own.IsZero() {
			end, isGuess = times.EarlierOf(end, own), false
		}
		if end.IsZero() || end.After(h.Until) {
			h.pod, h.Until, h.IsGuess = pod, end, isGuess
		}
		if end.IsZero() {
			return
		}
	}
}

// CanCostNode reports whether it is expected to be there when the last window of its node opens.
func (h Hold) CanCostNode() bool {
	last, expires := h.pool.Governance.Policy.LastChance(h.claim.Life(), h.now)
	return h.Until.IsZero() || expires && h.Until.After(last)
}

// EndsWithNode reports whether it cannot hold up the successor of its node.
func (h Hold) EndsWithNode() bool { return EndsWithNode(h.pod) }

// IsForced reports whether the policy drains its node in its last window all the same (N-28), and the pod comes back.
func (h Hold) IsForced() bool { return h.pool.Governance.Policy.ForceBlockedNodes && h.forceHelps() }

func (h Hold) forceHelps() bool {
	// A terminationGracePeriod that is added to the NodePool does not reach this node.
	canForce := h.claim.GracePeriod != nil && h.claim.ExpireAfter != nil
	comesBack := !h.PreventsReturn && !h.fateWithHandOvers().PreventsReturn() && !h.isStranded()
	return canForce && comesBack
}

// AwaitsCordon reports whether an operator is expected to end it when tasuki cordons the node.
func (h Hold) AwaitsCordon() bool {
	return h.CordonMayEnd && movesAtCordon(h.pool, h.pod, h.now) && trustsCordon(h.pool, h.claim.NodeName)
}

// Remedy returns what lets the node go in time. It names only what applies to this pod, and is not done yet.
func (h Hold) Remedy() string {
	if h.budget.SaysNever && pods.CanEnd(h.pod) {
		return h.awaitPodsInstead()
	}
	options, p := h.options(), h.pool.Governance.Policy
	if !p.ForceBlockedNodes && h.forceHelps() {
		options = append(options, "set surge.forceBlockedNodes.enabled to begin the drain in the node's last window and end the pod after terminationGracePeriod")
	}
	return strings.Join(options, ", or ")
}

// Precaution returns what keeps further jobs from holding up the node, or "" if that is done.
func (h Hold) Precaution() string {
	if h.pool.Governance.Policy.WaitForPods {
		return ""
	}
	return "set surge.waitForPods.enabled, so that a due node takes no new jobs"
}

func (h Hold) options() []string {
	const limitAsNumber = "give the budget a minAvailable that is a number, and one less than its pods"
	p := h.pool.Governance.Policy
	owner, owned := pods.WorkloadOf(h.pod)
	fate := h.fateWithHandOvers()
	switch {
	case fate.PreventsReturn():
		return []string{fate.Remedy()}
	case fate.Override.Delay.Remedy != "":
		return []string{fate.Override.Delay.Remedy}
	case h.budget.WhyNotComputed == pods.WhyNoLimit && !hasOperator(h.pod):
		return []string{"give the budget maxUnavailable: 1"}
	case h.budget.WhyNotComputed != "" && hasOperator(h.pod) && h.budget.SaysNever:
		return []string{h.afterLabel(limitAsNumber)}
	case h.budget.WhyNotComputed != "" && hasOperator(h.pod):
		return []string{limitAsNumber}
	case h.budget.WhyNotComputed != "":
		return []string{"narrow the selector of the budget to the pods of one Deployment or StatefulSet"}
	case h.isStranded() && !p.Way().Surges && h.pool.WhyNoRoomAfter(h.claim) != "":
		return []string{"raise spec.limits of the NodePool"}
	case h.NeverStarts:
		return []string{"repair or delete the pod"}
	case !h.Until.IsZero() && IsJob(h.pod) && h.IsGuess:
		return []string{"let the job end before the node's last window", "give it an activeDeadlineSeconds if it ends earlier than the plan guesses"}
	case !h.Until.IsZero() && IsJob(h.pod):
		return []string{"let the job end before the node's last window"}
	case h.Kind == "Pod" && pods.HasDoNotDisrupt(h.pod, h.now):
		if owned { // else its successor has it again
			return []string{h.afterLabel("remove " + record.AnnotationDoNotDisrupt + " from the pod and its template")}
		}
		return []string{h.afterLabel("remove " + record.AnnotationDoNotDisrupt + " from the pod")}
	case h.Kind == "Pod" && h.hasSeveralBudgets():
		return []string{"delete or narrow PodDisruptionBudgets until only one selects the pod"}
	case h.budget.Healthy == 0 && h.budget.Expected > 0 && !h.budget.Unhealthy && !workload.PodFrom(h.pod).IsOnItsWay(h.now):
		return []string{"repair the pods of the budget that are down", "set its unhealthyPodEvictionPolicy to AlwaysAllow"}
	case h.budget.Healthy < h.budget.Expected:
		return []string{"repair the pods of the budget that are down"}
	case h.Kind == "Pod" && !owned:
		return []string{"delete the pod"}
	case !h.CordonMayEnd:
		return []string{"ask the owner of the pod to change this"}
	}
	if options := h.optionsForDatabase(); options != nil {
		return options
	}
	options := []string{h.afterLabel("let the budget allow one eviction")}
	hasOnePod := h.budget.Healthy == 1 && owned && !pods.BelongsToNode(h.pod)
	isPrimary := hasOnePod && owner.Kind != "Deployment" && len(h.pool.ReplicasOf(h.pod)) > 1
	if hasOnePod && !isPrimary {
		options[0] += " (with minAvailable: 1, a second replica does that)"
	}
	switch {
	case h.endsWithPace():
		options = append(options, PaceOption(h.pool)+" if the budget opens when the other pods have left")
	case fate.Route == workload.HandedOver:
		options = append(options, whatToTurnOn(h.pool, "surge.restartSingleReplicas.enabled", !p.ExemptsSingleReplicas(), h.pool.MayHandOver))
	case workload.HasParent(h.pod) && fate.Remedy() != "":
		options = append(options, fate.Remedy())
	case hasOperator(h.pod), isPrimary:
		options = append(options, "use a hook (docs/nodes/hooks.md)")
		if _, isKnown := databases.OperatorOf(h.pod); !isKnown && !p.WaitForPods {
			options = append(options, "set surge.waitForPods.enabled if its operator reacts to a cordon")
		}
	}
	return options
}

func (h Hold) isStranded() bool { return h.pool.StrandedOn(h.claim).Why[pods.KeyOf(h.pod)] != "" }

func (h Hold) hasSeveralBudgets() bool {
	others := func(b pods.Budget) bool { return !b.Selects(h.pod) }
	return len(slices.DeleteFunc(slices.Clone(h.pool.BudgetsOn(h.claim.NodeName)), others)) > 1
}

// fateWithHandOvers returns what happens to the pod if the policy and the chart allow hand-overs.
func (h Hold) fateWithHandOvers() workload.Fate {
	drain, cluster := h.pool.DrainOf(h.pool.Governance.Policy, h.claim)
	drain.HandsOver, drain.MayHandOver = true, true
	return drain.FateOf(cluster, h.pod, h.now)
}

func (h Hold) endsWithPace() bool {
	left := h.pool.BlockersOf(h.pool.Governance.Policy.WithPace(), h.claim, h.now)
	return !slices.ContainsFunc(left, func(b pods.Blocker) bool { return b.Kind == h.Kind && b.Name == h.Name })
}

// whatToTurnOn names what is missing of a setting and of the right that it needs. Of the rights, movePods is the narrowest.
func whatToTurnOn(s *rotation.Snapshot, setting string, isSet, hasRight bool) string {
	const right = "controller.movePods of the chart"
	switch {
	case isSet && !hasRight && s.ChartMovesPods:
		return RestoreRights
	case hasRight, s.ChartMovesPods:
		return "set " + setting + " (tasuki init --move-pods does)"
	case isSet:
		return "set " + right
	}
	return "set " + setting + " (tasuki init --move-pods does) and " + right
}
