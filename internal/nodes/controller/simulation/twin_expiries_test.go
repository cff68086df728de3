package simulation

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// This file says which nodes may expire in a week.

// windowLoad is what a node had in a window.
type windowLoad struct {
	workloads []*judgedWorkload
	keptFor   *judgedWorkload // lacks a pod, and might not get those of the node back; may be nil

	lacksStandby bool // so that its primary could not leave
}

// span is a time in which no rotation can be expected.
type span struct{ from, to time.Time }

// noteWindowLoads remembers the pods of each node in its latest whole window. A pod that comes later is no excuse for an expiry.
func (w *week) noteWindowLoads(until time.Time) {
	opens := w.history.openingAfter(w.api.now.Add(-1))
	if opens.Before(until) {
		for _, c := range w.claimsWhere(isStaying) {
			if deadline, _ := deadlineOf(c); opens.Add(w.history.windowLength()).Before(deadline) {
				delete(w.inLastWindow, c.Name)
			}
		}
	} else if !w.history.isOpen(w.api.now) {
		return
	}
	for _, app := range w.workloads {
		for _, p := range w.podsOf(app) {
			load := w.inLastWindow[p.Spec.NodeName]
			if !slices.Contains(load.workloads, app) {
				load.workloads = append(load.workloads, app)
			}
			if len(w.crashLoops) > 0 && w.mayNotComeBack(p) {
				load.keptFor = app
			}
			load.lacksStandby = load.lacksStandby || w.lacksStandby(p)
			w.inLastWindow[p.Spec.NodeName] = load
		}
	}
}

// mayNotComeBack reports whether a crashing sibling closes the budget of a pod, keeps its StatefulSet from creating it, or leaves no replica elsewhere.
func (w *week) mayNotComeBack(p *corev1.Pod) bool {
	app := w.workloadOf(p)
	siblings := w.podsOf(app)
	crashes := func(other *corev1.Pod) bool { return w.crashLoops[other.UID] != nil }
	servesElsewhere := func(other *corev1.Pod) bool { return pods.IsReady(other) && other.Spec.NodeName != p.Spec.NodeName }
	switch {
	case !slices.ContainsFunc(siblings, crashes):
		return false
	case !w.mayEvict(p):
		return true
	case app.isOrdered:
		return w.followsCrashingMember(p)
	}
	return pods.IsReady(p) && !slices.ContainsFunc(siblings, servesElsewhere)
}

func (w *week) followsCrashingMember(p *corev1.Pod) bool {
	app := w.workloadOf(p)
	return app.isOrdered && slices.ContainsFunc(w.podsOf(app), func(other *corev1.Pod) bool { return other.Name < p.Name && w.crashLoops[other.UID] != nil })
}

// judgeExpiries finds the nodes that have expired without an excuse.
func (w *week) judgeExpiries() {
	for _, node := range slices.Sorted(maps.Keys(w.expired)) {
		e, at := w.expired[node], w.endings[node].at
		switch {
		case !w.hadWholeWindow(at), e.lacksStandby, slices.ContainsFunc(e.workloads, func(app *judgedWorkload) bool { return w.wasBlocked(app, at) }):
		case e.keptFor == nil:
			w.breaks(lawOfExpiry, "%s has expired at %s", node, at.Format("Mon 02 15:04:05"))
		case w.wasForeseeable(e.keptFor) && len(newWeek(w.t, w.history, true).status().LeadingTo(explain.NodesExpire)) == 0:
			w.breaks(lawOfExpiry, "%s has expired for the sake of %s, and the first plan has not said so", node, e.keptFor.name)
		}
	}
}

// judgesExpiries reports whether a node would have broken the law by its expiry.
func (w *week) judgesExpiries() bool {
	return slices.ContainsFunc(w.history.deadlines, func(deadline time.Time) bool { return deadline.Before(w.api.now) && w.hadWholeWindow(deadline) })
}

// wasForeseeable reports whether nothing but the rotations of tasuki has happened to a workload.
func (w *week) wasForeseeable(app *judgedWorkload) bool {
	reorders := func(a timed[weekAct]) bool {
		return a.what == actRotate || a.what == actRotateNow || a.what == actNewImage
	}
	h := w.history
	return len(h.faults) == 0 && !h.stopsRotations() && !slices.ContainsFunc(h.acts, reorders) && !w.movedByOthers[app]
}

// wasBlocked reports whether a budget, admission or a lack of evidence has kept a workload in the last window before a deadline.
func (w *week) wasBlocked(app *judgedWorkload, deadline time.Time) bool {
	refusals := w.timesWithoutEvidence(app)
	for _, f := range w.history.faults {
		isRefusal := f.what == refusedWorkload || f.what == refusedDryRun
		if isRefusal && w.workloads[f.target%len(w.workloads)] == app {
			refusals = append(refusals, span{f.at, f.at.Add(f.lasts)})
		}
	}
	return w.hasBudgetThatStands(app) || !w.history.hasWindowAfter(refusals, deadline)
}

// hadWholeWindow reports whether a window lies between the last repair and a deadline.
func (w *week) hadWholeWindow(deadline time.Time) bool {
	h := w.history
	stops := slices.Concat(h.pauses(), w.onBadImage, w.lockedOut)
	for _, f := range h.faults {
		if w.stopsPool(f.what) {
			stops = append(stops, span{f.at, f.at.Add(f.lasts)})
		}
	}
	return h.hasWindowAfter(stops, deadline)
}

// stopsPool reports whether a fault is more than the trouble of one workload.
func (w *week) stopsPool(fault weekFault) bool {
	switch fault {
	case refusedDryRun, crashingReplica, laterCrash, oldCrash, replayedLog, shortBackOff, deletedClaim, operatorDown, operatorStopped:
		return false
	case refusedWorkload: // without dry runs, only the freeze keeps the next pod from a refusal
		return w.history.has(withoutMovePods)
	}
	return true
}

// hasWindowAfter reports whether none of the spans touches the last window before a deadline.
func (h *weekHistory) hasWindowAfter(stops []span, deadline time.Time) bool {
	opens := h.opening(0)
	for h.openingAfter(opens).Add(h.windowLength()).Before(deadline) {
		opens = h.openingAfter(opens)
	}
	return !slices.ContainsFunc(stops, func(s span) bool { return s.to.After(opens) && s.from.Before(opens.Add(h.windowLength())) })
}

// pauses returns when people have taken a window away. A short one has time for one attempt, and for none with finishInWindow.
func (h *weekHistory) pauses() (all []span) {
	isShort, end := h.has(withShortWindow), h.start.Add(weekLength)
	if isShort && h.has(withFinishInWindow) {
		return []span{{h.start, end}}
	}
	for _, a := range h.acts {
		pauses := a.what == actFreeze || a.what == actRenamePolicy || a.what == actSpoilPolicy
		switch {
		case a.what == actDeletePolicy:
			all = append(all, span{a.at, end})
		case pauses && (isShort || a.lasts > time.Hour):
			all = append(all, span{a.at, a.at.Add(a.lasts)})
		}
	}
	return all
}

func (h *weekHistory) stopsRotations() bool { return len(h.pauses()) > 0 }
