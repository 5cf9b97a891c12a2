package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// noError is the result for one message of a command that succeeded. Results share it, so do not change it.
var noError = &fsmpb.Error{}

// applyReceiveMessage first deletes the messages that the request names. At the limit of leases, it
// returns no messages.
func (s *state) applyReceiveMessage(by *caller, c *fsmpb.ReceiveMessage) *fsmpb.Result {
	q, err := s.queueToFinish(by, fsmpb.Verb_RECEIVE, c.Queue, c.Delete)
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	if q.isTopic() {
		return &fsmpb.Result{Error: isTopic(q)}
	}
	visibility := int64(q.rec.Settings.GetVisibilityTimeoutS())
	if c.VisibilityTimeoutS != nil {
		visibility = int64(*c.VisibilityTimeoutS)
	}
	if c.Tries || c.Pushed && s.hasLevel(StepsLevel) { // its long poll may have begun at a lower level
		c.History = true
	}
	all := &struct { // one allocation instead of four
		result   fsmpb.Result
		value    fsmpb.Result_Receive
		receive  fsmpb.ReceiveResult
		first    [1]*fsmpb.Delivery
		attempts uint32
		workflow bool
	}{}
	result := &all.receive
	result.Queue, result.Deliveries = q.rec.Id, all.first[:0]
	all.value.Receive, all.result.Value = result, &all.value
	for _, r := range c.Delete {
		result.DeleteErrors = append(result.DeleteErrors, s.deleteMessage(q, r, "", nil))
	}
	var again []*fsmpb.Delivery
	if result.Repeatable = c.AttemptId != ""; result.Repeatable && !s.isPaused() {
		again = s.receiveAgain(by, q, c.AttemptId, s.now+visibility*1000)
	}
	if again != nil {
		result.Deliveries = again
	} else {
		result.Limited = c.Pushed && q.isLimited()
		s.lease(q, c, visibility, result)
	}
	if c.History && len(result.Deliveries) > 0 {
		all.attempts = q.rec.Settings.GetMaxAttempts()
		result.MaxAttempts, result.Rollbacks = &all.attempts, c.Rollbacks
		if c.Rollbacks && s.hasLevel(EditionLevel) {
			result.Edition = EditionOf(q.rec.Settings)
		}
		if c.Tries {
			all.workflow, result.Workflow = q.isWorkflow(), &all.workflow
		}
	}
	if result.Repeatable && again == nil && len(result.Deliveries) > 0 {
		s.storeSend(by.id, &fsmpb.StoredResult{Name: attemptName(q, c.AttemptId), Result: s.encode(&all.result)})
	}
	return &all.result
}

// deliveriesAtOnce is the number of deliveries that share an allocation.
const deliveriesAtOnce = 16

// lease adds the next messages of a queue to the result of a receive. visibility is in seconds.
func (s *state) lease(q *queue, c *fsmpb.ReceiveMessage, visibility int64, result *fsmpb.ReceiveResult) {
	var unleased []message // received with a visibility timeout of 0. Their leases expire after this receive
	var g *group
	var memory []fsmpb.Delivery // for the next deliveries
	bytes, heldBack, room := 0, 0, s.room(q)
	if q.rec.Steps.GetResuming() > 0 || q.rec.Draining != 0 {
		s.touch(q) // canResume and room can fill windows, whose memory must be counted
	}
	allowed := q.allowedStarts(s.now)
	for len(result.Deliveries) < int(min(uint64(c.Max), room)) && (allowed > 0 || s.canResume(q)) {
		if allowed == 0 {
			g = nil // the job that resumes is in another group
		}
		from, m, ok := s.next(q, g)
		size := m.weight()
		if c.History && m.failed {
			size += maxFailuresBytes
		}
		if !ok || (bytes > 0 && bytes+size > s.budget.receiveBytes) {
			break
		}
		if s.holdsBack(q, &m, c) {
			g, heldBack = nil, heldBack+1
			if heldBack == maxDuePerTurn {
				break
			}
			continue
		}
		if !c.Pushed {
			g = from
		}
		bytes += size
		s.countWait(q, &m)
		q.countRelease(c.Worker)
		s.serve(q, from, &m)
		if !m.resumes {
			allowed--
		}
		s.leave(q, &m)
		until := s.now + visibility*1000
		if len(memory) == 0 {
			left := min(uint64(c.Max), room) - uint64(len(result.Deliveries))
			memory = make([]fsmpb.Delivery, min(left, q.rec.Ready+1, deliveriesAtOnce))
		}
		d := &memory[0]
		memory = memory[1:]
		s.deliver(&m, c.Worker, until, d)
		m.borrowed = m.borrowed || q.isStalled()
		m.counted, d.HasTries = c.Tries, c.Tries && m.triesBytes > 0
		d.KeepS, d.Member = keepOf(q.rec, &m), s.showsSet(q, &m)
		isRedone := m.child == reportedChild && m.source == "" && s.hasLevel(WorkflowLevel)
		if m.child == openChild || isRedone { // so that its worker sends the result
			d.KeepS = max(d.KeepS, 1)
		}
		if c.Rollbacks {
			d.Restarts = m.restarts
		}
		if c.History {
			d.Last, d.Failed = isLastAttempt(q, &m), m.failed
		}
		if c.Pushed {
			s.pushed(q, &m, d)
		}
		result.Deliveries = append(result.Deliveries, d)
		if visibility == 0 {
			m.state = leased
			s.enterGroup(q, &m)
			unleased = append(unleased, m)
		} else {
			s.enter(q, &m, leased, until)
		}
	}
	for i, m := range unleased {
		result.Deliveries[i].DeadLetterQueue = s.deadLetterQueueOf(q, &m)
		s.leaveGroup(q, &m)
		s.expire(q, &m, nil)
	}
}

// deliver begins an attempt, and describes it in d.
func (s *state) deliver(m *message, worker string, until int64, d *fsmpb.Delivery) {
	m.deliveries++
	m.attempts++
	m.received, m.worker, m.unconfirmed, m.seen = s.now, worker, false, m.signals-m.held
	m.cleanedUp = m.source != "" && (m.child != noChild || m.began && s.hasLevel(RollbackLevel))
	if m.first == 0 {
		m.first = s.now
	}
	*d = fsmpb.Delivery{
		Number: m.number, Delivery: m.deliveries, Count: m.attempts, DeadlineMs: until, FirstReceiveMs: m.first,
		Source: m.source, StepCount: uint32(m.entries), HeldSignals: uint32(m.held),
	}
}

func (s *state) applyDeleteMessage(by *caller, c *fsmpb.DeleteMessage) *fsmpb.Result {
	q, err := s.queueToFinish(by, fsmpb.Verb_SEND, c.Queue, c.Receipts)
	if err == nil && c.Cancel.GetForce() {
		err = by.lacks(fsmpb.Verb_MANAGE, c.Queue)
	}
	if err != nil {
		return &fsmpb.Result{Error: err}
	}
	if len(c.Send) > 0 {
		return s.deleteAndSend(by, q, c)
	}
	result := &fsmpb.DeleteResult{Errors: make([]*fsmpb.Error, len(c.Receipts))}
	for i, r := range c.Receipts {
		result.Errors[i] = s.deleteMessage(q, r, resultOf(c, i), c)
		s.addWarnings(result, i)
	}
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

// endBy returns the state in which a delete with this receipt leaves a job.
func endBy(r *fsmpb.Receipt) fsmpb.MessageState {
	if isID(r) {
		return cancelled
	}
	return done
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
		s.adviseOtherJob(q, &m, given)
	}
	if isID(r) && m.hasSends {
		s.cancel(q, &m, c.GetCancel(), result)
	} else {
		s.finish(q, &m, endBy(r), result)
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
		result.Errors[i] = s.changeVisibility(by, q, change, result)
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

func (s *state) changeVisibility(by *caller, q *queue, c *fsmpb.VisibilityChange, result *fsmpb.DeleteResult) *fsmpb.Error {
	m, err := s.received(q, c.Receipt)
	switch {
	case err != nil && (c.Step != nil || c.Try != nil): // a step that was not stored must not count as saved
		return s.explainLostStep(q, err)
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
