package fsm

import (
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// returnAll returns messages for a client. A node without a principal names no queue.
func (m *model) returnAll(p *fsmpb.Principal, c *fsmpb.ReturnMessage) *fsmpb.Result {
	if p != nil && m.queues[c.Queue] == nil {
		return coded(errcode.QueueNotFound)
	}
	result := &fsmpb.ReturnResult{}
	for _, r := range c.Returns {
		if p == nil { // no consumer has seen the message
			r = proto.CloneOf(r)
			r.NotBegun = true
		}
		returned := &fsmpb.ReturnedMessage{Error: &fsmpb.Error{Code: errcode.MessageNotFound}}
		for name, q := range m.queues {
			if p == nil && q.id == r.Receipt.GetQueue() || p != nil && name == c.Queue {
				m.writeOutput(q, r.Receipt, r.Output)
				x, isPlain := q.find(r.Receipt.GetNumber()), r.Error == "" && r.GetDelayS() == 0 && !r.Dead && r.Queue == "" && r.Wait == nil
				isPlain = isPlain && r.Restart == nil && !r.Stopped && r.Pause == nil && r.Body == nil
				isPlain = isPlain && !r.Rerun && len(r.Redo) == 0 && (r.Claim == nil || p != nil) // the others are invalid
				if _, code := m.received(q, r.Receipt); code == errcode.MessageNotLeased && isPlain && (p == nil || x.unconfirmed) {
					m.endAttempt(q, x, r, true) // it has expired on its way
					if x.place == "cancelled" { // the job had a stop, and the return still succeeds
						returned = &fsmpb.ReturnedMessage{State: x.state()}
						continue
					}
					r = proto.CloneOf(r)
					r.Claim = nil // its next delivery claims again
				}
				returned = m.returnOne(m.identify(p), q, r)
			}
		}
		result.Messages = append(result.Messages, returned)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Return{Return: result}}
}

func (m *model) returnOne(by *modelCaller, q *modelQueue, r *fsmpb.MessageReturn) *fsmpb.ReturnedMessage {
	if r.Receipt.GetKey() != "" {
		id, code := m.withoutKey(q, r.Receipt)
		if code != "" {
			return &fsmpb.ReturnedMessage{Error: &fsmpb.Error{Code: code}}
		}
		if earlier := q.awaitedWorkflow(q.find(id.Number), r.Receipt); !r.Rerun && earlier != nil && earlier.place == "dead" {
			id = &fsmpb.Receipt{Number: earlier.number}
		}
		m.foundByKey[r] = id
		r = proto.CloneOf(r)
		r.Receipt = id
	}
	if r.Rerun {
		return m.rerun(by, q, r.Receipt)
	}
	x, code := m.named(q, r.Receipt)
	if x != nil && m.unmetCondition(x, r.Receipt.GetVersion(), r.OnlyFailed) != "" {
		return &fsmpb.ReturnedMessage{Error: &fsmpb.Error{Code: m.unmetCondition(x, r.Receipt.GetVersion(), r.OnlyFailed)}}
	}
	to, byID := q, r.Receipt.GetDelivery() == 0 && r.Receipt.GetQueue() == 0 && r.Receipt.GetNumber() != 0
	first, read, isRunning := m.sent, 0, x != nil && x.receivedMS != 0
	if x != nil && m.mustRead(x, r, byID) {
		read = x.weight() - len(x.content)
		if r.Restart != nil {
			read = x.weight()
		}
	}
	if x != nil && r.Body != nil {
		read += len(x.content) + len(*r.Body)
	}
	if x != nil && r.Claim != nil {
		read += len(x.content)
	}
	defer func() {
		m.warnings = nil
		if code != "busy" {
			m.moved += read
		}
	}()
	switch other := m.queues[r.Queue]; {
	case (byID || by == nil) && (r.Stopped || r.Restart != nil || r.Claim != nil), r.Body != nil && (!byID || by == nil || r.Dead),
		byID && (r.Wait != nil || r.Pause != nil), len(r.Redo) > 0 && (!byID || r.Dead):
		code = errcode.Invalid
	case read > 0 && m.moved > 0 && m.moved+read > m.budget.movedBytes:
		code = "busy"
	case x == nil && byID && other != nil && r.Body == nil: // a retry of a move
		to = other
		x, code = m.named(other, r.Receipt)
	case x == nil, !byID && x.receivedMS == 0: // the first return decides
	case (r.Stopped || r.Restart != nil) && x.cannotFinish():
		if r.Stopped && x.stop == nil {
			x.stop = &modelStop{"", x.worker, x.restarts}
		}
		m.finishTooEarly(q, x)
	case r.Stopped:
		m.endStopped(q, x)
	case r.Restart != nil:
		if err := m.beginAgain(by, q, x, r.Restart); err != nil {
			code = err.Code
			return &fsmpb.ReturnedMessage{Error: err}
		}
	case r.Claim != nil:
		code = m.claim(by, q, x, r)
	case r.Wait != nil:
		if err := m.beginWait(by, q, x, r); err != nil {
			return &fsmpb.ReturnedMessage{Error: err}
		}
	case by != nil && m.bringsSteps(q, x, r.Queue) && by.lacks(fsmpb.Verb_RECEIVE, r.Queue) != nil:
		return &fsmpb.ReturnedMessage{Error: by.lacks(fsmpb.Verb_RECEIVE, r.Queue).Error}
	case x.needsForce && !r.Force:
		code = errcode.CompensationsHeld
	case m.redoesSource(q, x, r) && m.lacksSource(by, fsmpb.Verb_MANAGE, x) != nil:
		return &fsmpb.ReturnedMessage{Error: m.lacksSource(by, fsmpb.Verb_MANAGE, x).Error}
	case byID:
		if to, code = m.returnByID(by, q, x, r); code == errcode.Forbidden {
			return &fsmpb.ReturnedMessage{Error: m.lacksSource(by, fsmpb.Verb_MANAGE, x).Error}
		}
	default:
		x.voidIn = m.closedSources(by, fsmpb.Verb_RECEIVE, x)
		m.noteFailure(q, x, r)
		before := x.read
		if r.Unread != nil {
			x.readsUpTo(append([]uint32{r.FailedSignal}, r.Unread.Positions...))
		}
		if to, code = m.endAttempt(q, x, r, true); code != "" {
			x.read = before
		}
	}
	if code != "" {
		return &fsmpb.ReturnedMessage{Error: &fsmpb.Error{Code: code}}
	}
	m.advise(q.hidesSteps && x.began && x.source == m.nameOf(q), errcode.WarnStepsHidden, m.nameOf(to))
	if isRunning {
		m.pauseBy(q, x, r.Pause)
	}
	returned := &fsmpb.ReturnedMessage{State: x.state(), Children: uint32(m.sent - first), Warnings: m.takeWarnings()}
	returned.UntilMs = x.deadlineMS()
	if x.place == "delayed" && !x.isEndless() {
		returned.UntilMs = x.atMS
	}
	for name, o := range m.queues {
		if o == to && to != q {
			returned.Queue = name
		}
	}
	return returned
}

func (x *modelMessage) state() fsmpb.MessageState {
	return fsmpb.MessageState(fsmpb.MessageState_value[strings.ToUpper(x.place)])
}

func placeOf(state fsmpb.MessageState) string { return strings.ToLower(state.String()) }

// endAttempt has the rules for attempts that did not delete their message. It returns the queue in which the message continues.
func (m *model) endAttempt(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn, returned bool) (to *modelQueue, code string) {
	failed, name := r.Error != "", r.Queue
	if x.mustRollBack() {
		m.refund(q, x, r)
		if failed {
			x.recordFailure(m.now, r.Error)
			x.failures[len(x.failures)-1].UntilMs = 0
		}
		m.rollBack(q, x)
		return q, ""
	}
	if q.hasInterrupted(x) {
		m.note("an interrupted run ends without Stopped", true)
		m.refund(q, x, r)
		if failed {
			x.recordFailure(m.now, x.explained(r.Error))
			x.failures[len(x.failures)-1].UntilMs = 0
		}
		m.endStopped(q, x)
		return q, ""
	}
	if x.isReplaced() {
		m.applyReturn(q, q, x, r, false)
		return q, ""
	}
	died := name == "" && (r.Dead || failed && q.isLast(x))
	if died {
		name = q.settings.DeadLetterQueue
	}
	if to, code = m.target(q, x, name, died, false); code != "" {
		return nil, code
	}
	if !died && !x.began && to.settings.RetentionS > 0 && r.GetDelayS() >= to.settings.RetentionS {
		return nil, errcode.Invalid
	}
	x.borrowed = x.borrowed || m.quotaOf(to) != m.quotaOf(q) && m.isAt(to, 1)
	passes := len(m.passed) > 0
	m.applyReturn(q, to, x, r, died)
	if passes {
		m.note("a member moves a job to a full queue", true)
		m.awaitRoom(q, to)
	}
	if returned || died {
		x.receivedMS = 0
	}
	return to, ""
}

// applyReturn is the part of endAttempt that cannot fail.
func (m *model) applyReturn(q, to *modelQueue, x *modelMessage, r *fsmpb.MessageReturn, died bool) {
	m.refund(q, x, r)
	if reason := x.explained(r.Error); reason != r.Error {
		r = proto.CloneOf(r)
		r.Error = reason
	}
	if died && x.commits() {
		r = proto.CloneOf(r)
		r.Error = x.commitUnknown(r.Error)
	}
	failed, wait := r.Error != "", m.ownDelay(q, x, r)
	if !failed {
		m.takeBackTries(x)
		x.attempts--
		if x.attempts == 0 {
			x.firstMS = 0
		}
	}
	expires := x.overdue && !x.began && !x.kept && !died && to == q
	m.note("a job expires at the end of its lease", expires)
	getsNoRetry := x.givenUp && (failed || wait > 0) && !died && to == q
	m.note("a child that was given up gets no retry", getsNoRetry)
	x.output = ""
	switch {
	case getsNoRetry && m.mustCleanUpItself(x):
		m.kill(q, x, codec.Shorten(givenUpError+r.Error, limits.MaxErrorBytes))
		return
	case x.isReplaced(), getsNoRetry:
		x.recordFailure(m.now, r.Error)
		m.cancelReplaced(q, x)
		return
	case expires:
		x.recordFailure(m.now, r.Error)
		q.switches.expired++
		m.finish(q, x, "expired", "")
		x.place = "expired"
		return
	}
	x.resumes = x.resumes && !failed && wait == 0 || x.hasSteps() && !q.hasRate() && m.reached[q]
	backsOff := failed && r.DelayS == nil
	if backsOff {
		seconds := math.Min(float64(q.settings.RetryDelayS)*math.Pow(2, float64(x.attempts-1)), float64(q.settings.MaxRetryDelayS))
		m.note("a retry delay doubles", !died && seconds > float64(q.settings.RetryDelayS))
		wait = int64(seconds * 1000)
		wait += int64(jobstate.HashOfAttempt(x.number, x.attempts) % uint64(wait/4+1))
	}
	if died {
		m.notify(q, x, r.Error)
		earlier := x.cause
		x.blame(r.FailedStep, r.FailedSignal)
		if len(x.voidIn) > 0 && m.isOfSource(q, x, x.cause) {
			x.cause = earlier
		}
		m.childDies(q, x, strings.TrimSuffix("dead: "+r.Error, ": "), r.Technical || !r.Dead)
	}
	m.move(q, to, x, died)
	m.settle(q, to, x, died, wait)
	x.recordFailure(m.now, r.Error)
	if backsOff && x.place == "delayed" {
		x.failures[len(x.failures)-1].BacksOff = true
	}
	m.leaveNote(q, to, x, died)
}

// explained adds to an error that an edit may have caused it.
func (x *modelMessage) explained(reason string) string {
	if detail, ok := strings.CutPrefix(reason, "code_changed:"); ok && x.misfits {
		return "code_changed: " + jobstate.EditAsCause + detail
	}
	return reason
}

// recordFailure keeps the last ten failures, one for each delivery.
func (x *modelMessage) recordFailure(now int64, reason string) {
	x.failures = slices.DeleteFunc(x.failures, func(f *fsmpb.Failure) bool { return f.Delivery == x.deliveries })
	if reason == "" {
		return
	}
	for _, f := range x.failures {
		f.Error = f.Error[:min(len(f.Error), 256)]
	}
	f := &fsmpb.Failure{Delivery: x.deliveries, ReceivedMs: x.receivedMS, FailedMs: now, Worker: x.worker, Error: reason, Counted: x.counted}
	if x.place == "delayed" {
		f.UntilMs = x.atMS
	}
	x.failures = append(x.failures, f)
	x.failures = x.failures[max(0, len(x.failures)-10):]
}
