package rotation

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/terms"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// A drain that waits for a Job uses up Karpenter's disruption budget, so consolidation should choose another node. But Jobs that overlap must
// not keep a node for ever. So the mark lasts one limit at most, and a pause follows it (N-502).

// jobsPause lets Karpenter choose the node. Its drain then waits for the Jobs that are there, and no new ones come.
const jobsPause = 2 * time.Minute

// noteJobMarks finds the nodes that may be kept ForJobs now.
func (p *Protection) noteJobMarks() {
	s := p.pool
	isAlways := func(b terms.BudgetPeriod) bool { return b.Starts == nil }
	if len(s.jobsUntil) == 0 || slices.ContainsFunc(s.NodePool.NoConsolidation, isAlways) {
		return
	}
	limit, lastInPool := s.JobLimit(p.now), s.endOfLastJob()
	for name, jobsEnd := range s.jobsUntil {
		n := s.Nodes[name]
		// The marks of other nodes would send consolidation to a Job beyond its limit, which has the most work to lose.
		if !p.now.Before(jobsEnd) {
			jobsEnd = lastInPool
		}
		markEnds := record.ReadStamp(n.Annotations, record.AnnotationJobsMarkEnds).At
		// A longer limit or an edit has written such a time.
		if markEnds.After(p.now.Add(limit + record.ClockSkew)) {
			markEnds = time.Time{}
		}
		switch until := times.EarlierOf(jobsEnd, markEnds); {
		case n.Down, !p.now.Before(jobsEnd):
		case n.keptFor() == ForJobs && p.now.Before(markEnds):
			p.awaitsJobs[name] = until
		case n.keptFor() == ForJobs:
		case p.now.Before(markEnds.Add(jobsPause)):
			p.WindowChanges = times.EarlierOf(p.WindowChanges, markEnds.Add(jobsPause))
		default:
			p.awaitsJobs[name] = times.EarlierOf(jobsEnd, p.now.Add(limit))
		}
		p.WindowChanges = times.EarlierOf(p.WindowChanges, p.awaitsJobs[name])
	}
}

// endOfLastJob returns until when a Job is awaited on any node that stays.
func (s *Snapshot) endOfLastJob() (last time.Time) {
	for name, end := range s.jobsUntil {
		if !s.Nodes[name].IsDrained() {
			last = times.LaterOf(last, end)
		}
	}
	return last
}

// withEndOfJobsMark adds to the step of a node when its mark for Jobs ends, or has ended. A new leader goes on from there.
func (p *Protection) withEndOfJobsMark(st Step, isNeeded bool, n Node, why Purpose) (Step, bool) {
	_, isStored := n.Annotations[record.AnnotationJobsMarkEnds]
	limit := p.pool.JobLimit(p.now)
	switch {
	case limit == 0 && isStored:
		if !isNeeded {
			st = Step{Act: ActForgetJobs, On: n.Object, Facts: Facts{Node: n.Name}}
		}
		st.Clear = append(st.Clear, record.AnnotationJobsMarkEnds)
		return st, true
	case why == ForJobs && n.keptFor() != ForJobs:
		st.Set = labels.Merge(st.Set, labels.Set{record.AnnotationJobsMarkEnds: times.FormatTime(p.now.Add(limit))})
	case why != ForJobs && n.keptFor() == ForJobs && limit > 0:
		st.Set = labels.Merge(st.Set, labels.Set{record.AnnotationJobsMarkEnds: times.FormatTime(p.now)})
	}
	return st, isNeeded
}
