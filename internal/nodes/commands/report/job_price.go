package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
)

// This file says what it costs that drains wait for Jobs (N-505).

// mayBeAwaited reports whether a drain would wait for a running pod of the workload.
func (r resident) mayBeAwaited() bool {
	return r.isJob() && jobs.ExemptionOf(r.Sample) == jobs.NotExempt
}

// priceOfJobs returns the price of finishJobs in the pool of a plan, and what that pool lacks for it.
func (v poolView) priceOfJobs(all []resident) exposure.JobTerms {
	if !slices.ContainsFunc(all, resident.mayBeAwaited) {
		return exposure.JobTerms{}
	}
	pool := v.objects.NodePool(v.plan.NodePool)
	price := jobTerms(v.pool, cluster.BudgetsForDrift(pool), v.now)
	price.Lacks = v.lackForJobs()
	price.MayReboot = v.mayRebootForDrift()
	// With an old Karpenter, rotations still wait.
	if price.Lacks == "" || price.Lacks == exposure.UpgradeKarpenter {
		price.Idle = idleCapacity(pool, all)
	}
	return price
}

// jobTerms returns the delays that finishJobs causes in a pool. A drifted node that waits uses Karpenter's budget, so the waits of its rounds add up.
func jobTerms(s *rotation.Snapshot, forDrift []terms.NodeBudget, now time.Time) exposure.JobTerms {
	// Files can lack the nodes, and the API server's default for the budgets.
	const usualNodes, defaultPercent = 100, 10
	staying := slices.DeleteFunc(slices.Clone(s.NodeClaims), func(c rotation.NodeClaim) bool { return !c.Deleting.IsZero() })
	nodes := cmp.Or(len(staying), len(s.NodeClaims), usualNodes)
	atATime := 0
	for _, b := range forDrift {
		if b.Starts == nil {
			atATime = min(b.Allows(nodes), cmp.Or(atATime, nodes))
		}
	}
	atATime = cmp.Or(atATime, terms.NodeBudget{Percent: defaultPercent}.Allows(nodes))
	rounds := (nodes + atATime - 1) / atATime
	if s.NodePool.KeepsDrifted {
		rounds = 1
	}
	limit := cmp.Or(s.JobLimit(now), jobs.DefaultLimit)
	wait := min(limit, *cmp.Or(s.NodePool.GracePeriod, &limit))
	return exposure.JobTerms{
		IsEnabled: s.JobLimit(now) > 0, HasNoSurge: hasNoSurge(s),
		LimitSeconds: int(limit.Seconds()), ImageDelaySeconds: rounds * int(wait.Seconds()),
	}
}

// idleCapacity returns what a pool pays for without using it, while one of its drains waits.
func idleCapacity(pool *karpv1.NodePool, all []resident) *exposure.IdleCapacity {
	idle := &exposure.IdleCapacity{}
	if cluster.LongDrainKeepsEmptyNodes(pool) {
		idle.EmptyNodesIn = []string{pool.Name}
	}
	for _, r := range all {
		if !r.mayBeAwaited() {
			continue
		}
		for name, amount := range pods.Requests(r.Sample) {
			// Only the name of an extended resource, such as a GPU, has a domain.
			if strings.Contains(string(name), "/") && !amount.IsZero() {
				idle.Devices = append(idle.Devices, string(name))
			}
		}
	}
	slices.Sort(idle.Devices)
	idle.Devices = slices.Compact(idle.Devices)
	return idle
}

// notesAboutJobs says what finishJobs means in the new policies of a proposal. The snapshots of their pools have the draft.
func (o Objects) notesAboutJobs(p proposal.Proposal, r proposal.Request, all []*inventory.Workload) []string {
	var judged []exposure.Workload
	var basis exposure.Basis
	for _, s := range r.Pools {
		finishesJobs := r.IsGentle || s.JobLimit(r.Now) > 0
		if !finishesJobs || r.Kept[s.Governance.Policy.Name] != nil || slices.Contains(p.LeftOut, s.NodePool.Name) {
			continue
		}
		own := residentsOf(s, all)
		if slices.ContainsFunc(own, resident.mayBeAwaited) {
			pool := o.NodePool(s.NodePool.Name)
			price := jobTerms(s, cluster.BudgetsForDrift(pool), r.Now)
			// The policy is not applied yet.
			price.IsEnabled = false
			price.Idle = idleCapacity(pool, own)
			basis.Jobs = basis.Jobs.Plus(price)
		}
		for _, one := range own {
			if one.isJob() {
				judged = append(judged, exposure.JudgeJob(jobFactsIn(s, one, r.Now)))
			}
		}
	}
	verdict := exposure.NewVerdict(judged, basis)
	notes := verdict.AboutJobs()
	if len(notes) > 1 {
		notes[1] += " Only you can raise finishJobs.limit, because a new image then comes later."
	}
	return append(notes, verdict.Jobs.Advice()...)
}
