package exposure

import "slices"

// No part of tasuki can delay a spot notice. So a verdict counts apart what only a notice can interrupt (N-410).

const acceptedSpot = "only a spot notice can interrupt it"

// Judge returns what can interrupt a workload outside the window, and all that has to change.
func Judge(f Facts) Workload {
	w := f.judge()
	w.staysExposedOnDemand = w.staysExposed
	if !f.MayUseSpot || w.Outcome == Safe || w.Outcome == Accepted {
		return w
	}
	f.MayUseSpot = false
	onDemand := f.judge()
	onDemand.staysExposedOnDemand = onDemand.staysExposed
	switch {
	case !f.AcceptsSpot:
		return w.comparedWith(onDemand)
	case onDemand.Outcome != Safe || !f.isExposedOnSpot():
		return onDemand
	}
	onDemand.Outcome, onDemand.AcceptedBecause, onDemand.OnlyBySpot = Accepted, acceptedSpot, true
	onDemand.Drains = []Drain{{Cause: Spot}}
	return onDemand
}

func (f Facts) isExposedOnSpot() bool {
	f.MayUseSpot = true
	return f.isExposed()
}

// comparedWith marks what the workload would not need on on-demand nodes.
func (w Workload) comparedWith(onDemand Workload) Workload {
	if w.Outcome != Exposed {
		return w
	}
	w.OnlyBySpot = onDemand.Outcome == Safe
	w.staysExposedOnDemand = onDemand.staysExposed || onDemand.Outcome == NotJudged
	w.staysExposedItself = onDemand.staysExposedItself || onDemand.Outcome == NotJudged
	w.OnlyByBlocker = onDemand.OnlyByBlocker
	for i, r := range w.Remedies {
		isNeededAnyway := slices.ContainsFunc(onDemand.Remedies, func(other Remedy) bool { return other.Action == r.Action })
		isAboutNodes := r.Action == UseOnDemand || r.Action == SpreadReplicas || r.Action == UseNodePools || r.Action == RestartPods
		w.Remedies[i].IsOnlyForSpot = w.OnlyBySpot || (isAboutNodes && !isNeededAnyway)
	}
	return w
}

func (w Workload) isExposedOnlyBySpot() bool { return w.Outcome == Exposed && w.OnlyBySpot }

func (w Workload) hasAcceptedSpot() bool { return w.Outcome == Accepted && w.OnlyBySpot }

func (w Workload) staysExposedOnlyBySpot() bool { return w.staysExposed && !w.staysExposedOnDemand }
