package report

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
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
	if v.mayRebootForDrift() {
		f.WhyExempt = cmp.Or(f.WhyExempt, "Karpenter has the feature gate InPlaceDrift, and the drain before a reboot cannot wait")
	}
	if r.IsPlaced() && !r.HasLabel {
		deadline := r.Sample.Spec.ActiveDeadlineSeconds
		isForced := v.settings.Drifts && v.gracePeriod != nil
		f.OutlastsDrift = isForced && (deadline == nil || float64(*deadline) > v.gracePeriod.Seconds())
	}
	return exposure.JudgeJob(f)
}

// mayRebootForDrift reports whether Karpenter may drain a node of the pool without a deletion. It launches no node for the other pods then, so
// they could be down for as long as a Job runs. That drain therefore waits for no Job (N-501).
func (v poolView) mayRebootForDrift() bool {
	return v.residents.karpenter.MayRebootForDrift && !v.pool.NodePool.KeepsDrifted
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
	case v.residents.karpenter.NamesNoReason:
		return exposure.UpgradeKarpenter
	}
	return ""
}

// isJob is false for an entry of which nothing says how its pods look.
func (r resident) isJob() bool { return r.Outcome == exposure.Job && r.Sample != nil }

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
