package rotation

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// A rotation moves all other pods as usual, and deletes the NodeClaim. The Jobs then finish in Karpenter's drain, as after a drift (N-501). So no
// Job holds up a node, fails an attempt, or keeps a database from its window. This file has the rest: such a node stops no other rotation (N-503),
// and a drain that cannot wait begins later (N-504).

// JobLimit returns for how long a Job is awaited, or 0. Of policies that tie, the longest limit counts (N-115).
func (s *Snapshot) JobLimit(now time.Time) (limit time.Duration) {
	for _, p := range s.Governance.policies() {
		limit = max(limit, p.JobLimit)
	}
	if limit > 0 && s.IsStopped(now) {
		return 0
	}
	return limit
}

// AddJob notes a Job on a node of the pool.
func (s *Snapshot) AddJob(node string, awaitedUntil time.Time) {
	if s.jobsUntil == nil {
		s.jobsUntil = map[string]time.Time{}
	}
	s.jobsUntil[node] = times.LaterOf(s.jobsUntil[node], awaitedUntil)
}

// WaitForJobs returns what the drain of c grants to Jobs.
func (s *Snapshot) WaitForJobs(c *NodeClaim) jobs.Wait {
	isRotation := c.RotationState() == record.StateDraining && c.RequestedRotation() != record.RequestNow && !s.leavesWithoutSurge(c)
	deletion := jobs.Deletion{Began: c.Deleting, Expires: c.Deadline(), Reason: c.DisruptionReason, IsRotation: isRotation}
	return jobs.WaitIn(deletion, s.JobLimit(c.Deleting))
}

// leavesWithoutSurge reports whether the pods of c may get their new node only when c has gone. A Job would keep them down for as long as it runs.
func (s *Snapshot) leavesWithoutSurge(c *NodeClaim) bool {
	return slices.ContainsFunc(s.Rotations(), func(r *Rotation) bool { return r.Claim == c.Name && !r.Way.Surges })
}

// OnlyJobsUntil returns the zero time unless the NodeClaim is being deleted, and its drain has had nothing else to wait for than Jobs.
func (c *NodeClaim) OnlyJobsUntil() time.Time {
	if c.Deleting.IsZero() {
		return time.Time{}
	}
	return record.ReadStamp(c.Annotations, record.AnnotationOnlyJobsUntil).At
}

// noteDrainsWithJobs finds the nodes whose drains may wait only for Jobs. It asks for nothing.
func (p *Protection) noteDrainsWithJobs() {
	for i := range p.pool.NodeClaims {
		c := &p.pool.NodeClaims[i]
		hasJob := p.now.Before(p.pool.jobsUntil[c.NodeName])
		if hasJob && c.OnlyJobsUntil().IsZero() && p.now.Before(p.pool.WaitForJobs(c).Until) {
			p.drainedWithJobs[c.NodeName] = c
		}
	}
}

// stepsForDrainsWithJobs writes on a NodeClaim that only Jobs are left. Rotations and the commands then need no pods to know that.
func (p *Protection) stepsForDrainsWithJobs() (steps []Step) {
	for node, c := range p.drainedWithJobs {
		until := p.judged[node].onlyJobsUntil
		note := Step{
			Act: ActNoteJobs, On: c.Object, Set: map[string]string{record.AnnotationOnlyJobsUntil: times.FormatTime(until)},
			Facts: Facts{NodeClaim: c.Name, Node: node, Deadline: until},
		}
		steps = append(steps, stepIf(note, !until.IsZero())...)
	}
	return steps
}

// roundsAfterJobs is the part of a terminationGracePeriod that a drain keeps for the DaemonSets.
const roundsAfterJobs = 5 * time.Minute

// drainWouldEndJob keeps a node whose other pods have moved until Karpenter's drain can wait for its Jobs, unless another pod waits for the node.
func drainWouldEndJob(r *Underway) answer {
	limit := r.Pool.JobLimit(r.now)
	if limit == 0 || r.Old.GracePeriod == nil {
		return answer{}
	}
	awaited := r.awaitedJobs()
	if len(awaited) == 0 {
		return answer{}
	}
	var drainFrom time.Time
	var why string
	waiting := r.Pool.WaitersFor(r.Old, r.now)
	for _, pod := range awaited {
		from := jobs.AwaitedUntil(pod, limit, r.now).Add(-max(0, *r.Old.GracePeriod-workload.PodFrom(pod).Grace-roundsAfterJobs))
		if _, isInTheWay := waiting.Against(pod); !isInTheWay && from.After(drainFrom) {
			drainFrom, why = from, fmt.Sprintf("pod %s may finish first, and Karpenter's drain would not wait for that", pods.KeyOf(pod))
		}
	}
	if !drainFrom.After(r.now) || !r.hasTimeForJobs() {
		return answer{}
	}
	return r.waitInSteps(times.EarlierOf(drainFrom, r.mustDeleteClaimBy()), goOn, why)
}

// hasTimeForJobs reports whether the rotation may keep its place in the group. That must cost no pod its window, and no other node its last one.
func (r *Underway) hasTimeForJobs() bool {
	if r.Old.HasWindowPod {
		return false
	}
	var queue []*NodeClaim
	for i := range r.Pool.NodeClaims {
		c := &r.Pool.NodeClaims[i]
		switch {
		case !c.Deleting.IsZero():
		case c.RequestedRotation() == record.RequestNow:
			return false
		case c.ExpireAfter != nil && !c.isInFlight() && r.mayGetTurnInThisWindow(c):
			queue = append(queue, c)
		}
	}
	slices.SortFunc(queue, CompareDeadlines)
	perWindow := max(1, r.policy.ThroughputFor(r.Pool.NodePool).Capacity)
	for ahead, c := range queue {
		latest := c.Deadline().Add(-r.policy.TermsOf(c.Life()).TRot)
		if r.policy.Measure.Continuous && r.now.Add(times.MultiplyDuration(r.policy.JobLimit, ahead+2)).After(latest) {
			return false
		}
		if !r.policy.Measure.Continuous && r.policy.countLaterWindows(c, r.now, 1+ahead/perWindow) <= ahead/perWindow {
			return false
		}
	}
	return true
}

// mayGetTurnInThisWindow is false for a node that its own pods or its owner keep, as far as that is known without a read.
func (r *Underway) mayGetTurnInThisWindow(c *NodeClaim) bool {
	var standing Code
	r.Pool.Knows(func() { standing, _, _ = r.Pool.StandingOf(r.policy, c, r.now) })
	return standing != reason.DrainBlocked && r.Pool.isDue(c, r.policy.lastTurnInWindow(c, r.now))
}
