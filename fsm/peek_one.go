package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// isSingle reports whether a query names one message.
func isSingle(c *fsmpb.PeekMessages) bool { return c.Number != 0 || c.Key != "" }

// peekOne returns a message by its ID or key, also if it is finished or has left a note. The right send is enough for the caller's
// own messages.
func (v *View) peekOne(by *caller, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	if c.Explain {
		v.freeze() // the job, its group and its queue must match
	}
	verb := fsmpb.Verb_RECEIVE
	if by.may(fsmpb.Verb_SEND, c.Queue) {
		verb = fsmpb.Verb_SEND
	}
	q, err := v.queueFor(by, verb, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if err := storesNothing(q); err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if c.OutputAfter != nil {
		return v.peekOutput(by, q, c)
	}
	m, err := v.named(by, q, c)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if m.StepCount > 0 && !v.addSteps(by, q, m) && v.r == nil {
		v.freeze() // it has ended or moved between two reads
		return v.peekOne(by, c)
	}
	found := &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{m}}
	if c.Explain && m.State <= delayed && m.Queue == "" {
		found.Why = v.why(by, q, m)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: found}}
}

// addSteps adds the entries to a job that was found through q, and reports whether it still has them.
func (v *View) addSteps(by *caller, q *fsmpb.Queue, m *fsmpb.PeekedMessage) (ok bool) {
	if m.Queue != "" {
		q = get(v, store.QueueKey(m.Queue), &fsmpb.Queue{})
	}
	m.Steps, ok = v.steps(q.GetId(), m.Number, m.StepCount)
	if by.lacks(fsmpb.Verb_RECEIVE, q.GetName()) != nil {
		for _, e := range m.Steps {
			e.Value = ""
		}
	}
	return ok
}

// named finds the job with the ID or the key of a query.
func (v *View) named(by *caller, q *fsmpb.Queue, c *fsmpb.PeekMessages) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	if c.Key == "" {
		return v.numbered(by, q, c.Number)
	}
	if q.Settings.GetDeduplicatePerGroup() != 0 && c.Group == "" {
		return nil, reject(CodeKeyWithoutGroup)
	}
	text := keyText(q.Settings, c.Group, c.Key)
	wasFrozen, k := v.r != nil, v.takenKey(q, text)
	m, err := v.keyed(by, q, text, k, c.Ended)
	if wasFrozen || err == nil && m.State < dead || v.r == nil && v.takenKey(q, text) == k {
		return m, err
	}
	v.freeze() // a newer job may have replaced it between two reads
	if now := get(v, store.QueueKey(q.Name), &fsmpb.Queue{}); now.GetId() == q.Id {
		q = now
	}
	return v.keyed(by, q, text, v.takenKey(q, text), c.Ended)
}

// keyed finds the job of a key whose record is k. It follows the same order as state.namedByKey.
func (v *View) keyed(by *caller, q *fsmpb.Queue, text string, k takenKey, ended bool) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	notFound := reject(CodeKeyNotTaken)
	if k.number != 0 && !k.expired(v.now()) {
		m, err := v.numbered(by, q, k.number)
		if err.GetCode() != CodeMessageNotFound {
			return m, err
		}
		k, notFound = takenKey{}, err
	}
	if number := v.newestInIndex(q, text, k.number, ended); number != 0 {
		return v.numbered(by, q, number)
	}
	return nil, notFound
}

// takenKey returns the record of a key, even if it has expired.
func (v *View) takenKey(q *fsmpb.Queue, text string) takenKey {
	key := store.KeyKey(q.Id, text)
	value, ok := v.get(key)
	if !ok {
		return takenKey{}
	}
	k, ok := decodeKey(value)
	if !ok {
		v.f.fatal(fmt.Errorf("the deduplication key under %q is damaged", key))
	}
	return k
}

// numbered finds the job with a number.
func (v *View) numbered(by *caller, q *fsmpb.Queue, number uint64) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	m, err := v.follow(by, q, number)
	if err.GetCode() == CodeMessageNotFound && v.r == nil {
		v.freeze() // it may have moved between two reads
		return v.follow(by, q, number)
	}
	return m, err
}

// follow finds a job that may have moved to other queues. It reports a job that has moved to a dead-letter queue as dead.
func (v *View) follow(by *caller, first *fsmpb.Queue, number uint64) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	for q, notes := first, 0; q != nil && notes <= MaxDeadLetterChain; notes++ {
		m, found := v.readWhole(q, number)
		if found == nil {
			break
		}
		if err := by.lacks(fsmpb.Verb_RECEIVE, q.Name); err != nil && found.Message.Sender != by.id {
			return nil, err
		}
		if m.state != moved {
			if q != first {
				found.Queue = q.Name
			}
			return found, nil
		}
		if q = get(v, store.QueueKey(m.output), &fsmpb.Queue{}); m.flags&diedHere != 0 {
			if content := v.Message(q.GetId(), number); content != nil {
				found.Message, found.StepCount = content, uint32(v.messageState(q.Id, number).entries)
			}
			found.State, found.Queue = dead, m.output
			return found, nil
		}
	}
	return nil, reject(CodeMessageNotFound)
}

// readWhole reads all records of a message or a note, or returns nil. Freezing the view is expensive, so it does so only if the message
// changes between the reads.
func (v *View) readWhole(q *fsmpb.Queue, number uint64) (message, *fsmpb.PeekedMessage) {
	m := v.messageState(q.Id, number)
	content := &fsmpb.Message{Sender: m.sender}
	if m.state != moved {
		if content = v.Message(q.Id, number); content == nil {
			return m, nil
		}
	}
	var failures []*fsmpb.Failure
	if m.failed {
		failures = get(v, store.FailuresKey(q.Id, number), &fsmpb.Failures{}).GetFailures()
	}
	shown := m
	found := v.peeked(q, &shown, content, failures)
	if v.r == nil && v.messageState(q.Id, number) != m {
		v.freeze()
		return v.readWhole(q, number)
	}
	return m, found
}
