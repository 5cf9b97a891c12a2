package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A failing job keeps the key of its schedule, and its back-off grows up to an hour. After an outage,
// the schedule would stay silent for that long. So a run that finds such a job retries it instead.
//
// That uses its attempts sooner. A job with steps would die early, and its successor would repeat
// those steps, so only an operator's run retries it. A wait and a worker's own delay never end.

// retryBlocker makes the job ready of which the message of a schedule is a duplicate.
func (s *state) retryBlocker(by *access.Caller, q *queue, sent *fsmpb.SendResult) {
	if len(sent.Exceptions) == 0 {
		return
	}
	m, ok := s.stored(q, sent.Exceptions[0].Duplicate)
	if !ok || m.State != jobstate.Delayed || m.WaitsOn != jobstate.NoWait {
		return
	}
	f := s.lastFailure(q, &m)
	if !f.GetBacksOff() || f.UntilMs != m.At {
		return
	}
	isEarly := s.Now < f.FailedMs+int64(q.Rec.Settings.GetRetryDelayS())*1000
	if by.IsSchedule && (m.HasSteps() || isEarly) {
		return
	}
	s.leave(q, &m)
	m.ReadyMS = s.Now
	s.enter(q, &m, jobstate.Ready, 0)
}
