package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The attempts of a job say nothing about one of its steps, because other steps use them, too. So
// before a worker runs a step with a limit of attempts, it stores the number of this try. A crash
// then counts like a failure. The tries of a job are one record, which never moves with the job.

// Each write of a try rewrites the record. Beyond maxTriesBytes, it therefore keeps only
// shortTryErrorBytes of further errors.
const (
	maxTriesBytes      = 64 << 10
	shortTryErrorBytes = 64
	tryOverhead        = 48 // like stepOverhead
)

// One log entry rewrites at most maxRewrittenBytes of the records above smallTriesBytes. Nodes
// repeat the other operations of a stream, as they do with moves.
const (
	smallTriesBytes   = 8 << 10
	maxRewrittenBytes = 4 << 20
)

// mayRewriteTries counts a write for the budget of the log entry, and reports whether it fits.
func (s *state) mayRewriteTries(m *message) bool {
	if m.triesBytes <= smallTriesBytes {
		return true
	}
	s.rewritten += int(m.triesBytes)
	return s.rewritten <= maxRewrittenBytes
}

func (s *state) tries(q *queue, m *message) []*fsmpb.Try {
	if m.triesBytes == 0 {
		return nil
	}
	key, all := store.StepKey(q.rec.Id, m.number, store.TriesSlot), &fsmpb.Tries{}
	s.decode(key, s.storedRecord(key), all)
	return all.Tries
}

func weightOfTries(all []*fsmpb.Try) (bytes uint32) {
	for _, t := range all {
		bytes += uint32(len(t.Name) + len(t.Error) + tryOverhead)
	}
	return bytes
}

// storeTries replaces the tries of a job, and drops empty ones. The caller stores its state.
func (s *state) storeTries(q *queue, m *message, all []*fsmpb.Try) {
	all = slices.DeleteFunc(all, func(t *fsmpb.Try) bool { return t.Count == 0 && t.Error == "" })
	key, existed := store.StepKey(q.rec.Id, m.number, store.TriesSlot), m.triesBytes > 0
	m.triesBytes = weightOfTries(all)
	switch {
	case len(all) > 0 && existed:
		s.batch.Set(key, s.encode(&fsmpb.Tries{Tries: all}))
	case len(all) > 0:
		s.batch.Add(key, s.encode(&fsmpb.Tries{Tries: all}))
		s.stepsOf(q).Records++
	case existed:
		s.batch.Delete(key)
		s.stepsOf(q).Records--
	}
}

// setTry stores the count and the error that a worker reports for a step.
func (s *state) setTry(q *queue, m *message, c *fsmpb.Try) *fsmpb.Error {
	if !isValidStep(c.Name, "") || len(c.Error) > MaxErrorBytes {
		return reject(CodeInvalid)
	}
	all := s.tries(q, m)
	i := slices.IndexFunc(all, func(t *fsmpb.Try) bool { return t.Name == c.Name })
	if i < 0 {
		if len(all) >= s.budget.steps {
			return limitReached(CodeTooManySteps, len(all)+1, s.budget.steps).Error
		}
		i, all = len(all), append(all, &fsmpb.Try{Name: c.Name})
	}
	t := all[i]
	if c.Error != "" || c.Count < t.Count {
		t.RaisedIn = 0
	} else if c.Count > t.Count {
		t.RaisedIn = m.deliveries
	}
	t.Count, t.Error, t.Cancelled, t.Attempts = c.Count, c.Error, c.Cancelled, cmp.Or(c.Attempts, t.Attempts)
	m.handled = m.source != "" // the step may undo the job, even if it is never saved
	if m.triesBytes > maxTriesBytes {
		t.Error = shorten(t.Error, shortTryErrorBytes)
	}
	s.storeTries(q, m, all)
	return nil
}

// forgetTry removes the try of a step that is saved.
func (s *state) forgetTry(q *queue, m *message, name string) {
	if m.triesBytes > 0 {
		s.storeTries(q, m, slices.DeleteFunc(s.tries(q, m), func(t *fsmpb.Try) bool { return t.Name == name }))
	}
}

// takeBackTries uncounts the running tries of an attempt that does not count, as after a graceful
// shutdown.
func (s *state) takeBackTries(q *queue, m *message) {
	all := s.tries(q, m)
	for _, t := range all {
		if t.RaisedIn == m.deliveries {
			t.Count, t.RaisedIn = t.Count-1, 0
		}
	}
	s.storeTries(q, m, all)
}
