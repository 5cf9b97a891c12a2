package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// target finds the queue in which a message continues. It returns an error code if the message cannot move there now.
func (m *model) target(q *modelQueue, x *modelMessage, name string, died, byID bool) (to *modelQueue, code string) {
	to = m.queues[name]
	full := to != nil && uint64(len(to.messages)) >= to.settings.MaxLength
	overQuota := to != nil && m.quotaOf(to) != m.quotaOf(q) && m.isAt(to, 1)
	m.note("a quota rejects a move", overQuota && !died)
	m.note("a quota rejects a dead letter", overQuota && died)
	if to != nil && !byID && !died && (overQuota || m.quotaOf(to) == m.quotaOf(q) && x.borrowed && m.isAt(q, 3)) {
		overQuota = !m.hasShare(q, to)
	}
	full = full || overQuota
	if m.passed = nil; full && !byID && !died && m.passes(q, to) {
		full, m.passed = false, []*modelQueue{to}
	}
	other := to != nil && (!q.canMoveTo(to) || died && !q.canPassTo(to))
	isBusy := m.cannotMove(x)
	switch {
	case died && q.settings.OnDead != "" && isBusy:
		return nil, "busy"
	case name == "" || to == q || died && (to == nil || full || other || to.isTemporary() || x.hasSends() || x.isSaga()):
		return q, ""
	case to == nil:
		return nil, errcode.QueueNotFound
	case other:
		return nil, errcode.Invalid
	case full:
		return nil, errcode.QueueFull
	case isBusy:
		return nil, "busy"
	}
	return to, ""
}

// canMoveTo reports whether the other queue exists, stores messages, and has the same order.
func (q *modelQueue) canMoveTo(to *modelQueue) bool {
	return to != nil && !to.storesNothing() && to.settings.Fifo == q.settings.Fifo
}

// moveCost counts a small message as its share of the bytes.
func (m *model) moveCost(x *modelMessage) int {
	return max(x.weight()+x.live.bytes, m.budget.movedBytes/m.budget.moved)
}

// cannotMove reports whether the current entry has no budget left for a message.
func (m *model) cannotMove(x *modelMessage) bool {
	return m.moved > 0 && m.moved+m.moveCost(x) > m.budget.movedBytes
}

// move moves a message to another queue. It keeps everything but its position in time.
func (m *model) move(from, to *modelQueue, x *modelMessage, died bool) {
	m.note("a replaced job dies", x.replacedBy != 0 && died)
	m.note("a replaced job moves", x.replacedBy != 0 && from != to)
	m.note("a dead letter moves to a second dead-letter queue", died && from != to && x.source != "")
	if x.replacedBy != 0 && (died || from != to) {
		x.joined = false
		m.endWait(from, x, false)
	}
	if died || from != to {
		m.makeWay(from, x)
		x.stopsRunning()
	}
	m.reviewHolder(from, to, x, died)
	if from == to {
		return
	}
	from.jobLeaves(x)
	m.relativeArrives(to, x)
	m.moveRecords(from, m.nameOf(to), x, died)
	to.remove(to.findFinished(x.number))
	m.moved += m.moveCost(x)
	canBeOld := from.settings.RetentionS == 0 || x.diedMS != 0
	x.source, x.joined, x.diedMS, x.outlived = "", false, 0, false
	x.name, x.position, x.handled = m.nameIn(to, x), 0, false
	if !x.countsAsOpen() || !m.hasQueue(x.reserves.queue) {
		x.reserves = modelReservation{}
	}
	m.noteReservation(to, x)
	if died && (to.settings.Fifo != 0 || canBeOld) {
		x.diedMS = m.now
	}
	if died {
		x.readyMS = m.now
	}
	for name, q := range m.queues {
		if died && q == from {
			x.source = name
		}
	}
	from.messages = slices.DeleteFunc(from.messages, func(o *modelMessage) bool { return o == x })
	to.messages = append(to.messages, x)
	if !x.kept || x.diedMS != 0 {
		m.willExpire(to, x)
	}
	slices.SortFunc(to.messages, func(a, b *modelMessage) int { return cmp.Compare(a.number, b.number) })
}

// cannotDieIn reports whether another queue is no dead-letter queue for a queue: it is a topic or temporary, dead letters would come back, or
// only one of them is a FIFO queue.
func (m *model) cannotDieIn(name, next string, fifo uint32) bool {
	if to := m.queues[next]; to.storesNothing() || to.isTemporary() || to != nil && to.settings.Fifo != fifo {
		return true
	}
	for m.queues[next] != nil && next != name {
		next = cmp.Or(m.queues[next].settings.DeadLetterQueue, m.queues[next].settings.OnDead)
	}
	return next == name
}

// returnByID ends the lease or delay of a message, and gives it all its attempts again.
func (m *model) returnByID(by *modelCaller, q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) (to *modelQueue, code string) {
	if code = m.cannotRedo(x, r); code != "" {
		return nil, code
	}
	if r.Body != nil && (x.mustRollBack() || x.isReplaced()) {
		return nil, wrongState
	}
	if x.mustRollBack() {
		if x.open > 0 {
			return nil, jobWaits
		}
		m.note("a retry rolls back", true)
		m.rollBack(q, x)
		return q, ""
	}
	if x.isReplaced() {
		x.attempts = 0
		return m.cancelReplaced(q, x), ""
	}
	died, name, stays := r.Dead && r.Queue == "", r.Queue, m.staysDeadLetter(q, x, r.Redo)
	if died {
		name = q.settings.DeadLetterQueue
	} else if name == "" && x.wait == nil && !stays && q.canPassTo(m.queues[x.source]) {
		name = x.source
	}
	if to, code = m.target(q, x, name, died, true); code != "" {
		return nil, code
	}
	content, code := m.edited(by, to, x, r)
	if code != "" {
		return nil, code
	}
	if code = m.mayReturn(x, r, died, to != q); code != "" {
		return nil, code
	}
	key := ""
	if !died && to.settings.DeduplicationWindowS == 0 && (to == q && x.place == "dead" && !stays || to != q && name != q.settings.DeadLetterQueue) {
		key = to.inGroup(x.group, x.key)
	}
	holder := to.takenBy(m, key)
	if x.hasDied() && x.wait == nil && !died && !r.Force && m.hasRival(q, to, x) {
		m.metRival = true
		return nil, errcode.KeyTaken
	}
	if holder == 0 {
		m.takeKey(to, key, x.number, 0)
	} else if holder != x.number && !r.Force && (to != q || q.successorOf(x) == nil) {
		return nil, errcode.KeyTaken
	}
	x.content, x.edited = content, x.edited || r.Body != nil
	if r.Body != nil {
		x.misfits = slices.ContainsFunc(x.entries, func(e *fsmpb.Step) bool { return e.Kind != signalEntry })
		backsOff := len(x.failures) > 0 && x.failures[len(x.failures)-1].Delivery == x.deliveries
		if x.place == "delayed" && !x.hasDied() && !backsOff && to == q && r.DelayS == nil {
			m.note("an edit keeps a delay", true)
			m.hold(q, x, "delayed", x.atMS-m.now)
			return q, ""
		}
	}
	m.note("a job is retried while another one awaits its key", x.place == "dead" && !died && q.successorOf(x) != nil)
	if x.hasDied() && x.wait == nil && !died {
		m.retry(q, to, x, r)
		m.adviseNewerJob(q, to, x)
	}
	m.restart(q, to, x, r, died)
	return to, ""
}

// restart is the part of returnByID that cannot fail.
func (m *model) restart(q, to *modelQueue, x *modelMessage, r *fsmpb.MessageReturn, died bool) {
	x.tries, x.resumes, x.overdue = nil, false, false
	x.givenUp, x.returnedByID, x.needsForce = false, true, false
	x.forgetWorkerIfDead()
	if x.wait == nil || died {
		x.output = ""
	}
	delay := m.returnFlow(q, x, r, died)
	if died {
		m.childEnds(q, x, "", "dead")
		m.notify(q, x, "")
	}
	if x.place == "dead" || x.place == "delayed" || x.source != "" || r.GetDelayS() > 0 {
		x.readyMS = m.now + delay
	}
	x.deliveries++ // no receipt is valid any more
	x.attempts, x.firstMS, x.receivedMS, x.kept = 0, 0, 0, true
	x.waitsFor, x.dueMS = 0, 0
	m.move(q, to, x, died)
	m.settle(q, to, x, died, delay)
	m.leaveNote(q, to, x, died)
}

// settle puts a returned message into its new place. If it has moved or is dead, its unique key is free.
func (m *model) settle(from, to *modelQueue, x *modelMessage, died bool, wait int64) {
	if died || from != to {
		m.leaveKey(from, x, from == to)
	}
	isJobType := m.level >= 8 && slices.ContainsFunc(to.settings.Tags, isAppTag)
	if died && from != to && (to.settings.FreshAttempts != 0 || isJobType) {
		x.attempts, x.firstMS = 0, 0
	}
	m.changeMemberships(x, func() {
		switch {
		case died && from == to:
			m.put(from, x, "dead", m.now)
		case died:
			for _, member := range x.memberships() {
				member.member, member.end = nil, "dead"
			}
			x.guests = nil
			m.delay(to, x, 0)
		default:
			m.delay(to, x, wait)
		}
	})
}
