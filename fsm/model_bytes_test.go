package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The model has no counters of bytes. It looks at all jobs each time.

func newBytes(n *fsmpb.NewMessage) int64 { return int64(100 + len(n.Content)) }

func (x *modelMessage) bytes() int64 { return int64(100 + x.weight() + x.live.bytes) }

// replacedBytes returns what the replacement of a job, which can be nil, frees at once.
func (x *modelMessage) replacedBytes() int64 {
	if x == nil || x.place == "leased" || x.hasSteps() && x.waitsFor == 0 {
		return 0
	}
	return x.bytes()
}

func (m *model) openBytes(q *modelQueue) (sum int64) {
	for _, x := range q.messages {
		sum += x.bytes()
	}
	for _, n := range q.notices {
		sum += newBytes(n)
	}
	return sum
}

func (m *model) finishedBytes(q *modelQueue) (sum int64) {
	for _, x := range q.finished {
		if x.isFinished() {
			sum += x.bytes() + int64(len(x.output))
		}
	}
	return sum
}

// smallestFirst sorts the queues by the bytes of their finished jobs.
func (m *model) smallestFirst() []*modelQueue {
	return slices.SortedFunc(maps.Values(m.queues), func(a, b *modelQueue) int {
		return cmp.Or(cmp.Compare(m.finishedBytes(a), m.finishedBytes(b)), cmp.Compare(a.id, b.id))
	})
}
