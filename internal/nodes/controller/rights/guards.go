package rights

import (
	"context"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// guardInterval is the pause between two searches for rights without their admission policies.
const guardInterval = 2 * time.Minute

// checkGuards also asks for rights that were not promised: the upgrade that has granted them can have failed before it changed any replica.
func (o *Owner) checkGuards(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, g := range cluster.GuardedRights {
		if isGranted, err := o.ask(ctx, g.Right); err == nil {
			o.ShowUnguarded(g.Policy, isGranted && cluster.LacksPolicy(ctx, o.Client, g.Policy))
		}
	}
}
