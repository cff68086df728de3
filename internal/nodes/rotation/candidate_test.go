package rotation

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
)

// TestCandidateOrder shows that the NodeClaim with the earliest deadline is rotated first (N-24).
// For equal deadlines the creation time decides, then the name.
func TestCandidateOrder(t *testing.T) {
	type claim struct {
		name        string
		age, expire time.Duration
	}
	for _, tt := range []struct {
		name      string
		threshold time.Duration
		claims    []claim
		want      string
	}{
		{"the earliest deadline", 0, []claim{{"b", 8 * day, 14 * day}, {"a", 7 * day, 14 * day}, {"c", 9 * day, 14 * day}}, "c"},
		{"a younger NodeClaim with an earlier deadline", 0, []claim{{"old", 9 * day, 14 * day}, {"young", 4 * day, 12 * day}, {"younger", 5 * day, 9 * day}}, "younger"},
		{"the same deadline, the older one", 0, []claim{{"a", 6 * day, 14 * day}, {"b", 7 * day, 15 * day}}, "b"},
		{"the same age, the first name", 0, []claim{{"c", 7 * day, 14 * day}, {"a", 7 * day, 14 * day}, {"b", 7 * day, 14 * day}}, "a"},
		{"the earliest deadline under an explicit threshold", 5 * day, []claim{{"old", 9 * day, 30 * day}, {"short", 6 * day, 14 * day}}, "short"},
		{"the same deadline under an explicit threshold", 5 * day, []claim{{"b", 9 * day, 14 * day}, {"a", 9 * day, 14 * day}}, "a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newPool(t, "2026-06-10T02:00:00Z", "Wed,Sat 02:00-06:00 UTC")
			w.Governance.Policy.AgeThreshold = tt.threshold
			for _, c := range tt.claims {
				w.addNode(c.name, c.age)
				w.claimNamed(c.name).ExpireAfter = new(c.expire)
			}
			d := w.decide()
			if d.Active != tt.want {
				t.Errorf("chose %q, want %q: %s", d.Active, tt.want, d.Reason.Message)
			}
		})
	}
}

// TestStandingOfNodeClaim shows which NodeClaims can be a candidate, and when that changes (N-21,
// N-22, N-23).
func TestStandingOfNodeClaim(t *testing.T) {
	now := parseTime(t, "2026-06-10T02:00:00Z")
	due := now.Add(-6 * day)
	threshold := 14*day - (8*day + 77*time.Minute)
	for _, tt := range []struct {
		name    string
		claim   NodeClaim
		node    func(*Node)
		want    Code
		changes time.Time
		fails   bool
	}{
		{name: "due", claim: NodeClaim{Created: due, Ready: true}, want: Eligible},
		{name: "at its threshold it is not yet due", claim: NodeClaim{Created: now.Add(-threshold), Ready: true}, want: NotDue, changes: now.Add(1)},
		{name: "a nanosecond after its threshold it is due", claim: NodeClaim{Created: now.Add(-threshold - 1), Ready: true}, want: Eligible},
		{name: "young", claim: NodeClaim{Created: now, Ready: true}, want: NotDue, changes: now.Add(threshold + 1)},
		{name: "not Ready", claim: NodeClaim{Created: due}, want: NotReady},
		{name: "without a Node", claim: NodeClaim{Created: due, Ready: true, NodeName: "elsewhere"}, want: NotReady},
		{name: "being deleted", claim: NodeClaim{Created: due, Ready: true, Deleting: now}, want: Deleting},
		{name: "pending", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StatePending)}, want: InFlight},
		{name: "draining", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StateDraining)}, want: InFlight},
		{name: "expired", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StateExpired)}, want: Expired},
		{name: "opted out", claim: NodeClaim{Created: due, Ready: true}, node: func(n *Node) { n.Annotations = annotationsOf(AnnotationDoNotDisrupt, "true") }, want: OptedOut},
		{name: "do-not-disrupt=True protects nothing", claim: NodeClaim{Created: due, Ready: true}, node: func(n *Node) { n.Annotations = annotationsOf(AnnotationDoNotDisrupt, "True") }, want: Eligible},
		{name: "protected by tasuki", claim: NodeClaim{Created: due, Ready: true}, node: func(n *Node) {
			n.Annotations = annotationsOf(AnnotationDoNotDisrupt, "true", AnnotationDoNotDisruptOwned, "true")
		}, want: Eligible},
		{name: "cordoned", claim: NodeClaim{Created: due, Ready: true}, node: func(n *Node) { n.Unschedulable = true }, want: Eligible},
		{name: "in backoff", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StateFailed, AnnotationFailedAt, formatTime(now.Add(-29*time.Minute)), AnnotationRetryCount, "1")},
			want: Backoff, changes: now.Add(time.Minute)},
		{name: "after its backoff", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StateFailed, AnnotationFailedAt, formatTime(now.Add(-30*time.Minute)), AnnotationRetryCount, "1")}, want: Eligible},
		{name: "failed-at is unreadable", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, StateFailed, AnnotationFailedAt, "x")}, want: Unreadable, fails: true},
		{name: "the state is unknown", claim: NodeClaim{Created: due, Ready: true, Annotations: annotationsOf(AnnotationState, "Pending")}, want: Unreadable, fails: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(now)
			c := tt.claim
			c.Name, c.ExpireAfter, c.GracePeriod = "blue-a", new(14*day), new(time.Hour)
			elsewhere := c.NodeName != ""
			if !elsewhere {
				c.NodeName = "node-a"
			}
			w.addClaim(c)
			if elsewhere {
				delete(w.Nodes, c.NodeName)
			}
			if tt.node != nil {
				w.changeNode("node-a", tt.node)
			}
			got, changes, err := w.standingOf(policyOn(t, "Wed,Sat 02:00-06:00 UTC"), w.claimNamed("blue-a"), now)
			if got != tt.want || !changes.Equal(tt.changes) || (err != nil) != tt.fails {
				t.Errorf("%s until %s, %v; want %s until %s", got, changes, err, tt.want, tt.changes)
			}
		})
	}
	c := NodeClaim{Object: Object{Name: "x"}, Created: due}
	if got, _, _ := (&Snapshot{}).standingOf(policyOn(t, twiceWeekly), &c, now); got != Never {
		t.Errorf("without expireAfter: %s", got)
	}
}

func TestCensusString(t *testing.T) {
	if got, want := (Census{NotDue: 3, Eligible: 1, Backoff: 0}).String(), "eligible=1 notDue=3"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := (Census{}).String(), "no NodeClaim"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestRetryWait shows how long a failed NodeClaim waits (N-75, N-76). The steps are 30m, 1h, 2h
// and 4h, and the window of Wednesday is open from 02:00 to 06:00.
func TestRetryWait(t *testing.T) {
	for _, tt := range []struct {
		name     string
		failures int
		failed   string
		now      string
		want     time.Duration
	}{
		{"the first failure", 1, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 30 * time.Minute},
		{"the second failure", 2, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", time.Hour},
		{"the third failure", 3, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 2 * time.Hour},
		{"the fourth wait would end after the window", 4, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 2 * time.Hour},
		{"no wait is longer than the fourth", 9, "2026-06-09T12:00:00Z", "2026-06-10T02:10:00Z", 4 * time.Hour},
		{"the fourth wait is not shortened before the window", 4, "2026-06-10T02:00:00Z", "2026-06-10T01:59:00Z", 4 * time.Hour},
		{"a wait until the end of the window is shortened", 4, "2026-06-10T02:00:00Z", "2026-06-10T02:00:00Z", 2 * time.Hour},
		{"shortened by several steps", 4, "2026-06-10T05:10:00Z", "2026-06-10T05:20:00Z", 30 * time.Minute},
		{"the first wait ends with the window", 1, "2026-06-10T05:30:00Z", "2026-06-10T05:40:00Z", 30 * time.Minute},
		{"not even the first wait fits, so the full one holds", 3, "2026-06-10T05:31:00Z", "2026-06-10T05:40:00Z", 2 * time.Hour},
		{"failed before this window", 4, "2026-06-10T01:59:59Z", "2026-06-10T02:10:00Z", 4 * time.Hour},
		{"failed in the previous window", 4, "2026-06-06T05:00:00Z", "2026-06-10T02:10:00Z", 4 * time.Hour},
		{"decided outside of the window", 4, "2026-06-10T02:10:00Z", "2026-06-10T06:00:00Z", 4 * time.Hour},
		{"a count of zero is read as one", 0, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 30 * time.Minute},
		{"a negative count is read as one", -3, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 30 * time.Minute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := policyOn(t, "Wed,Sat 02:00-06:00 UTC")
			if got := p.retryWait(parseTime(t, tt.failed), tt.failures, parseTime(t, tt.now)); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
	for _, tt := range []struct {
		name     string
		windows  []string
		failures int
		failed   string
		now      string
		want     time.Duration
	}{
		{"failed before an occurrence that is shorter than the wait", []string{"Wed 02:00-03:00 UTC"}, 3, "2026-06-10T01:50:00Z", "2026-06-10T02:10:00Z", 2 * time.Hour},
		{"in a window that never closes", []string{"daily 00:00-24:00 UTC"}, 4, "2026-06-10T02:10:00Z", "2026-06-10T02:10:00Z", 4 * time.Hour},
		{"in two windows that were merged since", []string{"Wed 02:00-06:00 UTC", "Wed 04:00-06:00 UTC"}, 4, "2026-06-10T02:30:00Z", "2026-06-10T05:00:00Z", 2 * time.Hour},
		{"in one window that was split since", []string{"Wed 02:00-03:00 UTC", "Wed 04:00-06:00 UTC"}, 4, "2026-06-10T02:30:00Z", "2026-06-10T05:00:00Z", 4 * time.Hour},
	} {
		if got := policyOn(t, tt.windows...).retryWait(parseTime(t, tt.failed), tt.failures, parseTime(t, tt.now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestRetryCount(t *testing.T) {
	for v, want := range map[string]int{"": 0, "0": 0, "3": 3, "12": 12, "-1": backoffSteps, "many": backoffSteps, "1.5": backoffSteps} {
		c := NodeClaim{Annotations: map[string]string{AnnotationRetryCount: v}}
		if got := c.retryCount(); got != want {
			t.Errorf("%q reads as %d, want %d", v, got, want)
		}
		if invalid := c.retryCountError() != nil; invalid != (want == backoffSteps) {
			t.Errorf("%q: %v", v, c.retryCountError())
		}
	}
}

func TestTimeAnnotations(t *testing.T) {
	tokyo := time.FixedZone("JST", 9*60*60)
	if got, want := formatTime(time.Date(2026, 6, 10, 11, 0, 0, 999, tokyo)), "2026-06-10T02:00:00Z"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	at, err := readStamp(map[string]string{"k": "2026-06-10T11:00:00+09:00"}, "k").Past(parseTime(t, "2026-06-11T00:00:00Z"))
	if err != nil || !at.Equal(parseTime(t, "2026-06-10T02:00:00Z")) {
		t.Errorf("%s, %v", at, err)
	}
	if at, err = readStamp(nil, "k").Past(parseTime(t, "2026-06-11T00:00:00Z")); err != nil || !at.IsZero() {
		t.Errorf("a missing stamp: %s, %v", at, err)
	}
	if _, err = readStamp(map[string]string{"k": ""}, "k").Past(parseTime(t, "2026-06-11T00:00:00Z")); err == nil {
		t.Error("an empty stamp was read")
	}
}

func TestEarlierOf(t *testing.T) {
	a, b := time.Unix(1, 0), time.Unix(2, 0)
	for i, got := range []time.Time{earlierOf(a, b), earlierOf(b, a), earlierOf(a, time.Time{}), earlierOf(time.Time{}, a)} {
		if !got.Equal(a) {
			t.Errorf("case %d: %s", i, got)
		}
	}
}

// TestWakeWhenEarlierDeadlineIsDue shows that the pool wakes when a NodeClaim with an earlier
// deadline becomes due, both while headroom is missing and while a rotation begins.
func TestWakeWhenEarlierDeadlineIsDue(t *testing.T) {
	w := newPool(t, "2026-06-10T02:00:00Z", "Wed,Sat 02:00-06:00 UTC")
	w.Governance.Policy.AgeThreshold = 5 * day
	w.NodePool.Limits, w.NodePool.InUse = resourceList("cpu", "1"), resourceList("cpu", "1")
	for i, c := range []NodeClaim{
		{Created: w.now.Add(-6 * day), ExpireAfter: new(20 * day)},
		{Created: w.now.Add(-5*day + time.Hour), ExpireAfter: new(14 * day)},
	} {
		c.Name, c.NodeName, c.Ready = fmt.Sprintf("blue-%d", i), fmt.Sprintf("node-%d", i), true
		w.addClaim(c)
	}
	w.Pods["node-0"] = []*corev1.Pod{runningPod("web", "cpu", "1")}
	d := w.decide()
	if d.Reason.Code != ReasonInsufficientHeadroom || !d.Wake.Equal(w.now.Add(time.Hour+1)) {
		t.Fatalf("%s, wake in %s", d.Reason, d.Wake.Sub(w.now))
	}
	w.NodePool.Limits = nil
	w.Governance.Policy.ReadyTimeout = 2 * time.Hour
	if d = w.decide(); d.Active != "blue-0" || !d.Wake.Equal(w.now.Add(time.Hour+1)) {
		t.Fatalf("%s of %s, wake in %s", d.Reason, d.Active, d.Wake.Sub(w.now))
	}
	w.now = d.Wake
	if d = w.decide(); d.Active != "blue-1" {
		t.Errorf("at the wake-up: %+v", d)
	}
}

func TestNodesToInspect(t *testing.T) {
	w := newPool(t, "2026-06-10T01:59:00Z", "Wed,Sat 02:00-06:00 UTC")
	for _, name := range []string{"a", "b", "c"} {
		w.addNode(name, 6*day)
	}
	check := func(when string, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, NodesToInspect(w.copySnapshot(), w.now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
	}
	check("before the window")
	w.now = w.now.Add(time.Minute)
	w.NodePool.Annotations = map[string]string{AnnotationFreeze: formatTime(w.now.Add(time.Hour))}
	check("frozen in the window")
	w.NodePool.Annotations = nil
	check("in the window", "node-a")
	w.Pods["node-a"] = []*corev1.Pod{podWith(func(p *corev1.Pod) { p.Annotations = annotationsOf(AnnotationDoNotDisrupt, "true") })}
	check("a pod holds up the first node", "node-b", "node-c")
	w.Pods = map[string][]*corev1.Pod{}
	performPlan(t, w)
	check("anchored", "node-a")
	w.bindPlaceholder("node-b", corev1.PodPending)
	check("the placeholder is bound", "node-a", "node-b")
	performPlan(t, w)
	w.bindPlaceholder("node-c", corev1.PodPending)
	check("recorded on one host, bound to another", "node-a", "node-b", "node-c")
	w.finishDeletion("a")
	check("the claim is gone")
	w.NodePool.Annotations, w.Governance = nil, Governance{}
	check("ungoverned")
}

// TestFutureTimesAreUnreadable shows that a time in the future counts as unreadable, and never
// leads to an earlier start (N-37). The clocks of two machines may differ a little.
func TestFutureTimesAreUnreadable(t *testing.T) {
	now := parseTime(t, "2026-06-10T03:00:00Z")
	for ahead, believed := range map[time.Duration]bool{-time.Hour: true, 0: true, clockSkew: true, clockSkew + time.Second: false} {
		at, err := readStamp(map[string]string{"k": formatTime(now.Add(ahead))}, "k").Past(now)
		if believed != (err == nil) || believed == at.IsZero() {
			t.Errorf("%s ahead: %s, %v", ahead, at, err)
		}
		if until := readableFrom(err); !believed && !until.Equal(now.Add(ahead-clockSkew)) {
			t.Errorf("%s ahead: readable at %s", ahead, until)
		}
	}
	const future = "2099-01-01T00:00:00Z"
	const doubt = `is "2099-01-01T00:00:00Z", which is yet to come`
	failed := func(w *world) {
		w.markFailed("blue-a", parseTime(t, future))
	}
	for _, tt := range []struct {
		name  string
		world func(fatal) *world
		edit  func(*world)
		plan  string
		says  Code
	}{
		{"failed-at keeps the claim from being chosen", poolWithDueNode, failed, "", ReasonNoCandidate},
		{"last-rotation-at keeps rotations from starting", poolWithDueNode, func(w *world) {
			w.annotatePool(AnnotationLastRotation, future, AnnotationWindowOpened, formatTime(w.now))
		}, "", ReasonCooldown},
		{"last-failure-at keeps rotations from starting", poolWithDueNode, func(w *world) {
			w.annotatePool(AnnotationLastFailure, future, AnnotationWindowOpened, formatTime(w.now))
		}, "", ReasonFailurePause},
		{"started-at ends the attempt", pendingRotation, func(w *world) {
			w.annotateClaim("blue-a", AnnotationStartedAt, future, AnnotationSurgeClaim, "blue-b")
		}, "beginRollback deletePlaceholder unprotectNode markFailed releaseAnchor", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := tt.world(t)
			tt.edit(w)
			w.annotatePool(AnnotationWindowOpened, formatTime(w.now))
			d := w.decide()
			if actNames(d.Plan) != tt.plan || d.Reason.Code != tt.says {
				t.Fatalf("%s: %q, want %s: %q", d.Reason, actNames(d.Plan), tt.says, tt.plan)
			}
			told := ""
			for _, warning := range d.Warnings {
				told += warning.Message
			}
			for _, st := range d.Plan {
				told += st.Facts.Reason
			}
			if !strings.Contains(told, doubt) {
				t.Errorf("it says %q, which lacks that the annotation %s", told, doubt)
			}
		})
	}

	w := poolWithDueNode(t)
	w.annotatePool(AnnotationActive, "blue-a", AnnotationLastFailure, future)
	failed(w)
	performPlan(t, w)
	if got := w.NodePool.Annotations[AnnotationLastFailure]; got != formatTime(w.now) {
		t.Errorf("released from a failed claim, the pool pauses from %s", got)
	}
	w = poolWithDueNode(t)
	w.annotatePool(AnnotationWindowOpened, future)
	if got := performPlan(t, w).Plan[0].Set[AnnotationWindowOpened]; got != formatTime(w.now) {
		t.Errorf("a window-opened-at in the future is replaced by %q", got)
	}
}

// TestRetryCountDoesNotOverflow shows that the largest possible retry count, written by a person,
// does not become negative.
func TestRetryCountDoesNotOverflow(t *testing.T) {
	w := pendingRotation(t)
	w.Placeholders = nil
	w.annotateClaim("blue-a", AnnotationRetryCount, strconv.Itoa(math.MaxInt))
	w.now = w.now.Add(20 * time.Minute)
	performPlan(t, w)
	c := w.claimNamed("blue-a")
	if err := c.retryCountError(); err != nil || c.rotationState() != StateFailed || c.retryCount() != mostRetries {
		t.Errorf("%v: %v", err, c.Annotations)
	}
}

// TestRetryPassesAllChecks shows that a retry passes the checks of a first attempt (N-77). When
// one fails, the anchor of the failed attempt is released instead.
func TestRetryPassesAllChecks(t *testing.T) {
	annotate := func(key, value string) func(*world) {
		return func(w *world) { w.annotatePool(key, value) }
	}
	for _, tt := range []struct {
		check Code
		fail  func(*world)
	}{
		{"", func(*world) {}},
		{ReasonStatic, func(w *world) { w.NodePool.Static = true }},
		{ReasonInfeasible, func(w *world) { w.NodePool.ExpireAfter = new(day) }},
		{ReasonOutOfWindow, func(w *world) { w.now = parseTime(t, "2026-06-10T06:00:00Z") }},
		{ReasonFrozen, annotate(AnnotationFreeze, "2026-06-11T00:00:00Z")},
		{ReasonCooldown, annotate(AnnotationLastRotation, "2026-06-10T02:55:00Z")},
		{ReasonFailurePause, annotate(AnnotationLastFailure, "2026-06-10T02:55:00Z")},
		{ReasonDisruption, func(w *world) { w.deleteClaim("blue-c") }},
		{ReasonInsufficientHeadroom, func(w *world) { w.NodePool.Limits = resourceList("nodes", "0") }},
		{Backoff, func(w *world) { w.now = parseTime(t, "2026-06-10T02:44:59Z") }},
	} {
		t.Run("check "+string(tt.check), func(t *testing.T) {
			w := poolWithDueNode(t)
			w.addNode("blue-c", 0)
			w.markFailed("blue-a", parseTime(t, "2026-06-10T02:15:00Z"))
			w.annotatePool(AnnotationActive, "blue-a", AnnotationWindowOpened, "2026-06-10T02:00:00Z")
			w.now = parseTime(t, "2026-06-10T03:00:00Z")
			tt.fail(w)
			want := "checkClaim releaseAnchor"
			if tt.check == "" {
				want = "markPending protectNode createPlaceholder"
			}
			if got := actNames(w.decide().Plan); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	}
}

// TestFailedTransitionIsCleared shows that draining-at is removed with the anchor of a failed
// attempt when the controller died before it released the anchor. The next attempt would otherwise
// report a drain that began too early.
func TestFailedTransitionIsCleared(t *testing.T) {
	w := pendingRotation(t)
	until := func(act Act) {
		t.Helper()
		d := w.decide()
		n := 1 + slices.IndexFunc(d.Plan, func(st Step) bool { return st.Act == act })
		if _, err := w.runSteps(d.Plan, n); err != nil || n == 0 {
			t.Fatalf("%v; %s", err, actNames(d.Plan))
		}
	}
	until(ActRecordDraining)
	w.changeNode("node-b", func(n *Node) { n.Ready = false })
	w.now = w.now.Add(20 * time.Minute)
	for w.claimNamed("blue-a").rotationState() != StateFailed {
		d := w.decide()
		n := 1 + slices.IndexFunc(d.Plan, func(st Step) bool { return st.Act == ActMarkFailed })
		if n == 0 {
			n = -1
		}
		if _, err := w.runSteps(d.Plan, n); err != nil {
			t.Fatal(err)
		}
	}
	w.finishDeletion("blue-b")
	w.now = w.now.Add(time.Hour)
	if got, want := actNames(performPlan(t, w).Plan), "checkClaim releaseAnchor"; got != want {
		t.Fatalf("an hour later: %s, want %s", got, want)
	}
	if got := w.NodePool.Annotations[AnnotationDrainingAt]; got != "" {
		t.Errorf("draining-at is still %s", got)
	}
}
