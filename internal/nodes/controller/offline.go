package controller

import (
	"github.com/tasuki-io/tasuki/internal/nodes/controller/announce"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/loop"
)

// Offline is a replica without a manager. Its caller runs each pass, so a simulation can use the loops as the product wires them.
type Offline struct{ *replica }

// NewOffline returns a replica whose loops do not wait for the first sweep.
func NewOffline(env *loop.Env, o Options, announcer *announce.Announcer) *Offline {
	r := newReplica(env, o)
	r.announcer = announcer
	r.swept = nil
	return &Offline{r}
}

// Loops returns new loops that share the parts of this replica.
func (o *Offline) Loops() []loop.Loop { return o.loops(nil) }
