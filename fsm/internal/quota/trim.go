package quota

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// trimmingShownMS is how long a quota shows that it has deleted a finished job.
const trimmingShownMS = 15 * 60_000

// scheduleTrim sets the timer of a quota that has none, unless at is 0.
func (all *Table) scheduleTrim(t *queuestate.Quota, at int64) {
	all.edit(t, func(rec *fsmpb.Quota) {
		rec.DueMs = 0
		all.setTimer(&rec.DueMs, store.DueQuota, rec.Id, at)
	})
}

// ByFinishedBytes sorts queues by the bytes of their finished jobs, from small to large.
func ByFinishedBytes(a, b *queuestate.Queue) int {
	return cmp.Or(cmp.Compare(a.Rec.FinishedBytes, b.Rec.FinishedBytes), cmp.Compare(a.Rec.Id, b.Rec.Id))
}

// Trim removes the oldest finished jobs of the queue that has the most bytes of them, when
// the timer of a quota is due. It returns their number, which does not exceed most.
func (all *Table) Trim(t *queuestate.Quota, most int) (handled int) {
	var largest *queuestate.Queue
	for id := range t.Queues {
		q := all.queues.QueueByID(id)
		if largest == nil || ByFinishedBytes(q, largest) > 0 {
			largest = q
		}
	}
	for ; handled < most && t.MustTrim() && largest.Rec.FinishedBytes > 0; handled++ {
		all.queues.TrimOldest(largest)
		t.TrimmingUntilMS.Store(all.Now + trimmingShownMS)
	}
	if t.MustTrim() {
		all.scheduleTrim(t, all.Now)
	} else {
		all.scheduleTrim(t, 0)
	}
	return handled
}
