package moves

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

// memoryInterval is how long a NodePool has to have its policy until a replica would remember that.
const memoryInterval = 20 * time.Second

// PolicyMemory keeps the FormerPolicies of a replica up to date, if it has them. It reads only the cache.
type PolicyMemory struct{ *loop.Env }

// Register implements loop.Loop.
func (m *PolicyMemory) Register(mgr ctrl.Manager) error {
	if m.FormerPolicies == nil {
		return nil
	}
	return mgr.Add(m)
}

// NeedLeaderElection is false, because every replica answers evictions.
func (m *PolicyMemory) NeedLeaderElection() bool { return false }

// Start refreshes until ctx ends.
func (m *PolicyMemory) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := m.FormerPolicies.Refresh(ctx, m.Cache, m.Now()); err != nil {
			log.FromContext(ctx).V(1).Info("the policies of the NodePools are not noted", "because", err.Error())
		}
	}, memoryInterval)
	return nil
}
