package schedule

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A customer schedule is data of its queue, whereas those of schedule.go are configuration. A queue can have a million, so
// none of them is in memory. One table has their records by ID, and another one lists them by their next time. The record of
// the queue names the first item of that list, so that no scan passes the deleted items of earlier runs.
//
// A record is an fsmpb.Schedule whose name is the ID.

// Customers applies the commands of customer schedules. Like Table, it takes the caller as a value.
type Customers struct {
	*txn.Txn
	table  *Table // has the flag for the plan of both kinds of schedules
	queues CustomerQueues

	FirstMS map[uint64]int64 // queue ID -> when its first customer schedule is due
}

// CustomerQueues is all that customer schedules need of the queues to which they belong.
type CustomerQueues interface {
	// IsPaused reports whether the whole cluster is paused.
	IsPaused() bool
	// QueueByID returns a queue, or nil.
	QueueByID(id uint64) *queuestate.Queue
	// QueueForSender returns a queue, or an error if it is missing or the caller may not send to it.
	QueueForSender(by access.Caller, name string) (*queuestate.Queue, *fsmpb.Error)
	// Touch lets the end of the batch write the record of a queue.
	Touch(q *queuestate.Queue)
	// InvalidMessage returns an error if a queue would reject a message.
	InvalidMessage(q *queuestate.Queue, n *fsmpb.NewMessage) *fsmpb.Error
	// SendForCustomer sends the message of a customer schedule. The result has an error if it was not sent.
	SendForCustomer(q *queuestate.Queue, n *fsmpb.NewMessage, planned string) *fsmpb.Result
	// AddClusterBytes changes the sum of the bytes of all queues.
	AddClusterBytes(n int64)
}

// NewCustomers returns a working copy that knows no customer schedule. See NoteFirst.
func NewCustomers(table *Table, queues CustomerQueues) *Customers {
	return &Customers{Txn: table.Txn, table: table, queues: queues, FirstMS: map[uint64]int64{}}
}

// ApplyPut creates or replaces a schedule. With the same cron and zone, it keeps the next time. It always
// keeps a due one, so that no run is lost because it had to wait for room.
func (s *Customers) ApplyPut(by access.Caller, c *fsmpb.PutCustomerSchedule) *fsmpb.Result {
	q, err := s.queues.QueueForSender(by, c.Queue)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	in := c.Schedule
	if in.GetName() == "" {
		return errcode.Rejected(errcode.Invalid)
	}
	old := s.stored(q, in.Name)
	r := &fsmpb.Schedule{
		Name: in.Name, Cron: in.Cron, TimeZone: in.TimeZone, Message: in.Message, NextMs: in.NextMs,
		LastMs: old.GetLastMs(), Error: old.GetError(), DuplicateOf: old.GetDuplicateOf(),
	}
	if err := cmp.Or(s.queues.InvalidMessage(q, r.Message), lacksRoom(q, old, r)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	hasSameTimes := old.GetCron() == r.Cron && old.GetTimeZone() == r.TimeZone
	if old.GetNextMs() != 0 && (hasSameTimes || old.NextMs <= s.Now) {
		r.NextMs = old.NextMs
	} else if r.NextMs <= s.Now { // this time may have been sent, even by a schedule that is deleted now
		return &fsmpb.Result{Error: &fsmpb.Error{Code: errcode.ScheduleChanged, Count: uint64(s.Now)}}
	}
	s.replace(q, old, r)
	s.findFirst(q)
	// Results stay in memory for retries, so this one has only what the node does not know.
	times := &fsmpb.Schedule{NextMs: r.NextMs, LastMs: r.LastMs, Error: r.Error, DuplicateOf: r.DuplicateOf}
	return &fsmpb.Result{Value: &fsmpb.Result_Schedule{Schedule: times}}
}

// lacksRoom returns an error if a queue or its quota has no room to replace old, which can be nil, with r. Schedules
// get half of a quota, so that their jobs have the other half.
func lacksRoom(q *queuestate.Queue, old, r *fsmpb.Schedule) *fsmpb.Error {
	count, limit := q.Rec.Schedules.GetCount(), uint64(q.Rec.Settings.GetMaxSchedules())
	if old == nil && count >= limit {
		return &fsmpb.Error{Code: errcode.MaxSchedules, Count: count, Limit: limit, Queue: q.Rec.Name}
	}
	growth := queuestate.BytesOfSchedule(r) - queuestate.BytesOfSchedule(old)
	if q.Quota == nil || growth <= 0 {
		return nil
	}
	rec, total := q.Quota.Rec.Load(), q.Quota.ScheduleBytes+growth
	if rec.MaxBytes > 0 && total > rec.MaxBytes/2 {
		return &fsmpb.Error{Code: errcode.ScheduleBytes, Quota: rec.Prefix, Count: uint64(total), Limit: uint64(rec.MaxBytes / 2)}
	}
	if rec.Full {
		return &fsmpb.Error{Code: errcode.QueueFull, Queue: q.Rec.Name, Quota: rec.Prefix}
	}
	return q.OverQuota(errcode.QueueFull, queuestate.ForSends)
}

// ApplyDelete deletes the schedules with these IDs, or those of them that belong to a group.
func (s *Customers) ApplyDelete(by access.Caller, c *fsmpb.DeleteCustomerSchedules) *fsmpb.Result {
	q, err := s.queues.QueueForSender(by, c.Queue)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	var deleted uint64
	for _, id := range c.Ids {
		if r := s.stored(q, id); r != nil && queuestate.IsOfGroup(r, c.Group) {
			s.replace(q, r, nil)
			deleted++
		}
	}
	s.findFirst(q)
	return &fsmpb.Result{Value: &fsmpb.Result_DeletedSchedules{DeletedSchedules: deleted}}
}

// DeleteAll deletes all schedules of a queue that is deleted.
func (s *Customers) DeleteAll(q *queuestate.Queue) {
	if q.Rec.Schedules == nil {
		return
	}
	s.Batch.DeleteRange(store.CustomerSchedules(q.Rec.Id))
	s.Batch.DeleteRange(store.Planned(q.Rec.Id))
	s.countBytes(q, -q.Rec.Schedules.Bytes)
	q.Rec.Schedules = nil
	s.NoteFirst(q)
}

// stored returns a copy of a schedule, or nil.
func (s *Customers) stored(q *queuestate.Queue, id string) *fsmpb.Schedule {
	return s.table.storedUnder(store.CustomerScheduleKey(q.Rec.Id, id))
}

// replace stores r in place of old. One of them can be nil. Call findFirst after the last change.
func (s *Customers) replace(q *queuestate.Queue, old, r *fsmpb.Schedule) {
	s.queues.Touch(q)
	if q.Rec.Schedules == nil {
		q.Rec.Schedules = &fsmpb.CustomerSchedules{}
	}
	all := q.Rec.Schedules
	s.countBytes(q, queuestate.BytesOfSchedule(r)-queuestate.BytesOfSchedule(old))
	if old == nil {
		all.Count++
	} else if old.NextMs != 0 {
		s.Batch.Delete(store.PlannedKey(q.Rec.Id, old.NextMs, old.Name))
	}
	if r == nil {
		all.Count--
		s.Batch.Delete(store.CustomerScheduleKey(q.Rec.Id, old.Name))
		return
	}
	s.Batch.Set(store.CustomerScheduleKey(q.Rec.Id, r.Name), s.Encode(r))
	if r.NextMs == 0 {
		return
	}
	s.Batch.Set(store.PlannedKey(q.Rec.Id, r.NextMs, r.Name), queuestate.PlannedValue(r))
	LowerFirst(all, r)
}

// LowerFirst names r as the first schedule of a queue if it comes before the one that is named.
func LowerFirst(all *fsmpb.CustomerSchedules, r *fsmpb.Schedule) {
	if all.FirstMs == 0 || r.NextMs < all.FirstMs || r.NextMs == all.FirstMs && r.Name < all.FirstId {
		all.FirstMs, all.FirstId = r.NextMs, r.Name
	}
}

func (s *Customers) countBytes(q *queuestate.Queue, n int64) {
	q.Rec.Schedules.Bytes += n
	s.queues.AddClusterBytes(n)
	if t := q.Quota; t != nil && n != 0 {
		s.table.quotas.AddScheduleBytes(t, n)
	}
}

// findFirst lets the record of a queue name its first schedule again, if that one was deleted or has a later time.
func (s *Customers) findFirst(q *queuestate.Queue) {
	defer s.NoteFirst(q)
	all := q.Rec.Schedules
	if all.GetCount() == 0 {
		q.Rec.Schedules = nil
		return
	}
	from := store.PlannedKey(q.Rec.Id, all.FirstMs, all.FirstId)
	if _, isListed := s.Batch.Get(from); isListed || all.FirstMs == 0 {
		return
	}
	all.FirstMs, all.FirstId = 0, ""
	_, upper := store.Planned(q.Rec.Id)
	s.Batch.Scan(from, upper, func(key, _ []byte) bool {
		all.FirstMs, all.FirstId = store.ParsePlanned(key)
		return false
	})
}

// NoteFirst lets the leader know when the first schedule of a queue is due. A start calls it for each queue.
func (s *Customers) NoteFirst(q *queuestate.Queue) {
	first := q.Rec.Schedules.GetFirstMs()
	if s.FirstMS[q.Rec.Id] == first {
		return
	}
	s.FirstMS[q.Rec.Id], s.table.Changed = first, true
	if first == 0 {
		delete(s.FirstMS, q.Rec.Id)
	}
}

// The leader reads the due customer schedules of the queues that have room, computes their times, and proposes many of them in
// one command. That command sends a message and stores the next time together, and only if the schedule is as the leader saw
// it. So a repeated or late command sends nothing twice.
//
// A schedule without room stays due. It is then among the earliest of its queue, so every customer gets a turn, even if the
// workers are slower than the schedules.

// ApplyFire sends the messages of due schedules, and stores their next times.
func (s *Customers) ApplyFire(c *fsmpb.FireCustomerSchedules) *fsmpb.Result {
	for i, f := range c.Firings {
		q := s.queues.QueueByID(f.GetQueue())
		if q == nil || s.queues.IsPaused() {
			continue
		}
		s.fire(q, f)
		if isLastOfQueue := i+1 == len(c.Firings) || c.Firings[i+1].GetQueue() != f.Queue; isLastOfQueue {
			s.findFirst(q)
		}
	}
	return &fsmpb.Result{}
}

// fire sends the messages of a firing until the queue has no room. Any other error skips that run.
func (s *Customers) fire(q *queuestate.Queue, f *fsmpb.Firing) {
	// ApplyPut relies on the rule that no run is sent before its time.
	if f.DueMs <= 0 || f.PlannedMs < f.DueMs || f.PlannedMs > s.Now || f.NextMs != 0 && f.NextMs <= f.PlannedMs {
		return
	}
	for _, id := range f.Ids {
		if queuestate.ProducersRoom(q.FreePlaces(), q.Quota) == 0 {
			return
		}
		old := s.stored(q, id)
		if old.GetNextMs() != f.DueMs || old.Cron != f.Cron || old.TimeZone != f.TimeZone {
			continue
		}
		r := proto.CloneOf(old)
		s.table.recordRun(r, s.queues.SendForCustomer(q, r.Message, f.Planned), f.PlannedMs, f.NextMs)
		s.replace(q, old, r)
	}
}
