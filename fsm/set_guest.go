package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A send to a set can be a duplicate, become a signal, or be replaced. The set then counts the job that
// does the work, as a guest. That job can be in other sets, too, as a photo can be in two albums. A guest
// is not delivered with the name of the set, and no filter by that name finds it.

// setsOf returns the sets that count a job, beginning with its own.
func (s *state) setsOf(m *jobstate.Message) (all []*set) {
	if t := s.counting(m.Set); t != nil {
		all = append(all, t)
	}
	for id := range slices.Chunk([]byte(m.GuestOf), 8) {
		if t := s.counting(binary.BigEndian.Uint64(id)); t != nil {
			all = append(all, t)
		}
	}
	return all
}

// addGuest lets sets count a job, unless it has finished or they count it already.
func (s *state) addGuest(q *queue, number uint64, sets ...*set) {
	if m, ok := s.find(q, number); ok {
		if ids := s.joinAsGuest(q, &m, sets); ids != m.GuestOf {
			s.changeState(q, &m, func() { m.GuestOf = ids })
		}
	}
}

// joinAsGuest lets sets count a job, and returns its new value of GuestOf.
func (s *state) joinAsGuest(q *queue, m *jobstate.Message, sets []*set) string {
	all := s.setsOf(m)
	before := len(all)
	for _, t := range sets {
		if t == nil || slices.Contains(all, t) {
			continue
		}
		all = append(all, t)
		if s.join(t, q); m.State == jobstate.Dead {
			t.rec.Dead++
			s.countOpen(t, q, -1)
		}
	}
	if len(all) == before {
		return m.GuestOf
	}
	var ids []byte // without the sets that are over
	for _, t := range all {
		if t.rec.Id != m.Set {
			ids = binary.BigEndian.AppendUint64(ids, t.rec.Id)
		}
	}
	return string(ids)
}
