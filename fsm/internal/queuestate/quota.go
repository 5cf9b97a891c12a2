package queuestate

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Quota is the working copy of a quota. Views read its atomic fields.
type Quota struct {
	Rec                     atomic.Pointer[fsmpb.Quota] // never changed, only replaced
	Open, Finished, Objects atomic.Int64
	ProducerSets            int64        // the objects with Set.of_producer
	ScheduleBytes           int64        // the part of Open that customer schedules have
	TrimmingUntilMS         atomic.Int64 // not stored, so no result may depend on it

	Queues     map[uint64]bool // by ID
	Restricted []uint64        // the IDs of those that are stalled or hold back new jobs
	WasReached bool            // open jobs had max_bytes after the last command
	Changed    bool            // by the current command
}

// Quotas are the working copies of all quotas.
type Quotas struct {
	Sorted   []*Quota // by prefix; never changed, only replaced
	ByPrefix map[string]*Quota
	ByID     map[uint64]*Quota
	Changed  []*Quota
}

// PositionOfQuota returns where a prefix is or belongs in a sorted list.
func PositionOfQuota(sorted []*Quota, prefix string) (int, bool) {
	return slices.BinarySearchFunc(sorted, prefix, func(t *Quota, prefix string) int {
		return strings.Compare(t.Rec.Load().Prefix, prefix)
	})
}

// Of returns the quota for the name of a queue, or nil.
func (all *Quotas) Of(name string) *Quota {
	for n := len(name); n > 0 && len(all.ByPrefix) > 0; n-- {
		if t := all.ByPrefix[name[:n]]; t != nil {
			return t
		}
	}
	return nil
}

// Change lets the end of the command look at a quota.
func (all *Quotas) Change(t *Quota) {
	if !t.Changed {
		t.Changed, all.Changed = true, append(all.Changed, t)
	}
}

// CountObjects counts schedules or open sets under the name of their queue.
func (all *Quotas) CountObjects(name string, kind need, n int32) {
	switch t := all.Of(name); {
	case t == nil:
	case kind == NeedOfSchedule, kind == needOfSet:
		t.Objects.Add(int64(n))
	case kind == needOfProducerSet:
		t.ProducerSets += int64(n)
	}
}

// Add caches a record. The caller adds the result to Sorted.
func (all *Quotas) Add(rec *fsmpb.Quota) *Quota {
	t := &Quota{Queues: map[uint64]bool{}}
	t.Rec.Store(rec)
	all.ByPrefix[rec.Prefix], all.ByID[rec.Id] = t, t
	return t
}

// Info returns a quota with its usage, as the API shows it.
func (t *Quota) Info() *fsmpb.QuotaInfo {
	rec := t.Rec.Load()
	return &fsmpb.QuotaInfo{
		Prefix: rec.Prefix, MaxBytes: rec.MaxBytes, MaxObjects: rec.MaxObjects, Full: rec.Full,
		OpenBytes: t.Open.Load(), FinishedBytes: t.Finished.Load(), Objects: t.Objects.Load(),
	}
}

// IsAt reports whether the open jobs of a quota, which can be nil, have reached a limit.
func (t *Quota) IsAt(f FillFactor) bool {
	if t == nil {
		return false
	}
	most := t.Rec.Load().MaxBytes
	return most > 0 && t.Open.Load() >= int64(f)*most
}

// MustTrim reports whether finished jobs keep a quota above its max_bytes.
func (t *Quota) MustTrim() bool {
	most, finished := t.Rec.Load().MaxBytes, t.Finished.Load()
	return most > 0 && finished > 0 && t.Open.Load()+finished > most
}

// DropsOutput reports whether the open jobs of a quota, which can be nil, have half of its bytes.
// With besideSchedules, that is half of the bytes that customer schedules leave.
func (t *Quota) DropsOutput(besideSchedules bool) bool {
	if t == nil {
		return false
	}
	most, schedules := t.Rec.Load().MaxBytes, int64(0)
	if besideSchedules {
		schedules = t.ScheduleBytes
	}
	return most > 0 && 2*(t.Open.Load()-schedules) >= most-schedules
}

// OverQuota returns an error with this code if the quota of a queue has reached a limit.
func (q *Queue) OverQuota(code string, f FillFactor) *fsmpb.Error {
	if !q.Quota.IsAt(f) {
		return nil
	}
	rec := q.Quota.Rec.Load()
	return &fsmpb.Error{
		Code: code, Queue: q.Rec.Name, Quota: rec.Prefix, Count: uint64(q.Quota.Open.Load()), Limit: uint64(rec.MaxBytes),
	}
}
