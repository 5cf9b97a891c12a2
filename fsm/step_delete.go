package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// One command can end a thousand jobs, and each of them can have two thousand entries. So a job with many entries leaves them to a
// timer. Until then, they count among the records of its queue, and a purge deletes them with the others.

// deleteSteps deletes the entries of a job that ends, now or at the next full second.
func (s *state) deleteSteps(q *queue, m *jobstate.Message) {
	switch {
	case m.Entries == 0:
	case int(m.Entries) <= s.budget.stepsAtOnce:
		s.deleteSlots(q, m.Number, &m.Workflow)
	default:
		s.Batch.Add(store.RemainsKey(m.Number), jobstate.Remains{q.Rec.Id, m.Workflow}.Encode())
		s.addDue(store.Due{At: (s.Now/1000 + 1) * 1000, Kind: store.DueRemains, Owner: m.Number})
	}
}

func (s *state) deleteSlots(q *queue, number uint64, w *jobstate.Workflow) {
	for slot := range w.Slots {
		s.Batch.Delete(store.StepKey(q.Rec.Id, number, slot))
	}
	s.stepsOf(q).Records -= w.Records()
}

// remainsDue deletes the entries that a job has left, unless a purge has done so.
func (s *state) remainsDue(number uint64) (handled int) {
	value, _ := s.Batch.Get(store.RemainsKey(number))
	r, _ := jobstate.DecodeRemains(value)
	if _, ok := s.Batch.Get(store.StepKey(r.Queue, number, 0)); ok {
		s.deleteSlots(s.byID[r.Queue], number, &r.Workflow)
	}
	s.Batch.Delete(store.RemainsKey(number))
	return max(1, int(r.Entries)/entriesPerTimer)
}

// deleteAllSteps deletes the entries of all jobs of a queue without reading them.
func (s *state) deleteAllSteps(q *queue) {
	if all := q.Rec.Steps; all != nil {
		if all.Records > 0 {
			s.Batch.DeleteRange(store.Steps(q.Rec.Id))
		}
		all.Records, all.Waiting, all.Resuming = 0, 0, 0
	}
}
