package rotation_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
	. "github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
	. "github.com/tasuki-io/tasuki/test/poolmodel"
)

// expectProtected brings the protection up to date as the controller does, and checks the nodes and their purposes.
func expectProtected(t *testing.T, w *World, want string) {
	t.Helper()
	p := w.Protection(w.Now)
	p.FindReceivers()
	for _, node := range p.ToJudge() {
		p.Judge(node)
	}
	writeAll(t, w, p.Steps())
	if again := w.Protection(w.Now).Steps(); len(again) > 0 {
		t.Errorf("a pass that reads no pods writes %v", again)
	}
	if got := listProtected(w); got != want {
		t.Fatalf("protected are %q, want %q", got, want)
	}
}

func writeAll(t *testing.T, w *World, steps []Step) {
	t.Helper()
	for _, st := range steps {
		if _, err := w.PatchObject(st); err != nil {
			t.Fatal(err)
		}
	}
}

func listProtected(w *World) string {
	var all []string
	for _, n := range w.Protection(w.Now).Nodes() {
		all = append(all, fmt.Sprintf("%s=%s", strings.TrimPrefix(n.Node, "node-"), n.For))
	}
	return strings.Join(all, " ")
}

// poolBetweenRotations has replaced the first of three due nodes, and rests.
func poolBetweenRotations(t *testing.T) *World {
	w := NewPoolWithDueNodes(t, 3, 1)
	expectProtected(t, w, "")
	StartGroup(t, w)
	expectProtected(t, w, "0=rotation 1=turn 2=turn")
	DrainGroup(t, w)
	expectProtected(t, w, "0=rotation 1=turn 2=turn blue-0-new=rotation")
	w.Pods["node-blue-0-new"] = w.Pods["node-0"]
	w.FinishDeletion("blue-0")
	StartGroup(t, w)
	return w
}

// N-310, N-312
func TestProtectionLastsAsLongAsThePlan(t *testing.T) {
	const all = "1=turn 2=turn blue-0-new=pods"
	holdUp := func(w *World, node string) {
		w.Pods[node][0].Annotations = AnnotationsOf(record.AnnotationDoNotDisrupt, "true")
	}
	for name, tt := range map[string]struct {
		change func(*World)
		want   string
	}{
		"the pool rests":            {func(w *World) { w.Now = w.Now.Add(9 * time.Minute) }, all},
		"a node is held up":         {func(w *World) { holdUp(w, "node-1") }, "2=turn blue-0-new=pods"},
		"all nodes are held up":     {func(w *World) { holdUp(w, "node-1"); holdUp(w, "node-2") }, ""},
		"nodes are empty":           {func(w *World) { w.Pods["node-1"], w.Pods["node-blue-0-new"] = nil, nil }, "2=turn"},
		"a node expires":            {func(w *World) { w.DeleteClaim("blue-1") }, "2=turn blue-0-new=pods"},
		"the pool rests for hours":  {func(w *World) { w.Governance.Policy.CooldownAfter = 2 * time.Hour }, ""},
		"nothing began for an hour": {func(w *World) { w.Now = w.Now.Add(time.Hour) }, ""},
		"a person freezes the pool": {func(w *World) { w.AnnotatePool(record.AnnotationFreeze, "2026-06-10T02:05:00Z") }, ""},
		"tasuki freezes the pool":   {func(w *World) { w.AnnotatePool(record.AnnotationNotRecovered, "web") }, "1=turn 2=turn"},
		"its freeze lasts an hour":  {func(w *World) { w.AnnotatePool(record.AnnotationNotRecovered, "web"); w.Now = w.Now.Add(time.Hour) }, ""},
		"the policy is gone":        {func(w *World) { w.Governance = Governance{} }, ""},
		"the window closes during the rest": {func(w *World) {
			w.Now = ParseTime(t, "2026-06-10T05:55:00Z")
			w.AnnotatePool(record.AnnotationLastRotation, times.FormatTime(w.Now))
		}, ""},
		"somebody removes the mark": {func(w *World) { delete(w.Nodes["node-1"].Annotations, record.AnnotationDoNotDisrupt) }, all},
	} {
		t.Run(name, func(t *testing.T) {
			w := poolBetweenRotations(t)
			if got := listProtected(w); got != all {
				t.Fatalf("the end of a rotation leaves %q protected, want %q", got, all)
			}
			tt.change(w)
			expectProtected(t, w, tt.want)
		})
	}
}

// N-51, N-233
func TestOnlyOurProtectionIsRemoved(t *testing.T) {
	remains := func(w *World) Remains { return Remains{Nodes: []Node{w.Nodes["node-1"], w.Nodes["node-2"]}} }
	for name, steps := range map[string]func(*World) []Step{
		"the window closes":   func(w *World) []Step { return w.Protection(w.Now.Add(4 * time.Hour)).Steps() },
		"cleanup":             func(w *World) []Step { return UninstallSteps(remains(w)) },
		"the pool is deleted": func(w *World) []Step { return SweepSteps(nil, remains(w), w.Now) },
	} {
		w := poolBetweenRotations(t)
		delete(w.Nodes["node-1"].Annotations, record.AnnotationDoNotDisruptOwned) // a person takes the mark over
		writeAll(t, w, steps(w))
		for node, want := range map[string]string{"node-1": record.AnnotationDoNotDisrupt, "node-2": ""} {
			left := record.KeysPresent(w.Nodes[node].Annotations, record.AnnotationDoNotDisrupt, record.AnnotationDoNotDisruptOwned, record.AnnotationKeptFor)
			if strings.Join(left, " ") != want {
				t.Errorf("%s: %s keeps %q, want %q", name, node, left, want)
			}
		}
	}
}

// The successor lands on an older node and fails there. The other replica must outlast the freeze (N-311).
func TestProtectionFollowsThePods(t *testing.T) {
	w := NewPoolWithDueNodes(t, 1, 1)
	for _, name := range []string{"idle", "receiver", "sibling"} {
		w.AddNode("blue-"+name, Day)
		w.Pods["node-"+name] = []*corev1.Pod{RunningPod(name)}
	}
	w.Governance.Policy.Verify, w.Workloads = new(time.Minute), []workload.State{NewWorkload("StatefulSet", "web-0", 2, 2)}
	DrainGroup(t, w)
	w.Workloads[0].SetPods([]workload.Pod{
		{Name: "old", Node: workload.Node{Name: "node-sibling"}, Created: w.Now.Add(-Day), Ready: true},
		{Name: "new", Node: workload.Node{Name: "node-receiver"}, Created: w.Now},
	})
	expectProtected(t, w, "0=rotation blue-0-new=rotation receiver=pods")
	w.FinishDeletion("blue-0")
	for range 2 {
		StartGroup(t, w)
		w.Now = w.Now.Add(Day)
	}
	expectProtected(t, w, "sibling=freeze")
	delete(w.NodePool.Annotations, record.AnnotationNotRecovered)
	expectProtected(t, w, "")
}

// The requests for a whole pool arrive after its first rotation has begun (N-47).
func TestLateRequestsAreMarked(t *testing.T) {
	w := NewPoolWithDueNodes(t, 1, 1)
	w.AddNode("blue-1", Day)
	w.AddNode("blue-2", Day)
	StartGroup(t, w)
	w.AnnotateClaim("blue-1", record.AnnotationRequested, record.RequestWindow)
	if got := targetsOf(w.Protection(w.Now).LateDueMarks(), ActMarkDue); got != "node-1" {
		t.Errorf("it marks %q, want node-1", got)
	}
}
