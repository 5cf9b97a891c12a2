package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A signal must not overtake a stop, or a late approval would ship a stopped order. So deliveries
// show the signals that came after the stop as void, and the handler asks the node to wait. They
// are held until the job begins a wait for a signal that the stop does not end.

// voidHeld marks the held signals among the entries of a delivery.
func voidHeld(d *fsmpb.Delivery) {
	held := d.HeldSignals
	for i := len(d.Steps) - 1; i >= 0 && held > 0; i-- {
		if e := d.Steps[i]; e.Kind == fsmpb.StepKind_SIGNAL {
			e.VoidMs = e.AtMs
			held--
		}
	}
}

// putStopFirst moves the stop, which is the newest entry, before the held signals. The wait that it
// has ended then finds it first, also when they are released. No run has seen any of these entries.
func (s *state) putStopFirst(q *queue, m *message) {
	free := m.entries - 1
	stop := s.step(q, m, free)
	for position, held := free-1, m.held; held > 0; position-- {
		if e := s.step(q, m, position); e.Kind == fsmpb.StepKind_SIGNAL {
			s.batch.Set(store.StepKey(q.rec.Id, m.number, free), s.encode(e))
			s.moveName(q, m, indexName(e), position, free)
			free = position
			held--
		}
	}
	s.batch.Set(store.StepKey(q.rec.Id, m.number, free), s.encode(stop))
}

// moveName records the new position of an entry with an indexName, which can be "".
func (s *state) moveName(q *queue, m *message, name string, from, to uint16) {
	if name == "" {
		return
	}
	_, bucket := hashOfStep(name)
	key := store.StepKey(q.rec.Id, m.number, store.NameSlot(bucket))
	items := slices.Collect(slices.Chunk(slices.Clone(s.storedRecord(key)), nameBytes))
	for _, item := range items {
		if binary.BigEndian.Uint16(item[4:]) == from {
			binary.BigEndian.PutUint16(item[4:], to)
		}
	}
	slices.SortFunc(items, func(a, b []byte) int { return bytes.Compare(b[4:], a[4:]) })
	s.batch.Set(key, slices.Concat(items...))
}

// finishStopped cancels a job whose handler has not caught its stop. The held sends that came after
// the stop start a successor, as they would have after a cancel.
func (s *state) finishStopped(q *queue, m *message) {
	s.leave(q, m)
	s.endStopped(q, m)
}

// endStopped is finishStopped for a job that has left its state. A failure that has caused a
// rollback withdraws nothing, so the successor then gets all unread sends.
func (s *state) endStopped(q *queue, m *message) {
	passed := m.late
	if m.byFailure {
		passed = m.signals - m.readSignals
	}
	s.cancelAndPassOn(q, m, passed, "")
	s.countEnd(q, m, &q.activity.Deleted)
	m.state = cancelled
}
