package fsm

import (
	"cmp"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// takes reports whether a queue can grow by count jobs.
func (q *queue) takes(count uint64, f queuestate.FillFactor) bool {
	return q.Length()+count <= q.Capacity(f)
}

func (q *queue) isFull() bool { return !q.takes(1, queuestate.ForSends) }

// noRoom returns an error that names a queue and its capacity.
func (q *queue) noRoom(code string, count uint64, f queuestate.FillFactor) *fsmpb.Error {
	return &fsmpb.Error{Code: code, Count: count, Limit: q.Capacity(f), Queue: q.Rec.Name}
}

func queueFull(q *queue) *fsmpb.Error {
	return &fsmpb.Error{Code: errcode.QueueFull, Count: q.Length(), Limit: q.Capacity(queuestate.ForSends)}
}

// A worker whose send has no room waits and tries again, so its queue would look active. The queue
// therefore shows the latest such rejection, until that job continues or nobody has tried for a while.
// This is not stored, and no result depends on it: after a restart, the next try shows it again.

// blockedForMS is longer than the pause between two tries of any library, or of a postponed call.
const blockedForMS = 120_000

// noteBlocked notes that a job cannot write to the queue target, if err is about room. err can be nil.
func (s *state) noteBlocked(q *queue, number uint64, target string, err *fsmpb.Error) {
	if !strings.HasPrefix(err.GetCode(), errcode.QueueFull) {
		return
	}
	by := &fsmpb.Blocker{Queue: cmp.Or(err.Queue, target), Limit: "max_length", Quota: err.Quota}
	switch {
	case err.Quota != "":
		by.Limit = "max_bytes"
	case err.Code == errcode.SignalsFull:
		by.Limit = "signals"
	}
	q.published.Blocked.Store(&published.BlockedJob{Number: number, UntilMS: s.Now + blockedForMS, By: by})
}

// noteUnblocked runs when a job advances or leaves its queue.
func (q *queue) noteUnblocked(number uint64) {
	if b := q.published.Blocked.Load(); b != nil && b.Number == number {
		q.published.Blocked.Store(nil)
	}
}
