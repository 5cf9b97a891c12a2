package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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
