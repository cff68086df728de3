// Package gaps decides when a workload was without a ready pod (N-313).
package gaps

import (
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/times"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// ReadySince returns since when a workload has had one of its ready pods, or the zero time.
func ReadySince(state *workload.State) (since time.Time) {
	for _, p := range state.Pods {
		if p.Ready {
			since = times.EarlierOf(since, p.Since)
		}
	}
	return since
}
