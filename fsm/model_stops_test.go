package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// These are the rules for stops, the timeouts of calls, and restarts.

// modelStop is the request to stop a job.
type modelStop struct {
	reason, by string
	restarts   uint32 // of the job when the request came
}

func (x *modelMessage) has(kind fsmpb.StepKind) bool {
	return slices.ContainsFunc(x.entries, func(e *fsmpb.Step) bool { return e.Kind == kind })
}

// mustStop reports whether a stoppable wait of a job ends with a stop.
func (x *modelMessage) mustStop() bool {
	return x.stop != nil && !x.has(stopEntry) && x.source == "" && !x.commits()
}

func (x *modelMessage) shownStop() *fsmpb.Stop {
	if x.stop == nil {
		return nil
	}
	return &fsmpb.Stop{Reason: x.stop.reason, By: x.stop.by, Recorded: x.has(stopEntry)}
}

// DeadlineMS returns when the call of a job times out, or 0.
func (x *modelMessage) deadlineMS() int64 { return cmp.Or(x.wait, &modelWait{}).deadlineMS }

// stopMessage applies the request of a client, and reports whether it has succeeded.
func (m *model) stopMessage(by *modelCaller, named *modelQueue, c *fsmpb.SignalMessage) (*fsmpb.Result, bool) {
	if len(c.Value) > 256 || c.Job.GetNumber() == 0 && c.Job.GetKey() == "" {
		return coded(errcode.Invalid), false
	}
	if err := by.lacks(fsmpb.Verb_MANAGE, c.Queue); err != nil && c.Force {
		return err, false
	}
	q, x, code := m.toSignal(named, c)
	isOwn := x != nil && x.sender == by.id && x.key != ""
	if err := by.lacks(fsmpb.Verb_MANAGE, c.Queue); err != nil && c.Job.Key == "" && !isOwn {
		return err, false
	}
	if code != "" {
		return coded(code), false
	}
	verb := fsmpb.Verb_SEND
	if c.Job.Key == "" && !isOwn {
		verb = fsmpb.Verb_MANAGE
	}
	if err := m.lacksSource(by, verb, x); err != nil {
		return err, false
	}
	if !c.Force && m.resistsStop(q, x) {
		return coded(errcode.CompensationsHeld), false
	}
	if c.Force && x.commits() {
		m.note("force cannot stop a commit that may go on", x.place != "dead")
		if x.place != "dead" {
			return coded(errcode.NotDead), false
		}
		m.note("force rolls back a commit", true)
		x.commit().VoidMs = m.now
	}
	if m.comesTooLate(q, x, c) {
		return coded(errcode.StopTooLate), false
	}
	x.shielded = false
	m.adviseStop(x)
	m.adviseKey(q, x, c.Job)
	m.stop(q, x, c.Value, by.name)
	result := &fsmpb.Result{Value: &fsmpb.Result_Signalled{Signalled: x.number}}
	result.Warnings = m.takeWarnings()
	return result, true
}

// resistsStop reports whether a job is a compensation, which only a forced stop reaches.
func (m *model) resistsStop(q *modelQueue, x *modelMessage) bool {
	return x.kept && !x.isFinished() && codec.ContentOf(x.content).Compensates != nil
}

// comesTooLate reports whether a stop is rejected because of a commit that it cannot withdraw.
func (m *model) comesTooLate(q *modelQueue, x *modelMessage, c *fsmpb.SignalMessage) bool {
	m.withdrawCommit(q, x)
	m.note("a stop with before_commit comes too late", c.BeforeCommit && x.commit() != nil)
	m.note("a stop with before_commit comes in time", c.BeforeCommit && x.isSaga() && x.commit() == nil)
	return c.BeforeCommit && x.commit() != nil
}

func (m *model) adviseStop(x *modelMessage) {
	m.advise(x.has(stopEntry), errcode.WarnAlreadyStopped, x.newest(stopEntry, "").GetName())
	m.advise(!x.has(stopEntry) && x.commit() != nil, errcode.WarnStopAfterCommit, x.commit().GetName())
}

// stopForTask is one job of a bulk stop, which needs the permissions of a stop by ID.
func (m *model) stopForTask(q *modelQueue, x *modelMessage, t *fsmpb.Task) (code string) {
	switch {
	case m.lacksSource(&modelCaller{can: t.Can, queues: m.queues}, fsmpb.Verb_MANAGE, x) != nil:
		return "skipped"
	case (x.isSaga() || x.open > 0) && m.cannotMove(x):
		return "busy"
	case m.comesTooLate(q, x, t.Create.Stop):
		m.note("a bulk stop skips a commit", true)
		return errcode.StopTooLate
	}
	x.shielded = false
	m.adviseStop(x)
	m.stop(q, x, t.Create.Stop.Value, t.CreatedBy)
	m.note("a bulk stop rolls back", x.rolledBack)
	return ""
}

func (m *model) stop(q *modelQueue, x *modelMessage, reason, by string) {
	m.withdrawCommit(q, x)
	x.catchesStop = x.catchesStop && x.place != "dead"
	m.note("a second stop", x.stop != nil)
	if x.stop != nil {
		if !m.rollBackIfDue(q, x) && q.cancelsAtOnce(x) {
			m.endStopped(q, x)
		}
		return
	}
	if x.place != "leased" && !x.began && len(x.failures) == 0 && !x.hasDied() {
		if x.once {
			x.stop = &modelStop{reason, by, x.restarts}
		}
		m.cancel(q, x, nil, "")
		return
	}
	x.stop = &modelStop{reason, by, x.restarts}
	switch {
	case m.rollBackIfDue(q, x):
	case q.cancelsAtOnce(x):
		m.note("a stop cancels a job between two runs", true)
		m.endStopped(q, x)
	case x.place != "delayed" || !x.mustStop():
	case x.wait == nil:
		m.note("a stop ends a retry delay", true)
		m.delay(q, x, 0)
	case x.wait.stoppable && x.wait.kind == callEntry:
		m.hold(q, x, "delayed", 0)
	case x.wait.stoppable:
		m.wakeStopped(q, x, x.wait.kind, x.wait.name)
	}
}

func (m *model) wakeStopped(q *modelQueue, x *modelMessage, ends fsmpb.StepKind, name string) {
	m.note("a stop ends a sleep", ends == sleepEntry)
	m.note("a job catches its stop after a declined commit", x.catchesStop)
	m.note("a stop ends a restart", ends == fsmpb.StepKind_RESTART)
	m.addEndOfWait(x, &fsmpb.Step{Kind: stopEntry, Name: name, Ends: ends, Value: x.stop.reason, By: x.stop.by})
	if ends == signalEntry { // the stop and the held signals share their places, and the stop is first
		order := append([]*fsmpb.Step{x.entries[len(x.entries)-1]}, x.held...)
		for i, next := 0, 0; i < len(x.entries); i++ {
			if slices.Contains(order, x.entries[i]) {
				x.entries[i] = order[next]
				next++
			}
		}
	}
	x.givenUp = false
	m.wakeJob(q, x, m.now)
}

// endStopped cancels a job that has not caught its stop, and passes on the sends since the stop.
func (m *model) endStopped(q *modelQueue, x *modelMessage) {
	late := slices.Clone(x.held[len(x.held)-x.late:])
	late = slices.DeleteFunc(late, func(e *fsmpb.Step) bool { return !wasSent(e) || !counts(e) })
	if x.hasFailed { // nobody has withdrawn the earlier ones
		late = x.unreadSends()
	}
	m.note("a send outlasts a stopped job", len(late) > 0)
	m.finish(q, x, "cancelled", "")
	x.place = "cancelled"
	m.bequeath(q, x, m.sent, late)
}

// endCall wakes a parent after its last child. A stop stays pending if all children have succeeded.
func (m *model) endCall(q *modelQueue, x *modelMessage) {
	m.declineUnseenCommit(x)
	if m.rollBackIfDue(q, x) {
		return
	}
	if failure := m.reviewCommit(x); failure != "" {
		m.note("a child of a commit fails", true)
		x.cause = x.lastNamed(x.commit().Name)
		m.kill(q, x, x.commitUnknown("a child has failed: "+failure))
		return
	}
	items := x.itemsOf(x.lastNamed(x.wait.name))
	failed := slices.ContainsFunc(items, func(e *fsmpb.Step) bool { return e.Error != "" })
	stops := x.wait.stoppable && x.mustStop()
	m.note("a stop ends a running call", stops && failed)
	m.note("a stopped call succeeds", stops && !failed)
	if stops && failed {
		m.wakeStopped(q, x, callEntry, x.wait.name)
	} else {
		m.wakeJob(q, x, m.now)
	}
}

// interruptCall passes a timeout or a stop to the open children of a job.
func (m *model) interruptCall(q *modelQueue, x *modelMessage) {
	w := x.wait
	if w.deadlineMS > m.now {
		m.hold(q, x, "delayed", w.deadlineMS-m.now)
	} else {
		w.timedOut, w.deadlineMS = w.timedOut || w.deadlineMS != 0, 0
		m.hold(q, x, "delayed", jobstate.UntilLeaseEnds)
	}
	ends, reason, by := w.timedOut, "timeout", ""
	if !w.timedOut && x.stop != nil {
		ends, reason, by = m.stopsPromptly(q, x), x.stop.reason, x.stop.by
	}
	m.withdrawn = 0
	for _, number := range slices.Sorted(maps.Keys(x.ties)) {
		if m.withdrawn >= m.budget.duePerTurn {
			if w.timedOut {
				w.deadlineMS = m.now
			}
			m.hold(q, x, "delayed", 0)
			return
		}
		in, child := m.locate(number)
		if child == nil || !slices.Contains(x.lastNamed(w.name).Children, number) {
			continue
		}
		pauses := child.wait != nil || child.began && child.place == "ready" && child.attempts == 0
		switch {
		case ends && child.isSaga() && (child.isAwaited() || child.place == "dead"):
			m.note("a timeout stops a saga", w.timedOut)
			m.note("a prompt stop awaits a child with compensations", !w.timedOut)
			m.stop(in, child, reason, by)
		case !child.isAwaited():
		case !ends:
			m.stop(in, child, reason, by)
		case child.has(stopEntry): // it is cleaning up
		case child.place == "leased" || (pauses || m.mustCleanUpItself(child)) && child.counted || child.open > 0:
			m.note("a timeout stops a child that does not run", pauses && w.timedOut)
			m.note("a prompt stop gives up a running child", !w.timedOut)
			hadStop := child.stop != nil && !child.givenUp
			child.givenUp = true
			m.stop(in, child, reason, by)
			if hadStop && child.open > 0 && m.stopsPromptly(in, child) {
				if child.wait.timedOut {
					child.wait.deadlineMS = m.now
				}
				m.hold(in, child, "delayed", 0)
			}
		default:
			m.note("a prompt stop ends the retries of a child", !w.timedOut && len(child.failures) > 0)
			m.finish(in, child, "cancelled", "")
		}
	}
}

// release unties a child from a parent that has ended or restarts.
func (m *model) release(parent *modelMessage, number uint64) {
	switch q, x := m.locate(number); {
	case x == nil || x.source != "":
	case x.isAwaited() && (x.counted || x.isSaga() || q.interrupts(x)) && (x.began || x.place == "leased"):
		m.note("the end of a parent stops a bound child", true)
		x.givenUp = x.givenUp || !x.began
		m.stop(q, x, "parent_ended", "")
	case m.hasFailedCleanUp(x):
		m.note("a child whose clean-up has failed outlasts its parent", true)
	case x.place == "dead" && x.began && !x.isSaga() && (!parent.isUndone || x.stop != nil):
		m.note("a dead child with steps outlasts its parent", true)
	case x.isAwaited() || x.place == "dead":
		m.note("a bound child ends with its parent", true)
		m.discard(q, x)
	}
	delete(parent.ties, number)
}

// beginAgain applies the restart of a worker, or changes nothing.
func (m *model) beginAgain(by *modelCaller, q *modelQueue, x *modelMessage, r *fsmpb.Restart) *fsmpb.Error {
	content, limit := codec.ContentOf(x.content), int(q.settings.MaxMessageBytes)
	content.Body = r.Body
	content.Attributes = withMeta(content.Attributes, r.Meta)
	switch {
	case x.source != "":
		return &fsmpb.Error{Code: invalidStep}
	case x.mustStop() && x.restarts > x.stop.restarts:
		m.endRun(q, x)
		m.wakeStopped(q, x, fsmpb.StepKind_RESTART, "restart")
		return nil
	case limit > 0 && ContentBytes(content) > limit:
		return &fsmpb.Error{Code: errcode.MessageTooLong}
	case r.Unreported && x.hasSeenSends():
		return &fsmpb.Error{Code: invalidStep}
	}
	if _, err := m.sendInRun(by, q, x, r.Send, x.unread(r.UnreadSignals)); err != nil {
		return err
	}
	unread := x.unread(r.UnreadSignals)
	if x.isAwaited() && x.has(stopEntry) && x.replacedBy == 0 {
		m.finish(q, x, "cancelled", "")
		x.place = "cancelled"
		m.warnOfLost(m.bequeath(q, x, m.sent, unread))
		return nil
	}
	m.note("a restart yields to a job that awaits its key", q.successorOf(x) != nil)
	if q.successorOf(x) != nil || slices.ContainsFunc(q.messages, func(o *modelMessage) bool { return o.waitsFor == x.number }) {
		m.note("a restart yields to a replacement", true)
		m.cancelReplaced(q, x)
		m.warnOfLost(m.bequeath(q, x, m.sent, unread))
		return nil
	}
	m.mayStall(q)
	m.endRun(q, x)
	late := x.late
	x.lostInput = x.lostInput || x.hasSends() || codec.ContentOf(x.content).Body != r.Body
	x.misfits = false
	m.forgetTurn(x)
	for _, e := range unread {
		m.addEntry(x, e)
	}
	x.late = min(late, len(x.held))
	if q.settings.Fifo == 0 {
		m.sent++
		x.position = m.sent
	}
	x.restarts++
	x.content, x.readyMS = encode(content), m.now
	m.delay(q, x, 0)
	return nil
}

// forgetTurn removes what does not outlast a restart.
func (m *model) forgetTurn(x *modelMessage) {
	m.note("a restart releases a child", len(x.ties) > 0)
	for _, number := range slices.Sorted(maps.Keys(x.ties)) {
		m.release(x, number)
	}
	if x.has(stopEntry) {
		x.stop = nil
	}
	x.entries, x.failures, x.tries, x.cause = nil, nil, nil, nil
	x.delivered, x.resumes, x.firstSource = 0, false, ""
	x.held, x.late, x.withheld = nil, 0, nil
	x.committed, x.catchesStop, x.read = false, false, nil
}
