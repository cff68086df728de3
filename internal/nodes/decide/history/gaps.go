package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
)

// gapSlack is how far apart two records of the same moment may be.
const gapSlack = 2 * time.Second

// WithRecords gives each record to the entry of its node. A node without one gets an entry that is Drained.
func WithRecords(all []Entry, records []gaps.Record) []Entry {
	ofNode := map[string][]int{}
	var withOwnGaps []int
	for i, e := range all {
		ofNode[e.Node] = append(ofNode[e.Node], i)
		if len(e.Gaps) > 0 {
			withOwnGaps = append(withOwnGaps, i)
		}
	}
	for _, r := range slices.SortedStableFunc(slices.Values(records), func(a, b gaps.Record) int { return a.Time.Compare(b.Time) }) {
		isNameless := r.Event == gaps.HandOver && r.Name == "" // as ef18794 has stored it
		if isNameless || (r.Event == gaps.Gap && completeOwnGap(all, withOwnGaps, r)) {
			continue
		}
		at := slices.IndexFunc(ofNode[r.Node], func(i int) bool { return all[i].includes(r) })
		if at < 0 {
			at = len(ofNode[r.Node])
			ofNode[r.Node] = append(ofNode[r.Node], len(all))
			all = append(all, Entry{Time: r.Time, NodePool: r.NodePool, NodeClaim: r.NodeClaim, Node: r.Node, Outcome: Drained, Reason: string(r.Cause)})
		}
		all[ofNode[r.Node][at]].add(r)
	}
	return all
}

func (e *Entry) add(r gaps.Record) {
	prevent := func(by Means) {
		e.Prevented = append(e.Prevented, Prevented{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Time: r.Time, By: by, Cause: r.Cause})
	}
	switch r.Event {
	case gaps.Gap:
		e.Gaps = append(e.Gaps, e.gapFrom(r))
	case gaps.LostMajority:
		e.LostMajorities = append(e.LostMajorities, LostMajority{e.gapFrom(r), r.Ready, r.Replicas})
	case gaps.EndedJob:
		e.addJob(r)
	case gaps.HandOver:
		prevent(ByHandOver)
	case gaps.Turn:
		prevent(ByTurn)
	case gaps.FinishedJob:
		prevent(ByWait)
	}
}

// addJob names each Job once. During an upgrade, a replica of ef18794 can have written it into the entry itself.
func (e *Entry) addJob(r gaps.Record) {
	at := slices.IndexFunc(e.EndedJobs, func(j Job) bool {
		return j.Namespace == r.Namespace && j.Name == r.Name && cmp.Or(j.Kind, "Job") == r.Kind
	})
	if at < 0 {
		at = len(e.EndedJobs)
		e.EndedJobs = append(e.EndedJobs, Job{Namespace: r.Namespace, Name: r.Name, Time: r.Time})
	}
	job := &e.EndedJobs[at]
	if job.Pods == 0 {
		job.Kind, job.Cause, job.InWindow = r.Kind, r.Cause, new(r.InWindow)
	}
	job.Pods++
}

// HasInterruptions reports whether the drain of the node has harmed a workload.
func (e Entry) HasInterruptions() bool { return len(e.Gaps)+len(e.LostMajorities)+len(e.EndedJobs) > 0 }

// completeOwnGap reports whether one of some entries has the gap already, as after an upgrade in the middle of a drain. That gap keeps its
// recorded time, and gets the cause and the end of r.
func completeOwnGap(all []Entry, some []int, r gaps.Record) bool {
	for _, i := range some {
		e := all[i]
		at := slices.IndexFunc(e.Gaps, func(g Gap) bool { return g.Cause == "" && g.isRecordOf(r, e) })
		if at < 0 {
			continue
		}
		g := &e.Gaps[at]
		g.Cause, g.InWindow = r.Cause, new(r.InWindow)
		if hasEnd := g.Duration != "" && !g.IsOpen; !hasEnd && !r.Lasts() {
			g.Duration = (r.Time.Sub(g.Time) + time.Duration(r.Seconds)*time.Second).String()
			g.IsOpen = r.IsCut
		}
		return true
	}
	return false
}

// oneDrain is how long after its first record a drain of the same kind counts as the same one. A node of a group is drained again and again.
const oneDrain = time.Hour

// includes reports whether a record on the node of the entry belongs to it.
func (e Entry) includes(r gaps.Record) bool {
	switch {
	case e.Outcome.IsOfAttempt():
		return e.wasUnderWay(r.Time)
	case e.Outcome == Drained:
		return e.NodeClaim == r.NodeClaim && e.Reason == string(r.Cause) && r.Time.Sub(e.Time) < oneDrain
	}
	return e.NodeClaim == r.NodeClaim && !r.Time.Before(e.Time.Add(-gapSlack))
}

// gapFrom gives a gap that outlasts its attempt the length that it had at the end of that.
func (e Entry) gapFrom(r gaps.Record) Gap {
	g := Gap{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Time: r.Time, Cause: r.Cause, InWindow: new(r.InWindow), IsOpen: r.Lasts() || r.IsCut}
	g.OverriddenBudget = r.Budget
	switch {
	case !r.Lasts():
		g.Duration = (time.Duration(r.Seconds) * time.Second).String()
	case e.Outcome == NotRecovered:
		g.Duration = max(0, e.End().Sub(r.Time)).String()
	}
	return g
}

// isRecordOf reports whether a gap in the entry of an earlier release is the same as r. That release records a gap when the drain begins,
// and the pod may leave later.
func (g Gap) isRecordOf(r gaps.Record, in Entry) bool {
	if g.Namespace != r.Namespace || g.Name != r.Name || r.Time.Before(g.Time.Add(-gapSlack)) {
		return false
	}
	length, err := time.ParseDuration(g.Duration)
	if err != nil {
		return in.wasUnderWay(r.Time)
	}
	return r.Time.Before(g.Time.Add(max(length, gapSlack)))
}

// wasUnderWay reports whether the entry is an attempt that had begun at a time, and had not ended.
func (e Entry) wasUnderWay(at time.Time) bool {
	hadEnded := e.Outcome != Running && at.After(e.End().Add(gapSlack))
	return e.Outcome.IsOfAttempt() && !at.Before(e.Time) && !hadEnded
}
