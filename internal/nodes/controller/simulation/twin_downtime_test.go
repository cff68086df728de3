package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

const (
	// lawOfDowntime says that no workload is down a minute longer than in the twin, plus one start for each of its moves. It judges each workload
	// by itself, and also beside faults. Only chance excuses a gap.
	lawOfDowntime weekLaw = "downtime"
	// lawOfOneVictim says that a rotation takes at most one workload down on a new node.
	lawOfOneVictim weekLaw = "one victim of a rotation"
)

// gap is a time in which a workload has no ready pod, or lacks its majority.
type gap struct {
	span
	after departure // zero unless a drain has ended the last ready pod, or has sent it to a bad image
	fault weekFault // the first one that has kept the workload down; may be empty
}

// departure says how a serving pod has left its node.
type departure struct {
	node      string
	at        time.Time
	rotation  string // names the attempt; empty in the drain of another program
	isPaced   bool   // the installation and the mode of the rotation promise a pace
	isExpiry  bool
	driftedAt time.Time   // of the node; may be zero
	shown     []weekFault // that had shown themselves when the move was decided

	// usesSpareRoom is set if Karpenter has consolidated a node after a failed rotation, and followsFreeze if that node was a new one.
	usesSpareRoom, followsFreeze bool
}

// weekGaps has the gaps of a week.
type weekGaps struct {
	gaps       map[string][]*gap    // by workload, or by majorityOf
	departures map[string]departure // by workload: the last one since its last gap
	victimsOf  map[string][]string  // by rotation

	// downOnImage says since when a workload has been seen to have no ready pod because of the bad image, whoever has moved it there.
	downOnImage map[*judgedWorkload]time.Time
}

func newWeekGaps() weekGaps {
	return weekGaps{gaps: map[string][]*gap{}, departures: map[string]departure{}, victimsOf: map[string][]string{}, downOnImage: map[*judgedWorkload]time.Time{}}
}

// noteMove sees each pod that a drain ends.
func (w *week) noteMove(p *corev1.Pod) {
	c := w.claim(p.Spec.NodeName)
	if c == nil || !pods.IsReady(p) {
		return
	}
	d := departure{node: c.Name, at: w.api.now, isExpiry: w.endings[c.Name].lost}
	for _, condition := range c.Status.Conditions {
		if condition.Type == karpv1.ConditionTypeDrifted {
			d.driftedAt = condition.LastTransitionTime.Time
		}
	}
	if w.isRotated(c.Name) {
		d.rotation = c.Name + " at " + annotation(c, record.AnnotationStartedAt)
		isFallback := annotation(poolForClaim(w.pool(poolOf(c)), c.Name), record.AnnotationMode) == record.ModeFallback
		d.isPaced = !w.history.has(withoutMovePods) && !isFallback
	}
	isConsolidated := w.deletions[c.Name].by == "karpenter" && !d.isExpiry && d.driftedAt.IsZero()
	d.usesSpareRoom = isConsolidated && slices.Contains(w.frozenPools(), poolOf(c))
	d.followsFreeze = d.usesSpareRoom && c.CreationTimestamp.After(w.history.start)
	d.shown = w.faultsShownBy(w.newTaking(p).decided, w.workloadOf(p))
	w.departures[w.workloadOf(p).name] = d
}

// faultsShownBy returns the faults that a person could have seen before a workload was moved.
func (w *week) faultsShownBy(decided time.Time, moved *judgedWorkload) (shown []weekFault) {
	for fault, at := range w.shownAt {
		if at.Before(decided) {
			shown = append(shown, fault)
		}
	}
	if moved.lacksDependency && !moved.unavailableSince.IsZero() && moved.unavailableSince.Before(decided) {
		shown = append(shown, dependencyDown)
	}
	for app, since := range w.downOnImage {
		if w.faults[badImage] && since.Before(decided) && w.readyOf(app) == 0 && w.whatKeepsDown(app) == badImage {
			return append(shown, badImage)
		}
	}
	return shown
}

// noteGap sees the time from now until the next event, for a workload that is down.
func (w *week) noteGap(name string, app *judgedWorkload, until time.Time) {
	all := w.gaps[name]
	if len(all) == 0 || all[len(all)-1].to.Before(w.api.now) {
		all = append(all, &gap{span: span{from: w.api.now}})
		w.gaps[name] = all
		if d := w.departures[app.name]; d.at.Equal(w.api.now) || w.whatKeepsDown(app) == badImage {
			all[len(all)-1].after = d
		}
	}
	last := all[len(all)-1]
	last.to = until
	last.fault = cmp.Or(last.fault, w.whatKeepsDown(app))
}

// whatKeepsDown returns the fault because of which a workload gets no ready pod, or "".
func (w *week) whatKeepsDown(app *judgedWorkload) weekFault {
	own := w.podsOf(app)
	switch {
	case app.isBroken:
		return laterCrash
	case slices.ContainsFunc(own, w.meetsBadImage):
		return badImage
	case app.lacksDependency:
		return dependencyDown
	case app.isRefused && len(own) < app.replicas:
		return refusedWorkload
	case w.faultOfOperator(app) != "" && len(own) == 0:
		return w.faultOfOperator(app)
	}
	for _, p := range own {
		if w.failsFor[p.UID] != "" {
			return w.failsFor[p.UID]
		}
		for _, fault := range []weekFault{refusedLaunches, nodesNeverJoin, limitBelowNode, limitAtUsage} {
			if p.Spec.NodeName == "" && w.faults[fault] {
				return fault
			}
		}
	}
	return ""
}

func (g *gap) length() time.Duration { return g.to.Sub(g.from) }

func (g *gap) String() string {
	return fmt.Sprintf("[%s for %s beside %q, from node %q, rotation=%t expiry=%t afterFreeze=%t shown=%q]",
		g.from.Format("Mon 02 15:04:05"), g.length(), g.fault, g.after.node, g.after.rotation != "", g.after.isExpiry, g.after.followsFreeze, g.after.shown)
}

// isChance reports whether a gap has met a fault that tasuki could not foresee. The twins replace their nodes at other times, so either can be unlucky.
// tasuki chooses that time in three ways: it rotates a node early, it leaves a spare node to consolidation, or it postpones a drift.
func (w *week) isChance(g *gap, twin *week) bool {
	d := g.after
	switch {
	case g.fault == "":
		return false
	case d.rotation != "", d.followsFreeze:
		return !slices.Contains(d.shown, g.fault)
	case d.isExpiry && !d.driftedAt.IsZero() && twin.deletions[d.node].at.Before(twin.history.beginOf(g.fault)):
		// The node has to have had no window between its drift and the fault.
		return w.history.beginOf(g.fault).Before(w.history.openingAfter(d.driftedAt).Add(judgedLaunch + judgedDrain))
	}
	return true
}

func (h *weekHistory) beginOf(fault weekFault) time.Time {
	return h.faults[slices.IndexFunc(h.faults, func(f timed[weekFault]) bool { return f.what == fault })].at
}

// judgeDowntime compares each workload with itself in the twin. lawOfRecovery bounds the gaps that chance has begun.
func (w *week) judgeDowntime(twin *week) {
	for _, app := range w.workloads {
		w.compareGaps(app.name, app, twin)
		w.compareGaps(majorityOf(app), app, twin)
	}
}

func (w *week) compareGaps(name string, app *judgedWorkload, twin *week) {
	var ours, byChance time.Duration
	for _, g := range w.gaps[name] {
		if w.isChance(g, twin) || (name == majorityOf(app) && isLostByKarpenter(g, app)) {
			byChance += g.length()
		} else {
			ours += g.length()
		}
	}
	theirs := twin.downtimeOf(name)
	if ours > theirs+w.costs[app.name]+time.Minute {
		w.breaks(lawOfDowntime, "%s is down for %s, and in the twin for %s. Its drains have to cost %s. Its gaps are %v, and in the twin %v",
			name, ours, theirs, w.costs[app.name], w.gaps[name], twin.gaps[name])
	}
	if ours+byChance > theirs+time.Hour && !app.isBroken {
		w.t.Logf("by chance, %s is down for %s, and in the twin for %s: %v", name, ours+byChance, theirs, w.gaps[name])
	}
}

// interruptions counts the three kinds in some weeks.
type interruptions struct{ gaps, lostMajorities, endedJobs int }

func (all *interruptions) add(w *week) {
	for _, app := range w.workloads {
		all.gaps += len(w.gaps[app.name])
		all.lostMajorities += len(w.gaps[majorityOf(app)])
	}
	all.endedJobs += w.endedJobs
}

// judgeOneVictim sees each pod that fails on a bad image. No drain can see that a pod will fail after it has served.
func (w *week) judgeOneVictim(p *corev1.Pod) {
	app := w.workloadOf(p)
	d := w.departures[app.name]
	hasServed := w.history.has(withLateCrash) || w.history.has(withLatestCrash)
	_, isSuccessor := w.successors[p.UID]
	if !d.isPaced || hasServed || !isSuccessor || w.readyOf(app) > 0 || slices.Contains(w.victimsOf[d.rotation], app.name) {
		return
	}
	w.victimsOf[d.rotation] = append(w.victimsOf[d.rotation], app.name)
	if victims := w.victimsOf[d.rotation]; len(victims) > 1 {
		w.breaks(lawOfOneVictim, "the rotation of %s has taken %v down", d.rotation, victims)
	}
}
