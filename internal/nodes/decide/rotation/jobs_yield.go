package rotation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
)

// Package waiters says who suffers from a wait for Jobs. This file tells it what a NodePool knows, and has what a rotation does about it.

// WaitersFor returns the pods that wait for the node of c (N-506).
func (s *Snapshot) WaitersFor(c *NodeClaim, now time.Time) waiters.List {
	host := s.Nodes[c.NodeName].AsHost()
	host.Taints = slices.DeleteFunc(slices.Clone(host.Taints), func(t corev1.Taint) bool {
		return t.Key == taintDisrupted || t.Key == corev1.TaintNodeUnschedulable
	})
	isStarting := func(other NodeClaim) bool {
		return other.Deleting.IsZero() && (!other.Ready || now.Sub(other.ReadySince) < bindTime)
	}
	began := times.EarlierOf(c.Deleting, c.Disrupted)
	if c.isInFlight() {
		began = times.EarlierOf(began, c.StartedAt(now))
	}
	d := waiters.Drain{Node: host, Began: began, IsPoolLaunching: slices.ContainsFunc(s.NodeClaims, isStarting), Cluster: &s.Cluster}
	return d.Waiters(now)
}

// awaitedJobs returns the Jobs on the old node that may still finish.
func (r *Underway) awaitedJobs() (found []*corev1.Pod) {
	limit := r.Pool.JobLimit(r.now)
	if limit == 0 {
		return nil
	}
	for _, pod := range r.Pool.PodsOn(r.node) {
		if !jobs.AwaitedUntil(pod, limit, r.now).IsZero() {
			found = append(found, pod)
		}
	}
	return found
}

// evictJobsInTheWay ends the Jobs for which another pod has waited during the pace (N-508). The other pods go on in steps. A pod that needs the
// whole node gone gains nothing before the deletion, unless the Job itself puts that off.
func (r *Underway) evictJobsInTheWay() (steps []Step) {
	awaited := r.awaitedJobs()
	if len(awaited) == 0 {
		return nil
	}
	on, waiting := r.Pool.OnNode(r.node), r.Pool.WaitersFor(r.Old, r.now)
	for _, job := range awaited {
		w, isInTheWay := waiting.Against(job)
		helpsNow := isInTheWay && !w.IsStillOnNode && (len(w.Needs) > 0 || !on.MayOutlastPace(job))
		isRefused := r.NotEvictable[pods.KeyOf(job).String()] != "" || len(pods.EvictionBlockers([]*corev1.Pod{job}, on.Budgets, r.now)) > 0
		if helpsNow && !isRefused {
			steps = append(steps, r.evictionOf(job))
		}
	}
	return steps
}

// whyJobGoesFirst holds a node while a Job mounts the volume of a workload. The drain could not wait for that Job (N-507).
func (s *Snapshot) whyJobGoesFirst(p *Policy, c *NodeClaim, now time.Time) Reason {
	if p.JobLimit == 0 || c.IsPaced() || c.RequestedRotation() == record.RequestNow {
		return Reason{}
	}
	var last Reason
	for _, w := range (waiters.Drain{Node: place.Node{Name: c.NodeName}, Cluster: &s.Cluster}).SharingVolumes() {
		job := w.Needs[0]
		until := jobs.AwaitedUntil(job, p.JobLimit, now)
		if until.After(last.Until) {
			last = Reason{Code: reason.WorkloadAtRisk, Passes: true, Until: until, Message: fmt.Sprintf("pod %s may finish first, because %s", pods.KeyOf(job), w.Why)}
		}
	}
	if !last.Applies() {
		return Reason{}
	}
	last.Until = times.EarlierOf(last.Until, s.latestStartAfterJob(p, c, now))
	if !now.Before(last.Until) {
		return Reason{}
	}
	return last
}

// latestStartAfterJob returns until when a node has time to wait for such a Job. A backup can run in every window. So a node that needs a new image,
// or has no later window, keeps the second half of its time for the rotation, and for those of other nodes.
func (s *Snapshot) latestStartAfterJob(p *Policy, c *NodeClaim, now time.Time) time.Time {
	o, isOpen := p.Windows.At(now)
	if !isOpen {
		return now
	}
	hasLaterWindow := !o.End.IsZero() && c.ExpireAfter != nil && p.countLaterWindows(c, now, 1) > 0
	if hasLaterWindow && c.Drifted.IsZero() {
		return o.End
	}
	from, to := times.LaterOf(o.Start, c.Drifted), p.latestStart(o, c)
	// A window that never closes counts as one of a day.
	if o.End.IsZero() {
		due, _ := p.DueAfter(s.LifeOf(c))
		from = times.EarlierOf(due, c.Drifted)
		to = from.Add(24 * time.Hour)
	}
	if c.ExpireAfter != nil {
		to = times.EarlierOf(to, c.Deadline().Add(-p.TermsOf(c.Life()).TRot))
	}
	return from.Add(to.Sub(from) / 2)
}
