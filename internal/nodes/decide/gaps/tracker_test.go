package gaps

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	_ "github.com/tasuki-io/tasuki/internal/test/seeded"
)

// world shows a Tracker its events, and asks it every second.
type world struct {
	*Tracker
	now     time.Time
	created int
	told    []Record // the last version of each
	doubts  int
	set     Set // of each StatefulSet
	wanted  int // pods, of each owner
}

func newWorld() *world {
	w := &world{Tracker: NewTracker(), now: time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)}
	for _, name := range []string{"a", "b"} {
		w.Mark(name, w.now, func(m *Marks) { m.NodeUID = name })
	}
	return w
}

func (w *world) wait(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		news := w.Settle(w.now)
		for _, r := range news.Records {
			w.told = append(slices.DeleteFunc(w.told, func(old Record) bool { return old.ID == r.ID }), r)
		}
		w.doubts += len(news.Doubts)
		for _, name := range news.Nodes {
			w.NodeWasRead(name, "", w.now)
		}
		for _, name := range news.Sets {
			w.SetWasRead(name, w.set)
		}
		for _, name := range news.Owners {
			w.OwnerWasRead(name, w.wanted, w.now)
		}
	}
}

func (w *world) lines() (all []string) {
	for _, r := range w.told {
		switch {
		case r.Event == HandOver:
			all = append(all, r.Name+" avoided")
		case r.Event == Turn:
			all = append(all, r.Name+" took turns")
		case r.Event == FinishedJob:
			all = append(all, fmt.Sprintf("%s finished in a %s", r.Name, r.Cause))
		case r.Event == EndedJob:
			all = append(all, fmt.Sprintf("%s %s %s", r.Kind, r.Name, r.Cause))
		case r.Event == LostMajority:
			all = append(all, fmt.Sprintf("%s %s %d with %d of %d", r.Name, r.Cause, r.Seconds, r.Ready, r.Replicas))
		case r.IsCut:
			all = append(all, fmt.Sprintf("%s %s more than %d", r.Name, r.Cause, r.Seconds))
		default:
			all = append(all, fmt.Sprintf("%s %s %d", r.Name, r.Cause, r.Seconds))
		}
	}
	return all
}

// create adds a pod of the workload web. An empty kind gives it no owner.
func (w *world) create(kind, revision, node string) *corev1.Pod {
	w.created++
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: types.UID(fmt.Sprint(w.created)), CreationTimestamp: metav1.NewTime(w.now)},
		Spec:       corev1.PodSpec{NodeName: node, TerminationGracePeriodSeconds: new(int64(30))},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
	owner := metav1.OwnerReference{Kind: kind, Name: "web", Controller: new(true)}
	switch kind {
	case "ReplicaSet":
		pod.Labels, owner.Name = map[string]string{"pod-template-hash": revision}, "web-"+revision
	case "StatefulSet":
		pod.Labels = map[string]string{"controller-revision-hash": revision}
	case "Job", "Workflow":
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
	if kind != "" {
		pod.OwnerReferences = []metav1.OwnerReference{owner}
	}
	w.Changed(pod, false, w.now)
	return pod
}

func (w *world) setReady(pod *corev1.Pod, status corev1.ConditionStatus) {
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(w.now)}}
	w.Changed(pod, false, w.now)
}

// start returns a ready pod after ten seconds.
func (w *world) start(kind, revision, node string) *corev1.Pod {
	pod := w.create(kind, revision, node)
	w.wait(10)
	w.setReady(pod, corev1.ConditionTrue)
	return pod
}

func (w *world) web(node string) *corev1.Pod { return w.start("ReplicaSet", "1", node) }

// terminate begins the end of a pod. An empty reason is a plain deletion.
func (w *world) terminate(pod *corev1.Pod, reason string) {
	if reason != "" {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: reason})
		w.Changed(pod, false, w.now)
	}
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = new(metav1.NewTime(w.now.Add(30*time.Second))), new(int64(30))
	w.Changed(pod, false, w.now)
}

func (w *world) end(pod *corev1.Pod, reason string) {
	w.terminate(pod, reason)
	w.Changed(pod, true, w.now)
}

const byEviction = "EvictionByEvictionAPI"

func (w *world) cordon() { w.Mark("a", w.now, func(m *Marks) { m.Cordon.Set(true, w.now) }) }

func (w *world) deleteClaim(change func(*Marks)) {
	w.Mark("a", w.now, func(m *Marks) {
		m.Deleted, m.IsClaimDeleted = w.now, true
		change(m)
	})
}

func drifted(m *Marks) { m.Disruption, m.IsDrifted = "Drifted", true }

// N-313
func TestCauses(t *testing.T) {
	for want, changes := range map[Cause][]func(*Marks){
		Drift:         {drifted, func(m *Marks) { m.IsPicked, m.IsDrifted = true, true }},
		Consolidation: {func(m *Marks) { m.Disruption, m.IsSpot = "Underutilized", true }, func(m *Marks) { m.IsPicked = true }},
		Expiry:        {func(m *Marks) { m.Expires, m.IsDrifted = m.Deleted, true }},
		Rotation:      {func(m *Marks) { m.IsRotated, m.IsDrifted, m.IsSpot = true, true, true }},
		Spot:          {func(m *Marks) { m.IsSpot = true }},
		Deletion:      {func(m *Marks) { m.IsDrifted, m.Expires = true, m.Deleted.Add(time.Hour) }},
	} {
		for i, change := range changes {
			w := newWorld()
			pod := w.web("a")
			w.deleteClaim(change)
			w.end(pod, byEviction)
			w.web("b")
			w.wait(1)
			if got := w.lines(); !slices.Equal(got, []string{"web " + string(want) + " 10"}) {
				t.Errorf("%s, case %d: got %q", want, i, got)
			}
		}
	}
}

// N-313
func TestSituationsThatMislead(t *testing.T) {
	for name, c := range map[string]struct {
		play func(w *world, pod *corev1.Pod) // the pod is the only one of web, on node a
		kind string
		want []string
	}{
		"the marks come after the eviction": {func(w *world, pod *corev1.Pod) {
			w.end(pod, byEviction)
			deleted := w.now
			w.wait(3)
			w.deleteClaim(func(m *Marks) { m.Deleted, m.Disruption = deleted, "Drifted" })
			w.web("b")
		}, "ReplicaSet", []string{"web drift 13"}},
		"the Node shows the deletion before its NodeClaim": {func(w *world, pod *corev1.Pod) {
			w.Mark("a", w.now, func(m *Marks) { m.Deleted = w.now })
			w.end(pod, byEviction)
			w.wait(2)
			w.Mark("a", w.now, func(m *Marks) { m.IsClaimDeleted, m.Disruption = true, "Drifted" })
			w.web("b")
		}, "ReplicaSet", []string{"web drift 12"}},
		"Karpenter deletes the pod at the deadline, and nothing follows": {func(w *world, pod *corev1.Pod) {
			w.deleteClaim(func(m *Marks) { m.Disruption, m.Deadline = "Drifted", w.now.Add(time.Minute) })
			w.wait(30)
			w.end(pod, "")
		}, "ReplicaSet", []string{"web drift more than 1"}},
		"a release while a budget holds up the drain": {func(w *world, pod *corev1.Pod) {
			w.deleteClaim(drifted)
			w.end(pod, "")
			w.start("ReplicaSet", "2", "b")
		}, "ReplicaSet", nil},
		"the machine stops under the pod": {func(w *world, pod *corev1.Pod) {
			w.deleteClaim(drifted)
			w.Mark("a", w.now, func(m *Marks) { m.Stopped = w.now })
			w.wait(30)
			w.Changed(pod, false, w.now)
			w.wait(30)
			w.end(pod, "DeletionByPodGC")
			w.web("b")
		}, "ReplicaSet", []string{"web drift 70"}},
		"the next machine has the same name": {func(w *world, pod *corev1.Pod) {
			w.deleteClaim(drifted)
			w.end(pod, byEviction)
			w.Mark("a", w.now, func(m *Marks) { m.Stopped = w.now })
			w.wait(5)
			w.web("a")
		}, "ReplicaSet", []string{"web drift 15"}},
		"a drain without evictions, long after the cordon": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.wait(600)
			w.terminate(pod, "")
			w.wait(25)
			w.Changed(pod, true, w.now)
			w.start("StatefulSet", "1", "b")
		}, "StatefulSet", []string{"web nodeDrain 35"}},
		"a person deletes one pod of a cordoned node": {func(w *world, pod *corev1.Pod) {
			w.create("Job", "", "a")
			w.cordon()
			w.end(pod, "")
			w.web("b")
		}, "ReplicaSet", nil},
		"a release on a cordoned node": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.end(pod, "")
			w.start("StatefulSet", "2", "b")
		}, "StatefulSet", nil},
		"a scale to zero on a cordoned node": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.end(pod, "")
			w.wait(8)
			w.web("b")
		}, "ReplicaSet", nil},
		"the same, and back while the pod still stops": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.terminate(pod, "")
			w.wait(20)
			w.web("b")
			w.Changed(pod, true, w.now)
		}, "ReplicaSet", nil},
		"an eviction, and a cordon only later": {func(w *world, pod *corev1.Pod) {
			w.end(pod, byEviction)
			w.wait(4)
			w.cordon()
			w.web("b")
		}, "ReplicaSet", nil},
		"a crash during a drain": {func(w *world, pod *corev1.Pod) {
			w.deleteClaim(drifted)
			w.setReady(pod, corev1.ConditionFalse)
			w.wait(10)
			w.end(pod, byEviction)
			w.web("b")
		}, "ReplicaSet", nil},
		"a preemption during a drain": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.end(pod, corev1.PodReasonPreemptionByScheduler)
			w.web("b")
		}, "ReplicaSet", nil},
		"a pod without an owner": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.terminate(pod, byEviction)
			w.wait(20)
			w.Changed(pod, true, w.now)
		}, "", []string{"web nodeDrain more than 21"}},
		"a slow operator": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			w.end(pod, byEviction)
			w.wait(50)
			w.start("Cluster", "", "b")
		}, "Cluster", []string{"web nodeDrain 60"}},
		"a hand-over": {func(w *world, pod *corev1.Pod) {
			w.cordon()
			pod.Annotations = map[string]string{pods.HandedOverAt: "now"}
			pod.OwnerReferences[0].Kind, pod.OwnerReferences[0].Name = "Deployment", "web"
			w.Changed(pod, false, w.now)
			w.web("b")
			w.end(pod, byEviction)
		}, "ReplicaSet", []string{"web avoided"}},
		"another replica serves": {func(w *world, pod *corev1.Pod) {
			w.web("b")
			w.cordon()
			w.end(pod, byEviction)
		}, "ReplicaSet", nil},
		"a rotation ends a Job": {func(w *world, pod *corev1.Pod) {
			w.Mark("a", w.now, func(m *Marks) { m.Attempt.Set(true, w.now) })
			w.end(pod, byEviction)
		}, "Job", []string{"Job web rotation"}},
		"a person ends a Job before the drain": {func(w *world, pod *corev1.Pod) {
			w.Mark("a", w.now, func(m *Marks) { m.Attempt.Set(true, w.now) })
			w.end(pod, "")
			w.wait(3)
			w.deleteClaim(drifted)
		}, "Job", nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			pod := w.start(c.kind, "1", "a")
			w.wait(10)
			c.play(w, pod)
			w.wait(120)
			if got := w.lines(); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if len(w.losses) > 0 {
				t.Errorf("the Tracker still follows %d losses", len(w.losses))
			}
		})
	}
}

// N-313: all replicas restart while a gap lasts.
func TestAnotherProcessEndsTheGap(t *testing.T) {
	for _, isBackBefore := range []bool{true, false} {
		w := newWorld()
		pod := w.web("a")
		w.cordon()
		w.end(pod, byEviction)
		next := w.create("ReplicaSet", "1", "b")
		w.wait(20)
		if isBackBefore {
			w.setReady(next, corev1.ConditionTrue)
			w.now = w.now.Add(time.Hour)
		}
		w.Tracker = NewTracker()
		w.BeginList()
		w.Listed(next)
		w.EndList()
		w.Resume(w.told[0])
		if !isBackBefore {
			w.setReady(next, corev1.ConditionTrue)
		}
		w.wait(1)
		if got := w.lines(); !slices.Equal(got, []string{"web nodeDrain 20"}) {
			t.Errorf("back before the list: %t: got %q", isBackBefore, got)
		}
	}
}

// N-313: beside crashes, releases and scaling, the record has exactly the gaps that a plain count of ready pods blames on a drain.
func TestDrawnHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.cordon()
		var living []*corev1.Pod
		var want []string
		var drainedAt time.Time
		revision := 0
		countReady := func() int {
			return len(slices.DeleteFunc(slices.Clone(living), func(p *corev1.Pod) bool { return !pods.IsReady(p) }))
		}
		add := func() {
			revision++
			living = append(living, w.create("ReplicaSet", fmt.Sprint(revision), rapid.SampledFrom([]string{"a", "b"}).Draw(t, "node")))
		}
		makeReady := func(pod *corev1.Pod) {
			if !pods.IsReady(pod) {
				w.setReady(pod, corev1.ConditionTrue)
			}
			if !drainedAt.IsZero() {
				want = append(want, fmt.Sprintf("web nodeDrain %.0f", max(1, w.now.Sub(drainedAt).Seconds())))
				drainedAt = time.Time{}
			}
		}
		add()
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			i := rapid.IntRange(0, len(living)-1).Draw(t, "pod")
			pod := living[i]
			switch step := rapid.SampledFrom([]string{"add", "ready", "ready", "crash", byEviction, ""}).Draw(t, "step"); step {
			case "add":
				add()
			case "ready":
				makeReady(pod)
			case "crash":
				w.setReady(pod, corev1.ConditionFalse)
			default:
				if step == byEviction && pod.Spec.NodeName == "a" && pods.IsReady(pod) && countReady() == 1 {
					drainedAt = w.now
				}
				w.end(pod, step)
				living = slices.Delete(living, i, i+1)
				add()
			}
			w.wait(rapid.IntRange(0, 8).Draw(t, "seconds"))
		}
		makeReady(living[0])
		w.wait(60)
		got := w.lines()
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		for _, pod := range living {
			w.end(pod, "")
		}
		w.wait(120)
		if n := len(w.pods) + len(w.workloads) + len(w.losses); n > 0 {
			t.Errorf("the Tracker keeps %d things of an empty cluster", n)
		}
	})
}

// N-313: the other replica has stored a gap before this one has heard of its beginning.
func TestLateReplicaDoesNotEndTheGap(t *testing.T) {
	w := newWorld()
	pod := w.web("a")
	w.wait(10)
	w.cordon()
	w.Resume(Record{ID: idOf(pod).String(), Kind: "Deployment", Namespace: "shop", Name: "web", Cause: NodeDrain, Time: w.now})
	evictedAt := w.now
	w.wait(5)
	if got := w.lines(); len(got) > 0 {
		t.Fatalf("before its watch has the eviction, the replica says %q", got)
	}
	w.now = evictedAt
	w.end(pod, byEviction)
	w.web("b")
	w.wait(1)
	if got := w.lines(); !slices.Equal(got, []string{"web nodeDrain 10"}) {
		t.Errorf("got %q", got)
	}
}

// N-313
func TestGapLastsWhileItsPodIsWanted(t *testing.T) {
	for name, c := range map[string]struct {
		wantedFor int // seconds of the ten minutes without a pod
		want      string
	}{
		"the operator is late":         {600, "web rotation 610"},
		"the Cluster is deleted":       {0, "web rotation more than 1"},
		"the Cluster is deleted later": {200, "web rotation more than 184"},
	} {
		w := newWorld()
		old := w.start("Cluster", "", "a")
		w.Mark("a", w.now, func(m *Marks) {
			m.Attempt.Set(true, w.now)
			m.Stepped, m.Overridden = []string{"shop/web"}, map[string]string{"shop/web": "shop/web-primary"}
		})
		w.end(old, "")
		w.wanted = 1
		w.wait(c.wantedFor)
		w.wanted = 0
		w.wait(600 - c.wantedFor)
		w.start("Cluster", "", "b")
		w.wait(1)
		if got := w.lines(); !slices.Equal(got, []string{c.want}) || w.told[0].Budget != "shop/web-primary" {
			t.Errorf("%s: got %q and %+v, want %q with the budget", name, got, w.told, c.want)
		}
	}
}
