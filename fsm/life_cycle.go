package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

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
const continues = ready

func (c *change) ends() bool  { return c.outcome > dead }
func (c *change) dies() bool  { return c.outcome == dead }
func (c *change) moves() bool { return c.to != c.from }

// jobChanges tells all features about a change. The job has left the list of its old state, which
// m.state still names, and its records are still in the old queue.
func (s *state) jobChanges(m *message, c *change) {
	if m.set != 0 || m.guestOf != "" {
		s.memberChanges(m, c)
	}
	if m.child != noChild {
		s.childChanges(m, c)
	}
	if m.links > 0 {
		s.parentChanges(m, c)
	}
	if c.outcome != continues || c.moves() {
		s.stopsRunningIn(c.from, m, c.outcome)
	}
	if c.outcome == done && m.hasPendingStop() && !c.from.isInterruptible(m) {
		s.adviseIgnoredStop(c.from, m)
	}
	if m.shared > 0 && m.waitsFor != 0 && c.ends() {
		s.leaveSharedSignals(c.from, m)
	}
	if c.from.rec.Draining == m.number && (c.ends() || c.moves()) {
		c.from.rec.Draining = 0
	}
	if m.once && m.freesOnceKey(c.outcome) {
		s.forgetOnce(c.from, m)
	}
	if m.kept || m.isSaga() {
		s.holderChanges(m, c)
	}
	if c.outcome == done {
		s.supersede(c.from, m)
	}
	s.keyChanges(m, c)
	if c.dies() && m.state != dead && c.from.rec.Settings.GetOnDead() != "" {
		s.sendNotice(c.from, m)
	}
}

// stopsRunningIn is the part of jobChanges for a job that ends, dies or moves.
func (s *state) stopsRunningIn(q *queue, m *message, outcome fsmpb.MessageState) {
	if m.replacedBy != 0 {
		s.endWait(q, m, outcome)
	}
	s.wakeKeyWaiter(q, m)
	s.wakeDuplicate(q, m.number, s.nextNumber)
	if m.triesBytes > 0 {
		s.storeTries(q, m, nil)
	}
	m.abandonedIn = ""
	q.noteUnblocked(m.number)
	m.resumes, m.overdue, m.postponed = false, false, 0
	m.allowRetry()
}

// queueEmptied tells all features that the jobs of a queue are about to be deleted. Their keys and
// replacements are deleted with them.
func (s *state) queueEmptied(q *queue) {
	s.cancelMembers(q)
	s.orphanLists(q)
	s.deleteNotices(q)
	q.published.blocked.Store(nil)
	s.changes.All = true
}

// placesOf returns where a job that was last seen in q can be: in q, or in its dead-letter queue.
func (s *state) placesOf(q *queue) []*queue {
	if q == nil {
		return nil
	}
	if letters := s.queues[q.rec.Settings.GetDeadLetterQueue()]; letters != nil {
		return []*queue{q, letters}
	}
	return []*queue{q}
}

// locate finds an unfinished job with a stored state that was last seen in q, which can be nil. It
// returns no queue if the job is gone.
func (s *state) locate(q *queue, number uint64) (*queue, message) {
	for _, in := range s.placesOf(q) {
		if m, ok := s.stored(in, number); ok {
			return in, m
		}
	}
	return nil, message{}
}
