package report

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/placeholder"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// Package exposure says what can interrupt a workload. This file tells it what a plan knows.

// OutsideWindow returns the second verdict, about the workloads of all plans.
func (a Answer) OutsideWindow() exposure.Verdict {
	var all []exposure.Verdict
	for _, p := range a.Plans {
		all = append(all, p.OutsideWindow)
	}
	return exposure.Join(all...)
}

func (f facts) judgeWorkloads() exposure.Verdict {
	pool, foreseen := f.poolFacts(), f.newDrainForecast()
	rotations := foreseen.rotationFacts()
	var judged []exposure.Workload
	for _, r := range f.census.byPool[f.plan.NodePool] {
		one := exposure.Facts{Name: r.name, Pool: pool, Rotations: rotations, Installation: f.installation, Replicas: r.Replicas}
		one.HandsOver = pool.HandsOver || r.wantsHandOver
		one.MayUseSpot = mayUseSpot(r.pod, f.pool.NodePool.Requirements)
		one.LacksTime = f.lacksTime(r, f.pool.NodePool.GracePeriod, nil)
		one.LacksNode = f.lacksNode(r)
		one.IsForecast = pool.HasPolicy && len(r.places) > 0
		if one.IsForecast {
			one.Forecast = foreseen.drainsOf(r)
		}
		for _, place := range r.places {
			f.addNode(&one, r, place)
		}
		judged = append(judged, exposure.Judge(one))
	}
	basis := f.census.basisOf(f.plan.NodePool)
	if len(judged) > 0 && len(f.pool.NodeClaims) == 0 && !namesCapacityType(f.pool.NodePool.Requirements) {
		basis.Assumed = append(basis.Assumed, "Assumed: on-demand nodes. NodePool "+f.plan.NodePool+" names no capacity type, so Karpenter may also choose spot.")
	}
	relies := slices.ContainsFunc(judged, func(w exposure.Workload) bool { return w.NeedsGentleDrains })
	if relies && f.controller.webhook.Reservation != "" {
		basis.Unchecked = append(basis.Unchecked, "Gentle drains may not work for every pod: tasuki status says why.")
	}
	return exposure.NewVerdict(judged, basis)
}

// addNode adds what a present node says. It can differ from the template of its NodePool.
func (f facts) addNode(to *exposure.Facts, r *resident, place podPlace) {
	const key = karpv1.CapacityTypeLabelKey
	c := place.claim
	to.MayUseSpot = to.MayUseSpot || cmp.Or(f.pool.Nodes[c.NodeName].Labels[key], c.Labels[key]) == karpv1.CapacityTypeSpot
	to.Expires = to.Expires || c.ExpireAfter != nil
	to.ForcesPods = to.ForcesPods || c.GracePeriod != nil
	to.LacksTime = to.LacksTime || f.lacksTime(r, c.GracePeriod, f.pool.PodsOn(c.NodeName))
	to.CrashesOnDrifted = to.CrashesOnDrifted || !c.Drifted.IsZero() && f.pool.WindowPodsCrash(c.NodeName, f.now)
}

// lacksTime reports whether the grace period of a node, which may be nil, cuts the wait for a budget or for the webhook short.
func (f facts) lacksTime(r *resident, ofNode *time.Duration, onNode []*corev1.Pod) bool {
	if ofNode == nil {
		return false
	}
	if r.Fewest > 1 {
		onNode = nil // a budget leaves no time to later rounds
	}
	fresh := &corev1.Pod{Spec: r.pod.Spec} // without a hand-over that is under way
	fresh.Spec.TerminationGracePeriodSeconds = cmp.Or(fresh.Spec.TerminationGracePeriodSeconds, new(int64(corev1.DefaultTerminationGracePeriodSeconds)))
	end := workload.Evictions{NodeEnds: f.now.Add(*ofNode)}.EndOfDelay(fresh, onNode, f.now)
	wait := end.Sub(f.now)
	if r.Fewest > 1 && wait > pods.LongestDelay-time.Second { // only the webhook gives up that early
		wait = *ofNode - time.Duration(*fresh.Spec.TerminationGracePeriodSeconds)*time.Second
	}
	return wait < r.timeToStart()
}

// lacksNode reports whether a successor that needs a new node comes too late for gentle drains. Without a policy, nothing says how long a launch takes.
func (f facts) lacksNode(r *resident) bool {
	p := f.pool.Governance.ForGentleDrains()
	if p == nil {
		return true
	}
	launch := p.UsualDurations(record.MeasuredDurations(f.pool.NodePool.Annotations), nil).Surge
	return launch > pods.LongestDelay-r.timeToStart()
}

// mayUseSpot reports whether the pod or its NodePool asks for spot. If neither names a capacity type, only the nodes can show that.
func mayUseSpot(pod *corev1.Pod, ofPool []placeholder.Requirement) bool {
	const key = karpv1.CapacityTypeLabelKey
	if !namesCapacityType(ofPool) && placeholder.Accepts(pod, key, karpv1.CapacityTypeOnDemand) {
		return false
	}
	return placeholder.Accepts(pod, key, karpv1.CapacityTypeSpot) && placeholder.Allows(ofPool, key, karpv1.CapacityTypeSpot)
}

func namesCapacityType(ofPool []placeholder.Requirement) bool {
	return slices.ContainsFunc(ofPool, func(r placeholder.Requirement) bool { return r.Key == karpv1.CapacityTypeLabelKey })
}

// validPolicy returns nil unless one valid policy governs the pool.
func (f facts) validPolicy() *rotation.Policy {
	if p := f.pool.Governance.Policy; p != nil && p.Invalid == "" {
		return p
	}
	return nil
}

func (f facts) poolFacts() exposure.Pool {
	n, valid := f.pool.NodePool, f.validPolicy()
	to := times.LaterOf(f.to, f.now.AddDate(0, 0, DefaultDays)) // a short plan could miss the day on which a budget is open
	pool := exposure.Pool{
		Consolidates: !n.OptsOut && !n.Static && !finding.IsConfined(valid, n.NoConsolidation, f.now, to),
		Drifts:       !n.OptsOut && !finding.IsConfined(valid, n.NoDrift, f.now, to),
		Expires:      n.ExpireAfter != nil || n.AutoMode,
		ForcesPods:   n.GracePeriod != nil,
		IsAlwaysOpen: isInOneWindow(valid, f.now, to),
		HasNoSurge:   n.Static,
	}
	isScheduled := func(b terms.BudgetPeriod) bool { return b.Starts != nil }
	pool.HasBudgetHours = slices.ContainsFunc(slices.Concat(n.NoConsolidation, n.NoDrift), isScheduled)
	if p := f.pool.Governance.ForGentleDrains(); p != nil {
		pool.HasPolicy, pool.HandsOver = true, p.HandsOver
		pool.Paces, pool.HasNoSurge = p.Way().Paced, !p.Way().Surges
	}
	return pool
}

// installation goes by the status of a policy. Before there is one, the chart shows its values: in its pods, or in its rendered Deployment.
func (o Objects) installation(ctx context.Context, controller presence) exposure.Installation {
	status, webhook := o.published(), controller.webhook
	if o.fromFiles {
		webhook = cluster.FindWebhookPath(ctx, o.live, status)
	}
	found := exposure.Installation{
		IsAbsent: controller.absence != "", MovesPods: o.MayMovePods() || webhook.IsWanted,
		HasWebhook: webhook.IsWanted, IsWebhookBroken: webhook.IsWanted && (webhook.WhyBroken != "" || controller.fault != ""),
	}
	if status.ObservedGeneration > 0 {
		return found
	}
	found.HasWebhook = slices.ContainsFunc(o.Pods, cluster.DrainsGently)
	for _, d := range o.drafts {
		if cluster.MovesPods(*d.pod) {
			found.MovesPods, found.HasWebhook = true, cluster.DrainsGently(*d.pod)
		}
	}
	return found
}
