package fsm

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// deleteAndSend deletes a message and sends its follow-up jobs, or changes nothing.
func (m *model) deleteAndSend(by *modelCaller, q *modelQueue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	if err := by.lacksAny(c.Send); err != nil {
		return &fsmpb.Result{Error: err}
	}
	c = proto.CloneOf(c) // cannotSend changes the follow-up jobs that must not replace a newer job
	return m.onceForKey(by.id, q, c.IdempotencyKey, func() (*fsmpb.Result, bool) {
		x, code := m.named(q, c.Receipts[0])
		if code != "" {
			return coded(code), false
		}
		if m.resistsDelete(x, c.Receipts[0], c.Cancel) {
			if code := m.deleteTooEarly(q, x, c.Receipts[0], c); code != "" {
				return coded(code), false
			}
			result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}}, Warnings: m.takeWarnings()}
			return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}, true
		}
		m.cancelledKey = ""
		if r := c.Receipts[0]; r.Key != "" {
			text := q.inGroup(r.Group, r.Key)
			if slices.ContainsFunc(q.messages, func(o *modelMessage) bool { return o != x && o.name == text && !o.hasDied() }) {
				return coded(errcode.KeyTaken), false
			}
			if !x.once && slices.ContainsFunc(q.keys, func(k *modelKey) bool { return k.text == text && k.untilMS != 0 }) {
				m.cancelledKey = text
			}
		}
		m.continueSender(q, x, c.Send, true)
		m.endingIn = m.home(q, x)
		m.endingKey = m.endingIn.inGroup(x.group, x.key)
		if i, err := m.cannotSend(by, q, x, x, c); err != nil {
			err.FollowUp = uint32(i + 1)
			return &fsmpb.Result{Error: err}, false
		}
		if signals, _ := x.used(true); signals > 0 && x.key != "" && c.Receipts[0].Delivery != 0 {
			if code := m.cannotHandOver(x, c); code == "busy" {
				return &fsmpb.Result{Error: &fsmpb.Error{Code: code, FollowUp: 1}}, false
			} else if code != "" {
				return coded(code), false
			}
		}
		for _, f := range c.Send {
			if to := m.queues[f.Queue]; x.hasSteps() && f.Message.IfExists == jobstate.ByWindow {
				m.freeKeys(to, func(k *modelKey) bool { return k.number == x.number && k.text == to.keyOf(f.Message) })
			}
		}
		last, unread := m.sent, x.unread(c.UnreadSignals)
		if c.Receipts[0].Delivery == 0 {
			unread = nil
			m.cancel(q, x, nil, strings.Join(c.Results, ""))
			if m.cancelledKey != "" && q.takenBy(m, m.cancelledKey) != 0 {
				m.freeKeys(q, func(k *modelKey) bool { return k.text == m.cancelledKey && k.untilMS != 0 })
			}
		} else {
			m.finish(q, x, "done", strings.Join(c.Results, ""))
		}
		result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}}, Sent: m.sendEach(by, q, x, c.Send)}
		if lost := m.bequeath(q, x, last, unread); x.hasSends() {
			m.warnOfLost(lost)
		} else {
			m.warnOfUnread(q, x, lost)
		}
		result.Warnings = m.takeWarnings()
		return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}, true
	})
}

// lacksAny returns an error unless a caller may send all these jobs.
func (c *modelCaller) lacksAny(jobs []*fsmpb.QueuedMessage) *fsmpb.Error {
	for i, f := range jobs {
		if err := c.lacks(fsmpb.Verb_SEND, f.Queue); err != nil {
			err.Error.FollowUp = uint32(i + 1)
			return err.Error
		}
	}
	return nil
}

func (m *model) sendEach(by *modelCaller, from *modelQueue, x *modelMessage, jobs []*fsmpb.QueuedMessage) (sent []*fsmpb.SendResult) {
	m.listened, m.sendingIn = 0, from
	last, passed := m.sent, m.passed
	for _, f := range jobs {
		sent = append(sent, m.send(by, m.queues[f.Queue], []*fsmpb.NewMessage{f.Message}, x).GetSend())
	}
	for q, borrows := range m.borrowers {
		for _, job := range q.messages {
			job.borrowed = job.borrowed || borrows && job.number > last
		}
	}
	for _, to := range passed {
		m.note("a follow-up job of a member passes a limit", from.find(x.number) == nil)
		m.note("a send in a member's run passes a limit", from.find(x.number) != nil)
		m.note("a member passes the limit of a subscriber", !slices.ContainsFunc(jobs, func(f *fsmpb.QueuedMessage) bool { return m.queues[f.Queue] == to }))
		m.awaitRoom(from, to)
	}
	return sent
}

// sendInRun sends all jobs of a step or a restart, or none. The sender keeps the signals in kept.
func (m *model) sendInRun(by *modelCaller, q *modelQueue, x *modelMessage, jobs []*fsmpb.QueuedMessage, kept []*fsmpb.Step) ([]*fsmpb.SendResult, *fsmpb.Error) {
	if err := by.lacksAny(jobs); err != nil || len(jobs) == 0 {
		return nil, err
	}
	c := proto.CloneOf(&fsmpb.DeleteMessage{Send: jobs, Overflow: true})
	if i, err := m.cannotSend(by, q, x, nil, c, kept...); err != nil {
		if err.Code != "busy" {
			err.FollowUp = uint32(i + 1)
		}
		return nil, err
	}
	m.note("a run sends after its lease has expired", x.place != "leased")
	if x.place != "leased" {
		m.hold(q, x, "leased", 0)
	}
	wasStopped := x.stop != nil
	sent := m.sendEach(by, q, x, c.Send)
	if !wasStopped && q.hasInterrupted(x) { // it has replaced itself
		x.stop, x.held, x.late = nil, nil, 0
	}
	return sent, nil
}

// cannotSend returns the first job that x cannot send. ending is x if that is deleted, or else nil. With overflow, a
// full queue is the reason only if there is no other one, because the worker then waits.
func (m *model) cannotSend(by *modelCaller, q *modelQueue, x, ending *modelMessage, c *fsmpb.DeleteMessage, kept ...*fsmpb.Step) (int, *fsmpb.Error) {
	var full []int
	added, keys, copied := map[*modelQueue]int{}, map[string]bool{}, 0
	required, listened, signals := 0, 0, map[string][]*fsmpb.Step{}
	lengthOf := func(taker *modelQueue) int {
		if taker == q && ending != nil {
			return len(taker.messages) + added[taker] - 1
		}
		return len(taker.messages) + added[taker]
	}
	m.passed = nil
	passes := func(to *modelQueue) bool {
		if c.Overflow && m.passes(q, to) {
			m.passed = append(m.passed, to)
		}
		return slices.Contains(m.passed, to)
	}
	outgrows := m.growthCheck(q, ending, passes)
	for i, f := range c.Send {
		if len(full) > 0 && !c.Overflow {
			break
		}
		to := m.queues[f.Queue]
		if to == nil {
			return i, &fsmpb.Error{Code: errcode.QueueNotFound}
		}
		m.inheritGroup(q, x, to, f.Message)
		if f.Message.Set == x.set && m.hasLostName(x) { // so a topic takes it, too
			f.Message.Set = ""
		}
		if code := m.unsendable(to, f.Message); code != "" {
			return i, &fsmpb.Error{Code: code}
		}
		asked := f.Message.IfExists
		var waiter *modelMessage
		if to == q {
			waiter = q.successorOf(x)
		}
		if (x.replacedBy != 0 || waiter != nil) && isReplacement(f.Message) {
			if newer := m.openWith(to, to.keyOf(f.Message), x); newer != nil && (newer == waiter || waiter == nil && newer.number == x.replacedBy) {
				f.Message.IfExists = fsmpb.IfExists_IGNORE
			}
		}
		m.note("a follow-up job yields to a newer job", f.Message.IfExists != asked)
		key := to.keyOf(f.Message)
		name := f.Queue + " " + key
		if receiver := m.receiver(to, f.Message, ending); receiver != nil || asked == sendAsSignal && keys[name] {
			if err := m.lacksSource(by, fsmpb.Verb_SEND, receiver); err != nil {
				return i, err.Error
			}
			signals[name] = append(signals[name], sentSignal(by, f.Message))
			err := m.cannotTake(receiver, signals[name]...)
			if receiver == x {
				own := slices.DeleteFunc(slices.Clone(kept), func(e *fsmpb.Step) bool { return e.Kind != signalEntry })
				err = m.cannotTake(nil, append(own, signals[name]...)...)
			}
			if err != nil {
				return i, err
			}
			wakes := receiver != nil && receiver.wait.endsWith(sentSignal(by, f.Message))
			if !wakes && outgrows(to, newBytes(f.Message)) {
				full = append(full, i)
			}
			continue
		}
		first, older := m.existing(to, f.Message, ending)
		isFreed := first == x.number && x.hasSteps() || to == q && key == m.cancelledKey
		if isFreed && ending != nil && asked == jobstate.ByWindow {
			first = 0
		}
		isSecond := key != "" && keys[name]
		if first != 0 && !isSecond || isSecond && !isReplacement(f.Message) {
			continue // a duplicate
		}
		keys[name] = true
		if _, err := m.setToJoin(by, f.Message.Set, x); err != nil {
			return i, err
		}
		if older != nil || isSecond {
			if outgrows(to, newBytes(f.Message)-older.replacedBytes()) {
				full = append(full, i)
			}
			continue // a replacement
		}
		takers := []*modelQueue{to}
		if to.isTopic() {
			if code := m.cannotCopy(to, f.Message); code != "" {
				return i, &fsmpb.Error{Code: code}
			}
			copied += m.copiesBytes(to, f.Message)
			if required += m.requiredBytes(to, f.Message); required > m.budget.copiesBytes {
				return i, &fsmpb.Error{Code: errcode.MessageTooLong}
			}
			takers = m.blockers(to)
			for listener := range m.servedListeners(to, f.Message, lengthOf, &listened) {
				added[listener]++
			}
		}
		for _, taker := range takers {
			length, limit := lengthOf(taker), int(taker.settings.MaxLength)
			switch added[taker]++; {
			case taker == q && ending == nil:
				if length >= 1000*limit {
					return i, &fsmpb.Error{Code: invalidStep}
				}
			case c.Overflow && added[taker] > 2*limit:
				return i, &fsmpb.Error{Code: errcode.Invalid}
			case taker == q && added[taker] == 1: // it takes the place of its sender
			case !c.Overflow && length >= limit:
				return i, &fsmpb.Error{Code: errcode.QueueFull}
			case c.Overflow && length >= 2*limit && !passes(taker):
				full = append(full, i)
			}
			if outgrows(taker, newBytes(f.Message)) {
				full = append(full, i)
			}
		}
	}
	if len(full) > 0 {
		return full[0], &fsmpb.Error{Code: errcode.QueueFull}
	}
	if copied > 0 && m.copied >= m.budget.copiesBytes || m.cannotReadLabels(q) {
		return 0, &fsmpb.Error{Code: "busy"}
	}
	m.readLabels(q, x)
	return 0, nil
}

// followUps adds follow-up jobs to the delete of one message.
func (s *speaker) followUps(t *rapid.T, queue string) *fsmpb.DeleteMessage {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: s.some(t)[:1], IdempotencyKey: s.send(t, queue).IdempotencyKey}
	if k := c.IdempotencyKey; k != nil { // nodes hash the action, too
		k.RequestHash = append(k.RequestHash, " of a delete"...)
	}
	for range draw(t, "follow-up jobs", 1, 3) {
		to := s.queue(t)
		c.Send = append(c.Send, &fsmpb.QueuedMessage{Queue: to, Message: s.send(t, to).Messages[0]})
	}
	c.Overflow = oneIn(t, "overflow", 2)
	return s.withResults(t, c)
}
