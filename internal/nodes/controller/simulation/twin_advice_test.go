package simulation

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// Plans take long, so this has every fourth history of TestControllerJudgesItsTwin.
func TestControllerJudgesItsAdvice(t *testing.T) {
	tier.Declare(t, tier.CI)
	histories, foretold := *twinHistories, 0
	for n := range uint64(histories) {
		if number := *twinSeed + n; number%4 == 0 {
			t.Run(fmt.Sprint(number), func(t *testing.T) { foretold += judgeAdvice(t, drawHistory(number)) })
		}
	}
	t.Logf("plans have foretold %d gaps outside a window", foretold)
	if histories >= 40 && foretold == 0 {
		t.Error("without such a gap, their advice shows nothing")
	}
}

// judgeAdvice plays a history without its faults twice (N-340). As it was drawn, the first plan has to name each workload that then has a gap outside
// the window. After its remedies, there is no such gap, and no advice. It returns the number of gaps before.
func judgeAdvice(t *testing.T, h *weekHistory) int {
	foreseeable := []weekAct{actNewImage, actRelease, actRestart, actReclaimSpot}
	h.faults = nil
	h.acts = slices.DeleteFunc(h.acts, func(a timed[weekAct]) bool { return !slices.Contains(foreseeable, a.what) })
	h.acts = append(h.acts, timed[weekAct]{what: actNewImage, at: h.start.Add(50 * time.Hour)})

	drawn := newWeek(t, h, true)
	advice := drawn.verdictAboutWorkloads()
	drawn.playWeek()
	if len(advice.Workloads) != len(h.workloads) {
		t.Errorf("the plan has judged %d of %d workloads", len(advice.Workloads), len(h.workloads))
	}
	for _, judged := range advice.Workloads {
		app := h.workloadNamed(judged.Name)
		if slices.Contains(drawn.interrupted, app.name) && !judged.IsExposed() {
			t.Errorf("the plan has not named %+v, with %s:\n%s", *app, h, strings.Join(drawn.diary, "\n"))
		}
	}
	h.followAll(t, advice)

	advised := newWeek(t, h, true)
	if v := advised.verdictAboutWorkloads(); !v.IsAllClear() || len(v.Sections()) > 0 {
		t.Errorf("advice is left with %s: %s %+v", h, v.Text, v.Sections())
	}
	advised.playWeek()
	for _, judged := range advised.verdictAboutWorkloads().Workloads {
		if judged.IsExposed() {
			t.Errorf("advice has come back with %s: %+v", h, judged)
		}
	}
	if len(advised.interrupted) > 0 {
		t.Errorf("in spite of the advice, drains interrupt %v, with %s:\n%s", advised.interrupted, h, strings.Join(advised.diary, "\n"))
	}
	return len(drawn.interrupted)
}

func TestAdviceInKnownHistories(t *testing.T) {
	tier.Declare(t, tier.CI)
	for name, number := range map[string]uint64{
		"a short window":                                86,
		"another short window":                          131,
		"drift takes the only minutes of a last window": 336,
		"an image in the last minutes of a window":      72930096,
		"a blocked pod moves to another node":           72930328,
		"a launch outlasts a gentle drain":              72930384,
		"one slow rotation of two":                      10379,
		"an image gives all nodes one age":              46120284,
		"nodes of one age that share their workloads":   83110312,
		"a rotation that fills its window":              83110460,
	} {
		t.Run(name, func(t *testing.T) { judgeAdvice(t, drawHistory(number)) })
	}
}

func (w *week) noteInterruption(p *corev1.Pod) {
	if app := w.workloadOf(p); pods.IsReady(p) && w.readyOf(app) == 1 && !w.history.isOpen(w.api.now) {
		w.logf("a drain of %s interrupts %s outside the window", p.Spec.NodeName, app.name)
		w.interrupted = append(w.interrupted, app.name)
	}
}

// workloadNamed takes a name as a plan prints it.
func (h *weekHistory) workloadNamed(name string) *judgedWorkload {
	return &h.workloads[slices.IndexFunc(h.workloads, func(w judgedWorkload) bool { return w.name == path.Base(name) })]
}

func (h *weekHistory) followAll(t *testing.T, advice exposure.Verdict) {
	if strings.Contains(strings.Join(advice.Assumed, " "), "widen the windows") {
		h.follow(t, exposure.WidenWindows, nil)
	}
	for _, judged := range advice.Workloads {
		for _, remedy := range judged.Remedies {
			h.follow(t, remedy.Action, h.workloadNamed(judged.Name))
		}
	}
}

// follow is the person who reads a remedy.
func (h *weekHistory) follow(t *testing.T, action exposure.Action, app *judgedWorkload) {
	switch action {
	case exposure.AllowEviction, exposure.AddBudget:
		app.maxUnavailable = 1
	case exposure.AddLabel:
		app.hasLabel = true
	case exposure.SetMoveInWindow:
		h.replace(withHeldPods)
		app.isHeld = true
	case exposure.SetMovePods, exposure.SetGentleDrains, exposure.SetHandOver:
		h.replace(withGentleDrains, withoutMovePods)
	case exposure.LeaveImages:
		h.replace(withoutDrift, withDefaultBudget, withNightlyBudget)
		h.replace(withImagesInWindow)
	case exposure.FinishInWindow:
		h.replace(withFinishInWindow)
	case exposure.SaveNode, exposure.WidenWindows: // the other problem of a healthy pool is a blocked pod, which has its own remedy
		h.replace(withDailyWindow, withShortWindow)
	case exposure.UseOnDemand, exposure.SpreadReplicas:
		h.replace("", withSpot)
		h.acts = slices.DeleteFunc(h.acts, func(a timed[weekAct]) bool { return a.what == actReclaimSpot })
	default:
		t.Errorf("a healthy week gets the remedy %s for %s", action, app.name)
	}
}

func (h *weekHistory) replace(by weekSetting, old ...weekSetting) {
	h.settings = append(slices.DeleteFunc(h.settings, func(s weekSetting) bool { return s == by || slices.Contains(old, s) }), by)
}
