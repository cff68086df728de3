package exposure

import (
	"cmp"
	"fmt"
	"slices"
)

// JudgePool judges the workloads of one NodePool. One that holds a node until it expires is a threat to all, because a restart can put any pod there.
func JudgePool(all []Facts) []Workload {
	blocker := slices.IndexFunc(all, Facts.losesNode)
	judged := make([]Workload, len(all))
	for i, f := range all {
		if blocker >= 0 && !f.losesNode() {
			f.blockingNeighbour = all[blocker].Name
		}
		judged[i] = Judge(f)
	}
	return judged
}

// losesNode reports whether the workload costs the pool a node that the forecast does not lose. A pool without a policy is going to get one.
func (f Facts) losesNode() bool {
	if !f.HasPolicy {
		f = f.WithSetUp()
	}
	return !f.RunsElsewhere && !f.ForcesNodes && f.atAnySize(threat.holdsNodeUnforeseen)
}

// judge counts a spot notice like any other drain.
func (f Facts) judge() Workload {
	w := f.newWorkload()
	found := f.prove()
	found.doubt = cmp.Or(f.DownBecause, found.doubt)
	if found.has(Deletion) && (found.has(Consolidation) || found.has(Drift)) { // one of these is under way, which is no news
		f.forget(Deletion)
		found = f.prove()
	}
	switch {
	case len(found.unmet) > 0:
		w.Outcome = Exposed
		w.Drains = found.drains()
		w.Why = found.why()
		w.Remedies, _ = f.cure()
		if withEdits, _ := f.cureBy(evidence.nextRemedy); !slices.Equal(withEdits, w.Remedies) {
			w.ifEdited = withEdits
		}
		w.OnlyByBlocker = f.isExposedOnlyByBlocker()
		w.blocker, w.unblockedBy = f.blocker(), f.unblockingAction(w.Remedies)
		w.staysExposed = f.WithSetUp().isExposed()
		w.staysExposedItself = w.staysExposed && !f.WithSetUp().isExposedOnlyByBlocker()
	case found.doubt != "":
		w.Outcome = NotJudged
		w.Why = found.doubt
		w.Remedies = f.remediesForDoubt()
		if f.Budget.IsStuck && found.doubt == f.Budget.Doubt {
			w.stuckBudget = f.Budget.Name
		}
	default:
		w.Outcome = Safe
		w.Proofs = found.decidingProofs()
		w.NeedsGentleDrains = slices.ContainsFunc(w.Proofs, Proof.isOfGentleDrains) && f.withoutWebhook().isExposed()
	}
	w = withoutGuesses(w, f.Subject, f.MissingRight)
	if w.Outcome == Exposed && f.LabelledByHand != "" {
		w.Why += ", and its next pod will lack the label that pod " + f.LabelledByHand + " has"
	}
	if w.Outcome == Exposed && f.RunsElsewhere {
		w.Why += ", and " + f.describeNodes() + " may take its next pod"
	}
	if w.holdsNode && w.Outcome != Safe && f.Acceptance != "" {
		w.Why += " (accept-gaps does not excuse a pod that keeps its node)"
		return w
	}
	return w.accept(f.Acceptance)
}

func (f Facts) describeNodes() string {
	if f.HasNoPool {
		return "a node that no NodePool owns"
	}
	return "NodePool " + f.NodePool
}

// withoutGuesses names the right that an answer lacks, instead of remedies that an administrator might not get (N-361).
func withoutGuesses(w Workload, s Subject, missingRight string) Workload {
	mayBeAccepted := s.UnreadKind != "" && s.Acceptance == "" && w.Outcome != Safe && !w.holdsNode
	switch {
	case mayBeAccepted:
		w.MissingRight = "get the kind " + s.UnreadKind
		w.Why += ", but its " + s.UnreadKind + " may have accept-gaps"
	case w.Outcome == NotJudged && missingRight != "":
		w.MissingRight = missingRight
	default:
		return w
	}
	w.Outcome = NotJudged
	w.Drains, w.Remedies = nil, nil
	w.OnlyByBlocker, w.unblockedBy = false, noRemedy
	w.isExposedAlone, w.staysExposed = false, false
	return w
}

// newWorkload returns the part of the answer that depends on no proof.
func (f Facts) newWorkload() Workload {
	w := Workload{
		Name: f.Name, Source: f.Source, ReplicaSets: f.ReplicaSets, ErasedByFlux: f.ErasedByFlux, CutShort: f.CutShort,
		HastyBehind: f.Ungated.Name, missingGateLabel: f.Ungated.MissingLabel,
		hasPolicy: f.HasPolicy, hasBudgetHours: f.HasBudgetHours, isAlwaysOpen: f.IsAlwaysOpen,
		holdsNode: f.keepsNode(), BlocksNode: f.Budget.KeepsFailingPod, runsElsewhere: f.RunsElsewhere, isDown: f.DownBecause != "",
	}
	for _, t := range f.sizes() {
		if t.blocksNode() && !t.isBlockerForecast() {
			w.BlocksNode = t.blocker()
		}
		if t.isSingle && t.canRunTwice() {
			w.UnprobedBehind = f.UnprobedBehind
		}
	}
	f.HasPolicy, f.Installation = false, Installation{}
	w.isExposedAlone = f.isExposed()
	return w
}

// keepsNode reports whether the pods keep a drain from ending. A node that no NodePool owns comes back, so a pinned pod does not keep it.
func (f Facts) keepsNode() bool {
	f.IsPinned = f.IsPinned && !f.HasNoPool
	return f.Budget.KeepsFailingPod != "" || f.atAnySize(threat.holdsNode)
}

func (f Facts) withoutWebhook() Facts {
	f.HasWebhook = false
	return f
}

func (f Facts) isExposed() bool {
	return slices.ContainsFunc(f.threats(), func(t threat) bool { return t.prove().hasFailed })
}

// evidence is what the proofs say about all threats to a workload.
type evidence struct {
	proofs []Proof
	unmet  []threat
	doubt  string
}

func (f *Facts) prove() (found evidence) {
	found.doubt = f.doubtAboutDatabase()
	for _, t := range f.threats() {
		best := t.prove()
		switch {
		case best.hasFailed:
			found.unmet = append(found.unmet, t)
		case best.doubt != "":
			found.doubt = cmp.Or(found.doubt, best.doubt)
		case best.proof != NoDrain:
			found.proofs = union(found.proofs, []Proof{best.proof})
		}
	}
	return found
}

// prove returns a proof that holds. Without one, it returns one that may hold, and without that a failure.
func (t threat) prove() attempt {
	best := attempt{hasFailed: true}
	for _, prove := range []func(threat) attempt{threat.proveNoDrain, threat.proveNoGap, threat.proveWindow} {
		a := prove(t)
		if a.hasFailed {
			continue
		}
		if a.doubt == "" {
			return a
		}
		best = a
	}
	return best
}

// proveNoGap tries the proof under which a workload of this size has no gap at any hour.
func (t threat) proveNoGap() attempt {
	hasStandIn := t.Budget.HasStandIn && !t.canRunTwice()
	if t.isSingle && !hasStandIn {
		return t.proveHandOver()
	}
	return t.proveBudget()
}

// decidingProofs names NoDrain only if it stands alone, because every workload needs it against some cause.
func (e evidence) decidingProofs() []Proof {
	if len(e.proofs) == 0 {
		return []Proof{NoDrain}
	}
	return e.proofs
}

func (e evidence) has(cause DrainKind) bool {
	return slices.ContainsFunc(e.unmet, func(t threat) bool { return t.Cause == cause })
}

func (e evidence) drains() (all []Drain) {
	for _, t := range e.unmet {
		all = append(all, t.Drain)
	}
	return slices.Compact(all)
}

func (e evidence) why() string {
	var why string
	for _, t := range e.unmet {
		if why == "" || t.blocksNode() {
			why = cmp.Or(t.proveNoGap().why, why)
		}
	}
	f := e.unmet[0].Facts
	if why == "" && f.Most > 1 {
		why = fmt.Sprintf("scales from 1 to %d replicas", f.Most)
	}
	return cmp.Or(why, "one replica")
}

// cure returns all that a workload needs. It asks the owner for a change only if the platform team cannot protect the workload alone (N-413).
func (f Facts) cure() (remedies []Remedy, cured Facts) {
	remedies, cured = f.cureBy(evidence.nextRemedy)
	if !slices.ContainsFunc(remedies, Remedy.isEdit) {
		return remedies, cured
	}
	ofPlatform, after := f.cureBy(evidence.nextOfPlatform)
	if after.isExposed() {
		return remedies, cured
	}
	return ofPlatform, after
}

// cureBy follows one remedy after the other until each threat has a proof, or until choose finds none.
func (f Facts) cureBy(choose func(evidence) Action) (remedies []Remedy, cured Facts) {
	for range changes {
		next := choose(f.prove())
		isExcused := f.HasNoPool && f.Acceptance != "" && !f.keepsNode()
		if next == noRemedy || isExcused {
			break
		}
		if f.isBetterInNodePool(next) {
			remedies = f.stayAway()
			break
		}
		endsProtection := next == AllowEviction && f.isProtected() && !f.HasNoPool
		remedies = append(remedies, f.follow(next))
		if endsProtection && !f.HasLabel {
			remedies = append(remedies, f.keepUntilWindow()...)
		}
	}
	if f.outgrowsWindows {
		remedies = append(remedies, f.follow(WidenWindows))
	}
	slices.SortStableFunc(remedies, compareRemedies)
	return slices.Compact(remedies), f
}

// isBetterInNodePool reports whether a workload should keep off the nodes that no NodePool owns instead of following a remedy there. A second
// replica would make the remedies for its NodePool needless, and most such workloads cannot have one.
func (f *Facts) isBetterInNodePool(instead Action) bool {
	if instead == AddReplica {
		return f.HasNoPool && (f.IsInNodePool || f.RunsElsewhere)
	}
	return f.HasNoPool && f.RunsElsewhere && instead == UseOnDemand
}

// stayAway asks for an edit only if neither a taint nor a restart keeps the pods on NodePools (N-543).
func (f *Facts) stayAway() []Remedy {
	switch {
	case f.RunsElsewhere && f.TaintHelps:
		return []Remedy{f.follow(TaintOtherNodes)}
	case f.CanMove && !f.RunsElsewhere && !f.MayReturn:
		return []Remedy{f.follow(RestartPods)}
	case f.CanMove && f.TaintHelps:
		return []Remedy{f.follow(TaintOtherNodes), f.follow(RestartPods)}
	}
	return []Remedy{f.follow(UseNodePools)}
}

// keepUntilWindow applies the hold of the policy or else the label, and all without which these keep no pod. Replicas that take no turns also get
// a budget, or they would leave together in the window.
func (f *Facts) keepUntilWindow() (remedies []Remedy) {
	if f.Most > 1 && !f.Budget.Exists && !f.EndsWithNode && f.obstacleToTurns() != "" {
		remedies = append(remedies, f.follow(AddBudget))
	}
	if !f.HasPolicy {
		remedies = append(remedies, f.follow(AddPolicy))
	}
	if f.IsAbsent {
		remedies = append(remedies, f.follow(StartController))
	}
	if f.IsStopped {
		remedies = append(remedies, f.follow(Unfreeze))
	}
	switch {
	case !f.isAlwaysHoldable():
		return append(remedies, f.follow(f.labelAction()))
	case !f.isInHoldingPolicy():
		return append(remedies, f.follow(SetMoveInWindow))
	}
	return remedies
}

// choicesAgainst returns the proofs, the best first. One without a gap comes first. The label comes last, unless the workload needs it anyway.
func (e evidence) choicesAgainst(t threat) []attempt {
	choices := []attempt{t.proveNoGap(), t.proveNoDrain(), t.proveWindow()}
	if t.HasLabel || t.UnlabelledPod != "" || t.reliesOnHold() || e.has(Consolidation) {
		slices.Reverse(choices[1:])
	}
	return choices
}

// nextOfPlatform is nextRemedy among the proofs that need no owner. SaveNode does not count, because it may need the owner of a neighbour.
func (e evidence) nextOfPlatform() (next Action) {
	for _, t := range e.unmet {
		choices := e.choicesAgainst(t)
		chosen := slices.IndexFunc(choices, func(a attempt) bool { return !a.isHopeless && !a.needsOwner && a.remedy != SaveNode })
		if chosen < 0 || t.mustOnlyLetGo() {
			return noRemedy
		}
		next = earlierOf(next, choices[chosen].remedy)
	}
	return next
}

// nextRemedy chooses for each threat the first proof that remedies can complete.
func (e evidence) nextRemedy() (next Action) {
	for _, t := range e.unmet {
		choices := e.choicesAgainst(t)
		chosen := slices.IndexFunc(choices, func(a attempt) bool { return !a.isHopeless })
		if t.mustOnlyLetGo() {
			choices[0] = attempt{}
			t.needEviction(&choices[0])
			chosen = 0
		}
		if chosen >= 0 {
			next = earlierOf(next, choices[chosen].remedy)
		}
	}
	return next
}

// mustOnlyLetGo reports whether a drain has to get past the pods before any other remedy: they are down, or their owner accepts their gaps.
func (t threat) mustOnlyLetGo() bool {
	return t.Budget.KeepsFailingPod != "" || (t.HasNoPool && t.Acceptance != "" && t.blocksNode())
}

// remediesForDoubt returns the first remedy that gives the workload a proof.
func (f Facts) remediesForDoubt() []Remedy {
	var choices []Action
	if f.isAlwaysHoldable() && f.HasPolicy {
		choices = append(choices, SetMoveInWindow)
	}
	if f.Most > 1 && !f.Budget.Exists && !f.HasOneReady {
		choices = append(choices, AddBudget)
	}
	if !f.HasNoPool {
		choices = append(choices, f.labelAction())
	}
	for _, choice := range choices {
		after := f
		remedy := after.follow(choice)
		if f.DownBecause == "" && after.prove().doubt == "" {
			return []Remedy{remedy}
		}
	}
	return nil
}
