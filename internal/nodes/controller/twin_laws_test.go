package controller

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

// weekLaw is a promise about pods and nodes. tasuki replaces nodes earlier than its twin, so it can meet a fault that the twin never meets.
// The first pods that show such a fault are its price. The laws are about what follows.
type weekLaw string

const (
	lawOfRecovery  weekLaw = "recovery"         // after a repair, a workload is back as soon as in the twin, plus one launch and start
	lawOfVictims   weekLaw = "no second victim" // tasuki takes no serving pod into a fault that has shown itself
	lawOfSpreading weekLaw = "no spreading"     // the trouble of one workload lets no other node expire
	lawOfQuiet     weekLaw = "the quiet week"   // without a fault, no node expires, and no pod has a needless gap
	lawOfWindow    weekLaw = "the window"       // no drain stops a labelled pod outside a window, unless a person has asked or the plan has warned
)

type weekBreach struct {
	law  weekLaw
	text string
}

func (w *week) breaks(law weekLaw, format string, args ...any) {
	w.logf("BREACH of %q: %s", law, fmt.Sprintf(format, args...))
	w.broken = append(w.broken, weekBreach{law, w.diary[len(w.diary)-1]})
}

// judgeStop sees each pod before a drain ends it.
func (w *week) judgeStop(p *corev1.Pod) {
	app, node := w.workloadOf(p), p.Spec.NodeName
	if !w.isInstalled || !pods.IsReady(p) || hasLeftItsSet(p) && w.readyOf(app) > 1 {
		return
	}
	if app.hasLabel {
		w.judgeHour(app, node)
	}
	deleted, isDeleted := w.deletions[node]
	if deleted.by == "cloud" { // a spot notice is a fault, and can send the pod back to an old node
		delete(w.movedIn, app)
	}
	if isDeleted && deleted.by != "controller" {
		return
	}
	taken := taking{pod: p.Name, node: node, decided: cmp.Or(deleted.at, w.api.now)}
	taken.deadline, _ = deadlineOf(w.claim(node))
	if app.isRefused {
		w.judgeVictim(taken, refusedWorkload)
	} else {
		w.owed[app] = append(w.owed[app], taken)
	}
	w.judgeGap(app, taken)
}

// judgeDisruption counts a pod that restarts as serving. Without its node, its gap gets longer.
func (w *week) judgeDisruption(node string) {
	if app := w.restarting[node]; app != nil && w.isInstalled && w.deletions[node].by != "controller" {
		w.judgeHour(app, node)
	}
}

func (w *week) judgeHour(app *judgedWorkload, node string) {
	isWanted := w.askedFor[node] == record.RequestNow || len(w.api.objects[simPolicies]) == 0
	began := cmp.Or(w.deletions[node].at, w.api.now)
	if !w.history.isOpen(w.api.now) && !isWanted && !slices.Contains(w.warnings[began], app.name) {
		w.untimely = append(w.untimely, began)
		w.breaks(lawOfWindow, "a drain of %s stops %s", node, app.name)
	}
}

// isAboutToExpire reports whether no surge and no drain of an hour would end in time.
func (t taking) isAboutToExpire() bool { return t.deadline.Sub(t.decided) < 80*time.Minute }

func (w *week) isInLastWindow(t taking) bool {
	longestRotation := 17*time.Minute + max(time.Hour, w.history.gracePeriod())
	return w.history.openingAfter(t.decided).Add(longestRotation).After(t.deadline)
}

// judgeVictim sees each serving pod that tasuki has taken into a fault.
func (w *week) judgeVictim(taken taking, fault weekFault) {
	shown := w.shownAt[fault]
	w.show(fault)
	if shown.IsZero() || !taken.decided.After(shown) || taken.isAboutToExpire() {
		return
	}
	// Nobody knows which other pods crash on an image, so that wait ends with the last window. forceBlockedNodes asks for the same.
	endsInLastWindow := fault == badImage || fault == refusedWorkload && w.history.has(withForce)
	if !endsInLastWindow || !w.isInLastWindow(taken) {
		w.breaks(lawOfVictims, "%s leaves %s, although %s showed at %s", taken.pod, taken.node, fault, shown.Format(time.TimeOnly))
	}
}

// judgeGap finds the gaps that a rotation in a healthy cluster need not cause.
func (w *week) judgeGap(app *judgedWorkload, taken taking) {
	h := w.history
	canRunTwice := !app.isStateful && app.replicas == 1 && !h.has(withoutMovePods)
	if canRunTwice && w.readyOf(app) == 1 && len(w.faults) == 0 && !taken.isAboutToExpire() {
		w.breaks(lawOfQuiet, "%s loses its only pod on %s", app.name, taken.node)
	}
	next := h.openingAfter(w.api.now)
	if app.isStateful && len(h.faults) == 0 && len(w.askedFor) == 0 && w.movedIn[app].Equal(next) {
		w.breaks(lawOfQuiet, "%s moves for the second time in one window", app.name)
	}
	w.movedIn[app] = next
}

// judgeRecovery compares the workloads that are down at a repair.
func (w *week) judgeRecovery(twin *week) {
	for _, repair := range w.repairs {
		for _, app := range w.workloads {
			backInTwin := repair
			for _, o := range twin.outageAt(app.name, repair) {
				backInTwin = o.to
			}
			var longer time.Duration
			for _, o := range w.outageAt(app.name, repair) {
				if !o.isQueued && !o.hasFault {
					longer += max(0, o.to.Sub(times.LaterOf(o.from, backInTwin)))
				}
			}
			if longer > readingTime+validationTime+judgedLaunch+w.podStart {
				w.breaks(lawOfRecovery, "after the repair at %s, %s is down for %s longer than in the twin", repair.Format("Mon 02 15:04:05"), app.name, longer)
			}
		}
	}
}

// outageAt returns the spans from a time until the workload is back.
func (w *week) outageAt(workload string, at time.Time) (spans []outage) {
	for _, o := range w.outages {
		if o.workload == workload && o.from.Equal(at) {
			spans, at = append(spans, o), o.to
		}
	}
	return spans
}

// judgeExpiries finds the nodes that have expired without an excuse.
func (w *week) judgeExpiries() {
	h := w.history
	if h.stopsRotations() {
		return
	}
	law, troubled := lawOfQuiet, map[*judgedWorkload]bool{w.workloads[0]: h.has(withBlockedPod)}
	for _, f := range h.faults {
		// Without dry runs, only the freeze keeps the next pod from a refusal.
		if f.what != refusedDryRun && (f.what != refusedWorkload || h.has(withoutMovePods)) {
			return
		}
		law, troubled[w.workloads[f.target%len(w.workloads)]] = lawOfSpreading, true
	}
	for _, node := range slices.Sorted(maps.Keys(w.expired)) {
		if !slices.ContainsFunc(w.expired[node], func(app *judgedWorkload) bool { return troubled[app] }) {
			w.breaks(law, "%s has expired at %s", node, w.endings[node].at.Format("Mon 02 15:04:05"))
		}
	}
}

// judgePromise finds a plan that excuses a stop in a healthy week. Otherwise it could keep the law of the window by promising nothing.
func (w *week) judgePromise() {
	h := w.history
	if len(h.faults) > 0 || h.has(withSpot) || h.has(withBlockedPod) || h.stopsRotations() || !h.has(withLabel) || w.isPolicyUnclear() {
		return
	}
	if exposed := w.exposedByPlan(); len(exposed) > 0 {
		w.breaks(lawOfWindow, "the plan of a healthy week makes no promise for %v", exposed)
	}
}

func (w *week) isPolicyUnclear() bool {
	all := w.api.objects[simPolicies]
	return len(all) != 1 || all[0].(*v1alpha1.RotationPolicy).Spec.MaintenanceWindows[0].Timezone != "UTC"
}

// stopsRotations reports whether people have taken a window away. A short one has time for one attempt, and for none with finishInWindow.
func (h *weekHistory) stopsRotations() bool {
	isShort := h.has(withShortWindow)
	return isShort && h.has(withFinishInWindow) || slices.ContainsFunc(h.acts, func(a timed[weekAct]) bool {
		pauses := a.what == actFreeze || a.what == actRenamePolicy || a.what == actSpoilPolicy
		return a.what == actDeletePolicy || pauses && (isShort || a.lasts > time.Hour)
	})
}
