package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// weekLaw is a promise about pods and nodes. tasuki replaces nodes earlier than its twin, so it can meet a fault that the twin never meets.
// The first pods that show such a fault are its price. The laws are about what follows.
type weekLaw string

const (
	lawOfRecovery weekLaw = "recovery"         // after a repair, a workload is back as soon as in the twin, plus one launch and start
	lawOfVictims  weekLaw = "no second victim" // tasuki takes no serving pod into a fault that has shown itself
	lawOfExpiry   weekLaw = "no expiry"        // a node with a whole window after the last repair is replaced, and the trouble of one workload costs no other node
	lawOfQuiet    weekLaw = "the quiet week"   // without a fault, no paced drain fails, and no pod has a needless gap
	lawOfWindow   weekLaw = "the window"       // no drain stops a labelled pod outside a window, unless a person has asked or the plan has warned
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
	deleted, isDeleted := w.deletions[node]
	isOurs := !isDeleted || deleted.by == "controller"
	if !isOurs && !w.endings[node].lost {
		w.movedByOthers[app] = true
	}
	hasSuccessor := hasLeftItsSet(p) && w.readyOf(app) > 1
	if hasSuccessor && !isDeleted { // that can still crash late
		siblings := w.podsOf(app)
		w.successors[siblings[len(siblings)-1].UID] = w.newTaking(p)
	}
	isLoss := pods.IsReady(p) || w.isAboutToRecover(p)
	if !w.isInstalled || !isLoss || hasSuccessor {
		return
	}
	if app.movesInWindow() {
		w.judgeHour(app, node)
	}
	if deleted.by == "cloud" { // a spot notice is a fault, and can send the pod back to an old node
		delete(w.movedIn, app)
	}
	if !isOurs && pods.IsReady(p) {
		w.judgeTurn(p)
	}
	if !isOurs || !pods.IsReady(p) {
		return
	}
	taken := w.newTaking(p)
	if app.isRefused {
		w.judgeVictim(taken, refusedWorkload)
	} else {
		w.owed[app] = append(w.owed[app], taken)
	}
	w.judgeGap(app, taken)
	w.judgeSiblings(p, taken)
	w.judgeDatabase(app, taken)
}

func (w *week) newTaking(p *corev1.Pod) taking {
	node := p.Spec.NodeName
	taken := taking{pod: p.Name, node: node, decided: cmp.Or(w.deletions[node].at, w.api.now)}
	taken.deadline, _ = deadlineOf(w.claim(node))
	return taken
}

func (w *week) isAboutToRecover(p *corev1.Pod) bool {
	return w.failsFor[p.UID] == replayedLog || w.failsFor[p.UID] == shortBackOff
}

// judgeSiblings finds a serving pod that tasuki takes although another pod of its workload has shown that it would not come back.
func (w *week) judgeSiblings(p *corev1.Pod, taken taking) {
	app := w.workloadOf(p)
	began := record.ReadStamp(w.claim(taken.node).Annotations, record.AnnotationStartedAt).At
	wasDownElsewhere := func(other *corev1.Pod) bool {
		return !pods.IsReady(other) && other.Spec.NodeName != taken.node && other.CreationTimestamp.Time.Before(began)
	}
	isLastOfOutage := app.lacksDependency && w.readyOf(app) == 1 && slices.ContainsFunc(w.podsOf(app), wasDownElsewhere)
	switch {
	case app.isOrdered && app.brokenMember != "" && app.brokenMember < p.Name:
		w.breaks(lawOfVictims, "%s leaves %s, although its StatefulSet waits for %s", p.Name, taken.node, app.brokenMember)
	case isLastOfOutage:
		w.breaks(lawOfVictims, "the last pod of %s leaves %s during %s", app.name, taken.node, dependencyDown)
	}
}

// judgeFailedPace sees each attempt that has evicted pods, and leaves a half-empty node. A spot notice for its new node is a fault.
// The attempt has to end then, because the evicted pods need the old node back.
func (w *week) judgeFailedPace(node string) {
	hasLostNewNode := w.lostNewNode[node]
	delete(w.lostNewNode, node)
	if len(w.history.faults) == 0 && !hasLostNewNode {
		w.breaks(lawOfQuiet, "the paced drain of %s fails", node)
	}
}

// judgeDisruption counts a pod that restarts as serving. Without its node, its gap gets longer.
func (w *week) judgeDisruption(node string) {
	for _, p := range w.workloadPodsOn(node) {
		if w.isAboutToRecover(p) { // a warning that comes with the ailment is too late
			w.ailedAt[node] = p.Status.Conditions[0].LastTransitionTime.Time
		}
	}
	if app := w.restarting[node]; app != nil && w.isInstalled && w.deletions[node].by != "controller" {
		w.judgeHour(app, node)
	}
}

func (w *week) judgeHour(app *judgedWorkload, node string) {
	isWanted := w.askedFor[node] == record.RequestNow || len(w.api.objects[simPolicies]) == 0
	began := cmp.Or(w.ailedAt[node], w.deletions[node].at, w.api.now)
	if !w.history.isOpen(w.api.now) && !isWanted && !slices.Contains(w.warnings[began], app.name) {
		w.untimely = append(w.untimely, began)
		w.breaks(lawOfWindow, "a drain of %s stops %s", node, app.name)
	}
}

// isAboutToExpire reports whether no surge and no drain of an hour would end in time.
func (t taking) isAboutToExpire() bool { return t.deadline.Sub(t.decided) < 80*time.Minute }

// judgeVictim sees each serving pod that tasuki has taken into a fault.
func (w *week) judgeVictim(taken taking, fault weekFault) {
	shown := w.shownAt[fault]
	w.show(fault)
	if !shown.IsZero() && taken.decided.After(shown) {
		w.breaks(lawOfVictims, "%s leaves %s, although %s showed at %s", taken.pod, taken.node, fault, shown.Format(time.TimeOnly))
	}
}

// judgeGap finds the gaps that a rotation in a healthy cluster need not cause.
func (w *week) judgeGap(app *judgedWorkload, taken taking) {
	h := w.history
	canRunTwice := !app.isStateful && app.replicas == 1 && !app.needsOldPodGone() && !h.has(withoutMovePods)
	if canRunTwice && w.readyOf(app) == 1 && len(w.faults) == 0 && !w.hasNodeWithUnreadyPods() {
		w.breaks(lawOfQuiet, "%s loses its only pod on %s", app.name, taken.node)
	}
	next := h.openingAfter(w.api.now)
	if app.isStateful && !app.hasMembers() && len(h.faults) == 0 && len(w.askedFor) == 0 && w.movedIn[app].Equal(next) {
		w.breaks(lawOfQuiet, "%s moves for the second time in one window", app.name)
	}
	w.movedIn[app] = next
}

// judgeRecovery compares the workloads that are down at a repair.
func (w *week) judgeRecovery(twin *week) {
	for _, repair := range w.repairs {
		for _, app := range w.workloads {
			if app.brokenMember != "" || app.isBroken { // nobody repairs that
				continue
			}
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
			if longer > readingTime+validationTime+judgedLaunch+w.podStart+app.warmUp {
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

// judgePromise finds a plan that excuses a stop in a healthy week. Otherwise it could keep the law of the window by promising nothing.
func (w *week) judgePromise() {
	h := w.history
	canLoseNode := slices.ContainsFunc([]weekSetting{withSpot, withBlockedPod, withStuckReplica, withBrokenMember}, h.has)
	// While a budget is closed for a backup, nothing says that it will open.
	canLoseNode = canLoseNode || slices.ContainsFunc(w.workloads, func(app *judgedWorkload) bool { return !app.backup.from.IsZero() && !app.isOpenAt(w.api.now) })
	if len(h.faults) > 0 || canLoseNode || h.stopsRotations() || !h.keepsNodesForWindow() || w.isPolicyUnclear() {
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
