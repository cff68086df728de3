package rotation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
)

// TestSurgeReadiness shows when the surge is ready, and the reason if it is not (N-49).
func TestSurgeReadiness(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*world)
		want string
	}{
		{"cordoned", func(w *world) { w.changeNode("node-b", func(n *Node) { n.Unschedulable = true }) }, "node node-b is cordoned"},
		{"the node is being deleted", func(w *world) { w.changeNode("node-b", func(n *Node) { n.Deleting = true }) }, "node node-b is being deleted"},
		{"the claim is being deleted", func(w *world) { w.deleteClaim("blue-b") }, "node node-b is being deleted"},
		{"disrupted", func(w *world) {
			w.changeNode("node-b", func(n *Node) { n.Taints = []corev1.Taint{{Key: "other"}, {Key: taintDisrupted}} })
		}, "node node-b carries the taint karpenter.sh/disrupted"},
		{"not Ready", func(w *world) { w.changeNode("node-b", func(n *Node) { n.Ready = false }) }, "node node-b is not Ready"},
		{"a node of another pool", func(w *world) { w.bindPlaceholder("green-1", corev1.PodRunning) }, "node green-1 is not a node of NodePool blue"},
		{"another node of the candidate", func(w *world) {
			w.Nodes["node-a2"] = Node{Object: w.newObject(KindNode, "node-a2"), Ready: true, Claim: "blue-a", Labels: map[string]string{labelNodePool: "blue"}}
			w.bindPlaceholder("node-a2", corev1.PodRunning)
		}, "placeholder noderotation-surge-blue-a is on node node-a2, which is the candidate's own, too"},
		{"the placeholder is preempted but still Running", func(w *world) { w.firstPlaceholder().Deleting = true }, "placeholder noderotation-surge-blue-a is being deleted"},
		{"the placeholder has failed and is on its way out", func(w *world) {
			w.bindPlaceholder("node-b", corev1.PodFailed)
			w.firstPlaceholder().Deleting = true
		}, "placeholder noderotation-surge-blue-a is being deleted"},
		{"the placeholder is starting", func(w *world) { w.bindPlaceholder("node-b", corev1.PodPending) }, "placeholder noderotation-surge-blue-a is Pending on node node-b"},
		{"the placeholder is not scheduled", func(w *world) { w.bindPlaceholder("", corev1.PodPending) }, "placeholder noderotation-surge-blue-a is not scheduled"},
		{"the placeholder is unschedulable", func(w *world) {
			w.bindPlaceholder("", corev1.PodPending)
			w.firstPlaceholder().Waiting = Reason{Code: "Unschedulable", Message: "too small"}
		}, "placeholder noderotation-surge-blue-a is not scheduled: too small"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := pendingRotation(t)
			tt.edit(w)
			d := w.decide()
			if d.Reason.Code != ReasonAwaitingSurge || d.Reason.Message != tt.want {
				t.Errorf("%s: %q, want %q", d.Reason, d.Reason.Message, tt.want)
			}
			if got := actNames(d.Plan); got != "" && got != string(ActRecordSurgeClaim) {
				t.Errorf("it goes on: %s", got)
			}
		})
	}
	w := pendingRotation(t)
	w.bindPlaceholder("node-a", corev1.PodRunning)
	if got, want := actNames(w.decide().Plan), "deletePlaceholder createPlaceholder"; got != want {
		t.Errorf("on the candidate's own node: %s, want %s", got, want)
	}
	if _, missing := w.firstRotation().surgeHost(); missing != "placeholder noderotation-surge-blue-a is on the candidate's own node node-a" {
		t.Errorf("and if the time is over, the reason is %q", missing)
	}
	w = pendingRotation(t)
	if got, want := actNames(performPlan(t, w).Plan), "protectNode recordDraining markDraining deletePlaceholder deleteNodeClaim"; got != want {
		t.Errorf("on a fit host: %s, want %s", got, want)
	}
	if _, missing := w.firstRotation().surgeHost(); missing != "there is no placeholder" {
		t.Error(missing)
	}
}

// TestSurgePath shows how a rotation knows whether its surge node is new. That also works when the
// clock of the controller is ahead, and when the placeholder was created again.
func TestSurgePath(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"clock ahead":   func(w *world) { w.annotateClaim("blue-a", AnnotationStartedAt, formatTime(w.now.Add(time.Minute))) },
		"created again": func(w *world) { w.firstPlaceholder().Created = w.now.Add(time.Minute) },
	} {
		w := pendingRotation(t)
		prepare(w)
		if got := w.decide().Plan[1].Set[AnnotationSurgePath]; got != PathProvisioned {
			t.Errorf("%s: %q, want %q", name, got, PathProvisioned)
		}
	}

	w := pendingRotation(t)
	host, start := w.Nodes["node-b"], parseTime(t, "2026-06-10T02:00:00Z")
	for _, tt := range []struct {
		name    string
		created time.Time
		start   time.Time
		want    string
	}{
		{"created during the attempt", start.Add(40 * time.Second), start, PathProvisioned},
		{"created in the first second of the attempt", start, start, PathProvisioned},
		{"created before the attempt", start.Add(-time.Second), start, PathAbsorbed},
		{"unknown start of the attempt", start, time.Time{}, ""},
	} {
		w.claimNamed("blue-b").Created = tt.created
		if got := w.surgePath(host, tt.start); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
	w.NodeClaims = slices.DeleteFunc(w.NodeClaims, func(c NodeClaim) bool { return c.Name == "blue-b" })
	if got := w.surgePath(host, start); got != "" {
		t.Errorf("a host without a claim: %q", got)
	}
	set := w.decide().Plan[1].Set
	if _, guessed := set[AnnotationSurgePath]; guessed || set[AnnotationSurgeWait] != "40s" {
		t.Errorf("a path that is not known is not written: %v", set)
	}
}

// hideSurgeNode sets the moment in which Karpenter has registered node-b, but blue-b does not name
// it yet.
func hideSurgeNode(w *world) {
	w.claimNamed("blue-b").NodeName = ""
	w.changeNode("node-b", func(n *Node) { n.Claim = "blue-b" })
}

// TestSurgeOfOwnedNode shows that the surge node is found as soon as the Node names its NodeClaim.
// Karpenter writes the name of the Node to the NodeClaim a moment later.
func TestSurgeOfOwnedNode(t *testing.T) {
	w := pendingRotation(t)
	hideSurgeNode(w)
	if diff := cmp.Diff([]string{"node-a", "node-b"}, NodesToInspect(w.copySnapshot(), w.now)); diff != "" {
		t.Errorf("nodes to inspect (-want +got):\n%s", diff)
	}
	w.bindPlaceholder("node-b", corev1.PodPending)
	performPlan(t, w)
	if got := w.claimNamed("blue-a").Annotations[AnnotationSurgeClaim]; got != "blue-b" {
		t.Errorf("surge claim %q, want blue-b", got)
	}
	w.bindPlaceholder("node-b", corev1.PodRunning)
	performPlan(t, w)
	if got := w.NodePool.Annotations[AnnotationSurgePath]; got != PathProvisioned {
		t.Errorf("surge path %q, want %q", got, PathProvisioned)
	}
}

// TestDeletableSurge shows which surge node a rollback may delete (N-72, N-73): one that was
// provably created for this attempt and runs no workload.
func TestDeletableSurge(t *testing.T) {
	record := func(w *world, name string) {
		w.annotateClaim("blue-a", AnnotationSurgeClaim, name)
	}
	unregistered := func(w *world, name string, age time.Duration) {
		w.addClaim(NodeClaim{Object: Object{Name: name}, Created: w.now.Add(-age)})
	}
	for _, tt := range []struct {
		name string
		edit func(*world)
		want string
		why  string
	}{
		{"recorded on the candidate", func(w *world) { record(w, "blue-b"); w.Placeholders = nil }, "blue-b", ""},
		{"runs the placeholder", func(*world) {}, "blue-b", ""},
		{"created in the first second of the attempt", func(w *world) { w.claimNamed("blue-b").Created = parseTime(t, "2026-06-10T02:00:00Z") }, "blue-b", ""},
		{"created before the attempt", func(w *world) { w.claimNamed("blue-b").Created = parseTime(t, "2026-06-10T01:59:59Z") }, "", "was there before the attempt"},
		{"already being deleted", func(w *world) { w.deleteClaim("blue-b") }, "", ""},
		{"runs a workload", func(w *world) { w.Pods["node-b"] = []*corev1.Pod{runningPod("api")} }, "", "already runs default/api"},
		{"runs a workload that is pinned to the node", func(w *world) {
			w.Pods["node-b"] = []*corev1.Pod{podWith(func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{labelHostname: "node-b"} })}
		}, "", "already runs default/pod"},
		{"runs only a DaemonSet pod, a static pod and a placeholder", func(w *world) {
			w.Pods["node-b"] = []*corev1.Pod{podWith(ownedByKind("DaemonSet")), podWith(ownedByKind("Node")), podWith(func(p *corev1.Pod) { p.Labels = map[string]string{LabelPlaceholder: "true"} })}
		}, "blue-b", ""},
		{"the recorded one wins over the one that runs the placeholder", func(w *world) {
			unregistered(w, "blue-c", 0)
			record(w, "blue-c")
		}, "blue-c", ""},
		{"nothing recorded, and one NodeClaim without a Node", func(w *world) {
			w.Placeholders = nil
			unregistered(w, "blue-c", time.Second)
		}, "blue-c", ""},
		{"nothing recorded, and two NodeClaims without a Node", func(w *world) {
			w.Placeholders = nil
			unregistered(w, "blue-c", 0)
			unregistered(w, "blue-d", 0)
		}, "", "2 NodeClaims without a Node"},
		{"two without a Node, one created before the attempt", func(w *world) {
			w.Placeholders = nil
			unregistered(w, "blue-c", 0)
			unregistered(w, "blue-d", time.Hour)
		}, "blue-c", ""},
		{"two without a Node, one being deleted", func(w *world) {
			w.Placeholders = nil
			unregistered(w, "blue-c", 0)
			unregistered(w, "blue-d", 0)
			w.deleteClaim("blue-d")
		}, "blue-c", ""},
		{"its Node names it, but not the other way round", func(w *world) { w.Placeholders = nil; hideSurgeNode(w) }, "", "its placeholder never came to node node-b"},
		{"runs a workload on a Node that it does not name yet", func(w *world) {
			hideSurgeNode(w)
			w.Pods["node-b"] = []*corev1.Pod{runningPod("api")}
		}, "", "already runs default/api"},
		{"its placeholder is gone", func(w *world) { w.Placeholders = nil }, "", "NodeClaim blue-b was created in the attempt, but its placeholder never came to node node-b: it is left to Karpenter"},
		{"nothing left to delete", func(w *world) { w.Placeholders = nil; w.deleteClaim("blue-b") }, "", ""},
		{"the recorded one is gone, and there is another one", func(w *world) {
			record(w, "blue-z")
			w.Placeholders = nil
			unregistered(w, "blue-c", 0)
		}, "", ""},
		{"started-at is unreadable", func(w *world) {
			w.annotateClaim("blue-a", AnnotationStartedAt, "x")
		}, "", "whose start cannot be read"},
		{"started-at is unreadable, and one NodeClaim without a Node", func(w *world) {
			w.Placeholders = nil
			unregistered(w, "blue-c", 0)
			w.annotateClaim("blue-a", AnnotationStartedAt, "x")
		}, "", ""},
		{"the candidate recorded as its own surge", func(w *world) {
			record(w, "blue-a")
			w.Placeholders = nil
			w.claimNamed("blue-a").Created = w.now
		}, "", ""},
		{"the candidate has no Node", func(w *world) {
			w.Placeholders = nil
			w.deleteClaim("blue-b")
			w.claimNamed("blue-a").NodeName, w.claimNamed("blue-a").Created = "", w.now
			delete(w.Nodes, "node-a")
		}, "", ""},
		{"the placeholder is on the candidate", func(w *world) { w.bindPlaceholder("node-a", corev1.PodRunning) }, "", "NodeClaim blue-b was created in the attempt, but its placeholder never came to node node-b: it is left to Karpenter"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := pendingRotation(t)
			tt.edit(w)
			got, why := w.firstRotation().deletableSurge()
			name := ""
			if got != nil {
				name = got.Name
			}
			if name != tt.want || (tt.why == "") != (why == "") || !strings.Contains(why, tt.why) {
				t.Errorf("%q, because %q; want %q, because %q", name, why, tt.want, tt.why)
			}
		})
	}
}

// TestAnotherNodeIsBeingRemoved shows that nothing starts while another node of the pool is
// disrupted, whoever caused that (N-34).
func TestAnotherNodeIsBeingRemoved(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*world)
		want Code
	}{
		{"none", func(*world) {}, ""},
		{"a claim is being deleted", func(w *world) { w.deleteClaim("blue-b") }, ReasonDisruption},
		{"the candidate is being deleted", func(w *world) { w.deleteClaim("blue-a") }, ReasonDisruption},
		{"a node is tainted", func(w *world) {
			w.changeNode("node-b", func(n *Node) { n.Taints = []corev1.Taint{{Key: taintDisrupted}} })
		}, ReasonDisruption},
		{"a node has another taint", func(w *world) {
			w.changeNode("node-b", func(n *Node) { n.Taints = []corev1.Taint{{Key: "karpenter.sh/unregistered"}} })
		}, ""},
		{"the other node of a claim is tainted", func(w *world) {
			w.Nodes["node-b2"] = Node{Object: w.newObject(KindNode, "node-b2"), Claim: "blue-b", Taints: []corev1.Taint{{Key: taintDisrupted}}}
		}, ReasonDisruption},
		{"a claim has no node yet", func(w *world) { w.addClaim(NodeClaim{Object: Object{Name: "blue-c"}}) }, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := pendingRotation(t)
			tt.edit(w)
			if got := anotherNodeIsBeingRemoved(&w.Snapshot, &Policy{}, nil, w.now); got.Code != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

// TestFirstFailedCheckIsReason shows that the checks have an order, and that the first one that
// fails is the reason (N-30, N-33, N-100).
func TestFirstFailedCheckIsReason(t *testing.T) {
	w := newWorld(parseTime(t, "2026-06-10T07:00:00Z"))
	w.NodePool = NodePool{Object: w.newObject(KindNodePool, "blue"), Static: true, ExpireAfter: new(day), GracePeriod: new(time.Hour), Limits: resourceList("nodes", "0")}
	w.NodePool.Annotations = map[string]string{
		AnnotationFreeze: "2026-06-13T03:00:00Z", AnnotationLastRotation: "2026-06-13T03:00:00Z", AnnotationLastFailure: "2026-06-13T03:05:00Z",
	}
	w.addClaim(NodeClaim{Object: Object{Name: "blue-a"}, Created: w.now, ExpireAfter: new(14 * day)})
	w.deleteClaim("blue-a")
	w.Governance.Policy = policyOn(t, "Wed,Sat 02:00-06:00 UTC")
	w.Governance.Policy.Invalid = "the zone is unknown"
	at := func(s string) func() { return func() { w.now = parseTime(t, s) } }
	for _, step := range []struct {
		open  func()
		want  Code
		opens string // when the check passes without a change in the cluster
	}{
		{func() {}, ReasonPolicyInvalid, ""},
		{func() { w.Governance.Policy.Invalid = "" }, ReasonStatic, ""},
		{func() { w.NodePool.Static = false }, ReasonInfeasible, ""},
		{func() { w.NodePool.ExpireAfter = new(14 * day) }, ReasonOutOfWindow, "2026-06-13T02:00:00Z"},
		{at("2026-06-13T02:00:00Z"), ReasonFrozen, "2026-06-13T03:00:00Z"},
		{at("2026-06-13T03:00:00Z"), ReasonCooldown, "2026-06-13T03:10:00Z"},
		{at("2026-06-13T03:10:00Z"), ReasonFailurePause, "2026-06-13T03:15:00Z"},
		{at("2026-06-13T03:15:00Z"), ReasonDisruption, ""},
		{func() { w.finishDeletion("blue-a") }, ReasonNoCandidate, ""},
		{func() {
			w.addNode("blue-b", 9*day)
		}, ReasonInsufficientHeadroom, ""},
		{func() { w.NodePool.Limits = nil }, ReasonAwaitingSurge, ""},
	} {
		step.open()
		d := w.decide()
		if d.Reason.Code != step.want {
			t.Fatalf("%s: %s, want %s", w.now, d.Reason, step.want)
		}
		var opens time.Time
		if step.opens != "" {
			opens = parseTime(t, step.opens)
		}
		if g := w.whyNotStart(w.Governance.Policy, nil, w.now); !g.Until.Equal(opens) {
			t.Errorf("%s opens at %s, want %s", d.Reason, g.Until, opens)
		}
	}
}

func TestZeroCooldown(t *testing.T) {
	w := pendingRotation(t)
	w.Governance.Policy.CooldownAfter = 0
	w.NodePool.Annotations = map[string]string{AnnotationLastRotation: formatTime(w.now)}
	if g := w.whyNotStart(w.Governance.Policy, nil, w.now); g.Applies() {
		t.Errorf("closed: %s %s", g.Code, g.Message)
	}
}

func TestInvalidPolicyHasOneWarning(t *testing.T) {
	w := pendingRotation(t)
	w.Governance.Policy = policyOn(t)
	w.Governance.Policy.Invalid = "the zone Mars/Olympus is unknown"
	want := []Reason{{Code: "PolicyInvalid", Message: "the zone Mars/Olympus is unknown"}}
	if diff := cmp.Diff(want, w.decide().Warnings); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestSuccessFacts shows that a success reports what was written when the drain began, without the
// values that cannot be read.
func TestSuccessFacts(t *testing.T) {
	w := pendingRotation(t)
	performPlan(t, w)
	w.finishDeletion("blue-a")
	w.now = w.now.Add(3 * time.Minute)
	last := func() Facts { p := w.decide().Plan; return p[len(p)-1].Facts }
	want := Facts{NodeClaim: "blue-a", Outcome: Success, Mode: ModeSurge, SurgeNode: "node-b", SurgePath: PathProvisioned, SurgeWait: 40 * time.Second, Drain: 3 * time.Minute}
	if diff := cmp.Diff(want, last()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	editAnnotations(&w.NodePool.Annotations, map[string]string{AnnotationDrainingAt: "x", AnnotationSurgeWait: "y"}, []string{AnnotationSurgePath})
	if diff := cmp.Diff(Facts{NodeClaim: "blue-a", Outcome: Success, Mode: ModeSurge, SurgeNode: "node-b"}, last()); diff != "" {
		t.Errorf("unreadable (-want +got):\n%s", diff)
	}
	editAnnotations(&w.NodePool.Annotations, nil, []string{AnnotationDrainingAt})
	if got := last(); got.Drain != 0 {
		t.Errorf("without draining-at: %s", got.Drain)
	}
	w.NodePool.Annotations[AnnotationActiveState] = "Draining"
	if got := last(); got.Outcome != Gone {
		t.Errorf("a mirror that does not say draining: %s", got.Outcome)
	}
}

// TestReportedRetryTime shows that a failed NodeClaim is eligible again exactly at the reported
// time. Both come from failed-at, which has whole seconds.
func TestReportedRetryTime(t *testing.T) {
	w := pendingRotation(t)
	w.now = parseTime(t, "2026-06-10T02:20:00.7Z")
	plan := performPlan(t, w).Plan
	var until time.Time
	for _, st := range plan {
		if st.Act == ActMarkFailed {
			until = st.Facts.BackoffUntil
		}
	}
	if want := parseTime(t, "2026-06-10T02:50:00Z"); !until.Equal(want) {
		t.Fatalf("reported %s, want %s", until, want)
	}
	w.finishDeletion("blue-b")
	w.now = until.Add(-1)
	if d := w.decide(); d.Reason.Code != ReasonNoCandidate || !d.Wake.Equal(until) {
		t.Errorf("a moment before: %s, wake at %s", d.Reason, d.Wake)
	}
	w.now = until
	if d := w.decide(); d.Active != "blue-a" {
		t.Errorf("at that instant: %s", d.Reason)
	}
}

func TestFailureNamesCreationError(t *testing.T) {
	w := pendingRotation(t)
	w.Placeholders = nil
	w.now = w.now.Add(time.Hour)
	s := w.copySnapshot()
	s.LastWriteError = "exceeded quota: pods"
	for _, st := range Decide(s, w.now).Plan {
		if st.Act == ActMarkFailed && st.Facts.Reason == s.LastWriteError {
			return
		}
	}
	t.Errorf("no failure for the reason %q in %q", s.LastWriteError, actNames(Decide(s, w.now).Plan))
}

// TestAttemptWritesItsStart shows that an attempt writes started-at when somebody has removed it,
// or an earlier attempt has left one. An attempt that has just begun would otherwise time out.
func TestAttemptWritesItsStart(t *testing.T) {
	for name, prepare := range map[string]func() *world{
		"removed by somebody": func() *world {
			w := pendingRotation(t)
			editAnnotations(&w.claimNamed("blue-a").Annotations, nil, []string{AnnotationStartedAt})
			return w
		},
		"left by an earlier attempt": func() *world {
			w := poolWithDueNode(t)
			w.annotateClaim("blue-a", AnnotationStartedAt, formatTime(w.now.Add(-day)))
			return w
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := prepare()
			d := w.decide()
			for _, st := range d.Plan {
				if st.Act == ActMarkPending && st.Set[AnnotationStartedAt] == formatTime(w.now) {
					return
				}
			}
			t.Errorf("the attempt does not begin: %s", actNames(d.Plan))
		})
	}
}

// TestDurationsAreNotNegative shows that durations are reported as zero when the clock of the
// controller was set back.
func TestDurationsAreNotNegative(t *testing.T) {
	w := pendingRotation(t)
	w.annotateClaim("blue-a", AnnotationStartedAt, formatTime(w.now.Add(time.Minute)))
	performPlan(t, w)
	if got := w.NodePool.Annotations[AnnotationSurgeWait]; got != "0s" {
		t.Errorf("surge-wait is %q", got)
	}
	w.finishDeletion("blue-a")
	w.now = w.now.Add(-time.Minute)
	w.annotatePool(AnnotationSurgeWait, "-1m0s")
	d := w.decide()
	if f := d.Plan[len(d.Plan)-1].Facts; f.SurgeWait != 0 || f.Drain != 0 {
		t.Errorf("it reports a surge of %s and a drain of %s", f.SurgeWait, f.Drain)
	}
}

// TestSurgeWithTwoNodes shows that a surge NodeClaim with two Nodes is deleted only if both are
// empty.
func TestSurgeWithTwoNodes(t *testing.T) {
	w := pendingRotation(t)
	hideSurgeNode(w)
	w.changeNode("node-b", func(n *Node) { n.Ready = false })
	w.Nodes["node-b2"] = Node{Object: w.newObject(KindNode, "node-b2"), Ready: true, Claim: "blue-b", Labels: map[string]string{labelNodePool: "blue"}}
	w.annotateClaim("blue-a", AnnotationSurgeClaim, "blue-b")
	w.now = w.now.Add(20 * time.Minute)
	if diff := cmp.Diff([]string{"node-a", "node-b", "node-b2"}, NodesToInspect(w.copySnapshot(), w.now)); diff != "" {
		t.Errorf("nodes to inspect (-want +got):\n%s", diff)
	}
	plan := w.decide().Plan
	i := slices.IndexFunc(plan, func(st Step) bool { return st.Act == ActDeleteSurge })
	if i < 0 || !slices.Equal(plan[i].Empty, []string{"node-b", "node-b2"}) {
		t.Errorf("the surge is not deleted on condition that both nodes are empty: %v", plan)
	}
	w.Pods["node-b2"] = []*corev1.Pod{runningPod("api", "cpu", "1")}
	if got := actNames(w.decide().Plan); strings.Contains(got, string(ActDeleteSurge)) {
		t.Errorf("the surge is deleted although default/api runs on it: %s", got)
	}
}

// TestUselessPlaceholderIsReplaced shows that a placeholder that holds no room is replaced (N-48),
// the first one at once and others after a delay. The scheduler of this test puts all of them on
// the candidate.
func TestUselessPlaceholderIsReplaced(t *testing.T) {
	w := poolWithDueNode(t)
	performPlan(t, w)
	start, created := w.now, 0
	for w.now.Before(start.Add(14 * time.Minute)) {
		w.now = w.now.Add(time.Second)
		if w.firstPlaceholder().NodeName == "" {
			w.bindPlaceholder("node-a", corev1.PodFailed)
		}
		d := performPlan(t, w)
		if actNames(d.Plan) == "deletePlaceholder createPlaceholder" {
			created++
		}
		switch after := w.now.Sub(start); {
		case after == time.Second && created != 1:
			t.Errorf("the first is not replaced at once")
		case len(d.Plan) == 0 && (!d.Wake.After(w.now) || d.Wake.After(w.now.Add(placeholderRetryDelay))):
			t.Fatalf("%s into the attempt it wakes at %s", after, d.Wake)
		}
	}
	if created < 25 || created > 40 {
		t.Errorf("%d placeholders in 14 minutes", created)
	}
}
