package fsm

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// signalOnce applies the idempotency key of a signal. Another job can use the key
// again. Its result is then stored for the request and for the job.
func (m *model) signalOnce(by *modelCaller, q *modelQueue, c *fsmpb.SignalMessage) *fsmpb.Result {
	k, apply := c.IdempotencyKey, func() (*fsmpb.Result, bool) { return m.signal(by, q, c) }
	if k == nil {
		return m.onceForKey(by.id, q, k, apply)
	}
	with := func(suffix string) *fsmpb.IdempotencyKey {
		return &fsmpb.IdempotencyKey{Key: k.Key + "\x00" + suffix, RequestHash: k.RequestHash}
	}
	first, ofRequest := m.storedFor(by.id, q, k), with(string(k.RequestHash))
	if m.storedFor(by.id, q, ofRequest) != nil {
		return m.onceForKey(by.id, q, ofRequest, apply)
	}
	if first == nil || bytes.Equal(first.hash, k.RequestHash) {
		return m.onceForKey(by.id, q, k, apply)
	}
	_, x, code := m.toSignal(q, c)
	m.note("the key of a signal is used for another job", x != nil && x.number != first.result.GetSignalled())
	switch {
	case code != "":
		return coded(code)
	case x.signalWith(k) != nil:
		return m.onceForKey(by.id, q, ofRequest, apply)
	case x.number == first.result.GetSignalled():
		return coded(errcode.KeyReused)
	case c.Job.Key != "" && slices.Contains([]uint64{x.replacedBy, x.waitsFor}, first.result.GetSignalled()):
		return coded(errcode.KeyReused)
	}
	return m.onceForKey(by.id, q, ofRequest, func() (*fsmpb.Result, bool) {
		result := m.onceForKey(by.id, q, with(encodeID(x.number)), apply)
		return result, result.Error == nil
	})
}

// signalWith returns the newest signal whose record has an idempotency key. Both can be nil.
func (x *modelMessage) signalWith(k *fsmpb.IdempotencyKey) (last *fsmpb.Step) {
	for _, e := range x.entries {
		if k != nil && bytes.Equal(e.Key, keyOfSignal(k)) {
			last = e
		}
	}
	return last
}

// signal appends a signal to a job that has not finished. It reports whether it has.
func (m *model) signal(by *modelCaller, named *modelQueue, c *fsmpb.SignalMessage) (*fsmpb.Result, bool) {
	if c.Stop {
		return m.stopMessage(by, named, c)
	}
	if c.Name == "" {
		return coded(errcode.Invalid), false
	}
	q, x, code := m.toSignal(named, c)
	if code != "" {
		return coded(code), false
	}
	if err := by.lacks(fsmpb.Verb_MANAGE, c.Queue); err != nil && c.Job.Key == "" && x.sender != by.id {
		return err, false
	}
	e, result := m.newSignal(by, q, c), &fsmpb.Result{Value: &fsmpb.Result_Signalled{Signalled: x.number}}
	e.VoidIn = m.closedSources(by, fsmpb.Verb_SEND, x)
	if c.Job.Key == "" && x.sender != by.id {
		e.VoidIn = m.closedSources(by, fsmpb.Verb_MANAGE, x)
	}
	known := x.signalWith(c.IdempotencyKey)
	reachesMore := slices.ContainsFunc(known.GetVoidIn(), func(in string) bool { return !slices.Contains(e.VoidIn, in) })
	if known != nil && !reachesMore && known.VoidMs == 0 && (counts(known) || !counts(e)) {
		if known.Name != c.Name || known.Value != c.Value {
			return coded(errcode.KeyReused), false
		}
		return again(result, fsmpb.Replayed_BY_IDEMPOTENCY_KEY), false
	}
	if x.waitsFor != 0 && c.Job.Key != "" {
		return coded(errcode.KeyTaken), false
	}
	if n, size := x.used(true); n == m.budget.steps || size+len(c.Name+c.Value) > m.budget.signalsBytes {
		return coded(errcode.LimitReached), false
	}
	if m.isAt(q, 2) && !x.wait.endsWith(e) {
		m.note("a quota rejects a signal", true)
		return coded(errcode.QueueFull), false
	}
	m.adviseKey(q, x, c.Job)
	result.Warnings = m.takeWarnings()
	m.addSignal(q, x, e)
	return result, true
}

func (m *model) addSignal(q *modelQueue, x *modelMessage, e *fsmpb.Step) {
	m.addEntry(x, e)
	if x.wait.endsWith(e) {
		m.note("another name ends a wait", e.Name != x.wait.name)
		m.note("a send ends a wait", wasSent(e))
		e.ReadAfter = uint32(len(x.entries))
		m.wakeJob(q, x, m.now)
	}
}

// isFor reports whether a wait, which can be nil, has a name.
func (w *modelWait) isFor(name string) bool {
	return w != nil && (w.name == name || slices.Contains(w.others, name))
}

func (w *modelWait) endsWith(e *fsmpb.Step) bool {
	return w.isFor(e.Name) && w.kind == signalEntry && e.Kind == signalEntry && counts(e)
}

// newSignal returns the record of a signal for a job in q.
func (m *model) newSignal(by *modelCaller, q *modelQueue, c *fsmpb.SignalMessage) *fsmpb.Step {
	e, named := &fsmpb.Step{Kind: signalEntry, Name: c.Name, Value: c.Value, By: by.name}, m.queues[c.Queue]
	for at := named; at != nil && e.ClosedTo == ""; at = m.queues[at.settings.DeadLetterQueue] {
		if by.lacks(fsmpb.Verb_SEND, at.settings.DeadLetterQueue) != nil {
			e.ClosedTo = at.settings.DeadLetterQueue
		}
	}
	if q != named {
		e.SavedIn = c.Queue
	}
	if e.ClosedTo == m.nameOf(q) {
		e.HiddenMs, e.ShownIn = m.now, c.Queue
	}
	if c.IdempotencyKey != nil {
		e.Key = keyOfSignal(c.IdempotencyKey)
	}
	return e
}

// toSignal finds a job in q or among its dead letters, or returns an error code.
func (m *model) toSignal(q *modelQueue, c *fsmpb.SignalMessage) (*modelQueue, *modelMessage, string) {
	r := c.Job
	byKey := r.Key != ""
	if byKey && q.settings.DeduplicatePerGroup != 0 && r.Group == "" {
		return nil, nil, errcode.Invalid
	}
	if x := m.unfinished(q, r); x != nil {
		if earlier := q.awaitedWorkflow(x, r); earlier != nil {
			return q, earlier, ""
		}
		if running := q.find(x.waitsFor); running != nil && byKey && (running.stop == nil || !q.interrupts(running)) {
			if !running.mayBeForReplacement(c) {
				x = running
			}
		}
		return q, x, ""
	}
	if letters, x := m.deadLetter(q, r); x != nil {
		return letters, x, ""
	}
	return nil, nil, errcode.MessageNotFound
}

// deadLetter finds a job of q in its dead-letter queue. It can return nil.
func (m *model) deadLetter(q *modelQueue, r *fsmpb.Receipt) (*modelQueue, *modelMessage) {
	byKey, source := r.Key != "", m.nameOf(q)
	if letters := m.queues[q.settings.DeadLetterQueue]; letters != nil {
		x := m.unfinished(letters, r)
		if (x == nil || x.source != source) && byKey {
			x = letters.find(letters.newest(true, func(x *modelMessage) bool {
				return x.name == letters.inGroup(r.Group, r.Key) && x.source == source && !x.isFinished()
			}))
		}
		if x != nil && x.source == source {
			return letters, x
		}
	}
	return nil, nil
}

// unfinished finds an open or dead job by its ID or key, or returns nil.
func (m *model) unfinished(q *modelQueue, r *fsmpb.Receipt) *modelMessage {
	for _, ended := range []bool{false, true} {
		if x, _ := m.named(q, &fsmpb.Receipt{Number: r.Number, Key: r.Key, Group: r.Group, Ended: ended}); x != nil {
			return x
		}
	}
	return nil
}

// unseen returns the signals that the latest delivery of a job did not show.
func (x *modelMessage) unseen() (signals []*fsmpb.Step) {
	for i, e := range x.entries {
		if e.Kind == signalEntry && (i >= x.delivered || slices.Contains(x.withheld, e)) {
			signals = append(signals, e)
		}
	}
	return signals
}

// unread returns the signals at some positions, counted from 1, and those since the delivery.
func (x *modelMessage) unread(positions []uint32) (signals []*fsmpb.Step) {
	for i, e := range x.entries {
		if e.Kind == signalEntry && counts(e) && (slices.Contains(x.unseen(), e) || slices.Contains(positions, uint32(i+1))) {
			signals = append(signals, e)
		}
	}
	return signals
}

// warnOfUnread names the unread signals of a job that is done, except those for its source.
func (m *model) warnOfUnread(q *modelQueue, x *modelMessage, unread []*fsmpb.Step) {
	slices.SortFunc(unread, func(a, b *fsmpb.Step) int { return cmp.Compare(a.Name, b.Name) })
	for _, e := range unread {
		if x.source == "" || e.SavedIn == m.nameOf(q) {
			m.warn(errcode.WarnUnreadSignals, e.Name)
		}
	}
}

// mayBeForReplacement reports whether a signal by key could also be meant for the job that waits for x.
func (x *modelMessage) mayBeForReplacement(c *fsmpb.SignalMessage) bool {
	isAwaited := x.wait.endsWith(&fsmpb.Step{Kind: signalEntry, Name: c.Name})
	return !c.Stop && x.source == "" && !x.hasSteps() && !isAwaited
}
