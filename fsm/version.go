package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// checkConditions returns an error unless the job is as an operator's return expects it.
func (s *state) checkConditions(q *queue, m *jobstate.Message, r *fsmpb.MessageReturn) *fsmpb.Error {
	err := m.ChangedSince(r.Receipt)
	if err == nil && r.OnlyFailed && len(r.Redo) == 0 && !m.AwaitsRetry(s.failures(q, m)) { // checkRedo is stricter
		return m.RejectIn(errcode.NotFailed)
	}
	return err
}
