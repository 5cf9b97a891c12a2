package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// The deduplication window drops repeated sends. Two sends are no repeats, although they have a key
// that is taken: the one after a cancel by that key, and the next run that a poller sends itself.

// cancelByKey cancels the job that a key names and its other open jobs, and ends the window.
func (s *state) cancelByKey(q *queue, m *jobstate.Message, text, result string, how *fsmpb.Cancel) *fsmpb.Error {
	var others []uint64
	for number := range s.jobsWithKey(q, jobstate.IndexEntry{Text: text}) {
		other, _ := s.find(q, number)
		if number == m.Number || other.HasDied() {
			continue
		}
		if !other.CannotFinish() || how.GetForce() {
			others = append(others, number)
		} else if other.Stop == jobstate.NoStop { // A stopped job ends by itself, with its rollback.
			return errcode.Reject(errcode.CompensationsHeld)
		}
	}
	s.cancel(q, m, how, result)
	s.countEnd(q, m, &q.activity.Deleted)
	for _, number := range others {
		if other, ok := s.find(q, number); ok {
			s.cancel(q, &other, how, result)
			s.countEnd(q, &other, &q.activity.Deleted)
		}
	}
	s.endWindowOf(s.freedByCancel(q, m, text))
	return noError
}

// freedByCancel returns the key whose window ends if m is cancelled by that key, or the zero value.
func (s *state) freedByCancel(q *queue, m *jobstate.Message, text string) keyInQueue {
	if s.takenKey(q, text).Until == 0 || m.Once { // see FreesOnceKey
		return keyInQueue{}
	}
	return keyInQueue{q, text}
}

func (s *state) endWindowOf(key keyInQueue) {
	if key.queue == nil {
		return
	}
	if k := s.takenKey(key.queue, key.text); k.Until != 0 {
		s.endWindow(key.queue, k.Moment(), key.text)
	}
}

// freedWithFollowUps is freedByCancel for a delete with follow-up jobs. Those belong to one job, so
// a key must not name another open one.
func (s *state) freedWithFollowUps(q *queue, m *jobstate.Message, given *fsmpb.Receipt) (keyInQueue, *fsmpb.Error) {
	if !jobid.IsKey(given) {
		return keyInQueue{}, nil
	}
	text := jobstate.KeyText(q.Rec.Settings, given.Group, given.Key)
	for number := range s.jobsWithKey(q, jobstate.IndexEntry{Text: text}) {
		if other, _ := s.find(q, number); number != m.Number && !other.HasDied() {
			return keyInQueue{}, &fsmpb.Error{Code: errcode.KeyIsShared, Holder: number}
		}
	}
	return s.freedByCancel(q, m, text), nil
}

// continueSender lets a job's only follow-up job in its own queue take over its key, if that job is
// delayed. This tells a poller from a crawler, which wants the link to the page itself dropped.
// During a run, the new job waits for the end of its sender.
func (s *state) continueSender(q *queue, m *jobstate.Message, jobs []*fsmpb.QueuedMessage, ends bool) {
	isOwn := func(f *fsmpb.QueuedMessage) bool { return f.Queue == q.Rec.Name }
	i := slices.IndexFunc(jobs, isOwn)
	if i < 0 || slices.ContainsFunc(jobs[i+1:], isOwn) {
		return
	}
	n := jobs[i].Message
	if q.KeyOf(n) == "" || q.delayOf(n) == 0 || n.IfExists > fsmpb.IfExists_IGNORE {
		return
	}
	switch {
	case s.namedByKey(q, jobstate.KeyText(q.Rec.Settings, n.Group, q.KeyOf(n)), false) != m.Number:
	case ends && !m.HasSteps(): // see handOver
		n.IfExists = fsmpb.IfExists_IGNORE
	case !ends && !q.IsFIFO():
		n.IfExists = fsmpb.IfExists_REPLACE
	}
}
