package rotation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
)

// TestExplainReasons shows the reasons for which a node or a pool is not rotated now, each with
// the value that causes it.
func TestExplainReasons(t *testing.T) {
	open := func(w *world) { w.now = parseTime(t, "2026-06-13T02:00:00Z") }
	claimOf := func(pairs ...string) func(*world) {
		return func(w *world) {
			open(w)
			editAnnotations(&w.claimNamed("old").Annotations, annotationsOf(pairs...), nil)
		}
	}
	ago := func(d time.Duration) string { return formatTime(parseTime(t, "2026-06-13T02:00:00Z").Add(-d)) }
	for _, tt := range []struct {
		name   string
		of     string // the NodeClaim, or the pool
		given  func(*world)
		want   string // all reasons
		detail string
		opens  string
	}{
		{"out of window", "old", func(*world) {}, "outOfWindow", "the next window opens at 2026-06-13T02:00:00Z", "2026-06-13T02:00:00Z"},
		{"the pool is out of window", "", func(*world) {}, "outOfWindow", "the next window opens at 2026-06-13T02:00:00Z", "2026-06-13T02:00:00Z"},
		{"too young", "young", func(*world) {}, "notDue outOfWindow", "it is 24h0m0s old, and due past 142h43m0s", "2026-06-15T10:43:00Z"},
		{"eligible", "old", open, "eligible", "the controller begins within a minute", ""},
		{"the pool has an eligible node", "", open, "eligible", "the controller begins within a minute", ""},
		{"another node goes first", "young", func(w *world) { open(w); w.claimNamed("young").Created = w.now.Add(-7 * day) }, "notFirst", "NodeClaim old goes first, with the deadline 2026-06-14T12:00:00Z", ""},
		{"another node will go first in the next window", "young", func(w *world) { w.claimNamed("young").Created = w.now.Add(-7 * day) }, "outOfWindow notFirst", "the next window opens", "2026-06-13T02:00:00Z"},
		{"an unreadable freeze", "old", func(w *world) { open(w); w.annotatePool(AnnotationFreeze, "tomorrow") }, "frozen", `"tomorrow", which is not an RFC 3339 time`, ""},
		{"a freeze in a closed window", "", func(w *world) { w.annotatePool(AnnotationFreeze, "2026-06-20T00:00:00Z") }, "outOfWindow frozen", "the next window", "2026-06-13T02:00:00Z"},
		{"a cooldown", "old", func(w *world) { open(w); w.annotatePool(AnnotationLastRotation, ago(time.Minute)) }, "cooldownAfterSuccess", "10m0s after 2026-06-13T01:59:00Z", "2026-06-13T02:09:00Z"},
		{"a pause after a failure", "", func(w *world) { open(w); w.annotatePool(AnnotationLastFailure, ago(time.Minute)) }, "failurePause", "10m0s after 2026-06-13T01:59:00Z", "2026-06-13T02:09:00Z"},
		{"another node is being deleted", "old", func(w *world) { open(w); w.claimNamed("young").Deleting = w.now }, "disruptionInProgress", "NodeClaim young is being deleted since 2026-06-13T02:00:00Z", ""},
		{"Karpenter is about to delete another", "", func(w *world) {
			open(w)
			w.changeNode("node-young", func(n *Node) { n.Taints = []corev1.Taint{{Key: taintDisrupted}} })
		}, "disruptionInProgress", "Node node-young of NodeClaim young carries the taint karpenter.sh/disrupted", ""},
		{"no room for cpu", "old", func(w *world) {
			open(w)
			w.NodePool.Limits, w.NodePool.InUse = resourceList("cpu", "5"), resourceList("cpu", "3")
			w.Pods["node-old"] = []*corev1.Pod{runningPod("web", "cpu", "3")}
		}, "insufficientHeadroom", "the surge for NodeClaim old wants 3 of cpu, of which spec.limits of NodePool blue (5) leaves 2", ""},
		{"no room for a node", "", func(w *world) {
			open(w)
			w.NodePool.Limits, w.NodePool.InUse = resourceList("nodes", "2"), resourceList("nodes", "2")
		}, "insufficientHeadroom", "wants 1 of nodes, of which spec.limits of NodePool blue (2) leaves 0", ""},
		{"without a surge the limits do not matter", "old", func(w *world) {
			open(w)
			w.now = parseTime(t, "2026-06-13T02:00:00Z")
			w.Governance.Policy.ForcefulFallback, w.claimNamed("old").Created = true, w.now.Add(time.Hour-14*day)
			w.NodePool.Limits, w.NodePool.InUse = resourceList("nodes", "2"), resourceList("nodes", "2")
		}, "eligible", "", ""},
		{"an operator protects it", "old", func(w *world) {
			open(w)
			w.changeNode("node-old", func(n *Node) { n.Annotations = map[string]string{AnnotationDoNotDisrupt: "true"} })
		}, "optedOut", "Node node-old carries karpenter.sh/do-not-disrupt=true", ""},
		{"a static pool, asked about a node", "young", func(w *world) { w.NodePool.Static = true }, "static notDue outOfWindow", "spec.replicas is set", ""},
		{"a static pool", "", func(w *world) { open(w); w.NodePool.Static = true }, "static", "spec.replicas is set", ""},
		{"it never expires", "old", func(w *world) { open(w); w.claimNamed("old").ExpireAfter = nil }, "neverExpires", "expireAfter is Never", ""},
		{"an infeasible policy", "old", func(w *world) { open(w); w.NodePool.ExpireAfter = new(2 * day) }, "infeasible", "ANonPositive: ", ""},
		{"an invalid policy is the only reason", "young", func(w *world) { w.Governance.Policy.Invalid = "the zone is unknown" }, "policyInvalid", "the zone is unknown", ""},
		{"no policy", "old", func(w *world) { w.Governance = Governance{} }, "ungoverned", "no RotationPolicy selects this NodePool", ""},
		{"two policies conflict", "", func(w *world) { w.Governance = Governance{Conflict: []string{"a", "b"}} }, "policyConflict", "RotationPolicies [a b]", ""},
		{"not Ready", "old", func(w *world) { open(w); w.claimNamed("old").Ready = false }, "notReady", "left to Karpenter's repair", ""},
		{"not registered", "old", func(w *world) { open(w); w.claimNamed("old").NodeName = "" }, "notReady", "its Node has not registered", ""},
		{"in backoff", "old", claimOf(AnnotationState, StateFailed, AnnotationFailedAt, ago(time.Minute), AnnotationRetryCount, "2"), "inBackoff",
			"attempt 2 failed at 2026-06-13T01:59:00Z, and the next one may start at 2026-06-13T02:59:00Z", "2026-06-13T02:59:00Z"},
		{"expired", "old", claimOf(AnnotationState, StateExpired), "expired", "Karpenter's expiry took it", ""},
		{"unreadable", "old", claimOf(AnnotationState, "paused"), "unreadable", `is "paused"`, ""},
		{"pending without an anchor", "old", claimOf(AnnotationState, StatePending), "inFlight", "without a rotation that owns it", ""},
		{"being deleted", "old", func(w *world) { open(w); w.claimNamed("old").Deleting = w.now }, "deleting disruptionInProgress", "it is being deleted since 2026-06-13T02:00:00Z", ""},
		{"no candidate", "", func(w *world) { open(w); w.claimNamed("old").Ready = false }, "noCandidate", "notDue=1 notReady=1", "2026-06-15T10:43:00Z"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := poolOutsideWindow(t)
			tt.given(w)
			x := Explain(w.copySnapshot(), tt.of, Evidence{}, w.now)
			got := string(x.Code)
			for _, b := range x.Also {
				got += " " + string(b.Code)
			}
			if got != tt.want || !strings.Contains(x.Message, tt.detail) {
				t.Errorf("%s: %s\nwant %s: ... %s ...", got, x.Message, tt.want, tt.detail)
			}
			if opens := x.Until.Truncate(time.Second); formatTimeOr(opens, "") != tt.opens {
				t.Errorf("it opens at %q, want %q", formatTimeOr(opens, ""), tt.opens)
			}
		})
	}
}

// TestExplainNumbers shows that an explanation lists the numbers behind its reason.
func TestExplainNumbers(t *testing.T) {
	w := poolOutsideWindow(t)
	numbers := func(of string) string {
		var all []string
		for _, n := range Explain(w.copySnapshot(), of, Evidence{}, w.now).Numbers {
			all = append(all, fmt.Sprintf("%s: %s (%s)", n.Name, n.Value, n.Formula))
		}
		return strings.Join(all, "\n")
	}
	expect := func(of, want string) {
		t.Helper()
		if got := numbers(of); got != want {
			t.Errorf("of %q:\n%s\nwant\n%s", of, got, want)
		}
	}
	expect("old", "next window: 2026-06-13T02:00:00Z until 2026-06-13T06:00:00Z ()")
	expect("young", `age of young: 24h0m0s ()
ageThreshold (A): 142h43m0s (E 336h0m0s - (minRotationChances 2 x P 96h0m0s + t_rot 1h17m0s))
due past: 2026-06-15T10:43:00Z ()`)
	w.now = parseTime(t, "2026-06-13T02:00:00Z")
	w.NodePool.Limits, w.NodePool.InUse = resourceList("nodes", "2"), resourceList("nodes", "2")
	expect("", "resource: nodes ()\nwanted for old: 1 ()\nremaining: 0 (limit 2 - in use 2)")
	w.annotatePool(AnnotationLastRotation, formatTime(w.now))
	expect("", "last-rotation-at: 2026-06-13T02:00:00Z ()\ncooldownAfter: 10m0s ()")
	w.annotatePool(AnnotationFreeze, "2026-06-14T00:00:00Z")
	expect("", "freeze: 2026-06-14T00:00:00Z ()")
}

// TestExplainOutlook shows the expected start, the windows that are left and the latest start.
func TestExplainOutlook(t *testing.T) {
	for _, tt := range []struct {
		name    string
		of      string
		given   func(*world)
		who     string
		chances int
		start   string
		lost    string
	}{
		{"one window is left", "old", func(*world) {}, "old", 1, "2026-06-13T02:00:00Z", ""},
		{"the next rotation of the pool", "", func(*world) {}, "old", 1, "2026-06-13T02:00:00Z", ""},
		{"two windows are left when it is due", "young", func(*world) {}, "young", 2, "2026-06-17T02:00:00Z", ""},
		{"frozen during the last window", "old", func(w *world) { w.annotatePool(AnnotationFreeze, "2026-06-13T06:00:00Z") }, "old", 0, "", "frozen"},
		{"an unreadable freeze", "old", func(w *world) { w.annotatePool(AnnotationFreeze, "tomorrow") }, "old", 1, "", "frozen"},
		{"always open", "old", func(w *world) { w.Governance.Policy = policyOn(t, "daily 00:00-24:00 UTC") }, "old", 2, "2026-06-14T10:41:00Z", ""},
		{"in the last window, but too late for a whole rotation", "old", func(w *world) { w.claimNamed("old").Created = w.now.Add(3*day - 9*time.Hour - 14*day) }, "old", 0, "2026-06-13T02:00:00Z", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := poolOutsideWindow(t)
			tt.given(w)
			o := Explain(w.copySnapshot(), tt.of, Evidence{}, w.now).Outlook
			if o == nil {
				t.Fatal("there is no outlook")
			}
			if o.NodeClaim != tt.who || o.Chances != tt.chances || o.Lost != tt.lost || formatTimeOr(o.Start.Truncate(time.Second), "") != tt.start {
				t.Errorf("NodeClaim %s has %d chances and starts at %q (lost %q), want %s, %d, %q (%q)", o.NodeClaim, o.Chances, formatTimeOr(o.Start, ""), o.Lost, tt.who, tt.chances, tt.start, tt.lost)
			}
			if want := o.Deadline.Add(-77 * time.Minute); !o.Latest.Equal(want) {
				t.Errorf("the latest start is %s, want %s", o.Latest, want)
			}
		})
	}
}

// TestExplainAgreesWithDecide shows that an explanation is the controller's own answer (N-121):
// Explain and Summarize give the reason of Decide, and only the NodeClaim with which Decide begins
// is eligible.
func TestExplainAgreesWithDecide(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		s := w.copySnapshot()
		s.Unswept = true
		d := Decide(s, w.now)
		begins := ""
		for _, st := range d.Plan {
			if st.Act == ActClaimAnchor {
				begins = st.Facts.NodeClaim
			}
		}
		want := string(d.Reason.Code)
		switch {
		case begins != "":
			want = string(Eligible)
		case d.Reason.Code == "":
			want = string(ReasonFinishing)
		}
		if x := Explain(w.copySnapshot(), "", Evidence{}, w.now); string(x.Code) != want {
			t.Fatalf("for the pool, Explain gives %s (%s) and Decide %s (%s)", x.Code, x.Message, want, d.Reason.Message)
		}
		if o := Summarize(w.copySnapshot(), Evidence{}, w.now); o.Reason != want {
			t.Fatalf("Summarize gives %s and Decide %s", o.Reason, want)
		}
		for i := range s.NodeClaims {
			name := s.NodeClaims[i].Name
			x := Explain(w.copySnapshot(), name, Evidence{}, w.now)
			if free := x.Code == Eligible; free != (name == begins) {
				t.Fatalf("for NodeClaim %s, Explain gives %s (%s), but Decide begins with %q", name, x.Code, x.Message, begins)
			}
			if x.Message == "" && x.Code != ReasonAwaitingDrain {
				t.Fatalf("for NodeClaim %s, Explain gives %s without a message", name, x.Code)
			}
		}
	})
}

// TestExplainSurge shows that the explanation says what the placeholder and the new NodeClaim are
// waiting for.
func TestExplainSurge(t *testing.T) {
	w := pendingRotation(t)
	w.finishDeletion("blue-b")
	w.Placeholders = []Placeholder{{
		Object: w.newObject(KindPlaceholder, PlaceholderName("blue-a")), SurgeFor: "blue-a", Phase: corev1.PodPending,
		Waiting: Reason{Code: "Unschedulable", Message: "0/2 nodes are available"},
	}}
	answer := func(of string, e Evidence) Explanation { return Explain(w.copySnapshot(), of, e, w.now) }

	x := answer("blue-a", Evidence{})
	f := x.Rotation
	if x.Code != "awaitingSurge" || f == nil || f.Phase != PhaseSurge || formatTime(f.Since) != "2026-06-10T02:00:00Z" || formatTime(f.Until) != "2026-06-10T02:15:00Z" {
		t.Fatalf("%s, %+v", x.Code, f)
	}
	for _, want := range []string{"0/2 nodes are available", "Karpenter has created no NodeClaim since 2026-06-10T02:00:00Z"} {
		if !strings.Contains(x.Message, want) {
			t.Errorf("the answer lacks %q: %s", want, x.Message)
		}
	}

	w.addClaim(NodeClaim{Object: Object{Name: "blue-c"}, Created: w.now, ExpireAfter: new(14 * day)})
	x = answer("", Evidence{Conditions: map[string][]Condition{"blue-c": {
		{Type: "Launched", Status: "Unknown", Reason: "LaunchFailed", Message: "no capacity in zone a"}, {Type: "Drifted", Status: "False"},
	}}})
	if want := "NodeClaim blue-c: Launched is not known yet, LaunchFailed: no capacity in zone a"; !strings.Contains(x.Message, want) || strings.Contains(x.Message, "Drifted") {
		t.Errorf("%s, want %s", x.Message, want)
	}
	if x := answer("blue-c", Evidence{}); x.Code != "notDue" || len(x.Also) == 0 || x.Also[0].Code != "otherInRotation" {
		t.Errorf("the surge itself: %+v", x.Reason)
	}
	editAnnotations(&w.NodePool.Annotations, annotationsOf(AnnotationFreeze, "2026-06-10T03:00:00Z"), nil)
	if x := answer("blue-a", Evidence{}); x.Code != "frozen" || !strings.Contains(x.Message, "given up at 2026-06-10T02:15:00Z") {
		t.Errorf("frozen: %+v", x.Reason)
	}
	w.Governance = Governance{}
	if x := answer("blue-a", Evidence{}); x.Code != "ungoverned" || x.Rotation == nil || x.Rotation.Phase != PhaseFinish {
		t.Errorf("ungoverned: %+v, %+v", x.Reason, x.Rotation)
	}
}

// TestExplainDrain shows that the explanation names the PodDisruptionBudget that blocks a drain,
// and the pods that are left.
func TestExplainDrain(t *testing.T) {
	held := runningPod("web-1")
	held.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	free := runningPod("free-1")
	budgets := []Budget{{Namespace: "default", Name: "web", Pods: []string{"web-1"}, Healthy: 1, Desired: 1}, {Namespace: "default", Name: "free", Pods: []string{"free-1"}, Allowed: 1}}
	for _, tt := range []struct {
		name  string
		grace *time.Duration
		until string
		stuck string
	}{
		{"forced at the grace period", new(2 * time.Minute), "2026-06-10T02:02:40Z", "2026-06-10T02:04:40Z"},
		{"no grace period", nil, "", "2026-06-10T03:02:40Z"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := drainingRotation(t, tt.grace)
			w.Pods["node-a"], w.Budgets = []*corev1.Pod{held, free, podWith(ownedByKind("DaemonSet"))}, budgets
			for _, after := range []time.Duration{time.Second, 2 * time.Hour} {
				w.now = parseTime(t, "2026-06-10T02:00:40Z").Add(after)
				x := Explain(w.copySnapshot(), "blue-a", Evidence{}, w.now)
				f := x.Rotation
				if x.Code != "awaitingDrain" || f == nil || f.Phase != PhaseDrain || formatTime(f.Since) != "2026-06-10T02:00:40Z" || formatTimeOr(f.Until, "") != tt.until || formatTime(f.StuckAt) != tt.stuck {
					t.Fatalf("after %s: %s, %+v", after, x.Code, f)
				}
				if len(f.Blockers) != 1 || f.Blockers[0].Kind != "PodDisruptionBudget" || f.Blockers[0].Name != "default/web" {
					t.Errorf("after %s: held by %v, want the budget web alone", after, f.Blockers)
				}
				if len(f.Pods) != 2 || !strings.Contains(x.Message, "PodDisruptionBudget default/web: it allows no disruption (1 of 1 healthy pods that it wants), and protects default/web-1") {
					t.Errorf("after %s: %s; pods left %v", after, x.Message, f.Pods)
				}
			}
			x := Explain(w.copySnapshot(), "blue-b", Evidence{}, w.now)
			if all := x.Code + x.Also[0].Code; all != "notDueotherInRotation" {
				t.Errorf("the other one: %s", all)
			}
		})
	}
}

// TestEvictionHolds shows what keeps a pod on its node by the rules of the eviction API and of
// Karpenter.
func TestEvictionHolds(t *testing.T) {
	now := parseTime(t, "2026-06-10T02:00:00Z")
	ready := func(p *corev1.Pod) {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	never := Budget{Namespace: "default", Name: "never", Pods: []string{"pod"}, Healthy: 1, Desired: 1}
	with := func(b Budget, change func(*Budget)) Budget { change(&b); return b }
	for _, tt := range []struct {
		name    string
		pod     func(*corev1.Pod)
		budgets []Budget
		want    string
	}{
		{"a budget", ready, []Budget{never}, "PodDisruptionBudget default/never: it allows no disruption (1 of 1 healthy pods that it wants), and protects default/pod"},
		{"a budget that allows the eviction", ready, []Budget{with(never, func(b *Budget) { b.Allowed = 1 })}, ""},
		{"a budget of another namespace", ready, []Budget{with(never, func(b *Budget) { b.Namespace = "shop" })}, ""},
		{"a budget whose status is outdated", ready, []Budget{with(never, func(b *Budget) { b.Allowed, b.Stale = 1, true })}, "default/never"},
		{"an unready pod of a healthy workload", func(*corev1.Pod) {}, []Budget{never}, ""},
		{"an unready pod of an unhealthy workload", func(*corev1.Pod) {}, []Budget{with(never, func(b *Budget) { b.Healthy = 0 })}, "default/never"},
		{"an unready pod that its budget always lets go", func(*corev1.Pod) {}, []Budget{with(never, func(b *Budget) { b.Healthy, b.Unhealthy = 0, true })}, ""},
		{"a pending pod", func(p *corev1.Pod) { p.Status.Phase = corev1.PodPending }, []Budget{with(never, func(b *Budget) { b.Healthy = 0 })}, ""},
		{"two budgets", ready, []Budget{with(never, func(b *Budget) { b.Allowed = 1 }), with(never, func(b *Budget) { b.Name, b.Allowed = "other", 1 })},
			"Pod default/pod: PodDisruptionBudgets default/never and default/other select it"},
		{"do-not-disrupt", func(p *corev1.Pod) { p.Annotations = annotationsOf(AnnotationDoNotDisrupt, "true") }, nil, "Pod default/pod: it carries karpenter.sh/do-not-disrupt=true"},
		{"do-not-disrupt=false", func(p *corev1.Pod) { p.Annotations = annotationsOf(AnnotationDoNotDisrupt, "false") }, nil, ""},
		{"do-not-disrupt for a time", func(p *corev1.Pod) {
			p.Annotations, p.Status.StartTime = annotationsOf(AnnotationDoNotDisrupt, "1h"), &metav1.Time{Time: now.Add(-time.Hour + 1)}
		}, nil, "Pod default/pod: it carries"},
		{"do-not-disrupt for a time that has passed", func(p *corev1.Pod) {
			p.Annotations, p.Status.StartTime = annotationsOf(AnnotationDoNotDisrupt, "1h"), &metav1.Time{Time: now.Add(-time.Hour)}
		}, nil, ""},
		{"a terminating pod", func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: now} }, []Budget{never}, "Pod default/pod: it terminates, and has until 2026-06-10T02:00:00Z"},
		{"a terminating pod with a finalizer", func(p *corev1.Pod) {
			p.DeletionTimestamp, p.Finalizers = &metav1.Time{Time: now}, []string{"shop/backup"}
		}, nil, "its finalizers hold it: shop/backup"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var said []string
			for _, h := range evictionBlockers([]*corev1.Pod{podWith(tt.pod)}, tt.budgets, now) {
				said = append(said, h.String())
			}
			if got := strings.Join(said, "\n"); !strings.Contains(got, tt.want) || (tt.want == "") != (got == "") || len(said) > 1 {
				t.Errorf("%s\nwant %s", got, tt.want)
			}
		})
	}
}

// TestExplainEndOfDrain shows that the explanation has the condition for which Karpenter waits,
// and that budgets could not be read.
func TestExplainEndOfDrain(t *testing.T) {
	w := drainingRotation(t, nil)
	delete(w.Pods, "node-a")
	w.BudgetsUnread = true
	x := Explain(w.copySnapshot(), "", Evidence{Conditions: map[string][]Condition{"blue-a": {{Type: "VolumesDetached", Status: "False", Reason: "AwaitingVolumeDetachment"}, {Type: "Ready", Status: "False"}}}}, w.now)
	var said []string
	for _, h := range x.Rotation.Blockers {
		said = append(said, h.String())
	}
	want := "PodDisruptionBudget *: you may not read PodDisruptionBudgets, so tasuki cannot say whether they are in the way\nNodeClaim blue-a: not VolumesDetached, AwaitingVolumeDetachment"
	if got := strings.Join(said, "\n"); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	w.finishDeletion("blue-a")
	if x := Explain(w.copySnapshot(), "", Evidence{}, w.now); x.Code != "finishing" || x.Rotation.Phase != PhaseFinish {
		t.Errorf("%+v", x.Reason)
	}
}

// TestSummarize shows that a summary has the last outcome, the window and the next wake-up.
func TestSummarize(t *testing.T) {
	w := poolOutsideWindow(t)
	o := Summarize(w.copySnapshot(), Evidence{}, w.now)
	if o.WindowOpen || formatTime(o.Window.Start) != "2026-06-13T02:00:00Z" || o.Last != nil || formatTime(o.Wake) != "2026-06-13T02:00:00Z" || o.Census[Eligible] != 1 {
		t.Errorf("%+v", o)
	}
	w.annotatePool(AnnotationLastRotation, "2026-06-06T03:00:00Z")
	w.annotatePool(AnnotationLastFailure, "2026-06-10T03:00:00Z")
	if l := Summarize(w.copySnapshot(), Evidence{}, w.now).Last; l == nil || l.Outcome != Failure || formatTime(l.At) != "2026-06-10T03:00:00Z" {
		t.Errorf("last %+v", l)
	}
	w.now = parseTime(t, "2026-06-13T02:00:00Z")
	if o := Summarize(w.copySnapshot(), Evidence{}, w.now); !o.WindowOpen || formatTime(o.Window.End) != "2026-06-13T06:00:00Z" || o.Reason != "eligible" {
		t.Errorf("%+v", o)
	}
	w.Governance = Governance{}
	if o := Summarize(w.copySnapshot(), Evidence{}, w.now); o.Policy != "" || o.Reason != "ungoverned" || o.Census == nil {
		t.Errorf("%+v", o)
	}
}

func formatTimeOr(t time.Time, otherwise string) string {
	if t.IsZero() {
		return otherwise
	}
	return formatTime(t)
}
