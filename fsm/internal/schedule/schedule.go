package schedule

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/quota"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// A schedule sends a message at planned times. Entries contain these times, because the state machine knows neither cron nor time
// zones: the node that receives a request computes the first one, and the leader the following ones.

// Table is the working copy of the schedules. Only Raft's FSM goroutine uses it. Its commands take
// the caller as a value, because a pointer would escape through Queues, and every command would allocate.
type Table struct {
	*txn.Txn
	accounts *access.Accounts
	needs    *queuestate.Needs
	quotas   *quota.Table
	queues   Queues

	List    []*fsmpb.Schedule // by name, without their messages
	Changed bool              // since the plan of all schedules was published
}

// Queues is all that schedules need of the queues to which they send.
type Queues interface {
	access.QueueOrigins
	// IsPaused reports whether the whole cluster is paused.
	IsPaused() bool
	// LacksScheduled returns an error if the caller may not have a schedule for this queue, or if there is no such queue.
	LacksScheduled(by *access.Caller, queue string) *fsmpb.Error
	// InvalidScheduled returns an error if the queue would reject the message of a schedule that is not paused.
	InvalidScheduled(r *fsmpb.Schedule) *fsmpb.Error
	// SendScheduled sends the message of a schedule. The result has an error if it was not sent.
	SendScheduled(by *access.Caller, r *fsmpb.Schedule, planned string) *fsmpb.Result
}

// NewTable returns a working copy without any schedule.
func NewTable(t *txn.Txn, accounts *access.Accounts, needs *queuestate.Needs, quotas *quota.Table, queues Queues) *Table {
	return &Table{Txn: t, accounts: accounts, needs: needs, quotas: quotas, queues: queues}
}

// ApplyCreate stores a schedule with its first planned time.
func (t *Table) ApplyCreate(by access.Caller, c *fsmpb.CreateSchedule) *fsmpb.Result {
	r := cmp.Or(proto.CloneOf(c.Schedule), &fsmpb.Schedule{})
	if err := t.queues.LacksScheduled(&by, r.Queue); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if _, exists := t.scheduleIndex(r.Name); exists {
		return errcode.Rejected(errcode.ScheduleExists)
	}
	limit := limits.MaxSchedules
	if r.Name == r.Queue {
		limit += limits.MaxQueues // another team's schedules must not keep an App with a cron job from starting
	}
	if len(t.List) >= limit {
		return errcode.RejectedAtLimit(errcode.TooManySchedules, len(t.List), limit)
	}
	if err := cmp.Or(t.quotas.RejectsObject(&by, r.Queue), t.queues.InvalidScheduled(r)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	r.CreatedMs, r.CreatedBy, r.SelfRegistered = t.Now, by.Name, !t.queues.IsClosed(r.Queue)
	return t.saveSchedule(r)
}

// ApplyUpdate replaces what the caller may change. A new plan counts from now on, and so does the old one after a pause.
func (t *Table) ApplyUpdate(by access.Caller, c *fsmpb.UpdateSchedule) *fsmpb.Result {
	next := cmp.Or(c.Schedule, &fsmpb.Schedule{})
	r, err := t.scheduleFor(&by, next.Name)
	if err == nil {
		err = t.queues.LacksScheduled(&by, next.Queue)
	}
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	if r.Version != next.Version {
		return errcode.Rejected(errcode.ScheduleChanged)
	}
	if err := versions.Check(c.IfVersion, versions.OfSchedule(r)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if err := t.queues.InvalidScheduled(next); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if err := t.quotas.RejectsObject(&by, next.Queue); err != nil && t.quotas.Of(next.Queue) != t.quotas.Of(r.Queue) {
		return &fsmpb.Result{Error: err}
	}
	if r.Paused || r.Cron != next.Cron || r.TimeZone != next.TimeZone {
		r.NextMs = next.NextMs
	}
	r.Cron, r.TimeZone, r.Paused = next.Cron, next.TimeZone, next.Paused
	r.Queue, r.Message, r.SelfRegistered = next.Queue, next.Message, !t.queues.IsClosed(next.Queue)
	r.Version++
	return t.saveSchedule(r)
}

// ApplyDelete deletes a schedule.
func (t *Table) ApplyDelete(by access.Caller, c *fsmpb.DeleteSchedule) *fsmpb.Result {
	if _, err := t.scheduleFor(&by, c.Name); err != nil {
		return &fsmpb.Result{Error: err}
	}
	i, _ := t.scheduleIndex(c.Name)
	t.needs.Add(t.List[i].Queue, queuestate.NeedOfSchedule, -1)
	t.List, t.Changed = slices.Delete(t.List, i, i+1), true
	t.Batch.Delete(store.ScheduleKey(c.Name))
	return &fsmpb.Result{}
}

// ApplyFire sends the message of a schedule. It has no effect if the message of this planned time was sent already, or if
// the schedule has changed in the meantime.
func (t *Table) ApplyFire(p *fsmpb.Principal, c *fsmpb.FireSchedule) *fsmpb.Result {
	if c.PlannedMs == 0 {
		return t.runSchedule(p, c)
	}
	r := t.Stored(c.Name)
	if r == nil || r.Paused || t.queues.IsPaused() || r.NextMs != c.PlannedMs {
		return &fsmpb.Result{}
	}
	result := t.queues.SendScheduled(&access.Caller{IsSchedule: true}, r, c.Planned)
	if result.Error.GetCode() == errcode.TooManyCopies { // it stays due
		return &fsmpb.Result{}
	}
	t.recordRun(r, result, r.NextMs, c.NextMs)
	t.saveSchedule(r)
	return result
}

// recordRun notes the result of a planned send in a schedule, and gives it its next time.
func (t *Table) recordRun(r *fsmpb.Schedule, result *fsmpb.Result, plannedMS, nextMS int64) {
	r.LastMs, r.NextMs = plannedMS, nextMS
	r.Error, r.DuplicateOf = result.Error.GetCode(), t.duplicateOf(result)
	if r.NextMs == 0 { // the leader does not know the time zone
		r.Error = errcode.Invalid
	}
}

// runSchedule sends the message now, for a client. The planned times stay.
func (t *Table) runSchedule(p *fsmpb.Principal, c *fsmpb.FireSchedule) *fsmpb.Result {
	by, err := t.accounts.Caller(p)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	r, err := t.scheduleFor(&by, c.Name)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	result := t.queues.SendScheduled(&by, r, c.Planned)
	if result.Error == nil && r.Error != "" && r.NextMs != 0 { // the missing message has been sent
		r.Error, r.DuplicateOf = "", t.duplicateOf(result)
		t.saveSchedule(r)
	} else if r.DuplicateOf != 0 && result.GetSend().GetStored() > 0 { // likewise
		r.DuplicateOf = 0
		t.saveSchedule(r)
	}
	return result
}

// duplicateOf returns Schedule.duplicate_of for a result of SendScheduled.
func (t *Table) duplicateOf(r *fsmpb.Result) uint64 {
	if skipped := r.GetSend().GetExceptions(); len(skipped) > 0 {
		return skipped[0].Duplicate
	}
	return 0
}

// scheduleFor returns a schedule that the caller wants to change. Callers who may not look at its queue do not learn that it
// exists.
func (t *Table) scheduleFor(by *access.Caller, name string) (*fsmpb.Schedule, *fsmpb.Error) {
	r := t.Stored(name)
	if r == nil || !by.MayOn(fsmpb.Verb_LOOK, r.Queue, r.SelfRegistered) {
		return nil, errcode.Reject(errcode.ScheduleNotFound)
	}
	return r, by.Lacks(fsmpb.Verb_MANAGE, r.Queue)
}

// Stored returns a copy of a schedule that the caller may change and save, or nil.
func (t *Table) Stored(name string) *fsmpb.Schedule {
	return t.storedUnder(store.ScheduleKey(name))
}

// storedUnder returns a copy of the schedule or customer schedule under a key, or nil.
func (t *Table) storedUnder(key []byte) *fsmpb.Schedule {
	v, ok := t.Batch.Get(key)
	if !ok {
		return nil
	}
	r := &fsmpb.Schedule{}
	t.Decode(key, v, r)
	return r
}

// scheduleIndex returns the position in the list, which is sorted by name and has no messages.
func (t *Table) scheduleIndex(name string) (int, bool) {
	return slices.BinarySearchFunc(t.List, name, func(r *fsmpb.Schedule, name string) int { return cmp.Compare(r.Name, name) })
}

func (t *Table) saveSchedule(r *fsmpb.Schedule) *fsmpb.Result {
	i, exists := t.scheduleIndex(r.Name)
	if !exists {
		t.List = slices.Insert(t.List, i, nil)
	}
	t.needs.Move(t.List[i].GetQueue(), r.Queue, queuestate.NeedOfSchedule)
	t.List[i], t.Changed = withoutMessage(r), true
	t.Batch.Set(store.ScheduleKey(r.Name), t.Encode(r))
	return &fsmpb.Result{Value: &fsmpb.Result_Schedule{Schedule: r}}
}

// withoutMessage returns a copy of a schedule for the memory of every node.
func withoutMessage(r *fsmpb.Schedule) *fsmpb.Schedule {
	short := proto.CloneOf(r)
	short.Message = nil
	return short
}

// Load reads all schedules from the store.
func (t *Table) Load(r txn.Scanner) (err error) {
	t.Changed = true
	lower, upper := store.SchedulesAfter("")
	r.Scan(lower, upper, func(key, value []byte) bool {
		one := &fsmpb.Schedule{}
		if err = codec.Decode(value, one); err != nil {
			err = fmt.Errorf("schedule record %q: %w", key, err)
			return false
		}
		t.List = append(t.List, withoutMessage(one))
		t.needs.Add(one.Queue, queuestate.NeedOfSchedule, 1)
		return true
	})
	return err
}
