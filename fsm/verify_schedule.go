package fsm

import (
	"bytes"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// customerSchedules compares the schedules of a queue with their list by time, and with the counters.
func (v *queueVerifier) customerSchedules() {
	var listed, size uint64
	var first []byte
	count := eachRecord(v.verifier, between(store.CustomerSchedules(v.id)), func(key []byte, r *fsmpb.Schedule) {
		v.storedUnder("a schedule of "+v.name, key, store.CustomerScheduleKey(v.id, r.Name))
		size += uint64(bytesOfSchedule(r))
		if r.NextMs == 0 {
			return
		}
		planned := store.PlannedKey(v.id, r.NextMs, r.Name)
		if !v.has(&listed, planned, plannedValue(r)) {
			v.report("the schedule %q of %s is not listed under its next time", r.Name, v.name)
		}
		if first == nil || bytes.Compare(planned, first) < 0 {
			first = planned
		}
	})
	all := v.q.rec.Schedules
	v.counts(v.name, "schedules", all.GetCount(), count)
	v.counts(v.name, "bytes of schedules", uint64(all.GetBytes()), size)
	v.nothingElse(v.name, "times of schedules", between(store.Planned(v.id)), listed)
	isAnyPlanned := first != nil || all.GetFirstMs() != 0
	if isAnyPlanned && !bytes.Equal(first, store.PlannedKey(v.id, all.GetFirstMs(), all.GetFirstId())) {
		v.report("%s names the wrong schedule as its first one", v.name)
	}
}
