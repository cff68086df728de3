package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

// A command holds all pods of the cluster, and reading them makes several times as much garbage. So a small heap may grow much between
// garbage collections, which saves time, and a large one only a little.
const (
	leastGrowth, mostGrowth = 60, 200 // percent, as in GOGC
	modestHeap              = 300e6   // bytes
)

// heapGrowth returns the value of GOGC for a heap with so many live bytes.
func heapGrowth(live uint64) int {
	untilModest := 100*modestHeap/float64(max(live, 1)) - 100
	return int(min(max(untilModest, leastGrowth), mostGrowth))
}

// paceCollector applies heapGrowth from now on, unless the user has set GOGC.
var paceCollector = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		adjustGrowth()
	}
})

// adjustGrowth runs again after each garbage collection.
func adjustGrowth() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(heapGrowth(live[0].Value.Uint64()))
	garbage := new(*byte)
	runtime.AddCleanup(garbage, func(struct{}) { adjustGrowth() }, struct{}{})
}
