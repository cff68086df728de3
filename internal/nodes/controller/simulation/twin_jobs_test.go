package simulation

import (
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// This file draws CronJobs, and counts the runs that a drain ends.

// withJobs adds CronJobs without any protection.
const withJobs weekSetting = "Jobs"

// lawOfJobs says that tasuki ends a running Job only together with its node, or for a pod that waits for it. So a failed attempt costs none.
const lawOfJobs weekLaw = "Jobs end with their node"

// cronJob has one run at a time. A run that a drain has ended begins again at once.
type cronJob struct {
	runsFor, pause time.Duration
	season         span // in which its runs begin; zero means always
	needs          podTies
}

var endlessJob = cronJob{runsFor: 30 * time.Hour, pause: time.Minute}

// weekJobs has the CronJobs of a week.
type weekJobs struct {
	jobs                    []*judgedWorkload
	finishedJobs, endedJobs int

	endedWithinLimit int
	nodeTime         time.Duration

	weekWaits
}

// drawJobs adds to a history from a source of its own.
func (h *weekHistory) drawJobs() {
	r := rand.New(rand.NewPCG(h.number, 137))
	if r.IntN(5) > 0 {
		return
	}
	h.settings = append(h.settings, withJobs)
	for range 1 + r.IntN(2) {
		h.jobs = append(h.jobs, oneOf(r, cronJob{runsFor: 40 * time.Minute, pause: 5 * time.Hour}, cronJob{runsFor: 5 * time.Hour, pause: time.Hour}, endlessJob))
	}
}

func (w *week) addJobs() {
	for i, job := range w.history.jobs {
		app := withoutBudget(fmt.Sprint("job", i), 1, weekTraits{cronJob: job, ties: job.needs, pool: w.history.workloads[0].pool})
		app.restartsAt = job.season.from
		w.at(times.LaterOf(w.api.now, app.restartsAt), func() {})
		w.jobs = append(w.jobs, &app)
	}
}

func (t weekTraits) isJob() bool { return t.runsFor > 0 }

// syncJobs does the work of the controllers of CronJobs and Jobs.
func (w *week) syncJobs() {
	w.attachVolumes()
	w.dropStepsWithoutAnchor()
	for _, job := range w.jobs {
		isDue := !w.api.now.Before(job.restartsAt) && !times.HasPassed(job.season.to, w.api.now)
		if isDue && len(w.podsOf(job)) == 0 && w.hasReadyAnchor(job) {
			w.createPod(job, "", false)
		}
	}
}

func (w *week) finishJob(p *corev1.Pod) {
	if w.hasPendingStep(p) {
		w.later(time.Minute, p, w.finishJob)
		return
	}
	job := w.workloadOf(p)
	job.restartsAt = w.api.now.Add(job.pause)
	w.at(job.restartsAt, func() {})
	w.api.end("kubelet", simPods, p)
	w.finishedJobs++
}

// drainJob ends the pod of a Job in a drain.
func (w *week) drainJob(p *corev1.Pod) {
	cause := w.causeToYield(p)
	w.api.end("drain", simPods, p)
	if !pods.IsReady(p) {
		return
	}
	w.endedJobs++
	w.judgeEndOfJob(p, cause)
	if c := w.claim(p.Spec.NodeName); c != nil && isStaying(c) && cause != helpsWaiter {
		w.breaks(lawOfJobs, "%s has to leave %s, which may still stay", p.Name, c.Name)
	}
}
