package fsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A stop is a cancel that the handler can catch. It is pending until the job is in a stoppable wait
// or call, and is then recorded as the end of that one. So every replay finds it in the same place,
// no step is interrupted, and the waits of a compensation work as usual. See interruption.go for the exception.

// stopByParent is the reason for a child whose parent has ended.
const stopByParent = "parent_ended"

// heldBackMS is the delay of a stopped job that a worker without stops would have got.
const heldBackMS = 5_000

// applyStop stops a job, with the permissions of a cancel. Its sender can also name a job with a
// key by its ID, because the key may name a replacement by now.
func (s *state) applyStop(by *access.Caller, named *queue, c *fsmpb.SignalMessage) *fsmpb.Result {
	if len(c.Value) > limits.MaxStopReasonBytes || !jobid.IsID(c.Job) && !jobid.IsKey(c.Job) {
		return errcode.Rejected(errcode.Invalid)
	}
	if err := by.Lacks(fsmpb.Verb_MANAGE, named.Rec.Name); err != nil && c.Force {
		return &fsmpb.Result{Error: err}
	}
	q, m, err := s.toSignal(named, c)
	if forbidden := s.lacksManage(by, named, &m); forbidden != nil && jobid.IsID(c.Job) {
		if err != nil || s.content(q, m.Number).Sender != by.ID || s.content(q, m.Number).Key == "" {
			return &fsmpb.Result{Error: forbidden}
		}
	}
	if err := cmp.Or(err, s.lacksSource(by, fsmpb.Verb_SEND, &m), m.MovedOnSince(c.Job)); err != nil {
		return &fsmpb.Result{Error: err}
	}
	if err := s.prepareStop(q, &m, c); err != nil {
		return &fsmpb.Result{Error: err}
	}
	s.adviseStop(q, &m)
	s.adviseKey(q, &m, c.Job)
	s.stopJob(q, &m, jobstate.StopText(c.Value, by.Name))
	return &fsmpb.Result{Value: &fsmpb.Result_Signalled{Signalled: m.Number}}
}

// stopForTask stops a job that matches the filter of a task.
func (s *state) stopForTask(q *queue, m *jobstate.Message, t *fsmpb.Task) *fsmpb.Error {
	if jobstate.IsFinished(m.State) {
		return errcode.Reject(errcode.MessageNotFound)
	}
	if err := s.lacksSource(&access.Caller{Can: t.Can, Origins: s}, fsmpb.Verb_MANAGE, m); err != nil {
		return err
	}
	if (m.IsSaga() || m.Open > 0) && !s.mayCopy(m) {
		return errcode.Reject(errcode.TooManyMoves)
	}
	if err := s.prepareStop(q, m, t.Create.Stop); err != nil {
		return err
	}
	s.adviseStop(q, m)
	s.stopJob(q, m, jobstate.StopText(t.Create.Stop.Value, t.CreatedBy))
	return nil
}

// prepareStop applies the options of a stop. With an error, nothing has changed.
func (s *state) prepareStop(q *queue, m *jobstate.Message, c *fsmpb.SignalMessage) *fsmpb.Error {
	if c.Force {
		if err := s.forceStop(q, m); err != nil {
			return err
		}
	} else if s.isSpared(q, m) {
		return errcode.Reject(errcode.IsCompensation)
	}
	s.withdrawCommit(q, m)
	if c.BeforeCommit && m.CommitName != "" {
		return &fsmpb.Error{Code: errcode.StopTooLate, Queue: m.CommitName}
	}
	m.Shielded = false
	return nil
}

// stopJob stops an unfinished job, and stores its state.
func (s *state) stopJob(q *queue, m *jobstate.Message, text string) {
	isFirst := m.Stop == jobstate.NoStop
	if isFirst && m.State != jobstate.Leased && !m.Began && (!m.Failed || m.DueMS != 0) && !m.HasDied() { // nothing to undo
		if m.Once { // see FreesOnceKey
			m.RequestStop(text)
		}
		s.adviseDroppedSends(q, m)
		s.finish(q, m, jobstate.Cancelled, "")
		return
	}
	s.withdrawCommit(q, m)
	m.RequestStop(text)
	m.CatchesStop = m.CatchesStop && m.State != jobstate.Dead
	switch {
	case s.rollBackIfDue(q, m):
	case endsAtOnce(m, q):
		s.finishStopped(q, m)
	case !isFirst || m.State != jobstate.Delayed || !m.HasPendingStop() || m.WaitsOn != jobstate.NoWait && !m.Stoppable:
		s.storeState(q, m)
	case m.WaitsOn == jobstate.NoWait: // a retry delay
		s.leave(q, m)
		s.enter(q, m, jobstate.Ready, 0)
	case m.WaitsOn == jobstate.OnChildren: // a timer has the budget for them
		s.leave(q, m)
		s.enter(q, m, jobstate.Delayed, s.Now)
	default:
		s.leave(q, m)
		s.recordStop(q, m, m.Waiting().Kind, m.WaitName, m.Others()...)
		s.wake(q, m, s.Now)
	}
}

// recordStop appends the pending stop of a job. That needs no room, because a job has only one.
func (s *state) recordStop(q *queue, m *jobstate.Message, ends fsmpb.StepKind, name string, others ...string) {
	stop := m.ShownStop()
	e := &fsmpb.Step{Kind: fsmpb.StepKind_STOP, Name: name, Ends: ends, Value: stop.Reason, By: stop.By}
	s.appendEndOfWait(q, m, e, others)
	if ends == fsmpb.StepKind_SIGNAL && m.Held > 0 {
		s.putStopFirst(q, m)
	}
	m.DeliverStop()
}

// hasFailedChild looks at the call of a job whose last child has reported.
func (s *state) hasFailedChild(q *queue, m *jobstate.Message) bool {
	items := s.itemsOf(q, m, s.stepNamed(q, m, m.WaitName))
	return slices.ContainsFunc(items, func(one item) bool { return one.outcome.Error != "" })
}

// holdsBack delays a job with a recorded stop instead of delivering it to a worker that knows no
// stops. That worker would pass the wait, although another one may have compensated already.
// Likewise, a worker that knows no rollbacks would ship without a commit. An interrupted job is cancelled.
func (s *state) holdsBack(q *queue, m *jobstate.Message, c *fsmpb.ReceiveMessage) bool {
	if q.IsInterrupted(m) { // a wait or a restart has passed its stop by
		s.finishStopped(q, m)
		return true
	}
	if m.IsSaga() && m.Output == waitsForNewerWorker {
		m.Output = ""
	}
	if m.IsSaga() && !c.Rollbacks {
		m.Output = waitsForNewerWorker
	} else if m.Stop != jobstate.StopRecorded || c.Tries || m.Source != "" {
		return false
	}
	s.leave(q, m)
	s.enter(q, m, jobstate.Delayed, s.Now+heldBackMS)
	return true
}

// callDue passes the stop or the timeout of a call to its open children, and returns how much
// work that was. The parent has left its state. It waits on until all children have reported, so that its
// compensation cannot overtake them.
func (s *state) callDue(q *queue, m *jobstate.Message) int {
	m.PassDeadline(s.Now)
	s.enter(q, m, jobstate.Delayed, cmp.Or(m.DeadlineMS, s.Now+jobstate.UntilLeaseEnds))
	endsChildren, text := m.TimedOut || s.endsChildren(q, m), m.StopText
	if m.TimedOut {
		text = jobstate.StopText(ChildTimeout, "")
	}
	children := s.linkedChildren(m.Number, 0, int(m.Links))
	s.withdrawn = 0
	for _, number := range children {
		if s.withdrawn >= s.budget.duePerTurn {
			s.continueCall(q, m.Number)
			break
		}
		link := s.link(m.Number, number)
		switch in, child := s.locate(s.byID[link.Queue], number); {
		case link.Deliveries != 0 && link.Deliveries != m.Deliveries: // it has failed in an earlier call
		case in != nil && endsChildren && child.IsSaga() && (child.Child == jobstate.OpenChild || child.State == jobstate.Dead):
			s.stopJob(in, &child, text)
		case in == nil || child.Child != jobstate.OpenChild:
		case endsChildren:
			s.timeOutChild(in, &child, text)
		case m.TakesStop():
			s.stopJob(in, &child, text)
		}
	}
	return len(children) + s.withdrawn
}

// continueCall makes callDue run again in the next turn.
func (s *state) continueCall(q *queue, number uint64) {
	m := s.listed(q, number)
	s.leave(q, &m)
	if m.TimedOut {
		m.DeadlineMS = s.Now
	}
	s.enter(q, &m, jobstate.Delayed, s.Now)
}

// timeOutChild stops a child that runs, waits or has to clean up, and cancels any other one.
func (s *state) timeOutChild(q *queue, m *jobstate.Message, text string) {
	isBetweenRuns := m.Began && m.State == jobstate.Ready && m.Attempts == 0
	canCleanUp := m.Stop == jobstate.StopRecorded || m.Counted && (m.WaitsOn != jobstate.NoWait || isBetweenRuns || s.needsCleanUp(q, m))
	if m.State != jobstate.Leased && !canCleanUp && m.WaitsOn != jobstate.OnChildren {
		s.finish(q, m, jobstate.Cancelled, "")
		return
	}
	isRepeated := m.Stop != jobstate.NoStop && !m.MustEnd
	m.ForbidRetry()
	s.stopJob(q, m, text)
	if isRepeated && m.WaitsOn == jobstate.OnChildren && s.endsChildren(q, m) { // the first stop has let them retry
		s.continueCall(q, m.Number)
	}
}

// A signal must not overtake a stop, or a late approval would ship a stopped order. So deliveries
// show the signals that came after the stop as void, and the handler asks the node to wait. They
// are held until the job begins a wait for a signal that the stop does not end.

// putStopFirst moves the stop, which is the newest entry, before the held signals. The wait that it
// has ended then finds it first, also when they are released. No run has seen any of these entries.
func (s *state) putStopFirst(q *queue, m *jobstate.Message) {
	free := m.Entries - 1
	stop := s.step(q, m, free)
	for position, held := free-1, m.Held; held > 0; position-- {
		if e := s.step(q, m, position); e.Kind == fsmpb.StepKind_SIGNAL {
			s.Batch.Set(store.StepKey(q.Rec.Id, m.Number, free), s.Encode(e))
			s.moveName(q, m, jobstate.IndexName(e), position, free)
			free = position
			held--
		}
	}
	s.Batch.Set(store.StepKey(q.Rec.Id, m.Number, free), s.Encode(stop))
}

// moveName records the new position of an entry with an jobstate.IndexName, which can be "".
func (s *state) moveName(q *queue, m *jobstate.Message, name string, from, to uint16) {
	if name == "" {
		return
	}
	_, bucket := jobstate.HashOfStep(name)
	key := store.StepKey(q.Rec.Id, m.Number, store.NameSlot(bucket))
	items := slices.Collect(slices.Chunk(slices.Clone(s.StoredRecord(key)), jobstate.NameBytes))
	for _, item := range items {
		if binary.BigEndian.Uint16(item[4:]) == from {
			binary.BigEndian.PutUint16(item[4:], to)
		}
	}
	slices.SortFunc(items, func(a, b []byte) int { return bytes.Compare(b[4:], a[4:]) })
	s.Batch.Set(key, slices.Concat(items...))
}

// finishStopped cancels a job whose handler has not caught its stop. The held sends that came after
// the stop start a successor, as they would have after a cancel.
func (s *state) finishStopped(q *queue, m *jobstate.Message) {
	s.leave(q, m)
	s.endStopped(q, m)
}

// endStopped is finishStopped for a job that has left its state. A failure that has caused a
// rollback withdraws nothing, so the successor then gets all unread sends.
func (s *state) endStopped(q *queue, m *jobstate.Message) {
	passed := m.Late
	if m.ByFailure {
		passed = m.Signals - m.ReadSignals
	}
	s.cancelAndPassOn(q, m, passed, "")
	s.countEnd(q, m, &q.activity.Deleted)
	m.State = jobstate.Cancelled
}

// A rollback waits for the children of its job, and none begins during a commit. These two rules
// keep children that have not got anywhere from delaying or defeating a stop.

// endsChildren reports whether the stop of a job treats the children of its call as a timeout would,
// so that they get no retries. The compensation of the call undoes whatever they have done. A job
// that gets no retry itself passes that on, because its parent waits for the whole family.
func (s *state) endsChildren(q *queue, m *jobstate.Message) bool {
	if !m.TakesStop() {
		return false
	}
	return m.MustEnd || m.MustRollBack() && s.hasOptions(q, m, m.WaitName)
}

// withdrawCommit runs before a stop. It voids the commit of a call that cannot have had an effect,
// and cancels its children in the same write, so that no worker can take one in between.
// The children of a repeated call look new, but their predecessors have run.
func (s *state) withdrawCommit(q *queue, m *jobstate.Message) {
	isUntouched := m.WaitsOn == jobstate.OnChildren && m.Open == m.Items && m.Links >= m.Open
	if !isUntouched || !m.Stoppable || !m.CommitsWith(m.WaitName) {
		return
	}
	call := s.stepNamed(q, m, m.WaitName)
	if call.RepeatedAfter != 0 {
		return
	}
	queues, children := make([]*queue, len(call.Children)), make([]jobstate.Message, len(call.Children))
	for i, number := range call.Children {
		queues[i], children[i] = s.locate(s.byID[s.link(m.Number, number).GetQueue()], number)
		if queues[i] == nil || children[i].Deliveries > 0 || children[i].Child != jobstate.OpenChild {
			return
		}
	}
	for i := range children {
		s.moved += s.moveCost(&children[i])
		s.finish(queues[i], &children[i], jobstate.Cancelled, "")
	}
	s.withdrawn += len(children)
	s.declineCommit(q, m)
}
