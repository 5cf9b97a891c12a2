package replica

import (
	"slices"
	"sync"
	"time"
)

const (
	// WriteTimeMemory is how long a write says something about the disk.
	WriteTimeMemory = time.Minute
	// minTimedWrites keeps a single slow write of a quiet cluster from counting.
	minTimedWrites = 5
)

// writeTimes remembers how long the latest appends to the log have taken.
type writeTimes struct {
	mu     sync.Mutex
	latest [31]timedWrite
	next   int
}

type timedWrite struct {
	began time.Time
	took  time.Duration
}

func (w *writeTimes) add(began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.latest[w.next] = timedWrite{began, time.Since(began)}
	w.next = (w.next + 1) % len(w.latest)
}

// WriteMedian returns the usual time of a recent append to the log, or 0 if there were too few.
func (r *Replica) WriteMedian() time.Duration {
	w := &r.logs.times
	w.mu.Lock()
	defer w.mu.Unlock()
	var recent []time.Duration
	for _, write := range w.latest {
		if time.Since(write.began) < WriteTimeMemory {
			recent = append(recent, write.took)
		}
	}
	if len(recent) < minTimedWrites {
		return 0
	}
	slices.Sort(recent)
	return max(time.Microsecond, recent[len(recent)/2])
}
