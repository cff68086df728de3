package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// week extends a judged cluster by what a bad week needs: nodes that fill up, owners whose pods fail, and a Karpenter that drifts and consolidates.
type week struct {
	*judged
	weekKarpenter
	weekKubelet
	weekTasuki
	weekOnCall
	weekRecord
	weekImages
	weekNeighbours
	weekReplicas
	weekGaps
	weekJobs
	weekDatabases
	t          *testing.T
	history    *weekHistory
	faults     map[weekFault]bool // that are not repaired yet
	hasReacted bool
	parked     []func() // drains that wait for a pod to start
}

// weekTraits are those of a workload that only a week draws.
type weekTraits struct {
	isStateful bool // it cannot run twice
	hasLabel   bool
	isHeld     bool // by the policy, as if it had the label
	isFragile  bool // it fails on a bad image

	pool         string        // that its pods select; empty in a cluster with one pool
	warmUp       time.Duration // for which a new pod runs before it is ready
	stopGrace    time.Duration // its terminationGracePeriodSeconds, if it has one
	firstNodes   []int         // of its first pods, by their position in the pool; nil means drawn ones
	spare        spareReplica
	isOrdered    bool   // a StatefulSet with several members, and OrderedReady
	isParallel   bool   // the same with Parallel
	brokenMember string // crashes on every node

	cronJob // zero for other kinds
	databaseTraits
	diskTraits
	ties podTies

	volumeOn string // the node of its local volume; may be empty

	isForgotten, exitsWithoutLock bool
	optsOut                       bool // of hand-overs

	lacksDependency            bool
	isRefused, isDryRunRefused bool
	restartsAt                 time.Time // its owner creates no pod before then

	// The conditions of a Deployment follow these.
	unavailableSince time.Time
	releasedRevision int
}

func (w weekTraits) addTo(p *corev1.Pod) {
	if w.hasLabel {
		p.Labels[pods.LabelMoveInWindow] = "true"
		p.Spec.NodeSelector = map[string]string{karpv1.NodePoolLabelKey: weekPool}
	}
	if w.volumeOn != "" {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: p.Labels["app"]}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
	}
	if w.isForgotten {
		keepAwayFromOwnPods(p)
	}
	if w.stopGrace > 0 {
		p.Spec.TerminationGracePeriodSeconds = new(int64(w.stopGrace.Seconds()))
	}
	if w.pool != "" {
		p.Spec.NodeSelector = map[string]string{karpv1.NodePoolLabelKey: w.pool}
	}
	if w.isStateful {
		name := p.Labels["app"]
		p.OwnerReferences[0].Kind, p.OwnerReferences[0].Name, p.OwnerReferences[0].UID = "StatefulSet", name, types.UID(name)
	}
	w.addDiskTo(p)
	if w.hasStandby {
		p.Labels[roleLabel] = "replica"
	}
	if w.isJob() {
		p.OwnerReferences[0].APIVersion, p.OwnerReferences[0].Kind = "batch/v1", "Job"
		p.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
	w.ties.addTo(p)
}

// A pod requests podCPU millicores.
const podsPerNode, podCPU = 4, 100

// newWeek returns the cluster at the start of a history. Without tasuki it is the twin.
func newWeek(t *testing.T, h *weekHistory, hasTasuki bool) *week {
	w := &week{t: t, history: h, faults: map[weekFault]bool{}, weekRecord: newWeekRecord(), weekKubelet: newWeekKubelet(), weekImages: newWeekImages()}
	w.judged = &judged{fleet: &fleet{api: &simServer{now: h.start}, writes: -1, policies: map[string]*rotation.Policy{}}, endings: map[string]ending{}, podStart: 20 * time.Second, week: w}
	w.weekNeighbours, w.weekReplicas = newWeekNeighbours(), newWeekReplicas()
	w.weekGaps = newWeekGaps()
	w.isInstalled = hasTasuki
	w.fillPool(weekPool, h.deadlines)
	if len(h.secondDeadlines) > 0 {
		w.fillPool(secondPool, h.secondDeadlines)
	}
	w.api.now = h.start
	w.addJobs()
	w.runOperators()
	for _, app := range w.workloads {
		if !app.backup.to.IsZero() {
			w.at(app.backup.from, w.noteBudgets)
			w.at(app.backup.to, w.noteBudgets)
		}
	}
	if hasTasuki {
		_ = w.api.create("person", simPolicies, h.policy("first"))
	}
	w.api.observe = w.noteWrite
	w.scheduleHistory()
	return w
}

// fillPool creates a pool with its first nodes and pods.
func (w *week) fillPool(pool string, deadlines []time.Time) {
	h := w.history
	w.api.now = h.start
	_ = w.api.create("person", simPools, h.nodePool(pool))
	var places []string
	for _, deadline := range deadlines {
		w.api.now = deadline.Add(-weekLife)
		name := w.createClaim(pool, false)
		w.join(name)
		places = append(places, slices.Repeat([]string{name}, podsPerNode)...)
	}
	nodesOf := map[string][]string{}
	for _, app := range h.workloads {
		for _, position := range app.firstNodes {
			if i := slices.Index(places, w.chooseNode(position)); i >= 0 {
				nodesOf[app.name] = append(nodesOf[app.name], places[i])
				places = slices.Delete(places, i, i+1)
			}
		}
	}
	rand.New(rand.NewPCG(h.number, 1)).Shuffle(len(places), reflect.Swapper(places))
	w.api.now = h.start.Add(-time.Hour)
	for _, app := range h.workloads {
		if cmp.Or(app.pool, weekPool) != pool {
			continue
		}
		if app.firstNodes == nil {
			nodesOf[app.name], places = places[:app.replicas], places[app.replicas:]
		}
		w.workloads = append(w.workloads, &app)
		for _, node := range nodesOf[app.name] {
			w.tryToServe(w.createPod(&app, node, false))
		}
		w.noteAvailability(&app, w.readyInSet(&app))
	}
}

func (w *week) at(t time.Time, do func()) { w.after(t.Sub(w.api.now), do) }

func (w *week) playWeek() { w.playUntil(w.history.start.Add(weekLength)) }

// playUntil lets everybody work until nothing changes, and then goes to the next event.
func (w *week) playUntil(end time.Time) {
	for round, atOnce := 0, 0; w.api.now.Before(end); round++ {
		if atOnce++; round > 200_000 || atOnce > 500 {
			w.t.Fatalf("no end at %s with %s; repeat it with -twin.seed %d -twin.histories 1 -twin.story:\n%s", w.api.now, w.history, w.history.number, strings.Join(w.diary, "\n"))
		}
		written := w.api.rv
		w.work()
		w.syncOwners()
		w.syncJobs()
		w.bindPods()
		w.unblockPods()
		w.passLocks()
		w.runOperators()
		for _, pool := range w.history.pools() {
			w.provision(pool)
		}
		w.callPerson()
		w.lookForDisruption()
		next := times.EarlierOf(w.runController(), w.sweepSleepers())
		next = times.EarlierOf(next, w.work())
		if w.api.rv == written {
			atOnce = 0
			w.passTime(times.EarlierOf(next, end))
		}
	}
}

// syncOwners does the work of ReplicaSets and StatefulSets. A release ends an old pod when a new one is ready.
func (w *week) syncOwners() {
	for _, app := range w.workloads {
		if app.hasMembers() {
			w.createMembers(app)
			continue
		}
		own := w.podsWhere(func(p *corev1.Pod) bool {
			return p.Labels["app"] == app.name && !hasLeftItsSet(p) && p.DeletionTimestamp == nil
		})
		slices.SortStableFunc(own, func(a, b *corev1.Pod) int { return cmp.Compare(rankToKeep(a), rankToKeep(b)) })
		var current, old []*corev1.Pod
		for _, p := range own {
			if p.Labels[simHash] == app.hash() {
				current = append(current, p)
			} else {
				old = append(old, p)
			}
		}
		ready := len(slices.DeleteFunc(slices.Clone(current), func(p *corev1.Pod) bool { return !pods.IsReady(p) }))
		if len(old) == 0 && ready >= app.replicas {
			app.releasedRevision = app.revision
		}
		for _, p := range slices.Concat(current[min(len(current), app.replicas):], old[min(len(old), max(0, app.replicas-ready)):]) {
			w.api.end("workload", simPods, p)
		}
		if len(current) < app.replicas && !app.isRefused && !w.isQuotaFull() && !w.api.now.Before(app.restartsAt) {
			w.createUnlessOperatorFails(app)
		}
	}
	w.noteBudgets()
}

// createMembers is a StatefulSet with several members.
func (w *week) createMembers(app *judgedWorkload) {
	for ordinal := range app.replicas {
		p, _ := w.api.get(simPods, memberName(app, ordinal)).(*corev1.Pod)
		if p == nil && !app.isRefused {
			w.noteSuccessor(app, w.createPod(app, "", false))
		}
		if app.isOrdered && (p == nil || !pods.IsReady(p)) {
			return
		}
	}
}

func memberName(app *judgedWorkload, ordinal int) string { return fmt.Sprint(app.name, "-", ordinal) }

// nextPodName returns the name of the first missing member, or a new name.
func (j *judged) nextPodName(app *judgedWorkload) string {
	for ordinal := range app.replicas {
		if app.isStateful && j.api.get(simPods, memberName(app, ordinal)) == nil {
			return memberName(app, ordinal)
		}
	}
	return memberName(app, j.podNumber)
}

func (w *week) podsOf(app *judgedWorkload) []*corev1.Pod {
	return w.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == app.name })
}

// readyInSet leaves out a pod that is handed over, as a Deployment does.
func (w *week) readyInSet(app *judgedWorkload) int {
	return len(w.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == app.name && pods.IsReady(p) && !hasLeftItsSet(p) }))
}

// poolFor returns the pool that takes a pod or a placeholder.
func poolFor(p *corev1.Pod) string {
	ofOldNode, _, _ := strings.Cut(annotation(p, record.AnnotationSurgeFor), "-")
	return cmp.Or(ofOldNode, p.Spec.NodeSelector[karpv1.NodePoolLabelKey], weekPool)
}

func rankToKeep(p *corev1.Pod) int {
	return slices.Index([]bool{pods.IsReady(p), p.Spec.NodeName != "", true}, true)
}

// allOn returns the pods and the placeholders of a node, or those without one.
func (w *week) allOn(node string) (found []*corev1.Pod) {
	for _, o := range w.api.objects[simPods] {
		if p := o.(*corev1.Pod); p.Spec.NodeName == node && !isDaemon(p) {
			found = append(found, p)
		}
	}
	return found
}

func (w *week) workloadPodsOn(node string) []*corev1.Pod {
	return w.podsWhere(func(p *corev1.Pod) bool { return p.Spec.NodeName == node })
}

func cpuOf(some ...*corev1.Pod) (sum int64) {
	for _, p := range some {
		sum += p.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
	}
	return sum
}

func (w *week) roomOn(node string) int64 { return podsPerNode*podCPU - cpuOf(w.allOn(node)...) }

// openNodes returns the nodes that take pods, as the scheduler prefers them: without a soft taint, and with much room.
func (w *week) openNodes(pool string) (open []*corev1.Node) {
	for _, o := range w.api.objects[simNodes] {
		if n := o.(*corev1.Node); poolOf(n) == pool && !n.Spec.Unschedulable && !slices.Contains(n.Spec.Taints, simDisrupted) {
			open = append(open, n)
		}
	}
	slices.SortStableFunc(open, func(a, b *corev1.Node) int {
		return cmp.Or(cmp.Compare(len(a.Spec.Taints), len(b.Spec.Taints)), cmp.Compare(w.roomOn(b.Name), w.roomOn(a.Name)))
	})
	return open
}

// bindPods is the scheduler. The pods of workloads come first, and preempt placeholders.
func (w *week) bindPods() {
	for _, p := range w.workloadPodsOn("") {
		if !w.bind(p) && !w.forgotten[p.UID] && w.anchorOf(p) == nil {
			w.preemptFor(p)
		}
	}
	for _, p := range w.allOn("") {
		if !w.bind(p) && len(p.Status.Conditions) == 0 {
			w.editPod("scheduler", p, func(p *corev1.Pod) {
				p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: w.whyUnschedulable(), LastTransitionTime: metav1.NewTime(w.api.now)}}
			})
		}
	}
}

func (w *week) editPod(by string, p *corev1.Pod, edit func(*corev1.Pod)) {
	w.api.change(by, simPods, p, func(o client.Object) { edit(o.(*corev1.Pod)) })
}

func (w *week) bind(p *corev1.Pod) bool {
	open := w.openNodes(poolFor(p))
	i := slices.IndexFunc(open, func(n *corev1.Node) bool { return w.fits(p, n) })
	if w.skipsPod(p) || i < 0 {
		return false
	}
	w.editPod("scheduler", p, func(p *corev1.Pod) {
		p.Spec.NodeName, p.Status.Conditions = open[i].Name, nil
		if isPlaceholder(p) {
			p.Status.Phase = corev1.PodRunning
		} else {
			w.setContainer(p, waitingContainer("ContainerCreating"))
		}
	})
	if !isPlaceholder(p) {
		w.later(w.podStart, p, w.startContainer)
	}
	return true
}

func (w *week) fits(p *corev1.Pod, n *corev1.Node) bool {
	repels := func(other *corev1.Pod) bool {
		isForeign := annotation(other, record.AnnotationSurgeFor) != annotation(p, record.AnnotationSurgeFor)
		return isPlaceholder(p) && isForeign && (isPlaceholder(other) || annotation(p, record.AnnotationAlone) != "")
	}
	if w.roomOn(n.Name) < cpuOf(p) || slices.ContainsFunc(w.allOn(n.Name), repels) {
		return false
	}
	if anchor := w.anchorOf(p); anchor != nil {
		return anchor.Spec.NodeName == n.Name
	}
	if only := w.volumeNodeOf(p); only != "" {
		return only == n.Name
	}
	matches, _ := nodeaffinity.GetRequiredNodeAffinity(p).Match(n)
	return matches
}

func (w *week) preemptFor(p *corev1.Pod) {
	for _, n := range w.openNodes(poolFor(p)) {
		for _, other := range w.allOn(n.Name) {
			if isPlaceholder(other) && w.roomOn(n.Name)+cpuOf(other) >= cpuOf(p) { // the placeholder of an empty node frees nothing
				w.api.end("scheduler", simPods, other)
				w.bind(p)
				return
			}
		}
	}
}

// afterNextStart lets a drain go on when a pod has started, or at the given time unless that is zero.
func (w *week) afterNextStart(latest time.Time, step func()) {
	once := sync.OnceFunc(step)
	w.parked = append(w.parked, once)
	if !latest.IsZero() {
		w.at(latest, once)
	}
}

// drainPod ends a pod in a drain.
func (w *week) drainPod(p *corev1.Pod) {
	if now := w.api.get(simPods, p.Name); now == nil || now.GetDeletionTimestamp() != nil { // the webhook has evicted it
		return
	}
	if w.workloadOf(p).isJob() {
		w.drainJob(p)
		return
	}
	w.noteDatabaseEnd(p)
	w.judgeStop(p)
	w.noteCost(p)
	w.noteMove(p)
	if !hasLeftItsSet(p) {
		w.noteDeparture(p)
	}
	w.noteInterruption(p)
	if w.workloadOf(p).isForgotten && p.Spec.NodeName != "" {
		w.stopSlowly(p)
	} else {
		w.api.end("drain", simPods, p)
	}
	w.noteBudgets()
}
