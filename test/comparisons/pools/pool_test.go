package pools

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// kind is a kind of workload.
type kind struct {
	name     string
	nodes    int // before the change
	Replicas int
	Milli    int // of a pod; 0 means no requests

	Requirement kit.PoolChange // may be nil
	Budget      bool           // a PodDisruptionBudget lets one pod go at a time
}

var onlySmall = kit.Require(corev1.LabelInstanceTypeStable, "small")

// method is who replaces the nodes.
type method string

const (
	byPace  method = "paced"
	byDrift method = "drift"
)

// pool is one kind with one method.
type pool struct {
	kind
	Method  method
	changed time.Time // zero before the change

	NodeBudget string // of the NodePool; "" is 10%
	Host       *pool  // whose nodes the pods use; nil if it has its own
}

// Name is that of the NodePool and of the namespace.
func (p *pool) Name() string { return p.name + "-" + string(p.Method) }

func (p *pool) Image() string {
	if p.changed.IsZero() {
		return "v1"
	}
	return "v2"
}
