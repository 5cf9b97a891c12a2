package queuestate

import "github.com/fastqueue/fastqueue/fsm/store"

// HasTimer reports whether the record of a queue has the part with the time of a timer.
func (q *Queue) HasTimer(kind store.DueKind) bool {
	return (kind != store.DueFinished || q.Rec.Finished != nil) && (kind != store.DueGroupRate || q.Rec.GroupRates != nil) &&
		(kind != store.DueNotices || q.Rec.Notices != nil) && (kind != store.DueLabels || q.Rec.Unindexed != nil)
}

// Due returns when a timer of the queue expires; 0: there is none.
func (q *Queue) Due(kind store.DueKind) *int64 {
	switch kind {
	case store.DueLeased:
		return &q.Rec.LeaseDueMs
	case store.DueRetention:
		return &q.Rec.ExpireDueMs
	case store.DueKey:
		return &q.Rec.KeyDueMs
	case store.DueRate:
		return &q.Rec.RateDueMs
	case store.DueFinished:
		return &q.Rec.Finished.DueMs
	case store.DueGroupRate:
		return &q.Rec.GroupRates.DueMs
	case store.DueNotices:
		return &q.Rec.Notices.DueMs
	case store.DueLabels:
		return &q.Rec.Unindexed.DueMs
	}
	return &q.Rec.DelayDueMs
}

// NoticeRetryMS is the time between two tries to send to a full or missing queue.
const NoticeRetryMS = 5_000

// FullTargetMS is the time between two looks at the full targets.
const FullTargetMS = 1_000

// CountPauseMS leaves most of the time to the commands of clients.
const CountPauseMS = 10

// TrimDelayMS lets one timer trim for many sends.
const TrimDelayMS = 100

// A set that cannot send its message waits a quarter of the time for which it has failed, within these bounds.
const (
	FirstSetRetry   = 1_000 // ms
	LongestSetRetry = 60_000
)
