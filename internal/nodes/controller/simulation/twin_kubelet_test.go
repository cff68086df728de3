package simulation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// weekKubelet is what the kubelets of a week know of the pods that are not ready.
type weekKubelet struct {
	crashLoops map[types.UID]*crashLoop
	blocked    map[types.UID]bool      // by a lock or a dependency
	failsFor   map[types.UID]weekFault // the pods that a fault keeps down
}

func newWeekKubelet() weekKubelet {
	return weekKubelet{map[types.UID]*crashLoop{}, map[types.UID]bool{}, map[types.UID]weekFault{}}
}

// spareReplica says what the last replica of a workload does while the others hold its locks.
type spareReplica int

const (
	serves spareReplica = iota
	standsBy
	isStuck // it crashes
)

// hangTime is after how long a person would no longer take a pod in ContainerCreating to be starting.
const hangTime = 5 * time.Minute

// A pod that runs and is not ready has had its time to start after unreadyTime, which the policy declares. The commands name it after standbyTime.
const unreadyTime, standbyTime = 10 * time.Minute, 30 * time.Minute

func runningContainer(restarts int32) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: "c", RestartCount: restarts, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
}

func waitingContainer(reason string) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: "c", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}
}

func endedRun(from, to time.Time) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error", StartedAt: metav1.NewTime(from), FinishedAt: metav1.NewTime(to)}}
}

// setContainer gives a pod the status of its only container.
func (w *week) setContainer(p *corev1.Pod, c corev1.ContainerStatus) {
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(w.api.now)}
	if c.Ready {
		ready.Status = corev1.ConditionTrue
	}
	if len(p.Status.ContainerStatuses) == 0 || c.Ready != pods.IsReady(p) {
		p.Status.Conditions = []corev1.PodCondition{ready}
	}
	if c.State.Running != nil || c.RestartCount > 0 {
		p.Status.Phase = corev1.PodRunning
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{c}
}

func (w *week) showContainer(p *corev1.Pod, c corev1.ContainerStatus) {
	w.editPod("kubelet", p, func(p *corev1.Pod) { w.setContainer(p, c) })
	w.noteBudgets()
}

// later passes the pod on as it is then, unless it is gone. The next member of a StatefulSet has the same name.
func (w *week) later(d time.Duration, p *corev1.Pod, do func(*corev1.Pod)) {
	w.after(d, func() {
		now, _ := w.api.get(simPods, p.Name).(*corev1.Pod)
		if now != nil && now.UID == p.UID {
			do(now)
		}
	})
}

func (w *week) startContainer(p *corev1.Pod) {
	app := w.workloadOf(p)
	switch {
	case w.holderOfVolume(p) != nil:
		w.awaitVolume(p)
	case app.isBroken:
		w.crash(p)
	case w.meetsBadImage(p) && p.Name != app.brokenMember:
		w.startOnBadImage(p)
	case app.warmUp > 0:
		w.showContainer(p, runningContainer(0))
		w.later(app.warmUp, p, w.tryToServe)
	default:
		w.tryToServe(p)
	}
}

func (w *week) meetsBadImage(p *corev1.Pod) bool {
	n := w.api.get(simNodes, p.Spec.NodeName)
	return n != nil && n.GetLabels()[weekImage] == brokenImage && w.workloadOf(p).isFragile
}

func (w *week) startOnBadImage(p *corev1.Pod) {
	crash := func(p *corev1.Pod) {
		delete(w.blocked, p.UID)
		w.failsFor[p.UID] = badImage
		w.crash(p)
		w.noteCrash(p)
	}
	switch h := w.history; {
	case h.has(withHangs):
		w.later(hangTime-w.podStart, p, func(p *corev1.Pod) {
			w.failsFor[p.UID] = badImage
			w.noteCrash(p)
		})
	case h.has(withUnreadyPods):
		w.showContainer(p, runningContainer(0))
		w.later(unreadyTime-w.podStart, p, func(p *corev1.Pod) {
			w.failsFor[p.UID] = badImage
			if !w.hasAllLocksTaken(w.workloadOf(p)) { // else the pod would not be ready on any image
				w.noteCrash(p)
			}
		})
		w.later(standbyTime, p, func(*corev1.Pod) { w.lastWrite = w.api.now }) // the person looks again
	case h.has(withLateCrash):
		w.tryToServe(p)
		w.later(30*time.Second, p, crash)
	case h.has(withSlowCrash):
		w.tryToServe(p)
		w.later(3*time.Minute, p, crash)
	case h.has(withLatestCrash):
		w.tryToServe(p)
		w.later(12*time.Minute, p, crash)
	case h.has(withFlappingPods):
		w.flap(p, 0)
	default:
		crash(p)
	}
}

// flap lets a pod serve for 75 seconds after each start. Its back-off doubles up to five minutes.
func (w *week) flap(p *corev1.Pod, restarts int32) {
	const runTime = 75 * time.Second
	c := runningContainer(restarts)
	c.Ready = true
	w.showContainer(p, c)
	w.later(runTime, p, func(p *corev1.Pod) {
		c := waitingContainer("CrashLoopBackOff")
		c.RestartCount, c.LastTerminationState = restarts, endedRun(w.api.now.Add(-runTime), w.api.now)
		w.showContainer(p, c)
		backOff := min(5*time.Minute, 5*time.Second<<min(restarts, 6))
		w.later(backOff, p, func(p *corev1.Pod) { w.flap(p, restarts+1) })
	})
}

func (w *week) hasAllLocksTaken(app *judgedWorkload) bool {
	return app.spare != serves && w.readyOf(app) >= app.replicas-1
}

func (w *week) takesReadyPod(app *judgedWorkload) bool {
	return !w.hasAllLocksTaken(app) && !app.lacksDependency
}

func (w *week) tryToServe(p *corev1.Pod) {
	app := w.workloadOf(p)
	switch {
	case p.Name == app.brokenMember, app.isBroken:
		w.crash(p)
	case app.exitsWithoutLock && w.readyOf(app) > 0:
		w.awaitsLock[p.UID] = false
		w.crash(p)
	case w.takesReadyPod(app):
		w.serve(p)
	case app.spare == isStuck:
		w.blocked[p.UID] = true
		w.crash(p)
	default:
		w.blocked[p.UID] = true
		w.showContainer(p, runningContainer(0))
	}
}

func (w *week) serve(p *corev1.Pod) {
	delete(w.blocked, p.UID)
	delete(w.crashLoops, p.UID)
	delete(w.failsFor, p.UID)
	c := runningContainer(0)
	c.Ready = true
	w.showContainer(p, c)
	if app := w.workloadOf(p); app.isJob() {
		w.later(app.runsFor, p, w.finishJob)
	}
	for _, step := range w.parked {
		w.after(0, step)
	}
	w.parked = nil
}

func (w *week) unblockPods() {
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return w.blocked[p.UID] }) {
		if w.takesReadyPod(w.workloadOf(p)) {
			w.serve(p)
		}
	}
}

// ail lets a fault take down the youngest ready pod of a workload.
func (w *week) ail(app *judgedWorkload, fault weekFault) {
	for _, p := range slices.Backward(w.podsOf(app)) {
		if !pods.IsReady(p) {
			continue
		}
		w.failsFor[p.UID] = fault
		switch fault {
		case dependencyDown:
			w.showContainer(p, runningContainer(0))
		case replayedLog:
			c := runningContainer(1)
			c.LastTerminationState = endedRun(p.CreationTimestamp.Time, w.api.now)
			w.showContainer(p, c)
		default:
			w.crash(p)
		}
		return
	}
}

func (w *week) podsDownFor(fault weekFault) []*corev1.Pod {
	return w.podsWhere(func(p *corev1.Pod) bool { return w.failsFor[p.UID] == fault })
}

// crashLoop is a container that runs, ends, and then waits twice as long as before.
type crashLoop struct {
	restarts         int32
	backOff, runTime time.Duration
	last, beforeLast corev1.ContainerState
}

// crash begins with the first back-off. The kubelet has restarted the container at once before that.
func (w *week) crash(p *corev1.Pod) {
	run := endedRun(w.api.now, w.api.now)
	loop := &crashLoop{restarts: 1, backOff: 10 * time.Second, runTime: 5 * time.Second, last: run, beforeLast: run}
	if w.history.has(withLongRuns) {
		loop.runTime = 2 * time.Minute
	}
	w.crashLoops[p.UID] = loop
	w.showContainer(p, loop.statusAt(w.api.now))
}

func (l *crashLoop) nextStart() time.Time { return l.last.Terminated.FinishedAt.Add(l.backOff) }

func (l *crashLoop) statusAt(now time.Time) corev1.ContainerStatus {
	const untilNextSync = 12 * time.Second
	for !now.Before(l.nextStart().Add(l.runTime)) {
		l.beforeLast = l.last
		l.last = endedRun(l.nextStart(), l.nextStart().Add(l.runTime))
		l.backOff = min(2*l.backOff, 5*time.Minute)
		l.restarts++
	}
	c := waitingContainer("CrashLoopBackOff")
	c.RestartCount = l.restarts
	c.LastTerminationState = l.last
	switch {
	case !now.Before(l.nextStart()):
		c.State = runningContainer(0).State
		c.RestartCount++
	case l.restarts > 1 && now.Sub(l.last.Terminated.FinishedAt.Time) < untilNextSync:
		c.State, c.LastTerminationState = l.last, l.beforeLast
	}
	return c
}

// showCrashLoops gives each crashing pod its phase of this moment. That wakes nobody, because a week has thousands of restarts.
func (w *week) showCrashLoops() {
	w.api.observe = nil
	for _, p := range w.podsWhere(func(p *corev1.Pod) bool { return w.crashLoops[p.UID] != nil }) {
		w.showContainer(p, w.crashLoops[p.UID].statusAt(w.api.now))
	}
	w.api.observe = w.noteWrite
}
