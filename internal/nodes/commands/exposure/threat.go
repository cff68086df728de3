package exposure

import (
	"cmp"
	"slices"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// threat is one drain that meets a workload at one size. Each threat needs a proof.
type threat struct {
	*Facts
	Drain
	isSingle bool
}

// threats has every cause, whatever the NodePool says. A range that begins at one replica meets each cause twice.
func (f *Facts) threats() []threat {
	if f.IsAlwaysOpen || f.staysAway {
		return nil
	}
	drains := append(make([]Drain, 0, 8), f.Forecast...)
	causes := []DrainKind{Consolidation, Drift, Expiry, GracePeriod, Spot, LateRotation}
	if f.HasNoPool {
		causes = []DrainKind{NodeDrain, Spot}
	}
	for _, cause := range causes {
		if !hasCause(f.Forecast, cause) {
			drains = append(drains, Drain{Cause: cause})
		}
	}
	sizes := f.sizes()
	all := make([]threat, 0, len(drains)*len(sizes))
	for _, d := range drains {
		for _, t := range sizes {
			t.Drain = d
			all = append(all, t)
		}
	}
	return all
}

// sizes returns a threat without a drain for one replica, for several, or for both.
func (f *Facts) sizes() (all []threat) {
	if f.Fewest <= 1 {
		all = append(all, threat{Facts: f, isSingle: true})
	}
	if f.Most > 1 {
		all = append(all, threat{Facts: f})
	}
	return all
}

func (t threat) isForeseen() bool { return t.NodeClaim != "" }

// refusal returns what keeps the pods from a rotation, too.
func (t threat) refusal() Refusal {
	if t.IsMovedByPolicy() {
		return Refusal{IsAlways: true}
	}
	if t.isSingle {
		return t.Budget.ForOne
	}
	return t.Budget.ForSeveral
}

// blocker says why a drain may not evict the pods, or is "".
func (t threat) blocker() string { return cmp.Or(t.DoNotDisrupt, t.refusal().Why) }

func (t threat) isAlwaysBlocked() bool { return t.DoNotDisrupt != "" || t.refusal().IsAlways }

// needsSuccessor reports whether the budget of a single replica is closed until a hand-over opens it.
func (t threat) needsSuccessor() bool {
	return t.isSingle && t.refusal().Why != "" && t.Budget.SuccessorOpens && t.canRunTwice()
}

// staysClosed reports whether not even a hand-over opens the budget.
func (t threat) staysClosed() bool { return t.refusal().Why != "" && !t.needsSuccessor() }

func (t threat) blocksNode() bool { return t.DoNotDisrupt != "" || t.staysClosed() }

// holdsNode reports whether the pods keep their node under the present policy and installation.
func (t threat) holdsNode() bool {
	isDrainedByUs := t.isGoverned() && t.MovesPods
	isDrainedGently := !t.HasPolicy && t.HasWebhook && !t.IsAbsent
	isHandedOver := !t.IsExempt && (isDrainedByUs || isDrainedGently)
	waitsInVain := t.needsSuccessor() && !isHandedOver
	return t.IsPinned || t.blocksNode() || waitsInVain
}

// isBlockerForecast reports whether the forecast has the blocked pods. It knows more: a hook or an operator may move them.
func (t threat) isBlockerForecast() bool {
	return t.IsForecast && (t.DoNotDisrupt != "" || t.refusal().IsNow)
}

func (t threat) holdsNodeUnforeseen() bool { return t.holdsNode() && !t.isBlockerForecast() }

func (f *Facts) atAnySize(is func(threat) bool) bool { return slices.ContainsFunc(f.sizes(), is) }

func (f *Facts) hasClosedBudget() bool { return f.atAnySize(threat.staysClosed) }

// isProtected reports whether the owner has asked for what AllowEviction would end.
func (f *Facts) isProtected() bool {
	hasAnnotation := f.DoNotDisrupt != "" || f.OutlastsDrain
	return hasAnnotation || (f.hasClosedBudget() && f.Budget.IsClosedOnPurpose)
}

func (f *Facts) isGoverned() bool { return f.HasPolicy && !f.IsAbsent }

func (f *Facts) canRunTwice() bool {
	return f.NoSecondPod.Code == workload.NoObstacle && !f.EndsWithNode && !f.HasNoSurge
}

// lacksWindow reports whether a rotation can go on after its window even with the label, because no later window has time for it (N-317).
func (f *Facts) lacksWindow() bool {
	rotates := f.Expires || f.ReplacesDrifted
	isNeverInTime := rotates && f.FitNoWindow
	return !f.FinishesInWindow && (f.MustEndLate || isNeverInTime)
}
