package workload

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Fates is the one list of what happens to the pods of a node (N-182). Its methods only filter it.
type Fates []Fate

// Along returns the pods that take a route.
func (all Fates) Along(route Route) (found []*corev1.Pod) {
	for _, f := range all {
		if f.Route == route {
			found = append(found, f.Pod)
		}
	}
	return found
}

// Blockers returns what holds up the node now: first the closed PodDisruptionBudgets, each with all its pods, and then the rest.
func (all Fates) Blockers() []pods.Blocker {
	var budgets, rest []pods.Blocker
	remarks := map[string]string{} // by budget
	for _, f := range all {
		for _, b := range f.Blockers {
			if b.Protects == "" {
				if !slices.Contains(rest, b) {
					rest = append(rest, b)
				}
				continue
			}
			budgets = withProtectedPod(budgets, b)
			if f.Override.WhyNot != "" {
				remarks[b.Name] += "; tasuki does not override it, because " + f.Override.WhyNot
			} else if f.isWanted && f.Route == HeldUp && !f.PreventsReturn() {
				remarks[b.Name] += fmt.Sprintf("; %s cannot start its new pod first: %s", workloadOf(f.Pod), f.Why())
			}
		}
	}
	for i := range budgets {
		budgets[i].Why += remarks[budgets[i].Name]
	}
	slices.SortFunc(budgets, func(a, b pods.Blocker) int { return strings.Compare(a.Name, b.Name) })
	return append(budgets, rest...)
}

func withProtectedPod(budgets []pods.Blocker, b pods.Blocker) []pods.Blocker {
	i := slices.IndexFunc(budgets, func(known pods.Blocker) bool { return known.Name == b.Name })
	if i < 0 {
		return append(budgets, b)
	}
	budgets[i].Why += ", " + b.Protects
	return budgets
}

// GapCause says why a workload has no ready pod for a moment.
type GapCause struct {
	pods.Workload
	Obstacle
}

// Gaps returns the workloads that lose their last ready pod in the drain. There are none if the node is never drained.
func (all Fates) Gaps(c Cluster) (gaps []GapCause) {
	if slices.ContainsFunc(all, Fate.keepsNodeForGood) {
		return nil
	}
	for _, f := range all {
		w := workloadOf(f.Pod)
		isListed := slices.ContainsFunc(gaps, func(g GapCause) bool { return g.Workload == w })
		if isListed || !Serves(f.Pod) {
			continue
		}
		why := f.inTheEnd().gapAmong(c.ReplicasOf(f.Pod))
		if why.Code != NoObstacle {
			gaps = append(gaps, GapCause{w, why})
		}
	}
	return gaps
}

// TwoPods returns the Deployments that start a second pod beside their only one.
func (all Fates) TwoPods() (found []pods.Workload) {
	if slices.ContainsFunc(all, Fate.keepsNodeForGood) {
		return nil
	}
	for _, f := range all {
		if f.inTheEnd().Route == HandedOver {
			found = append(found, workloadOf(f.Pod))
		}
	}
	return found
}

// keepsNodeForGood reports whether only a person can end what holds up the pod.
func (f Fate) keepsNodeForGood() bool {
	stays := func(b pods.Blocker) bool { return !b.Passes && !b.Ends }
	return !f.isForced && slices.ContainsFunc(f.inTheEnd().Blockers, stays)
}

// gapAmong returns why the workload of the pod has no ready one for a moment, or no cause.
func (f Fate) gapAmong(replicas []Pod) Obstacle {
	servesElsewhere := func(r Pod) bool { return r.Ready && r.Node.Name != f.Pod.Spec.NodeName }
	switch {
	case slices.ContainsFunc(replicas, servesElsewhere), f.Code == AwaitsReplica:
		return Obstacle{}
	case f.Route == HandedOver && pods.ToleratesCordon(f.Pod):
		return Obstacle{Code: ToleratesCordon}
	case f.Route == HandedOver:
		return Obstacle{}
	case len(replicas) > 1 && f.leavesInTurns(len(replicas)):
		return Obstacle{}
	case len(replicas) > 1 && !pods.IsEvicted(f.Pod):
		return Obstacle{Code: EndsWithNode}
	case len(replicas) > 1, f.Code == NotSingle:
		return Obstacle{Code: AllOnOneNode}
	}
	return f.Obstacle
}

// leavesInTurns reports whether a budget or the pace keeps one replica until another one is back.
func (f Fate) leavesInTurns(replicas int) bool {
	if !f.guard.hasBudget {
		return f.Route == Paced
	}
	return pods.IsEvicted(f.Pod) && pods.KeepsAPod(f.guard.evictions, replicas) && f.Route != HeldUp
}

// OverrideOf returns the zero value unless the pace deletes the pod.
func (all Fates) OverrideOf(pod *corev1.Pod) Override {
	if i := slices.IndexFunc(all, func(f Fate) bool { return f.Pod == pod && f.IsOverridden() }); i >= 0 {
		return all[i].Override
	}
	return Override{}
}

func (all Fates) awaitsReplica(pod *corev1.Pod) bool {
	return slices.ContainsFunc(all, func(f Fate) bool { return f.Pod == pod && f.Code == AwaitsReplica })
}
