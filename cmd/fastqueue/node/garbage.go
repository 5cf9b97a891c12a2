package node

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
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

// A node with little load needs less room for garbage. It gets what its busiest recent second would
// allocate in garbageSeconds: 12 MiB at 2 MiB a second. So collections stay rare at any load.
const (
	garbageSeconds    = 6
	leastGarbageBytes = 11 << 20 // a burst that fills this within a second gets usualGarbageBytes
	// A peak counts for leastPeakSeconds. Memory that went back to the system costs page faults
	// in the next burst, so this time doubles while bursts keep coming, up to mostPeakSeconds.
	leastPeakSeconds = 5
	mostPeakSeconds  = 60
	// leastReleaseBytes is how far the budget must fall to justify extra collections.
	leastReleaseBytes = usualGarbageBytes / 2
)

// garbageBudget decides how much garbage the load justifies. One goroutine owns it.
type garbageBudget struct {
	needs       [mostPeakSeconds]uint64 // bytes for each recent second, the current one first
	peakSeconds int                     // how many of these seconds count
	highest     uint64                  // the highest budget since the last release
	calmSeconds int                     // the time since the last release
}

func newGarbageBudget() *garbageBudget {
	return &garbageBudget{peakSeconds: leastPeakSeconds, calmSeconds: 2 * mostPeakSeconds}
}

// nextSecond ends the current second.
func (b *garbageBudget) nextSecond() {
	copy(b.needs[1:], b.needs[:])
	b.needs[0] = 0
	b.calmSeconds++
	if b.calmSeconds == 2*mostPeakSeconds {
		b.peakSeconds = leastPeakSeconds
	}
}

// update counts new allocations. It returns the budget, and whether to give memory back to the
// system. A collection costs time for each scanned byte, so a node with many of them gets more.
func (b *garbageBudget) update(allocatedBytes, scannedBytes uint64) (bytes uint64, release bool) {
	b.needs[0] += allocatedBytes * garbageSeconds
	peak := slices.Max(b.needs[:b.peakSeconds])
	bytes = min(max(peak, scannedBytes, leastGarbageBytes), usualGarbageBytes)
	b.highest = max(b.highest, bytes)
	if b.highest-bytes < leastReleaseBytes {
		return bytes, false
	}
	clear(b.needs[b.peakSeconds:])
	if b.calmSeconds < mostPeakSeconds {
		b.peakSeconds = min(2*b.peakSeconds, mostPeakSeconds)
	}
	b.highest, b.calmSeconds = bytes, 0
	return bytes, true
}

// limitGarbage adapts the garbage collector to the live memory and the load until ctx ends, unless
// the variable GOGC is set.
func limitGarbage(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	ticker := time.NewTicker(garbageCheckPeriod)
	defer ticker.Stop()
	adaptCollector(ctx, ticker.C)
}

// adaptCollector sets GOGC each second, and after each collection so that a burst gets room at once.
func adaptCollector(ctx context.Context, seconds <-chan time.Time) {
	budget, collected := newGarbageBudget(), nextCollection()
	var allocated, scanned uint64
	for current := 0; ; {
		var heap heapBytes
		select {
		case <-seconds:
			heap = readHeap()
			budget.nextSecond()
		case <-collected:
			heap, collected = readHeap(), nextCollection()
			scanned = heap.scannable
		case <-ctx.Done():
			return
		}
		garbage, release := budget.update(heap.allocated-allocated, scanned)
		allocated = heap.allocated
		// Half the usual garbage needs the same share as twice the live memory.
		if percent := garbagePercent(heap.live * usualGarbageBytes / garbage); percent != current {
			debug.SetGCPercent(percent)
			current = percent
		}
		if release {
			runtime.GC() // a sync.Pool keeps its buffers through one collection
			debug.FreeOSMemory()
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}

type heapBytes struct {
	live      uint64 // at the last collection, with stacks
	scannable uint64 // includes the garbage since the last collection
	allocated uint64 // since the start of the process
}

func readHeap() heapBytes {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/scan/total:bytes"}, {Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	return heapBytes{
		live:      s[0].Value.Uint64() + s[1].Value.Uint64(),
		scannable: s[2].Value.Uint64(),
		allocated: s[3].Value.Uint64(),
	}
}

// garbagePercent returns the value of GOGC for this much live memory, in steps of ten.
func garbagePercent(liveBytes uint64) int {
	return int(min(max(usualGarbageBytes*10/(liveBytes+1)*10, leastGarbageShare), mostGarbageShare))
}
