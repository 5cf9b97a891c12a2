package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// noError is the result for one message of a command that succeeded. Results share it, so do not change it.
var noError = &fsmpb.Error{}

func (s *state) applyDeleteMessage(by *caller, c *fsmpb.DeleteMessage) *fsmpb.Result {
	q, err := s.queueToFinish(by, fsmpb.Verb_SEND, c.Queue, c.Receipts)
	if err == nil && c.Cancel.GetForce() {
		err = by.lacks(fsmpb.Verb_MANAGE, c.Queue)
	}
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	s.appendOutput(q, only(c.Receipts), c.Output)
	if len(c.Send) > 0 {
		return s.deleteAndSend(by, q, c)
	}
	result := &fsmpb.DeleteResult{Errors: make([]*fsmpb.Error, len(c.Receipts))}
	var lastErased message
	for i, r := range c.Receipts {
		if c.Erase && isID(r) {
			result.Errors[i] = s.erase(q, r, &lastErased)
		} else {
			result.Errors[i] = s.deleteMessage(q, r, resultOf(c, i), c)
		}
		s.addWarnings(result, i)
	}
	s.pauseAfterErasure(q, &lastErased)
	if isPutOff(result.Errors) {
		return rejected(CodeTooManyCopies)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}
}

// isPutOff reports whether the only message of a command has to wait for another log entry. If the
// whole command gets that error, the node proposes it again.
func isPutOff(errors []*fsmpb.Error) bool {
	return len(errors) == 1 && errors[0].Code == CodeTooManyCopies
}

// resultOf returns the result for one receipt of a delete.
func resultOf(c *fsmpb.DeleteMessage, i int) string {
	if i >= len(c.Results) {
		return ""
	}
	return c.Results[i]
}

// deleteMessage deletes a message by its latest receipt, its ID or its key. The lease may have expired,
// and the message may be dead. A key for ended jobs also removes a kept one. c can be nil.
func (s *state) deleteMessage(q *queue, r *fsmpb.Receipt, result string, c *fsmpb.DeleteMessage) *fsmpb.Error {
	given, ended := r, r.GetEnded() && isKey(r)
	r, err := s.withoutKey(q, r)
	if err != nil {
		return err
	}
	m, err := s.named(q, r)
	if changed := m.changedSince(r); changed != nil && (err == nil || ended && isFinished(m.state)) {
		return changed
	}
	if ended && isFinished(m.state) { // not a note, whose job goes on elsewhere
		s.removeFinished(q, m.finishedJob())
		return noError
	}
	if err != nil {
		return s.deleteEarlier(q, r, result, err)
	}
	if outcome := s.deleteUnsettled(q, &m, r, c); outcome != nil {
		return outcome
	}
	if m.hasSends && !isID(r) {
		return s.finishWithSends(q, &m, result, c)
	}
	if names := s.unreadNames(q, &m, r, c.GetUnreadSignals()); names != nil {
		s.warn(WarnUnreadSignals, names...)
	}
	if isKey(given) {
		return s.cancelByKey(q, &m, keyText(q.rec.Settings, given.Group, given.Key), result, c.GetCancel())
	}
	if isID(r) {
		s.cancel(q, &m, c.GetCancel(), result)
	} else {
		s.finish(q, &m, done, result)
	}
	s.countEnd(q, &m, &q.activity.Deleted)
	return noError
}

// named finds a message by its receipt or its ID, in any state.
func (s *state) named(q *queue, r *fsmpb.Receipt) (message, *fsmpb.Error) {
	if !isID(r) {
		return s.received(q, r)
	}
	m, ok := s.find(q, r.Number)
	if !ok {
		return m, reject(CodeMessageNotFound)
	}
	return m, nil
}

// isID reports whether a receipt is only the ID of a message. An invalid receipt handle is not.
func isID(r *fsmpb.Receipt) bool {
	return r.GetQueue() == 0 && r.GetNumber() != 0 && r.GetDelivery() == 0
}

// verbToReturn returns the right that a caller needs to return a message. Consumers name it by receipt,
// and operators by ID or key.
func verbToReturn(r *fsmpb.Receipt) fsmpb.Verb {
	if isID(r) || isKey(r) {
		return fsmpb.Verb_MANAGE
	}
	return fsmpb.Verb_RECEIVE
}

// queueToFinish is queueFor for a command that also deletes messages. To delete one by its key, a caller
// only needs the right to send it, unless the key also finds ended jobs.
func (s *state) queueToFinish(by *caller, verb fsmpb.Verb, name string, receipts []*fsmpb.Receipt) (*queue, *fsmpb.Error) {
	hasKeys := false
	for _, r := range receipts {
		if isKey(r) && !r.Ended {
			hasKeys = true
		} else {
			verb = max(verb, verbToReturn(r))
		}
	}
	q, err := s.queueFor(by, verb, name)
	if err == nil && hasKeys {
		err = by.lacks(fsmpb.Verb_SEND, name)
	}
	return q, err
}

// received finds the message of a receipt, in any state.
func (s *state) received(q *queue, r *fsmpb.Receipt) (message, *fsmpb.Error) {
	switch r.GetQueue() { // r can be nil
	case q.rec.Id:
	case 0:
		return message{}, reject(CodeReceiptInvalid)
	default:
		if r.Lenient { // SQS takes a missing message for a deleted one
			return message{}, reject(CodeReceiptInvalid)
		}
		return message{}, reject(CodeMessageNotFound)
	}
	m, ok := s.stored(q, s.numberOf(r))
	switch {
	case !ok && s.isDeadLetter(q, s.numberOf(r)):
		return m, reject(CodeReceiptSuperseded)
	case !ok || m.deliveries == 0:
		return m, reject(CodeMessageNotFound)
	case m.deliveries != r.Delivery:
		return m, reject(CodeReceiptSuperseded)
	case q.isFIFO() && m.received != 0 && m.state != leased: // another consumer may continue with the group
		return m, reject(CodeLeaseExpired)
	}
	return m, nil
}

// applyChangeVisibility changes when leases expire. It also renews a lease that has expired, unless
// another consumer has received the message or the message is dead.
func (s *state) applyChangeVisibility(by *caller, c *fsmpb.ChangeVisibility) *fsmpb.Result {
	q, err := s.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	sendsWrongly := func(one *fsmpb.VisibilityChange) bool {
		return len(one.Send) > 0 && (one.Step == nil || len(c.Changes) > 1)
	}
	if slices.ContainsFunc(c.Changes, sendsWrongly) {
		return rejected(CodeInvalid)
	}
	result := &fsmpb.DeleteResult{Errors: make([]*fsmpb.Error, len(c.Changes))}
	for i, change := range c.Changes {
		result.Errors[i] = s.changeVisibility(by, q, change, i, result)
		if result.Errors[i].Code == "" {
			s.addWarnings(result, i)
		}
		s.warnings = nil
	}
	if isPutOff(result.Errors) {
		return rejected(CodeTooManyCopies)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_ChangeVisibility{ChangeVisibility: result}}
}

// changeVisibility applies the change at a position of its command.
func (s *state) changeVisibility(by *caller, q *queue, c *fsmpb.VisibilityChange, position int, result *fsmpb.DeleteResult) *fsmpb.Error {
	s.appendOutput(q, c.Receipt, c.Output)
	m, err := s.received(q, c.Receipt)
	switch {
	case err != nil && (c.Step != nil || c.Try != nil): // a step that was not stored must not count as saved
		return err
	case err != nil:
		return s.unlessEarlier(q, c.Receipt, err)
	case m.received == 0:
		return reject(CodeMessageNotLeased)
	case (c.Step != nil || c.Try != nil) && !s.mayRewriteTries(&m):
		return reject(CodeTooManyMoves)
	}
	if c.Step != nil {
		if err := s.saveStep(by, q, &m, c, result); err != nil {
			return err
		}
	} else if c.Try != nil {
		if err := s.beginTry(by, q, &m, c); err != nil {
			return err
		}
	}
	if m.mustRollBack() {
		s.warn(WarnJobStopped)
	}
	s.noteProgress(q, &m, c)
	until := s.now + int64(c.VisibilityTimeoutS)*1000
	if c.Renewal && m.state == leased {
		until = max(until, m.at)
	}
	s.leave(q, &m)
	if m.unconfirmed = false; c.Progress != nil {
		m.output = *c.Progress
	}
	if c.VisibilityTimeoutS == 0 && !c.Renewal {
		s.expire(q, &m, &fsmpb.MessageReturn{Error: LeaseExpired, DelayS: new(uint32)})
	} else {
		s.enter(q, &m, leased, until)
	}
	if m.state == leased && q.isInterrupted(&m) {
		result.Interrupt = append(result.Interrupt, uint32(position))
	}
	if isSave := c.Step != nil || c.Try != nil; !isSave {
		s.warnings = nil
	}
	if c.Pause != nil {
		s.pauseBy(q, &m, c.Pause)
	}
	return noError
}

// expire ends the lease of a message that has left its old state. If the message has to move and this
// entry cannot move more, the lease expires at the beginning of the next entry.
func (s *state) expire(q *queue, m *message, r *fsmpb.MessageReturn) {
	if to, err := s.destination(q, m, r); err != nil {
		s.enter(q, m, leased, s.now)
	} else {
		s.settle(q, to, m, r)
	}
}
