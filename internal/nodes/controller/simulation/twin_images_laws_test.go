package simulation

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

const (
	// lawOfBadImage says that a bad image takes down only the workloads of the nodes that were being drained when it showed, and of one more node.
	lawOfBadImage weekLaw = "a bad image"
	// lawOfGoodImage says that a good image reaches every node at most a day or a window later than the manual promises.
	lawOfGoodImage weekLaw = "a good image"
)

// weekImages is what a user could have seen of the rollouts of a week.
type weekImages struct {
	// badSince is when the bad image has taken down its first workload. It is zero while nobody can expect tasuki to stop the rollout.
	badSince time.Time
	// firstCrash is when the first pod was created that has failed on it. All workloads share a namespace, which can stop an image for one day (N-400).
	firstCrash time.Time
	// drainedLater has the nodes whose drains began after that, and have cost a workload.
	drainedLater map[string]bool
	// hadOutage has the nodes on which a workload was down for its dependency. That looks like a fault of the old image, so they do not wait (N-348).
	hadOutage map[string]bool

	drainBegan map[string]time.Time // by node
	lastLeft   map[*judgedWorkload]taking
	memberLeft map[string]taking // by pod, for as long as the manual promises to stop the image

	// awaitsImage says, by node, since when nothing excuses its old image.
	awaitsImage map[string]time.Time
}

func newWeekImages() weekImages {
	return weekImages{
		drainedLater: map[string]bool{}, hadOutage: map[string]bool{}, drainBegan: map[string]time.Time{}, awaitsImage: map[string]time.Time{},
		lastLeft: map[*judgedWorkload]taking{}, memberLeft: map[string]taking{},
	}
}

// noteDeparture sees each pod that is handed over, or that a drain ends.
func (w *week) noteDeparture(p *corev1.Pod) {
	if pods.IsReady(p) {
		taken := w.newTaking(p)
		taken.decided = times.EarlierOf(taken.decided, w.drainBegan[taken.node])
		w.lastLeft[w.workloadOf(p)] = taken
		if w.workloadOf(p).hasMembers() {
			w.memberLeft[p.Name] = taken
		}
		w.judgeDaemons(p)
	} else if app := w.workloadOf(p); app != nil && app.lacksDependency && w.readyInSet(app) == 0 {
		w.hadOutage[p.Spec.NodeName] = true
	}
}

// judgeBadImage sees each pod that fails on a bad image.
func (w *week) judgeBadImage(p *corev1.Pod) {
	w.firstCrash = times.EarlierOf(w.firstCrash, p.CreationTimestamp.Time)
	app := w.workloadOf(p)
	taken, hasMoved := w.lastLeft[app]
	if w.readyInSet(app) > 0 || !hasMoved || !w.promisesOneVictim() {
		return
	}
	delete(w.lastLeft, app)
	if w.badSince.IsZero() {
		w.forgetBadImage()
		if app.releasedRevision == app.revision { // a pod that fails in a release says nothing about its node
			w.badSince = w.api.now
		}
		return
	}
	hadToGo := taken.isAboutToExpire() || w.deletions[taken.node].by == "cloud"
	if hadToGo || w.hadOutage[taken.node] || !taken.decided.After(w.badSince) {
		return
	}
	w.drainedLater[taken.node] = true
	if len(w.drainedLater) > 1 {
		w.breaks(lawOfBadImage, "%s is down. The image showed at %s, and %v were drained later", app.name, w.badSince.Format(time.TimeOnly), slices.Sorted(maps.Keys(w.drainedLater)))
	}
}

// promisesOneVictim reports whether the manual promises to stop a bad image that Karpenter rolls out now. lawOfVictims is about tasuki's own drains.
func (w *week) promisesOneVictim() bool {
	h := w.history
	isSetUp := w.isControllerRunning() && !w.isPolicyUnclear()
	hasDayLeft := w.firstCrash.IsZero() || w.api.now.Sub(w.firstCrash) < day
	return isSetUp && hasDayLeft && w.faults[badImage] && !h.has(withoutDrift) && !h.has(withLatestCrash)
}

func (w *week) forgetBadImage() {
	w.badSince = time.Time{}
	clear(w.drainedLater)
}

// judgeImages sees the time from now until the next event.
func (w *week) judgeImages(until time.Time) {
	if !w.promisesOneVictim() {
		w.forgetBadImage()
		clear(w.memberLeft)
	}
	h := w.history
	if !w.isInstalled || (h.has(withoutDrift) && !h.has(withImagesInWindow)) {
		return
	}
	waiting := w.claimsWhere(func(c *karpv1.NodeClaim) bool { return isStaying(c) && w.hasDrifted(c) })
	isExcused := len(waiting) > 0 && w.stopsGoodImage()
	before := w.awaitsImage
	w.awaitsImage = map[string]time.Time{}
	for _, c := range waiting {
		if isExcused || slices.ContainsFunc(w.workloadPodsOn(c.Name), w.holdsItsNode) {
			continue
		}
		since := times.EarlierOf(before[c.Name], w.api.now)
		if latest := w.latestArrival(since); until.After(latest) {
			w.breaks(lawOfGoodImage, "%s has waited for its image since %s, and still does at %s", c.Name, since.Format("Mon 02 15:04"), latest.Format("Mon 02 15:04"))
			continue
		}
		w.awaitsImage[c.Name] = since
	}
}

// latestArrival adds a day or a window to the time by which the manual promises an image.
func (w *week) latestArrival(published time.Time) time.Time {
	h := w.history
	endOfNextWindow := func(t time.Time) time.Time { return h.openingAfter(t).Add(h.windowLength()).Add(time.Hour) }
	promised := published.Add(4 * time.Hour)
	if !h.has(withDefaultBudget) || h.keepsNodesForWindow() {
		promised = endOfNextWindow(published)
		if h.has(withShortWindow) { // each window has time for one node
			promised = promised.Add(time.Duration(len(h.deadlines)) * day)
		}
	}
	return times.LaterOf(promised.Add(day), endOfNextWindow(promised))
}

// stopsGoodImage reports whether a person, the cloud or a drain that cannot end keeps all nodes from their image. No failing pod does.
func (w *week) stopsGoodImage() bool {
	now := w.api.now
	ofCluster := []weekFault{badImage, refusedLaunches, nodesNeverJoin, limitAtUsage, limitBelowNode, refusedWorkload, operatorSilent, lostRight, deadController}
	hasFault := slices.ContainsFunc(ofCluster, func(f weekFault) bool { return w.faults[f] })
	isPaused := slices.ContainsFunc(w.history.pauses(), func(s span) bool { return !now.Before(s.from) && now.Before(s.to) })
	isStuck := len(w.claimsIn(weekPool, func(c *karpv1.NodeClaim) bool { return !isStaying(c) && len(w.workloadPodsOn(c.Name)) > 0 })) > 0
	awaitsPerson := len(w.podsDownFor(badImage)) > 0 || (w.hasRepaired && annotation(w.pool(weekPool), record.AnnotationNotRecovered) != "")
	return hasFault || isPaused || isStuck || awaitsPerson
}

// holdsItsNode reports whether a pod may not leave, or its workload would lack too many pods without it.
func (w *week) holdsItsNode(p *corev1.Pod) bool {
	app := w.workloadOf(p)
	return w.hasBudgetThatStands(app) || w.lacksStandby(p) || w.showsNoReturn(app) || app.isDryRunRefused || (app.replicas > 1 && w.readyOf(app) < app.replicas)
}

// hasNodeWithUnreadyPods reports whether a node has outlasted the revert of an image on which pods run without becoming ready. That cluster is not
// healthy yet, and nobody can tell a successor on that node from one that waits for a lock (N-181).
func (w *week) hasNodeWithUnreadyPods() bool {
	isBroken := func(c *karpv1.NodeClaim) bool { return c.Labels[weekImage] == brokenImage }
	return w.history.has(withUnreadyPods) && len(w.claimsWhere(isBroken)) > 0
}
