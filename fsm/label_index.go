package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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

const labelHashBytes = 8

// labelHashes returns the hashes of the labels of a job or a filter, one after the other.
func labelHashes(labels []string, group string, attributes []*fsmpb.Attribute) []byte {
	hashes := make([]byte, 0, len(labels)*labelHashBytes)
	for _, label := range labels {
		if a := labelIn(attributes, label); a != nil {
			hashes = appendLabelHash(hashes, label, valueOfLabel(a))
		} else if label == groupLabel && group != "" {
			hashes = appendLabelHash(hashes, label, group)
		}
	}
	return hashes
}

// appendLabelHash uses SHA-256, so that no sender can slow down the search for the value of another one.
func appendLabelHash(hashes []byte, name, value string) []byte {
	sum := sha256.Sum256([]byte(name + "\x00" + value))
	return append(hashes, sum[:labelHashBytes]...)
}

func (q *queueRecord) hashesOf(job *fsmpb.Message) []byte {
	return labelHashes(q.rec.Settings.GetLabels(), job.Group, contentOf(job.Content).Attributes)
}

func labelKey(queue uint64, hash []byte, number uint64) []byte {
	return store.LabelKey(queue, binary.BigEndian.Uint64(hash), number)
}

// indexesLabelsOf reports whether the job with a number belongs in the index.
func (q *queueRecord) indexesLabelsOf(number uint64) bool {
	return q.hasLabels() && (number < q.rec.Unindexed.GetFirst() || number >= q.rec.Unindexed.GetEnd())
}

func (s *state) addLabels(q *queue, number uint64, hashes []byte) {
	if len(hashes) > 0 {
		s.batch.Add(store.HashesKey(q.rec.Id, number), hashes)
	}
	for hash := range slices.Chunk(hashes, labelHashBytes) {
		s.batch.Add(labelKey(q.rec.Id, hash, number), nil)
	}
}

func (s *state) removeLabels(q *queue, number uint64) {
	if !q.indexesLabelsOf(number) {
		return
	}
	key := store.HashesKey(q.rec.Id, number)
	hashes, ok := s.batch.Get(key)
	if ok {
		s.batch.Delete(key)
	}
	for hash := range slices.Chunk(hashes, labelHashBytes) {
		s.batch.Delete(labelKey(q.rec.Id, hash, number))
	}
}

// moveLabels runs after the content of a job has moved.
func (s *state) moveLabels(from, to *queue, number uint64) {
	s.removeLabels(from, number)
	if to.indexesLabelsOf(number) {
		s.addLabels(to, number, to.hashesOf(s.content(to, number)))
	}
}

// labelsChanged runs after an update of the settings.
func (s *state) labelsChanged(q *queue, before *fsmpb.QueueSettings) {
	if slices.Equal(before.GetLabels(), q.rec.Settings.Labels) {
		return
	}
	s.endIndexing(q)
	if q.length()+q.rec.Finished.GetCount() == 0 {
		return
	}
	s.deleteAllLabels(q, before)
	if q.hasLabels() {
		q.rec.Unindexed = &fsmpb.Unindexed{End: s.nextNumber}
		s.schedule(q, store.DueLabels, s.now)
	}
}

// deleteAllLabels deletes the index that a queue has had with some settings.
func (s *state) deleteAllLabels(q *queue, settings *fsmpb.QueueSettings) {
	if len(settings.GetLabels()) > 0 {
		s.batch.DeleteRange(store.Labels(q.rec.Id))
		s.batch.DeleteRange(store.Hashes(q.rec.Id))
	}
}

// endIndexing ends the work of the timer.
func (s *state) endIndexing(q *queue) {
	if q.rec.Unindexed != nil {
		s.unschedule(q, store.DueLabels)
		q.rec.Unindexed = nil
	}
}

// labelsDue indexes the next older jobs of a queue. A large content counts as several timers.
func (s *state) labelsDue(q *queue) (handled int, more bool) {
	s.touch(q)
	rest := q.rec.Unindexed
	lower, upper := store.MessageKey(q.rec.Id, rest.First), store.MessageKey(q.rec.Id, rest.End)
	s.batch.Scan(lower, upper, func(key, value []byte) bool {
		rest.First, more = store.Number(key), handled >= s.budget.duePerTurn
		if more {
			return false
		}
		job := &fsmpb.Message{}
		s.decode(key, value, job)
		s.addLabels(q, rest.First, q.hashesOf(job))
		handled += 1 + len(job.Content)*s.budget.duePerEntry/s.budget.expiredBytes
		return true
	})
	if !more {
		s.endIndexing(q)
	}
	return max(1, handled), more
}
