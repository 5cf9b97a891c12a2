package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// A failing job keeps the key of its schedule, and its back-off grows up to an hour. After an outage,
// the schedule would stay silent for that long. So a run that finds such a job retries it instead.
//
// That uses its attempts sooner. A job with steps would die early, and its successor would repeat
// those steps, so only an operator's run retries it. A wait and a worker's own delay never end.

// retryBlocker makes the job ready of which the message of a schedule is a duplicate.
func (s *state) retryBlocker(by *caller, q *queue, sent *fsmpb.SendResult) {
	if len(sent.Exceptions) == 0 {
		return
	}
	m, ok := s.stored(q, sent.Exceptions[0].Duplicate)
	if !ok || m.state != delayed || m.waitsOn != noWait {
		return
	}
	f := s.lastFailure(q, &m)
	if !f.GetBacksOff() || f.UntilMs != m.at {
		return
	}
	isEarly := s.now < f.FailedMs+int64(q.rec.Settings.GetRetryDelayS())*1000
	if by.isSchedule && (m.hasSteps() || isEarly) {
		return
	}
	s.leave(q, &m)
	m.readyMS = s.now
	s.enter(q, &m, ready, 0)
}
