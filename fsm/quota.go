package fsm

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A quota limits the queues whose names begin with its prefix, unless they have a longer one. Only
// its limits are stored, because load finds its usage again. quota_limit.go has its effects.

// Limits of quotas.
const (
	MaxQuotas     = 10_000
	MaxQuotaValue = 1<<53 - 1 // exact in every JSON parser
)

// quota is the working copy of a quota. Views read its atomic fields.
type quota struct {
	rec                     atomic.Pointer[fsmpb.Quota] // never changed, only replaced
	open, finished, objects atomic.Int64
	producerSets            int64        // the objects with Set.of_producer
	scheduleBytes           int64        // the part of open that customer schedules have
	trimmingUntilMS         atomic.Int64 // not stored, so no result may depend on it

	queues     map[uint64]bool // by ID
	restricted []uint64        // the IDs of those that are stalled or hold back new jobs
	wasReached bool            // open jobs had max_bytes after the last command
	changed    bool            // by the current command
}

type quotas struct {
	sorted   []*quota // by prefix; never changed, only replaced
	byPrefix map[string]*quota
	byID     map[uint64]*quota
	changed  []*quota
}

// of returns the quota for the name of a queue, or nil.
func (all *quotas) of(name string) *quota {
	for n := len(name); n > 0 && len(all.byPrefix) > 0; n-- {
		if t := all.byPrefix[name[:n]]; t != nil {
			return t
		}
	}
	return nil
}

// change lets the end of the command look at a quota.
func (all *quotas) change(t *quota) {
	if !t.changed {
		t.changed, all.changed = true, append(all.changed, t)
	}
}

// countObjects counts schedules or open sets under the name of their queue.
func (all *quotas) countObjects(name string, kind need, n int32) {
	switch t := all.of(name); {
	case t == nil:
	case kind == needOfSchedule, kind == needOfSet:
		t.objects.Add(int64(n))
	case kind == needOfProducerSet:
		t.producerSets += int64(n)
	}
}

// add caches a record. The caller adds the result to sorted.
func (all *quotas) add(rec *fsmpb.Quota) *quota {
	t := &quota{queues: map[uint64]bool{}}
	t.rec.Store(rec)
	all.byPrefix[rec.Prefix], all.byID[rec.Id] = t, t
	return t
}

// positionOfQuota returns where a prefix is or belongs in a sorted list.
func positionOfQuota(sorted []*quota, prefix string) (int, bool) {
	return slices.BinarySearchFunc(sorted, prefix, func(t *quota, prefix string) int {
		return strings.Compare(t.rec.Load().Prefix, prefix)
	})
}

// loadQuotas runs before everything that counts for them is loaded.
func (s *state) loadQuotas(r scanner) (err error) {
	s.quotas = &quotas{byPrefix: map[string]*quota{}, byID: map[uint64]*quota{}}
	s.needs.quotas = s.quotas
	lower, upper := store.Quotas()
	r.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.Quota{}
		if err = decode(value, rec); err != nil {
			err = fmt.Errorf("quota record %q: %w", key[1:], err)
			return false
		}
		s.quotas.sorted = append(s.quotas.sorted, s.quotas.add(rec))
		return true
	})
	return err
}

// assign gives a queue and its usage to a quota, which can be nil.
func (q *queue) assign(to *quota) {
	count := func(t *quota, sign int64) {
		t.open.Add(sign * (q.rec.OpenBytes + q.rec.Schedules.GetBytes()))
		t.scheduleBytes += sign * q.rec.Schedules.GetBytes()
		t.finished.Add(sign * q.rec.FinishedBytes)
		t.objects.Add(sign)
	}
	if from := q.quota; from != nil {
		count(from, -1)
		delete(from.queues, q.rec.Id)
		from.restricted = slices.DeleteFunc(from.restricted, func(id uint64) bool { return id == q.rec.Id })
	}
	q.published.quota.Store(to)
	if q.quota = to; to != nil {
		count(to, 1)
		to.wasReached = to.isAt(forSends) // for load
		if to.queues[q.rec.Id] = true; q.isRestricted() {
			to.restricted = append(to.restricted, q.rec.Id)
		}
	}
}

// reassign runs edit, which adds or removes the quota for a prefix, and moves the usage. The order
// of the maps has no effect, because it only changes sums and the queues' own records.
func (s *state) reassign(prefix string, edit func()) {
	countNeeds := func(sign int32) {
		for name, n := range s.needs.counts {
			if strings.HasPrefix(name, prefix) {
				for kind := range needKinds {
					s.quotas.countObjects(name, kind, sign*n[kind])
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
		if to := s.quotas.of(name); to != q.quota {
			s.endStall(q)
			s.endHold(q)
			q.assign(to)
		}
	}
	if shorter := s.quotas.of(prefix[:len(prefix)-1]); shorter != nil {
		s.quotas.change(shorter)
	}
}

func (s *state) applyPutQuota(c *fsmpb.PutQuota) *fsmpb.Result {
	bytes, objects := c.GetMaxBytes(), c.GetMaxObjects()
	isPrefix := c.Prefix != "" && isPattern(c.Prefix+AnyQueue)
	if !isPrefix || min(bytes, objects) < 0 || max(bytes, objects) > MaxQuotaValue {
		return rejected(CodeInvalid)
	}
	all := s.quotas
	if i, exists := positionOfQuota(all.sorted, c.Prefix); !exists {
		if len(all.sorted) >= MaxQuotas {
			return limitReached(CodeTooManyQuotas, len(all.sorted), MaxQuotas)
		}
		s.reassign(c.Prefix, func() {
			all.sorted = slices.Insert(slices.Clone(all.sorted), i, all.add(&fsmpb.Quota{Id: s.newID(), Prefix: c.Prefix}))
		})
	}
	t := all.byPrefix[c.Prefix]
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
	all.change(t)
	return &fsmpb.Result{Value: &fsmpb.Result_Quota{Quota: t.info()}}
}

func (s *state) editQuota(t *quota, edit func(*fsmpb.Quota)) {
	rec := proto.CloneOf(t.rec.Load())
	edit(rec)
	t.rec.Store(rec)
	s.batch.Set(store.QuotaKey(rec.Prefix), s.encode(rec))
}

func (s *state) applyDeleteQuota(c *fsmpb.DeleteQuota) *fsmpb.Result {
	all := s.quotas
	i, exists := positionOfQuota(all.sorted, c.Prefix)
	if !exists {
		return rejected(CodeQuotaNotFound)
	}
	rec := all.sorted[i].rec.Load()
	s.setTimer(new(rec.DueMs), store.DueQuota, rec.Id, 0)
	s.batch.Delete(store.QuotaKey(c.Prefix))
	s.reassign(c.Prefix, func() {
		all.sorted = slices.Delete(slices.Clone(all.sorted), i, i+1)
		delete(all.byPrefix, c.Prefix)
		delete(all.byID, rec.Id)
	})
	return &fsmpb.Result{}
}

func (t *quota) info() *fsmpb.QuotaInfo {
	rec := t.rec.Load()
	return &fsmpb.QuotaInfo{
		Prefix: rec.Prefix, MaxBytes: rec.MaxBytes, MaxObjects: rec.MaxObjects, Full: rec.Full,
		OpenBytes: t.open.Load(), FinishedBytes: t.finished.Load(), Objects: t.objects.Load(),
	}
}
