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
// the hours, with the defaults of the API server.
func (o Objects) Propose(ctx context.Context, draft v1alpha1.RotationPolicy, hours []proposal.Hours, names []string, now time.Time) (proposal.Proposal, error) {
	if err := o.checkNames(names); err != nil {
		return proposal.Proposal{}, errors.New(err.Error()) // as in PlanPools
	}
	chosen, notes := o.poolsToPropose(names)
	if len(o.NodePools) == 0 {
		return proposal.Proposal{}, errors.New("there is no NodePool to write a policy for")
	}
	if len(chosen) == 0 {
		return proposal.Proposal{}, errors.New("every NodePool has a policy already: name those that should get a new one")
	}
	r, observer := proposal.Request{Hours: hours, Now: now}, o.observer(cluster.DefaultNamespace)
	draft.Name, draft.Spec.NodePoolSelector.Names = "(new)", chosen
	policies := []v1alpha1.RotationPolicy{draft}
	for _, p := range o.Policies {
		p := p.DeepCopy()
		for i, name := range p.Spec.NodePoolSelector.Names {
			if slices.Contains(chosen, name) {
				p.Spec.NodePoolSelector.Names[i] = "" // without any name, it would select all
				notes = append(notes, fmt.Sprintf("RotationPolicy %s names NodePool %s, too: remove the name there, or delete that policy", p.Name, name))
			}
		}
		policies, r.Taken = append(policies, *p), append(r.Taken, p.Name)
	}
	o.Policies = policies
	pools, err := o.pools(ctx, observer, nil, now)
	if err != nil {
		return proposal.Proposal{}, err
	}
	for _, s := range snapshotsToPlan(pools) {
		if slices.Contains(chosen, s.NodePool.Name) {
			r.Pools = append(r.Pools, s)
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

func (o Objects) poolsToPropose(names []string) (chosen, notes []string) {
	if len(names) > 0 {
		return names, nil
	}
	for i := range o.NodePools {
		pool := &o.NodePools[i]
		if has := cluster.PolicyNames(cluster.MostSpecificPolicies(pool, o.Policies)); len(has) > 0 {
			notes = append(notes, fmt.Sprintf("NodePool %s keeps RotationPolicy %s: name the pool to get a new one", pool.Name, strings.Join(has, ", ")))
		} else {
			chosen = append(chosen, pool.Name)
		}
	}
	return chosen, notes
}
