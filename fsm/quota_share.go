package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// A quota alone would block the workers that have to make room. For example, a fast first stage
// fills twice the quota with jobs for the second stage, which then cannot pass them on to the empty
// third one.
//
// So each queue has a share: max_bytes divided by the number of the quota's queues. Workers can
// always send to a queue below its share. Without a cycle, the last queue with jobs can therefore
// always continue, and all shares together add one quota.
//
// A job that needed a share has borrowed its bytes. If it could hand them on, as other jobs do with
// follow-up jobs that are no larger, the share would be free again, and the team could grow without
// a bound. So from three times the quota, borrowed bytes reach another queue only through a share.

// drainLevel is the level of shares, and of deliveries in a stalled queue.
const drainLevel = 5

// isBelowShare is for a queue with a quota.
func (s *state) isBelowShare(q *queue) bool {
	share := q.quota.rec.Load().MaxBytes / int64(len(q.quota.queues))
	return s.hasLevel(drainLevel) && q.rec.OpenBytes < max(1, share)
}

// needsShares reports whether a job of this queue cannot hand on its bytes.
func (q *queue) needsShares(m *message) bool { return m.borrowed && q.quota.isAt(forSteps) }

// freedByEnd returns the bytes of a job that its follow-up jobs can use.
func (q *queue) freedByEnd(m *message) int64 {
	if q.needsShares(m) { // with its steps, a loop in a stalled queue would grow in each turn
		return JobOverhead + int64(m.size)
	}
	return m.openBytes()
}

// grow counts the bytes of a follow-up job, and returns an error if its quota has no room for them.
func (s *state) grow(r *followUpRoom, to *queue, bytes int64) *fsmpb.Error {
	if !to.quota.isAt(forWorkers) || bytes <= 0 {
		return nil
	}
	mayHandOn := to == r.from || to.quota == r.from.quota && !r.from.needsShares(r.sender)
	switch {
	case mayHandOn && bytes <= r.freed:
		r.freed -= bytes
		if !r.sender.borrowed {
			return nil
		}
	case !s.isBelowShare(to):
		return to.overQuota(CodeQueueFull, forWorkers)
	}
	if r.borrowers == nil {
		r.borrowers = map[*queue]bool{}
	}
	r.borrowers[to] = true
	return nil
}

// rejectsChildren returns an error if the quota of a call's target has no room for children.
func (s *state) rejectsChildren(c *call) *fsmpb.Error {
	factor := forWorkers
	if c.to.rec.Ready == 0 { // only more children can let the parents end
		factor = forSteps
	}
	c.borrows = c.to.quota.isAt(factor) && s.isBelowShare(c.to)
	if c.borrows {
		return nil
	}
	return c.to.overQuota(CodeTargetFull, factor)
}

// rejectsReturn returns an error if a quota keeps a returned job from continuing in another queue.
// Within a quota, operators can move any job.
func (s *state) rejectsReturn(from, to *queue, m *message, r *fsmpb.MessageReturn) *fsmpb.Error {
	if from.quota == to.quota && from.needsShares(m) && !isID(r.GetReceipt()) && !s.isBelowShare(to) {
		return to.overQuota(CodeTargetFull, forSteps)
	}
	return rejectsMove(from, to, forSends)
}
