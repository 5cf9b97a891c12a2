package fsm

import (
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A key stays in use until the work of its job is done or undone.

// modelReservation names a key of a queue. The zero value is none.
type modelReservation struct {
	queue uint64
	key   string
}

// stored returns the text in the index of the compensation's queue.
func (r modelReservation) stored() string { return "\x00\x00" + encodeID(r.queue) + r.key }

func (x *modelMessage) awaitsKey() bool { return x.dueMS != 0 && x.waitsFor == 0 }

func (x *modelMessage) countsAsOpen() bool { return x.isOpen() || x.place == "dead" && x.keepsKey }

// keepsKeyOf reports whether the retry of a dead job could still ship.
func (q *modelQueue) keepsKeyOf(x *modelMessage) bool {
	return x.commits() || len(x.compensations()) > 0
}

func (q *modelQueue) hasWindow(x *modelMessage) bool {
	return slices.ContainsFunc(q.keys, func(k *modelKey) bool { return k.number == x.number && k.untilMS != 0 })
}

// leaveKey frees the key of a job that dies or moves, unless the job keeps it.
func (m *model) leaveKey(q *modelQueue, x *modelMessage, stays bool) {
	hasKey := x.key != "" && x.countsAsOpen() && (x.name != "" || !q.hasWindow(x))
	isReserving := x.reserves.queue != 0 && x.countsAsOpen()
	x.keepsKey = stays && (hasKey && q.keepsKeyOf(x) || isReserving)
	m.note("a dead job keeps its key", x.keepsKey)
	if !x.keepsKey {
		m.freeUnique(q, x.number)
	}
}

// isWithdrawn reports whether a job, which can be nil, will not do the work of a send with its key.
// One without steps can simply be replaced.
func (q *modelQueue) isWithdrawn(x *modelMessage, n *fsmpb.NewMessage) bool {
	isStopped := x != nil && x.stop != nil && x.commit() == nil
	return isStopped && (x.hasSteps() || !isReplacement(n))
}

// findsKeyInUse reports whether a new job has to await its key.
func (m *model) findsKeyInUse(q *modelQueue, x *modelMessage, n *fsmpb.NewMessage) bool {
	if x.waitsFor != 0 || n.IfExists != fsmpb.IfExists_IGNORE && !isReplacement(n) {
		return false
	}
	m.freeKeys(q, func(k *modelKey) bool { return k.text == q.keyOf(n) })
	isInUse := m.isKeyInUse(q, x, q.keyOf(n))
	m.note("a job awaits its key in a FIFO queue", isInUse && q.settings.Fifo != 0)
	return isInUse
}

// isKeyInUse looks at all compensations, and at the last job before x. As for a replacement, still
// earlier jobs with the key do not count.
func (m *model) isKeyInUse(q *modelQueue, x *modelMessage, text string) bool {
	earlier := q.find(q.newest(false, func(o *modelMessage) bool { return o.name == text && o.number < x.number }))
	if earlier != nil && (earlier.hasSteps() || earlier.stop != nil) {
		m.note("a job waits behind a dead one", earlier.place == "dead")
		m.note("a job waits behind a stopped one", earlier.stop != nil)
		return true
	}
	isReserved := slices.ContainsFunc(m.jobs(), func(o *modelMessage) bool {
		return o.countsAsOpen() && o.reserves == modelReservation{q.id, text}
	})
	m.note("a job waits behind a compensation", isReserved)
	return isReserved
}

func (m *model) hasQueue(id uint64) bool { return m.queueOf(store.Due{Owner: id}) != nil }

// whyKeyIsInUse names the newest dead compensation in the first queue that has one.
func (m *model) whyKeyIsInUse(q *modelQueue, text string) string {
	for _, in := range q.reserving {
		for _, o := range slices.Backward(in.messages) {
			if m.hasQueue(in.id) && o.countsAsOpen() && o.reserves == (modelReservation{q.id, text}) && o.hasDied() {
				return fmt.Sprintf(deadCompensationText, jobid.Format(o.number), m.nameOf(in))
			}
		}
	}
	return awaitsKeyText
}

// noteReservation records that the queue in has got a compensation.
func (m *model) noteReservation(in *modelQueue, x *modelMessage) {
	if home := m.queueOf(store.Due{Owner: x.reserves.queue}); home != nil && !slices.Contains(home.reserving, in) {
		home.reserving = append(home.reserving, in)
	}
}

// lookAtKey lets a job that awaits its key go on, or wait for another minute.
func (m *model) lookAtKey(q *modelQueue, x *modelMessage) {
	text := x.name
	for _, k := range q.keys {
		if k.number == x.number {
			text = k.text
		}
	}
	if m.isKeyInUse(q, x, text) {
		m.note("a replacement goes on to await its key", x.output == "")
		x.dueMS, x.output = max(x.dueMS, m.now), m.whyKeyIsInUse(q, text)
		m.hold(q, x, "delayed", 60_000)
		return
	}
	m.note("a job gets the key that it has awaited", x.output != "")
	x.output = ""
	m.goOn(q, x)
}

// waiterFor returns the job that has taken a key and awaits it, or nil.
func (q *modelQueue) waiterFor(text string) *modelMessage {
	for _, k := range q.keys {
		if x := q.find(k.number); k.text == text && x != nil && x.awaitsKey() {
			return x
		}
	}
	return nil
}

// successorOf returns the job that awaits the key of a job in q, or nil. Nobody waits for a job that
// nothing has happened to.
func (q *modelQueue) successorOf(x *modelMessage) *modelMessage {
	isUntouched := !x.kept && !x.hasSteps() && x.stop == nil
	if waiter := q.waiterFor(x.name); waiter != x && x.countsAsOpen() && !isUntouched {
		return waiter
	}
	return nil
}

// makeWay runs when a job ends, dies or moves. Whoever waits for it looks again at once.
func (m *model) makeWay(q *modelQueue, x *modelMessage) {
	defer m.wakeDuplicate(q, x.number, m.sent+1)
	if waiter := q.successorOf(x); waiter != nil {
		m.hold(q, waiter, "delayed", 0)
	}
	for _, home := range m.queues {
		if home.id != x.reserves.queue || !x.countsAsOpen() {
			continue
		}
		if waiter := home.waiterFor(x.reserves.key); waiter != nil {
			m.note("the end of a compensation wakes a job", true)
			m.hold(home, waiter, "delayed", 0)
		}
	}
}

// awaitedWorkflow returns the job without a stop behind which x awaits its key, or nil. x can be nil.
func (q *modelQueue) awaitedWorkflow(x *modelMessage, r *fsmpb.Receipt) *modelMessage {
	if x == nil || !x.awaitsKey() || r.GetKey() == "" {
		return nil
	}
	text := q.inGroup(r.Group, r.Key)
	earlier := q.find(q.newest(false, func(o *modelMessage) bool { return o.name == text && o.number < x.number }))
	if earlier == nil || !earlier.hasSteps() || earlier.stop != nil {
		return nil
	}
	return earlier
}
