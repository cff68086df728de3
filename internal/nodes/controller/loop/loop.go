// Package loop has what all loops of the controller share: their access to the cluster, their watches, and the record of failures.
package loop

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// ControllerName names the controller in what it writes.
const ControllerName = "tasuki-controller"

const (
	// IdleInterval and ActiveInterval are the longest pauses between two passes over a NodePool without and with a
	// rotation (N-97). They only matter if an event was lost: events and Decision.Wake start a pass earlier.
	IdleInterval   = time.Minute
	ActiveInterval = 30 * time.Second
	// NextPassDelay is the pause after a write, so that the watch cache can catch up.
	NextPassDelay = 100 * time.Millisecond
)

// Loop is one thing that runs in the controller. Unless it says otherwise, only the leader runs it.
type Loop interface {
	// Register adds the loop and its watches to a manager that has not started.
	Register(ctrl.Manager) error
}

// Env is how a loop reaches the cluster and the clock.
type Env struct {
	cluster.Observer
	Client client.Client // reads from the watch caches, writes to the API server
	Now    func() time.Time
}

// Gate lets loops wait until another one closes the channel. Nobody waits for a nil Gate.
type Gate chan struct{}

// Wait returns an error if ctx ends first.
func (g Gate) Wait(ctx context.Context) error {
	if g == nil {
		return nil
	}
	select {
	case <-g:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Signal wakes one loop after a change that causes no event in the cluster.
type Signal chan event.GenericEvent

// NewSignal returns a Signal that remembers one Send.
func NewSignal() Signal { return make(Signal, 1) }

// Send never waits.
func (s Signal) Send() {
	select {
	case s <- event.GenericEvent{Object: &metav1.PartialObjectMetadata{}}:
	default: // the last one still waits
	}
}
