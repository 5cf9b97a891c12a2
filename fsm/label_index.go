package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The index finds the open and finished jobs of a queue by the hash of a label's name and value. It
// has no states, and no command changes the group of a job or an attribute that can be a label. So
// only sends, moves and removals write it. A second record lists the hashes of a job, so that a
// removal need not read its content.
//
// A change of the setting deletes the index, and a timer builds it again from the oldest job on.
// Until then, Queue.unindexed has the numbers that the timer has yet to pass. Exactly the jobs with
// other numbers are in the index, however they have come to the queue.

func (s *state) addLabels(q *queue, number uint64, hashes []byte) {
	if len(hashes) > 0 {
		s.Batch.Add(store.HashesKey(q.Rec.Id, number), hashes)
	}
	for hash := range slices.Chunk(hashes, queuestate.LabelHashBytes) {
		s.Batch.Add(queuestate.LabelKey(q.Rec.Id, hash, number), nil)
	}
}

func (s *state) removeLabels(q *queue, number uint64) {
	if !q.IndexesLabelsOf(number) {
		return
	}
	key := store.HashesKey(q.Rec.Id, number)
	hashes, ok := s.Batch.Get(key)
	if ok {
		s.Batch.Delete(key)
	}
	for hash := range slices.Chunk(hashes, queuestate.LabelHashBytes) {
		s.Batch.Delete(queuestate.LabelKey(q.Rec.Id, hash, number))
	}
}

// moveLabels runs after the content of a job has moved.
func (s *state) moveLabels(from, to *queue, number uint64) {
	s.removeLabels(from, number)
	if to.IndexesLabelsOf(number) {
		s.addLabels(to, number, to.HashesOf(s.content(to, number)))
	}
}

// labelsChanged runs after an update of the settings.
func (s *state) labelsChanged(q *queue, before *fsmpb.QueueSettings) {
	if slices.Equal(before.GetLabels(), q.Rec.Settings.Labels) {
		return
	}
	s.endIndexing(q)
	if q.Length()+q.Rec.Finished.GetCount() == 0 {
		return
	}
	s.deleteAllLabels(q, before)
	if q.HasLabels() {
		q.Rec.Unindexed = &fsmpb.Unindexed{End: s.nextNumber}
		s.schedule(q, store.DueLabels, s.Now)
	}
}

// deleteAllLabels deletes the index that a queue has had with some settings.
func (s *state) deleteAllLabels(q *queue, settings *fsmpb.QueueSettings) {
	if len(settings.GetLabels()) > 0 {
		s.Batch.DeleteRange(store.Labels(q.Rec.Id))
		s.Batch.DeleteRange(store.Hashes(q.Rec.Id))
	}
}

// endIndexing ends the work of the timer.
func (s *state) endIndexing(q *queue) {
	if q.Rec.Unindexed != nil {
		s.unschedule(q, store.DueLabels)
		q.Rec.Unindexed = nil
	}
}

// labelsDue indexes the next older jobs of a queue. A large content counts as several timers.
func (s *state) labelsDue(q *queue) (handled int, more bool) {
	s.touch(q)
	rest := q.Rec.Unindexed
	lower, upper := store.MessageKey(q.Rec.Id, rest.First), store.MessageKey(q.Rec.Id, rest.End)
	s.Batch.Scan(lower, upper, func(key, value []byte) bool {
		rest.First, more = store.Number(key), handled >= s.budget.duePerTurn
		if more {
			return false
		}
		job := &fsmpb.Message{}
		s.Decode(key, value, job)
		s.addLabels(q, rest.First, q.HashesOf(job))
		handled += 1 + len(job.Content)*s.budget.duePerEntry/s.budget.expiredBytes
		return true
	})
	if !more {
		s.endIndexing(q)
	}
	return max(1, handled), more
}
