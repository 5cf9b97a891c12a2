package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// ownQueueFactor lets children fill the queue of their parent to this many times its max_length.
const ownQueueFactor = 1_000

// fillFactor says how many times its max_length a kind of new jobs can fill a queue.
type fillFactor uint64

const (
	// forSends applies to sends, moves, the copies of a topic and the message of a set.
	forSends fillFactor = 1
	// forWorkers applies to follow-up jobs and children, so that producers cannot block workers.
	forWorkers fillFactor = 2
	// forListeners applies to the copies for a permanent subscriber that does not block its topic.
	// Without a bound, one abandoned queue would fill the disks.
	forListeners fillFactor = 10
	// forOwnChildren applies to children in the queue of their parent. They must not wait for room,
	// because parents come first there, and would hold the workers that have to make it.
	forOwnChildren fillFactor = ownQueueFactor
)

func (q *queueRecord) capacity(f fillFactor) uint64 { return uint64(f) * q.rec.Settings.GetMaxLength() }

// takes reports whether a queue can grow by count jobs.
func (q *queue) takes(count uint64, f fillFactor) bool { return q.length()+count <= q.capacity(f) }

func (q *queue) isFull() bool { return !q.takes(1, forSends) }

// noRoom returns an error that names a queue and its capacity.
func (q *queue) noRoom(code string, count uint64, f fillFactor) *fsmpb.Error {
	return &fsmpb.Error{Code: code, Count: count, Limit: q.capacity(f), Queue: q.rec.Name}
}

func queueFull(q *queue) *fsmpb.Error {
	return &fsmpb.Error{Code: CodeQueueFull, Count: q.length(), Limit: q.capacity(forSends)}
}
