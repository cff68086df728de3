// Package health holds the lease of the leader, and says in it whether the leader can work.
package health

import (
	"cmp"
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

const (
	// With this pause, the commands show a fault of the controller within a minute, and also its repair (N-98).
	fitnessInterval = 5 * time.Second
	// refreshAfterFault is how long the status is refreshed after a fault. One pass is not enough: the cache may not show the last status yet.
	refreshAfterFault = 30 * time.Second
)

// Fitness says in the lease why the leader cannot do its work, because it may be unable to write the status of a policy, too.
type Fitness struct {
	Rights     func() cluster.Rights
	Failures   *loop.Failures
	Lease      *Lease
	WakeStatus loop.Signal

	lastFailed time.Time
}

// Register implements loop.Loop.
func (f *Fitness) Register(mgr ctrl.Manager) error { return mgr.Add(f) }

// Start checks until ctx ends.
func (f *Fitness) Start(ctx context.Context) error {
	wait.Until(f.check, fitnessInterval, ctx.Done())
	return nil
}

func (f *Fitness) check() {
	fault := cmp.Or(f.Rights().Missing.Why(), f.Failures.AnyLasting(loop.Policy))
	f.Lease.fault.Store(fault)
	if fault != "" || f.Failures.AnyLasting(loop.Pool) != "" {
		f.lastFailed = time.Now()
	}
	if time.Since(f.lastFailed) < refreshAfterFault { // neither a failure nor its end causes an event
		f.WakeStatus.Send()
	}
}
