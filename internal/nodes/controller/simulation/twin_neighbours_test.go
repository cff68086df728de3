package simulation

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/moves"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// This file draws healthy pods that depend on other pods: on the end of their forerunner, on a DaemonSet, or on another part of their database.

const (
	// withForgottenPod has a single replica whose successor gets no node while the old pod exists. The scheduler then forgets it.
	withForgottenPod weekSetting = "a forgetful scheduler"
	// withLockedPod has a single replica whose successor exits while the old pod has the lock, and then waits in its back-off.
	withLockedPod weekSetting = "a pod that exits without its lock"
	// withDaemonSet gives each node a pod that the others need, and that starts slowly.
	withDaemonSet weekSetting = "a DaemonSet that serves"
	// withSplitDatabase has a StatefulSet in each pool, and no budget for both.
	withSplitDatabase weekSetting = "a database in two pools"
)

const (
	stopTime    = 30 * time.Second // of a pod that keeps its successor from every node
	forgetTime  = 5 * time.Minute  // after which the scheduler tries every pod again
	daemonStart = 90 * time.Second
	daemonName  = "logs" // see isDaemon
)

// weekNeighbours is what the scheduler and the kubelets know about these pods.
type weekNeighbours struct {
	forgotten  map[types.UID]bool
	awaitsLock map[types.UID]bool // true when the next start will get it
	lockedOut  []span             // in which a rotation has met the lock, until a person has opted the workload out
	sweptAt    time.Time
}

func newWeekNeighbours() weekNeighbours {
	return weekNeighbours{forgotten: map[types.UID]bool{}, awaitsLock: map[types.UID]bool{}}
}

// drawFullHistory adds to drawImageHistory from a source of its own, so that the number of such a history keeps its meaning.
func drawFullHistory(number uint64) *weekHistory {
	h := drawImageHistory(number)
	r := rand.New(rand.NewPCG(number, 123))
	single := slices.IndexFunc(h.workloads, func(app judgedWorkload) bool { return app.replicas == 1 && !app.isStateful && app.maxUnavailable < 0 })
	if s := oneOf(r, withForgottenPod, withLockedPod, "", "", ""); s != "" && single >= 0 {
		h.settings = append(h.settings, s)
		h.workloads[single].isForgotten = s == withForgottenPod
		h.workloads[single].exitsWithoutLock = s == withLockedPod
	}
	if r.IntN(4) == 0 {
		h.settings = append(h.settings, withDaemonSet)
	}
	if r.IntN(2) == 0 && h.has(withSecondPool) {
		h.addSplitDatabase()
	}
	h.drawUnedited()
	if r.IntN(3) == 0 && h.has(withHeldPods) {
		h.drawUrgentImage(r)
	}
	return h
}

func (h *weekHistory) addSplitDatabase() {
	h.settings = append(h.settings, withSplitDatabase)
	h.workloads = append(h.workloads, withoutBudget("zoneb", 1, weekTraits{isStateful: true, pool: secondPool, warmUp: slowStart}))
}

// needsOldPodGone reports whether a second pod of the workload cannot start.
func (t weekTraits) needsOldPodGone() bool { return t.isForgotten || t.exitsWithoutLock }

func keepAwayFromOwnPods(p *corev1.Pod) {
	own := corev1.PodAffinityTerm{TopologyKey: corev1.LabelTopologyZone, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": p.Labels["app"]}}}
	p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{own}}}
}

// stopSlowly lets a pod exist for a while after its eviction.
func (w *week) stopSlowly(p *corev1.Pod) {
	w.editPod("drain", p, func(p *corev1.Pod) {
		p.DeletionTimestamp = new(metav1.NewTime(w.api.now.Add(stopTime)))
		w.setContainer(p, runningContainer(0))
	})
	w.later(stopTime, p, func(p *corev1.Pod) { w.api.end("kubelet", simPods, p) })
}

// hasForerunner reports whether another pod of the workload has a node.
func (w *week) hasForerunner(p *corev1.Pod) bool {
	return slices.ContainsFunc(w.podsOf(w.workloadOf(p)), func(other *corev1.Pod) bool { return other.UID != p.UID && other.Spec.NodeName != "" })
}

// skipsPod reports whether the scheduler gives a pod no node, whatever room there is.
func (w *week) skipsPod(p *corev1.Pod) bool {
	if isPlaceholder(p) || !w.workloadOf(p).isForgotten {
		return false
	}
	if !w.forgotten[p.UID] && w.hasForerunner(p) {
		w.forgotten[p.UID] = true
		w.after(forgetTime, func() { delete(w.forgotten, p.UID) })
	}
	return w.forgotten[p.UID]
}

// needsNoLaunch reports whether Karpenter sees no use in a node for a pod that is forgotten, or has a local volume.
func (w *week) needsNoLaunch(p *corev1.Pod) bool {
	if w.volumeNodeOf(p) != "" || w.anchorOf(p) != nil {
		return true
	}
	return w.forgotten[p.UID] && slices.ContainsFunc(w.openNodes(poolFor(p)), func(n *corev1.Node) bool { return w.fits(p, n) })
}

// passLocks lets a pod that has exited get a free lock at its next start.
func (w *week) passLocks() {
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return w.crashLoops[p.UID] != nil }) {
		isPromised, waits := w.awaitsLock[p.UID]
		if waits && !isPromised && w.readyOf(w.workloadOf(p)) == 0 {
			w.awaitsLock[p.UID] = true
			w.later(max(0, w.crashLoops[p.UID].nextStart().Sub(w.api.now)), p, func(p *corev1.Pod) {
				delete(w.awaitsLock, p.UID)
				w.tryToServe(p)
			})
		}
	}
}

// optOutAfterFreeze is the owner of the workload with the lock, who follows the manual when its hand-over has frozen a pool.
func (w *week) optOutAfterFreeze(pool *karpv1.NodePool) {
	for _, app := range w.workloads {
		if !app.exitsWithoutLock || app.optsOut || !strings.Contains(annotation(pool, record.AnnotationNotRecovered), "/"+app.name+" keeps its pod") {
			continue
		}
		app.optsOut = true
		w.lockedOut = append(w.lockedOut, span{w.api.now.Add(-time.Hour), w.api.now.Add(time.Hour)})
		w.after(readingTime, func() { w.unfreeze(pool.Name) })
	}
}

// sweepSleepers stands for the sweep of every ten seconds, and for its watch of nodes. It returns when the next one matters, or the zero time.
func (w *week) sweepSleepers() time.Time {
	i := slices.IndexFunc(w.workloads, func(app *judgedWorkload) bool { return app.needsOldPodGone() })
	if i < 0 || w.process == nil || !w.isControllerRunning() || w.api.now.Sub(w.lastWrite) > 20*time.Minute {
		return time.Time{}
	}
	sweep, isDrained := w.process.PodSweep, false
	for _, p := range w.podsOf(w.workloads[i]) {
		n, _ := w.api.get(simNodes, p.Spec.NodeName).(*corev1.Node)
		if n == nil {
			continue
		}
		if node := cluster.NodeFrom(n); node.IsCordonedByUs() || (node.IsDrained() && sweep.Gentle != nil) {
			sweep.Nodes.Note(n.Name, w.api.now)
			isDrained = true
		}
	}
	if !isDrained && !sweep.FollowsDepartures() {
		return time.Time{}
	}
	if w.api.now.Sub(w.sweptAt) >= moves.SweepInterval {
		w.sweptAt = w.api.now
		_ = sweep.SweepPods(w.quietContext()) // the next sweep tries again
	}
	return w.sweptAt.Add(moves.SweepInterval)
}

func newDaemon(node string) *corev1.Pod {
	p := looptest.Pod(daemonName+"-"+node, node, "0")
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: daemonName, UID: daemonName, Controller: new(true)}}
	p.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists}}
	return p
}

// startDaemon gives a new node the pod of the DaemonSet.
func (w *week) startDaemon(node string) {
	if !w.history.has(withDaemonSet) || w.api.get(simNodes, node) == nil {
		return
	}
	p := newDaemon(node)
	w.setContainer(p, runningContainer(0))
	_ = w.api.create("workload", simPods, p)
	w.later(daemonStart, p, func(p *corev1.Pod) {
		c := runningContainer(0)
		c.Ready = true
		w.showContainer(p, c)
	})
}
