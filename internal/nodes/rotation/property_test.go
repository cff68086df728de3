package rotation

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
)

// drawWorld draws a pool in any state, reached or unreachable: what a person with kubectl,
// a crash, and Karpenter could leave behind between them.
func drawWorld(t *rapid.T) *world {
	w := newWorld(time.Date(2026, 6, 10, 0, 0, 0, 0, time.UTC).
		Add(time.Duration(rapid.IntRange(0, 5*24*60).Draw(t, "minute"))*time.Minute + time.Duration(rapid.SampledFrom([]int{0, 1, 999_999_999}).Draw(t, "ns"))))
	w.Governance = drawGovernance(t)
	w.NodePool = NodePool{
		Object: w.newObject(KindNodePool, "blue"), GracePeriod: new(time.Hour), ExpireAfter: new(14 * day),
		Static: rapid.IntRange(0, 9).Draw(t, "static") == 0,
		Limits: resourceList("cpu", "4"), InUse: resourceList("cpu", rapid.SampledFrom([]string{"0", "3500m"}).Draw(t, "in use")),
		Annotations: drawStamps(t, w.now, AnnotationFreeze, AnnotationLastRotation, AnnotationLastFailure, AnnotationWindowOpened),
	}
	names := []string{"blue-a", "blue-b", "blue-c"}
	for _, name := range names[:rapid.IntRange(1, 3).Draw(t, "claims")] {
		drawClaim(t, w, name, names)
	}
	if rapid.Bool().Draw(t, "anchored") {
		drawAnchor(t, w)
	}
	drawClosedPeriod(t, w)
	drawBudget(t, w)
	for i := range rapid.IntRange(0, 2).Draw(t, "replicas") {
		w.Replicas = append(w.Replicas, Replica{
			Owner: "web-1", Ready: rapid.Bool().Draw(t, "replica ready"),
			Node: Node{Object: Object{Name: fmt.Sprintf("green-%d", i)}, Deleting: rapid.IntRange(0, 4).Draw(t, "leaving") == 0},
		})
	}
	w.MaxRotations = rapid.IntRange(0, 2).Draw(t, "maxRotations")
	w.Elsewhere = []RotationElsewhere{{NodePool: "green", Policy: "nightly"}}[:rapid.IntRange(0, 1).Draw(t, "elsewhere")]
	return w
}

func drawGovernance(t *rapid.T) Governance {
	switch rapid.IntRange(0, 9).Draw(t, "governance") {
	case 0:
		return Governance{}
	case 1:
		return Governance{Conflict: []string{"a", "b"}}
	}
	entry := rapid.SampledFrom([]string{"Wed,Sat 02:00-06:00 UTC", "daily 00:00-24:00 UTC", "daily 22:00-02:00 Asia/Tokyo", "Thu 09:00-10:00 UTC"}).Draw(t, "windows")
	p, err := testPolicy(time.Date(2026, 6, 8, 0, 0, 0, 0, time.UTC), entry)
	if err != nil {
		t.Fatal(err)
	}
	p.MinChances = rapid.IntRange(1, 2).Draw(t, "K")
	p.AgeThreshold = rapid.SampledFrom([]time.Duration{0, 0, 5 * day}).Draw(t, "ageThreshold")
	p.ReadyTimeout = rapid.SampledFrom([]time.Duration{time.Minute, 15 * time.Minute}).Draw(t, "readyTimeout")
	p.CooldownAfter = rapid.SampledFrom([]time.Duration{0, 10 * time.Minute}).Draw(t, "cooldownAfter")
	p.ForcefulFallback = rapid.IntRange(0, 3).Draw(t, "fallback") == 0
	p.FinishInWindow = rapid.IntRange(0, 4).Draw(t, "finishInWindow") == 0
	p.DrainDespiteHooks = rapid.Bool().Draw(t, "drainDespiteHooks")
	p.ForceBlockedNodes = rapid.Bool().Draw(t, "forceBlockedNodes")
	p.MaxRotations = rapid.IntRange(0, 2).Draw(t, "maxRotations of the policy")
	if rapid.IntRange(0, 19).Draw(t, "valid") == 0 {
		p.Invalid = "the zone is unknown"
	}
	return Governance{Policy: p}
}

// drawStamps annotates some of the keys with an instant near now, or with nonsense.
func drawStamps(t *rapid.T, now time.Time, keys ...string) map[string]string {
	a := map[string]string{}
	for _, k := range keys {
		switch rapid.IntRange(0, 6).Draw(t, shortKey(k)) {
		case 0, 1:
			a[k] = formatTime(now.Add(time.Duration(rapid.IntRange(-300, 60).Draw(t, shortKey(k)+" minutes")) * time.Minute))
		case 2:
			a[k] = rapid.SampledFrom([]string{"", "noon", "2026-06-10"}).Draw(t, shortKey(k)+" nonsense")
		}
	}
	return a
}

func drawClaim(t *rapid.T, w *world, name string, names []string) {
	c := NodeClaim{
		Object: Object{Name: name}, GracePeriod: new(time.Hour), Ready: rapid.IntRange(0, 4).Draw(t, "ready") > 0,
		Created:     w.now.Add(-time.Duration(rapid.IntRange(0, 15*24).Draw(t, "age")) * time.Hour).Truncate(time.Second),
		ExpireAfter: rapid.SampledFrom([]*time.Duration{new(14 * day), new(14 * day), new(12 * day), nil}).Draw(t, "expireAfter"),
		Annotations: drawStamps(t, w.now, AnnotationStartedAt, AnnotationFailedAt),
	}
	if rapid.IntRange(0, 9).Draw(t, "deleting") == 0 {
		c.Deleting = w.now.Add(-time.Minute)
	}
	if s := rapid.SampledFrom([]string{"", "", "", StatePending, StatePending, StateDraining, StateFailed, StateExpired, "paused"}).Draw(t, "state"); s != "" {
		c.Annotations[AnnotationState] = s
	}
	if r := rapid.SampledFrom([]string{"", "1", "4", "many", strconv.Itoa(1 << 62)}).Draw(t, "retries"); r != "" {
		c.Annotations[AnnotationRetryCount] = r
	}
	if rapid.IntRange(0, 3).Draw(t, "surge claim") == 0 {
		c.Annotations[AnnotationSurgeClaim] = rapid.SampledFrom(append(names, "gone")).Draw(t, "surge claim")
	}
	if rapid.IntRange(0, 5).Draw(t, "registered") > 0 {
		c.NodeName = "node-" + name
	}
	w.addClaim(c)
	if c.NodeName == "" {
		return
	}
	w.changeNode(c.NodeName, func(n *Node) {
		n.Ready = rapid.IntRange(0, 5).Draw(t, "node ready") > 0
		n.Deleting = rapid.IntRange(0, 9).Draw(t, "node deleting") == 0
		n.Unschedulable = rapid.IntRange(0, 3).Draw(t, "cordoned") == 0
		if rapid.IntRange(0, 9).Draw(t, "disrupted") == 0 {
			n.Taints = []corev1.Taint{{Key: taintDisrupted}}
		}
		n.Annotations = drawMarkers(t, names)
		maps.Copy(n.Annotations, drawStamps(t, w.now, AnnotationLeavingAt))
	})
	drawPods(t, w, c.NodeName)
}

// drawPods puts pods on a node. Some may not be evicted, and some belong to a workload with pods elsewhere.
func drawPods(t *rapid.T, w *world, node string) {
	for i := range rapid.IntRange(0, 2).Draw(t, "pods") {
		pod := runningPod(fmt.Sprintf("%s-%d", node, i), "cpu", "600m")
		pod.Spec.NodeName = node
		switch rapid.IntRange(0, 9).Draw(t, "pod") {
		case 0:
			pod.Annotations = map[string]string{AnnotationDoNotDisrupt: "true"}
		case 1:
			pod.Annotations = map[string]string{AnnotationDoNotDisrupt: "90h"}
			pod.Status.StartTime = &metav1.Time{Time: w.now.Add(-time.Duration(rapid.IntRange(0, 95).Draw(t, "started")) * time.Hour)}
		case 2, 3:
			pod.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "web-1", UID: "web-1", Controller: new(true)}}
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
		w.Pods[node] = append(w.Pods[node], pod)
	}
}

// drawBudget adds a PodDisruptionBudget for some pods.
func drawBudget(t *rapid.T, w *world) {
	if rapid.IntRange(0, 3).Draw(t, "budget") > 0 {
		return
	}
	b := Budget{Namespace: "default", Name: "web", Allowed: rapid.IntRange(0, 1).Draw(t, "allowed"), Healthy: 1, Desired: 1}
	for _, node := range slices.Sorted(maps.Keys(w.Pods)) {
		for _, pod := range w.Pods[node] {
			if rapid.Bool().Draw(t, "selected") {
				b.Pods = append(b.Pods, pod.Name)
			}
		}
	}
	w.Budgets = []Budget{b}
}

// everyDayAt is a schedule.
type everyDayAt time.Duration

func (at everyDayAt) Next(t time.Time) time.Time {
	next := t.Truncate(day).Add(time.Duration(at))
	if !next.After(t) {
		next = next.Add(day)
	}
	return next
}

// drawClosedPeriod forbids disruptions of the pool at times, or always.
func drawClosedPeriod(t *rapid.T, w *world) {
	switch rapid.IntRange(0, 12).Draw(t, "closed") {
	case 0:
		w.NodePool.NoDisruption = []ClosedPeriod{{Text: "nodes 0"}}
	case 1, 2:
		w.NodePool.NoDisruption = []ClosedPeriod{{Text: "nodes 0 at night", Starts: everyDayAt(3 * time.Hour), Lasts: 2 * time.Hour}}
	}
}

func drawMarkers(t *rapid.T, names []string) map[string]string {
	a := map[string]string{"example.com/rack": "7"}
	for _, m := range []struct {
		key    string
		values []string
	}{
		{AnnotationDoNotDisrupt, []string{"true", "true", "false"}}, {AnnotationDoNotDisruptOwned, []string{"true", "true", "yes"}},
		{AnnotationCordoned, []string{"true", "true", "yes"}}, {AnnotationSurgeFor, names}, {AnnotationHookPrefix + "db", []string{"", "default/db"}},
	} {
		if rapid.IntRange(0, 2).Draw(t, shortKey(m.key)) == 0 {
			a[m.key] = rapid.SampledFrom(m.values).Draw(t, shortKey(m.key)+" value")
		}
	}
	return a
}

func drawAnchor(t *rapid.T, w *world) {
	active := rapid.SampledFrom([]string{"blue-a", "blue-a", "blue-a", "blue-b", "gone"}).Draw(t, "active")
	w.annotatePool(AnnotationActive, active)
	if rapid.IntRange(0, 3).Draw(t, "mirror") == 0 {
		editAnnotations(&w.NodePool.Annotations, map[string]string{
			AnnotationActiveState: StateDraining, AnnotationDrainingAt: formatTime(w.now.Add(-time.Minute)), AnnotationSurgeWait: "40s", AnnotationSurgePath: PathAbsorbed,
		}, nil)
	}
	if rapid.IntRange(0, 5).Draw(t, "mode") == 0 {
		w.annotatePool(AnnotationMode, rapid.SampledFrom([]string{ModeFallback, ModeSurgeless}).Draw(t, "mode"))
		return
	}
	if rapid.IntRange(0, 2).Draw(t, "placeholder") == 0 {
		return
	}
	w.Placeholders = []Placeholder{{
		Object: w.newObject(KindPlaceholder, PlaceholderName(active)), SurgeFor: active,
		NodeName: rapid.SampledFrom([]string{"", "node-blue-a", "node-blue-b", "node-blue-b", "green-1"}).Draw(t, "bound to"),
		Phase:    rapid.SampledFrom([]corev1.PodPhase{corev1.PodPending, corev1.PodRunning, corev1.PodRunning, corev1.PodFailed}).Draw(t, "phase"),
		Deleting: rapid.IntRange(0, 5).Draw(t, "preempted") == 0,
	}}
}

// drawGroup lets several nodes be replaced at a time, and may add a second rotation.
func drawGroup(t *rapid.T, w *world) {
	if w.Governance.Policy == nil || rapid.Bool().Draw(t, "alone") {
		return
	}
	w.Governance.Policy.MaxUnavailable = rapid.IntRange(1, 3).Draw(t, "maxUnavailable")
	name := w.NodeClaims[len(w.NodeClaims)-1].Name
	if w.NodePool.Annotations[AnnotationActive] == name || rapid.Bool().Draw(t, "one anchor") {
		return
	}
	w.annotatePool(AnnotationActive+"-2", name)
	if rapid.Bool().Draw(t, "second placeholder") {
		w.Placeholders = append(w.Placeholders, Placeholder{
			Object: w.newObject(KindPlaceholder, PlaceholderName(name)), SurgeFor: name, Phase: corev1.PodRunning,
			NodeName: rapid.SampledFrom([]string{"", "node-blue-a", "node-blue-b"}).Draw(t, "second bound to"),
		})
	}
}

func TestDecideIsDeterministic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		drawGroup(t, w)
		s := w.copySnapshot()
		first := Decide(s, w.now)
		focus := NodesToInspect(s, w.now)
		if !reflect.DeepEqual(s, w.copySnapshot()) {
			t.Fatal("the snapshot has changed")
		}
		for range 3 {
			if again := Decide(w.copySnapshot(), w.now); !reflect.DeepEqual(first, again) {
				t.Fatalf("a second decision differs:\n%s", cmp.Diff(describeDecision(first), describeDecision(again)))
			}
			if again := NodesToInspect(w.copySnapshot(), w.now); !reflect.DeepEqual(focus, again) {
				t.Fatalf("the nodes to inspect are %v, and then %v", focus, again)
			}
		}
	})
}

// describeDecision returns a decision without its gauges, in words.
func describeDecision(d Decision) []string {
	lines := []string{d.Active, string(d.Reason.Code), d.Reason.Message}
	for _, st := range d.Plan {
		lines = append(lines, st.String())
	}
	return lines
}

// TestPlanLeavesNothingToDo shows that nothing is left to do at the same instant after a plan.
// There are exceptions after the anchor is released: the next rotation may begin, the window may
// be judged, and marks that another rotation left on the Node may be removed.
func TestPlanLeavesNothingToDo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		first := w.decide()
		if first.Reason.Code == ReasonSweeping { // leftovers are removed before anything is decided
			if _, err := w.runSteps(first.Plan, -1); err != nil {
				t.Fatal(err)
			}
			if first = w.decide(); first.Reason.Code == ReasonSweeping {
				t.Fatalf("it sweeps again: %q", actNames(first.Plan))
			}
		}
		plan := first.Plan
		if _, err := w.runSteps(plan, -1); err != nil {
			t.Fatal(err)
		}
		next := w.decide().Plan
		for _, follows := range [][]Act{{ActUnprotectNode}, {ActClaimAnchor, ActRecordWindow, ActClearWindow, ActReportMissedWindow}} {
			if len(plan) > 0 && plan[len(plan)-1].Act == ActReleaseAnchor && len(next) > 0 && slices.Contains(follows, next[0].Act) {
				if _, err := w.runSteps(next, -1); err != nil {
					t.Fatal(err)
				}
				next = w.decide().Plan
			}
		}
		if len(next) > 0 {
			t.Fatalf("after %q it still plans %q", actNames(plan), actNames(next))
		}
	})
}

// TestInterruptedPlanResumes shows that a controller that crashes anywhere in a plan ends with the
// same annotations as one that does not, if no time passes.
func TestInterruptedPlanResumes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		plan := w.decide().Plan
		if last := w.NodePool.LastFailure().At; len(plan) == 0 || last.After(w.now) {
			return // an interrupted plan does not correct a last-failure-at in the future
		}
		whole := &world{Snapshot: w.copySnapshot(), now: w.now, versions: w.versions}
		if err := whole.runUntilStable(-1); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			if err := w.runUntilStable(rapid.IntRange(0, 3).Draw(t, "steps")); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.runUntilStable(-1); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(whole.listMarks(), w.listMarks()); diff != "" {
			t.Fatalf("%s (-whole +interrupted):\n%s", actNames(plan), diff)
		}
	})
}

// runUntilStable performs what is decided until nothing is left to do. If n is not negative, it
// performs only n steps of one plan.
func (w *world) runUntilStable(n int) error {
	_, err := w.runSteps(w.decide().Plan, n)
	for i := 0; n < 0 && err == nil && i < 5; i++ {
		_, err = w.runSteps(w.decide().Plan, n)
	}
	return err
}

// TestDecisionHoldsUntilWake shows that the controller decides again exactly when the answer can
// change (N-97): without a change in the cluster, a decision holds until its wake-up.
func TestDecisionHoldsUntilWake(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		drawGroup(t, w)
		d := w.decide()
		if len(d.Plan) > 0 { // it decides again after that
			return
		}
		if !d.Wake.IsZero() && !d.Wake.After(w.now) {
			t.Fatalf("wake at %s, and it is %s", d.Wake, w.now)
		}
		left := 300 * day
		if !d.Wake.IsZero() {
			left = d.Wake.Sub(w.now)
		}
		for _, later := range []time.Duration{left - 1, time.Duration(rapid.Int64Range(0, int64(left)-1).Draw(t, "later"))} {
			if again := Decide(w.copySnapshot(), w.now.Add(later)); !reflect.DeepEqual(describeDecision(d), describeDecision(again)) {
				t.Fatalf("%s later, before its wake-up after %s:\n%s", later, left, cmp.Diff(describeDecision(d), describeDecision(again)))
			}
		}
	})
}

func TestUnprotectNodeKeepsForeignMarks(t *testing.T) {
	names := []string{"blue-a", "blue-b"}
	rapid.Check(t, func(t *rapid.T) {
		n := nodeWith(rapid.Bool().Draw(t, "cordoned"))
		n.Annotations = drawMarkers(t, names)
		st := unprotectNode(n, "blue-a")
		if st.Unschedulable != nil && n.Annotations[AnnotationCordoned] != "true" {
			t.Fatal("it undoes an operator's cordon")
		}
		if len(st.Set) > 0 || n.Unschedulable && st.Unschedulable != nil && *st.Unschedulable {
			t.Fatal("it puts something on the node")
		}
		for _, k := range st.Clear {
			if k == AnnotationDoNotDisrupt && n.Annotations[AnnotationDoNotDisruptOwned] == "true" {
				continue
			}
			if k != AnnotationLeavingAt && k != AnnotationSurgeFor && k != AnnotationDoNotDisruptOwned && k != AnnotationCordoned {
				t.Fatalf("it removes %s", k)
			}
		}
	})
}

// TestProtectAndUnprotectNode shows that the marks of an operator survive a rotation, and that
// none of ours stays.
func TestProtectAndUnprotectNode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(time.Now())
		n := nodeWith(rapid.Bool().Draw(t, "cordoned"), "example.com/rack", "7")
		if v := rapid.SampledFrom([]string{"", "true", "false", "TRUE"}).Draw(t, "do-not-disrupt"); v != "" {
			n.Annotations[AnnotationDoNotDisrupt] = v
		}
		w.Nodes["node-a"] = n
		want := maps.Clone(n.Annotations)
		if want[AnnotationDoNotDisrupt] != "true" {
			delete(want, AnnotationDoNotDisrupt) // any other value protects nothing, so it is replaced
		}
		for range rapid.IntRange(1, 3).Draw(t, "passes") {
			if st, missing := protectNode(w.Nodes["node-a"], "blue-a", rapid.Bool().Draw(t, "candidate")); missing {
				if _, err := w.patchObject(st); err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, err := w.patchObject(unprotectNode(w.Nodes["node-a"], "blue-a")); err != nil {
			t.Fatal(err)
		}
		got := w.Nodes["node-a"]
		if diff := cmp.Diff(want, got.Annotations); diff != "" || got.Unschedulable != n.Unschedulable {
			t.Fatalf("unschedulable %t, was %t; annotations (-want +got):\n%s", got.Unschedulable, n.Unschedulable, diff)
		}
	})
}

// FuzzAnnotations shows that Decide copes with any text in the annotations, and that its plans
// break no law of a rotation.
func FuzzAnnotations(f *testing.F) {
	f.Add("tomorrow", "2026-06-10T01:00:00Z", "x", "blue-a", "draining", "2026-06-10T02:00:00Z", "40s", "pending", "2026-06-10T02:00:00Z", "", "1", "blue-b", "true", "true", "true", "blue-a", int64(0))
	f.Add("", "", "", "gone", "", "", "", "failed", "9999-12-31T23:59:59Z", "0001-01-01T00:00:00Z", "-9223372036854775808", "blue-a", "false", "yes", "", "", int64(1)<<40)
	f.Add("0000-01-01T00:00:00Z", "", "", "", "", "", "", "draining", "", "", "9223372036854775807", "", "", "", "", "", int64(-1))
	f.Fuzz(func(t *testing.T, freeze, rotation, failure, active, mirror, drainingAt, wait, state, started, failed, retries, surge, dnd, own, cordoned, surgeFor string, later int64) {
		w := pendingRotation(t)
		put := func(to *map[string]string, pairs ...string) {
			for i := 0; i < len(pairs); i += 2 {
				if pairs[i+1] != "" {
					editAnnotations(to, map[string]string{pairs[i]: pairs[i+1]}, nil)
				}
			}
		}
		put(&w.NodePool.Annotations, AnnotationFreeze, freeze, AnnotationLastRotation, rotation, AnnotationLastFailure, failure,
			AnnotationActive, active, AnnotationActiveState, mirror, AnnotationDrainingAt, drainingAt, AnnotationSurgeWait, wait)
		put(&w.claimNamed("blue-a").Annotations, AnnotationState, state, AnnotationStartedAt, started, AnnotationFailedAt, failed, AnnotationRetryCount, retries, AnnotationSurgeClaim, surge)
		w.changeNode("node-a", func(n *Node) {
			put(&n.Annotations, AnnotationDoNotDisrupt, dnd, AnnotationDoNotDisruptOwned, own, AnnotationCordoned, cordoned, AnnotationSurgeFor, surgeFor)
		})
		w.now = w.now.Add(time.Duration(later))
		for range 4 {
			NodesToInspect(w.copySnapshot(), w.now)
			if _, err := w.runSteps(w.decide().Plan, -1); errors.As(err, &violation{}) {
				t.Fatal(err)
			}
			w.now = w.now.Add(time.Hour)
		}
	})
}
