package controller

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/report"
)

var (
	judgedSeed     = flag.Uint64("judge.seed", 1, "the `number` of the first cluster of TestControllerJudgesTheForecast")
	judgedClusters = flag.Int("judge.clusters", 40, "how many `clusters` it draws; a fifth under -short")
)

// The controller plays the three weeks of a plan. No node that the plan calls in time is lost, and no node that it calls lost is replaced.
// The margin of the second half is a cluster with more pools than may rotate at a time, because chance decides which one goes first (N-261).
func TestControllerJudgesTheForecast(t *testing.T) {
	clusters, seen := *judgedClusters, map[string]int{}
	if testing.Short() {
		clusters /= 5
	}
	for n := range uint64(clusters) {
		t.Run(fmt.Sprint(*judgedSeed+n), func(t *testing.T) { judgeCluster(t, drawJudged(*judgedSeed+n), seen) })
	}
	t.Log(seen)
	if !testing.Short() && clusters >= 40 && (seen["in time"] == 0 || seen["lost"] == 0) {
		t.Error("the clusters are too tame")
	}
}

func judgeCluster(t *testing.T, j *judged, seen map[string]int) {
	from, to := j.api.now, j.api.now.AddDate(0, 0, 21)
	objects, err := report.ReadCluster(context.Background(), j.client())
	if err != nil {
		t.Fatal(err)
	}
	plans, err := objects.PlanPools(context.Background(), nil, from, to)
	if err != nil {
		t.Fatal(err)
	}
	before := j.String()
	j.play(t, to)
	var planned []string
	for _, p := range plans {
		for i, turn := range p.Turns {
			planned = append(planned, fmt.Sprintf("%s %s %s", turn.Start.UTC().Format(time.DateTime), turn.NodeClaim, turn.Lost))
			switch got, ended := j.endings[turn.NodeClaim]; {
			case p.Forecast[i].AtRisk != "":
				seen[fmt.Sprintf("at risk, and lost: %t", got.lost)]++
			case turn.Lost == "" && got.lost:
				seen["BROKEN PROMISE"]++
				t.Errorf("the plan replaces %s at %s, but it expired at %s", turn.NodeClaim, turn.Start, got.at)
			case turn.Lost == "":
				seen["in time"]++
			case ended && !got.lost && 0 < j.maxRotations && j.maxRotations < len(plans):
				seen["saved by the order of the pools"]++
			case ended && !got.lost:
				seen["FALSE ALARM"]++
				t.Errorf("the plan loses %s (%s), but it was replaced at %s", turn.NodeClaim, turn.Lost, got.at)
			default:
				seen["lost"]++
			}
		}
	}
	if t.Failed() {
		for _, p := range objects.Policies {
			t.Logf("%s: %v, age %s, chances %d, exclude %v, %+v", p.Name, p.Spec.MaintenanceWindows, p.Spec.AgeThreshold, p.Spec.MinRotationChances, p.Spec.Exclude, p.Spec.Surge)
		}
		for _, w := range j.workloads {
			t.Logf("%+v", *w)
		}
		t.Logf("from %s:\n%s\nplan:\n%s\ncontroller:\n%s", from, before, strings.Join(planned, "\n"), strings.Join(j.story(), "\n"))
	}
}
