package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// These weeks are the ways in which the move of a database with a closed budget could do harm.

// databaseCase has a new image at noon, and nodes with a day of grace.
func databaseCase(nodes int, workloads ...judgedWorkload) weekCase {
	c := weekCase{
		settings:  []weekSetting{withGentleDrains, withHeldPods, withOverrides, withWaitForPods, withDefaultBudget, withDayOfGrace},
		workloads: workloads, at: firstWindow.Add(5 * time.Hour),
		acts: []timed[weekAct]{{what: actNewImage, at: firstWindow.Add(-13 * time.Hour)}},
	}
	for range nodes {
		c.left = append(c.left, 600*time.Hour)
	}
	return c
}

// databaseOutcome is what a test expects of such a week.
type databaseOutcome struct{ oldNodes, deletions, switchovers, down int }

func (w *week) expectDatabases(t *testing.T, want databaseOutcome) {
	t.Helper()
	got := databaseOutcome{oldNodes: w.firstNodesLeft(), deletions: len(w.deleted), switchovers: w.switchovers}
	for _, app := range w.workloads {
		if w.readyOf(app) == 0 {
			got.down++
		}
	}
	if got != want || w.failovers+w.outside+len(w.broken) > 0 {
		t.Errorf("got %+v with %s, want %+v:\n%s", got, w.weekDatabases, want, strings.Join(w.diary, "\n"))
	}
}

// N-510, N-512, N-514
func TestNewImageReachesDatabasesInTheWindow(t *testing.T) {
	tier.RaceAtNight(t)
	c := databaseCase(3, lone("mail", 0), lone("wiki", 0), lone("orders", 1), primaryWithStandbys("users", 2, 1))
	w := c.play(t, true)
	w.expectDatabases(t, databaseOutcome{deletions: 3, switchovers: 1})
	c.at = firstWindow.Add(3 * day)
	if twin := c.play(t, false); twin.outside < 4 {
		t.Errorf("Karpenter alone has %s, so this week shows nothing", twin.weekDatabases)
	}
}

func TestNoBudgetIsOverriddenWithoutTheField(t *testing.T) {
	tier.RaceAtNight(t)
	c := databaseCase(1, lone("mail", 0))
	c.settings = []weekSetting{withGentleDrains, withHeldPods, withWaitForPods, withoutDrift, withDayOfGrace, withBlockedPod}
	c.left, c.acts = hoursLeft(20), nil
	c.play(t, true).expectDatabases(t, databaseOutcome{oldNodes: 1})
}

// N-513
func TestBadImageTakesOneDatabase(t *testing.T) {
	tier.RaceAtNight(t)
	for name, setting := range map[string]weekSetting{"no volume mounts": withHangs, "pods crash": "", "two nodes at a time": withTwoAtATime} {
		t.Run(name, func(t *testing.T) {
			c := databaseCase(2, lone("mail", 0), lone("wiki", 0), lone("orders", 1))
			c.settings, c.acts = append(c.settings, setting), nil
			c.faults = []timed[weekFault]{{what: badImage, at: firstWindow.Add(-time.Hour), lasts: 3 * day}}
			c.play(t, true).expectDatabases(t, databaseOutcome{oldNodes: 2, deletions: 1, down: 1})
		})
	}
}

// Held pods without a budget go one at a time, too, also after other pods have shown that the new node works (N-513).
func TestHeldPodsStopOneAtATime(t *testing.T) {
	tier.RaceAtNight(t)
	held := weekTraits{isStateful: true, isHeld: true, firstNodes: []int{0}}
	c := databaseCase(1, withoutBudget("mail", 1, held), withoutBudget("wiki", 1, held), withoutBudget("orders", 1, held), withoutBudget("web", 1, weekTraits{firstNodes: []int{0}}))
	c.left, c.acts = hoursLeft(20), nil
	w := c.play(t, true)
	w.expectDatabases(t, databaseOutcome{})
	for i, one := range w.outages {
		for _, other := range w.outages[:i] {
			if one.from.Equal(other.from) && one.to.After(one.from) {
				t.Fatalf("%s and %s are both down at %s", one.workload, other.workload, one.from)
			}
		}
	}
}

func TestBudgetThatIsClosedForNowStands(t *testing.T) {
	tier.RaceAtNight(t)
	t.Run("a backup", func(t *testing.T) {
		app := lone("mail", 0)
		app.backup = span{firstWindow.Add(-time.Hour), firstWindow.Add(time.Hour)}
		c := databaseCase(1, app)
		c.at = firstWindow.Add(59 * time.Minute)
		w := c.play(t, true)
		if w.readyOf(w.workloads[0]) != 1 || len(w.outages) > 0 {
			t.Error("the pod has stopped during its backup")
		}
		w.playUntil(firstWindow.Add(5 * time.Hour))
		w.expectDatabases(t, databaseOutcome{})
	})
	t.Run("its owner refuses", func(t *testing.T) {
		app := lone("mail", 0)
		app.isLone = false // so it has maxUnavailable: 0
		c := databaseCase(1, app, lone("wiki", 0))
		c.settings = append(c.settings, withBlockedPod)
		c.play(t, true).expectDatabases(t, databaseOutcome{oldNodes: 1})
	})
	t.Run("a standby is down", func(t *testing.T) {
		app := primaryWithStandbys("users", 0, 1)
		app.brokenMember = "users-1"
		c := databaseCase(2, app)
		c.settings, c.acts, c.left = append(c.settings[:4:4], withoutDrift, withDayOfGrace), nil, hoursLeft(44, 600)
		c.play(t, true).expectDatabases(t, databaseOutcome{oldNodes: 2})
	})
}

// The database restarts only when its node can go (N-513).
func TestProtectedJobKeepsTheDatabase(t *testing.T) {
	tier.RaceAtNight(t)
	c := databaseCase(1, lone("mail", 0))
	c.settings = append(c.settings, withBlockedPod)
	c.prepare = func(w *week) { w.at(firstWindow.Add(-time.Hour), func() { w.startJob("shop-1", 2*time.Hour) }) }
	c.at = firstWindow.Add(59 * time.Minute)
	w := c.play(t, true)
	w.expectDatabases(t, databaseOutcome{oldNodes: 1})
}

// N-317, N-513
func TestPauseBetweenTwoDeletions(t *testing.T) {
	tier.RaceAtNight(t)
	afterFirst := func(w *week) {
		for len(w.deleted) == 0 && w.api.now.Before(firstWindow.Add(4*time.Hour)) {
			w.playUntil(w.api.now.Add(5 * time.Second))
		}
	}
	t.Run("the controller restarts", func(t *testing.T) {
		c := databaseCase(1, lone("mail", 0), lone("wiki", 0))
		c.at = firstWindow
		w := c.play(t, true)
		afterFirst(w)
		w.process = nil
		w.playUntil(firstWindow.Add(5 * time.Hour))
		w.expectDatabases(t, databaseOutcome{deletions: 2})
	})
	t.Run("the window closes", func(t *testing.T) {
		c := databaseCase(1, lone("mail", 0), lone("wiki", 0), lone("orders", 0), lone("stock", 0))
		c.acts = append(c.acts, timed[weekAct]{what: actFreeze, at: firstWindow.Add(-time.Hour), lasts: 4*time.Hour + 34*time.Minute})
		c.prepare = func(w *week) { w.podStart = 9 * time.Minute }
		c.at = firstWindow.Add(23 * time.Hour)
		w := c.play(t, true)
		w.expectDatabases(t, databaseOutcome{oldNodes: 1, deletions: 3})
		w.playUntil(firstWindow.Add(28 * time.Hour))
		w.expectDatabases(t, databaseOutcome{deletions: 4})
	})
}
