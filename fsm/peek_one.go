package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// isSingle reports whether a query names one message.
func isSingle(c *fsmpb.PeekMessages) bool { return c.Number != 0 || c.Key != "" }

// peekOne returns a message by its ID or key, also if it is finished or has left a note. The right send is enough for the caller's
// own messages.
func (v *View) peekOne(by *caller, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	verb := fsmpb.Verb_RECEIVE
	if Allows(by.can, fsmpb.Verb_SEND, c.Queue) {
		verb = fsmpb.Verb_SEND
	}
	q, err := v.queueFor(by, verb, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	number, err := v.numberOf(q, c)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	m, err := v.follow(by, q, number)
	if err.GetCode() == CodeMessageNotFound && v.r == nil {
		v.freeze() // it may have moved between two reads
		m, err = v.follow(by, q, number)
	}
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{m}}}}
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
				found.Message = content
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
