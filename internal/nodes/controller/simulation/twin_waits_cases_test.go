package simulation

import (
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// These weeks are the reported ways in which a waiting Job has harmed its neighbours.

// waitCase has one node, whose Jobs begin shortly before its drain.
type waitCase struct {
	settings []weekSetting
	left     time.Duration // until the node expires, when the first window opens
	grace    time.Duration
	traits   weekTraits // of the only workload
	jobs     []cronJob
	driftsAt time.Duration // after the first window has opened; 0 means never

	ended    int           // Jobs
	mostDown time.Duration // in addition to the twin's downtime, or to one start if the twin moves no pod
}

func (c waitCase) run(t *testing.T) {
	c.traits.isStateful = true
	played := weekCase{
		settings: withJobsAnd(c.settings...), left: []time.Duration{c.left}, at: firstWindow.Add(27 * time.Hour),
		workloads: []judgedWorkload{withoutBudget("wiki", 1, c.traits), withoutBudget("web", 2, weekTraits{})},
		prepare: func(w *week) {
			w.setGracePeriod(c.grace)
			w.startJobs(c.jobs...)
		},
	}
	if c.driftsAt != 0 {
		played.acts = []timed[weekAct]{{what: actNewImage, at: firstWindow.Add(c.driftsAt)}}
	}
	w, twin := played.play(t, true), played.play(t, false)
	down, allowed := w.downtimeOf("wiki"), max(twin.downtimeOf("wiki"), oneStart)+c.mostDown
	if w.firstNodesLeft() > 0 || len(w.expired)+len(w.broken) > 0 || w.endedJobs != c.ended || down > allowed {
		t.Errorf("want a replaced node, %d ended Jobs and a gap of at most %s; got %s, a gap of %s, and %d old nodes:\n%s",
			c.ended, allowed, w.weekJobs, down, w.firstNodesLeft(), strings.Join(w.diary, "\n"))
	}
}

// onceAt returns the season of a CronJob that runs once, so long after the first window has opened.
func onceAt(begins time.Duration) span {
	return span{firstWindow.Add(begins), firstWindow.Add(begins + time.Minute)}
}

// N-507
func TestBackupKeepsNoVolumeFromItsDatabase(t *testing.T) {
	tier.RaceAtNight(t)
	const young, lastWindow = 600 * time.Hour, 20 * time.Hour
	// Pods stop at once here. So the drain can ask for the Job when the database has no pod at all, and then has to ask again.
	const nextAsk = 21 * time.Second
	backupAt := func(begins time.Duration, claim string) []cronJob {
		return []cronJob{{runsFor: 40 * time.Minute, season: onceAt(begins), needs: podTies{claim: claim, joins: "wiki"}}}
	}
	held, free := weekTraits{isHeld: true, ties: podTies{claim: "data"}}, weekTraits{ties: podTies{claim: "data"}}
	holds, short := []weekSetting{withHeldPods}, []weekSetting{withHeldPods, withShortWindow}
	endless := []cronJob{{runsFor: 40 * time.Minute, needs: podTies{claim: "data", joins: "wiki"}}}
	for name, c := range map[string]waitCase{
		"a rotation for a new image begins after it": {settings: holds, left: young, traits: held, jobs: backupAt(-time.Minute, "data"), driftsAt: -time.Hour},
		"so does one in the last window":             {settings: holds, left: lastWindow, traits: held, jobs: backupAt(-time.Minute, "data")},
		"a short window leaves the node to the next": {settings: short, left: 44 * time.Hour, traits: held, jobs: backupAt(-time.Minute, "data")},
		"a short last window has no time for it":     {settings: short, left: lastWindow, traits: held, jobs: backupAt(-time.Minute, "data"), ended: 1},
		"backups without a pause keep no node":       {settings: holds, left: young, traits: held, jobs: endless, driftsAt: -time.Hour, ended: 1, mostDown: nextAsk},
		"Karpenter's drain does not wait for it":     {left: young, traits: free, jobs: backupAt(-5*time.Hour, "data"), driftsAt: -5*time.Hour + 2*time.Minute, ended: 1, mostDown: nextAsk},
		"a Job with a volume of its own finishes":    {left: young, traits: free, jobs: backupAt(-5*time.Hour, "own"), driftsAt: -5*time.Hour + 2*time.Minute},
	} {
		t.Run(name, c.run)
	}
}

// N-506, N-508
func TestPipelineDoesNotHang(t *testing.T) {
	tier.RaceAtNight(t)
	beforeDrift, beforeWindow := pipelineAt(0, onceAt(-5*time.Hour)), pipelineAt(0, onceAt(-time.Minute))
	for name, c := range map[string]waitCase{
		"in Karpenter's drain":                  {left: 600 * time.Hour, jobs: beforeDrift, driftsAt: -5*time.Hour + 2*time.Minute, ended: 1},
		"in a rotation":                         {left: 20 * time.Hour, jobs: beforeWindow, ended: 1},
		"in a rotation that puts its drain off": {left: 44 * time.Hour, grace: 10 * time.Minute, jobs: beforeWindow, ended: 1},
		"in a long pace":                        {left: 20 * time.Hour, traits: weekTraits{warmUp: 8 * time.Minute}, jobs: pipelineAt(0, onceAt(-4*time.Minute)), ended: 1, mostDown: 8 * time.Minute},
	} {
		t.Run(name, c.run)
	}
}

// N-506
func TestJobKeepsNoSlot(t *testing.T) {
	tier.RaceAtNight(t)
	job := []cronJob{{runsFor: 40 * time.Minute, season: onceAt(-5 * time.Hour)}}
	const drift = -5*time.Hour + 2*time.Minute
	for name, c := range map[string]waitCase{
		"the pool terminates first": {settings: []weekSetting{withTerminateFirst}, left: 600 * time.Hour, jobs: job, driftsAt: drift, ended: 1, mostDown: longestWaitForJob},
		"the new node comes first":  {left: 600 * time.Hour, jobs: job, driftsAt: drift},
		"the pod only starts late":  {left: 600 * time.Hour, traits: weekTraits{warmUp: 8 * time.Minute}, jobs: job, driftsAt: drift},
	} {
		t.Run(name, c.run)
	}
}
