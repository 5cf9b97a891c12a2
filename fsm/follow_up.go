package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// A worker can delete its message and send follow-up jobs in one step. Either all of it happens, or nothing. A retry with the same
// idempotency key gets the stored result.
func (s *state) deleteAndSend(by *caller, q *queue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	for i, f := range c.Send {
		if err := by.lacks(fsmpb.Verb_SEND, f.Queue); err != nil {
			return followUpRejected(i, err)
		}
	}
	if c.IdempotencyKey == nil {
		return s.replace(by, q, c)
	}
	return s.once(by, q, c.IdempotencyKey, func() (*fsmpb.Result, bool) {
		result := s.replace(by, q, c)
		return result, result.Error == nil
	})
}

// replace deletes the only message of a command and sends its follow-up jobs, after it has checked that nothing can fail.
func (s *state) replace(by *caller, q *queue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	if len(c.Receipts) != 1 {
		return rejected(CodeInvalid)
	}
	receipt, err := s.withoutKey(q, c.Receipts[0])
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	m, err := s.named(q, receipt)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	s.clearReusedSetName(q, &m, c.Send)
	if i, err := s.checkFollowUps(by, q, &m, c); err != nil {
		return followUpRejected(i, err)
	}
	s.finish(q, &m, endBy(receipt), resultOf(c, 0))
	result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}}}
	for _, f := range c.Send {
		result.Sent = append(result.Sent, s.send(by, s.queues[f.Queue], []*fsmpb.NewMessage{f.Message}, &m).GetSend())
	}
	s.countEnd(q, &m, &q.activity.Deleted)
	return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}
}

// checkFollowUps returns the first follow-up job that cannot be sent after the message m of q is deleted, and the reason.
func (s *state) checkFollowUps(by *caller, q *queue, m *message, c *fsmpb.DeleteMessage) (int, *fsmpb.Error) {
	added, keys := map[*queue]uint64{}, map[keyInQueue]bool{}
	fullAt, full, copied := 0, (*fsmpb.Error)(nil), 0
	for i, f := range c.Send {
		to := s.queues[f.Queue]
		if to == nil {
			return i, queueNotFound()
		}
		if err := s.unsendable(to, f.Message); err != nil {
			return i, err
		}
		s.yieldToNewer(to, f.Message, m)
		exists, err := s.followUpExists(to, f.Message, m, keys)
		if err != nil {
			return i, err
		}
		if exists && !replaces(f.Message) {
			continue
		}
		if _, err := s.setToJoin(by, f.Message.Set, m); err != nil {
			return i, err
		}
		if exists {
			continue
		}
		takers, size := []*queue{to}, 0
		if to.isTopic() {
			if takers, size, err = s.checkCopies(to, f.Message); err != nil {
				return i, err
			}
		}
		if copied += size; copied > s.budget.copiesBytes {
			return i, copiesTooLarge(copied, s.budget.copiesBytes)
		}
		for _, taker := range takers {
			added[taker]++
			switch err := noRoomForFollowUp(q, taker, added[taker], c.Overflow); {
			case err.GetCode() == CodeNeverFits:
				return i, err
			case err != nil && full == nil:
				if fullAt, full = i, err; taker != to {
					full.Code, full.Queue = CodeSubscriberFull, taker.rec.Name
				}
			}
		}
		if full != nil && !c.Overflow { // otherwise the worker would wait for room, although a later job can never be sent
			break
		}
	}
	if full == nil && copied > 0 && !s.hasRoomForCopies(copied) {
		return 0, reject(CodeTooManyCopies)
	}
	return fullAt, full
}

// noRoomForFollowUp returns an error if the queue to cannot take the nth follow-up job of a job in q.
func noRoomForFollowUp(q, to *queue, nth uint64, overflow bool) *fsmpb.Error {
	length, limit := to.length()+nth-1, to.maxLength()
	if to == q {
		length--
	}
	if overflow {
		limit *= 2
	}
	if overflow && nth > limit {
		return &fsmpb.Error{Code: CodeNeverFits, Count: nth, Limit: limit, Queue: to.rec.Name}
	}
	if length >= limit {
		return &fsmpb.Error{Code: CodeQueueFull, Count: length, Limit: limit}
	}
	return nil
}

type keyInQueue struct {
	queue *queue
	text  string
}

// followUpExists reports whether a follow-up job is a duplicate or replaces a job, so that it needs no room. parent is about to
// end. stored has the keys of the earlier follow-up jobs.
func (s *state) followUpExists(q *queue, n *fsmpb.NewMessage, parent *message, stored map[keyInQueue]bool) (exists bool, err *fsmpb.Error) {
	key := q.keyOf(n)
	if key == "" {
		return false, nil
	}
	one := keyInQueue{q, keyText(q.rec.Settings, n.Group, key)}
	switch {
	case stored[one]:
		return true, nil
	case n.IfExists == byWindow:
		k := s.takenKey(q, one.text)
		exists = k.number != 0 && (k.number != parent.number || k.until != 0)
	default:
		older := s.openJob(q, one.text, parent.number)
		exists, err = older != nil, irreplaceable(older, n)
	}
	stored[one] = !exists || replaces(n)
	return exists, err
}

// followUpRejected rejects a command because of one of its follow-up jobs.
func followUpRejected(i int, err *fsmpb.Error) *fsmpb.Result {
	err.FollowUp = uint32(i) + 1
	return &fsmpb.Result{Error: err}
}
