package fsm

import (
	"bytes"
	"errors"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A backup from below bytesLevel has no counts of bytes. After its restore, a timer reads all jobs in
// the order of their keys, within the budget of each log entry. Commands count only the jobs that it
// has passed, so each job counts once, however it changes or moves in the meantime.

func (s *state) beginCount() {
	first, _ := store.AllMessages()
	s.countFrom(first)
}

// hasPassed reports whether the timer has passed the place of a job, or has ended.
func (s *state) hasPassed(queue, number uint64) bool {
	return s.uncounted == nil || bytes.Compare(store.MessageKey(queue, number), s.uncounted) < 0
}

// countFrom lets the timer continue at the key of a message. nil ends the count.
func (s *state) countFrom(key []byte) {
	if s.uncounted = key; key == nil {
		s.Batch.Delete(store.UncountedKey())
		return
	}
	s.Batch.Set(store.UncountedKey(), key)
	s.addDue(store.Due{At: s.Now + queuestate.CountPauseMS, Kind: store.DueCount})
}

// countDue counts the next jobs. A large content or result counts as several timers.
func (s *state) countDue() (handled int) {
	var items [][2][]byte // for timelines, so that no removal has to read a large result
	var next []byte
	_, upper := store.AllMessages()
	s.Batch.Scan(s.uncounted, upper, func(key, value []byte) bool {
		if handled >= s.budget.duePerEntry {
			next = bytes.Clone(key)
			return false
		}
		q, content := s.byID[store.MessageQueue(key)], &fsmpb.Message{}
		s.Decode(key, value, content)
		m, _ := s.storedOrFinished(q, store.Number(key))
		m.Size = uint32(len(content.Content)) // it may have no state
		size := m.OpenBytes()
		if m.State > jobstate.Dead {
			size = jobstate.ReadFinishedBytes(s.Batch, q.Rec.Id, &m)
			s.addBytes(q, 0, size)
		} else {
			s.addBytes(q, size, 0)
		}
		if j := m.FinishedJob(); j.Flags&jobstate.LargeResult != 0 {
			j.Bytes = uint32(size)
			for _, line := range j.Lines() {
				items = append(items, [2][]byte{j.Key(q.Rec.Id, line), j.Value()})
			}
		}
		read := int(size) - limits.JobOverhead - m.StepWeight()
		handled += 1 + read*s.budget.duePerEntry/s.budget.expiredBytes
		return true
	})
	for _, item := range items {
		s.Batch.Set(item[0], item[1])
	}
	s.countFrom(next)
	return max(1, handled)
}

func (s *state) loadUncounted(r txn.Scanner) error {
	key, ok := r.Get(store.UncountedKey())
	if first, _ := store.AllMessages(); ok && (len(key) != len(first) || key[0] != first[0]) {
		return errors.New("the record of the first uncounted job is damaged")
	} else if ok {
		s.uncounted = bytes.Clone(key)
	}
	return nil
}
