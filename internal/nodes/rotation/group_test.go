package rotation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// newPoolWithDueNodes returns a pool with due nodes, each with one pod, of which several may be replaced at a time. The first one has the earliest
// deadline.
func newPoolWithDueNodes(t *testing.T, nodes, atATime int) *world {
	t.Helper()
	w := newWorld(parseTime(t, "2026-06-10T02:00:00Z"))
	p, err := testPolicy(w.now, "Wed,Sat 02:00-06:00 UTC")
	if err != nil {
		t.Fatal(err)
	}
	p.MaxUnavailable = atATime
	w.Governance = Governance{Policy: p}
	w.NodePool = NodePool{Object: w.newObject(KindNodePool, "blue"), ExpireAfter: new(14 * day), GracePeriod: new(time.Hour)}
	for i := range nodes {
		name := fmt.Sprintf("blue-%d", i)
		w.addNode(name, 7*day-time.Duration(i)*time.Hour)
		w.Pods["node-"+fmt.Sprint(i)] = []*corev1.Pod{groupPod(i)}
	}
	return w
}

func groupPod(i int) *corev1.Pod {
	pod := runningPod(fmt.Sprintf("web-%d", i), "cpu", "600m")
	pod.Namespace, pod.Spec.NodeName = "default", fmt.Sprintf("node-%d", i)
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: fmt.Sprintf("web-%d", i), UID: "web", Controller: new(true)}}
	return pod
}

// startGroup lets the controller write until it has nothing to do, and returns the NodeClaims of the group.
func startGroup(t *testing.T, w *world) []string {
	t.Helper()
	for range 40 {
		if len(performPlan(t, w).Plan) == 0 {
			return ActiveClaims(w.NodePool.Annotations)
		}
	}
	t.Fatal("it never comes to rest")
	return nil
}

// TestGroupStartsTogether shows how many nodes are replaced at a time, and where the state of each is (N-200).
func TestGroupStartsTogether(t *testing.T) {
	for atATime, want := range map[int][]string{1: {"blue-0"}, 3: {"blue-0", "blue-1", "blue-2"}, 50: {"blue-0", "blue-1", "blue-2"}} {
		w := newPoolWithDueNodes(t, 4, atATime) // one of them always takes new pods
		if diff := cmp.Diff(want, startGroup(t, w)); diff != "" {
			t.Errorf("%d at a time (-want +got):\n%s", atATime, diff)
		}
		if atATime == 3 && (w.NodePool.Annotations[AnnotationActive] != "blue-0" || w.NodePool.Annotations[AnnotationActive+"-3"] != "blue-2") {
			t.Errorf("the anchors are %v", w.NodePool.Annotations)
		}
	}
	p := &Policy{MaxUnavailablePercent: 10}
	for pool, want := range map[int]int{5: 1, 29: 2, 300: 20} {
		if got := p.nodesAtATime(pool); got != want {
			t.Errorf("10%% of %d nodes are %d, want %d", pool, got, want)
		}
	}
	p.Surgeless = true
	if got := p.nodesAtATime(300); got != 1 {
		t.Errorf("without a surge %d nodes are replaced at a time", got)
	}
}

// surgeFor gives the placeholder of a NodeClaim a new node.
func (w *world) surgeFor(claim string) {
	name := claim + "-new"
	w.addClaim(NodeClaim{Object: Object{Name: name}, Created: w.now, ExpireAfter: new(14 * day), GracePeriod: new(time.Hour), NodeName: "node-" + name, Ready: true})
	for _, r := range w.Rotations() {
		if r.Claim == claim {
			r.Placeholder.NodeName, r.Placeholder.Phase = "node-"+name, corev1.PodRunning
		}
	}
}

// TestGroupDrainsTogether shows that the drains begin when every placeholder has a node (N-201), and that a lower maxUnavailable does not stop
// what is under way.
func TestGroupDrainsTogether(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	startGroup(t, w)
	w.surgeFor("blue-0")
	startGroup(t, w)
	if d := w.decide(); d.Reason.Code != ReasonAwaitingGroup || !strings.Contains(d.Reason.Message, "blue-1") {
		t.Errorf("the first one waits for %s: %s", d.Reason.Code, d.Reason.Message)
	}
	w.Governance.Policy.MaxUnavailable = 1
	w.surgeFor("blue-1")
	if drained := beginDrains(t, w); !slices.Equal(drained, []string{"blue-0"}) { // now one at a time (N-203)
		t.Errorf("the drains of %v begin together", drained)
	}
	w.finishDeletion("blue-0")
	w.Governance.Policy.MaxUnavailable = 2
	for _, st := range w.decide().Plan {
		if st.Act == ActClaimAnchor {
			t.Errorf("%s joins a group that is being drained", st.Facts.NodeClaim)
		}
	}
}

// TestGroupRespectsBudgets shows that nodes whose pods share a PodDisruptionBudget are replaced together only if it allows that (N-202).
func TestGroupRespectsBudgets(t *testing.T) {
	for allowed, want := range map[int][]string{1: {"blue-0", "blue-3", "blue-4"}, 2: {"blue-0", "blue-1", "blue-3"}, 3: {"blue-0", "blue-1", "blue-2"}} {
		w := newPoolWithDueNodes(t, 5, 3)
		w.Budgets = []Budget{{Namespace: "default", Name: "web", Pods: []string{"web-0", "web-1", "web-2"}, Allowed: allowed, Healthy: 3, Desired: 3 - allowed}}
		if diff := cmp.Diff(want, startGroup(t, w)); diff != "" {
			t.Errorf("a budget that allows %d (-want +got):\n%s", allowed, diff)
		}
	}
}

// TestGroupRespectsWorkloadsWithoutBudget shows that such a workload does not lose pods on two nodes (N-202).
func TestGroupRespectsWorkloadsWithoutBudget(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 3)
	w.Pods["node-2"] = nil
	for i := range 2 {
		w.Replicas = append(w.Replicas, Replica{Owner: "web", Ready: true, Node: w.Nodes[fmt.Sprintf("node-%d", i)]})
	}
	if diff := cmp.Diff([]string{"blue-0", "blue-2"}, startGroup(t, w)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestGroupKeepsSurgesApart shows that a rollback deletes no node that another rotation of the group may need, and that no placeholder stays
// on a node that belongs to another one (N-204).
func TestGroupKeepsSurgesApart(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	startGroup(t, w)
	// The placeholders of both rotations wait. A rollback of the first one deletes a new NodeClaim only if one is left for the other rotation.
	for i, want := range []string{"", "new-1", ""} {
		w.addClaim(NodeClaim{Object: Object{Name: fmt.Sprintf("new-%d", 2-i)}, Created: w.now, ExpireAfter: new(14 * day)})
		deleted := ""
		surge, kept := w.firstRotation().deletableSurge()
		if surge != nil {
			deleted = surge.Name
		}
		if deleted != want || deleted == "" && kept == "" {
			t.Errorf("with %d new NodeClaims, a rollback deletes %q, want %q", i+1, deleted, want)
		}
	}
	w.Placeholders[1].NodeName, w.Placeholders[1].Phase = "node-0", corev1.PodRunning
	if d := w.decide(); actNames(d.Plan) != "deletePlaceholder createPlaceholder" || !d.Plan[1].Create.Apart {
		t.Errorf("the plan for a placeholder on the node of another candidate is %s", actNames(d.Plan))
	}
}

// TestForecastOfGroups shows that a forecast replaces as many nodes at a time as the policy says (N-200).
func TestForecastOfGroups(t *testing.T) {
	w := newPoolWithDueNodes(t, 20, 5)
	starts := map[time.Duration]int{} // how many nodes start how long from now
	for _, turn := range Forecast(w.copySnapshot(), w.now, w.now.Add(12*time.Hour)) {
		starts[turn.Start.Sub(w.now)]++
	}
	want := map[time.Duration]int{0: 5, 25 * time.Minute: 5, 50 * time.Minute: 5, 75 * time.Minute: 5}
	if diff := cmp.Diff(want, starts); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestSuggestMaxUnavailable shows the smallest group with which no node of a pool expires.
func TestSuggestMaxUnavailable(t *testing.T) {
	w := newPoolWithDueNodes(t, 40, 1)
	for i := range w.NodeClaims { // one window is left: ten groups fit into it
		w.NodeClaims[i].Created = w.now.Add(-14*day + 10*time.Hour)
	}
	if atATime, lost := SuggestMaxUnavailable(w.copySnapshot(), w.now, w.now.Add(2*day)); atATime != 4 || lost != 0 {
		t.Errorf("%d at a time, and %d nodes are lost: want 4 and none", atATime, lost)
	}
	if atATime, _ := SuggestMaxUnavailable(newPoolWithDueNodes(t, 5, 1).copySnapshot(), w.now, w.now.Add(2*day)); atATime != 0 {
		t.Errorf("it advises %d, and no node is lost", atATime)
	}
}

// TestExplainGroup shows that an explanation has every rotation under way, and says why another node does not join them.
func TestExplainGroup(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	w.Budgets = []Budget{{Namespace: "default", Name: "web", Pods: []string{"web-0", "web-2"}, Allowed: 1, Healthy: 2, Desired: 1}}
	startGroup(t, w)
	x := Explain(w.copySnapshot(), "blue-1", Evidence{}, w.now)
	if x.Rotation == nil || x.Rotation.NodeClaim != "blue-1" || len(x.OtherRotations) != 1 || x.OtherRotations[0].NodeClaim != "blue-0" || x.Code != ReasonAwaitingSurge {
		t.Errorf("%s, rotation %+v, others %+v", x.Code, x.Rotation, x.OtherRotations)
	}
	if x = Explain(w.copySnapshot(), "blue-2", Evidence{}, w.now); x.Code != WorkloadAtRisk || !strings.Contains(x.Message, "default/web") {
		t.Errorf("the third node waits for %s: %s", x.Code, x.Message)
	}
	if o := Summarize(w.copySnapshot(), Evidence{}, w.now); o.Rotation == nil || len(o.OtherRotations) != 1 {
		t.Errorf("the overview shows %+v and %+v", o.Rotation, o.OtherRotations)
	}
}

// drainGroup gives every node of the group its surge, and returns the NodeClaims whose drains begin before one of them has ended.
func drainGroup(t *testing.T, w *world) (drained []string) {
	t.Helper()
	for _, claim := range startGroup(t, w) {
		w.surgeFor(claim)
	}
	return beginDrains(t, w)
}

// beginDrains lets the controller write until it has nothing to do, and returns the NodeClaims that it deletes.
func beginDrains(t *testing.T, w *world) (drained []string) {
	t.Helper()
	for range 20 {
		for _, st := range performPlan(t, w).Plan {
			if st.Act == ActDeleteNodeClaim {
				drained = append(drained, st.On.Name)
			}
		}
	}
	return drained
}

// TestGroupInTheLastWindow shows that a workload without a PodDisruptionBudget loses pods on one node at a time, also when its nodes have no other
// window before they expire (N-202).
func TestGroupInTheLastWindow(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 3)
	for i := range w.NodeClaims {
		w.NodeClaims[i].Created = w.now.Add(-14*day + 6*time.Hour + time.Duration(i)*time.Minute)
		w.Replicas = append(w.Replicas, Replica{Owner: "web", Ready: true, Node: w.Nodes[fmt.Sprintf("node-%d", i)]})
	}
	if drained := drainGroup(t, w); !slices.Equal(drained, []string{"blue-0"}) {
		t.Errorf("the drains of %v begin together", drained)
	}
}

// TestGroupVerifiesOwnWorkloads shows that each rotation records the workloads of its own node. Otherwise a slow drain of another node would
// look like a workload that does not recover (N-150).
func TestGroupVerifiesOwnWorkloads(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	w.Governance.Policy.Verify = new(10 * time.Minute)
	for i := range 2 {
		w.Workloads = append(w.Workloads, Workload{Kind: "StatefulSet", Namespace: "default", Name: fmt.Sprintf("web-%d", i), Replicas: 1, Ready: 1})
	}
	if drained := drainGroup(t, w); len(drained) != 2 {
		t.Fatalf("only the drains of %v begin", drained)
	}
	a := w.NodePool.Annotations
	if got := []string{a[AnnotationWorkloads], a[AnnotationWorkloads+"-2"]}; !slices.Equal(got, []string{"StatefulSet/default/web-0=1", "StatefulSet/default/web-1=1"}) {
		t.Errorf("the rotations have recorded %q", got)
	}
}

// TestGroupIsClosedAfterTheAnnouncement shows that no node joins when the programs with hooks already know that a node is leaving (N-201).
func TestGroupIsClosedAfterTheAnnouncement(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	startGroup(t, w)
	w.Governance.Policy.MaxUnavailable = 3
	node := w.Nodes["node-0"]
	node.Annotations[AnnotationLeavingAt] = formatTime(w.now)
	if claims := startGroup(t, w); len(claims) != 2 {
		t.Errorf("the group is %v", claims)
	}
}

// TestRollbackKeepsTheSurgeOfOthers shows that a rollback does not delete a node which another rotation uses, whichever has the lower slot (N-204).
func TestRollbackKeepsTheSurgeOfOthers(t *testing.T) {
	for name, use := range map[string]func(*world){
		"it drains": func(w *world) {
			w.annotatePool(AnnotationActiveState+"-2", StateDraining)
			w.annotateClaim("blue-1", AnnotationState, StateDraining, AnnotationSurgeClaim, "blue-0-new")
			w.removePlaceholder("blue-1")
		},
		"its placeholder is there": func(w *world) { w.PlaceholderOf("blue-1").NodeName = "node-blue-0-new" },
	} {
		w := newPoolWithDueNodes(t, 3, 2)
		startGroup(t, w)
		w.surgeFor("blue-0")
		startGroup(t, w)
		use(w)
		if surge, kept := w.firstRotation().deletableSurge(); surge != nil || kept == "" {
			t.Errorf("%s: a rollback would delete NodeClaim %v (%q)", name, surge, kept)
		}
	}
}

// TestGroupRecoversTogether shows that a workload has the whole time to recover after the last of its nodes is gone (N-150).
func TestGroupRecoversTogether(t *testing.T) {
	w := newPoolWithDueNodes(t, 3, 2)
	w.Governance.Policy.Verify = new(10 * time.Minute)
	w.Workloads = []Workload{{Kind: "StatefulSet", Namespace: "default", Name: "web", Replicas: 2, Ready: 2}}
	for _, pods := range w.Pods {
		pods[0].OwnerReferences[0].Name = "web"
	}
	w.Governance.Policy.PreDrainTimeout = time.Hour
	const hook = AnnotationHookPrefix + "database"
	w.changeNode("node-1", func(n *Node) { editAnnotations(&n.Annotations, map[string]string{hook: "it moves"}, nil) })
	if drained := drainGroup(t, w); !slices.Equal(drained, []string{"blue-0"}) {
		t.Fatalf("the drains of %v begin", drained)
	}
	w.Workloads[0].Ready = 1
	w.finishDeletion("blue-0")
	beginDrains(t, w)
	w.changeNode("node-1", func(n *Node) { editAnnotations(&n.Annotations, nil, []string{hook}) })
	if drained := beginDrains(t, w); !slices.Equal(drained, []string{"blue-1"}) {
		t.Fatalf("the drains of %v begin when the hook is gone", drained)
	}
	check := func(when string, wait time.Duration, want bool) {
		t.Helper()
		w.now = w.now.Add(wait)
		beginDrains(t, w)
		if _, frozen := w.NodePool.Annotations[AnnotationNotRecovered]; frozen != want {
			t.Errorf("%s: the pool is frozen: %t", when, frozen)
		}
	}
	check("one node is still being drained", time.Hour, false)
	w.finishDeletion("blue-1")
	check("both are gone", 0, false)
	check("nine minutes later", 9*time.Minute, false)
	check("eleven minutes later", 2*time.Minute, true)
}

// TestGroupFitsIntoTheLimits shows that a group has only as many nodes as the limits of the NodePool allow. The new nodes are taken to be as
// large as the old ones, and not only as large as the pods.
func TestGroupFitsIntoTheLimits(t *testing.T) {
	w := newPoolWithDueNodes(t, 5, 5)
	for i := range w.NodeClaims {
		w.NodeClaims[i].Allocatable = resourceList("cpu", "8")
	}
	w.NodePool.Limits, w.NodePool.InUse = resourceList("cpu", "65"), resourceList("cpu", "40")
	if claims := startGroup(t, w); len(claims) != 4 { // the last one may come up as a smaller node
		t.Errorf("the group is %v", claims)
	}
}

// TestPercentageCountsOldNodes shows that a new node does not raise the number of nodes that are replaced at a time (N-200).
func TestPercentageCountsOldNodes(t *testing.T) {
	w := newPoolWithDueNodes(t, 19, 0)
	w.Governance.Policy.MaxUnavailablePercent = 10
	startGroup(t, w)
	w.addClaim(NodeClaim{Object: Object{Name: "new"}, Created: w.now.Add(time.Second)})
	if claims := startGroup(t, w); len(claims) != 1 {
		t.Errorf("10%% of 19 nodes are %v", claims)
	}
}
