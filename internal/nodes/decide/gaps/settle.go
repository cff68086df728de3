package gaps

import (
	"cmp"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Each loss of a pod ends as a record, as no matter for the record, or as a doubt (N-462). Until then it is undecided.

// News is what the Tracker has decided since it was last asked, and what it needs to decide more.
type News struct {
	Records []Record // each when its cause is known, and again when it has ended

	// The record may lack an interruption that began at one of these times. A doubt is final, and is told once.
	Doubts, Undecided []time.Time

	Nodes  []string        // each has to be read, for NodeWasRead
	Sets   []pods.Workload // the same for SetWasRead
	Owners []pods.Workload // the same for OwnerWasRead
}

// Settle returns what can be decided now.
func (t *Tracker) Settle(now time.Time) News {
	news := News{Doubts: t.unfollowed}
	t.unfollowed = nil
	var open []*loss
	for _, lost := range t.losses {
		t.followVacancy(lost, now, &news)
		if lost.settle(now, &news) {
			open = append(open, lost)
		} else {
			t.stopFollowing(lost)
		}
	}
	t.losses = open
	t.forgetTurns(now)
	t.forgetNodes(now)
	return news
}

// SettleAtEnd is the last Settle of a process. It waits for no late marks.
func (t *Tracker) SettleAtEnd(now time.Time) News { return t.Settle(now.Add(settleTime)) }

// settle adds the state of the loss to the news, and reports whether more can follow.
func (l *loss) settle(now time.Time, news *News) (isOpen bool) {
	if l.isTold {
		if !l.Lasts() {
			news.Records = append(news.Records, l.Record)
		}
		return l.Lasts()
	}
	switch l.judge(now) {
	case isRecorded:
		l.isTold = true
		news.Records = append(news.Records, l.Record)
		return l.Lasts()
	case isIgnored:
		return false
	case isDoubted:
		news.Doubts = append(news.Doubts, l.Time)
		return false
	case needsNode:
		news.Nodes = appendNew(news.Nodes, l.Node)
	case needsSet:
		news.Sets = appendNew(news.Sets, l.Workload())
	case needsTime:
	}
	news.Undecided = append(news.Undecided, l.Time)
	return true
}

// mostQuestions limits the reads after one Settle. The others come with the next ones.
const mostQuestions = 20

func appendNew[T comparable](all []T, one T) []T {
	if len(all) == mostQuestions || slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}

// verdict is where a loss stands.
type verdict int

const (
	needsTime verdict = iota
	needsNode
	needsSet
	isRecorded
	isIgnored
	isDoubted
)

// judge gives the loss its cause if a drain has caused it.
func (l *loss) judge(now time.Time) verdict {
	if l.isHarmless {
		return isIgnored
	}
	isOnDrainedNode := l.on.drainAt(l.moment) != noDrain
	if l.lacksSize && isOnDrainedNode {
		return l.askFor(needsSet, now)
	}
	cause, isDecided := l.decide(now)
	// GitLab's runner, for example, deletes its pod when the build is done.
	if isDecided && cause == noDrain && l.wasAwaited && l.how == deleted && isOnDrainedNode {
		l.Event, cause = FinishedJob, l.on.drainAt(l.moment)
	}
	switch {
	case !isDecided:
		return needsTime
	case cause != noDrain:
		l.Cause, l.NodePool, l.NodeClaim = cause, l.on.Pool, l.on.Claim
		if cause == Rotation && l.how == deleted {
			l.Budget = l.on.Overridden[l.pod]
		}
		return isRecorded
	case isOnDrainedNode, l.Event == FinishedJob:
		return isIgnored
	}
	return l.judgeWithoutDrain(now)
}

// judgeWithoutDrain ignores a loss only if the marks of its node are known to be current. After a cut-off, the watch of pods is back in a
// second, and that of Nodes backs off for up to a minute.
func (l *loss) judgeWithoutDrain(now time.Time) verdict {
	isLate := l.seen.Sub(l.at) > settleTime
	wasEnded := l.how != turnedUnready
	// Most marks have no time of their own. One that this process has seen only afterwards may have been there before.
	mayHaveHadMark := isLate || l.on.drainAt(moment{now, now}) != noDrain
	switch {
	case l.how == preempted, !wasEnded && !isLate:
		return isIgnored
	case !l.isNodeRead:
		return l.askFor(needsNode, now)
	case l.wereMarksBehind && now.Sub(l.seen) < catchUpTime:
		return needsTime
	case l.wereMarksBehind, wasEnded && mayHaveHadMark:
		return isDoubted
	}
	return isIgnored
}

// askFor gives up when the answer would no longer say much about the time of the loss.
func (l *loss) askFor(answer verdict, now time.Time) verdict {
	if now.Sub(l.seen) > nodeMemory {
		return isDoubted
	}
	return answer
}

// NodeWasRead takes the resourceVersion of a Node from the API server, or "" if the Node does not exist. The read has begun at a time.
func (t *Tracker) NodeWasRead(name, version string, began time.Time) {
	for _, lost := range t.losses {
		if !lost.isTold && !lost.isNodeRead && lost.Node == name && began.Sub(lost.seen) >= settleTime {
			lost.isNodeRead = true
			lost.wereMarksBehind = lost.on.Version != version
		}
	}
}

// Set is what only the API server knows of a StatefulSet.
type Set struct {
	Replicas *int // nil if it is gone, or is a kind of an operator; its pods then count
	Budgets  []pods.Budget
}

// SetWasRead decides for each member that a StatefulSet has lost whether the majority has gone with it.
func (t *Tracker) SetWasRead(w pods.Workload, s Set) {
	for _, lost := range t.losses {
		if !lost.lacksSize || lost.Workload() != w {
			continue
		}
		lost.lacksSize = false
		lost.Replicas = int32(*cmp.Or(s.Replicas, new(int(lost.Replicas))))
		isDownWith := func(ready int32) bool {
			return interruption.Readiness{Kind: w.Kind, Replicas: int(lost.Replicas), Ready: int(ready), Budgets: s.Budgets}.IsDown()
		}
		switch {
		case isDownWith(lost.Ready):
			lost.isHarmless = isDownWith(lost.Ready + 1)
		case lost.hasWaited:
			t.stopFollowing(lost)
			lost.becomeTurn()
		default:
			lost.isHarmless = true
		}
	}
}

// followVacancy cuts off an interruption if no further pod has been on its way for a while. Otherwise the gap of a deleted workload would grow for ever.
// A missing pod does not show that, so the owner of a recorded interruption is asked first.
func (t *Tracker) followVacancy(lost *loss, now time.Time, news *News) {
	if !lost.Lasts() {
		return
	}
	w := t.workload(lost.Workload())
	switch {
	case w.pods > w.serving:
		lost.vacant = time.Time{}
	case lost.vacant.IsZero():
		lost.vacant = now
	case now.Sub(lost.vacant) > noPodTime && lost.isTold:
		news.Owners = appendNew(news.Owners, lost.Workload())
	case now.Sub(lost.vacant) > noPodTime:
		t.cutOff(lost)
	case now.Sub(lost.vacant) > settleTime && !lost.next.exists:
		lost.wasVacant = true
	}
}

// OwnerWasRead takes how many pods a workload is known to want. An interruption goes on while its missing pod is among them.
func (t *Tracker) OwnerWasRead(w pods.Workload, wanted int, now time.Time) {
	for _, lost := range t.losses {
		switch {
		case lost.Workload() != w, !lost.Lasts(), lost.vacant.IsZero():
		case wanted > int(lost.Ready):
			lost.vacant = now
		default:
			t.cutOff(lost)
		}
	}
}

func (t *Tracker) cutOff(lost *loss) {
	lost.endAt(lost.vacant)
	lost.IsCut = true
	t.stopFollowing(lost)
}

func (t *Tracker) stopFollowing(lost *loss) {
	if w := t.workloads[lost.Workload()]; w != nil {
		w.down = slices.DeleteFunc(w.down, func(other *loss) bool { return other == lost })
		t.forgetIfEmpty(w)
	}
}

// forgetNodes drops the nodes without pods that have no marks, or have been stopped for a while.
func (t *Tracker) forgetNodes(now time.Time) {
	// A mark that comes late has to reach the same node.
	awaited := map[*node]bool{}
	for _, lost := range t.losses {
		awaited[lost.on] = awaited[lost.on] || !lost.isTold
	}
	for name, n := range t.nodes {
		isUnknown := n.NodeUID == "" && n.Claim == ""
		if n.pods == 0 && !awaited[n] && (isUnknown || times.HasPassed(n.Stopped, now.Add(-nodeMemory))) {
			delete(t.nodes, name)
		}
	}
}
