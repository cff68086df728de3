package workload

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// blockersOf returns why a pod that is not handed over cannot leave now (N-27, N-56).
func (j judge) blockersOf(f Fate) (all []pods.Blocker) {
	switch {
	case !j.leavesFirst(f.Pod):
	case !f.Override.Applies():
		all = pods.EvictionBlockers([]*corev1.Pod{f.Pod}, j.budgetsBeforeDrain(), j.now)
		all = append(j.withoutSwitchover(f.Pod, all), j.blockersOfBarePod(f.Pod)...)
	case f.Override.Delay.Applies() && !f.PreventsReturn():
		all = []pods.Blocker{f.Override.Delay.Blocker}
	}
	why := j.cluster.Stranded()[pods.KeyOf(f.Pod)]
	passes := why == "" && f.Code == AwaitsReplica
	if f.PreventsReturn() || passes {
		why = f.Why()
	}
	if why != "" {
		all = append(all, pods.Blocker{Kind: "Pod", Name: pods.KeyOf(f.Pod).String(), Owner: workloadOf(f.Pod).String(), Why: why, Passes: passes, PreventsReturn: f.PreventsReturn()})
	}
	return all
}

// withoutSwitchover leaves out the budget of a primary that only a standby on the same node keeps closed. The budget decides when the pace has
// moved that standby (N-511).
func (j judge) withoutSwitchover(pod *corev1.Pod, blockers []pods.Blocker) []pods.Blocker {
	if j.Paces && j.AwaitsStandby != nil && pods.CordonMayOpenBudget(blockers) && j.AwaitsStandby(pod, j.now) {
		return nil
	}
	return blockers
}

// isAwaited reports whether Karpenter's drain waits for the pod. It respects do-not-disrupt also on pods that it would leave on the node.
func (j judge) isAwaited(pod *corev1.Pod) bool {
	isProtected := pods.HasDoNotDisrupt(pod, j.now)
	if pod.DeletionTimestamp != nil { // a protected pod may still save its work
		return isProtected && pods.IsShuttingDown(pod, j.now)
	}
	return pods.IsEvicted(pod) || isProtected && !pods.HasFinished(pod)
}

// leavesFirst reports whether the pod has to be free to go before the drain begins. The budget of a pod that belongs to its node decides only when
// the pace has moved the others (N-284).
func (j judge) leavesFirst(pod *corev1.Pod) bool {
	if !j.Paces || !j.On.WaitsForOthers(pod) {
		return j.isAwaited(pod)
	}
	neverOpens := func(b pods.Budget) bool { return b.WhyNotComputed != "" && b.Selects(pod) }
	return j.isAwaited(pod) && (pods.HasDoNotDisrupt(pod, j.now) || slices.ContainsFunc(j.On.Budgets, neverOpens))
}

// isEvictionRefused reports whether a budget or do-not-disrupt keeps the pod for more than a moment.
func (j judge) isEvictionRefused(pod *corev1.Pod) bool {
	return j.isAwaited(pod) && len(pods.Lasting(pods.EvictionBlockers([]*corev1.Pod{pod}, j.On.Budgets, j.now))) > 0
}

// budgetsBeforeDrain leaves out the budgets of programs with a hook. These move their pods first, so their budgets decide only after that (N-191).
func (j judge) budgetsBeforeDrain() []pods.Budget {
	hasHook := func(b pods.Budget) bool { return b.WhyNotComputed == "" && j.cluster.HasHookFrom(b.Namespace) }
	if !slices.ContainsFunc(j.On.Budgets, hasHook) {
		return j.On.Budgets
	}
	return slices.DeleteFunc(slices.Clone(j.On.Budgets), hasHook)
}

// blockersOfBarePod keeps a pod that nothing would start again, if the drain waits for such pods (N-170).
func (j judge) blockersOfBarePod(pod *corev1.Pod) []pods.Blocker {
	if !j.WaitsForPods || pods.OwnerOf(pod) != "" || pods.HasDoNotDisrupt(pod, j.now) {
		return nil
	}
	b := pods.Blocker{Kind: "Pod", Name: pods.KeyOf(pod).String()}
	if pods.NeverStarts(pod, j.now) {
		b.Why, b.NeverStarts = "it has no owner, and has never started: "+pods.WhyNotReady(pod), true
	} else {
		b.Why, b.Ends = "no Job or other owner would start it again, so tasuki waits until it ends", pods.CanEnd(pod)
		b.HasNoOwner = true
	}
	return []pods.Blocker{b}
}

// addBypassedBudgets holds up the pods that Karpenter would delete together, against their budget (N-57).
func (j judge) addBypassedBudgets(all Fates) {
	if j.forcedAfter() == nil || len(j.On.Budgets) == 0 {
		return
	}
	var evicted []*corev1.Pod
	for _, f := range all {
		if f.Route != HandedOver && j.leavesFirst(f.Pod) {
			evicted = append(evicted, f.Pod)
		}
	}
	for _, budget := range j.budgetsBeforeDrain() {
		bypassed := pods.BypassedBudgets(evicted, []pods.Budget{budget}, j.forcedAfter())
		for i, f := range all {
			if len(bypassed) > 0 && budget.Selects(f.Pod) && slices.Contains(evicted, f.Pod) {
				all[i].Route, all[i].Blockers = HeldUp, append(f.Blockers, bypassed...)
			}
		}
	}
}
