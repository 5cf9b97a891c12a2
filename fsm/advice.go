package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// adviseNewerJob warns if a retry revives a job whose key a newer job has used. A job that is not
// in the index has no key, or still holds it.
func (s *state) adviseNewerJob(q, to *queue, m *message) {
	e, ok := s.indexEntryOf(q, m.number)
	if _, _, isReservation := e.reservation(); !ok || isReservation || to.rec.Name != cmp.Or(m.source, q.rec.Name) {
		return
	}
	if s.keySuccessor(q, m) != 0 { // the newer job has not begun
		return
	}
	value, _ := s.batch.Get(store.KeyKey(to.rec.Id, e.text))
	holder, _ := decodeKey(value)
	open := s.newestWithKey(to, indexEntry{e.text, false}, 0)
	ended := s.newestWithKey(to, indexEntry{e.text, true}, 0)
	if newest := max(holder.number, open, ended); newest > m.number {
		s.warn(WarnNewerJobHasKey, MessageID(newest))
	}
}
