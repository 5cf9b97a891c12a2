package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// noError is the result for one message of a command that succeeded. Results share it, so do not change it.
var noError = &fsmpb.Error{}

func (s *state) applyDeleteMessage(by *access.Caller, c *fsmpb.DeleteMessage) *fsmpb.Result {
	q, err := s.queueToFinish(by, fsmpb.Verb_SEND, c.Queue, c.Receipts)
	if err == nil && c.Cancel.GetForce() {
		err = by.Lacks(fsmpb.Verb_MANAGE, c.Queue)
	}
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	s.appendOutput(q, only(c.Receipts), c.Output)
	if len(c.Send) > 0 {
		return s.deleteAndSend(by, q, c)
	}
	result := &fsmpb.DeleteResult{Errors: make([]*fsmpb.Error, len(c.Receipts))}
	var lastErased jobstate.Message
	for i, r := range c.Receipts {
		if c.Erase && jobid.IsID(r) {
			result.Errors[i] = s.erase(q, r, &lastErased)
		} else {
			result.Errors[i] = s.deleteMessage(q, r, resultOf(c, i), c)
		}
		s.addWarnings(result, i)
	}
	s.pauseAfterErasure(q, &lastErased)
	if isPutOff(result.Errors) {
		return errcode.Rejected(errcode.TooManyCopies)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}
}

// isPutOff reports whether the only message of a command has to wait for another log entry. If the
// whole command gets that error, the node proposes it again.
func isPutOff(errors []*fsmpb.Error) bool {
	return len(errors) == 1 && errors[0].Code == errcode.TooManyCopies
}

// resultOf returns the result for one receipt of a delete.
func resultOf(c *fsmpb.DeleteMessage, i int) string {
	if i >= len(c.Results) {
		return ""
	}
	return c.Results[i]
}

// deleteMessage deletes a message by its latest receipt, its ID or its key. The lease may have expired,
// and the message may be dead. An ID or key for ended jobs also removes a kept one. c can be nil.
func (s *state) deleteMessage(q *queue, r *fsmpb.Receipt, result string, c *fsmpb.DeleteMessage) *fsmpb.Error {
	given, ended := r, r.GetEnded() && (jobid.IsKey(r) || jobid.IsID(r) && s.hasLevel(EndedIDLevel))
	r, err := s.withoutKey(q, r)
	if err != nil {
		return err
	}
	m, err := s.named(q, r)
	if changed := m.ChangedSince(r); changed != nil && (err == nil || ended && jobstate.IsFinished(m.State)) {
		return changed
	}
	if ended && jobstate.IsFinished(m.State) { // not a note, whose job goes on elsewhere
		s.removeFinished(q, m.FinishedJob())
		return noError
	}
	if err != nil {
		return s.deleteEarlier(q, r, result, err)
	}
	if outcome := s.deleteUnsettled(q, &m, r, c); outcome != nil {
		return outcome
	}
	if m.HasSends && !jobid.IsID(r) {
		return s.finishWithSends(q, &m, result, c)
	}
	if names := s.unreadNames(q, &m, r, c.GetUnreadSignals()); names != nil {
		s.warn(errcode.WarnUnreadSignals, names...)
	}
	if jobid.IsKey(given) {
		return s.cancelByKey(q, &m, jobstate.KeyText(q.Rec.Settings, given.Group, given.Key), result, c.GetCancel())
	}
	if jobid.IsID(r) {
		s.cancel(q, &m, c.GetCancel(), result)
	} else {
		s.finish(q, &m, jobstate.Done, result)
	}
	s.countEnd(q, &m, &q.activity.Deleted)
	return noError
}

// named finds a message by its receipt or its ID, in any state.
func (s *state) named(q *queue, r *fsmpb.Receipt) (jobstate.Message, *fsmpb.Error) {
	if !jobid.IsID(r) {
		return s.received(q, r)
	}
	m, ok := s.find(q, r.Number)
	switch {
	case ok:
		return m, nil
	case jobstate.IsFinished(m.State) && s.hasLevel(finishedErrorLevel):
		return m, errcode.Reject(codeOfFinished[m.State])
	}
	return m, errcode.Reject(errcode.MessageNotFound)
}

var codeOfFinished = map[fsmpb.MessageState]string{
	jobstate.Done: errcode.JobDone, jobstate.Cancelled: errcode.JobCancelled, jobstate.Expired: errcode.JobExpired,
}

// queueToFinish is queueFor for a command that also deletes messages. To delete one by its key, a caller
// only needs the right to send it, unless the key also finds ended jobs.
func (s *state) queueToFinish(by *access.Caller, verb fsmpb.Verb, name string, receipts []*fsmpb.Receipt) (*queue, *fsmpb.Error) {
	hasKeys := false
	for _, r := range receipts {
		if jobid.IsKey(r) && !r.Ended {
			hasKeys = true
		} else {
			verb = max(verb, jobid.VerbToReturn(r))
		}
	}
	q, err := s.queueFor(by, verb, name)
	if err == nil && hasKeys {
		err = by.Lacks(fsmpb.Verb_SEND, name)
	}
	return q, err
}

// received finds the message of a receipt, in any state.
func (s *state) received(q *queue, r *fsmpb.Receipt) (jobstate.Message, *fsmpb.Error) {
	switch r.GetQueue() { // r can be nil
	case q.Rec.Id:
	case 0:
		return jobstate.Message{}, errcode.Reject(errcode.ReceiptInvalid)
	default:
		if r.Lenient { // SQS takes a missing message for a deleted one
			return jobstate.Message{}, errcode.Reject(errcode.ReceiptInvalid)
		}
		return jobstate.Message{}, errcode.Reject(errcode.MessageNotFound)
	}
	m, ok := s.stored(q, s.numberOf(r))
	switch {
	case !ok && s.isDeadLetter(q, s.numberOf(r)):
		return m, errcode.Reject(errcode.ReceiptSuperseded)
	case !ok || m.Deliveries == 0:
		return m, errcode.Reject(errcode.MessageNotFound)
	case m.Deliveries != r.Delivery:
		return m, errcode.Reject(errcode.ReceiptSuperseded)
	case q.IsFIFO() && m.Received != 0 && m.State != jobstate.Leased: // another consumer may continue with the group
		return m, errcode.Reject(errcode.LeaseExpired)
	}
	return m, nil
}

// applyChangeVisibility changes when leases expire. It also renews a lease that has expired, unless
// another consumer has received the message or the message is dead.
func (s *state) applyChangeVisibility(by *access.Caller, c *fsmpb.ChangeVisibility) *fsmpb.Result {
	q, err := s.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	sendsWrongly := func(one *fsmpb.VisibilityChange) bool {
		return len(one.Send) > 0 && (one.Step == nil || len(c.Changes) > 1)
	}
	if slices.ContainsFunc(c.Changes, sendsWrongly) {
		return errcode.Rejected(errcode.Invalid)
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
		return errcode.Rejected(errcode.TooManyCopies)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_ChangeVisibility{ChangeVisibility: result}}
}

// changeVisibility applies the change at a position of its command.
func (s *state) changeVisibility(by *access.Caller, q *queue, c *fsmpb.VisibilityChange, position int, result *fsmpb.DeleteResult) *fsmpb.Error {
	s.appendOutput(q, c.Receipt, c.Output)
	m, err := s.received(q, c.Receipt)
	switch {
	case err != nil && (c.Step != nil || c.Try != nil): // a step that was not stored must not count as saved
		return err
	case err != nil:
		return s.unlessEarlier(q, c.Receipt, err)
	case m.Received == 0:
		return errcode.Reject(errcode.MessageNotLeased)
	case (c.Step != nil || c.Try != nil) && !s.mayRewriteTries(&m):
		return errcode.Reject(errcode.TooManyMoves)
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
	if m.MustRollBack() {
		s.warn(errcode.WarnJobStopped)
	}
	s.noteProgress(q, &m, c)
	until := s.Now + int64(c.VisibilityTimeoutS)*1000
	if c.Renewal && m.State == jobstate.Leased {
		until = max(until, m.At)
	}
	s.leave(q, &m)
	if m.Unconfirmed = false; c.Progress != nil {
		m.Output = *c.Progress
	}
	if c.VisibilityTimeoutS == 0 && !c.Renewal {
		s.expire(q, &m, &fsmpb.MessageReturn{Error: errcode.FailureLeaseExpired, DelayS: new(uint32)})
	} else {
		s.enter(q, &m, jobstate.Leased, until)
	}
	if m.State == jobstate.Leased && q.IsInterrupted(&m) {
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
func (s *state) expire(q *queue, m *jobstate.Message, r *fsmpb.MessageReturn) {
	if to, err := s.destination(q, m, r); err != nil {
		s.enter(q, m, jobstate.Leased, s.Now)
	} else {
		s.settle(q, to, m, r)
	}
}

// In SQS, a worker that is slower than its lease can still delete its message, although another worker has received it since.
// Programs rely on that: without it, a slow job runs forever. A lenient receipt therefore stays valid after later deliveries, and
// after its message has died. It only deletes, and never changes the lease of another delivery.

// earlier finds the message of a lenient receipt that received has rejected with err, and the queue that has it now. It returns
// no queue if the receipt is not valid.
func (s *state) earlier(q *queue, r *fsmpb.Receipt, err *fsmpb.Error) (*queue, jobstate.Message) {
	if !r.GetLenient() || err.Code != errcode.ReceiptSuperseded || q.IsFIFO() {
		return nil, jobstate.Message{}
	}
	in, m := s.locate(q, s.numberOf(r))
	if r.Delivery <= m.Voided() || r.Delivery > m.Deliveries || in != q && (m.Source != q.Rec.Name || m.State == jobstate.Leased) {
		return nil, jobstate.Message{}
	}
	return in, m
}

// deleteEarlier deletes the message of a receipt that was rejected with err, if the receipt is lenient and valid.
func (s *state) deleteEarlier(q *queue, r *fsmpb.Receipt, result string, err *fsmpb.Error) *fsmpb.Error {
	in, m := s.earlier(q, r, err)
	if in == nil || m.HasSends || m.IsSaga() { // only the latest worker can say what it has read or committed
		return err
	}
	s.finish(in, &m, jobstate.Done, result)
	s.countEnd(in, &m, &in.activity.Deleted)
	return noError
}

// unlessEarlier returns the result of a change of a lease whose receipt was rejected with err.
func (s *state) unlessEarlier(q *queue, r *fsmpb.Receipt, err *fsmpb.Error) *fsmpb.Error {
	if in, _ := s.earlier(q, r, err); in != nil {
		return noError
	}
	return err
}
