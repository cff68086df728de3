package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
)

// weekLength is how long a history is played.
const weekLength = 9 * 24 * time.Hour

// weekSetting is one choice of a user.
type weekSetting string

const (
	withLabel          weekSetting = "the label"
	withGentleDrains   weekSetting = "gentle drains"
	withoutMovePods    weekSetting = "no movePods"
	withFallback       weekSetting = "forcefulFallback"
	withForce          weekSetting = "forceBlockedNodes"
	withFinishInWindow weekSetting = "finishInWindow"
	withTwoAtATime     weekSetting = "maxUnavailable 2"
	withSpot           weekSetting = "spot"
	withBlockedPod     weekSetting = "a blocked pod"
	withFalseMark      weekSetting = "do-not-disrupt false"
	withEarlyAge       weekSetting = "an early ageThreshold"
	withConsolidation  weekSetting = "consolidation"

	withoutGrace    weekSetting = "no grace period"
	withHourOfGrace weekSetting = "1h of grace"
	withDayOfGrace  weekSetting = "24h of grace"

	withDailyWindow     weekSetting = "a daily window"
	withShortWindow     weekSetting = "a short window"
	withRareWindow      weekSetting = "a rare window"
	withTouchingWindows weekSetting = "touching windows"

	withDefaultBudget weekSetting = "the default budget"
	withNightlyBudget weekSetting = "a scheduled budget"
	withoutDrift      weekSetting = "no drift"

	withImagesInWindow weekSetting = "images left to tasuki"
)

// weekChoices has one row for each draw. The empty setting leaves the default, and a repeated one is more likely.
var weekChoices = [][]weekSetting{
	{withLabel, withLabel, ""},
	{withGentleDrains, withGentleDrains, "", "", withoutMovePods},
	{withFallback, ""},
	{withForce, "", "", ""},
	{withFinishInWindow, "", "", ""},
	{withTwoAtATime, "", "", ""},
	{withSpot, "", "", "", "", ""},
	{withBlockedPod, "", "", "", "", ""},
	{withFalseMark, "", "", ""},
	{withConsolidation, ""},
	{withEarlyAge, ""},
	{withoutGrace, withHourOfGrace, withDayOfGrace, withDayOfGrace},
	{withDailyWindow, withDailyWindow, withShortWindow, withRareWindow, withTouchingWindows},
	{withDefaultBudget, withDefaultBudget, withNightlyBudget, withoutDrift, withoutDrift},
}

// weekFault is something that goes wrong, until somebody repairs it.
type weekFault string

const (
	badImage        weekFault = "a bad image"
	refusedLaunches weekFault = "refused launches"
	nodesNeverJoin  weekFault = "nodes that never join"
	limitAtUsage    weekFault = "a limit at the usage"
	limitBelowNode  weekFault = "a limit below one node"
	refusedWorkload weekFault = "a refused workload"
	refusedDryRun   weekFault = "a refused dry run"
	lostRight       weekFault = "a lost right"
	deadController  weekFault = "a dead controller"
)

var weekFaults = []weekFault{badImage, refusedLaunches, nodesNeverJoin, limitAtUsage, limitBelowNode, refusedWorkload, refusedDryRun, deadController, lostRight}

// weekAct is something that a person or the cloud does.
type weekAct string

const (
	actFreeze       weekAct = "freeze"
	actUnfreeze     weekAct = "unfreeze"
	actRotate       weekAct = "rotate"
	actRotateNow    weekAct = "rotate --now"
	actNewImage     weekAct = "a new image"
	actRelease      weekAct = "a release"
	actRestart      weekAct = "a restart"
	actScale        weekAct = "a change of the replicas"
	actRenamePolicy weekAct = "rename the policy"
	actSpoilPolicy  weekAct = "edit a mistake into the policy"
	actDeletePolicy weekAct = "delete the policy"
	actReclaimSpot  weekAct = "a spot notice"
)

var weekActs = []weekAct{
	actFreeze, actFreeze, actFreeze, actUnfreeze, actUnfreeze, actRotate, actRotate, actRotateNow, actNewImage, actNewImage, actRelease, actRestart, actRestart, actScale,
	actRenamePolicy, actRenamePolicy, actSpoilPolicy, actDeletePolicy,
}

// timed is a fault or an act in a history.
type timed[T ~string] struct {
	what   T
	at     time.Time
	lasts  time.Duration
	target int // chooses the node or the workload
}

// weekHistory is all that is drawn. Both twins get the same.
type weekHistory struct {
	number    uint64
	start     time.Time
	settings  []weekSetting
	deadlines []time.Time // of the first nodes
	workloads []judgedWorkload
	jobs      []cronJob
	faults    []timed[weekFault]
	acts      []timed[weekAct]
	reaction  reaction
	quota     int // how many pods of workloads may exist; 0 means any number

	secondDeadlines []time.Time // of the first nodes of secondPool
}

// reaction is what a person does when a rotation has first shown a fault, and nobody has repaired it.
type reaction struct {
	what  weekAct // may be empty
	after time.Duration
}

func (h *weekHistory) has(s weekSetting) bool { return slices.Contains(h.settings, s) }

// drawHistory draws settings, faults and acts independently, because the mistakes lie in their pairs.
func drawHistory(number uint64) *weekHistory {
	r := rand.New(rand.NewPCG(number, 85))
	h := &weekHistory{number: number, start: time.Date(2026, 10, 1+r.IntN(7), 12, 0, 0, 0, time.UTC)}
	for _, choices := range weekChoices {
		if s := oneOf(r, choices...); s != "" {
			h.settings = append(h.settings, s)
		}
	}
	h.drawDeadlines(r)
	h.drawWorkloads(r)
	for range oneOf(r, 0, 1, 1, 1, 2) {
		h.drawFault(r)
	}
	for range r.IntN(6) {
		h.acts = append(h.acts, timed[weekAct]{oneOf(r, weekActs...), h.drawMoment(r), oneOf(r, time.Minute, time.Minute, 30*time.Minute, 26*time.Hour), r.IntN(60)})
	}
	if h.has(withSpot) {
		h.acts = append(h.acts, timed[weekAct]{what: actReclaimSpot, at: h.drawMoment(r), target: r.IntN(60)})
	}
	h.reaction = oneOf(r, reaction{}, reaction{actFreeze, 2 * time.Minute}, reaction{actUnfreeze, 20 * time.Minute}, reaction{oneOf(r, actRenamePolicy, actRotateNow), 3 * time.Minute})
	return h
}

// drawDeadlines leaves each node a window. So a healthy week has no excuse for an expiry.
func (h *weekHistory) drawDeadlines(r *rand.Rand) {
	deadline := h.opening(0).Add(oneOf(r, 20*time.Hour, 20*time.Hour, 44*time.Hour, 3*day, 6*day))
	for range 2 + r.IntN(3) {
		h.deadlines = append(h.deadlines, deadline)
		deadline = deadline.Add(oneOf(r, time.Minute, time.Minute, day, 4*day))
		if h.has(withShortWindow) { // it has time for one node
			deadline = deadline.Add(day)
		}
	}
}

// drawWorkloads fills the nodes to about three quarters. The first workload is a database.
func (h *weekHistory) drawWorkloads(r *rand.Rand) {
	for room := len(h.deadlines)*(podsPerNode-1) + 1; room > 0; {
		w := judgedWorkload{name: fmt.Sprint("app", len(h.workloads)), replicas: min(room, oneOf(r, 1, 1, 1, 2, 3, 3)), maxUnavailable: -1}
		isFirst := len(h.workloads) == 0
		w.isFragile = r.IntN(3) > 0
		switch {
		case isFirst || w.replicas == 1 && r.IntN(2) == 0:
			w.replicas, w.isStateful = 1, true
			w.hasLabel = h.has(withLabel) && (isFirst || r.IntN(3) > 0)
		case w.replicas > 1:
			w.maxUnavailable = oneOf(r, -1, 1)
		}
		if isFirst && h.has(withBlockedPod) {
			w.maxUnavailable = 0
		}
		h.workloads = append(h.workloads, w)
		room -= w.replicas
	}
}

func (h *weekHistory) drawFault(r *rand.Rand) {
	f := timed[weekFault]{what: oneOf(r, append([]weekFault{badImage, badImage, refusedWorkload}, weekFaults...)...), target: r.IntN(60)}
	f.at = oneOf(r, h.drawMoment(r), h.opening(0).Add(-7*time.Minute))
	f.lasts = oneOf(r, 25*time.Minute, 2*time.Hour, 8*time.Hour, 30*time.Hour, 80*time.Hour)
	if f.what == refusedWorkload || f.what == refusedDryRun { // nobody notices that until a pod moves
		f.lasts += oneOf(r, 0, 120*time.Hour)
		f.target = h.drawOwnerOfPod(r)
	}
	if !slices.ContainsFunc(h.faults, func(other timed[weekFault]) bool { return other.what == f.what }) {
		h.faults = append(h.faults, f)
	}
}

func (h *weekHistory) drawOwnerOfPod(r *rand.Rand) int {
	var owners []int
	for i, w := range h.workloads {
		owners = append(owners, slices.Repeat([]int{i}, w.replicas)...)
	}
	return oneOf(r, owners...)
}

// drawMoment prefers the edges of the first windows, where rotations begin and end.
func (h *weekHistory) drawMoment(r *rand.Rand) time.Time {
	within := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))).Truncate(time.Second) }
	offset := oneOf(r, -within(10*time.Hour), -within(10*time.Hour), within(16*time.Minute), within(16*time.Minute), within(time.Hour), h.windowLength()-within(8*time.Minute), within(20*time.Hour))
	return h.opening(oneOf(r, 0, 0, 0, 1)).Add(offset)
}

func (h *weekHistory) windows() []v1alpha1.MaintenanceWindow {
	daily := func(start, end string) v1alpha1.MaintenanceWindow {
		return v1alpha1.MaintenanceWindow{Timezone: "UTC", Days: everyWeekday, Start: start, End: end}
	}
	switch {
	case h.has(withShortWindow):
		return []v1alpha1.MaintenanceWindow{daily("02:00", "02:20")}
	case h.has(withTouchingWindows):
		return []v1alpha1.MaintenanceWindow{daily("02:00", "02:10"), daily("02:10", "06:00")}
	case h.has(withRareWindow):
		return []v1alpha1.MaintenanceWindow{{Timezone: "UTC", Days: []v1alpha1.Weekday{"Wed", "Sat"}, Start: "02:00", End: "06:00"}}
	}
	return []v1alpha1.MaintenanceWindow{daily("02:00", "06:00")}
}

func (h *weekHistory) windowLength() time.Duration {
	if h.has(withShortWindow) {
		return 20 * time.Minute
	}
	return 4 * time.Hour
}

// openingAfter does not ask package window, because a law must not take the word of the code that it judges.
func (h *weekHistory) openingAfter(t time.Time) time.Time {
	for at := t.Truncate(24 * time.Hour).Add(2 * time.Hour); ; at = at.AddDate(0, 0, 1) {
		opens := !h.has(withRareWindow) || at.Weekday() == time.Wednesday || at.Weekday() == time.Saturday
		if opens && at.After(t) {
			return at
		}
	}
}

// opening returns the start of a window. The first one has the number 0.
func (h *weekHistory) opening(number int) time.Time {
	at := h.start
	for range number + 1 {
		at = h.openingAfter(at)
	}
	return at
}

func (h *weekHistory) isOpen(t time.Time) bool {
	return !h.openingAfter(t.Add(-h.windowLength())).After(t)
}

func (h *weekHistory) gracePeriod() time.Duration {
	switch {
	case h.has(withHourOfGrace):
		return time.Hour
	case h.has(withDayOfGrace):
		return 24 * time.Hour
	}
	return 0
}

// policy has the drawn settings. It leaves pacedDrain and restartSingleReplicas to the rights (N-116).
func (h *weekHistory) policy(name string) *v1alpha1.RotationPolicy {
	p := looptest.Policy(name, map[string]string{"pool": weekPool})
	p.Spec.MaintenanceWindows, p.Spec.AgeThreshold = h.windows(), "auto"
	p.Status = v1alpha1.RotationPolicyStatus{ObservedGeneration: 1, Controller: &v1alpha1.ControllerSettings{Namespace: cluster.DefaultNamespace, LeaderElect: true}}
	p.Spec.MoveInWindow.Enabled = h.has(withHeldPods)
	p.Spec.FinishJobs.Enabled = new(h.has(withFinishJobs))
	p.Spec.MoveInWindow.OverrideBudgets = h.overrideBudgets()
	s := &p.Spec.Surge
	s.WaitForPods.Enabled = h.has(withWaitForPods)
	s.MaxUnavailable = intstr.FromInt(1)
	s.Verify = v1alpha1.Verify{Enabled: true, Timeout: metav1.Duration{Duration: 10 * time.Minute}}
	s.FinishInWindow.Enabled = h.has(withFinishInWindow)
	s.ForceBlockedNodes.Enabled = h.has(withForce)
	s.ForcefulFallback.Enabled = h.has(withFallback)
	if h.has(withEarlyAge) {
		p.Spec.AgeThreshold = "480h"
	}
	if h.has(withTwoAtATime) {
		s.MaxUnavailable = intstr.FromInt(2)
	}
	if !h.has(withoutMovePods) {
		p.Status.Controller.RestartNamespaces, p.Status.Controller.MayEvict = cluster.RestartNamespaces(true), true
		p.Status.Controller.MayDelete = true
	}
	if h.has(withGentleDrains) {
		p.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionGentleDrains, Status: metav1.ConditionTrue}}
	}
	if h.has(withImagesInWindow) {
		p.Spec.Reasons = append(p.Spec.Reasons[:0:0], v1alpha1.ReasonAge, v1alpha1.ReasonDrift)
	}
	return p
}

const weekPool = "shop"

// weekLife is the expireAfter of the pool.
const weekLife = 720 * time.Hour

func (h *weekHistory) nodePool(name string) *karpv1.NodePool {
	p := &karpv1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"pool": weekPool}}}
	p.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration(weekLife.String())
	if h.gracePeriod() > 0 {
		p.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: h.gracePeriod()}
	}
	if h.has(withFalseMark) {
		p.Spec.Template.Annotations = map[string]string{karpv1.DoNotDisruptAnnotationKey: "false"}
	}
	d := &p.Spec.Disruption
	d.ConsolidationPolicy, d.ConsolidateAfter = karpv1.ConsolidationPolicyWhenEmpty, karpv1.MustParseNillableDuration("0s")
	if h.has(withConsolidation) {
		d.ConsolidationPolicy = karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized
	}
	closed := karpv1.Budget{Nodes: "0", Reasons: []karpv1.DisruptionReason{karpv1.DisruptionReasonDrifted}}
	if h.has(withNightlyBudget) {
		closed.Reasons = append(closed.Reasons, karpv1.DisruptionReasonUnderutilized)
		closed.Schedule, closed.Duration = new("0 2 * * *"), &metav1.Duration{Duration: 20 * time.Hour}
	}
	d.Budgets = []karpv1.Budget{{Nodes: strconv.Itoa(h.nodesAtATime())}}
	if !h.has(withDefaultBudget) {
		d.Budgets = append(d.Budgets, closed)
	}
	return p
}

// nodesAtATime is the budget of the pool. Karpenter's default allows one node in a pool of this size.
func (h *weekHistory) nodesAtATime() int {
	if h.has(withTwoAtATime) {
		return 2
	}
	return 1
}
