// Package announce tells people what the loops have done: in Events, log lines, metrics and the history.
package announce

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/reason"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Announcer writes Events, log lines and metrics: Step for each successful write, Decision for reasons and
// warnings that are new. It never announces a plan (N-120).
type Announcer struct {
	events  EventRecorder
	Metrics *Metrics
	History *HistoryWriter // may be nil

	mu    sync.Mutex
	pools map[string]announced // by NodePool
}

// EventRecorder writes one Event.
type EventRecorder interface {
	Record(ctx context.Context, on *metav1.PartialObjectMetadata, eventType, reason, action, note string)
}

// announced is what was said about a NodePool, so that nothing is repeated (N-122).
type announced struct {
	reasons  sets.Set[statement] // that the last decision gave
	warnings sets.Set[statement] // that the last decision gave
	forever  sets.Set[statement] // warnings that are given once in the life of an object
	clamp    statement           // about the size of the placeholder, in this attempt
	inWindow finding.ReasonInWindow
}

// statement identifies something that was said. It is new if any field differs.
type statement struct{ uid, code, message string }

// New returns an Announcer without a history.
func New(events EventRecorder, m *Metrics) *Announcer {
	return &Announcer{events: events, Metrics: m, pools: map[string]announced{}}
}

// update changes what is known about a NodePool and returns what was known before.
func (a *Announcer) update(pool string, change func(*announced)) (before announced) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before = a.pools[pool]
	after := before
	change(&after)
	a.pools[pool] = after
	return before
}

// ForgetPool drops the gauges of a NodePool that was deleted, and what was said about it.
func (a *Announcer) ForgetPool(pool string) {
	a.mu.Lock()
	delete(a.pools, pool)
	a.mu.Unlock()
	a.Metrics.dropPool(pool)
}

// Decision updates the gauges, and announces the warnings and reasons that the last decision did not give.
func (a *Announcer) Decision(ctx context.Context, pool *metav1.PartialObjectMetadata, d rotation.Decision) {
	a.Metrics.SetGauges(pool.Name, d)
	warnings, reasons, forever := warningStatements(pool, d.Warnings), reasonStatements(d), sets.Set[statement]{}
	for i, w := range d.Warnings {
		if w.Once {
			forever.Insert(warnings[i])
		}
	}
	before := a.update(pool.Name, func(known *announced) {
		known.forever = known.forever.Union(forever)
		if d.Gauges.WindowOpen && d.Reason.Applies() {
			known.inWindow = finding.ReasonInWindow{Reason: d.Reason, Window: d.Gauges.Window}
		}
		if len(d.Plan) > 0 { // then the decision gives no reasons
			known.warnings, known.reasons = known.warnings.Union(sets.New(warnings...)), known.reasons.Union(reasons)
		} else {
			still := sets.New(warnings...)
			for said := range known.warnings { // only some passes of a rotation read what a missing right hides
				if said.code == "ChecksIncomplete" && d.Active != "" {
					still.Insert(said)
				}
			}
			known.warnings, known.reasons = still, reasons
		}
	})
	for i, w := range d.Warnings {
		if before.warnings.Has(warnings[i]) || before.forever.Has(warnings[i]) || slices.Contains(warnings[:i], warnings[i]) {
			continue
		}
		on := pool
		if w.On.Name != "" {
			on = loop.ObjectRef(w.On)
		}
		a.events.Record(ctx, on, corev1.EventTypeWarning, string(w.Code), "Evaluate", w.String())
	}
	l := log.FromContext(ctx)
	for said := range reasons {
		switch {
		case before.reasons.Has(said):
		case said.code == codeStuck:
			l.Info("drain is stuck", "nodeclaim", d.Active, "since", d.Stuck.Since.UTC().Format(time.RFC3339), "detail", d.Reason.Message)
		case said.code == codeUnschedulable:
			l.Info("surge placeholder is not schedulable", "nodeclaim", d.Active, "reason", string(d.Unscheduled.Code), "detail", d.Unscheduled.Message)
		default:
			l.Info("no rotation candidate", "reason", string(d.Reason.Code), "detail", d.Reason.Message)
		}
	}
}

const (
	codeStuck         = "stuck"
	codeUnschedulable = "unschedulable"
)

// reasonStatements returns why a decision writes nothing more, without the numbers that change all the time.
func reasonStatements(d rotation.Decision) sets.Set[statement] {
	out := sets.Set[statement]{}
	if d.Stuck.Applies() {
		out.Insert(statement{code: codeStuck, message: fmt.Sprint(d.Stuck.Since, d.Stuck.Message)})
	}
	if len(d.Plan) > 0 {
		return out
	}
	if d.Unscheduled.Applies() {
		out.Insert(statement{code: codeUnschedulable, message: string(d.Unscheduled.Code)})
	}
	if d.Active == "" && d.Reason.Applies() {
		said := statement{code: string(d.Reason.Code)}
		if d.Reason.Code == reason.NoCandidate || d.Reason.Code == reason.Frozen {
			said.message = d.Reason.Message
		}
		out.Insert(said)
	}
	return out
}

func warningStatements(pool *metav1.PartialObjectMetadata, warnings []rotation.Reason) []statement {
	out := make([]statement, len(warnings))
	for i, w := range warnings {
		out[i] = statement{uid: cmp.Or(w.On.UID, string(pool.UID)), code: string(w.Code)}
		if !w.Varies {
			out[i].message = w.String()
		}
	}
	return out
}

// KnowsWarnings reports whether exactly these warnings were given by the last decision. If not, they are checked at the API
// server first: an old cache would take a warning back and give it again.
func (a *Announcer) KnowsWarnings(pool *metav1.PartialObjectMetadata, warnings []rotation.Reason) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pools[pool.Name].warnings.Equal(sets.New(warningStatements(pool, warnings)...))
}

// Step announces one successful write of a rotation.
func (a *Announcer) Step(ctx context.Context, pool *metav1.PartialObjectMetadata, st rotation.Step) {
	l, f := log.FromContext(ctx), st.Facts
	a.History.addStep(pool.Name, st)
	switch st.Act {
	case rotation.ActClaimAnchor:
		deadline := times.FormatTime(f.Deadline)
		asked, which := "", "whose deadline is "+deadline
		if f.Deadline.IsZero() {
			deadline, which = "", "which never expires"
		}
		if f.Requested != "" {
			l = l.WithValues("requested", f.Requested, "requestedBy", f.RequestedBy)
			when := map[string]string{record.RequestWindow: "in a window", record.RequestNow: "now"}[f.Requested]
			asked = fmt.Sprintf(", as %s asked to %s", cmp.Or(f.RequestedBy, "somebody"), when)
		}
		if f.Drifted {
			l = l.WithValues("drifted", true)
			which = "which has drifted, and " + which
		}
		l.Info("rotation candidate selected", "nodeclaim", f.NodeClaim, "age", f.Age.Round(time.Second).String(),
			"eligible", f.Eligible, "deadline", deadline, "surgeless", f.Mode == record.ModeFallback)
		a.events.Record(ctx, pool, corev1.EventTypeNormal, "RotationStarted", "Rotate",
			fmt.Sprintf("Rotating NodeClaim %s on node %s, %s%s", f.NodeClaim, f.Node, which, asked))
		if f.Mode == record.ModeFallback {
			a.Metrics.Fallback.WithLabelValues(pool.Name).Inc()
			a.events.Record(ctx, pool, corev1.EventTypeWarning, "ForcefulFallback", "Rotate",
				fmt.Sprintf("NodeClaim %s is drained without a surge: its deadline %s is too near for one", f.NodeClaim, deadline))
		}
	case rotation.ActStopPool:
		l.Info("workloads have not recovered, the pool is frozen", "nodeclaim", f.NodeClaim, "detail", f.Reason)
		a.events.Record(ctx, pool, corev1.EventTypeWarning, "WorkloadsNotRecovered", "Verify",
			fmt.Sprintf("No node is replaced any more: %s. Repair it, then run: tasuki unfreeze %s", f.Reason, pool.Name))
	case rotation.ActResumePool:
		l.Info("the workloads are back, the pool is no longer frozen", "detail", f.Reason)
		a.events.Record(ctx, pool, corev1.EventTypeNormal, "WorkloadsRecovered", "Verify", "Nodes are replaced again: the freeze has lasted a day, and its workloads are back")
	case rotation.ActMarkPending:
		a.update(pool.Name, func(known *announced) { known.clamp = statement{} })
	case rotation.ActCreatePlaceholder:
		c := st.Create
		code, message := c.ClampNotice()
		requests := map[string]string{}
		for name, q := range c.Requests() {
			requests[string(name)] = q.String()
		}
		moving := 0
		for i := range c.Pods {
			moving += c.Pods[i].Sizing.Pods
		}
		l.Info("surge placeholder created", "nodeclaim", f.NodeClaim, "placeholder", st.On.Name, "placeholders", len(c.Pods), "requests", requests,
			"pods", moving, "clamp", code, "wholeNode", c.Pods[0].Sizing.Raised, "droppedRequirements", c.Dropped)
		if f.Refusal != "" {
			a.events.Record(ctx, pool, corev1.EventTypeWarning, "SinglePlaceholder", "Rotate",
				fmt.Sprintf("One placeholder stands for all pods of NodeClaim %s, so they have to fit on one new node (see docs/nodes/admission.md): %s", f.NodeClaim, f.Refusal))
		}
		if f.Relaxed {
			a.events.Record(ctx, pool, corev1.EventTypeNormal, "PlaceholdersRelaxed", "Rotate",
				fmt.Sprintf("The pods of NodeClaim %s may now move to any node that they can run on, also beside their replicas or to one that is due: %s", f.NodeClaim, f.Reason))
		} else if c.Alone && f.Reason != "" {
			a.events.Record(ctx, pool, corev1.EventTypeNormal, "SurgeNeedsEmptyNode", "Rotate", fmt.Sprintf("NodeClaim %s is replaced by an empty node, because %s", f.NodeClaim, f.Reason))
		} else if len(c.Unreserved) > 0 {
			a.events.Record(ctx, pool, corev1.EventTypeWarning, "ConstraintNotReserved", "Rotate",
				fmt.Sprintf("%d pods of NodeClaim %s need a place on an existing node, such as %s", len(c.Unreserved), f.NodeClaim, c.Unreserved[0]))
		}
		// A placeholder that is created again after a preemption has the same size.
		said := statement{uid: c.ClaimUID, code: code}
		before := a.update(pool.Name, func(known *announced) { known.clamp = said })
		if code != "" && before.clamp != said {
			eventType := corev1.EventTypeWarning
			if code == "SurgeClamped" {
				eventType = corev1.EventTypeNormal
			}
			a.events.Record(ctx, loop.ObjectRef(rotation.Object{Kind: rotation.KindNodeClaim, Name: c.SurgeFor, UID: c.ClaimUID}), eventType, code, "Rotate", message)
		}
	case rotation.ActPullImage:
		l.Info("surge node pulls an image", "nodeclaim", f.NodeClaim, "surgeNode", st.Pull.Beside.NodeName, "image", st.Pull.Image, "pod", st.On.Name)
	case rotation.ActRecordDraining, rotation.ActBeginPace:
		if f.SurgeNode != "" {
			l.Info("surge node ready", "nodeclaim", f.NodeClaim, "surgeNode", f.SurgeNode, "surgeWait", f.SurgeWait.String(), "surgePath", f.SurgePath)
			a.Metrics.Duration.WithLabelValues(pool.Name, "surge_wait").Observe(f.SurgeWait.Seconds())
		}
		if st.Act == rotation.ActBeginPace {
			l.Info("paced drain started", "nodeclaim", f.NodeClaim, "node", f.Node, "timeout", f.Timeout.String())
		}
	case rotation.ActEvictPod:
		if st.Override.Applies() {
			a.announceOverride(log.IntoContext(ctx, l), st)
			break
		}
		l.Info("pod evicted", "nodeclaim", f.NodeClaim, "node", f.Node, "pod", st.On.Name)
	case rotation.ActRecordForbidden:
		names := slices.Sorted(maps.Keys(f.Attempt.NotEvictable))
		a.events.Record(ctx, loop.ObjectRef(st.On), corev1.EventTypeWarning, "EvictionForbidden", "Rotate", fmt.Sprintf("tasuki may not evict %s, so Karpenter does after the other pods have moved: %s",
			rotation.ListSome(names, rotation.MaxBlockersInMessage, ", "), f.Attempt.NotEvictable[names[0]]))
	case rotation.ActAwaitPods:
		if f.ForBudget {
			l.Info("node takes no new pods, waiting for a PodDisruptionBudget", "nodeclaim", f.NodeClaim, "node", f.Node, "pods", f.Reason, "preDrainTimeout", f.Timeout.String())
			a.events.Record(ctx, pool, corev1.EventTypeNormal, "WaitingForPods", "Rotate",
				fmt.Sprintf("tasuki cordons node %s for %s, and replaces it if an operator moves what holds it up: %s", f.Node, f.Timeout, f.Reason))
			break
		}
		l.Info("node takes no new pods, waiting for its jobs", "nodeclaim", f.NodeClaim, "node", f.Node, "pods", f.Reason)
		a.events.Record(ctx, pool, corev1.EventTypeNormal, "WaitingForPods", "Rotate",
			fmt.Sprintf("tasuki keeps new pods away from node %s, and replaces it in the first window after these have ended: %s", f.Node, f.Reason))
	case rotation.ActAnnounceDrain:
		l.Info("node is leaving, waiting for its hooks", "nodeclaim", f.NodeClaim, "node", f.Node, "hooks", f.Hooks, "preDrainTimeout", f.Timeout.String())
		a.events.Record(ctx, pool, corev1.EventTypeNormal, "WaitingForHooks", "Rotate",
			fmt.Sprintf("Node %s is leaving, and its drain waits at most %s until these hooks are removed: %s", f.Node, f.Timeout, f.Hooks))
	case rotation.ActHandOverPod:
		l.Info("pod handed over", "nodeclaim", f.NodeClaim, "node", f.Node, "workload", f.Workload, "pod", st.On.Name)
	case rotation.ActGiveBackPod:
		l.Info("pod given back", "nodeclaim", f.NodeClaim, "node", f.Node, "workload", f.Workload, "pod", st.On.Name)
	case rotation.ActGiveUpHandOver:
		for _, w := range slices.Sorted(maps.Keys(f.Attempt.GivenUp)) {
			a.events.Record(ctx, loop.ObjectRef(st.On), corev1.EventTypeWarning, "SingleReplicaEvicted", "Rotate",
				fmt.Sprintf("The only pod of %s has to leave first, because its successor does not come up beside it: %s", w, f.Attempt.GivenUp[w]))
		}
	case rotation.ActRecordDrained:
		l.Info("node drained, waiting for its workloads", "nodeclaim", f.NodeClaim)
	case rotation.ActDeleteNodeClaim:
		if f.Hooks != "" {
			l = l.WithValues("hooks", f.Hooks)
			a.events.Record(ctx, pool, corev1.EventTypeWarning, "DrainedDespiteHooks", "Rotate",
				fmt.Sprintf("Node %s is drained although these hooks are left on it: %s", f.Node, f.Hooks))
		}
		if f.Unpaced != "" {
			l = l.WithValues("unpaced", f.Unpaced)
			a.events.Record(ctx, pool, corev1.EventTypeWarning, "PaceTimedOut", "Rotate",
				fmt.Sprintf("The paced drain of node %s %s, and Karpenter evicts these pods at once: %s", f.Node, whyPaceEnded(f), f.Unpaced))
		}
		l.Info("drain started", "nodeclaim", f.NodeClaim, "node", f.Node, "mode", f.Mode)
	case rotation.ActDeleteSurge:
		l.Info("surge claim reaped", "nodeclaim", f.NodeClaim, "surgeClaim", st.On.Name)
	case rotation.ActMarkFailed:
		a.Metrics.Completed.WithLabelValues(pool.Name, string(f.Outcome)).Inc()
		next := times.FormatTime(f.BackoffUntil)
		l.Info("rotation attempt failed", "nodeclaim", f.NodeClaim, "reason", f.Reason, "readyTimeout", f.Timeout.String(),
			"retryCount", f.RetryCount, "backoffUntil", next, "surgeKept", f.Kept)
		note := fmt.Sprintf("Attempt %d has failed and is rolled back: %s. The next one may start from %s", f.RetryCount, f.Reason, next)
		if f.Kept != "" {
			note += ". " + f.Kept
		}
		a.events.Record(ctx, pool, corev1.EventTypeWarning, "RotationFailed", "RollBack", "NodeClaim "+f.NodeClaim+": "+note)
		a.events.Record(ctx, loop.ObjectRef(st.On), corev1.EventTypeWarning, "RotationFailed", "RollBack", note)
	case rotation.ActForgetAttempt:
		if f.Reason != "" { // else the pool has lost its policy, which is announced at the end
			l.Info("rotation attempt taken back", "nodeclaim", f.NodeClaim, "reason", f.Reason, "surgeKept", f.Kept)
			note := fmt.Sprintf("The replacement of NodeClaim %s is taken back and does not count as a failure: %s", f.NodeClaim, f.Reason)
			if f.Kept != "" {
				note += ". " + f.Kept
			}
			a.events.Record(ctx, pool, corev1.EventTypeNormal, "RotationTakenBack", "RollBack", note)
		}
	case rotation.ActReportMissedWindow:
		opened := times.FormatTime(f.WindowOpened)
		a.Metrics.Missed.WithLabelValues(pool.Name).Inc()
		l.Info("maintenance window closed with candidates unrotated", "windowOpenedAt", opened, "eligible", f.Eligible, "inBackoff", f.InBackoff)
		a.events.Record(ctx, pool, corev1.EventTypeWarning, "WindowMissed", "Evaluate",
			fmt.Sprintf("The maintenance window seen open at %s has closed without a rotation: %d NodeClaims are eligible, %d in backoff", opened, f.Eligible, f.InBackoff))
	case rotation.ActReleaseAnchor:
		a.announceEnd(ctx, pool, f)
	}
}

// announceEnd announces the end of a rotation that did not fail.
func (a *Announcer) announceEnd(ctx context.Context, pool *metav1.PartialObjectMetadata, f rotation.Facts) {
	l := log.FromContext(ctx)
	if f.Outcome != "" && f.Outcome != rotation.Failure { // a failure was counted when it was recorded
		a.Metrics.Completed.WithLabelValues(pool.Name, string(f.Outcome)).Inc()
	}
	switch {
	case f.Outcome == rotation.NotRecovered:
		l.Info("workloads have not recovered, the pool is frozen", "nodeclaim", f.NodeClaim, "detail", f.Reason)
		a.events.Record(ctx, pool, corev1.EventTypeWarning, "WorkloadsNotRecovered", "Verify",
			fmt.Sprintf("No node is replaced any more, because workloads did not recover from the replacement of NodeClaim %s: %s. Repair them, then run: tasuki unfreeze %s", f.NodeClaim, f.Reason, pool.Name))
	case f.Outcome == rotation.Success:
		if f.Drain > 0 { // 0 if the time of its start cannot be read
			a.Metrics.Duration.WithLabelValues(pool.Name, "drain").Observe(f.Drain.Seconds())
		}
		total := (f.SurgeWait + f.Drain).Round(time.Second)
		l.Info("rotation complete", "nodeclaim", f.NodeClaim, "mode", f.Mode, "drain", f.Drain.Round(time.Second).String(),
			"surgeNode", f.SurgeNode, "surgeWait", f.SurgeWait.String(), "surgePath", f.SurgePath, "total", total.String())
		mode := "mode " + f.Mode
		if f.SurgePath != "" {
			mode += ", surgePath " + f.SurgePath
		}
		a.events.Record(ctx, pool, corev1.EventTypeNormal, "RotationCompleted", "Rotate", fmt.Sprintf("Rotated NodeClaim %s (%s) in %s", f.NodeClaim, mode, total))
	case f.Outcome == rotation.Gone:
		l.Info("rotation expired, the NodeClaim was deleted before its surge was ready", "nodeclaim", f.NodeClaim)
	case f.Reason != "":
		l.Info("rotation ended, the pool lost its policy", "nodeclaim", f.NodeClaim, "reason", f.Reason)
		a.events.Record(ctx, pool, corev1.EventTypeWarning, "GovernanceLost", "RollBack",
			fmt.Sprintf("The rotation of NodeClaim %s ends here, as no single RotationPolicy governs the NodePool any more (%s)", f.NodeClaim, f.Reason))
	}
}

// Sweep announces the removal of one stray.
func (a *Announcer) Sweep(ctx context.Context, pool string, st rotation.Step) {
	l, f := log.FromContext(ctx), st.Facts
	switch st.Act {
	case rotation.ActDeletePlaceholder:
		l.Info("sweep: deleted an orphaned placeholder", "placeholder", st.On.Name, "nodeclaim", f.NodeClaim)
	case rotation.ActKeepNode:
		l.Info("node is protected from consolidation", "node", st.On.Name, "for", f.Reason)
	case rotation.ActReleaseNode:
		l.Info("node is no longer protected from consolidation", "node", st.On.Name)
	case rotation.ActNoteJobs:
		l.Info("the drain of a node waits only for Jobs", "node", f.Node, "until", times.FormatTime(f.Deadline))
	case rotation.ActUnmarkDue:
		l.Info("node is no longer marked as due", "node", st.On.Name)
	case rotation.ActUnprotectNode:
		l.Info("sweep: unprotected a node", "node", st.On.Name, "nodeclaim", f.NodeClaim)
	case rotation.ActGiveBackPod, rotation.ActEvictPod:
		l.Info("sweep: ended the hand-over of a pod", "pod", st.On.Name, "write", st.Act)
	case rotation.ActFailOrphan:
		a.History.addStep(pool, st)
		a.Metrics.Completed.WithLabelValues(pool, string(f.Outcome)).Inc()
		l.Info("sweep: failed an orphaned attempt", "nodeclaim", f.NodeClaim, "reason", f.Reason)
		a.events.Record(ctx, loop.ObjectRef(st.On), corev1.EventTypeWarning, "RotationFailed", "Sweep", "Found in "+f.Reason+": the attempt counts as failed")
	case rotation.ActClearOrphan:
		l.Info("sweep: cleared what an ended rotation left on the pool", "annotations", st.Clear)
	}
}

// Expiry announces a node that Karpenter has expired.
func (a *Announcer) Expiry(ctx context.Context, s *rotation.Snapshot, e history.Entry) {
	a.Metrics.Expired.WithLabelValues(e.NodePool).Inc()
	log.FromContext(ctx).Info("node expired before it was replaced", "nodeclaim", e.NodeClaim, "node", e.Node, "age", e.Age, "reason", e.Reason, "detail", e.Detail)
	a.events.Record(ctx, loop.PoolRef(s), corev1.EventTypeWarning, "NodeExpired", "Evaluate",
		fmt.Sprintf("Karpenter has expired NodeClaim %s on node %s at the age of %s. tasuki had not replaced it (%s): %s", e.NodeClaim, e.Node, e.Age, e.Reason, e.Detail))
}

// LastReasonInWindow returns why the NodePool last waited while a window was open.
func (a *Announcer) LastReasonInWindow(pool string) finding.ReasonInWindow {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pools[pool].inWindow
}

// LastReasons returns the codes of the reasons that the last decision about a NodePool gave.
func (a *Announcer) LastReasons(pool string) (codes []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for said := range a.pools[pool].reasons {
		codes = append(codes, said.code)
	}
	return codes
}
