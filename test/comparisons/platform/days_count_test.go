package platform

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// cause says what has ended a pod.
type cause string

const (
	byConsolidation cause = "consolidation"
	byDrift         cause = "drift"
	byExpiry        cause = "expiry"
	byRotation      cause = "rotation"
	byUnknown       cause = "unknown"
	byRelease       cause = "release"
)

// countGaps adds the gaps and lost majorities that the record has gained since the last call.
func (w *week) countGaps(inWindow bool) {
	from := w.countedUntil
	for _, c := range w.clusters {
		for _, app := range c.workloads {
			pods := w.record.App(c.name, app.name)
			for _, gap := range pods.Gaps(from) {
				w.countGap(c, app, gap, counted{Kind: interruption.Gap, InWindow: inWindow})
			}
			if !app.isStateful || app.replicas < 3 {
				continue
			}
			for _, gap := range pods.Below(app.replicas/2+1, from) {
				w.countGap(c, app, gap, counted{Kind: interruption.LostMajority, InWindow: inWindow})
			}
		}
	}
}

func (w *week) countGap(c cluster, app workload, gap kit.Gap, one counted) {
	one.Workload, one.Cause, one.Length = app.name, w.causeOf(c, app, gap), gap.Length.Round(time.Millisecond)
	w.add(c, one, gap.From)
	if one.Cause == byRelease && app.isHeld() {
		w.countRestart(c, app, gap)
	}
	if gap.From.After(w.countedUntil) {
		w.countedUntil = gap.From
	}
}

// countEndedJobs adds each pod of a Job that was deleted while it ran. Only drains delete such pods here.
func (w *week) countEndedJobs(inWindow bool) {
	isEnded := func(pod *corev1.Pod) bool {
		return pod.Labels[batchv1.JobNameLabel] != "" && pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp != nil
	}
	for v, pod := range lab.VersionsOf(w.History, isEnded) {
		if w.endedPods.Has(pod.UID) {
			continue
		}
		w.endedPods.Insert(pod.UID)
		c := w.clusters[slices.IndexFunc(w.clusters, func(c cluster) bool { return c.name == pod.Namespace })]
		why := w.causeOfDrain(pod.Spec.NodeName, v.Seen)
		w.add(c, counted{Kind: interruption.EndedJob, Workload: pod.Labels[batchv1.JobNameLabel], Cause: why, InWindow: inWindow}, v.Seen)
	}
}

func (w *week) add(c cluster, one counted, at time.Time) {
	result := w.result.Of[c.setUp()]
	result.Interruptions = append(result.Interruptions, one)
	if !c.setUp().hasTasuki() {
		return
	}
	if one.Cause != byRelease {
		w.printf("%s at %s: %+v", c.name, at.Format(time.TimeOnly), one)
	}
	w.compareWithHistory(c, one, at)
}

// countRestart notes whether the next pod of a workload came to the node on which the gap began.
func (w *week) countRestart(c cluster, app workload, gap kit.Gap) {
	result := w.result.Of[c.setUp()]
	result.Restarts++
	isReady := func(p *corev1.Pod) bool {
		return p.Namespace == c.name && p.Labels["app"] == app.name && lab.IsReady(p)
	}
	for v, pod := range lab.VersionsOf(w.History, isReady) {
		if !v.Seen.After(gap.From) {
			continue
		}
		if pod.Spec.NodeName == gap.Node {
			result.Returns++
		} else if c.setUp().hasTasuki() {
			w.printf("%s stopped on node %s at %s, and came to node %s", c.key(app), gap.Node, gap.From.Format(time.TimeOnly), pod.Spec.NodeName)
		}
		return
	}
}

// causeOf judges by the pod and its NodeClaim, and not by the history of tasuki.
func (w *week) causeOf(c cluster, app workload, gap kit.Gap) cause {
	pod := &corev1.Pod{}
	for v, p := range lab.VersionsOf(w.History, func(p *corev1.Pod) bool { return p.Spec.NodeName == gap.Node }) {
		if v.Seen.Equal(gap.From) {
			pod = p
		}
	}
	isEvicted := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.DisruptionTarget })
	isOutdated := pod.Annotations[versionAnnotation] != w.versions[c.key(app)]
	if isOutdated && !isEvicted {
		return byRelease
	}
	return w.causeOfDrain(gap.Node, gap.From)
}

func (w *week) causeOfDrain(node string, at time.Time) cause {
	claim := &karpv1.NodeClaim{}
	for v, nc := range lab.VersionsOf(w.History, func(nc *karpv1.NodeClaim) bool { return nc.Status.NodeName == node }) {
		if v.Seen.Before(at) {
			claim = nc
		}
	}
	switch {
	case w.expired.Has(claim.Name):
		return byExpiry
	case isDisrupted(claim) && claim.DeepCopy().StatusConditions().Get(karpv1.ConditionTypeDisruptionReason).Reason == string(karpv1.DisruptionReasonDrifted):
		return byDrift
	case isDisrupted(claim):
		return byConsolidation
	case claim.Annotations[record.AnnotationState] != "":
		return byRotation
	default:
		return byUnknown
	}
}

func isDisrupted(claim *karpv1.NodeClaim) bool {
	return claim.DeepCopy().StatusConditions().IsTrue(karpv1.ConditionTypeDisruptionReason)
}

// priceOf returns 0 before the launch.
func priceOf(claim *karpv1.NodeClaim) (price float64) {
	_, _ = fmt.Sscan(claim.Labels[priceLabel], &price)
	return price
}

// costOf returns the price of the NodeClaims in a part of a day that began at that time.
func (r *run) costOf(c cluster, began time.Time, hours float64) (bill float64) {
	type life struct {
		from, until time.Time
		price       float64
	}
	end, lives := began.Add(time.Duration(hours*float64(time.Hour))), map[string]life{}
	for v, claim := range lab.VersionsOf(r.History, func(claim *karpv1.NodeClaim) bool {
		return slices.Contains(c.pools(), claim.Labels[karpv1.NodePoolLabelKey])
	}) {
		l := life{from: claim.CreationTimestamp.Time, until: end, price: priceOf(claim)}
		if v.Deleted {
			l.until = v.Seen
		}
		lives[claim.Name] = l
	}
	for _, l := range lives {
		if l.from.Before(began.Truncate(time.Second)) {
			l.from = began
		}
		bill += max(0, l.until.Sub(l.from).Hours()) * l.price
	}
	return bill
}
