package controller

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// With these pauses, the commands show a fault of the controller within a minute, and also its repair (N-98).
const (
	fitnessInterval = 5 * time.Second
	rightsInterval  = 30 * time.Second
)

// fitness finds out whether the leader can do its work. If not, it may be unable to write the status of a policy, too, so it also says that
// in its lease. A nil fitness finds no fault.
type fitness struct {
	pools         *PoolReconciler
	rights        *selfCheck
	evictions     *evictionRight
	lease         *leaderLease
	refreshStatus func() // starts a pass over all policies

	missing      atomic.Value // the last result of rights
	statusWrites failedPasses // by the name of the policy
	lastFailed   time.Time
}

// Start checks until ctx ends.
func (f *fitness) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, f.check, fitnessInterval)
	return nil
}

func (f *fitness) check(ctx context.Context) {
	missing := f.rights.result(ctx)
	if missing == "" && f.missingRights() != "" { // else the errors from before the repair would be published now
		f.pools.failures.byPool.Clear()
		f.pools.lastErrors.Clear()
		f.statusWrites.byPool.Clear()
		f.evictions.forget()
	}
	f.missing.Store(missing)
	fault := cmp.Or(missing, f.statusWrites.anyLasting())
	f.lease.fault.Store(fault)

	if fault != "" || f.pools.failures.anyLasting() != "" {
		f.lastFailed = time.Now()
	}
	// Neither a failure nor its end causes an event. One pass after the end is not enough: the cache may not show the last status yet.
	if time.Since(f.lastFailed) < rightsInterval {
		f.refreshStatus()
	}
}

func (f *fitness) missingRights() string {
	if f == nil {
		return ""
	}
	why, _ := f.missing.Load().(string)
	return why
}

// observing returns a reconciler that notes how each pass over the status of a policy ends.
func (f *fitness) observing(status reconcile.Reconciler) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
		result, err := status.Reconcile(ctx, req)
		f.statusWrites.record(req.Name, err, time.Now())
		return result, err
	})
}
