package controller

import (
	"context"
	"errors"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// errRightHasCome ends the controller, so that Kubernetes starts it again with hand-overs.
var errRightHasCome = errors.New("the right to hand over pods has been granted since the start: starting again to use it")

// awaitLateRight returns when the controller may patch all pods. The chart grants that last, and after a failed upgrade only with the next one.
// Without a new start, the controller would go on evicting single replicas.
func (r *PoolReconciler) awaitLateRight(ctx context.Context) error {
	quiet := log.IntoContext(ctx, logr.Discard()) // the start has said that it is missing
	err := wait.PollUntilContextCancel(quiet, selfCheckTimeout, true, func(ctx context.Context) (bool, error) {
		return r.mayHandOverIn(ctx, rotation.AllNamespaces), nil
	})
	if err != nil { // the controller ends anyway
		return nil
	}
	return errRightHasCome
}
