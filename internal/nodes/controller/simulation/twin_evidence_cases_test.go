package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// In these weeks a database has to stay: for a moment, or until a person has acted.

func withDisk(app judgedWorkload) judgedWorkload {
	app.hasDisk = true
	return app
}

func postgresOn(name string, node int) judgedWorkload {
	app := withDisk(lone(name, node))
	app.isOfOperator = true
	return app
}

func (w *week) expectKeptFor(t *testing.T, node, purpose string) {
	t.Helper()
	if got := annotation(w.api.get(simNodes, node), record.AnnotationKeptFor); got != purpose || w.isDisrupted(w.claim(node)) {
		t.Fatalf("at %s, node %s is kept for %q, want %q:\n%s", w.api.now, node, got, purpose, strings.Join(w.diary, "\n"))
	}
}

// N-517
func TestDeletedClaimKeepsItsPod(t *testing.T) {
	tier.RaceAtNight(t)
	plain := withDisk(withoutBudget("orders", 1, weekTraits{isStateful: true, isHeld: true, firstNodes: []int{0}}))
	for name, c := range map[string]struct {
		app      judgedWorkload
		settings []weekSetting // nil means those of databaseCase, with its new image
		left     time.Duration
	}{
		"under a closed budget":        {withDisk(lone("orders", 0)), nil, 600},
		"without a budget":             {plain, nil, 600},
		"after its last window":        {withDisk(lone("orders", 0)), nil, 23},
		"with the chart's defaults":    {plain, onlyRotationsAnd(withoutMovePods), 44},
		"in a policy that forces pods": {plain, onlyRotationsAnd(withForce), 23},
	} {
		t.Run(name, func(t *testing.T) {
			week := databaseCase(1, c.app)
			if c.settings != nil {
				week.settings, week.acts = c.settings, nil
			}
			week.left, week.faults = hoursLeft(c.left), faultFrom(deletedClaim, -time.Hour, 21*time.Hour)
			week.at = firstWindow.Add(19 * time.Hour)
			w := week.play(t, true)
			if app := w.workloads[0]; app.erasure != "" || w.firstNodesLeft() != 1 || len(w.claimsWhere(w.isDisrupted)) > 0 {
				t.Fatalf("the node has not stayed. %s\n%s", app.erasure, strings.Join(w.diary, "\n"))
			}
			if remedies := w.remediesOnScreen(); !w.status().NeedsPerson || !strings.Contains(remedies, "save its data") {
				t.Errorf("the status does not name the claim: %s", remedies)
			}
			w.playUntil(firstWindow.Add(2 * day))
			if w.firstNodesLeft() > 0 || w.erasedDisks() > 0 {
				t.Errorf("the node has not gone after the repair:\n%s", strings.Join(w.diary, "\n"))
			}
		})
	}
}

// N-516, N-518
func TestOperatorThatCreatesNoPod(t *testing.T) {
	tier.RaceAtNight(t)
	for fault, taken := range map[weekFault]int{operatorDown: 0, operatorStopped: 0, operatorSilent: 1} {
		t.Run(string(fault), func(t *testing.T) {
			c := databaseCase(1, postgresOn("billing", 0), postgresOn("users", 0))
			c.faults = faultFrom(fault, -time.Hour, 10*time.Hour)
			w := c.play(t, true)
			w.expectDatabases(t, databaseOutcome{oldNodes: 1, deletions: taken, down: taken})
			if !w.status().NeedsPerson || len(w.frozenPools()) != taken {
				t.Errorf("want that the status needs a person, and %d frozen pools:\n%s", taken, strings.Join(w.diary, "\n"))
			}
			w.playUntil(firstWindow.Add(day + 5*time.Hour))
			// The late pod has come back to the old node.
			w.expectDatabases(t, databaseOutcome{deletions: 2 + taken})
		})
	}
	t.Run("the next node has its last window, and a person unfreezes the pool", func(t *testing.T) {
		c := databaseCase(2, postgresOn("billing", 0), postgresOn("users", 1))
		c.left, c.faults = hoursLeft(20, 21), faultFrom(operatorSilent, -time.Hour, 10*time.Hour)
		c.acts = []timed[weekAct]{{what: actUnfreeze, at: firstWindow.Add(time.Hour)}}
		w := c.play(t, true)
		if len(w.deleted) != 1 || w.readyOf(w.workloads[1]) != 1 {
			t.Errorf("tasuki has deleted %d pods, want one:\n%s", len(w.deleted), strings.Join(w.diary, "\n"))
		}
	})
	t.Run("a person deletes the Cluster meanwhile", func(t *testing.T) {
		c := databaseCase(1, postgresOn("billing", 0), postgresOn("users", 0))
		c.at = firstWindow
		w := c.play(t, true)
		w.at(firstWindow, func() { w.workloads[0].restartsAt = firstWindow.Add(weekLength) })
		for len(w.deleted) == 0 && w.api.now.Before(firstWindow.Add(time.Hour)) {
			w.playUntil(w.api.now.Add(5 * time.Second))
		}
		w.workloads[0].isOfOperator, w.workloads[0].replicas = false, 0
		w.deleted = nil
		w.playUntil(firstWindow.Add(5 * time.Hour))
		if w.firstNodesLeft() > 0 || len(w.frozenPools()) > 0 {
			t.Errorf("want the node replaced, and no freeze:\n%s", strings.Join(w.diary, "\n"))
		}
	})
}

// Each state lasts from just before the window until ten minutes into it (N-514).
func TestPassingStateGivesNoNodeAway(t *testing.T) {
	tier.RaceAtNight(t)
	const lasts = 11 * time.Minute
	failProbe := func(w *week, p *corev1.Pod) {
		w.showContainer(p, runningContainer(0))
		w.later(lasts, p, w.serve)
	}
	for name, c := range map[string]struct {
		week  weekCase
		begin func(*week)
		want  databaseOutcome
	}{
		"a backup has the volume": {databaseCase(1, withDisk(lone("ledger", 0))), func(w *week) {
			w.startJob("shop-1", lasts)
			backup := w.workloads[len(w.workloads)-1]
			w.history.workloads = append(w.history.workloads, *backup)
			w.after(lasts-time.Second, func() { backup.replicas = 0 })
			w.editPod("workload", w.podsOf(backup)[0], func(p *corev1.Pod) {
				p.Annotations, p.Spec.Volumes = nil, w.podsOf(w.workloads[0])[0].Spec.Volumes
			})
		}, databaseOutcome{deletions: 1, down: 1}}, // the Job counts as down when it has ended
		"a probe fails": {databaseCase(1, lone("ledger", 0)), func(w *week) { failProbe(w, w.podsOf(w.workloads[0])[0]) }, databaseOutcome{deletions: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			c.week.prepare = func(w *week) { w.at(firstWindow.Add(-time.Minute), func() { c.begin(w) }) }
			c.week.settings = slices.DeleteFunc(c.week.settings, func(s weekSetting) bool { return s == withWaitForPods })
			c.week.at = firstWindow.Add(9 * time.Minute)
			w := c.week.play(t, true)
			if len(w.deleted) > 0 || w.isDisrupted(w.claim("shop-1")) {
				t.Fatalf("the database has not stayed:\n%s", strings.Join(w.diary, "\n"))
			}
			w.playUntil(firstWindow.Add(5 * time.Hour))
			w.expectDatabases(t, c.want)
		})
	}
	t.Run("a standby restarts during the cordon", func(t *testing.T) {
		c := databaseCase(2, primaryWithStandbys("users", 0, 1))
		c.prepare = func(w *week) {
			w.at(firstWindow.Add(-time.Minute), func() {
				standby := w.podsWhere(func(p *corev1.Pod) bool { return !isPrimary(p) })[0]
				w.showContainer(standby, runningContainer(0))
				w.later(25*time.Minute, standby, w.serve)
			})
		}
		c.at = firstWindow.Add(day + 5*time.Hour)
		c.play(t, true).expectDatabases(t, databaseOutcome{switchovers: 1})
	})
	t.Run("the pod restarts while a backup has closed its budget", func(t *testing.T) {
		app := lone("mail", 0)
		app.backup = span{firstWindow.Add(-2 * time.Hour), firstWindow.Add(5 * time.Hour)}
		c := databaseCase(1, app)
		c.acts = append(c.acts, timed[weekAct]{what: actRestart, at: firstWindow.Add(-time.Hour)})
		c.at = firstWindow.Add(3 * time.Hour)
		w := c.play(t, true)
		w.expectKeptFor(t, "shop-1", "database")
		w.playUntil(firstWindow.Add(day + 5*time.Hour))
		w.expectDatabases(t, databaseOutcome{})
	})
}

// N-316 still ends the protection of a database that stays down.
func TestDatabaseThatStaysDownGivesUpItsNode(t *testing.T) {
	tier.RaceAtNight(t)
	for name, hasLabel := range map[string]bool{"held": false, "labelled": true} {
		t.Run(name, func(t *testing.T) {
			app := lone("ledger", 0)
			app.hasLabel = hasLabel
			c := databaseCase(1, app)
			c.prepare = func(w *week) {
				w.at(firstWindow.Add(-time.Minute), func() { w.showContainer(w.podsOf(w.workloads[0])[0], runningContainer(0)) })
			}
			c.at = firstWindow.Add(2 * time.Hour)
			if w := c.play(t, true); len(w.deleted) > 0 || w.drainBegan["shop-1"].Before(firstWindow.Add(29*time.Minute)) {
				t.Errorf("want no deletion, and Karpenter's drain after 30 minutes:\n%s", strings.Join(w.diary, "\n"))
			}
		})
	}
}

// N-511
func TestStandbyLeavesTheNodeOfItsPrimaryFirst(t *testing.T) {
	tier.RaceAtNight(t)
	for name, nodes := range map[string][]int{"two instances": {0, 0}, "three instances": {0, 0, 0}} {
		t.Run(name, func(t *testing.T) {
			c := databaseCase(1, primaryWithStandbys("runs", nodes...))
			c.left, c.acts = hoursLeft(20), nil
			c.play(t, true).expectDatabases(t, databaseOutcome{switchovers: 1})
		})
	}
}
