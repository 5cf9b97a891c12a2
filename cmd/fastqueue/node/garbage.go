package node

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go lets garbage grow to the size of all live memory before it collects it. Most memory of a large node belongs to idle connections,
// which make little garbage, so it collects earlier. A small node would collect many times a second under load, so it collects later.
const (
	usualGarbageBytes  = 64 << 20
	leastGarbageShare  = 30 // percent of the live memory
	mostGarbageShare   = 400
	garbageCheckPeriod = time.Second
)

// limitGarbage adapts the garbage collector to the live memory until ctx ends, unless the variable GOGC is set.
func limitGarbage(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	for current := 100; ; {
		select {
		case <-time.After(garbageCheckPeriod):
		case <-ctx.Done():
			return
		}
		metrics.Read(live)
		if percent := garbagePercent(live[0].Value.Uint64() + live[1].Value.Uint64()); percent != current {
			debug.SetGCPercent(percent)
			current = percent
		}
	}
}

// garbagePercent returns the value of GOGC for this much live memory, in steps of ten.
func garbagePercent(liveBytes uint64) int {
	return int(min(max(usualGarbageBytes*10/(liveBytes+1)*10, leastGarbageShare), mostGarbageShare))
}
