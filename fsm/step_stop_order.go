package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A signal must not overtake a stop, or a late approval would ship a stopped order. So deliveries
// show the signals that came after the stop as void, and the handler asks the node to wait. They
// are held until the job begins a wait for a signal that the stop does not end.

// putStopFirst moves the stop, which is the newest entry, before the held signals. The wait that it
// has ended then finds it first, also when they are released. No run has seen any of these entries.
func (s *state) putStopFirst(q *queue, m *jobstate.Message) {
	free := m.Entries - 1
	stop := s.step(q, m, free)
	for position, held := free-1, m.Held; held > 0; position-- {
		if e := s.step(q, m, position); e.Kind == fsmpb.StepKind_SIGNAL {
			s.Batch.Set(store.StepKey(q.Rec.Id, m.Number, free), s.Encode(e))
			s.moveName(q, m, jobstate.IndexName(e), position, free)
			free = position
			held--
		}
	}
	s.Batch.Set(store.StepKey(q.Rec.Id, m.Number, free), s.Encode(stop))
}

// moveName records the new position of an entry with an jobstate.IndexName, which can be "".
func (s *state) moveName(q *queue, m *jobstate.Message, name string, from, to uint16) {
	if name == "" {
		return
	}
	_, bucket := jobstate.HashOfStep(name)
	key := store.StepKey(q.Rec.Id, m.Number, store.NameSlot(bucket))
	items := slices.Collect(slices.Chunk(slices.Clone(s.StoredRecord(key)), jobstate.NameBytes))
	for _, item := range items {
		if binary.BigEndian.Uint16(item[4:]) == from {
			binary.BigEndian.PutUint16(item[4:], to)
		}
	}
	slices.SortFunc(items, func(a, b []byte) int { return bytes.Compare(b[4:], a[4:]) })
	s.Batch.Set(key, slices.Concat(items...))
}

// finishStopped cancels a job whose handler has not caught its stop. The held sends that came after
// the stop start a successor, as they would have after a cancel.
func (s *state) finishStopped(q *queue, m *jobstate.Message) {
	s.leave(q, m)
	s.endStopped(q, m)
}

// endStopped is finishStopped for a job that has left its state. A failure that has caused a
// rollback withdraws nothing, so the successor then gets all unread sends.
func (s *state) endStopped(q *queue, m *jobstate.Message) {
	passed := m.Late
	if m.ByFailure {
		passed = m.Signals - m.ReadSignals
	}
	s.cancelAndPassOn(q, m, passed, "")
	s.countEnd(q, m, &q.activity.Deleted)
	m.State = jobstate.Cancelled
}
