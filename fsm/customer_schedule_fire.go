package fsm

import (
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// The leader reads the due customer schedules of the queues that have room, computes their times, and proposes many of them in
// one command. That command sends a message and stores the next time together, and only if the schedule is as the leader saw
// it. So a repeated or late command sends nothing twice.
//
// A schedule without room stays due. It is then among the earliest of its queue, so every customer gets a turn, even if the
// workers are slower than the schedules.

func (s *state) applyFireCustomerSchedules(c *fsmpb.FireCustomerSchedules) *fsmpb.Result {
	for i, f := range c.Firings {
		q := s.byID[f.GetQueue()]
		if q == nil || s.IsPaused() {
			continue
		}
		s.fire(q, f)
		if isLastOfQueue := i+1 == len(c.Firings) || c.Firings[i+1].GetQueue() != f.Queue; isLastOfQueue {
			s.findFirstSchedule(q)
		}
	}
	return &fsmpb.Result{}
}

// fire sends the messages of a firing until the queue has no room. Any other error skips that run.
func (s *state) fire(q *queue, f *fsmpb.Firing) {
	// applyPutCustomerSchedule relies on the rule that no run is sent before its time.
	if f.DueMs <= 0 || f.PlannedMs < f.DueMs || f.PlannedMs > s.Now || f.NextMs != 0 && f.NextMs <= f.PlannedMs {
		return
	}
	for _, id := range f.Ids {
		if queuestate.ProducersRoom(q.FreePlaces(), q.Quota) == 0 {
			return
		}
		old := s.customerSchedule(q, id)
		if old.GetNextMs() != f.DueMs || old.Cron != f.Cron || old.TimeZone != f.TimeZone {
			continue
		}
		r := proto.CloneOf(old)
		s.schedules.RecordRun(r, s.sendPlanned(&access.Caller{IsSchedule: true}, q, r.Message, f.Planned), f.PlannedMs, f.NextMs)
		s.replaceCustomerSchedule(q, old, r)
	}
}

// plannedQueues returns the queues whose schedules can fire, in any order, and the earliest of their times.
func (s *state) plannedQueues() (queues []published.PlannedQueue, firstMS int64) {
	firstMS = math.MaxInt64
	if s.IsPaused() {
		return nil, firstMS
	}
	for id, ms := range s.firstSchedules {
		q := s.byID[id]
		queues, firstMS = append(queues, published.PlannedQueue{q.Rec.Name, ms, q.published}), min(firstMS, ms)
	}
	return queues, firstMS
}
