package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A rate limits the deliveries of a queue, or the messages of a task, in every period of one second. Each event counts against
// the limit for a second. Events in the same burstMS share a record and count from the last of them, so there are few records at
// any rate, and at most 2 % of the rate is lost.

const (
	burstMS = 20

	// burstLevel is the level of Burst. Below it, all events of a second of the clock count until that second ends.
	burstLevel = 2
)

// meter is the record of a queue or a task.
type meter interface {
	GetRecent() []*fsmpb.Burst
	GetSecond() int64
	GetInSecond() uint32
}

// allowance returns how many more events a rate above 0 allows now. If there are none, until is when the next one is allowed.
func allowance(m meter, rate uint32, now int64) (events uint64, until int64) {
	for _, b := range slices.Backward(m.GetRecent()) {
		if b.LastMs+1000 <= now {
			break
		}
		if b.Count >= rate {
			return 0, b.LastMs + 1000
		}
		rate -= b.Count
	}
	if m.GetSecond() != now/1000 {
		return uint64(rate), 0
	}
	if m.GetInSecond() >= rate {
		return 0, (m.GetSecond() + 1) * 1000
	}
	return uint64(rate - m.GetInSecond()), 0
}

// withEvent adds an event to the recent ones, and drops those that no longer count.
func withEvent(recent []*fsmpb.Burst, now int64) []*fsmpb.Burst {
	if n := len(recent); n > 0 && recent[n-1].LastMs/burstMS == now/burstMS {
		recent[n-1].LastMs = now
		recent[n-1].Count++
		return recent
	}
	recent = slices.DeleteFunc(recent, func(b *fsmpb.Burst) bool { return b.LastMs+1000 <= now })
	return append(recent, &fsmpb.Burst{LastMs: now, Count: 1})
}

// countRate counts a delivery for max_per_second.
func (s *state) countRate(q *queue) {
	switch second := s.now / 1000; {
	case q.rec.Settings.GetMaxPerSecond() == 0:
		return
	case s.hasLevel(burstLevel):
		q.rec.Recent = withEvent(q.rec.Recent, s.now)
	case second != q.rec.Second:
		q.rec.Second, q.rec.InSecond = second, 1
	default:
		q.rec.InSecond++
	}
	s.awaitRate(q)
}

// awaitRate sets a timer if the queue has reached max_per_second. Long polls wait for it.
func (s *state) awaitRate(q *queue) {
	rate := q.rec.Settings.GetMaxPerSecond()
	if rate == 0 {
		q.rec.Recent = nil
	} else if events, until := allowance(q.rec, rate, s.now); events == 0 {
		s.schedule(q, store.DueRate, until)
	}
}

// rateDue handles the timer of awaitRate.
func (s *state) rateDue(q *queue) {
	s.touch(q) // publishes that it can deliver again
	if s.hasLevel(burstLevel) {
		s.awaitRate(q) // the limit may be lower now
	}
}

// countTaskRate counts a message that a task has returned or deleted.
func (s *state) countTaskRate(t *fsmpb.Task) {
	if !s.hasLevel(burstLevel) {
		t.InSecond++
	} else if t.Create.PerSecond > 0 {
		t.Recent = withEvent(t.Recent, s.now)
	}
}

// TaskQuota returns how many messages a running task can return or delete in an entry with this time in ms. If its rate allows
// none, until is when it can continue.
func TaskQuota(t *fsmpb.Task, now int64) (messages int, until int64) {
	quota := min(taskMax(t)-t.Done, MaxTaskMessages)
	if t.Create.PerSecond == 0 {
		return int(quota), 0
	}
	events, until := allowance(t, t.Create.PerSecond, now)
	return int(min(quota, events)), until
}
