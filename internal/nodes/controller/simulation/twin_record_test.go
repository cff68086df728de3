package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/report"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// weekRecord is what a user could have seen of a week.
type weekRecord struct {
	diary     []string
	lastWrite time.Time
	broken    []weekBreach
	met       map[weekFault]bool // a rotation, or a node that was waiting for one

	deletions map[string]deletion // by NodeClaim
	askedFor  map[string]string   // by NodeClaim: how urgently a person has asked for its rotation
	cordoned  map[string]bool     // by a person

	// lostNewNode has the NodeClaims whose present attempt has lost a surge node to a spot notice.
	lostNewNode map[string]bool

	expired       map[string]windowLoad
	inLastWindow  map[string]windowLoad // by node, see noteWindowLoads
	movedByOthers map[*judgedWorkload]bool
	onBadImage    []span // in which pods fail on a node with a bad image, also after the revert

	repairs     []time.Time // at which the last fault ended
	outages     []outage
	interrupted []string // the workloads whose last ready pod a drain has ended outside a window

	victims    []*judgedWorkload // that tasuki has taken to a bad image
	shownAt    map[weekFault]time.Time
	owed       map[*judgedWorkload][]taking // that have no successor yet
	successors map[types.UID]taking         // by the new pod
	movedIn    map[*judgedWorkload]time.Time
	restarting map[string]*judgedWorkload // by node
	ailedAt    map[string]time.Time       // by node: when the short ailment began during which Karpenter took it

	// A plan takes long. So a history is played again, with a plan before each drain that has stopped a labelled pod outside a window.
	untimely []time.Time            // when these drains began
	warnings map[time.Time][]string // the workloads for which the plan before such a time makes no promise
}

func newWeekRecord() weekRecord {
	return weekRecord{
		met: map[weekFault]bool{}, deletions: map[string]deletion{}, askedFor: map[string]string{}, expired: map[string]windowLoad{},
		inLastWindow: map[string]windowLoad{}, movedByOthers: map[*judgedWorkload]bool{}, ailedAt: map[string]time.Time{},
		shownAt: map[weekFault]time.Time{}, owed: map[*judgedWorkload][]taking{}, successors: map[types.UID]taking{},
		movedIn: map[*judgedWorkload]time.Time{}, restarting: map[string]*judgedWorkload{}, cordoned: map[string]bool{},
		lostNewNode: map[string]bool{},
	}
}

type deletion struct {
	by string
	at time.Time
}

// taking says that tasuki has stopped a serving pod.
type taking struct {
	pod, node         string
	decided, deadline time.Time
}

// outage is a span in which a workload has no ready pod, and nothing changes.
type outage struct {
	workload string
	from, to time.Time
	isQueued bool // Karpenter's budget is in use. The twins can have their nodes in another order.
	hasFault bool
}

func (w *week) logf(format string, args ...any) {
	w.diary = append(w.diary, w.api.now.Format("Mon 02 15:04:05 ")+fmt.Sprintf(format, args...))
}

func (w *week) noteWrite(write simWrite) {
	w.lastWrite = w.api.now
	w.wakeController(write)
	if *twinStory {
		w.tell(write)
	}
	switch o := write.Of().(type) {
	case *karpv1.NodeClaim:
		if write.After != nil && write.After.GetDeletionTimestamp() != nil && isStaying(o) {
			w.noteDeletion(write.By, o)
		}
		if write.After != nil && annotation(o, record.AnnotationEvicted) != "" && annotation(write.After, record.AnnotationState) == record.StateFailed {
			w.judgeFailedPace(o.Name)
		}
	case *karpv1.NodePool:
		if after, exists := write.After.(*karpv1.NodePool); exists {
			w.optOutAfterFreeze(after)
		}
	case *corev1.Node:
		if write.After != nil && !slices.Contains(o.Spec.Taints, simDisrupted) && slices.Contains(write.After.(*corev1.Node).Spec.Taints, simDisrupted) {
			w.drainBegan[o.Name] = w.api.now
			w.judgeDisruption(o.Name)
		}
	case *corev1.Pod:
		if write.After == nil && len(o.Spec.Volumes) > 0 && !isPlaceholder(o) {
			w.noteErasure(o, write.By)
		}
		if after, exists := write.After.(*corev1.Pod); exists && !isPlaceholder(o) && hasLeftItsSet(after) && !hasLeftItsSet(o) {
			w.noteDeparture(after)
		}
		hasWaitedInVain := isPlaceholder(o) && write.After == nil && o.Spec.NodeName == "" && w.api.now.Sub(o.CreationTimestamp.Time) > 2*judgedLaunch
		if hasWaitedInVain {
			w.show(refusedLaunches)
			w.show(nodesNeverJoin)
		}
	}
}

func (w *week) noteDeletion(by string, c *karpv1.NodeClaim) {
	w.deletions[c.Name] = deletion{by, w.api.now}
	if w.endings[c.Name].lost {
		w.expired[c.Name] = w.inLastWindow[c.Name]
	}
	switch {
	case by != "controller":
	case c.Status.NodeName == "":
		w.after(0, func() { w.end(c.Name) })
	default:
		w.after(0, func() { w.drain(c) })
	}
}

// tell adds a write to the diary.
func (w *week) tell(write simWrite) {
	var changes []string
	switch o := write.After.(type) {
	case nil:
		changes = append(changes, "gone")
	case *corev1.Pod:
		changes = append(changes, fmt.Sprintf("on %q ready=%t", o.Spec.NodeName, pods.IsReady(o)))
	default:
		if write.Before == nil {
			changes = append(changes, "created")
		} else if o.GetDeletionTimestamp() != nil && write.Before.GetDeletionTimestamp() == nil {
			changes = append(changes, "deleted")
		}
	}
	for _, key := range []string{record.AnnotationState, record.AnnotationMode, record.AnnotationLastError, record.AnnotationNotRecovered, record.AnnotationKeptFor, record.AnnotationHandedOverAt} {
		if write.After != nil && annotation(write.Before, key) != annotation(write.After, key) {
			changes = append(changes, strings.TrimPrefix(key, record.Prefix)+"="+annotation(write.After, key))
		}
	}
	if len(changes) > 0 {
		w.logf("  %s: %s %s %s", write.By, write.Kind, write.Of().GetName(), strings.Join(changes, ", "))
	}
}

// passTime goes to the next event.
func (w *week) passTime(to time.Time) {
	for _, app := range w.workloads {
		ready := w.readyInSet(app)
		w.noteAvailability(app, ready)
		w.countMissing(app, to)
		if w.lacksMajority(app) {
			w.noteGap(majorityOf(app), app, to)
		}
		if ready == 0 && w.readyOf(app) == 0 {
			w.noteGap(app.name, app, to)
			w.outages = append(w.outages, outage{app.name, w.api.now, to, w.isBudgetUsedUp(weekPool), w.hasFaultToRepair() || w.seemsToStart(app)})
		}
	}
	w.nodeTime += time.Duration(len(w.api.objects[simClaims])) * to.Sub(w.api.now)
	w.judgeWaits(to)
	w.noteWindowLoads(to)
	w.judgeImages(to)
	if len(w.podsDownFor(badImage)) > 0 {
		w.onBadImage = append(w.onBadImage, span{w.api.now, to})
	}
	if w.faults[badImage] && !w.hasVictimDown() { // its victims are back on older nodes, so nothing tells it from a fault that has passed
		delete(w.shownAt, badImage)
	}
	if len(w.faults) > 0 && w.isTimeToRotate(to) {
		maps.Copy(w.met, w.faults)
	}
	_, isWanted := w.warnings[to]
	if isWanted || w.isInstalled && w.history.isOpen(to) != w.history.isOpen(w.api.now) && to.Before(w.history.opening(1)) {
		w.judgePromise()
	}
	if isWanted {
		w.warnings[to] = w.exposedByPlan()
	}
	w.api.now = to
	w.showCrashLoops()
}

// seemsToStart reports whether a pod of the workload hangs or is not ready on a bad image, and nobody can tell that yet.
func (w *week) seemsToStart(app *judgedWorkload) bool {
	return slices.ContainsFunc(w.podsOf(app), func(p *corev1.Pod) bool {
		hangs := w.history.has(withHangs) && w.failsFor[p.UID] == ""
		mayBeSlow := w.history.has(withUnreadyPods) && w.api.now.Sub(pods.ReadyChangedAt(p)) < standbyTime+w.podStart
		return (hangs || mayBeSlow) && w.meetsBadImage(p)
	})
}

// isTimeToRotate reports whether a node is being replaced, or meets one of its last windows before the given time.
func (w *week) isTimeToRotate(until time.Time) bool {
	isDue := func(c *karpv1.NodeClaim) bool { return w.api.now.Sub(c.CreationTimestamp.Time) > weekLife-48*time.Hour }
	hasWindow := w.history.isOpen(w.api.now) || w.history.openingAfter(w.api.now).Before(until)
	return hasWindow && len(w.claimsWhere(isDue)) > 0 || w.isRotating(weekPool)
}

// exposedByPlan returns the labelled workloads of which tasuki plan says that a drain can stop them outside a window.
func (w *week) exposedByPlan() (names []string) {
	for _, judged := range w.verdictAboutWorkloads().Workloads {
		if app := w.history.workloadNamed(judged.Name); judged.IsExposed() && app.movesInWindow() {
			w.logf("the plan makes no promise: %+v", judged)
			names = append(names, app.name)
		}
	}
	return names
}

// verdictAboutWorkloads returns that of the first pool, with the workloads of all pools.
func (w *week) verdictAboutWorkloads() exposure.Verdict {
	objects, err := report.ReadCluster(w.t.Context(), w.weekClient())
	if err != nil {
		w.t.Fatal(err)
	}
	plans, err := objects.PlanPools(w.t.Context(), nil, w.api.now, w.api.now.AddDate(0, 0, report.DefaultDays))
	if err != nil {
		w.t.Fatal(err)
	}
	printed := asPrinted(w.t, plans)
	verdict := printed[0].OutsideWindow
	for _, other := range printed[1:] {
		verdict.Workloads = append(verdict.Workloads, other.OutsideWindow.Workloads...)
	}
	return verdict
}

// show notes that a fault has shown itself, if the cluster has it.
func (w *week) show(fault weekFault) {
	if w.faults[fault] && w.shownAt[fault].IsZero() {
		w.shownAt[fault] = w.api.now
		w.react()
	}
}

func (w *week) noteRepair() { w.repairs = append(w.repairs, w.api.now) }

// noteUnfreeze takes the person at their word that the fault is over. But a victim still shows a bad image, a dry run a refusal, and the NodePool its limits.
func (w *week) noteUnfreeze() {
	maps.DeleteFunc(w.shownAt, func(fault weekFault, _ time.Time) bool {
		return fault != badImage && fault != limitBelowNode && (fault != refusedWorkload || w.history.has(withoutMovePods))
	})
}

func (w *week) noteRestart(app *judgedWorkload, p *corev1.Pod) {
	delete(w.movedIn, app)                                                      // the scheduler may put the next pod on a node that is due
	if app.movesInWindow() && pods.IsReady(p) && !w.cordoned[p.Spec.NodeName] { // else the next pod cannot use that node
		w.restarting[p.Spec.NodeName] = app
		w.at(app.restartsAt, func() { delete(w.restarting, p.Spec.NodeName) })
	}
}

// noteSuccessor follows a new pod, if tasuki has stopped the one before it.
func (w *week) noteSuccessor(app *judgedWorkload, p *corev1.Pod) {
	if len(w.owed[app]) == 0 {
		return
	}
	taken := w.owed[app][0]
	w.owed[app], w.successors[p.UID] = w.owed[app][1:], taken
	w.later(judgedLaunch+time.Minute, p, func(now *corev1.Pod) {
		if now.Spec.NodeName == "" {
			for _, fault := range []weekFault{refusedLaunches, nodesNeverJoin, limitBelowNode} {
				w.judgeVictim(taken, fault)
			}
		}
	})
}

func (w *week) noteCrash(p *corev1.Pod) {
	w.logf("pod %s fails on the bad image", p.Name)
	w.lastWrite = w.api.now
	if app := w.workloadOf(p); w.readyOf(app) == 0 {
		w.downOnImage[app] = w.api.now
	}
	w.judgeBadImage(p)
	w.judgeOneVictim(p)
	w.judgeMembers(p)
	if taken, isOurs := w.successors[p.UID]; isOurs {
		w.victims = append(w.victims, w.workloadOf(p))
		w.judgeVictim(taken, badImage)
	}
}

func (w *week) hasVictimDown() bool {
	return len(w.podsWhere(func(p *corev1.Pod) bool {
		return !pods.IsReady(p) && !w.isDownForGood(p) && slices.Contains(w.victims, w.workloadOf(p))
	})) > 0
}
