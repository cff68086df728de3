package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// This file draws weeks in which other pods need what a Job holds: its volume, its node, or the slot of its node (N-506 to N-508).

var waitHistories = flag.Int("twin.waits", 12, "how many `histories` TestWaitsHarmNobodyInDrawnWeeks draws")

const (
	// withBackup has a CronJob that mounts the ReadWriteOnce volume of the first workload.
	withBackup weekSetting = "a backup on the volume of its database"
	// withPipeline has a service pod that ends only after its steps, which have to join it on its node.
	withPipeline weekSetting = "a pipeline"
	// withTerminateFirst lets Karpenter delete a drifted node first. The pool then gets no other node until that one is empty.
	withTerminateFirst weekSetting = "a pool that terminates first"
)

// lawOfWaits says that a wait for a Job makes no outage more than longestWaitForJob longer. Karpenter alone ends all Jobs as its drain begins.
const lawOfWaits weekLaw = "a wait harms no neighbour"

const longestWaitForJob = 3 * time.Minute

// podTies say what the pods of a workload need of other pods.
type podTies struct {
	claim string // that only one node can attach
	joins string // the workload on whose node they have to run
}

// weekWaits follows the pods that Jobs keep from starting.
type weekWaits struct {
	unattached map[types.UID]bool
	keptFor    map[types.UID]time.Duration
	slots      []string // the nodes that were deleted before their replacement

	longestWait                     time.Duration
	endedForOthers, endedNeedlessly int
}

func drawHistoryWithWaits(number uint64) *weekHistory {
	h := drawHistoryWithJobs(number)
	r := rand.New(rand.NewPCG(number, 147))
	if r.IntN(3) == 0 {
		h.faults = nil
	}
	all := []weekSetting{withBackup, withPipeline, withTerminateFirst}
	for _, i := range r.Perm(len(all))[:1+r.IntN(2)] {
		h.settings = append(h.settings, all[i])
	}
	if h.has(withBackup) {
		h.workloads[0].ties.claim = "data"
		h.jobs = append(h.jobs, backupOf(h.workloads[0].name, oneOf(r, 10*time.Minute, 50*time.Minute), oneOf(r, 7*time.Minute, 70*time.Minute)))
	}
	if h.has(withPipeline) {
		h.jobs = append(h.jobs, pipelineAt(len(h.jobs), span{})...)
	}
	// Jobs are slow to play, so they run only around the first window, and new images cause drains in those hours.
	busy := span{h.opening(0).Add(-6 * time.Hour), h.opening(0).Add(5 * time.Hour)}
	for i := range h.jobs {
		h.jobs[i].season = cmp.Or(h.jobs[i].season, busy)
		h.jobs[i].season.to = cmp.Or(h.jobs[i].season.to, busy.to)
	}
	// A bad image and its revert are two such changes already.
	if slices.ContainsFunc(h.faults, func(f timed[weekFault]) bool { return f.what == badImage }) {
		return h
	}
	for range 2 {
		h.acts = append(h.acts, timed[weekAct]{what: actNewImage, at: busy.from.Add(time.Duration(r.IntN(7*60)) * time.Minute)})
	}
	return h
}

func backupOf(database string, runsFor, pause time.Duration) cronJob {
	return cronJob{runsFor: runsFor, pause: pause, needs: podTies{claim: "data", joins: database}}
}

// pipelineAt returns the service pod and the steps. The position is that of the first one among the CronJobs of the week.
func pipelineAt(position int, season span) []cronJob {
	return []cronJob{
		{runsFor: 45 * time.Minute, pause: 10 * time.Minute, season: season},
		{runsFor: 8 * time.Minute, pause: time.Minute, needs: podTies{joins: fmt.Sprint("job", position)}},
	}
}

func TestWaitsHarmNobodyInDrawnWeeks(t *testing.T) {
	tier.Declare(t, tier.CI)
	var ours, twins weekJobs
	for n := range uint64(*waitHistories) {
		t.Run(fmt.Sprint(*twinSeed+n), func(t *testing.T) {
			w, twin := judgeWaitsIn(t, *twinSeed+n)
			t.Logf("with tasuki: %s; in the twin: %s", w.weekJobs, twin.weekJobs)
			ours.add(w.weekJobs)
			twins.add(twin.weekJobs)
		})
	}
	t.Logf("with tasuki: %s; in the twins: %s", ours, twins)
	if twins.longestWait > 0 {
		t.Error("a pod waits for a Job with Karpenter alone, so the law has the wrong baseline")
	}
	if *waitHistories >= 12 && (ours.endedForOthers == 0 || ours.endedWithinLimit*2 > twins.endedWithinLimit) {
		t.Error("want some Jobs that yield, and less than half as many ended Jobs as with Karpenter alone")
	}
}

// judgeWaitsIn fails the test for each law that finishJobs breaks. The extra images also reach faults of other rules. So a week that breaks a law
// is played again without finishJobs, and a law that it still breaks is only logged.
func judgeWaitsIn(t *testing.T, number uint64) (ours, twin *week) {
	ours, twin = playHistory(t, drawHistoryWithWaits(number))
	if len(ours.broken) == 0 {
		return ours, twin
	}
	h := drawHistoryWithWaits(number)
	h.settings = slices.DeleteFunc(h.settings, func(s weekSetting) bool { return s == withFinishJobs })
	control, _ := playHistory(t, h)
	for _, b := range ours.broken {
		if slices.ContainsFunc(control.broken, func(other weekBreach) bool { return other.law == b.law }) {
			t.Logf("also without finishJobs: %s", b.text)
		} else {
			t.Error(b.text)
		}
	}
	t.Logf("%s; repeat it with -twin.seed %d -twin.waits 1 -twin.story", ours.history, number)
	return ours, twin
}

func (t podTies) addTo(p *corev1.Pod) {
	if t.claim != "" {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: t.claim}
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: t.claim, VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
	}
	if t.joins != "" {
		term := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": t.joins}}}
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
		// It fits beside that pod on any node.
		p.Spec.Containers[0].Resources.Requests = nil
	}
}

func (w *week) tiesOf(p *corev1.Pod) podTies {
	if isPlaceholder(p) || isDaemon(p) {
		return podTies{}
	}
	return w.workloadOf(p).ties
}

func (w *week) firstPod(match func(*corev1.Pod) bool) *corev1.Pod {
	if all := w.podsWhere(match); len(all) > 0 {
		return all[0]
	}
	return nil
}

// anchorOf returns the pod that another one has to join, or nil.
func (w *week) anchorOf(p *corev1.Pod) *corev1.Pod {
	joins := w.tiesOf(p).joins
	if joins == "" {
		return nil
	}
	return w.firstPod(func(other *corev1.Pod) bool { return other.Labels["app"] == joins })
}

// hasReadyAnchor is true for a CronJob that joins no pod.
func (w *week) hasReadyAnchor(job *judgedWorkload) bool {
	isAnchor := func(p *corev1.Pod) bool { return p.Labels["app"] == job.ties.joins && pods.IsReady(p) }
	return job.ties.joins == "" || w.firstPod(isAnchor) != nil
}

// dropStepsWithoutAnchor is the runner that gives a pipeline up when its service pod has gone. A person who restarts a database also ends its
// backup, so only a drain parts the two.
func (w *week) dropStepsWithoutAnchor() {
	for _, job := range w.jobs {
		if w.hasReadyAnchor(job) {
			continue
		}
		for _, p := range w.podsOf(job) {
			if p.Spec.NodeName == "" || (job.ties.claim != "" && w.anchorOf(p) == nil && !w.isBeingEmptied(p.Spec.NodeName)) {
				w.api.end("workload", simPods, p)
			}
		}
	}
}

func (w *week) hasPendingStep(service *corev1.Pod) bool {
	return w.firstPod(func(p *corev1.Pod) bool { return p.Spec.NodeName == "" && w.tiesOf(p).joins == service.Labels["app"] }) != nil
}

// holderOfVolume returns the pod that keeps the volume of a starting pod on another node, or nil.
func (w *week) holderOfVolume(p *corev1.Pod) *corev1.Pod {
	claim := w.tiesOf(p).claim
	if claim == "" {
		return nil
	}
	return w.firstPod(func(other *corev1.Pod) bool {
		isElsewhere := other.Spec.NodeName != "" && other.Spec.NodeName != p.Spec.NodeName
		return isElsewhere && w.tiesOf(other).claim == claim && !w.unattached[other.UID]
	})
}

func (w *week) awaitVolume(p *corev1.Pod) {
	if w.unattached == nil {
		w.unattached = map[types.UID]bool{}
	}
	w.unattached[p.UID] = true
}

func (w *week) attachVolumes() {
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return w.unattached[p.UID] && w.holderOfVolume(p) == nil }) {
		delete(w.unattached, p.UID)
		w.startContainer(p)
	}
}

func (w *week) sharedVolumes() (all []corev1.PersistentVolume) {
	for _, app := range w.workloads {
		if app.ties.claim != "" {
			all = append(all, corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: app.ties.claim}, Spec: corev1.PersistentVolumeSpec{
				AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
				ClaimRef:    &corev1.ObjectReference{Namespace: metav1.NamespaceDefault, Name: app.ties.claim},
			}})
		}
	}
	return all
}

// terminatesFirst reports whether Karpenter deletes a node whose pods need a new one, and notes that.
func (w *week) terminatesFirst(c *karpv1.NodeClaim) bool {
	if !w.history.has(withTerminateFirst) {
		return false
	}
	w.slots = append(w.slots, c.Name)
	return true
}

// nodeInSlot returns the node whose pods have to end before the pool can launch another one, or "".
func (w *week) nodeInSlot(pool string) string {
	for _, name := range w.slots {
		if c := w.claim(name); c != nil && poolOf(c) == pool && len(w.workloadPodsOn(name)) > 0 {
			return name
		}
	}
	return ""
}

// whyUnschedulable is the message of the scheduler. Only the rules about Jobs read whether it names a drain.
func (w *week) whyUnschedulable() string {
	hasDrain := len(w.api.objects[simNodes]) > len(w.openNodes(weekPool))+len(w.openNodes(secondPool))
	if hasDrain && w.history.has(withFinishJobs) {
		return "no node has room, or it has an untolerated taint"
	}
	return "no node has room"
}

// nominations are the Events by which Karpenter names the new node of a pod.
func (w *week) nominations() (events []corev1.Event) {
	if !w.history.has(withFinishJobs) {
		return nil
	}
	for _, p := range w.workloadPodsOn("") {
		if len(w.claimsIn(poolFor(p), isBooting)) > 0 && !w.needsNoLaunch(p) {
			events = append(events, corev1.Event{
				InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: p.Namespace, Name: p.Name},
				Source:         corev1.EventSource{Component: "karpenter"}, Reason: "Nominated", LastTimestamp: metav1.NewTime(w.api.now),
			})
		}
	}
	return events
}

// isBeingEmptied reports whether Karpenter alone would have ended the Jobs of a node by now.
func (w *week) isBeingEmptied(node string) bool {
	c := w.claim(node)
	if c == nil {
		return false
	}
	return !isStaying(c) || (w.isRotated(node) && annotation(poolForClaim(w.pool(poolOf(c)), node), record.AnnotationPacedAt) != "")
}

func (w *week) isDown(app *judgedWorkload) bool {
	return !app.isJob() && (w.readyOf(app) == 0 || w.lacksMajority(app))
}

// jobsInTheWayOf returns the Jobs that keep a pod from starting, although their node is being emptied.
func (w *week) jobsInTheWayOf(p *corev1.Pod) (found []*corev1.Pod) {
	slot := w.nodeInSlot(poolFor(p))
	switch {
	case w.unattached[p.UID] && w.holderOfVolume(p) != nil:
		found = append(found, w.holderOfVolume(p))
	case p.Spec.NodeName != "":
	case w.anchorOf(p) != nil:
		found = append(found, w.anchorOf(p))
	case slot != "" && w.isDown(w.workloadOf(p)) && len(w.claimsIn(poolFor(p), isBooting)) == 0:
		found = w.workloadPodsOn(slot)
	}
	isOther := func(other *corev1.Pod) bool { return !pods.CanEnd(other) || !w.isBeingEmptied(other.Spec.NodeName) }
	if slices.ContainsFunc(found, isOther) {
		return nil
	}
	return found
}

// hasToWaitForSlot reports whether a pool that terminates first has to cost a replica. A closed budget keeps the slot with Karpenter alone, too.
// A Job may keep it from a workload that still serves, which is the price of finishJobs there.
func (w *week) hasToWaitForSlot(p *corev1.Pod) bool {
	slot := w.nodeInSlot(poolFor(p))
	if slot == "" || p.Spec.NodeName != "" {
		return false
	}
	return slices.ContainsFunc(w.workloadPodsOn(slot), func(other *corev1.Pod) bool {
		return !w.mayEvict(other) || (pods.CanEnd(other) && !w.isDown(w.workloadOf(p)))
	})
}

// judgeWaits sees the time from now until the next event.
func (w *week) judgeWaits(until time.Time) {
	if !w.history.has(withFinishJobs) {
		return
	}
	if w.keptFor == nil {
		w.keptFor = map[types.UID]time.Duration{}
	}
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return !pods.IsReady(p) }) {
		if w.hasToWaitForSlot(p) {
			w.costs[w.workloadOf(p).name] += until.Sub(w.api.now)
		}
		inTheWay := w.jobsInTheWayOf(p)
		if len(inTheWay) == 0 {
			continue
		}
		before := w.keptFor[p.UID]
		after := before + until.Sub(w.api.now)
		w.keptFor[p.UID], w.longestWait = after, max(w.longestWait, after)
		w.costs[w.workloadOf(p).name] += min(after, longestWaitForJob) - min(before, longestWaitForJob)
		if before <= longestWaitForJob && after > longestWaitForJob {
			w.breaks(lawOfWaits, "%s waits for %s on %s for more than %s", p.Name, inTheWay[0].Name, inTheWay[0].Spec.NodeName, longestWaitForJob)
		}
	}
}

// yieldCause says what the end of a Job does for other pods.
type yieldCause int

const (
	nobodyWaits yieldCause = iota
	helpsWaiter
	// helpsNobody is for a workload that is down without a node, and would not get one sooner. Nothing in a cluster shows why launches fail.
	helpsNobody
)

func (w *week) causeToYield(job *corev1.Pod) yieldCause {
	if !w.history.has(withFinishJobs) {
		return nobodyWaits
	}
	cause := nobodyWaits
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return p.UID != job.UID }) {
		sharesVolume := w.tiesOf(job).claim != "" && w.tiesOf(p).claim == w.tiesOf(job).claim
		isDownWithoutNode := p.Spec.NodeName == "" && w.isDown(w.workloadOf(p)) && w.api.now.Sub(p.CreationTimestamp.Time) >= 2*time.Minute
		switch {
		case sharesVolume, slices.ContainsFunc(w.jobsInTheWayOf(p), pods.HasKeyOf(job)):
			return helpsWaiter
		case isDownWithoutNode && w.nodeInSlot(poolFor(p)) == job.Spec.NodeName:
			return helpsWaiter
		case isDownWithoutNode:
			cause = helpsNobody
		}
	}
	return cause
}
