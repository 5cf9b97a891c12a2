package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// These are the rules for the values once and signal of IfExists.

const sendOnce, sendAsSignal = fsmpb.IfExists_ONCE, fsmpb.IfExists_AS_SIGNAL

// openWith returns the open job that a key names, or nil. It skips ending, which can be nil.
func (m *model) openWith(q *modelQueue, text string, ending *modelMessage) *modelMessage {
	holder := q.takenBy(m, text)
	if x := q.find(holder); x != nil && x != ending && x.place == "dead" && q.keepsKeyOf(x) && q.hasWindow(x) {
		return x
	}
	return q.find(cmp.Or(
		q.newest(false, func(x *modelMessage) bool { return x != ending && x.number == holder }),
		q.newest(false, func(x *modelMessage) bool { return x != ending && x.name == text }),
	))
}

// home returns the source of a dead letter in q, or else q.
func (m *model) home(q *modelQueue, x *modelMessage) *modelQueue {
	return cmp.Or(m.queues[x.source], q)
}

// endedRun returns the ended job or the dead letter of which a send with once is a duplicate, or 0.
func (m *model) endedRun(q *modelQueue, n *fsmpb.NewMessage, ending *modelMessage) uint64 {
	text := q.keyOf(n)
	if q == m.endingIn && text == m.endingKey {
		m.note("a finishing job sends its own key with once", true)
		return 0
	}
	own := cmp.Or(ending, &modelMessage{}).number // also of the note that it has left in an earlier queue
	newest := q.newest(true, func(x *modelMessage) bool { return x.number != own && x.name == text })
	for _, number := range []uint64{q.takenBy(m, text), newest} {
		x := cmp.Or(q.job(number), &modelMessage{})
		blocks := x.place != "cancelled" && x.place != "expired" || x.once && x.stop != nil
		if number != 0 && number != own && blocks {
			m.note("once finds a job that is done", x.place == "done")
			return number
		}
	}
	if _, x := m.deadLetter(q, &fsmpb.Receipt{Key: q.ownKey(n), Group: n.Group}); x != nil {
		m.note("once finds a dead letter", true)
		return x.number
	}
	return 0
}

// forgetRun frees the key of a job that was sent with once, and is cancelled or expires.
func (m *model) forgetRun(q *modelQueue, x *modelMessage) {
	home := m.home(q, x)
	text := home.inGroup(x.group, x.key)
	m.freeKeys(home, func(k *modelKey) bool { return k.text == text && k.number == x.number })
	home.remove(home.findFinished(x.number))
}

func wasSent(e *fsmpb.Step) bool { return e.Kind == signalEntry && e.Sent == 1 }

func (x *modelMessage) hasSends() bool { return slices.ContainsFunc(x.entries, wasSent) }

func sentSignal(by *modelCaller, n *fsmpb.NewMessage) *fsmpb.Step {
	return &fsmpb.Step{Kind: signalEntry, Name: "message", Value: codec.ContentOf(n.Content).Body, By: by.name, Sent: 1}
}

// receiver returns the job that gets a message as a signal, or nil.
func (m *model) receiver(q *modelQueue, n *fsmpb.NewMessage, ending *modelMessage) *modelMessage {
	if n.IfExists != sendAsSignal {
		return nil
	}
	x := m.openWith(q, q.keyOf(n), ending)
	if x == nil {
		x, _ = m.named(q, &fsmpb.Receipt{Key: q.ownKey(n), Group: n.Group, Ended: true})
	} else if running := q.find(x.waitsFor); running != nil && running != ending {
		x = running
	}
	if x == ending {
		return nil
	}
	return x
}

// cannotTake returns an error unless a job, which can be nil, has room for more signals.
func (m *model) cannotTake(x *modelMessage, signals ...*fsmpb.Step) *fsmpb.Error {
	fit := func(entries []*fsmpb.Step) bool {
		n, bytes := (&modelMessage{modelFlow: modelFlow{entries: entries}}).used(true)
		return n <= m.budget.steps && bytes <= m.budget.signalsBytes
	}
	switch {
	case !fit(signals):
		return &fsmpb.Error{Code: errcode.LimitReached}
	case x != nil && !fit(slices.Concat(x.entries, signals)):
		return &fsmpb.Error{Code: errcode.QueueFull}
	}
	return nil
}

// cannotHandOver returns an error code if a delete cannot pass on the signals of its job.
func (m *model) cannotHandOver(x *modelMessage, c *fsmpb.DeleteMessage) string {
	if m.copied >= m.budget.copiesBytes {
		return "busy"
	}
	m.copied += x.weight() - len(x.content)
	if x.hasSeenSends() && !c.AllRead && len(c.UnreadSignals) == 0 {
		return invalidStep
	}
	return ""
}

func (x *modelMessage) hasSeenSends() bool {
	return slices.ContainsFunc(x.entries, func(e *fsmpb.Step) bool {
		return wasSent(e) && counts(e) && !slices.Contains(x.unseen(), e)
	})
}

// deleteReceiver is the delete of a worker for a job that has got sends.
func (m *model) deleteReceiver(q *modelQueue, x *modelMessage, c *fsmpb.DeleteMessage, result string) (code string) {
	switch code = m.cannotHandOver(x, c); {
	case code == "":
		m.finish(q, x, "done", result)
		m.warnOfLost(m.bequeath(q, x, m.sent, x.unread(c.UnreadSignals)))
	case code == invalidStep && x.receivedMS != 0:
		m.copied += len(x.content) // this pays for its notice, so it dies even if the entry can move no more
		dies := !x.isReplaced()
		m.applyReturn(q, q, x, &fsmpb.MessageReturn{Dead: true, Error: unreportedError}, dies)
		if dies {
			x.receivedMS = 0
		}
		return ""
	}
	return code
}

// bequeath passes on the unread signals of a job that has ended, and returns the lost ones.
// A follow-up job with the same key, whose number is above last, gets all of them.
// Any other job with that key gets only the signals that came from sends.
// If there are such signals and that job is a waiting replacement, the job that it waits for gets them.
func (m *model) bequeath(q *modelQueue, x *modelMessage, last uint64, unread []*fsmpb.Step) (lost []*fsmpb.Step) {
	if len(unread) == 0 || x.key == "" {
		return unread
	}
	heir := m.openWith(q, q.inGroup(x.group, x.key), nil)
	getsAll := heir != nil && heir.number > last && m.cannotTake(heir, unread...) == nil
	successor := heir
	getsNamed := getsAll
	if heir != nil && q.find(heir.waitsFor) != nil && slices.ContainsFunc(unread, wasSent) {
		heir, getsAll = q.find(heir.waitsFor), false
	}
	var passed []*fsmpb.Step
	for _, e := range unread {
		if getsAll || wasSent(e) {
			passed = append(passed, proto.CloneOf(e))
		} else {
			lost = append(lost, e)
		}
	}
	m.note("unread sends go to an older job", len(passed) > 0 && heir != nil && !getsAll)
	if heir != nil && heir.source+heir.firstSource != "" {
		heir = nil
	}
	if len(passed) > 0 && (heir == nil || m.cannotTake(heir, passed...) != nil) {
		m.note("an unread send starts a successor", true)
		n := &fsmpb.NewMessage{
			Content: encode(&fsmpb.Content{Body: passed[0].Value}), DelayS: new(uint32),
			Key: x.key, IfExists: sendAsSignal, Group: x.group, Priority: x.priority, KeepS: x.sentKeepS,
		}
		heir, passed = m.pushWithKey(*cmp.Or(passed[0].Sender, &x.sender), q, m.inherit("a successor", q, x, q, n), nil, nil), passed[1:]
	}
	for _, e := range passed {
		m.addSignal(q, heir, e)
	}
	for _, member := range m.membershipsInOrder(x) {
		if slices.ContainsFunc(unread, wasSent) {
			m.addGuest(member.member, heir)
		}
	}
	if !getsNamed {
		return lost
	}
	for _, e := range lost {
		m.addSignal(q, successor, proto.CloneOf(e))
	}
	return nil
}

func (m *model) warnOfLost(signals []*fsmpb.Step) {
	for _, e := range signals {
		m.warn(errcode.WarnUnreadSignals, e.Name)
	}
}

// rememberRun keeps the key of a trimmed job taken until the job would have expired.
func (m *model) rememberRun(q *modelQueue, x *modelMessage) {
	text := cmp.Or(x.name, q.inGroup(x.group, x.key))
	m.freeKeys(q, func(k *modelKey) bool { return k.text == text && k.number == x.number && k.untilMS < x.atMS })
	collides := func(k *modelKey) bool { return k.text == text || k.number == x.number && k.cleanupMS() == x.atMS }
	if !slices.ContainsFunc(q.keys, collides) {
		q.keys = append(q.keys, &modelKey{text, x.number, x.atMS})
		m.wakeBy(q, "keys", x.atMS)
	}
}
