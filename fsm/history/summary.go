package history

import (
	"cmp"
	"time"
)

// Totals count the attempts of a queue.
type Totals struct {
	Done, Failed uint64
	RunMS        uint64 // of the attempts in Done
}

// Add adds other totals.
func (t *Totals) Add(other Totals) {
	*t = Totals{t.Done + other.Done, t.Failed + other.Failed, t.RunMS + other.RunMS}
}

// MeanRun returns the average time of a successful attempt, or 0 if there is none.
func (t Totals) MeanRun() time.Duration {
	return time.Duration(float64(t.RunMS) / float64(max(1, t.Done)) * float64(time.Millisecond))
}

func (e *Events) totals() Totals { return Totals{uint64(e.Done), uint64(e.Failed), e.RunMS} }

// Streak counts the retries of a queue that have failed since its last successful job.
type Streak struct {
	Retries uint32
	SinceMS int64 // when the first of them failed
}

func (h *History) updateStreak(queue string, a *Activity, nowMS int64) {
	if a.Done > 0 {
		delete(h.streaks, queue)
	}
	if a.FailedRetries == 0 {
		return
	}
	if h.streaks == nil {
		h.streaks = map[string]Streak{}
	}
	s := h.streaks[queue]
	h.streaks[queue] = Streak{s.Retries + a.FailedRetries, cmp.Or(s.SinceMS, nowMS)}
}

// Streak returns the current streak of a queue.
func (h *History) Streak(queue string) Streak {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.streaks[queue]
}

// Totals returns the attempts of a queue that this process has recorded. A loaded history starts
// at 0, because Prometheus would count everything again if a crash set a counter back a little.
func (h *History) Totals(queue string) Totals {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.queues[queue]; s != nil {
		return s.totals
	}
	return Totals{}
}

// Recent returns the attempts of a queue in the last minutes, including the current one.
func (h *History) Recent(now time.Time, minutes int, queue string) (sum Totals) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s, first := h.queues[queue], now.UnixMilli()/minuteMS-int64(minutes)+1
	if s == nil {
		return sum
	}
	for i := len(s.samples) - 1; i >= 0 && int64(s.samples[i].Minute) >= first; i-- {
		sum.Add(s.samples[i].totals())
	}
	return sum
}
