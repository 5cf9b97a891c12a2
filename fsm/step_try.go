package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The attempts of a job say nothing about one of its steps, because other steps use them, too. So
// before a worker runs a step with a limit of attempts, it stores the number of this try. A crash
// then counts like a failure. The tries of a job are one record, which never moves with the job.

// mayRewriteTries counts a write for the budget of the log entry, and reports whether it fits.
func (s *state) mayRewriteTries(m *jobstate.Message) bool {
	if m.TriesBytes <= jobstate.SmallTriesBytes {
		return true
	}
	s.rewritten += int(m.TriesBytes)
	return s.rewritten <= jobstate.MaxRewrittenBytes
}

func (s *state) tries(q *queue, m *jobstate.Message) []*fsmpb.Try {
	if m.TriesBytes == 0 {
		return nil
	}
	key, all := store.StepKey(q.Rec.Id, m.Number, store.TriesSlot), &fsmpb.Tries{}
	s.Decode(key, s.StoredRecord(key), all)
	return all.Tries
}

// storeTries replaces the tries of a job, and drops empty ones. The caller stores its state.
func (s *state) storeTries(q *queue, m *jobstate.Message, all []*fsmpb.Try) {
	all = slices.DeleteFunc(all, func(t *fsmpb.Try) bool { return t.Count == 0 && t.Error == "" })
	key, existed := store.StepKey(q.Rec.Id, m.Number, store.TriesSlot), m.TriesBytes > 0
	m.TriesBytes = jobstate.WeightOfTries(all)
	switch {
	case len(all) > 0 && existed:
		s.Batch.Set(key, s.Encode(&fsmpb.Tries{Tries: all}))
	case len(all) > 0:
		s.Batch.Add(key, s.Encode(&fsmpb.Tries{Tries: all}))
		s.stepsOf(q).Records++
	case existed:
		s.Batch.Delete(key)
		s.stepsOf(q).Records--
	}
}

// setTry stores the count and the error that a worker reports for a step.
func (s *state) setTry(q *queue, m *jobstate.Message, c *fsmpb.Try) *fsmpb.Error {
	if !isValidStep(c.Name, "") || len(c.Error) > limits.MaxErrorBytes {
		return errcode.Reject(errcode.Invalid)
	}
	all := s.tries(q, m)
	i := slices.IndexFunc(all, func(t *fsmpb.Try) bool { return t.Name == c.Name })
	if i < 0 {
		if len(all) >= s.budget.steps {
			return errcode.RejectedAtLimit(errcode.TooManySteps, len(all)+1, s.budget.steps).Error
		}
		i, all = len(all), append(all, &fsmpb.Try{Name: c.Name})
	}
	t := all[i]
	if c.Error != "" || c.Count < t.Count {
		t.RaisedIn = 0
	} else if c.Count > t.Count {
		t.RaisedIn = m.Deliveries
	}
	t.Count, t.Error, t.Cancelled, t.Attempts = c.Count, c.Error, c.Cancelled, cmp.Or(c.Attempts, t.Attempts)
	m.Handled = m.Source != "" // the step may undo the job, even if it is never saved
	if m.TriesBytes > jobstate.MaxTriesBytes {
		t.Error = codec.Shorten(t.Error, jobstate.ShortTryErrorBytes)
	}
	s.storeTries(q, m, all)
	return nil
}

// forgetTry removes the try of a step that is saved.
func (s *state) forgetTry(q *queue, m *jobstate.Message, name string) {
	if m.TriesBytes > 0 {
		s.storeTries(q, m, slices.DeleteFunc(s.tries(q, m), func(t *fsmpb.Try) bool { return t.Name == name }))
	}
}

// takeBackTries uncounts the running tries of an attempt that does not count, as after a graceful
// shutdown.
func (s *state) takeBackTries(q *queue, m *jobstate.Message) {
	all := s.tries(q, m)
	for _, t := range all {
		if t.RaisedIn == m.Deliveries {
			t.Count, t.RaisedIn = t.Count-1, 0
		}
	}
	s.storeTries(q, m, all)
}
