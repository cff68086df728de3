package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// tier says when a pod moves in a paced drain (N-281). Karpenter, too, evicts critical pods after all others.
type tier int

const (
	replicas tier = iota // ready pods of workloads with several
	singles              // single replicas, jobs, and pods that are not ready or have no owner
	criticalReplicas
	criticalSingles
)

// StepSize returns how many replicas of a workload without a budget may be missing in a paced drain (N-281).
func StepSize(replicas int) int { return max(1, replicas/4) }

// Pace chooses the pods that leave a node in steps.
type Pace struct {
	*Ledger
	On           *pods.OnNode
	Fates        func() Fates
	LastEvicted  string            // the first pod of the last step; empty before the first step
	NotEvictable map[string]string // the pods that the cluster does not let tasuki evict
	IsProven     bool              // a hand-over has shown that pods start on the new node, so no single replica waits for that

	// ChangesImage is set if the node has drifted. A new image can suit one workload and not the next, so no pod proves it for another one.
	ChangesImage bool

	// Leaving returns the other nodes that Karpenter drains. Their pods can go at any moment.
	Leaving func() map[string]bool

	// MovesInWindow reports whether a pod has the label, or is held by the policy. It may be nil.
	MovesInWindow func(*corev1.Pod) bool
	// WhyOverrideWaits says what other nodes have against the deletion of a pod now, or returns "".
	WhyOverrideWaits func() string
	// IsOver leaves all pods to Karpenter but those whose budgets are overridden, which it could not evict.
	IsOver bool
}

// Step is what a paced drain can do now.
type Step struct {
	Pods     []*corev1.Pod // to evict
	WaitsFor []string      // empty if nothing is left to move
	Override Override      // if it applies, the step has one pod, and deletes it
}

// Left returns the pods that still have to move, by name. It leaves to Karpenter what may not be evicted, and what has come to the node in spite of
// the cordon, because that would come back.
func (p Pace) Left() []*corev1.Pod { return p.leftOf(p.Fates()) }

func (p Pace) leftOf(fates Fates) (left []*corev1.Pod) {
	for _, pod := range fates.Along(Paced) {
		if !pod.CreationTimestamp.After(p.Began) && !p.waitsInVain(pod) {
			left = append(left, pod)
		}
	}
	slices.SortFunc(left, func(a, b *corev1.Pod) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	return left
}

// waitsInVain reports whether a pod is the last ready one of a workload without a budget, and no other one is expected any more. No step takes such a
// pod, so N-29 decides when the others have left.
func (p Pace) waitsInVain(pod *corev1.Pod) bool {
	e, ok := p.entryOf(pod)
	if !ok || e.before != 1 || e.Ready != 1 || e.fullSize() < 2 || !slices.Contains(p.On.Unguarded, pod) {
		return false
	}
	isExpected := func(other Pod) bool {
		standsBy := other.Health == pods.Steady && p.Now.Sub(other.Since) >= pods.ShortWait
		return other.Terminating || (other.IsOnItsWay(p.Now) && !standsBy)
	}
	isAboutToCreate := e.uncreated() > 0 && p.Now.Sub(p.LastStep) < silenceTime
	return !isAboutToCreate && !slices.ContainsFunc(e.Pods, isExpected)
}

// Next chooses the pods of the first tier that can go now.
func (p Pace) Next() Step {
	byTier := make([][]*corev1.Pod, criticalSingles+1)
	fates := p.Fates()
	isOverridden := func(pod *corev1.Pod) bool { return fates.OverrideOf(pod).Applies() }
	for _, pod := range p.leftOf(fates) {
		if t := p.tierOf(pod); !p.IsOver || isOverridden(pod) {
			byTier[t] = append(byTier[t], pod)
		}
	}
	first := tier(slices.IndexFunc(byTier, func(some []*corev1.Pod) bool { return len(some) > 0 }))
	if first < 0 {
		return Step{}
	}
	if why := p.whyTierWaits(first); len(why) > 0 {
		return Step{WaitsFor: why}
	}
	evicted := slices.DeleteFunc(slices.Clone(byTier[first]), isOverridden)
	if len(evicted) == 0 {
		return p.override(byTier[first][0], fates)
	}
	step := p.takeAllowed(evicted, fates)
	if first == singles || first == criticalSingles {
		step.Pods = p.withOneHeld(p.oneFirst(step.Pods))
	}
	return step
}

// override returns the step that deletes a pod, unless its node would stay anyway (N-513).
func (p Pace) override(pod *corev1.Pod, fates Fates) Step {
	if blockers := fates.Blockers(); len(blockers) > 0 {
		return Step{WaitsFor: []string{blockers[0].String()}}
	}
	if why := p.WhyOverrideWaits(); why != "" {
		return Step{WaitsFor: []string{why}}
	}
	return Step{Pods: []*corev1.Pod{pod}, WaitsFor: []string{fmt.Sprintf("pod %s moves next", pods.KeyOf(pod))}, Override: fates.OverrideOf(pod)}
}

// isHeldSingle reports whether the pod is a single replica that moves only in a window. No other pod proves that its volume mounts on the new node.
func (p Pace) isHeldSingle(pod *corev1.Pod) bool {
	e, ok := p.entryOf(pod)
	return p.MovesInWindow != nil && p.MovesInWindow(pod) && (!ok || e.fullSize() < 2)
}

// withOneHeld leaves only one such pod in a step. It prefers one whose eviction was not just refused.
func (p Pace) withOneHeld(all []*corev1.Pod) []*corev1.Pod {
	var chosen *corev1.Pod
	for _, pod := range all {
		if p.isHeldSingle(pod) && (chosen == nil || pods.KeyOf(chosen).String() == p.LastEvicted) {
			chosen = pod
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(pod *corev1.Pod) bool { return pod != chosen && p.isHeldSingle(pod) })
}

func (p Pace) tierOf(pod *corev1.Pod) tier {
	t := replicas
	if pods.IsCritical(pod) {
		t = criticalReplicas
	}
	isProven := p.IsProven && !p.ChangesImage && !p.isHeldSingle(pod)
	if e, ok := p.entryOf(pod); !isProven && (!ok || e.fullSize() < 2 || !pods.IsReady(pod) && !e.Ordered) { // an ordered workload waits for such a pod
		t++
	}
	return t
}

// whyTierWaits says what is unfinished about the pods before a tier.
func (p Pace) whyTierWaits(t tier) []string {
	for _, pod := range p.On.Pods {
		if t >= criticalReplicas && pods.IsEvicted(pod) && !pods.IsCritical(pod) && pods.IsShuttingDown(pod, p.Now) {
			return []string{fmt.Sprintf("pod %s shuts down, and critical pods leave after it", pods.KeyOf(pod))}
		}
	}
	if t == replicas || p.LastEvicted == "" {
		return nil
	}
	return p.Missing()
}

// oneFirst returns only one single replica, unless an earlier step has shown that pods start on the new node, and the image is the same. One whose
// eviction was refused does not count.
func (p Pace) oneFirst(all []*corev1.Pod) (step []*corev1.Pod) {
	isRefused := func(pod *corev1.Pod) bool { return pods.KeyOf(pod).String() == p.LastEvicted }
	if i := slices.IndexFunc(all, isRefused); i >= 0 {
		step = []*corev1.Pod{all[i]}
	} else if p.LastEvicted != "" && p.NotEvictable[p.LastEvicted] == "" && !p.ChangesImage {
		return all
	}
	for _, pod := range all {
		if e, ok := p.entryOf(pod); ok && e.before > 0 && !isRefused(pod) {
			return append(step, pod)
		}
	}
	return all
}

// takeAllowed returns as many of the pods as their PodDisruptionBudgets allow, or else the steps of their workloads.
func (p Pace) takeAllowed(all []*corev1.Pod, fates Fates) (step Step) {
	budgets, spare, leaving := slices.Clone(p.On.Budgets), map[pods.Workload]int{}, p.Leaving()
	for _, pod := range all {
		var why []string
		for _, b := range pods.EvictionBlockers([]*corev1.Pod{pod}, budgets, p.Now) {
			why = append(why, b.String())
		}
		if fates.awaitsReplica(pod) {
			why = append(why, fmt.Sprintf("pod %s waits until another pod of %s has started", pods.KeyOf(pod), workloadOf(pod)))
		}
		budget := slices.IndexFunc(budgets, func(b pods.Budget) bool { return b.Selects(pod) })
		switch e, ok := p.entryOf(pod); {
		case len(why) > 0, !pods.IsReady(pod):
		case budget >= 0:
			budgets[budget].Allowed--
		case ok && e.fullSize() > 1:
			if _, counted := spare[e.Workload]; !counted {
				spare[e.Workload] = e.spare(leaving)
			}
			if spare[e.Workload]--; spare[e.Workload] < 0 {
				why = []string{fmt.Sprintf("the next step of %s waits, because %d of its %d pods are available", e.Workload, e.staying(leaving), e.fullSize())}
			}
		}
		if len(why) == 0 {
			step.Pods, why = append(step.Pods, pod), []string{fmt.Sprintf("pod %s moves next", pods.KeyOf(pod))}
		}
		if len(step.WaitsFor) == 0 {
			step.WaitsFor = why
		}
	}
	return step
}

// fullSize is wants without a guess: an operator that is only slow must not lose one more pod each time that it looks scaled down.
func (e entry) fullSize() int {
	if e.Counted {
		return max(e.Replicas, e.before)
	}
	return e.Replicas
}

// staying returns how many pods are available on nodes that are not leaving.
func (e entry) staying(leaving map[string]bool) int {
	return e.count(func(p Pod) bool { return p.Ready && !e.isSettling(p) && !leaving[p.Node.Name] })
}

// spare returns how many more ready pods may be evicted now (N-281). The last available one never goes.
func (e entry) spare(leaving map[string]bool) int {
	l, full := e.ledger, e.fullSize()
	// An ordered set creates no successor while a member starts. One that fails holds up the later members by itself (N-156).
	failing := e.count(func(p Pod) bool { return p.Fails(l.Now) })
	if e.Ordered && e.Ready+failing < full {
		return 0
	}
	// Its pods leave one node at a time. So it never misses more than in Karpenter's drain of that node.
	longDown := e.count(func(p Pod) bool { return e.isDown(p) && times.HasPassed(p.Created.Add(pods.RecoveryTime), l.Now) })
	if e.isShared() && e.available() < e.needs(longDown) {
		return 0
	}
	// Replicas that were missing before the drain, and still are, do not use up the step.
	sick := e.count(func(p Pod) bool { return !p.Ready && (e.isBystander(p) || p.Fails(l.Now)) })
	missingBefore, stillMissing := max(0, full-e.before), sick+max(0, full-e.existing())
	size, staying := full-min(missingBefore, stillMissing), e.staying(leaving)
	onTheirWay := max(0, size-staying)
	return min(StepSize(size)-onTheirWay, staying-1)
}
