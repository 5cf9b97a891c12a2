package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// These are the rules of compensations and commits. The model has no phases, and looks at the
// records each time.

const compensationEntry, commitEntry = fsmpb.StepKind_COMPENSATION, fsmpb.StepKind_COMMIT

func (x *modelMessage) isSaga() bool { return x.has(compensationEntry) || x.has(commitEntry) }

// newest returns the newest record of a kind that no retry has voided, or nil. The name "" is any.
func (x *modelMessage) newest(kind fsmpb.StepKind, name string) (last *fsmpb.Step) {
	for _, e := range x.entries {
		if e.Kind == kind && e.VoidMs == 0 && (name == "" || e.Name == name) {
			last = e
		}
	}
	return last
}

// commit returns the record of the commit that has begun or succeeded, or nil.
func (x *modelMessage) commit() *fsmpb.Step { return x.newest(commitEntry, "") }

func (x *modelMessage) commits() bool { return x.commit() != nil && !x.committed }

// compensations returns those that a rollback sends, from newest to oldest.
func (x *modelMessage) compensations() (all []*fsmpb.Step) {
	for _, e := range slices.Backward(x.entries) {
		if e.Kind == compensationEntry && !x.committed {
			all = append(all, e)
		}
	}
	return all
}

func (x *modelMessage) mustRollBack() bool {
	return x.stop != nil && x.isSaga() && x.commit() == nil && !x.catchesStop
}

func (x *modelMessage) cannotFinish() bool {
	return x.commits() || len(x.compensations()) > 0 || x.mustRollBack()
}

func (x *modelMessage) shownRollback() *fsmpb.Rollback {
	r := &fsmpb.Rollback{Compensations: uint32(len(x.compensations())), Commit: x.commit().GetName()}
	switch {
	case !x.isSaga():
		return nil
	case x.rolledBack:
		r.State = jobstate.SagaRolledBack
	case x.committed:
		r.State = jobstate.SagaCommitted
	case x.commits():
		r.State = jobstate.SagaCommitting
	default:
		r.State = jobstate.SagaHeld
	}
	return r
}

// optionRecords returns what the options of a try or a call add to a job, or why it must not begin.
func (m *model) optionRecords(by *modelCaller, q *modelQueue, x *modelMessage, w *fsmpb.Wait) (added []*fsmpb.Step, err *fsmpb.Error) {
	o, saved := w.Rollback, x.lastNamed(w.Name)
	if o == nil || saved != nil && counts(saved) {
		return nil, nil
	}
	first := x.newest(compensationEntry, w.Name)
	holds, commits := o.OnRollback != nil && first == nil, o.Commit && x.commit().GetName() != w.Name
	switch {
	case x.source+x.firstSource != "", x.commit() != nil && (holds || commits):
		m.note("an option is refused after a commit", x.committed)
		m.note("an option is refused for a dead letter", x.source != "")
		return nil, &fsmpb.Error{Code: invalidStep}
	case x.commit() == nil && x.stop != nil:
		m.note("a stop comes before a commit", commits && x.isSaga())
		return nil, &fsmpb.Error{Code: errcode.JobStopped}
	case holds:
		e, err := m.compensation(by, q, x, proto.CloneOf(o.OnRollback))
		if err != nil {
			return nil, err
		}
		if to := m.queues[e.Queue]; m.lacksBytes(q, to) && !m.passes(q, to) {
			return nil, &fsmpb.Error{Code: errcode.QueueFull}
		}
		added = append(added, e)
	case o.OnRollback == nil:
	case first.Queue != o.OnRollback.Queue, first.Value != codec.ContentOf(o.OnRollback.Message.Content).Body:
		m.warn(errcode.WarnCompensationChanged, w.Name)
	}
	if commits {
		added = append(added, &fsmpb.Step{Kind: commitEntry})
	}
	bytes := len(w.Name) + len(w.Children)*(len(w.Name)+512)
	for _, e := range added {
		e.Name, e.By, e.ReplayMs = w.Name, x.worker, min(w.ReplayMs, dayMS)
		bytes += recordBytes(e)
	}
	if added != nil && !m.hasRoom(x, len(added)+1+len(w.Children), bytes) {
		return nil, &fsmpb.Error{Code: invalidStep}
	}
	return added, nil
}

func (m *model) compensation(by *modelCaller, q *modelQueue, x *modelMessage, job *fsmpb.QueuedMessage) (*fsmpb.Step, *fsmpb.Error) {
	to, n := m.queues[job.Queue], job.Message
	m.inheritGroup(q, x, to, n)
	switch forbidden := by.lacks(fsmpb.Verb_SEND, job.Queue); {
	case forbidden != nil:
		return nil, forbidden.Error
	case to == nil:
		return nil, &fsmpb.Error{Code: errcode.QueueNotFound}
	case to.storesNothing() || to.isTemporary():
		return nil, &fsmpb.Error{Code: invalidStep}
	case n.Key+n.Set != "" || n.IfExists != jobstate.ByWindow:
		return nil, &fsmpb.Error{Code: errcode.Invalid}
	case to.invalid(n) != "":
		return nil, &fsmpb.Error{Code: to.invalid(n)}
	}
	return &fsmpb.Step{
		Kind: compensationEntry, Queue: job.Queue, Value: codec.ContentOf(n.Content).Body, Sender: new(by.id),
		Job: encode(&fsmpb.NewMessage{DelayS: n.DelayS, Group: n.Group, Priority: n.Priority, KeepS: n.KeepS}),
	}, nil
}

// saveOptions adds records. A stall counts only the entries and tries from before the write.
func (m *model) saveOptions(q *modelQueue, x *modelMessage, added, entries []*fsmpb.Step, tries []*fsmpb.Try) {
	if added == nil {
		return
	}
	now := x.modelFlow
	x.entries, x.tries = entries, tries
	m.mayStall(q)
	if to := m.queues[added[0].Queue]; to != nil && m.passes(q, to) && m.lacksBytes(q, to) {
		m.note("a compensation of a member passes a quota", true)
		m.awaitRoom(q, to)
	}
	x.entries, x.tries, x.voidIn = now.entries, now.tries, nil
	for _, e := range added {
		m.addEntry(x, e)
		if e.Kind == commitEntry {
		}
	}
	x.catchesStop = false
	m.protect(q, m.now)
	m.begins(q, x)
}

// protect makes a queue refuse a purge whose check is older than a time.
func (m *model) protect(q *modelQueue, untilMS int64) {
	q.protectedMS = max(q.protectedMS, untilMS)
}

// beginTry stores a try and its options, or nothing.
func (m *model) beginTry(by *modelCaller, q *modelQueue, x *modelMessage, c *fsmpb.VisibilityChange) *fsmpb.Error {
	added, err := m.optionRecords(by, q, x, &fsmpb.Wait{Name: c.Try.Name, Rollback: c.Rollback, ReplayMs: c.Try.ReplayMs})
	if err != nil {
		return err
	}
	before := slices.Clone(x.tries)
	if code := m.setTry(x, c.Try); code != "" {
		return &fsmpb.Error{Code: code}
	}
	m.saveOptions(q, x, added, x.entries, before)
	return nil
}

// stepEnds applies the saved outcome of a step, if that is the commit.
func (m *model) stepEnds(x *modelMessage, step *fsmpb.Step) {
	if !x.commits() || x.commit().Name != step.Name {
		return
	}
	m.note("a commit succeeds despite a stop", x.stop != nil && step.Error == "")
	m.note("a commit gives up after a stop", x.stop != nil && step.Error != "")
	if step.Error == "" {
		m.keepDoubtful(x)
	}
	x.committed = step.Error == ""
	if !x.committed {
		m.declineCommit(x)
	}
}

// declineCommit voids a commit that has had no effect.
func (m *model) declineCommit(x *modelMessage) {
	x.commit().VoidMs = m.now
	x.catchesStop = !x.has(compensationEntry)
}

// reviewCommit commits a job if all children of its commit have succeeded. Otherwise it returns
// the first failure, unless the call will be repeated.
func (m *model) reviewCommit(x *modelMessage) (failure string) {
	call := x.lastNamed(x.commit().GetName())
	if !x.commits() || x.open > 0 || call.GetKind() != callEntry {
		return ""
	}
	for _, e := range x.itemsOf(call) {
		failure = cmp.Or(failure, e.Error)
	}
	if failure == "" {
		m.keepDoubtful(x)
	}
	x.committed = failure == ""
	m.note("a call commits", x.committed)
	if call.VoidMs != 0 {
		return ""
	}
	return failure
}

func (x *modelMessage) commitUnknown(reason string) string {
	return (&jobstate.Saga{CommitName: x.commit().Name}).UnknownCommit(reason)
}

// noteFailure lets an uncaught failure stop a job that has something to undo.
func (m *model) noteFailure(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) {
	m.note("a failure cannot roll back a commit", r.RollBack && x.commits())
	if r.RollBack && x.stop == nil && x.commit() == nil && x.has(compensationEntry) {
		if r.Technical {
			m.note("a technical failure holds a job", true)
			return
		}
		reason, _, _ := strings.Cut(r.Error, "\n")
		x.stop, x.hasFailed = &modelStop{reason[:min(len(reason), 256)], x.worker, x.restarts}, true
	}
}

// rollBackIfDue rolls a stopped job back, unless a run or a child is under way.
func (m *model) rollBackIfDue(q *modelQueue, x *modelMessage) bool {
	m.note("a rollback waits for a run", x.mustRollBack() && x.place == "leased")
	m.note("a rollback waits for a child", x.mustRollBack() && x.open > 0)
	isDue := x.mustRollBack() && x.place != "leased" && x.open == 0
	if isDue {
		m.rollBack(q, x)
	}
	return isDue
}

func jobOfCompensation(e *fsmpb.Step) *fsmpb.NewMessage {
	n := &fsmpb.NewMessage{}
	if err := codec.Decode(e.Job, n); err != nil {
		panic(err)
	}
	n.Content = withBody(e.Value).Content
	return n
}

// undone returns what the compensation of a step or call learns.
func (m *model) undone(q *modelQueue, x *modelMessage, name string) *fsmpb.Compensated {
	c := &fsmpb.Compensated{Queue: m.nameOf(q), Job: x.number, Step: name}
	c.Reason = x.shownStop().GetReason()
	saved := x.lastNamed(name)
	if saved == nil {
		return c
	}
	outcomes := []*fsmpb.Step{saved}
	if c.IsCall = saved.Kind == callEntry; c.IsCall {
		outcomes = x.itemsOf(saved)
	}
	for _, e := range outcomes {
		value, meta := e.LateValue, ""
		if e.Error == "" {
			value, meta = &e.Value, e.Meta
		}
		m.note("a compensation learns the value of a step", value != nil && !c.IsCall)
		m.note("a compensation learns the value of a child", value != nil && c.IsCall)
		c.Values = append(c.Values, &fsmpb.SavedValue{Value: value, Meta: meta})
	}
	return c
}

// rollBack sends all compensations and cancels the job, or sends none.
func (m *model) rollBack(q *modelQueue, x *modelMessage) {
	x.wait = nil
	x.forgetWorkerIfDead()
	if m.cannotMove(x) {
		m.note("a rollback waits for the next entry", true)
		x.receivedMS = 0
		m.reviewHolder(q, q, x, false)
		m.changeMemberships(x, func() { m.hold(q, x, "delayed", 0) })
		return
	}
	m.moved += m.moveCost(x)
	m.readLabels(q, x)
	for _, e := range x.compensations() {
		if m.blocksCompensation(q, e) {
			m.kill(q, x, fmt.Sprintf(rollbackBlockedError, e.Queue))
			return
		}
	}
	m.note("a dead job rolls back", x.place == "dead")
	m.note("a child rolls back", x.parent != nil)
	m.note("a failure rolls back", x.hasFailed)
	m.note("a rollback sends several jobs", len(x.compensations()) > 1)
	place := x.place
	x.place, x.joined = "", false // it is not in the way of its compensations
	for _, e := range x.compensations() {
		to := m.queues[e.Queue]
		m.note("a compensation goes to a full queue", uint64(len(to.messages)) >= to.settings.MaxLength)
		n := jobOfCompensation(e)
		holds := m.groupToHold(q, to, x, n)
		sent := m.sendCompensation(q, x, e, n)
		sent.holds = holds
		if x.key != "" {
			sent.reserves = modelReservation{q.id, q.inGroup(x.group, x.key)}
			m.noteReservation(to, sent)
		}
	}
	x.place, x.rolledBack, x.isUndone = place, true, true
	q.rolledBack++
	m.endStopped(q, x)
}

func (m *model) blocksCompensation(q *modelQueue, e *fsmpb.Step) bool {
	to := m.queues[e.Queue]
	return to == nil || m.isTaken(q, e.Queue, e.AtMs) || to.storesNothing() || to.isTemporary() || to.settings.Fifo != 0 && to.invalid(jobOfCompensation(e)) != ""
}

func (m *model) sendCompensation(q *modelQueue, x *modelMessage, e *fsmpb.Step, n *fsmpb.NewMessage) *modelMessage {
	to := m.queues[e.Queue]
	n.Content = encode(&fsmpb.Content{Body: e.Value, Compensates: m.undone(q, x, e.Name)})
	sent := m.push(*e.Sender, to, m.inherit("a compensation", q, x, to, n), "", nil, nil)
	m.protect(to, m.now)
	sent.kept, e.Child = true, sent.number
	return sent
}

// forgetWorkerIfDead runs before a job leaves the dead ones. Only a child still knows whether its
// worker has counted tries.
func (x *modelMessage) forgetWorkerIfDead() {
	x.counted = x.counted && (x.place != "dead" || x.parent != nil)
}

// kill makes a job dead in its own queue.
func (m *model) kill(q *modelQueue, x *modelMessage, reason string) {
	x.wait, x.output, x.receivedMS = nil, "", cmp.Or(x.receivedMS, m.now)
	m.notify(q, x, reason)
	m.childDies(q, x, "dead: "+reason, true)
	m.move(q, q, x, true)
	m.settle(q, q, x, true, 0)
	x.recordFailure(m.now, reason)
	x.receivedMS = 0
}

// finishTooEarly ends the run of a worker that takes a job for finished, although it cannot finish.
func (m *model) finishTooEarly(q *modelQueue, x *modelMessage) {
	if x.mustRollBack() {
		m.rollBack(q, x)
		return
	}
	reason := notCommittedError
	if x.commits() {
		reason = x.commitUnknown("The handler has ended without its outcome")
	}
	m.kill(q, x, reason)
}

// resistsDelete reports whether a delete with a receipt, an ID or a key cannot finish a job.
func (m *model) resistsDelete(x *modelMessage, r *fsmpb.Receipt, how *fsmpb.Cancel) bool {
	isForced := r.GetDelivery() == 0 && how.GetForce()
	m.note("a forced cancel drops compensations", isForced && len(x.compensations()) > 0)
	return x.cannotFinish() && !isForced
}

// deleteTooEarly applies such a delete.
func (m *model) deleteTooEarly(q *modelQueue, x *modelMessage, r *fsmpb.Receipt, c *fsmpb.DeleteMessage) (code string) {
	if r.Delivery == 0 || x.receivedMS == 0 {
		m.note("a cancel would drop compensations", r.Delivery == 0)
		return errcode.CompensationsHeld
	}
	if x.mustRollBack() {
		m.warn(errcode.WarnJobStopped)
	}
	if c.AllRead || len(c.UnreadSignals) > 0 {
		x.readsUpTo(c.UnreadSignals)
	}
	m.finishTooEarly(q, x)
	return ""
}
