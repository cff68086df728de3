package exposure

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

func drawFacts(r *rand.Rand) (f Facts) {
	for _, fact := range []*bool{
		&f.Consolidates, &f.Drifts, &f.Expires, &f.ForcesPods, &f.HasPolicy, &f.IsExempt, &f.Paces, &f.HasNoSurge, &f.IsAbsent, &f.MovesPods, &f.HasWebhook,
		&f.EndsWithNode, &f.LacksTimeForOne, &f.LacksTimeForSeveral, &f.AreSpread, &f.MayUseSpot, &f.Budget.SuccessorOpens, &f.HasLabel, &f.CrashesOnDrifted, &f.IsForecast,
		&f.LacksNode, &f.LosesNodes, &f.IsTight, &f.EndsLate, &f.MustEndLate, &f.ReplacesDrifted, &f.FinishesInWindow, &f.FitNoWindow, &f.PacedFitNoWindow,
		&f.Holds, &f.MayBeHeld, &f.LacksTimeForTurn, &f.LacksNodeForTurn, &f.ForcesLate, &f.DrainTogether, &f.Budget.Exists,
	} {
		*fact = r.IntN(2) == 0
	}
	f.Fewest = 1 + r.IntN(2)
	f.Most = f.Fewest + r.IntN(2)
	f.Budget.KeepsAPod = f.Budget.Exists && r.IntN(2) == 0
	for _, rare := range []*bool{&f.IsStopped, &f.IsExcepted, &f.IsFailing, &f.HasOneReady, &f.IsPinned, &f.HasLocalTraffic, &f.OutlastsDrain, &f.MissesTurn, &f.WaitsForNeighbour, &f.IsOwnerUnread, &f.Budget.HasStandIn, &f.Budget.IsClosedOnPurpose} {
		*rare = r.IntN(8) == 0
	}
	for _, text := range []*string{&f.DoNotDisrupt, &f.UnlabelledPod, &f.UnseenVolume, &f.Budget.Doubt, &f.blockingNeighbour, &f.WhyNoHandOver, &f.WhyNoTurns, &f.WhyLateTurn, &f.Budget.KeepsFailingPod} {
		if r.IntN(8) == 0 {
			*text = "something"
		}
	}
	for _, refusal := range []*Refusal{&f.Budget.ForOne, &f.Budget.ForSeveral} {
		if f.Budget.Exists && r.IntN(2) == 0 {
			*refusal = Refusal{"a budget", r.IntN(2) == 0, r.IntN(2) == 0}
		}
	}
	f.SkipsWebhook = []Truth{No, No, No, Yes, Unknown}[r.IntN(5)]
	f.IsWebhookBroken = []Truth{No, No, Yes, Unknown}[r.IntN(4)]
	f.Holds = f.Holds && f.HasPolicy
	f.IsExcepted = f.IsExcepted && f.Holds
	f.SharesVolume = f.Most > 1 && r.IntN(8) == 0
	f.NoSecondPod.Code = []workload.ObstacleCode{workload.NoObstacle, workload.Recreates}[r.IntN(2)]
	f.MayBeHeld = f.MayBeHeld && f.NoSecondPod.Code != workload.NoObstacle
	for _, cause := range []DrainKind{Drift, Expiry, GracePeriod, LateRotation, Deletion} {
		if f.IsForecast && r.IntN(4) == 0 {
			f.Forecast = append(f.Forecast, Drain{Cause: cause, NodeClaim: "a"})
		}
	}
	return f
}

// drawDatabase draws a workload whose budget keeps its only pod, or its primary.
func drawDatabase(r *rand.Rand) Facts {
	f := drawFacts(r)
	f.Fewest, f.Most, f.SharesVolume = 1, 1, false
	f.NoSecondPod.Code, f.MayBeHeld = workload.Recreates, r.IntN(4) > 0
	f.Budget.Exists, f.Budget.KeepsAPod, f.Budget.SuccessorOpens = true, true, false
	f.Budget.ForOne, f.Budget.ForSeveral = Refusal{"a budget", r.IntN(2) == 0, r.IntN(2) == 0}, Refusal{}
	f.Database.Way = []DatabaseWay{Restarts, SwitchesOver}[r.IntN(2)]
	if r.IntN(4) == 0 {
		f.Database.Hindrance = "something"
	}
	for _, fact := range []*bool{&f.WaitsForPods, &f.Overrides, &f.KarpenterOverrides} {
		*fact = r.IntN(2) == 0
	}
	f.NeverPaces = r.IntN(8) == 0
	f.WaitsForPods, f.Overrides = f.WaitsForPods && f.HasPolicy, f.Overrides && f.Holds
	return f
}

// N-340, N-360, N-378, N-413, N-515
func TestOneRunHasAllRemedies(t *testing.T) {
	r, isGiven := rand.New(rand.NewPCG(1, 1)), map[Action]bool{}
	for _, draw := range slices.Concat(slices.Repeat([]func(*rand.Rand) Facts{drawFacts}, 20_000), slices.Repeat([]func(*rand.Rand) Facts{drawDatabase}, 5_000)) {
		f := draw(r)
		remedies, cured := f.cure()
		if left := cured.prove().drains(); len(left) > 0 || Judge(f).IsExposed() != (len(remedies) > 0) {
			t.Fatalf("%+v gets %q, which leave %v", f, remedies, left)
		}
		for _, remedy := range remedies {
			isGiven[remedy.Action] = true
			if hasAlready(f, remedy.Action) {
				t.Fatalf("%+v gets %s, which it has", f, remedy.Action)
			}
			isHeld := f.MayBeHeld && f.Most == 1 && cured.isInHoldingPolicy() && !cured.IsStopped
			if endsProtection := remedy.Action == AllowEviction && f.isProtected(); endsProtection && !f.HasLabel && !remedy.NeedsLabel && !isHeld {
				t.Fatalf("%+v loses its protection by %q", f, remedy)
			}
			isHandOverInVain := f.WhyNoHandOver != "" || f.HasLocalTraffic || f.WaitsForNeighbour || f.SkipsWebhook == Yes
			if remedy.Action == AddLabel && f.canRunTwice() && !isHandOverInVain && !f.isProtected() {
				t.Fatalf("%+v gets the label, which would only keep its node", f)
			}
			takesTurns := f.WhyNoTurns == "" && f.WhyLateTurn == "" && f.SkipsWebhook != Yes && !f.HasNoSurge
			if (remedy.Action == AddBudget && takesTurns) || (remedy.Action == AddLabel && f.MayBeHeld && f.Most == 1) {
				t.Fatalf("%+v gets %s, although the platform team can help", f, remedy.Action)
			}
		}
	}
	for range 20_000 {
		for _, remedy := range checkRemediesWithoutPool(t, drawWithoutPool(r)) {
			isGiven[remedy.Action] = true
		}
	}
	page, err := os.ReadFile("../../../../docs/nodes/reference/proofs.md")
	for _, c := range changes {
		if !isGiven[c.Action] || !strings.Contains(string(page), "`"+string(c.Action)+"`") {
			t.Errorf("%s is never given, or the manual lacks it: %v", c.Action, err)
		}
	}
}

func drawWithoutPool(r *rand.Rand) Facts {
	drawn := drawFacts(r)
	f := Facts{Replicas: drawn.Replicas, Installation: drawn.Installation, Pool: Pool{HasNoPool: true}}
	f.WhyNoHandOver = drawn.WhyNoHandOver
	f.IsLateByQuota = f.WhyNoHandOver != "" && r.IntN(2) == 0
	f.EndsWithNode, f.DoNotDisrupt = false, "" // only Karpenter knows these
	for _, fact := range []*bool{&f.LacksKarpenter, &f.HasChart, &f.HasClaim, &f.IsInNodePool, &f.TaintHelps, &f.CanMove, &f.MayReturn} {
		*fact = r.IntN(2) == 0
	}
	for _, rare := range []*bool{&f.MayUseSpot, &f.ToleratesCordon, &f.RunsElsewhere} {
		*rare = r.IntN(6) == 0
	}
	return f
}

var ofNodePools = regexp.MustCompile(`window|policy|do-not-disrupt`)

// checkRemediesWithoutPool returns the remedies of a workload.
func checkRemediesWithoutPool(t *testing.T, f Facts) []Remedy {
	remedies, cured := f.cure()
	if left := cured.prove().drains(); len(left) > 0 || Judge(f).IsExposed() != (len(remedies) > 0) {
		t.Fatalf("%+v gets %q, which leave %v", f, remedies, left)
	}
	for _, remedy := range remedies {
		if ofNodePools.MatchString(remedy.String()) {
			t.Fatalf("%+v gets %q, which does not exist there", f, remedy)
		}
	}
	return remedies
}

func TestAWorkloadInTwoPoolsCountsOnce(t *testing.T) {
	in := func(p Pool) Verdict {
		return NewVerdict([]Workload{Judge(Facts{Pool: p, Replicas: Replicas{Fewest: 2, Most: 2, WhyNoTurns: "an operator"}}.WithSetUp())}, Basis{})
	}
	v := Join(in(Pool{}), in(Pool{Consolidates: true, Drifts: true}), in(Pool{Consolidates: true}))
	if w := v.Workloads[0]; v.Text != "Drains can interrupt 1 of 1 workload outside the window." || len(w.Drains) != 2 || len(w.Remedies) != 1 {
		t.Errorf("got %+v", v)
	}
}

func hasAlready(f Facts, a Action) bool {
	return map[Action]bool{
		AddLabel: f.HasLabel || f.UnlabelledPod != "", LabelPods: f.HasLabel, AddBudget: f.Budget.Exists, NarrowBudget: f.Budget.KeepsAPod && !f.MissesTurn, SpreadReplicas: f.AreSpread,
		SetMoveInWindow: f.Holds && !f.IsExcepted, Unfreeze: !f.IsStopped, AddPolicy: f.HasPolicy, SetMovePods: f.MovesPods, SetGentleDrains: f.HasWebhook, FinishInWindow: f.FinishesInWindow,
		SetWaitForPods: f.WaitsForPods, SetOverrideBudgets: f.Overrides, RepairStandby: f.Database.Hindrance == "", RepairDatabase: f.Database.Hindrance == "",
	}[a]
}

func TestAProofNeedsEvidence(t *testing.T) {
	single := Replicas{Fewest: 1, Most: 1}
	pair := Replicas{Fewest: 2, Most: 2, Budget: Budget{Exists: true, KeepsAPod: true}}
	for name, c := range map[string]struct {
		Replicas
		proof Proof
		hide  func(*Facts)
	}{
		"the Deployment": {single, ByHandOver, func(f *Facts) { f.IsOwnerUnread = true }},
		"the namespace":  {single, ByHandOver, func(f *Facts) { f.SkipsWebhook = Unknown }},
		"its owner":      {Replicas{Fewest: 2, Most: 2}, ByTurns, func(f *Facts) { f.IsOwnerUnread = true }},
		"a second pod":   {Replicas{Fewest: 2, Most: 2}, ByTurns, func(f *Facts) { f.HasOneReady = true }},
		"the webhook":    {Replicas{Fewest: 2, Most: 2}, ByTurns, func(f *Facts) { f.IsWebhookBroken = Unknown }},
		"the volume":     {pair, ByBudget, func(f *Facts) { f.UnseenVolume = "no volume" }},
		"the budget":     {pair, ByBudget, func(f *Facts) { f.Budget.Doubt = "no right" }},
	} {
		f := Facts{Replicas: c.Replicas, Pool: Pool{Consolidates: true}}.WithSetUp()
		if w := Judge(f); w.Outcome != Safe || !slices.Equal(w.Proofs, []Proof{c.proof}) {
			t.Errorf("with %s: got %+v", name, w)
		}
		c.hide(&f)
		if v := NewVerdict([]Workload{Judge(f)}, Basis{}); v.IsAllClear() || len(v.NotJudged) != 1 || len(Join(v, v).Unchecked) != 1 {
			t.Errorf("without %s: got %+v", name, v)
		}
		f.HasLabel = true
		if w := Judge(f); !slices.Equal(w.Proofs, []Proof{ByLabel}) {
			t.Errorf("without %s, but with the label: got %+v", name, w)
		}
	}
}

// N-413
func TestEditThatOnePoolNeedsSparesThePlatformTeam(t *testing.T) {
	budget, images := changes[rankOf(AddBudget)].Remedy, changes[rankOf(LeaveImages)].Remedy
	spared := Workload{Outcome: Exposed, Remedies: []Remedy{images}, ifEdited: []Remedy{budget}}
	edited := Workload{Outcome: Exposed, Remedies: []Remedy{budget}}
	if got := spared.joinedWith(spared); !slices.Equal(got.Remedies, spared.Remedies) {
		t.Errorf("in two such pools, it gets %q", got.Remedies)
	}
	if got := spared.joinedWith(spared).joinedWith(edited); !slices.Equal(got.Remedies, edited.Remedies) {
		t.Errorf("beside a pool that needs the budget, it gets %q", got.Remedies)
	}
}
