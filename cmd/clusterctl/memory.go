package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// gcPercent returns the GOGC value for a live heap of that many bytes. By default, Go lets garbage double the heap, which
// wastes hundreds of megabytes with a thousand hosts.
func gcPercent(live uint64) int {
	const mostGarbage, leastPercent = 96 << 20, 25
	return int(min(100, max(leastPercent, 100*mostGarbage/max(live, 1))))
}

// limitGarbage applies gcPercent after each collection.
func limitGarbage() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(gcPercent(live[0].Value.Uint64()))
	runtime.AddCleanup(new(*int), func(struct{}) { limitGarbage() }, struct{}{})
}
