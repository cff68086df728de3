package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/proposal"
)

// Propose finds policies for these NodePools, or for all without a policy if there are no names. The draft is proposal.Draft of
// the hours, with the defaults of the API server. A pool that has a policy keeps it, with the new hours.
func (o Objects) Propose(ctx context.Context, draft v1alpha1.RotationPolicy, hours []proposal.Hours, names []string, maxAge time.Duration, now time.Time) (proposal.Proposal, error) {
	if err := o.checkNames(names); err != nil {
		return proposal.Proposal{}, errors.New(err.Error()) // as in PlanPools
	}
	chosen, notes := o.poolsToPropose(names)
	if len(o.NodePools) == 0 {
		return proposal.Proposal{}, errors.New("there is no NodePool to write a policy for")
	}
	if len(chosen) == 0 {
		return proposal.Proposal{}, errors.New("every NodePool has a policy already: name those whose policy should get the new hours")
	}
	r, observer := proposal.Request{Hours: hours, MaxAge: maxAge, Now: now, Kept: map[string]proposal.Kept{}}, o.observer(cluster.DefaultNamespace)
	o.Policies = slices.Clone(o.Policies)
	for _, p := range o.Policies {
		r.Taken = append(r.Taken, p.Name)
	}
	without, err := o.changeHours(draft.Spec, chosen, r.Kept)
	if err != nil {
		return proposal.Proposal{}, err
	}
	if draft.Name, draft.Spec.NodePoolSelector.Names = "(new)", without; len(without) > 0 {
		o.Policies = append(o.Policies, draft)
	}
	pools, err := o.pools(ctx, observer, nil, now)
	if err != nil {
		return proposal.Proposal{}, err
	}
	for _, s := range snapshotsToPlan(pools) {
		if p := s.Governance.Policy; slices.Contains(chosen, s.NodePool.Name) {
			r.Pools = append(r.Pools, s)
		} else if p != nil && r.Kept[p.Name] != nil {
			r.Pools, notes = append(r.Pools, s), append(notes, fmt.Sprintf("RotationPolicy %s also governs NodePool %s, which gets the new hours, too", p.Name, s.NodePool.Name))
		} else {
			r.Others = append(r.Others, s)
		}
	}
	if o.index == nil || o.index.budgetsError != nil || len(o.Pods) == 0 {
		notes = append(notes, "without pods and PodDisruptionBudgets, it is not known which workloads will hold up a node")
	}
	var out proposal.Proposal
	err = answer(ctx, pools, func() { out = proposal.Propose(r) })
	out.Notes = append(out.Notes, notes...)
	return out, err
}

// changeHours gives the hours of the draft to the policies of these pools, and adds them to kept. It returns the pools without a policy.
func (o Objects) changeHours(draft v1alpha1.RotationPolicySpec, pools []string, kept map[string]proposal.Kept) (without []string, err error) {
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		switch has := cluster.MostSpecificPolicies(pool, o.Policies); {
		case !slices.Contains(pools, pool.Name):
		case len(has) == 0:
			without = append(without, pool.Name)
		case len(has) > 1:
			return nil, fmt.Errorf("RotationPolicies %s tie for NodePool %s: narrow one of their selectors first", strings.Join(cluster.PolicyNames(has), " and "), pool.Name)
		default:
			has[0].Spec.MaintenanceWindows = draft.MaintenanceWindows
			if kept[has[0].Name], err = keepPolicy(has[0], draft); err != nil {
				return nil, fmt.Errorf("RotationPolicy %s: %w", has[0].Name, err)
			}
		}
	}
	return without, nil
}

func (o Objects) poolsToPropose(names []string) (chosen, notes []string) {
	if len(names) > 0 {
		return names, nil
	}
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		if has := cluster.PolicyNames(cluster.MostSpecificPolicies(pool, o.Policies)); len(has) > 0 {
			notes = append(notes, fmt.Sprintf("NodePool %s keeps RotationPolicy %s: name the pool to give that policy the new hours", pool.Name, strings.Join(has, ", ")))
		} else {
			chosen = append(chosen, pool.Name)
		}
	}
	return chosen, notes
}
