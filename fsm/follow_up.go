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
	if i, err := s.checkFollowUps(by, q, &m, c.Send); err != nil {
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
func (s *state) checkFollowUps(by *caller, q *queue, m *message, jobs []*fsmpb.QueuedMessage) (int, *fsmpb.Error) {
	type name struct {
		queue *queue
		key   string
	}
	length, taken := map[*queue]uint64{q: q.length() - 1}, map[name]bool{}
	for i, f := range jobs {
		to := s.queues[f.Queue]
		if to == nil {
			return i, queueNotFound()
		}
		if err := s.unsendable(to, f.Message); err != nil {
			return i, err
		}
		if key := to.keyOf(f.Message); key != "" {
			one := name{to, keyText(to.rec.Settings, f.Message.Group, key)}
			isFreed := to == q && one.key == m.uniqueKey
			if taken[one] || s.takenBy(to, one.key) != 0 && !isFreed {
				continue // a duplicate needs no room
			}
			taken[one] = true
		}
		if _, err := s.setToJoin(by, f.Message.Set, m); err != nil {
			return i, err
		}
		if _, known := length[to]; !known {
			length[to] = to.length()
		}
		if length[to] >= to.maxLength() {
			return i, &fsmpb.Error{Code: CodeQueueFull, Count: length[to], Limit: to.maxLength()}
		}
		length[to]++
	}
	return 0, nil
}

// followUpRejected rejects a command because of one of its follow-up jobs.
func followUpRejected(i int, err *fsmpb.Error) *fsmpb.Result {
	err.FollowUp = uint32(i) + 1
	return &fsmpb.Result{Error: err}
}
