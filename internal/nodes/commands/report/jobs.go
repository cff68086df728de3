package report

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Package exposure says which Jobs finish. This file tells it what a plan knows, and finds the Jobs that a drain waits for now.

var whyExempt = map[jobs.Exemption]string{
	jobs.NeverEnds:      "its restartPolicy is Always",
	jobs.HasOwnMark:     "it has its own karpenter.sh/do-not-disrupt",
	jobs.ToleratesDrain: "it tolerates the taints of a drain",
}

// jobFacts returns what a Job declares, and how long nodes with these terminationGracePeriods let it run. A period can be nil.
func jobFacts(r resident, limit time.Duration, periods []*time.Duration, now time.Time) exposure.JobFacts {
	f := exposure.JobFacts{
		Subject: r.Subject, Limit: limit,
		Needs: r.RunTime.Lasts, Evidence: r.RunTime.Evidence, WhyExempt: whyExempt[jobs.ExemptionOf(r.Sample)],
	}
	if r.SkipsWebhook != exposure.No {
		f.WhyExempt = "the webhook for gentle drains may leave it out"
	}
	isUnprotected := func(pod *corev1.Pod) bool { return !pods.HasDoNotDisrupt(pod, now) }
	f.LacksAnnotation = r.IsPlaced() && !r.HasLabel && slices.ContainsFunc(r.Pods, isUnprotected)
	f.Granted = f.Limit
	for _, period := range periods {
		if period != nil {
			f.Granted = min(f.Granted, gentle.TimeForJob(gentle.OnAnyNode().EndingAt(now.Add(*period)), r.Sample, f.Limit, now))
		}
	}
	return f
}

func jobFactsIn(s *rotation.Snapshot, r resident, now time.Time) exposure.JobFacts {
	periods := []*time.Duration{s.NodePool.GracePeriod}
	for _, place := range r.places {
		periods = append(periods, place.claim.GracePeriod)
	}
	f := jobFacts(r, cmp.Or(s.JobLimit(now), jobs.DefaultLimit), periods, now)
	if hasNoSurge(s) {
		f.WhyExempt = cmp.Or(f.WhyExempt, "a rotation without a surge cannot wait")
	}
	return f
}

func hasNoSurge(s *rotation.Snapshot) bool {
	p := s.Governance.Policy
	return p != nil && !p.Way().Surges
}

// finishesJobsByDefault reports whether the policy lets Jobs finish as soon as the chart has gentle drains.
func finishesJobsByDefault(s *rotation.Snapshot) bool {
	p := s.Governance.Policy
	return p != nil && p.FinishesJobsByDefault
}

func (v poolView) judgeJob(r resident) exposure.Workload {
	f := jobFactsIn(v.pool, r, v.now)
	f.Lacks = v.lackForJobs()
	if r.IsPlaced() && !r.HasLabel {
		deadline := r.Sample.Spec.ActiveDeadlineSeconds
		isForced := v.settings.Drifts && v.gracePeriod != nil
		f.OutlastsDrift = isForced && (deadline == nil || float64(*deadline) > v.gracePeriod.Seconds())
	}
	return exposure.JudgeJob(f)
}

// lackForJobs returns the first step after which the drains of the pool wait for a Job, or "".
func (v poolView) lackForJobs() exposure.Action {
	switch installed := v.installation; {
	case v.settings.IsStopped:
		return exposure.Unfreeze
	case v.pool.JobLimit(v.now) == 0 && !finishesJobsByDefault(v.pool):
		return exposure.SetFinishJobs
	case installed.IsAbsent:
		return exposure.StartController
	case !installed.HasWebhook:
		return exposure.SetGentleDrains
	case installed.IsWebhookBroken != exposure.No:
		return exposure.RepairWebhook
	case v.residents.hasOldKarpenter:
		return exposure.UpgradeKarpenter
	}
	return ""
}

// isJob is false for an entry of which nothing says how its pods look.
func (r resident) isJob() bool { return r.Outcome == exposure.Job && r.Sample != nil }

// jobTerms returns the price of finishJobs in a pool. A drifted node that waits uses Karpenter's budget, so the waits of its rounds add up.
func jobTerms(s *rotation.Snapshot, all []resident, now time.Time) exposure.JobTerms {
	if !slices.ContainsFunc(all, func(r resident) bool { return r.isJob() && jobs.ExemptionOf(r.Sample) == jobs.NotExempt }) {
		return exposure.JobTerms{}
	}
	// Files can lack the nodes, and the API server's default for the budgets.
	const usualNodes, defaultPercent = 100, 10
	staying := slices.DeleteFunc(slices.Clone(s.NodeClaims), func(c rotation.NodeClaim) bool { return !c.Deleting.IsZero() })
	nodes := cmp.Or(len(staying), len(s.NodeClaims), usualNodes)
	atATime := 0
	for _, b := range s.NodePool.NodeBudgets {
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

// notesAboutJobs says what finishJobs means in the new policies of a proposal. The snapshots of their pools have the draft.
func notesAboutJobs(p proposal.Proposal, r proposal.Request, all []*inventory.Workload) []string {
	var judged []exposure.Workload
	var basis exposure.Basis
	for _, s := range r.Pools {
		if !r.IsGentle || r.Kept[s.Governance.Policy.Name] != nil || slices.Contains(p.LeftOut, s.NodePool.Name) {
			continue
		}
		own := residentsOf(s, all)
		basis.Jobs = basis.Jobs.Plus(jobTerms(s, own, r.Now))
		for _, one := range own {
			if one.isJob() {
				judged = append(judged, exposure.JudgeJob(jobFactsIn(s, one, r.Now)))
			}
		}
	}
	notes := exposure.NewVerdict(judged, basis).AboutJobs()
	if len(notes) > 1 {
		notes[1] += " Only you can raise finishJobs.limit, because a new image then comes later."
	}
	return notes
}

// findAwaitedJobs covers Karpenter's drains, and the rotations that have moved all other pods.
func findAwaitedJobs(s *rotation.Snapshot, all []resident, now time.Time) (found []exposure.AwaitedJobs) {
	for _, r := range all {
		for _, place := range r.places {
			c := place.claim
			until := s.WaitForJobs(c).For(place.pod, now)
			if c.IsPaced() && c.Deleting.IsZero() {
				until = jobs.AwaitedUntil(place.pod, s.JobLimit(now), now)
			}
			if until.IsZero() {
				continue
			}
			at := slices.IndexFunc(found, func(a exposure.AwaitedJobs) bool { return a.NodeClaim == c.Name })
			if at < 0 {
				at = len(found)
				found = append(found, exposure.AwaitedJobs{NodeClaim: c.Name, Node: c.NodeName})
			}
			found[at].Jobs = slices.Compact(append(found[at].Jobs, r.Name))
			found[at].Until = times.LaterOf(found[at].Until, times.EarlierOf(until, c.ForcedAt).UTC())
		}
	}
	slices.SortFunc(found, func(a, b exposure.AwaitedJobs) int { return cmp.Compare(a.Node, b.Node) })
	return found
}
