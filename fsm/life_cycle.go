package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// Sets, parents, replacements and keys all depend on what becomes of a job. They learn it only
// here: from jobChanges for one job, and from queueEmptied for a purge, which does not read the jobs.

// change is what becomes of a job at its end, or after an attempt or a return.
type change struct {
	from, to *queue             // the same queue, unless the job moves
	outcome  fsmpb.MessageState // done, cancelled, expired, dead (also as a dead letter) or continues
	result   string

	technical bool // it dies, although nobody has decided to give up
}

// continues is the outcome of a job that will be delivered again.
const continues = jobstate.Ready

func (c *change) ends() bool  { return c.outcome > jobstate.Dead }
func (c *change) dies() bool  { return c.outcome == jobstate.Dead }
func (c *change) moves() bool { return c.to != c.from }

// jobChanges tells all features about a change. The job has left the list of its old state, which
// m.state still names, and its records are still in the old queue.
func (s *state) jobChanges(m *jobstate.Message, c *change) {
	if m.HasSets() {
		s.memberChanges(m, c)
	}
	if m.Child != jobstate.NoChild {
		s.childChanges(m, c)
	}
	if m.Links > 0 {
		s.parentChanges(m, c)
	}
	if c.outcome != continues || c.moves() {
		s.stopsRunningIn(c.from, m, c.outcome)
	}
	if c.outcome == jobstate.Done && m.HasPendingStop() && !c.from.IsInterruptible(m) {
		s.adviseIgnoredStop(c.from, m)
	}
	if m.Shared > 0 && m.WaitsFor != 0 && c.ends() {
		s.leaveSharedSignals(c.from, m)
	}
	if c.from.Rec.Draining == m.Number && (c.ends() || c.moves()) {
		c.from.Rec.Draining = 0
	}
	if m.Once && m.FreesOnceKey(c.outcome) {
		s.forgetOnce(c.from, m)
	}
	if m.Kept || m.IsSaga() {
		s.holderChanges(m, c)
	}
	if c.outcome == jobstate.Done {
		s.supersede(c.from, m)
	}
	s.keyChanges(m, c)
	if c.dies() && m.State != jobstate.Dead && c.from.Rec.Settings.GetOnDead() != "" {
		s.sendNotice(c.from, m)
	}
}

// stopsRunningIn is the part of jobChanges for a job that ends, dies or moves.
func (s *state) stopsRunningIn(q *queue, m *jobstate.Message, outcome fsmpb.MessageState) {
	if m.ReplacedBy != 0 {
		s.endWait(q, m, outcome)
	}
	s.wakeKeyWaiter(q, m)
	s.wakeDuplicate(q, m.Number, s.nextNumber)
	if m.TriesBytes > 0 {
		s.storeTries(q, m, nil)
	}
	m.AbandonedIn = ""
	q.noteUnblocked(m.Number)
	m.Resumes, m.Overdue, m.Postponed = false, false, 0
	m.AllowRetry()
}

// queueEmptied tells all features that the jobs of a queue are about to be deleted. Their keys and
// replacements are deleted with them.
func (s *state) queueEmptied(q *queue) {
	s.cancelMembers(q)
	s.orphanLists(q)
	s.deleteNotices(q)
	q.published.Blocked.Store(nil)
	s.changes.All = true
}

// placesOf returns where a job that was last seen in q can be: in q, or in its dead-letter queue.
func (s *state) placesOf(q *queue) []*queue {
	if q == nil {
		return nil
	}
	if letters := s.queues[q.Rec.Settings.GetDeadLetterQueue()]; letters != nil {
		return []*queue{q, letters}
	}
	return []*queue{q}
}

// locate finds an unfinished job with a stored state that was last seen in q, which can be nil. It
// returns no queue if the job is gone.
func (s *state) locate(q *queue, number uint64) (*queue, jobstate.Message) {
	for _, in := range s.placesOf(q) {
		if m, ok := s.stored(in, number); ok {
			return in, m
		}
	}
	return nil, jobstate.Message{}
}
