package queuestate

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// BytesOfSchedule returns what a schedule, which can be nil, counts for a quota. A run does not change that.
func BytesOfSchedule(r *fsmpb.Schedule) int64 {
	if r == nil {
		return 0
	}
	texts := len(r.Name) + len(r.Cron) + len(r.TimeZone) + len(r.Message.GetGroup()) + len(r.Message.GetKey())
	return jobstate.BytesOfNew(r.Message.GetContent()) + int64(texts)
}

// IsOfGroup reports whether the message of a schedule has a group. An empty name matches all schedules.
func IsOfGroup(r *fsmpb.Schedule, group string) bool {
	return group == "" || r.Message.GetGroup() == group
}

// PlannedValue returns the value of a store.PlannedKey. With it, the leader computes the times without a read of the record.
func PlannedValue(r *fsmpb.Schedule) []byte { return []byte(r.TimeZone + "\x00" + r.Cron) }
