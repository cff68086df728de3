package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/awslabs/operatorpkg/status"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// This file draws weeks whose policy has finishJobs (N-500 to N-504).

var jobHistories = flag.Int("twin.jobs", 12, "how many `histories` TestJobsFinishInDrawnWeeks draws")

// withFinishJobs has the default limit, and a Karpenter that says why it removes a node.
const withFinishJobs weekSetting = "finishJobs"

const jobLimit = time.Hour

// lawOfFinishing says that consolidation, drift and rotations end no Job within its limit, unless the node has no time left or
// another pod waits.
const lawOfFinishing weekLaw = "Jobs finish"

// drawHistoryWithJobs gives a history the README's installation, and two or three kinds of Jobs.
func drawHistoryWithJobs(number uint64) *weekHistory {
	h := drawHistoryWithAllKinds(number)
	r := rand.New(rand.NewPCG(number, 1370))
	h.useGentleDrains()
	h.settings = append(h.settings, withFinishJobs)
	// A run each minute is slow to play, so it covers only the hours in which most nodes go.
	busy := span{h.opening(0).Add(-20 * time.Minute), h.opening(0).Add(2 * time.Hour)}
	later := span{from: h.start.Add(25 * time.Minute)}
	kinds := [][]cronJob{
		{{runsFor: 2 * time.Minute, pause: 97 * time.Minute}},
		{{runsFor: 45 * time.Minute, pause: 70 * time.Minute}},
		{endlessJob},
		{{runsFor: 50 * time.Minute}, {runsFor: 50 * time.Minute, season: later}},
		{{runsFor: 20 * time.Second, pause: 20 * time.Second, season: busy}},
	}
	h.jobs = nil
	for _, kind := range r.Perm(len(kinds))[:2+r.IntN(2)] {
		h.jobs = append(h.jobs, kinds[kind]...)
	}
	return h
}

func (h *weekHistory) useGentleDrains() {
	isOfChart := func(s weekSetting) bool { return s == withoutMovePods || s == withGentleDrains }
	h.settings = append(slices.DeleteFunc(h.settings, isOfChart), withGentleDrains)
}

func TestJobsFinishInDrawnWeeks(t *testing.T) {
	tier.Declare(t, tier.CI)
	var ours, twins weekJobs
	for n := range uint64(*jobHistories) {
		t.Run(fmt.Sprint(*twinSeed+n), func(t *testing.T) {
			w, twin := judgeHistory(t, drawHistoryWithJobs(*twinSeed+n))
			t.Logf("with tasuki: %s; in the twin: %s", w.weekJobs, twin.weekJobs)
			ours.add(w.weekJobs)
			twins.add(twin.weekJobs)
		})
	}
	t.Logf("with tasuki: %s; in the twins: %s", ours, twins)
	if *jobHistories >= 12 && (twins.endedWithinLimit == 0 || ours.endedWithinLimit*2 > twins.endedWithinLimit) {
		t.Error("want Karpenter alone to end Jobs within the limit, and tasuki to end less than half as many")
	}
}

func (all *weekJobs) add(one weekJobs) {
	all.finishedJobs += one.finishedJobs
	all.endedJobs += one.endedJobs
	all.endedWithinLimit += one.endedWithinLimit
	all.endedForOthers += one.endedForOthers
	all.endedNeedlessly += one.endedNeedlessly
	all.longestWait = max(all.longestWait, one.longestWait)
	all.nodeTime += one.nodeTime
}

func (all weekJobs) String() string {
	return fmt.Sprintf("%d Jobs have finished, drains have ended %d, %d of them within the limit (%d for other pods, %d needlessly), a pod has waited for a Job for at most %s, in %.0f node hours",
		all.finishedJobs, all.endedJobs, all.endedWithinLimit, all.endedForOthers, all.endedNeedlessly, all.longestWait, all.nodeTime.Hours())
}

// judgeEndOfJob sees each running Job that a drain ends.
func (w *week) judgeEndOfJob(p *corev1.Pod, cause yieldCause) {
	age := w.api.now.Sub(p.CreationTimestamp.Time)
	w.logf("a drain of %s ends %s after %s", p.Spec.NodeName, p.Name, age)
	if age >= jobLimit {
		return
	}
	w.endedWithinLimit++
	c := w.claim(p.Spec.NodeName)
	if !w.history.has(withFinishJobs) || !w.isControllerRunning() || len(w.api.objects[simPolicies]) == 0 || c == nil {
		return
	}
	deadline, _ := deadlineOf(c)
	deleted := w.deletions[c.Name]
	isForced := w.history.gracePeriod() > 0 && w.api.now.Sub(deleted.at) > w.history.gracePeriod()-5*time.Minute
	switch {
	case !w.api.now.Before(deadline), w.hasNotice(c.Name), w.askedFor[c.Name] == record.RequestNow:
	case isForced && (deleted.by != "controller" || w.hasNodeInLastWindow(deleted.at) || w.history.has(withFinishInWindow)):
	case cause == helpsWaiter:
		w.endedForOthers++
	case cause == helpsNobody:
		w.logf("the end of %s helps nobody", p.Name)
		w.endedNeedlessly++
	default:
		w.breaks(lawOfFinishing, "the drain of %s by %s ends %s after %s", c.Name, deleted.by, p.Name, age)
	}
}

// hasNodeInLastWindow goes by the first nodes. Later ones outlast the week.
func (w *week) hasNodeInLastWindow(at time.Time) bool {
	next := w.history.openingAfter(at)
	return slices.ContainsFunc(w.history.deadlines, func(deadline time.Time) bool { return deadline.After(at) && deadline.Before(next.Add(2*time.Hour)) })
}

func (w *week) reasonFor(c *karpv1.NodeClaim) karpv1.DisruptionReason {
	switch {
	case len(w.allOn(c.Name)) == 0:
		return karpv1.DisruptionReasonEmpty
	case w.hasDrifted(c) && !w.history.has(withoutDrift):
		return karpv1.DisruptionReasonDrifted
	}
	return karpv1.DisruptionReasonUnderutilized
}

// nameReason writes the condition of Karpenter 1.2 and later. An empty reason takes it back.
func (w *week) nameReason(claim string, why karpv1.DisruptionReason) {
	if !w.history.has(withFinishJobs) {
		return
	}
	w.api.change("karpenter", simClaims, w.claim(claim), func(o client.Object) {
		c := o.(*karpv1.NodeClaim)
		c.Status.Conditions = slices.DeleteFunc(c.Status.Conditions, func(c status.Condition) bool { return c.Type == karpv1.ConditionTypeDisruptionReason })
		if why != "" {
			c.Status.Conditions = append(c.Status.Conditions, status.Condition{
				Type: karpv1.ConditionTypeDisruptionReason, Status: metav1.ConditionTrue, Reason: string(why), LastTransitionTime: metav1.NewTime(w.api.now),
			})
		}
	})
}

// announceNotice writes the Event by which Karpenter shows a spot notice.
func (w *week) announceNotice(claim string) {
	w.notices = append(w.notices, corev1.Event{
		Reason: "SpotInterrupted", InvolvedObject: corev1.ObjectReference{Kind: "NodeClaim", Name: claim}, FirstTimestamp: metav1.NewTime(w.api.now),
	})
}

func (w *week) hasNotice(claim string) bool {
	return slices.ContainsFunc(w.notices, func(e corev1.Event) bool { return e.InvolvedObject.Name == claim })
}
