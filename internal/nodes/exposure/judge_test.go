package exposure

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

func drawFacts(r *rand.Rand) (f Facts) {
	for _, fact := range []*bool{
		&f.Consolidates, &f.Drifts, &f.Expires, &f.ForcesPods, &f.HasPolicy, &f.HandsOver, &f.Paces, &f.HasNoSurge, &f.IsAbsent, &f.MovesPods, &f.HasWebhook,
		&f.IsWebhookBroken, &f.EndsWithNode, &f.LacksTime, &f.AreSpread, &f.MayUseSpot, &f.SuccessorUnblocks, &f.HasLabel, &f.CrashesOnDrifted, &f.IsForecast,
		&f.LacksNode, &f.LosesNodes, &f.IsTight, &f.EndsLate, &f.MustEndLate, &f.ReplacesDrifted, &f.FinishesInWindow, &f.FitNoWindow, &f.PacedFitNoWindow,
	} {
		*fact = r.IntN(2) == 0
	}
	f.Fewest = 1 + r.IntN(2)
	f.Most, f.Budget = f.Fewest+r.IntN(2), Budget(r.IntN(3))
	f.IsPinned, f.StartsSlowly, f.HasLocalTraffic = r.IntN(8) == 0, r.IntN(8) == 0, r.IntN(8) == 0
	f.SharesVolume = f.Most > 1 && r.IntN(8) == 0
	f.Blocker = []string{"", "a budget"}[r.IntN(2)]
	f.NoSecondPod.Cause = []workload.Cause{workload.NoCause, workload.Recreates}[r.IntN(2)]
	for _, cause := range []Cause{Drift, Expiry, GracePeriod, LateRotation, Deletion} {
		if f.IsForecast && r.IntN(4) == 0 {
			f.Forecast = append(f.Forecast, Drain{Cause: cause, NodeClaim: "a"})
		}
	}
	return f
}

// N-340
func TestOneRunHasAllRemedies(t *testing.T) {
	r, isGiven := rand.New(rand.NewPCG(1, 1)), map[Action]bool{}
	for range 20_000 {
		f := drawFacts(r)
		remedies, cured := f.cure()
		if left := cured.gaps(); len(left) > 0 || Judge(f).IsExposed() != (len(remedies) > 0) {
			t.Fatalf("%+v gets %q, which leave %v", f, remedies, left)
		}
		for _, remedy := range remedies {
			isGiven[remedy.Action] = true
			if remedy.Action == AddLabel && f.canRunTwice() && !f.StartsSlowly && !f.HasLocalTraffic {
				t.Fatalf("%+v gets the label, which would only keep its node", f)
			}
		}
	}
	page, err := os.ReadFile("../../../docs/nodes/gaps.md")
	for _, rule := range rules {
		if !isGiven[rule.Action] || !strings.Contains(string(page), "`"+string(rule.Action)+"`") {
			t.Errorf("%s is never given, or the manual lacks it: %v", rule.Action, err)
		}
	}
}

func TestAWorkloadInTwoPoolsCountsOnce(t *testing.T) {
	in := func(p Pool) Verdict {
		return NewVerdict([]Workload{Judge(Facts{Pool: p, Replicas: Replicas{Fewest: 2, Most: 2}}.WithSetUp())}, Basis{})
	}
	v := Join(in(Pool{}), in(Pool{Drifts: true}), in(Pool{Consolidates: true}))
	if w := v.Workloads[0]; v.Text != "Drains can interrupt 1 of 1 workload outside the window." || len(w.Drains) != 2 || len(w.Remedies) != 1 {
		t.Errorf("got %+v", v)
	}
}
