package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/databases"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// This file asks the controller's own rules how a database with a closed budget can leave (N-515).

// databaseOf does not depend on the policy.
func databaseOf(s *rotation.Snapshot, w *inventory.Workload, now time.Time) exposure.Database {
	kept := w.Kept
	switch {
	case kept == nil:
	case databases.IsPrimary(kept.Pod) && s.WantsStandby(kept.Pod):
		d := exposure.Database{Way: exposure.SwitchesOver}
		if h := s.HindranceTo(kept.Pod, now); h.Lasts() {
			d.Hindrance = h.Why
		} else if h.Passes && len(w.Pods) > 0 {
			d.Doubt = "no standby can take over now, because " + h.Why
		}
		return d
	default:
		return restartUnder(s.OverrideOf(kept.Pod, []pods.Budget{kept.Budget}, now))
	}
	return exposure.Database{}
}

// restartUnder ignores a delay that ends by itself, because the node stays protected meanwhile (N-514).
func restartUnder(o workload.Override) exposure.Database {
	switch {
	case !o.Applies():
		return exposure.Database{}
	case o.Delay.IsUnread:
		return exposure.Database{Way: exposure.Restarts, Doubt: o.Delay.Why + " (" + o.Delay.Remedy + ")"}
	case o.Delay.PreventsReturn:
		return exposure.Database{Way: exposure.Restarts, Hindrance: o.Delay.Why, Repair: o.Delay.Remedy}
	}
	return exposure.Database{Way: exposure.Restarts}
}

func databaseTermsOf(s *rotation.Snapshot) exposure.DatabaseTerms {
	terms := exposure.DatabaseTerms{KarpenterOverrides: s.KarpenterOverridesOnAll(), NeverPaces: s.NodePool.Static}
	if p := validPolicyOf(s); p != nil {
		terms.WaitsForPods, terms.LacksRight = p.WaitForPods, p.OverrideRefused
		terms.Overrides = p.Overrides == rotation.OverridesAlways || (p.Overrides == rotation.OverridesLikeKarpenter && terms.KarpenterOverrides)
		terms.NeverPaces = p.Surgeless || (!p.Way().Paced && !p.PacesByDefault && !p.PaceRefused)
	}
	return terms
}

// asDatabase returns the workload as the verdict about a NodePool judges it.
func (v poolView) asDatabase(r resident) resident {
	if r.database.Way == exposure.SwitchesOver {
		r.Workload = r.AsPrimary()
		r.places = slices.DeleteFunc(slices.Clone(r.places), func(place podPlace) bool { return place.pod != r.Kept.Pod })
		// Karpenter deletes such a pod when its drain begins, and asks no budget.
		if v.gracePeriod != nil && timeToStop(r.Sample) >= *v.gracePeriod {
			r.database.Doubt = fmt.Sprintf("its instances have %s to stop, so a terminationGracePeriod of %s lets Karpenter delete them in spite of their budgets (raise that period, or lower stopDelay)",
				human.Duration(timeToStop(r.Sample)), human.Duration(*v.gracePeriod))
		}
	}
	if r.database.Way == exposure.Restarts && slices.ContainsFunc(r.places, v.isDrainedByKarpenter) {
		r.database = exposure.Database{}
	}
	r.isMoved = v.moves(r, false)
	return r
}

// isDrainedByKarpenter reports whether it is too late for a rotation to move a pod.
func (f *facts) isDrainedByKarpenter(place podPlace) bool {
	return !place.claim.Deleting.IsZero() || f.pool.Nodes[place.claim.NodeName].DisruptionTaint() != ""
}

// moves reports whether the policy gets past the budget of a database. With asSetUp, a pool without a policy counts as having that of tasuki init.
func (v poolView) moves(r resident, asSetUp bool) bool {
	f := exposure.Facts{Replicas: r.Replicas, Pool: v.settings, Installation: v.installation}
	f.Database, f.IsExcepted = r.database, r.isExceptedIn(v.pool, v.now)
	if asSetUp && !f.HasPolicy {
		f = f.WithSetUp()
	}
	return f.IsMovedByPolicy()
}

// findDatabases returns by NodePool what a new policy can do for them.
func findDatabases(pools []*rotation.Snapshot, all []*inventory.Workload, now time.Time) map[string]proposal.Databases {
	all = slices.DeleteFunc(slices.Clone(all), func(w *inventory.Workload) bool { return w.Kept == nil })
	found := map[string]proposal.Databases{}
	for _, s := range pools {
		var own proposal.Databases
		for _, r := range residentsOf(s, all) {
			switch way := databaseOf(s, r.Workload, now).Way; {
			case way == exposure.SwitchesOver:
				own.HasStandby = true
			case way == exposure.Restarts && r.MayBeHeld && s.KarpenterOverridesOnAll():
				own.Overridden = append(own.Overridden, r.Name)
			}
		}
		found[s.NodePool.Name] = own
	}
	return found
}

// notesAboutDatabases names the workloads whose budgets the new policies override.
func notesAboutDatabases(p proposal.Proposal, r proposal.Request) []string {
	var names []string
	for _, s := range r.Pools {
		isNew := r.Kept[s.Governance.Policy.Name] == nil && !slices.Contains(p.LeftOut, s.NodePool.Name)
		if r.IsGentle && isNew && !s.NodePool.Static {
			names = append(names, r.Databases[s.NodePool.Name].Overridden...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	const mostNames = 20
	return []string{"overrideBudgets restarts " + someObjects(names, mostNames) + " in the window, although their budgets forbid that. " +
		"Karpenter would do it at any hour. The price: they restart up to twice as often as by expiry. An owner can refuse with karpenter.sh/do-not-disrupt on the pod"}
}
