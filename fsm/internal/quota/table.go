package quota

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// A quota limits the queues whose names begin with its prefix, unless they have a longer one. Only
// its limits are stored, because a start finds its usage again. fsm/quota_limit.go has its effects.

// Table is the working copy of the quotas, with their commands.
type Table struct {
	*txn.Txn
	queuestate.Quotas

	needs    *queuestate.Needs
	setTimer txn.TimerSetter
	queues   Queues
}

// Queues is all that quotas need of the queues that they limit.
type Queues interface {
	// QueueByID returns a queue, or nil.
	QueueByID(id uint64) *queuestate.Queue
	// QueuesWithPrefix returns the queues whose names begin with a prefix, in any order.
	QueuesWithPrefix(prefix string) iter.Seq[*queuestate.Queue]
	// Touch lets the end of the batch write the record of a queue.
	Touch(q *queuestate.Queue)
	// PublishQuota shows other goroutines the new quota of a queue, which can be nil.
	PublishQuota(q *queuestate.Queue, to *queuestate.Quota)
	// TrimOldest removes the oldest finished job of a queue.
	TrimOldest(q *queuestate.Queue)
}

// NewTable returns a working copy without any quota, and lets needs count its objects there.
func NewTable(t *txn.Txn, needs *queuestate.Needs, setTimer txn.TimerSetter, queues Queues) *Table {
	all := &Table{Txn: t, needs: needs, setTimer: setTimer, queues: queues}
	all.ByPrefix, all.ByID = map[string]*queuestate.Quota{}, map[uint64]*queuestate.Quota{}
	needs.Quotas = &all.Quotas
	return all
}

// Load reads all quotas from the store. It runs before everything that counts for them is loaded.
func (all *Table) Load(r txn.Scanner) (err error) {
	lower, upper := store.Quotas()
	r.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.Quota{}
		if err = codec.Decode(value, rec); err != nil {
			err = fmt.Errorf("quota record %q: %w", key[1:], err)
			return false
		}
		all.Sorted = append(all.Sorted, all.Add(rec))
		return true
	})
	return err
}

// Assign gives a queue and its usage to a quota, which can be nil.
func (all *Table) Assign(q *queuestate.Queue, to *queuestate.Quota) {
	if q.Quota == nil && to == nil {
		return
	}
	count := func(t *queuestate.Quota, sign int64) {
		t.Open.Add(sign * (q.Rec.OpenBytes + q.Rec.Schedules.GetBytes()))
		t.ScheduleBytes += sign * q.Rec.Schedules.GetBytes()
		t.Finished.Add(sign * q.Rec.FinishedBytes)
		t.Objects.Add(sign)
	}
	if from := q.Quota; from != nil {
		count(from, -1)
		delete(from.Queues, q.Rec.Id)
		from.Restricted = slices.DeleteFunc(from.Restricted, func(id uint64) bool { return id == q.Rec.Id })
	}
	all.queues.PublishQuota(q, to)
	if q.Quota = to; to != nil {
		count(to, 1)
		to.WasReached = to.IsAt(queuestate.ForSends) // for load
		if to.Queues[q.Rec.Id] = true; q.IsRestricted() {
			to.Restricted = append(to.Restricted, q.Rec.Id)
		}
	}
}

// AddBytes counts a change of the open and finished jobs of a queue for its quota.
func (all *Table) AddBytes(t *queuestate.Quota, open, finished int64) {
	t.Open.Add(open)
	if finished != 0 {
		t.Finished.Add(finished)
	}
	all.Change(t)
}

// AddScheduleBytes counts a change of the customer schedules of a queue for its quota.
func (all *Table) AddScheduleBytes(t *queuestate.Quota, n int64) {
	t.Open.Add(n)
	t.ScheduleBytes += n
	all.Change(t)
}

// reassign runs edit, which adds or removes the quota for a prefix, and moves the usage. The order
// of the maps has no effect, because it only changes sums and the queues' own records.
func (all *Table) reassign(prefix string, edit func()) {
	countNeeds := func(sign int32) {
		for name, n := range all.needs.Counts {
			if strings.HasPrefix(name, prefix) {
				for kind := range queuestate.NeedKinds {
					all.CountObjects(name, kind, sign*n[kind])
				}
			}
		}
	}
	countNeeds(-1)
	edit()
	countNeeds(1)
	for q := range all.queues.QueuesWithPrefix(prefix) {
		if to := all.Of(q.Rec.Name); to != q.Quota {
			all.endStall(q)
			all.endHold(q)
			all.Assign(q, to)
		}
	}
	if shorter := all.Of(prefix[:len(prefix)-1]); shorter != nil {
		all.Change(shorter)
	}
}

// ApplyPut creates a quota, or changes the limits that the command names.
func (all *Table) ApplyPut(c *fsmpb.PutQuota) *fsmpb.Result {
	bytes, objects := c.GetMaxBytes(), c.GetMaxObjects()
	isPrefix := c.Prefix != "" && rights.IsPattern(c.Prefix+rights.AnyQueue)
	if !isPrefix || min(bytes, objects) < 0 || max(bytes, objects) > limits.MaxQuotaValue {
		return errcode.Rejected(errcode.Invalid)
	}
	version := versions.None
	if t := all.ByPrefix[c.Prefix]; t != nil {
		version = versions.OfQuota(t.Info())
	}
	if err := versions.Check(c.IfVersion, version); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if i, exists := queuestate.PositionOfQuota(all.Sorted, c.Prefix); !exists {
		if len(all.Sorted) >= limits.MaxQuotas {
			return errcode.RejectedAtLimit(errcode.TooManyQuotas, len(all.Sorted), limits.MaxQuotas)
		}
		all.reassign(c.Prefix, func() {
			all.Sorted = slices.Insert(slices.Clone(all.Sorted), i, all.Add(&fsmpb.Quota{Id: all.NewID(), Prefix: c.Prefix}))
		})
	}
	t := all.ByPrefix[c.Prefix]
	all.edit(t, func(rec *fsmpb.Quota) {
		if c.MaxBytes != nil {
			rec.MaxBytes = bytes
		}
		if c.MaxObjects != nil {
			rec.MaxObjects = objects
		}
		if c.Full != nil {
			rec.Full = *c.Full
		}
	})
	all.Change(t)
	return &fsmpb.Result{Value: &fsmpb.Result_Quota{Quota: t.Info()}}
}

func (all *Table) edit(t *queuestate.Quota, edit func(*fsmpb.Quota)) {
	rec := proto.CloneOf(t.Rec.Load())
	edit(rec)
	t.Rec.Store(rec)
	all.Batch.Set(store.QuotaKey(rec.Prefix), all.Encode(rec))
}

// ApplyDelete deletes a quota. Its queues then count for the one with the next shorter prefix.
func (all *Table) ApplyDelete(c *fsmpb.DeleteQuota) *fsmpb.Result {
	i, exists := queuestate.PositionOfQuota(all.Sorted, c.Prefix)
	if !exists {
		return errcode.Rejected(errcode.QuotaNotFound)
	}
	rec := all.Sorted[i].Rec.Load()
	all.setTimer(new(rec.DueMs), store.DueQuota, rec.Id, 0)
	all.Batch.Delete(store.QuotaKey(c.Prefix))
	all.reassign(c.Prefix, func() {
		all.Sorted = slices.Delete(slices.Clone(all.Sorted), i, i+1)
		delete(all.ByPrefix, c.Prefix)
		delete(all.ByID, rec.Id)
	})
	return &fsmpb.Result{}
}

// RejectsObject returns an error if the quota for a queue's name has no room for another object.
// The sets of producers, who can belong to another team, take no room from the queue's managers.
func (all *Table) RejectsObject(by *access.Caller, name string) *fsmpb.Error {
	t := all.Of(name)
	if t == nil {
		return nil
	}
	rec, n := t.Rec.Load(), t.Objects.Load()
	if by.May(fsmpb.Verb_MANAGE, name) {
		n -= t.ProducerSets
	}
	if rec.MaxObjects == 0 || n < rec.MaxObjects {
		return nil
	}
	return &fsmpb.Error{Code: errcode.TooManyObjects, Quota: rec.Prefix, Count: uint64(n), Limit: uint64(rec.MaxObjects)}
}

// Settle runs after each command, when all jobs are in their lists again.
func (all *Table) Settle() {
	for _, t := range all.Changed {
		t.Changed, t.WasReached = false, t.IsAt(queuestate.ForSends)
		if t.Rec.Load().Ceiling != 0 && !t.IsAt(queuestate.ForSteps) {
			all.edit(t, func(rec *fsmpb.Quota) { rec.Ceiling = 0 })
		}
		t.Restricted = slices.DeleteFunc(t.Restricted, func(id uint64) bool {
			q := all.queues.QueueByID(id)
			if !t.IsAtCeiling() || q.Rec.OpenBytes <= q.Rec.StalledAbove {
				all.endStall(q)
			}
			if !q.MayHold(q.Rec.HoldsFrom) {
				all.endHold(q)
			}
			return !q.IsRestricted()
		})
		if t.MustTrim() && t.Rec.Load().DueMs == 0 {
			all.scheduleTrim(t, all.Now+queuestate.TrimDelayMS)
		}
	}
	all.Changed = all.Changed[:0]
}
