package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A stop is a cancel that the handler can catch. It is pending until the job is in a stoppable wait
// or call, and is then recorded as the end of that one. So every replay finds it in the same place,
// no step is interrupted, and the waits of a compensation work as usual. See interruption.go for the exception.

// stopByParent is the reason for a child whose parent has ended.
const stopByParent = "parent_ended"

// heldBackMS is the delay of a stopped job that a worker without stops would have got.
const heldBackMS = 5_000

func stopText(reason, by string) string { return reason + nameSeparator + by }

// hasPendingStop is false for a dead letter, because a stop is meant for the job's own handler.
// During a commit, a stop waits for the outcome.
func (m *message) hasPendingStop() bool {
	return (m.stop == stopPending || m.stop == stopCarried) && m.source == "" && m.phase != sagaCommitting
}

// takesStop reports whether a stop ends the present wait of a job.
func (m *message) takesStop() bool { return m.stoppable && m.hasPendingStop() }

// applyStop stops a job, with the permissions of a cancel. Its sender can also name a job with a
// key by its ID, because the key may name a replacement by now.
func (s *state) applyStop(by *caller, named *queue, c *fsmpb.SignalMessage) *fsmpb.Result {
	if len(c.Value) > MaxStopReasonBytes || !isID(c.Job) && !isKey(c.Job) {
		return rejected(CodeInvalid)
	}
	if err := by.lacks(fsmpb.Verb_MANAGE, named.rec.Name); err != nil && c.Force {
		return &fsmpb.Result{Error: err}
	}
	q, m, err := s.toSignal(named, c)
	if forbidden := s.lacksManage(by, named, &m); forbidden != nil && isID(c.Job) {
		if err != nil || s.content(q, m.number).Sender != by.id || s.content(q, m.number).Key == "" {
			return &fsmpb.Result{Error: forbidden}
		}
	}
	if err := cmp.Or(err, s.lacksSource(by, fsmpb.Verb_SEND, &m), m.movedOnSince(c.Job)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if err := s.prepareStop(q, &m, c); err != nil {
		return &fsmpb.Result{Error: err}
	}
	s.adviseStop(q, &m)
	s.adviseKey(q, &m, c.Job)
	s.stopJob(q, &m, stopText(c.Value, by.name))
	return &fsmpb.Result{Value: &fsmpb.Result_Signalled{Signalled: m.number}}
}

// stopForTask stops a job that matches the filter of a task.
func (s *state) stopForTask(q *queue, m *message, t *fsmpb.Task) *fsmpb.Error {
	if isFinished(m.state) {
		return reject(CodeMessageNotFound)
	}
	if err := s.lacksSource(&caller{can: t.Can, origins: s}, fsmpb.Verb_MANAGE, m); err != nil {
		return err
	}
	if (m.isSaga() || m.open > 0) && !s.mayCopy(m) {
		return reject(CodeTooManyMoves)
	}
	if err := s.prepareStop(q, m, t.Create.Stop); err != nil {
		return err
	}
	s.adviseStop(q, m)
	s.stopJob(q, m, stopText(t.Create.Stop.Value, t.CreatedBy))
	return nil
}

// prepareStop applies the options of a stop. With an error, nothing has changed.
func (s *state) prepareStop(q *queue, m *message, c *fsmpb.SignalMessage) *fsmpb.Error {
	if c.Force {
		if err := s.forceStop(q, m); err != nil {
			return err
		}
	} else if s.isSpared(q, m) {
		return reject(CodeIsCompensation)
	}
	s.withdrawCommit(q, m)
	if c.BeforeCommit && m.commitName != "" {
		return &fsmpb.Error{Code: CodeStopTooLate, Queue: m.commitName}
	}
	m.shielded = false
	return nil
}

// stopJob stops an unfinished job, and stores its state.
func (s *state) stopJob(q *queue, m *message, text string) {
	isFirst := m.stop == noStop
	if isFirst && m.state != leased && !m.began && (!m.failed || m.dueMS != 0) && !m.hasDied() { // nothing to undo
		if m.once { // see freesOnceKey
			m.requestStop(text)
		}
		s.adviseDroppedSends(q, m)
		s.finish(q, m, cancelled, "")
		return
	}
	s.withdrawCommit(q, m)
	m.requestStop(text)
	m.catchesStop = m.catchesStop && m.state != dead
	switch {
	case s.rollBackIfDue(q, m):
	case endsAtOnce(m, q):
		s.finishStopped(q, m)
	case !isFirst || m.state != delayed || !m.hasPendingStop() || m.waitsOn != noWait && !m.stoppable:
		s.storeState(q, m)
	case m.waitsOn == noWait: // a retry delay
		s.leave(q, m)
		s.enter(q, m, ready, 0)
	case m.waitsOn == onChildren: // a timer has the budget for them
		s.leave(q, m)
		s.enter(q, m, delayed, s.now)
	default:
		s.leave(q, m)
		s.recordStop(q, m, m.waiting().Kind, m.waitName, m.others()...)
		s.wake(q, m, s.now)
	}
}

// recordStop appends the pending stop of a job. That needs no room, because a job has only one.
func (s *state) recordStop(q *queue, m *message, ends fsmpb.StepKind, name string, others ...string) {
	stop := m.shownStop()
	e := &fsmpb.Step{Kind: fsmpb.StepKind_STOP, Name: name, Ends: ends, Value: stop.Reason, By: stop.By}
	s.appendEndOfWait(q, m, e, others)
	if ends == fsmpb.StepKind_SIGNAL && m.held > 0 {
		s.putStopFirst(q, m)
	}
	m.deliverStop()
}

// hasFailedChild looks at the call of a job whose last child has reported.
func (s *state) hasFailedChild(q *queue, m *message) bool {
	items := s.itemsOf(q, m, s.stepNamed(q, m, m.waitName))
	return slices.ContainsFunc(items, func(one item) bool { return one.outcome.Error != "" })
}

// holdsBack delays a job with a recorded stop instead of delivering it to a worker that knows no
// stops. That worker would pass the wait, although another one may have compensated already.
// Likewise, a worker that knows no rollbacks would ship without a commit. An interrupted job is cancelled.
func (s *state) holdsBack(q *queue, m *message, c *fsmpb.ReceiveMessage) bool {
	if q.isInterrupted(m) { // a wait or a restart has passed its stop by
		s.finishStopped(q, m)
		return true
	}
	if m.isSaga() && m.output == waitsForNewerWorker {
		m.output = ""
	}
	if m.isSaga() && !c.Rollbacks {
		m.output = waitsForNewerWorker
	} else if m.stop != stopRecorded || c.Tries || m.source != "" {
		return false
	}
	s.leave(q, m)
	s.enter(q, m, delayed, s.now+heldBackMS)
	return true
}

// callDue passes the stop or the timeout of a call to its open children, and returns how much
// work that was. The parent has left its state. It waits on until all children have reported, so that its
// compensation cannot overtake them.
func (s *state) callDue(q *queue, m *message) int {
	m.passDeadline(s.now)
	s.enter(q, m, delayed, cmp.Or(m.deadlineMS, s.now+untilLeaseEnds))
	endsChildren, text := m.timedOut || s.endsChildren(q, m), m.stopText
	if m.timedOut {
		text = stopText(ChildTimeout, "")
	}
	children := s.linkedChildren(m.number, 0, int(m.links))
	s.withdrawn = 0
	for _, number := range children {
		if s.withdrawn >= s.budget.duePerTurn {
			s.continueCall(q, m.number)
			break
		}
		link := s.link(m.number, number)
		switch in, child := s.locate(s.byID[link.Queue], number); {
		case link.Deliveries != 0 && link.Deliveries != m.deliveries: // it has failed in an earlier call
		case in != nil && endsChildren && child.isSaga() && (child.child == openChild || child.state == dead):
			s.stopJob(in, &child, text)
		case in == nil || child.child != openChild:
		case endsChildren:
			s.timeOutChild(in, &child, text)
		case m.takesStop():
			s.stopJob(in, &child, text)
		}
	}
	return len(children) + s.withdrawn
}

// continueCall makes callDue run again in the next turn.
func (s *state) continueCall(q *queue, number uint64) {
	m := s.listed(q, number)
	s.leave(q, &m)
	if m.timedOut {
		m.deadlineMS = s.now
	}
	s.enter(q, &m, delayed, s.now)
}

// timeOutChild stops a child that runs, waits or has to clean up, and cancels any other one.
func (s *state) timeOutChild(q *queue, m *message, text string) {
	isBetweenRuns := m.began && m.state == ready && m.attempts == 0
	canCleanUp := m.stop == stopRecorded || m.counted && (m.waitsOn != noWait || isBetweenRuns || s.needsCleanUp(q, m))
	if m.state != leased && !canCleanUp && m.waitsOn != onChildren {
		s.finish(q, m, cancelled, "")
		return
	}
	isRepeated := m.stop != noStop && !m.mustEnd
	m.forbidRetry()
	s.stopJob(q, m, text)
	if isRepeated && m.waitsOn == onChildren && s.endsChildren(q, m) { // the first stop has let them retry
		s.continueCall(q, m.number)
	}
}
