package agent

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// recheck looks once more at a holder that is being replaced, right before the first call. The attempts of a pool that begin
// together share one look, so that its addresses are not split.
type recheck struct {
	store    claims.Store
	holder   capture.PoolMember
	record   claims.Member // its report, as the decision saw it
	wasAlive bool

	once   sync.Once
	result error
}

// addRechecks gives a recheck to the attempts that take an address from a holder with a fault.
func (a *Agent) addRechecks(begun []*attempt) {
	rechecks := map[capture.PoolMember]*recheck{}
	for _, t := range begun {
		node, isReplaced := a.decision.Replaces[t.action.Key]
		if !isReplaced || t.action.Verb != capture.Assign {
			continue
		}
		holder := capture.PoolMember{Pool: t.action.Key.Pool, Node: string(node)}
		if rechecks[holder] == nil {
			rechecks[holder] = &recheck{
				store: a.store, holder: holder, record: a.reports[holder.Node].record, wasAlive: slices.Contains(a.storeState.Alive, holder.Node),
			}
		}
		t.recheck = rechecks[holder]
	}
}

// refuseIfRecovered returns an error if the holder has come back since the decision. The next pass then decides who keeps the claim.
func (r *recheck) refuseIfRecovered(ctx context.Context) error {
	r.once.Do(func() {
		state, err := r.store.ReadState(ctx)
		if err != nil || !slices.Contains(state.Alive, r.holder.Node) { // the gate reads the store, too, and stops the call if it is down
			return
		}
		record := state.Members[claims.ReportKey(r.holder.Node)]
		if report := claims.ParseReport(record); (record != r.record || !r.wasAlive) && report != nil && report.Pools[r.holder.Pool].ServesAgain() {
			r.result = fmt.Errorf("node %s serves MobilityPool %s again", r.holder.Node, r.holder.Pool)
		}
	})
	return r.result
}
