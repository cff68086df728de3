package exposure

import (
	"cmp"
	"slices"
)

// A workload that blocks its node is a threat to the whole pool, because any pod can be on that node when it expires. The risk is remote, and
// only the owner of the blocker can end it. So a verdict counts the neighbours apart (N-541).

// isExposedOnlyByBlocker reports whether the workload is safe as soon as no other workload blocks a node.
func (f Facts) isExposedOnlyByBlocker() bool {
	hasBlocker := f.Blockers != "" || (f.blockingNeighbour != "" && !f.LosesNodes)
	if !hasBlocker || f.keepsNode() || hasCause(f.Forecast, GracePeriod) {
		return false
	}
	f.saveNodes()
	found := f.prove()
	return len(found.unmet) == 0 && found.doubt == ""
}

// blocker returns the object that keeps a drain from ending: a budget, or else the workload itself.
func (f Facts) blocker() string {
	if f.hasClosedBudget() || f.Budget.KeepsFailingPod != "" || f.atAnySize(threat.needsSuccessor) {
		return cmp.Or(f.Budget.Name, f.Name)
	}
	return f.Name
}

// unblockingAction returns the remedy after which the pods no longer keep their node, or noRemedy.
func (f Facts) unblockingAction(remedies []Remedy) Action {
	if !f.keepsNode() {
		return noRemedy
	}
	for _, r := range remedies {
		f.follow(r.Action)
		if !f.keepsNode() {
			return r.Action
		}
	}
	return noRemedy
}

// RestsOnOthers reports whether the remedy only refers to a problem of the NodePool, or to a workload that blocks a node.
func (r Remedy) RestsOnOthers() bool { return r.restsOnOthers }

// Bystanders returns the names of the workloads that need such a remedy.
func (v Verdict) Bystanders() (names []string) {
	for _, w := range v.Workloads {
		if slices.ContainsFunc(w.Remedies, Remedy.RestsOnOthers) {
			names = append(names, w.Name)
		}
	}
	return names
}

// Blockers returns the objects whose remedy frees a node.
func (v Verdict) Blockers() (names []string) {
	for _, w := range v.Workloads {
		if w.unblockedBy != noRemedy {
			names = append(names, w.blocker)
		}
	}
	return names
}

func (w Workload) isExposedOnlyByBlocker() bool { return w.Outcome == Exposed && w.OnlyByBlocker }

func (w Workload) staysExposedOnlyByBlocker() bool {
	return w.staysExposedOnDemand && !w.staysExposedItself
}

// hasOwnRisk reports whether more than a spot notice or a blocked node may interrupt the workload.
func (w Workload) hasOwnRisk() bool {
	return w.Outcome.severity() > Safe.severity() && !w.OnlyBySpot && !w.OnlyByBlocker
}
