package fsm

import (
	"math"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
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
		if q == nil || s.isPaused() {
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
	if f.DueMs <= 0 || f.PlannedMs < f.DueMs || f.PlannedMs > s.now || f.NextMs != 0 && f.NextMs <= f.PlannedMs {
		return
	}
	for _, id := range f.Ids {
		if producersRoom(q.freePlaces(), q.quota) == 0 {
			return
		}
		old := s.customerSchedule(q, id)
		if old.GetNextMs() != f.DueMs || old.Cron != f.Cron || old.TimeZone != f.TimeZone {
			continue
		}
		r := proto.CloneOf(old)
		s.schedules.recordRun(r, s.sendPlanned(&caller{isSchedule: true}, q, r.Message, f.Planned), f.PlannedMs, f.NextMs)
		s.replaceCustomerSchedule(q, old, r)
	}
}

// freePlaces returns how many more messages the max_length of a queue allows.
func (q *queueRecord) freePlaces() uint64 {
	return q.capacity(forSends) - min(q.length(), q.capacity(forSends))
}

// producersRoom returns the most messages that a producer can send to a queue with this quota, which can be nil. The leader
// and the state machine share this rule, so the leader never repeats a command that has no effect.
func producersRoom(freePlaces uint64, t *quota) uint64 {
	if t != nil && (t.rec.Load().Full || t.isAt(forSends)) {
		return 0
	}
	return freePlaces
}

// plannedQueue is what any goroutine may read of a queue with customer schedules.
type plannedQueue struct {
	name    string
	firstMS int64 // when the first one is due
	*published
}

func (q plannedQueue) room() uint64 { return producersRoom(q.freePlaces.Load(), q.quota.Load()) }

// plannedQueues returns the queues whose schedules can fire, in any order, and the earliest of their times.
func (s *state) plannedQueues() (queues []plannedQueue, firstMS int64) {
	firstMS = math.MaxInt64
	if s.isPaused() {
		return nil, firstMS
	}
	for id, ms := range s.firstSchedules {
		q := s.byID[id]
		queues, firstMS = append(queues, plannedQueue{q.rec.Name, ms, q.published}), min(firstMS, ms)
	}
	return queues, firstMS
}

// FirstCustomerSchedule returns the time in milliseconds at which the first one is due, even if its queue has no room.
func (f *reader) FirstCustomerSchedule() int64 { return f.shared.plan.Load().firstOfQueues }

// NextFiring is FirstCustomerSchedule for the queues that have room.
func (f *reader) NextFiring() int64 {
	next := int64(math.MaxInt64)
	for _, q := range f.shared.plan.Load().queues {
		if q.room() > 0 {
			next = min(next, q.firstMS)
		}
	}
	return next
}

// DueQueues returns the queues that have due customer schedules and room, in any order.
func (f *reader) DueQueues(now int64) (names []string) {
	for _, q := range f.shared.plan.Load().queues {
		if q.firstMS <= now && q.room() > 0 {
			names = append(names, q.name)
		}
	}
	return names
}

// Firings returns the earliest due schedules of a queue, up to limit and as far as the queue has room. The caller adds the
// planned and the next time.
func (f *reader) Firings(name string, now int64, limit int) (firings []*fsmpb.Firing) {
	v := f.currentView()
	defer v.Close()
	q := &queueRecord{rec: get(v, store.QueueKey(name), &fsmpb.Queue{})}
	all := q.rec.GetSchedules()
	if all.GetFirstMs() == 0 || all.FirstMs > now || q.freePlaces() == 0 {
		return nil
	}
	left, byPlan := min(uint64(limit), q.freePlaces()), map[string]*fsmpb.Firing{}
	v.scanFew(store.PlannedKey(q.rec.Id, all.FirstMs, all.FirstId), store.PlannedKey(q.rec.Id, now+1, ""), func(key, value []byte) bool {
		dueMS, id := store.ParsePlanned(key)
		firing := byPlan[string(value)]
		if firing.GetDueMs() != dueMS {
			zone, cron, _ := strings.Cut(string(value), "\x00")
			firing = &fsmpb.Firing{Queue: q.rec.Id, Cron: cron, TimeZone: zone, DueMs: dueMS}
			firings, byPlan[string(value)] = append(firings, firing), firing
		}
		firing.Ids = append(firing.Ids, id)
		left--
		return left > 0
	})
	return firings
}
