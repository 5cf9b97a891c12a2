package fsm

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A quota limits the queues whose names begin with its prefix, unless they have a longer one. Only
// its limits are stored, because load finds its usage again. quota_limit.go has its effects.

// loadQuotas runs before everything that counts for them is loaded.
func (s *state) loadQuotas(r txn.Scanner) (err error) {
	s.quotas = &queuestate.Quotas{ByPrefix: map[string]*queuestate.Quota{}, ByID: map[uint64]*queuestate.Quota{}}
	s.needs.Quotas = s.quotas
	lower, upper := store.Quotas()
	r.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.Quota{}
		if err = codec.Decode(value, rec); err != nil {
			err = fmt.Errorf("quota record %q: %w", key[1:], err)
			return false
		}
		s.quotas.Sorted = append(s.quotas.Sorted, s.quotas.Add(rec))
		return true
	})
	return err
}

// assign gives a queue and its usage to a quota, which can be nil.
func (q *queue) assign(to *queuestate.Quota) {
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
	q.published.Quota.Store(to)
	if q.Quota = to; to != nil {
		count(to, 1)
		to.WasReached = to.IsAt(queuestate.ForSends) // for load
		if to.Queues[q.Rec.Id] = true; q.isRestricted() {
			to.Restricted = append(to.Restricted, q.Rec.Id)
		}
	}
}

// reassign runs edit, which adds or removes the quota for a prefix, and moves the usage. The order
// of the maps has no effect, because it only changes sums and the queues' own records.
func (s *state) reassign(prefix string, edit func()) {
	countNeeds := func(sign int32) {
		for name, n := range s.needs.Counts {
			if strings.HasPrefix(name, prefix) {
				for kind := range queuestate.NeedKinds {
					s.quotas.CountObjects(name, kind, sign*n[kind])
				}
			}
		}
	}
	countNeeds(-1)
	edit()
	countNeeds(1)
	for name, q := range s.queues {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if to := s.quotas.Of(name); to != q.Quota {
			s.endStall(q)
			s.endHold(q)
			q.assign(to)
		}
	}
	if shorter := s.quotas.Of(prefix[:len(prefix)-1]); shorter != nil {
		s.quotas.Change(shorter)
	}
}

func (s *state) applyPutQuota(c *fsmpb.PutQuota) *fsmpb.Result {
	bytes, objects := c.GetMaxBytes(), c.GetMaxObjects()
	isPrefix := c.Prefix != "" && rights.IsPattern(c.Prefix+rights.AnyQueue)
	if !isPrefix || min(bytes, objects) < 0 || max(bytes, objects) > limits.MaxQuotaValue {
		return errcode.Rejected(errcode.Invalid)
	}
	all := s.quotas
	if i, exists := queuestate.PositionOfQuota(all.Sorted, c.Prefix); !exists {
		if len(all.Sorted) >= limits.MaxQuotas {
			return errcode.RejectedAtLimit(errcode.TooManyQuotas, len(all.Sorted), limits.MaxQuotas)
		}
		s.reassign(c.Prefix, func() {
			all.Sorted = slices.Insert(slices.Clone(all.Sorted), i, all.Add(&fsmpb.Quota{Id: s.NewID(), Prefix: c.Prefix}))
		})
	}
	t := all.ByPrefix[c.Prefix]
	s.editQuota(t, func(rec *fsmpb.Quota) {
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

func (s *state) editQuota(t *queuestate.Quota, edit func(*fsmpb.Quota)) {
	rec := proto.CloneOf(t.Rec.Load())
	edit(rec)
	t.Rec.Store(rec)
	s.Batch.Set(store.QuotaKey(rec.Prefix), s.Encode(rec))
}

func (s *state) applyDeleteQuota(c *fsmpb.DeleteQuota) *fsmpb.Result {
	all := s.quotas
	i, exists := queuestate.PositionOfQuota(all.Sorted, c.Prefix)
	if !exists {
		return errcode.Rejected(errcode.QuotaNotFound)
	}
	rec := all.Sorted[i].Rec.Load()
	s.setTimer(new(rec.DueMs), store.DueQuota, rec.Id, 0)
	s.Batch.Delete(store.QuotaKey(c.Prefix))
	s.reassign(c.Prefix, func() {
		all.Sorted = slices.Delete(slices.Clone(all.Sorted), i, i+1)
		delete(all.ByPrefix, c.Prefix)
		delete(all.ByID, rec.Id)
	})
	return &fsmpb.Result{}
}

// trimmingShownMS is how long a quota shows that it has deleted a finished job.
const trimmingShownMS = 15 * 60_000

func (f *FSM) publishUsage() {
	now, old := published.Usage{Quotas: f.state.quotas.Sorted, Counting: f.state.uncounted != nil}, f.published.Usage.Load()
	isSame := old != nil && old.Counting == now.Counting && len(old.Quotas) == len(now.Quotas) &&
		(len(now.Quotas) == 0 || &old.Quotas[0] == &now.Quotas[0])
	if !isSame {
		f.published.Usage.Store(new(now))
	}
	f.published.FinishedBytes.Store(f.state.finishedBytes)
	f.published.AllBytes.Store(f.state.allBytes)
}
