package controller

import (
	"sync"
	"time"
)

// lastingFailure is how long all passes over a NodePool must have failed before people hear of it. A lost answer needs nobody.
const lastingFailure = 20 * time.Second

// failedPasses remembers the NodePools whose passes end with an error, such as a refused read. The commands read the cluster with the
// rights of their user, and would find nothing in the way.
type failedPasses struct{ byPool sync.Map } // of failedSeries; only the pass over a NodePool writes its entry

type failedSeries struct {
	first, last time.Time
	why         string
}

// record notes how a pass has ended.
func (f *failedPasses) record(pool string, err error, now time.Time) {
	if err == nil {
		f.byPool.Delete(pool)
		return
	}
	series := failedSeries{now, now, err.Error()}
	if before, ok := f.byPool.Load(pool); ok {
		series.first = before.(failedSeries).first
	}
	f.byPool.Store(pool, series)
}

// lasting returns the last error of a NodePool whose passes have failed for lastingFailure, or "".
func (f *failedPasses) lasting(pool string) string {
	value, _ := f.byPool.Load(pool)
	if series, _ := value.(failedSeries); series.last.Sub(series.first) >= lastingFailure {
		return series.why
	}
	return ""
}

// anyLasting returns one of the lasting errors, or "". It is the same one as long as they stay.
func (f *failedPasses) anyLasting() (why string) {
	for name := range f.byPool.Range {
		why = max(why, f.lasting(name.(string)))
	}
	return why
}

// whyPoolFails returns what the status of a policy says about a NodePool, or "".
func (r *PoolReconciler) whyPoolFails(pool string) string {
	if why := r.failures.lasting(pool); why != "" {
		return why
	}
	value, _ := r.lastErrors.Load(pool)
	why, _ := value.(string)
	return why
}
