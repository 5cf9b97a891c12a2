package queuestate

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// TaskEnded reports whether a task is done or cancelled.
func TaskEnded(t *fsmpb.Task) bool { return t.EndedMs != 0 }

// TaskDue returns the timer that deletes a task which has ended.
func TaskDue(t *fsmpb.Task) store.Due {
	return store.Due{At: t.EndedMs + limits.TaskLifetime.Milliseconds(), Kind: store.DueTask, Owner: t.Id}
}

// WithoutQueues removes what the API does not show of a set.
func WithoutQueues(rec *fsmpb.Set) *fsmpb.Set {
	rec.Open = nil
	return rec
}

// SetIsComplete reports whether a set must send its message now.
func SetIsComplete(t *fsmpb.Set) bool { return t.SealedMs != 0 && t.EndedMs == 0 && len(t.Open) == 0 }
