package pressure

import "sync"

const (
	// growthShare is the part of the last reserve that the workers of a queue may store through one node.
	growthShare = 128
	// recordBytes is the space that a step, result or error takes besides its text.
	recordBytes = 64
)

// Growth finds the queues whose deliveries should stop, because their workers fill the disk.
//
// A step whose result is rejected has had its effect and can run again, so it is better to deliver no job.
// But other queues must continue, because their deletes free the space. From the stage NoNewJobs on,
// a node therefore counts the steps, results and errors of each queue. With a reserve of 1 GiB, a
// queue stops after 8 MiB of them, or after the first rejected one. All counters are reset when free
// space rises above its value at the last reset, so deliveries continue while the disk is emptying.
//
// The zero value is ready to use, by any goroutine.
type Growth struct {
	mu        sync.Mutex
	freeShare float64           // when counting began
	limit     uint64            // bytes
	stored    map[string]uint64 // bytes by queue; nil before the stage NoNewJobs
	sent      map[string]uint64 // likewise for small new jobs
}

// Observe records the share of the last reserve that is free now.
func (g *Growth) Observe(freeShare float64, reserveBytes uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case StageOf(freeShare) == Normal:
		g.stored, g.sent = nil, nil
	case g.stored == nil || freeShare > g.freeShare:
		g.stored, g.freeShare, g.limit = map[string]uint64{}, freeShare, reserveBytes/growthShare
		g.sent = map[string]uint64{}
	}
}

// Add counts a write to an existing queue, and reports whether that stops the queue.
func (g *Growth) Add(w Write, rejected bool) (stops bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stored == nil || g.stored[w.Queue] > g.limit {
		return false
	}
	g.stored[w.Queue] += uint64(w.OutputBytes) + recordBytes
	if rejected {
		g.stored[w.Queue] += g.limit
	}
	return g.stored[w.Queue] > g.limit
}

// Admit counts the small new jobs of a write, unless its queue has sent too many. They have a counter
// of their own, so a runaway waits, and the other jobs of its queue are still delivered.
func (g *Growth) Admit(w Write) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.sent == nil {
		return true
	}
	total := g.sent[w.Queue] + uint64(w.JobBytes)
	if total <= g.limit {
		g.sent[w.Queue] = total
	}
	return total <= g.limit
}

// Stopped reports whether a queue should deliver nothing.
func (g *Growth) Stopped(queue string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stored[queue] > g.limit
}
