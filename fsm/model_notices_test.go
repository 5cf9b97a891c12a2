package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// These are the rules of the setting on_dead.

// cannotNotify returns why a queue cannot get a value for on_dead, or nil.
func (m *model) cannotNotify(by *modelCaller, name, target string, fifo uint32) *fsmpb.Result {
	if target == "" {
		return nil
	}
	if to := m.queues[target]; to != nil {
		fifo = min(fifo, to.settings.Fifo)
	}
	err := by.lacks(fsmpb.Verb_SEND, target)
	if err == nil && m.cannotDieIn(name, target, fifo) {
		return coded(errcode.Invalid)
	}
	return err
}

func modelNotice(queue string, x *modelMessage, reason string) *fsmpb.NewMessage {
	content := codec.ContentOf(x.content)
	content.Compensates = nil
	content.Planned = ""
	values := map[string]string{"id": jobid.Format(x.number), "queue": queue, "error": cmp.Or(reason, "dead")}
	for _, name := range sortedKeys(values) {
		isOld := func(a *fsmpb.Attribute) bool { return a.Name == "fastqueue.dead."+name }
		content.Attributes = slices.DeleteFunc(content.Attributes, isOld)
		value := &fsmpb.Attribute_StringValue{StringValue: values[name]}
		content.Attributes = append(content.Attributes, &fsmpb.Attribute{Name: "fastqueue.dead." + name, Value: value})
	}
	slices.SortFunc(content.Attributes, func(a, b *fsmpb.Attribute) int { return cmp.Compare(a.Name, b.Name) })
	return &fsmpb.NewMessage{Content: encode(content), Group: x.group}
}

// notify sends or stores the notice for a job that is about to die.
func (m *model) notify(q *modelQueue, x *modelMessage, reason string) {
	if q.settings.OnDead == "" || x.place == "dead" {
		return
	}
	x.tries = nil // they end with the death, so the notice does not pay for them
	m.moved += m.moveCost(x)
	q.notices = append(q.notices, modelNotice(m.nameOf(q), x, reason))
	switch n := len(q.notices); {
	case n == 1 && m.canNotify(q):
		m.sendNotice(q)
	case uint64(n) > 2*q.settings.MaxLength:
		m.note("a notice is dropped", true)
		q.notices = q.notices[:n-1]
		q.droppedNotices++
	default:
		m.wakeBy(q, "notices", m.now+5_000)
	}
}

func (m *model) canNotify(q *modelQueue) bool {
	to := m.queues[q.settings.OnDead]
	if to != nil && m.quotaOf(to) != m.quotaOf(q) && m.isAt(to, 2) {
		m.note("a notice waits for a quota", true)
		return false
	}
	takesAny := to != nil && to.settings.Fifo == 0 && !to.storesNothing() && to.selfRegistered == q.selfRegistered
	return (takesAny || q.canPassTo(to)) && !to.isTemporary() && uint64(len(to.messages)) < to.settings.MaxLength
}

func (m *model) sendNotice(q *modelQueue) {
	m.push(0, m.queues[q.settings.OnDead], q.notices[0], "", nil, nil).isNotice = true
	q.notices = q.notices[1:]
}

// noticesDue sends the waiting notices of one turn. A large one counts as several.
func (m *model) noticesDue(q *modelQueue) (work int, more bool) {
	m.unplan(q, "notices")
	for len(q.notices) > 0 && m.canNotify(q) {
		if work >= m.budget.duePerTurn {
			return work, true
		}
		m.note("a notice is sent late", true)
		work += 1 + len(q.notices[0].Content)*m.budget.duePerEntry/m.budget.expiredBytes
		m.sendNotice(q)
	}
	if len(q.notices) > 0 {
		m.wakeBy(q, "notices", m.now+5_000)
	}
	return work, false
}
