package audit

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The audit trail says who changed the cluster. It has a record of each command that needs the right manage or admin, also if
// the command was rejected, and of changes that the cluster makes itself. action.go decides what is recorded.

// Equal requests within repeatWindow share a record. A rejection can join any of the last MaxRecent, because it has changed nothing.
const (
	repeatWindow = time.Minute
	MaxRecent    = 100
	maxJobs      = 100 // IDs in one record
)

// Trail is the working copy of the trail. The IDs of the records have no gaps.
type Trail struct {
	*txn.Txn
	addDue func(store.Due)

	First, next uint64               // IDs of the oldest record and of the next one
	recent      []*fsmpb.AuditRecord // the last MaxRecent records, from oldest to newest
}

// NewTrail returns an empty working copy. addDue sets the timer for the expiry of the oldest record.
func NewTrail(t *txn.Txn, addDue func(store.Due)) *Trail {
	return &Trail{Txn: t, addDue: addDue}
}

// Length returns the number of records.
func (t *Trail) Length() uint64 { return t.next - t.First }

func (t *Trail) remember(r *fsmpb.AuditRecord) {
	if t.recent = append(t.recent, r); len(t.recent) > MaxRecent {
		t.recent = t.recent[1:]
	}
}

// Load finds the IDs of the stored records, and reads the newest ones.
func (t *Trail) Load(r txn.Scanner) (err error) {
	t.First = 1
	lower, upper := store.AuditAfter(0)
	r.Scan(lower, upper, func(key, _ []byte) bool {
		t.First = store.Number(key)
		return false
	})
	length := sort.Search(limits.MaxAuditRecords, func(i int) bool {
		_, ok := r.Get(store.AuditKey(t.First + uint64(i)))
		return !ok
	})
	t.next = t.First + uint64(length)
	for id := t.next - uint64(min(length, MaxRecent)); id < t.next; id++ {
		v, _ := r.Get(store.AuditKey(id))
		record := &fsmpb.AuditRecord{}
		if err := codec.Decode(v, record); err != nil {
			return fmt.Errorf("audit record %d: %w", id, err)
		}
		t.remember(record)
	}
	return nil
}

// Record adds a record, or counts it in an earlier one. It sets the ID and the count of r, which goes to the client's node.
// With inOrder, a success joins only the newest record. After a create, a delete and a create, the last record is then a create.
func (t *Trail) Record(r *fsmpb.AuditRecord, inOrder bool) {
	for i, old := range slices.Backward(t.recent) {
		if t.Now-old.TimeMs >= repeatWindow.Milliseconds() {
			break
		}
		if t.isRepeat(old, r) {
			old = proto.CloneOf(old) // other goroutines read it as a result
			old.Count++
			old.Messages += r.Messages
			old.Jobs = append(old.Jobs, r.Jobs[:min(len(r.Jobs), maxJobs-len(old.Jobs))]...)
			t.recent[i], r.Id, r.Count = old, old.Id, old.Count
			t.Batch.Set(store.AuditKey(old.Id), t.Encode(old))
			return
		}
		if inOrder && r.Error == "" {
			break
		}
		if old.Target == r.Target && len(old.Changes) > 0 && len(r.Changes) > 0 {
			break // after a pause, a resume and a pause, the last record must be a pause
		}
	}
	r.Id = t.next
	t.next++
	t.remember(r)
	t.Batch.Add(store.AuditKey(r.Id), t.Encode(r))
	if t.Length() == 2 {
		t.scheduleExpiry()
	}
	if t.Length() > limits.MaxAuditRecords {
		t.dropOldest()
	}
}

// isRepeat reports whether two records have the same caller, action and outcome. A caller without the right, or at a limit, gets one record for
// all targets and addresses, and so cannot fill the trail.
func (t *Trail) isRepeat(a, b *fsmpb.AuditRecord) bool {
	isAtLimit := a.Error == errcode.LimitReached
	return a.By == b.By && a.ApiKey == b.ApiKey && a.Action == b.Action && a.Error == b.Error && slices.Equal(a.Changes, b.Changes) &&
		(a.Target == b.Target && a.TargetKey == b.TargetKey && a.Address == b.Address || a.Error == errcode.Forbidden || isAtLimit)
}

// scheduleExpiry schedules the expiry of the oldest record, unless it is the only one. The last record stays, because its ID
// continues the sequence.
func (t *Trail) scheduleExpiry() {
	if t.Length() > 1 {
		t.addDue(store.Due{At: max(t.Now, t.expiry()), Kind: store.DueAudit})
	}
}

// expiry returns when the oldest record expires.
func (t *Trail) expiry() int64 {
	oldest := &fsmpb.AuditRecord{}
	key := store.AuditKey(t.First)
	v, _ := t.Batch.Get(key)
	t.Decode(key, v, oldest)
	return oldest.TimeMs + limits.AuditLifetime.Milliseconds()
}

// Expire deletes the oldest record if it has expired. The one that the timer was for may already be deleted.
func (t *Trail) Expire() {
	if t.expiry() <= t.Now {
		t.dropOldest()
	}
	t.scheduleExpiry()
}

func (t *Trail) dropOldest() {
	t.Batch.Delete(store.AuditKey(t.First))
	t.First++
}
