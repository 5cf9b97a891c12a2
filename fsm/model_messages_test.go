package fsm

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// send stores messages. parent is the job that they follow, or nil.
func (m *model) send(by *modelCaller, q *modelQueue, messages []*fsmpb.NewMessage, parent *modelMessage) *fsmpb.Result {
	if q.isTopic() {
		return m.publish(by, q, messages, parent)
	}
	result := &fsmpb.SendResult{Queue: q.id, First: m.sent + 1}
	for i, n := range messages {
		if code := m.unsendable(q, n); code != "" {
			result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Error: &fsmpb.Error{Code: code}})
			continue
		}
		if x := m.receiver(q, n, nil); x != nil {
			e := &fsmpb.SendException{Index: uint32(i), Error: m.cannotTake(x, sentSignal(by, n))}
			isBraked := m.quotaOf(q).GetFull() && !by.isSchedule && !m.quotaSeesContinued(n)
			if parent == nil && (isBraked || m.isAtWorkersLimit(q, n) && !x.wait.endsWith(sentSignal(by, n))) {
				e.Error = &fsmpb.Error{Code: errcode.QueueFull}
			}
			if err := by.mayNotContinue(n); err != nil {
				e.Error = err
			}
			if err := m.lacksSource(by, fsmpb.Verb_SEND, x); err != nil {
				e.Error = err.Error
			} else if e.Error == nil || parent != nil {
				e.Error, e.Duplicate = nil, x.number
				signal := sentSignal(by, n)
				signal.Sender = new(by.id)
				m.addSignal(q, x, signal)
				m.joinAsGuest(by, x, n, parent)
			}
			result.Exceptions = append(result.Exceptions, e)
			continue
		}
		first, older := m.existing(q, n, nil)
		if first != 0 {
			m.joinAsGuest(by, q.find(first), n, parent)
			result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Duplicate: first})
			continue
		}
		set, err := m.setToJoin(by, n.Set, parent)
		if err == nil {
			err = by.mayNotContinue(n)
		}
		if err == nil && parent == nil && m.quotaRejects(by, q, n, older) {
			err = &fsmpb.Error{Code: errcode.QueueFull}
		}
		if err != nil {
			result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Error: err})
			continue
		}
		if older == nil && parent == nil && m.isTooLongFor(q, n) {
			full := &fsmpb.Error{Code: errcode.QueueFull}
			if slices.ContainsFunc(messages, continuesJob) || len(messages) > 1 && slices.ContainsFunc(messages, isReplacement) { // then the stored ones need not be the first
				result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Error: full})
			} else {
				result.Error = full
			}
			continue
		}
		m.pushWithKey(by.id, q, m.inherit("a follow-up job", m.sendingIn, parent, q, n), set, older)
		result.Stored++
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: result}}
}

// pushWithKey is push for a message that takes its key, if it has one.
func (m *model) pushWithKey(sender uint64, q *modelQueue, n *fsmpb.NewMessage, set *modelSet, older *modelMessage) *modelMessage {
	x := m.push(sender, q, n, q.ownKey(n), set, older)
	m.takeKeyOf(q, x, n)
	return x
}

// takeKeyOf gives a job the key of its send or claim.
func (m *model) takeKeyOf(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage) {
	key, window := q.keyOf(n), uint32(0)
	x.once, x.kept = n.IfExists == sendOnce, x.kept || n.IfExists == sendAsSignal
	if n.IfExists == jobstate.ByWindow || x.once {
		window = q.settings.DeduplicationWindowS
	}
	if x.once {
		m.protect(q, m.now+int64(window)*1000)
	}
	m.freeKeys(q, func(k *modelKey) bool { return k.text == key })
	m.takeKey(q, key, x.number, window)
}

// push stores a new message. set can be nil, and so can the older job that it replaces.
func (m *model) push(sender uint64, q *modelQueue, n *fsmpb.NewMessage, key string, set *modelSet, older *modelMessage) *modelMessage {
	m.sent++
	x := &modelMessage{number: m.sent, content: n.Content, key: key, sentMS: m.now, group: n.Group, priority: n.Priority, sender: sender, keepS: n.KeepS, sentKeepS: n.KeepS}
	if sender != 0 && (n.IfExists == fsmpb.IfExists_IGNORE || isReplacement(n)) {
		x.ifExists = n.IfExists
	}
	if set != nil {
		m.join(set, x)
	}
	wait := int64(q.settings.DelayS) * 1000
	if n.DelayS != nil {
		wait = int64(*n.DelayS) * 1000
	}
	if older != nil && older.place != "dead" {
		wait = m.replace(q, older, x, n.IfExists, wait)
	}
	late := false
	if key != "" && m.findsKeyInUse(q, x, n) {
		x.dueMS, x.output, wait = m.now+wait, m.whyKeyIsInUse(q, q.keyOf(n)), 60_000
	} else {
		wait, late = q.inOrder(m.now, wait)
	}
	q.messages = append(q.messages, x)
	if late {
		m.hold(q, x, "delayed", wait)
	} else {
		m.delay(q, x, wait)
	}
	m.willExpire(q, x)
	return x
}

// delay makes a message ready after some time, or at once.
func (m *model) delay(q *modelQueue, x *modelMessage, ms int64) {
	if ms > 0 {
		m.hold(q, x, "delayed", ms)
	} else {
		m.put(q, x, "ready", 0)
	}
}

// hold keeps a message in a place for some time.
func (m *model) hold(q *modelQueue, x *modelMessage, place string, ms int64) {
	m.put(q, x, place, m.now+ms)
	m.wakeBy(q, place, x.atMS)
}

// wakeBy plans to look at a place at this time, unless that will happen earlier.
func (m *model) wakeBy(q *modelQueue, place string, at int64) {
	if timer := q.timers[place]; timer == 0 || at < timer {
		delete(m.due, q.due(place))
		m.wake(q, place, at)
	}
}

// wake plans to look at the messages in a place.
func (m *model) wake(q *modelQueue, place string, at int64) {
	q.timers[place] = at
	m.due[q.due(place)] = true
}

func (q *modelQueue) due(place string) store.Due {
	d := store.Due{At: q.timers[place], Owner: q.id}
	for kind, name := range places {
		if name == place {
			d.Kind = kind
		}
	}
	return d
}

var places = map[store.DueKind]string{
	store.DueDelayed: "delayed", store.DueLeased: "leased", store.DueKey: "keys", store.DueRetention: "retention", store.DueRate: "rate",
	store.DueFinished: "finished", store.DueGroupRate: "group rates", store.DueNotices: "notices", store.DueLabels: "labels",
}

func (m *model) queueOf(d store.Due) *modelQueue {
	for _, q := range m.queues {
		if q.id == d.Owner {
			return q
		}
	}
	return nil
}

// messagesDue looks at the first messages that leave a place, and counts those that do so now. If there are more, the caller
// decides when their turn is.
func (m *model) messagesDue(d store.Due) (left int, more bool) {
	q, place := m.queueOf(d), places[d.Kind]
	m.unplan(q, place)
	for ; ; left++ {
		var first *modelMessage
		for _, x := range q.messages {
			if x.place == place && (first == nil || x.atMS < first.atMS) {
				first = x
			}
		}
		if first == nil {
			return left, false
		}
		if first.atMS > m.now {
			m.wakeBy(q, place, first.atMS)
			return left, false
		}
		if left >= m.budget.duePerTurn {
			return left, true
		}
		if place == "leased" {
			if m.leaseExpires(q, first, false) != "" {
				return m.budget.duePerEntry, true // the next entry can move more
			}
		} else if first.wait != nil {
			left += m.waitDue(q, first)
		} else if since := first.sinceMS; first.awaitsKey() {
			if first.firstJob() != 0 {
				m.lookAtFirst(q, first)
			} else {
				m.lookAtKey(q, first)
			}
			if first.awaitsKey() && m.level >= visibleChangesLevel {
				first.sinceMS = since
			}
		} else if first.mustRollBack() {
			if m.cannotMove(first) {
				return m.budget.duePerEntry, true
			}
			m.rollBack(q, first)
		} else {
			first.waitsFor, first.dueMS = 0, 0
			m.delay(q, first, 0)
		}
	}
}

// clear deletes all messages and finished jobs of a queue and frees its keys.
func (m *model) clear(q *modelQueue) {
	for _, t := range m.setsByID() {
		if t.openIn(q) > 0 && q.count("leased") > 0 {
			m.awaitQuiet(t)
		}
		m.changeMember(t, func() {
			for _, x := range q.messages {
				if member := x.in(t); member != nil && x.place != "dead" {
					member.end = "cancelled"
				}
			}
		})
	}
	m.purgeRelatives(q)
	if len(q.messages) > 0 {
		m.beginLineReview(m.limiterOf(q))
	}
	clear(q.waits)
	maps.DeleteFunc(m.promises, func(_ uint64, p modelPromise) bool { return p.queue == q })
	q.finished, q.toTrim, q.remains, q.notices = nil, 0, nil, nil
	q.messages, q.keys, q.switches.looked = nil, nil, m.sent
	for place := range q.timers {
		if place != "rate" && place != "group rates" {
			m.unplan(q, place)
		}
	}
}

// unplan removes a timer.
func (m *model) unplan(q *modelQueue, place string) {
	delete(m.due, q.due(place))
	delete(q.timers, place)
}

// named finds a message by its receipt, its ID or its key. Otherwise it returns an error code.
func (m *model) named(q *modelQueue, r *fsmpb.Receipt) (x *modelMessage, code string) {
	if r.GetKey() != "" {
		if r, code = m.withoutKey(q, r); code != "" {
			return nil, code
		}
	}
	if r.GetQueue() != 0 || r.GetDelivery() != 0 {
		return m.received(q, r)
	}
	if x = q.find(r.GetNumber()); x == nil {
		return nil, errcode.MessageNotFound
	}
	return x, ""
}

// received finds the message of a valid receipt. Otherwise it returns an error code.
func (m *model) received(q *modelQueue, r *fsmpb.Receipt) (x *modelMessage, code string) {
	if r.GetQueue() == q.id {
		x = q.find(r.GetNumber())
	}
	if letters := m.queues[q.settings.DeadLetterQueue]; x == nil && r.GetQueue() == q.id && letters != nil {
		if dead := letters.find(r.GetNumber()); dead != nil && dead.deliveries > 0 {
			return nil, errcode.ReceiptSuperseded
		}
	}
	switch {
	case x == nil || x.deliveries == 0:
		return nil, errcode.MessageNotFound
	case x.deliveries != r.GetDelivery():
		return nil, errcode.ReceiptSuperseded
	case q.settings.Fifo != 0 && x.receivedMS != 0 && x.place != "leased":
		return nil, errcode.MessageNotLeased
	}
	return x, ""
}

// earlier finds the message of a lenient receipt in its queue, or among the dead letters of this queue that nobody holds. After a
// return by ID, only as many deliveries count as there were attempts.
func (m *model) earlier(q *modelQueue, r *fsmpb.Receipt) (in *modelQueue, x *modelMessage) {
	in, x = q, q.find(r.Number)
	if letters := m.queues[q.settings.DeadLetterQueue]; x == nil && letters != nil {
		in, x = letters, letters.find(r.Number)
	}
	switch {
	case x == nil, !r.Lenient, r.Queue != q.id, q.settings.Fifo != 0, r.Delivery == 0, r.Delivery > x.deliveries,
		in != q && (m.queues[x.source] != q || x.place == "leased"), x.kept && x.deliveries-r.Delivery >= x.attempts:
		return nil, nil
	}
	return in, x
}

// unlessBusy rejects a whole command if its only message has to wait for the next entry.
func unlessBusy(all *fsmpb.DeleteResult, r *fsmpb.Result) *fsmpb.Result {
	if len(all.Errors) == 1 && all.Errors[0].Code == "busy" {
		return coded("busy")
	}
	return r
}

func (m *model) deleteAll(q *modelQueue, c *fsmpb.DeleteMessage) *fsmpb.DeleteResult {
	all := &fsmpb.DeleteResult{}
	var lastErased *modelMessage
	for i, r := range c.Receipts {
		how, result := "done", ""
		if r.Delivery == 0 {
			how = "cancelled"
		}
		if len(c.Results) > 0 {
			result = c.Results[i]
		}
		x, code := m.named(q, r)
		if kept := m.keptJob(q, r); kept != nil && !c.Erase {
			m.removeEarly(q, kept)
			code = ""
		}
		switch {
		case c.Erase:
			open := q.find(r.Number)
			if code = m.erase(q, r); code == "" && open != nil {
				lastErased = open
			}
		case x == nil:
		case m.resistsDelete(x, r, c.Cancel):
			code = m.deleteTooEarly(q, x, r, c)
		case r.Key != "":
			code = m.cancelByKey(q, x, q.inGroup(r.Group, r.Key), c.Cancel, result)
		case how != "done":
			m.cancel(q, x, c.Cancel, result)
		case x.hasSends():
			code = m.deleteReceiver(q, x, c, result)
		default:
			m.warnOfUnread(q, x, x.unread(c.UnreadSignals))
			m.finish(q, x, how, result)
		}
		if in, x := m.earlier(q, r); code != "" && x != nil && !x.hasSends() && !x.isSaga() {
			m.finish(in, x, how, result)
			code = ""
		}
		all.Errors = append(all.Errors, &fsmpb.Error{Code: code})
		for _, w := range m.takeWarnings() {
			w.Index, all.Warnings = uint32(i), append(all.Warnings, w)
		}
	}
	m.pauseAfterErasure(q, lastErased)
	return all
}
