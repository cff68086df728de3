package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/proposal"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
)

// Propose finds policies for these NodePools, or for all without a policy if there are no names. The draft is proposal.Draft of
// the hours, with the defaults of the API server. A pool that has a policy keeps it, with the new hours.
func (o Objects) Propose(ctx context.Context, draft v1alpha1.RotationPolicy, names []string, r proposal.Request) (proposal.Proposal, error) {
	if err := o.checkNames(names); err != nil {
		return proposal.Proposal{}, errors.New(err.Error()) // as in PlanPools
	}
	if len(o.NodePools) == 0 {
		return proposal.Proposal{}, errors.New("there is no NodePool to write a policy for")
	}
	observer, lacksRights := o.Observer(cluster.DefaultNamespace), r.IsGentle && !o.MayMovePods()
	if r.Kept = map[string]proposal.Kept{}; r.IsGentle {
		observer.MayHandOver, observer.MayEvict = true, func() bool { return true }
		observer.MayDelete = observer.MayEvict
	}
	o.Policies = slices.Clone(o.Policies)
	for _, p := range o.Policies {
		r.Taken = append(r.Taken, p.Name)
	}
	changes := map[string][]string{} // by policy; they are told only if it is printed
	without, notes, err := o.changeHours(draft.Spec, names, r.IsGentle, r.Kept, changes)
	if err != nil {
		return proposal.Proposal{}, err
	}
	if len(names)+len(without) == 0 {
		return proposal.Proposal{}, errors.New("every NodePool has a policy already: to change the hours of a policy, name its NodePools, as in tasuki init NODEPOOL --window HOURS")
	}
	if draft.Name, draft.Spec.NodePoolSelector.Names = "(new)", without; len(without) > 0 {
		o.Policies = append(o.Policies, draft)
	}
	pools, err := o.pools(ctx, observer, nil, r.Now)
	if err != nil {
		return proposal.Proposal{}, err
	}
	for _, s := range snapshotsToPlan(pools) {
		if p := s.Governance.Policy; slices.Contains(names, s.NodePool.Name) || slices.Contains(without, s.NodePool.Name) {
			r.Pools = append(r.Pools, s)
		} else if p != nil && r.Kept[p.Name] != nil {
			r.Pools = append(r.Pools, s)
			changes[p.Name] = append(changes[p.Name], fmt.Sprintf("RotationPolicy %s also governs NodePool %s, which gets the new hours, too", p.Name, s.NodePool.Name))
		} else {
			r.Others = append(r.Others, s)
		}
	}
	if o.Index == nil || o.Index.BudgetsError != nil || len(o.Pods) == 0 {
		notes = append(notes, "without pods and PodDisruptionBudgets, it is not known which workloads will hold up a node")
	}
	for _, p := range pools { // a later read would repeat the whole search
		if _, err := p.survey(ctx, question{pools: names, from: r.Now}); err != nil {
			return proposal.Proposal{}, err
		}
	}
	var all inventory.Inventory
	if o.Index != nil {
		if all, err = o.listWorkloads(ctx, r.Now); err != nil {
			return proposal.Proposal{}, err
		}
	}
	r.Starts = findStarts(r.Pools, r.IsGentle, all.Workloads)
	if err := answer(ctx, pools, func() { r.Databases = findDatabases(r.Pools, all.Workloads, r.Now) }); err != nil {
		return proposal.Proposal{}, err
	}
	var out proposal.Proposal
	err = answer(ctx, pools, func() { out = proposal.Propose(r) })
	if price := priceOfNewPolicies(out, r, all.Workloads); price.WouldKeep > 0 {
		notes = append(notes, price.String()+" moveInWindow.exceptNamespaces leaves namespaces out")
	}
	notes = slices.Concat(notes, o.notesAboutJobs(out, r, all.Workloads), notesAboutDatabases(out, r))
	if lacksRights && slices.ContainsFunc(o.Pods, cluster.MovesPods) {
		notes = append(notes, "the controller lacks the rights to move pods: "+finding.RestoreRights)
	} else if lacksRights && len(out.Policies) > 0 {
		notes = append(notes, "this policy needs controller.gentleDrains=true or controller.movePods=true in the chart; only gentleDrains lets Jobs finish")
	}
	if o.FromFiles && slices.ContainsFunc(out.Policies, func(p proposal.Policy) bool { return r.Kept[p.Name] == nil }) {
		notes = append(notes, "files may not show all policies of your cluster, and a new one can replace one or tie with it: check with tasuki plan --policy FILE")
	}
	for _, p := range out.Policies {
		out.Notes = append(out.Notes, changes[p.Name]...)
	}
	out.Notes = append(out.Notes, notes...)
	return out, err
}

// changeHours gives the hours of the draft to the policies of the named pools, and adds them to kept and changes. It returns the pools that need a new policy.
func (o Objects) changeHours(draft v1alpha1.RotationPolicySpec, names []string, movesPods bool, kept map[string]proposal.Kept, changes map[string][]string) (without, notes []string, err error) {
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		switch has := cluster.MostSpecificPolicies(pool, o.Policies); {
		case !isChosen(names, pool.Name):
		case len(has) == 0:
			without = append(without, pool.Name)
		case len(names) == 0:
			notes = append(notes, fmt.Sprintf("NodePool %s keeps RotationPolicy %s: name the pool to give that policy the new hours", pool.Name, strings.Join(cluster.PolicyNames(has), ", ")))
		case len(has) > 1:
			return nil, nil, fmt.Errorf("RotationPolicies %s tie for NodePool %s: narrow one of their selectors first", strings.Join(cluster.PolicyNames(has), " and "), pool.Name)
		default:
			has[0].Spec.MaintenanceWindows = draft.MaintenanceWindows
			if kept[has[0].Name] == nil {
				note := "this replaces RotationPolicy " + has[0].Name
				if movesPods {
					note += turnOnMoves(&has[0].Spec)
				}
				changes[has[0].Name] = []string{note}
			}
			if kept[has[0].Name], err = keepPolicy(has[0], draft); err != nil {
				return nil, nil, fmt.Errorf("RotationPolicy %s: %w", has[0].Name, err)
			}
		}
	}
	return without, notes, nil
}

// turnOnMoves lets a policy move pods without a gap. It returns what has changed, as the end of a sentence.
func turnOnMoves(spec *v1alpha1.RotationPolicySpec) string {
	switch s := &spec.Surge; {
	case s.Mode == v1alpha1.SurgeNever:
		return ", which cannot move pods without a gap, because its surge.mode is Never"
	case !ptr.Deref(s.PacedDrain.Enabled, false) || !ptr.Deref(s.RestartSingleReplicas.Enabled, false):
		s.PacedDrain.Enabled, s.RestartSingleReplicas.Enabled = new(true), new(true)
		return ", and turns on surge.pacedDrain and surge.restartSingleReplicas; --move-pods=false leaves them as they are"
	}
	return ""
}
