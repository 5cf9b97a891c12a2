// Package history keeps one sample for each minute and queue in memory, for GET /v1/history and the console.
//
// The history is not part of the replicated state and changes no result. Its times come from log entries, so a node that applies
// old entries adds them to the right minutes. A queue has no sample for a minute in which it did not change.
//
// A node saves its history with Encode, together with the index of the last log entry in it.
//
// The goroutine that applies entries writes the history, and any goroutine may read it.
package history

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// MaxMinutes is how far the history reaches back if there is enough memory.
const MaxMinutes = 24 * 60

const (
	minuteMS = 60_000

	// These limits keep the history within 32 MiB.
	maxSamples = 120_000
	maxTimed   = 4_000 // queues with percentiles in one minute
)

// States has the number of messages in each state.
type States struct{ Delayed, Ready, Leased, Dead uint32 }

// Events counts what happened to messages.
type Events struct {
	Sent, Deleted, Failed, Died uint32

	Done  uint32 // jobs that a worker has completed. Deleted also counts cancelled ones
	RunMS uint64 // that their last attempts took together
}

func (e *Events) add(other Events) {
	*e = Events{e.Sent + other.Sent, e.Deleted + other.Deleted, e.Failed + other.Failed, e.Died + other.Died,
		e.Done + other.Done, e.RunMS + other.RunMS}
}

// Times are percentiles of how long jobs waited and ran, in milliseconds.
type Times struct{ WaitP50, WaitP99, RunP50, RunP99 uint32 }

// Activity is what happened in a queue since the last call of Record.
type Activity struct {
	Events
	Waited, Ran []Duration

	FailedRetries uint32   // after the last job in Done
	Releases      []string // of workers that took jobs. Known ones can be left out
}

// Sample describes one minute.
type Sample struct {
	Start   time.Time
	Seconds float64 // that it covers. The first and the last minute are incomplete
	States          // at its end
	Events
	Times
}

// stored is the short form of a sample.
type stored struct {
	Minute uint32 // since 1970
	States
	Events
	Times
}

// series is the history of one queue.
type series struct {
	samples []stored // from oldest to newest
	timings *timings // of the current minute; nil: none

	totals   Totals
	releases []Release // from oldest to newest
}

// History has the samples of all queues. The zero value is empty.
type History struct {
	updating sync.Mutex // held during Update, and taken before mu
	index    atomic.Uint64

	mu       sync.Mutex
	queues   map[string]*series
	streaks  map[string]Streak // few queues have one, so this map is much faster to read than queues
	sinceMS  int64
	minute   uint32 // of the newest sample
	timed    int    // series with timings
	releases int    // of all series
}

// Record adds the activity of a queue and resets it. The time must not run backwards.
func (h *History) Record(queue string, nowMS int64, states States, a *Activity) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.queues == nil {
		h.queues, h.sinceMS = map[string]*series{}, nowMS
	}
	if minute := uint32(nowMS / minuteMS); minute != h.minute {
		h.begin(minute)
	}
	s := h.queues[queue]
	if s == nil {
		s = &series{}
		h.queues[queue] = s
	}
	if n := len(s.samples); n == 0 || s.samples[n-1].Minute != h.minute {
		s.samples = append(s.samples, stored{Minute: h.minute})
	}
	current := &s.samples[len(s.samples)-1]
	current.States = states
	current.add(a.Events)
	s.totals.Add(a.totals())
	h.updateStreak(queue, a, nowMS)
	if states.Delayed+states.Ready+states.Leased == 0 { // a job that fails days later begins another streak
		delete(h.streaks, queue)
	}
	for _, name := range a.Releases {
		h.addRelease(s, name, nowMS)
	}
	if s.timings == nil && len(a.Waited)+len(a.Ran) > 0 && h.timed < maxTimed {
		s.timings = &timings{}
		h.timed++
	}
	if s.timings != nil {
		s.timings.add(a)
	}
	*a = Activity{}
}

// Forget removes a queue.
func (h *History) Forget(queue string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.queues[queue]; s != nil {
		h.releases -= len(s.releases)
	}
	delete(h.queues, queue)
	delete(h.streaks, queue)
}

// begin ends the current minute, and removes the oldest ones if there are too many.
func (h *History) begin(minute uint32) {
	h.minute, h.timed = minute, 0
	for _, s := range h.queues {
		s.updateTimes()
		s.timings = nil
	}
	first := max(uint32(h.sinceMS/minuteMS), minute-min(minute, MaxMinutes))
	for h.trim(first) > maxSamples && first < minute {
		first += max(1, (minute-first)/8)
	}
	h.sinceMS = max(h.sinceMS, int64(first)*minuteMS)
}

// trim removes the samples that no minute from first on needs, and returns how many remain.
func (h *History) trim(first uint32) (remaining int) {
	for _, s := range h.queues {
		if needed := s.from(first); len(needed) < len(s.samples) {
			s.samples = slices.Clone(needed)
		}
		remaining += len(s.samples)
	}
	return remaining
}

// from returns the samples from the one on that has the states of a minute.
func (s *series) from(minute uint32) []stored {
	i := len(s.samples) - 1
	for i > 0 && s.samples[i].Minute > minute { // most callers want few minutes, and a binary search would read more memory
		i--
	}
	return s.samples[max(0, i):]
}

func (s *series) updateTimes() {
	if s.timings != nil {
		s.samples[len(s.samples)-1].Times = s.timings.percentiles()
	}
}

// Queues returns the names of all queues, in any order.
func (h *History) Queues() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.queues))
}

// Samples returns the last minutes of some queues together, from oldest to newest. There is at least the current minute. The
// percentiles are those of the slowest queue.
func (h *History) Samples(now time.Time, minutes int, queues ...string) []Sample {
	return h.SamplesIn(nil, now, minutes, queues...)
}

// SamplesIn is Samples, but overwrites a buffer if that is large enough.
func (h *History) SamplesIn(buffer []Sample, now time.Time, minutes int, queues ...string) []Sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	nowMS := now.UnixMilli()
	sinceMS := min(h.sinceMS, nowMS)
	if h.queues == nil {
		sinceMS = nowMS
	}
	first := max(sinceMS/minuteMS, nowMS/minuteMS-int64(minutes)+1)
	out := append(buffer[:0], make([]Sample, nowMS/minuteMS-first+1)...)
	for _, name := range queues {
		if s := h.queues[name]; s != nil {
			s.addTo(out, first)
		}
	}
	for i := range out {
		start := (first + int64(i)) * minuteMS
		out[i].Start, out[i].Seconds = time.UnixMilli(start), float64(min(nowMS, start+minuteMS)-max(sinceMS, start))/1000
		if i > 0 {
			out[i].change(States{}, out[i-1].States)
		}
	}
	return out
}

// addTo adds the events of a queue and the changes of its states, so a queue costs nothing for minutes without a sample.
func (s *series) addTo(out []Sample, first int64) {
	s.updateTimes()
	var before States
	for _, one := range s.from(uint32(first)) {
		i := int(int64(one.Minute) - first)
		to := &out[min(max(i, 0), len(out)-1)]
		to.change(before, one.States)
		before = one.States
		if i >= 0 {
			to.add(one.Events)
			to.Times = Times{max(to.WaitP50, one.WaitP50), max(to.WaitP99, one.WaitP99), max(to.RunP50, one.RunP50), max(to.RunP99, one.RunP99)}
		}
	}
}

// change adds a difference. A negative one wraps around, and the sum is right again in the end.
func (s *States) change(from, to States) {
	s.Delayed += to.Delayed - from.Delayed
	s.Ready += to.Ready - from.Ready
	s.Leased += to.Leased - from.Leased
	s.Dead += to.Dead - from.Dead
}
