package gaps

import (
	"slices"
	"testing"
	"time"
	"unsafe"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// members returns the ready pods of a StatefulSet on node a.
func (w *world) members(n int) (all []*corev1.Pod) {
	w.set.Replicas = &n
	for range n {
		all = append(all, w.start("StatefulSet", "1", "a"))
	}
	return all
}

func (w *world) member() { w.start("StatefulSet", "1", "b") }

// N-461, N-466
func TestMajoritiesJobsAndTurns(t *testing.T) {
	for name, c := range map[string]struct {
		play func(w *world) // node a is cordoned
		want []string
	}{
		"one member after the other": {func(w *world) {
			for _, pod := range w.members(3) {
				w.end(pod, byEviction)
				w.member()
			}
		}, nil},
		"all members at once": {func(w *world) {
			for _, pod := range w.members(3) {
				w.end(pod, byEviction)
			}
			w.member()
			w.member()
		}, []string{"web nodeDrain 10", "web nodeDrain 20 with 1 of 3"}},
		"four of five lose one majority": {func(w *world) {
			for _, pod := range w.members(5)[1:] {
				w.end(pod, byEviction)
			}
			w.member()
			w.member()
		}, []string{"web nodeDrain 20 with 2 of 5"}},
		"a member has crashed before": {func(w *world) {
			all := w.members(3)
			w.setReady(all[0], corev1.ConditionFalse)
			w.end(all[1], byEviction)
			w.member()
		}, []string{"web nodeDrain 10 with 1 of 3"}},
		"a member crashes afterwards": {func(w *world) {
			all := w.members(3)
			w.end(all[1], byEviction)
			w.setReady(all[0], corev1.ConditionFalse)
			w.member()
		}, nil},
		"the set is scaled down": {func(w *world) {
			all := w.members(3)
			w.set.Replicas = new(1)
			w.end(all[2], "")
			w.end(all[1], "")
		}, nil},
		"a release takes two members": {func(w *world) {
			all := w.members(3)
			w.end(all[2], "")
			w.end(all[1], "")
			w.start("StatefulSet", "2", "b")
		}, nil},
		"a drain without evictions": {func(w *world) {
			all := w.members(2)
			w.member()
			w.set.Replicas = new(3)
			w.end(all[0], "")
			w.end(all[1], "")
			w.member()
		}, []string{"web nodeDrain 10 with 1 of 3"}},
		"the set of an operator cannot be read": {func(w *world) {
			all := w.members(3)
			w.set.Replicas = nil
			w.terminate(all[0], byEviction)
			w.terminate(all[1], byEviction)
			w.member()
		}, []string{"web nodeDrain 10 with 1 of 3"}},
		"the next process sees the end": {func(w *world) {
			all := w.members(3)
			w.end(all[0], byEviction)
			w.end(all[1], byEviction)
			second, third := w.create("StatefulSet", "1", "b"), w.create("StatefulSet", "1", "b")
			w.wait(20)
			w.setReady(second, corev1.ConditionTrue)
			w.now = w.now.Add(time.Hour)
			w.setReady(third, corev1.ConditionTrue)
			w.Tracker = NewTracker()
			for _, pod := range []*corev1.Pod{third, second, all[2]} {
				w.Listed(pod)
			}
			w.Resume(w.told...)
		}, []string{"web nodeDrain 20 with 1 of 3"}},

		"a drain evicts the step of a workflow": {func(w *world) { w.end(w.create("Workflow", "", "a"), byEviction) }, []string{"Workflow web nodeDrain"}},
		"a Job succeeds": {func(w *world) {
			pod := w.create("Job", "", "a")
			pod.Status.Phase = corev1.PodSucceeded
			w.Changed(pod, false, w.now)
			w.end(pod, byEviction)
		}, nil},
		"it succeeds while its eviction waits": {func(w *world) {
			pod := w.create("Job", "", "a")
			w.deleteClaim(drifted)
			w.Waits(pod, w.now)
			pod.Status.Phase = corev1.PodSucceeded
			w.Changed(pod, false, w.now)
		}, []string{"web finished in a drift"}},
		"a runner deletes its pod while that waits": {func(w *world) {
			pod := w.create("Job", "", "a")
			w.deleteClaim(drifted)
			w.Waits(pod, w.now)
			w.end(pod, "")
		}, []string{"web finished in a drift"}},
		"it has waited until its limit": {func(w *world) {
			pod := w.create("Job", "", "a")
			w.deleteClaim(drifted)
			w.Waits(pod, w.now)
			w.end(pod, byEviction)
		}, []string{"Job web drift"}},
		"a Job has not started": {func(w *world) {
			pod := w.create("Job", "", "a")
			pod.Status.Phase = corev1.PodPending
			w.Changed(pod, false, w.now)
			w.end(pod, byEviction)
		}, nil},
		"a Job runs its init container": {func(w *world) {
			pod := w.create("Job", "", "a")
			pod.Status.Phase = corev1.PodPending
			pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
			w.Changed(pod, false, w.now)
			w.end(pod, byEviction)
		}, []string{"Job web nodeDrain"}},
		"a person deletes the Job that holds up the drain": {func(w *world) {
			pod := w.create("Job", "", "a")
			w.deleteClaim(drifted)
			w.wait(60)
			w.end(pod, "")
		}, nil},
		"Karpenter deletes the Job at the deadline": {func(w *world) {
			pod := w.create("Job", "", "a")
			w.deleteClaim(func(m *Marks) { m.Disruption, m.Deadline = "Drifted", w.now.Add(time.Minute) })
			w.wait(30)
			w.end(pod, "")
		}, []string{"Job web drift"}},
		"a drain without evictions empties the node": {func(w *world) {
			job, step := w.create("Job", "", "a"), w.create("Workflow", "", "a")
			w.end(job, "")
			w.end(step, "")
		}, []string{"Job web nodeDrain", "Workflow web nodeDrain"}},

		"the last replica waits for its turn": {func(w *world) {
			first, last := w.web("a"), w.web("a")
			w.end(first, byEviction)
			w.Waits(last, w.now)
			w.web("b")
			w.end(last, byEviction)
		}, []string{"web took turns"}},
		"it waits in vain": {func(w *world) {
			first, last := w.web("a"), w.web("a")
			w.end(first, byEviction)
			w.Waits(last, w.now)
			w.end(last, byEviction)
			w.web("b")
		}, []string{"web nodeDrain 10"}},
		"a member waits for its turn, and the next one in vain": {func(w *world) {
			all := w.members(3)
			w.end(all[0], byEviction)
			w.Waits(all[1], w.now)
			w.member()
			w.end(all[1], byEviction)
			w.Waits(all[2], w.now)
			w.end(all[2], byEviction)
			w.member()
		}, []string{"web took turns", "web nodeDrain 10 with 1 of 3"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.cordon()
			c.play(w)
			w.wait(120)
			if got := w.lines(); !slices.Equal(got, c.want) || w.doubts > 0 {
				t.Errorf("got %q and %d doubts, want %q", got, w.doubts, c.want)
			}
			if len(w.losses)+len(w.turns) > 0 {
				t.Errorf("the Tracker still follows %d losses and %d turns", len(w.losses), len(w.turns))
			}
		})
	}
}

// N-461: beside crashes, the record has exactly the majorities that a plain count of ready members blames on an eviction.
func TestDrawnMajorities(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.cordon()
		all := w.members(rapid.IntRange(2, 6).Draw(t, "replicas"))
		hasMajority := func() bool {
			ready := 0
			for _, pod := range all {
				if pods.IsReady(pod) {
					ready++
				}
			}
			return len(all) < 3 || 2*ready > len(all)
		}
		var want []int
		var lostAt time.Time
		makeReady := func(pod *corev1.Pod) {
			if !pods.IsReady(pod) {
				w.setReady(pod, corev1.ConditionTrue)
			}
			if !lostAt.IsZero() && hasMajority() {
				want = append(want, max(1, int(w.now.Sub(lostAt).Seconds())))
				lostAt = time.Time{}
			}
		}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			i := rapid.IntRange(0, len(all)-1).Draw(t, "member")
			switch rapid.SampledFrom([]string{"ready", "ready", "crash", "evict", "evict"}).Draw(t, "step") {
			case "ready":
				makeReady(all[i])
			case "crash":
				w.setReady(all[i], corev1.ConditionFalse)
			case "evict":
				hadMajority := hasMajority()
				w.end(all[i], byEviction)
				all[i] = w.create("StatefulSet", "1", "a")
				if hadMajority && !hasMajority() {
					lostAt = w.now
				}
			}
			w.wait(rapid.IntRange(0, 8).Draw(t, "seconds"))
		}
		for _, pod := range all {
			makeReady(pod)
		}
		w.wait(60)
		var got []int
		for _, r := range w.told {
			if r.Event == LostMajority {
				got = append(got, r.Seconds)
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("the majorities were lost for %v seconds, and the record has %v", want, got)
		}
	})
}

// N-462
func TestLateEvictionWithoutADrainIsADoubt(t *testing.T) {
	w := newWorld()
	pod := w.web("a")
	evictedAt := w.now
	w.wait(25)
	pod.DeletionTimestamp = &pod.CreationTimestamp
	pod.DeletionTimestamp.Time = evictedAt
	pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: byEviction})
	w.Changed(pod, true, w.now)
	w.wait(10)
	if w.doubts != 1 || len(w.told) > 0 {
		t.Errorf("got %d doubts and %q", w.doubts, w.lines())
	}
}

// N-464: the informer of NodeClaims can back off for longer than that of Nodes.
func TestCauseWaitsForTheNodeClaim(t *testing.T) {
	w := newWorld()
	pod := w.web("a")
	w.Mark("a", w.now, func(m *Marks) { m.Claim, m.Deleted, m.IsSpot = "a", w.now, true })
	w.end(pod, byEviction)
	w.web("b")
	w.wait(40)
	w.Mark("a", w.now, func(m *Marks) { m.IsClaimDeleted, m.Disruption = true, "Unhealthy" })
	w.wait(1)
	if got := w.lines(); !slices.Equal(got, []string{"web repair 10"}) {
		t.Errorf("got %q", got)
	}
}

// N-427, N-462
func TestTrackerFollowsOnlySoManyLosses(t *testing.T) {
	if size := unsafe.Sizeof(keptPod{}); size > 24 {
		t.Errorf("the Tracker keeps %d bytes of each pod", size)
	}
	w := newWorld()
	w.cordon()
	for range 60_000 {
		w.end(w.create("Job", "", "a"), byEviction)
	}
	followed := len(w.losses)
	news := w.Settle(w.now)
	if followed != mostLosses || len(news.Records) != mostLosses || len(news.Doubts) != 1 {
		t.Errorf("it has followed %d losses, and tells %d records and %d doubts", followed, len(news.Records), len(news.Doubts))
	}
}
