package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// These weeks are the ways in which a wait for Jobs could do harm.

func withJobsAnd(settings ...weekSetting) []weekSetting {
	return append(settings, withGentleDrains, withFinishJobs, withDefaultBudget)
}

// startJobs adds CronJobs to a week that is written down.
func (w *week) startJobs(all ...cronJob) {
	w.history.jobs = all
	w.addJobs()
}

// overlappingFrom returns so many streams of Jobs that run for 50 minutes, and follow each other without a pause.
func overlappingFrom(start time.Time, streams int) (all []cronJob) {
	for i := range streams {
		all = append(all, cronJob{runsFor: 50 * time.Minute, season: span{from: start.Add(time.Duration(i) * 7 * time.Minute)}})
	}
	return all
}

func (w *week) expectNoHarm(t *testing.T, oldNodes int) {
	t.Helper()
	if w.firstNodesLeft() != oldNodes || w.endedJobs > 0 || len(w.expired)+len(w.broken) > 0 {
		t.Errorf("%d first nodes are left, want %d; %d have expired, and drains have ended %d Jobs:\n%s",
			w.firstNodesLeft(), oldNodes, len(w.expired), w.endedJobs, strings.Join(w.diary, "\n"))
	}
}

func onEachNode(nodes int) (all []judgedWorkload) {
	for i := range nodes {
		all = append(all, withoutBudget("web"+string(rune('a'+i)), 1, weekTraits{firstNodes: []int{i}}))
	}
	return all
}

// N-501, N-502
func TestOverlappingJobsKeepNoNode(t *testing.T) {
	tier.RaceAtNight(t)
	noon := firstWindow.Add(-14 * time.Hour)
	t.Run("from a new image", func(t *testing.T) {
		c := weekCase{
			settings: withJobsAnd(), left: hoursLeft(600, 600), workloads: onEachNode(2), at: noon.Add(5 * time.Hour),
			acts:    []timed[weekAct]{{what: actNewImage, at: noon.Add(2 * time.Hour)}},
			prepare: func(w *week) { w.startJobs(overlappingFrom(noon, 4)...) },
		}
		c.play(t, true).expectNoHarm(t, 0)
		if twin := c.play(t, false); twin.endedJobs == 0 {
			t.Error("Karpenter alone ends no Job, so this week shows nothing")
		}
	})
	t.Run("from consolidation", func(t *testing.T) {
		c := weekCase{
			settings: withJobsAnd(withConsolidation), left: hoursLeft(600, 600), workloads: onEachNode(2), at: noon.Add(3 * time.Hour),
			prepare: func(w *week) { w.startJobs(cronJob{runsFor: 50 * time.Minute}, cronJob{runsFor: 35 * time.Minute}) },
		}
		c.play(t, true).expectNoHarm(t, 1)
	})
}

// Each node always has a Job, and the window is the last one of all (N-503).
func TestJobsCostNoNodeItsWindow(t *testing.T) {
	tier.RaceAtNight(t)
	w := weekCase{
		settings: withJobsAnd(), left: hoursLeft(20, 20, 20, 20, 20, 20, 20, 20), workloads: onEachNode(8), at: firstWindow.Add(21 * time.Hour),
		prepare: func(w *week) { w.startJobs(overlappingFrom(firstWindow.Add(-2*time.Hour), 16)...) },
	}.play(t, true)
	w.expectNoHarm(t, 0)
}

// Karpenter's drain waits through the whole window, which is the last one of the other node (N-34, N-503).
func TestWaitingDrainStopsNoRotation(t *testing.T) {
	tier.RaceAtNight(t)
	c := weekCase{
		settings: withJobsAnd(withShortWindow), left: hoursLeft(600, 20), at: firstWindow.Add(30 * time.Minute),
		workloads: []judgedWorkload{withoutBudget("web", 3, weekTraits{firstNodes: []int{1, 1, 1}}), withoutBudget("api", 1, weekTraits{firstNodes: []int{0}})},
		prepare: func(w *week) {
			w.startJobs(cronJob{runsFor: 55 * time.Minute, pause: day, season: span{from: firstWindow.Add(-15 * time.Minute)}})
			w.at(firstWindow.Add(-12*time.Minute), func() { w.disrupt(w.claim(w.podsOf(w.jobs[0])[0].Spec.NodeName)) })
		},
	}
	w := c.play(t, true)
	if status, awaited := w.status(), w.verdictAboutWorkloads().AwaitedJobs; status.NeedsPerson || len(awaited) != 1 {
		t.Errorf("want a status that names the Job and needs nobody, got %v and %v", awaited, status.Problems)
	}
	w.playUntil(firstWindow.Add(21 * time.Hour))
	w.expectNoHarm(t, 0)
}

// N-503, N-504
func TestRotationLetsJobFinish(t *testing.T) {
	tier.RaceAtNight(t)
	for name, c := range map[string]struct {
		begins, grace, left time.Duration
		ended               int
	}{
		"it runs before the window":          {begins: -time.Minute, left: 44 * time.Hour},
		"it lands as the attempt begins":     {left: 44 * time.Hour},
		"a drain has only ten minutes":       {begins: -time.Minute, grace: 10 * time.Minute, left: 44 * time.Hour},
		"the same in the last window":        {begins: -time.Minute, grace: 10 * time.Minute, left: 20 * time.Hour},
		"the node expires before it is over": {begins: -time.Minute, left: 40 * time.Minute, ended: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := weekCase{
				settings: withJobsAnd(withHeldPods, withShortWindow), left: []time.Duration{c.left}, at: firstWindow.Add(2 * time.Hour),
				workloads: []judgedWorkload{withoutBudget("orders", 1, weekTraits{isStateful: true, isHeld: true})},
				prepare: func(w *week) {
					w.setGracePeriod(c.grace)
					w.startJobs(cronJob{runsFor: 58 * time.Minute, pause: day, season: span{from: firstWindow.Add(c.begins)}})
				},
			}.play(t, true)
			hasFailed := annotation(w.pool(weekPool), record.AnnotationLastFailure) != ""
			if w.firstNodesLeft() > 0 || w.endedJobs != c.ended || w.finishedJobs != 1 || len(w.expired)+len(w.broken) > 0 || hasFailed {
				t.Errorf("%d Jobs have finished, and %d were ended:\n%s", w.finishedJobs, w.endedJobs, strings.Join(w.diary, "\n"))
			}
		})
	}
}

func (w *week) setGracePeriod(period time.Duration) {
	for _, c := range w.claimsWhere(func(*karpv1.NodeClaim) bool { return period > 0 }) {
		w.api.change("person", simClaims, c, func(o client.Object) {
			o.(*karpv1.NodeClaim).Spec.TerminationGracePeriod = &metav1.Duration{Duration: period}
		})
	}
}

func (w *week) nodesKeptForJobs() (n int) {
	for _, node := range w.api.objects[simNodes] {
		if annotation(node, record.AnnotationKeptFor) == string(rotation.ForJobs) {
			n++
		}
	}
	return n
}

// weekWithFullNode has one node that consolidation cannot remove, so only the marks change.
func weekWithFullNode(t *testing.T, until time.Duration, jobs ...cronJob) *week {
	return weekCase{
		settings: withJobsAnd(withConsolidation), left: hoursLeft(600), workloads: onEachNode(1), at: firstWindow.Add(-14*time.Hour + until),
		prepare: func(w *week) { w.startJobs(jobs...) },
	}.play(t, true)
}

// N-502
func TestMarkForJobsEnds(t *testing.T) {
	tier.RaceAtNight(t)
	noon := firstWindow.Add(-14 * time.Hour)
	t.Run("at the limit of a Job that never ends", func(t *testing.T) {
		w := weekWithFullNode(t, 59*time.Minute, endlessJob)
		before := w.nodesKeptForJobs()
		w.playUntil(noon.Add(65 * time.Minute))
		if before != 1 || w.nodesKeptForJobs() > 0 {
			t.Errorf("%d nodes are kept before the limit, and %d after it", before, w.nodesKeptForJobs())
		}
	})
	t.Run("although Jobs overlap and leaders change", func(t *testing.T) {
		w := weekWithFullNode(t, time.Minute, overlappingFrom(noon, 2)...)
		var free []int
		for minute := 2; minute < 70; minute++ {
			w.process = nil
			w.playUntil(noon.Add(time.Duration(minute)*time.Minute + 30*time.Second))
			if w.nodesKeptForJobs() == 0 {
				free = append(free, minute)
			}
		}
		if !slices.Equal(free, []int{60, 61}) {
			t.Errorf("the node is free in the minutes %v, want 60 and 61", free)
		}
	})
	for name, end := range map[string]func(*week){
		"with a freeze for good": func(w *week) { w.act(timed[weekAct]{what: actFreeze, lasts: 5 * 365 * day}) },
		"with the policy":        func(w *week) { w.act(timed[weekAct]{what: actDeletePolicy}) },
		"with tasuki cleanup": func(w *week) {
			w.faults[deadController] = true
			node := cluster.NodeFrom(w.api.objects[simNodes][0].(*corev1.Node))
			w.annotate(simNodes, rotation.UninstallSteps(rotation.Remains{Nodes: []rotation.Node{node}})[0])
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := weekWithFullNode(t, 10*time.Minute, endlessJob)
			before := w.nodesKeptForJobs()
			end(w)
			w.playUntil(noon.Add(12 * time.Minute))
			if left := w.api.objects[simNodes][0].GetAnnotations(); before != 1 || len(left) > 0 {
				t.Errorf("%d nodes were kept, and the node still has %v", before, left)
			}
		})
	}
}

// The pause after each mark limits the writes to two in two minutes for a node, however many Jobs it runs.
func TestWritesForShortJobs(t *testing.T) {
	tier.RaceAtNight(t)
	const runs, eachMinute = 1000, 3
	short := cronJob{runsFor: 10 * time.Second, pause: 30 * time.Second}
	w := weekWithFullNode(t, runs/eachMinute*time.Minute+time.Minute, slices.Repeat([]cronJob{short}, eachMinute)...)
	writes := len(w.api.history[simNodes])
	t.Logf("%d Jobs have cost %d writes", w.finishedJobs, writes)
	if w.finishedJobs < runs || writes > runs/eachMinute || writes < 10 {
		t.Error("want 1,000 Jobs, some marks, and at most one write a minute")
	}
}
