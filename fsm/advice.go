package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// adviseNewerJob warns if a retry revives a job whose key a newer job has used. A job that is not
// in the index has no key, or still holds it.
func (s *state) adviseNewerJob(q, to *queue, m *jobstate.Message) {
	e, ok := s.indexEntryOf(q, m.Number)
	if _, _, isReservation := e.Reservation(); !ok || isReservation || to.Rec.Name != cmp.Or(m.Source, q.Rec.Name) {
		return
	}
	if s.keySuccessor(q, m) != 0 { // the newer job has not begun
		return
	}
	value, _ := s.Batch.Get(store.KeyKey(to.Rec.Id, e.Text))
	holder, _ := jobstate.DecodeTakenKey(value)
	open := s.newestWithKey(to, jobstate.IndexEntry{e.Text, false}, 0)
	ended := s.newestWithKey(to, jobstate.IndexEntry{e.Text, true}, 0)
	if newest := max(holder.Number, open, ended); newest > m.Number {
		s.warn(errcode.WarnNewerJobHasKey, jobid.Format(newest))
	}
}
