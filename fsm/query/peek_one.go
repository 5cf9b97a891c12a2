package query

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// isSingle reports whether a query names one message.
func isSingle(c *fsmpb.PeekMessages) bool { return c.Number != 0 || c.Key != "" }

// peekOne returns a message by its ID or key, also if it is finished or has left a note. The right send is enough for the caller's
// own messages.
func (v *View) peekOne(by *access.Caller, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	if c.Explain {
		v.freeze() // the job, its group and its queue must match
	}
	verb := fsmpb.Verb_RECEIVE
	if by.May(fsmpb.Verb_SEND, c.Queue) {
		verb = fsmpb.Verb_SEND
	}
	q, err := v.queueFor(by, verb, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if err := queuestate.StoresNothing(q); err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if c.OutputAfter != nil {
		return v.peekOutput(by, q, c)
	}
	m, err := v.named(by, q, c)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	if m.StepCount > 0 && !v.addSteps(by, q, m) && v.frozen == nil {
		v.freeze() // it has ended or moved between two reads
		return v.peekOne(by, c)
	}
	found := &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{m}}
	if c.Explain && m.State <= jobstate.Delayed && m.Queue == "" {
		found.Why = v.why(by, q, m)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: found}}
}

// addSteps adds the entries to a job that was found through q, and reports whether it still has them.
func (v *View) addSteps(by *access.Caller, q *fsmpb.Queue, m *fsmpb.PeekedMessage) (ok bool) {
	if m.Queue != "" {
		q = Get(v, store.QueueKey(m.Queue), &fsmpb.Queue{})
	}
	m.Steps, ok = v.steps(q.GetId(), m.Number, m.StepCount)
	if by.Lacks(fsmpb.Verb_RECEIVE, q.GetName()) != nil {
		for _, e := range m.Steps {
			e.Value = ""
		}
	}
	return ok
}

// named finds the job with the ID or the key of a query.
func (v *View) named(by *access.Caller, q *fsmpb.Queue, c *fsmpb.PeekMessages) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	if c.Key == "" {
		return v.numbered(by, q, c.Number)
	}
	if q.Settings.GetDeduplicatePerGroup() != 0 && c.Group == "" {
		return nil, errcode.Reject(errcode.KeyWithoutGroup)
	}
	text := jobstate.KeyText(q.Settings, c.Group, c.Key)
	wasFrozen, k := v.frozen != nil, v.takenKey(q, text)
	m, err := v.keyed(by, q, text, k, c.Ended)
	if wasFrozen || err == nil && m.State < jobstate.Dead || v.frozen == nil && v.takenKey(q, text) == k {
		return m, err
	}
	v.freeze() // a newer job may have replaced it between two reads
	if now := Get(v, store.QueueKey(q.Name), &fsmpb.Queue{}); now.GetId() == q.Id {
		q = now
	}
	return v.keyed(by, q, text, v.takenKey(q, text), c.Ended)
}

// keyed finds the job of a key whose record is k. It follows the same order as the writer's namedByKey.
func (v *View) keyed(by *access.Caller, q *fsmpb.Queue, text string, k jobstate.TakenKey, ended bool) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	notFound := errcode.Reject(errcode.KeyNotTaken)
	if k.Number != 0 && !k.Expired(v.now()) {
		m, err := v.numbered(by, q, k.Number)
		if err.GetCode() != errcode.MessageNotFound {
			return m, err
		}
		k, notFound = jobstate.TakenKey{}, err
	}
	if number := v.newestInIndex(q, text, k.Number, ended); number != 0 {
		return v.numbered(by, q, number)
	}
	return nil, notFound
}

// takenKey returns the record of a key, even if it has expired.
func (v *View) takenKey(q *fsmpb.Queue, text string) jobstate.TakenKey {
	key := store.KeyKey(q.Id, text)
	value, ok := v.Get(key)
	if !ok {
		return jobstate.TakenKey{}
	}
	k, ok := jobstate.DecodeTakenKey(value)
	if !ok {
		v.reader.fatal(fmt.Errorf("the deduplication key under %q is damaged", key))
	}
	return k
}

// numbered finds the job with a number.
func (v *View) numbered(by *access.Caller, q *fsmpb.Queue, number uint64) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	m, err := v.follow(by, q, number)
	if err.GetCode() == errcode.MessageNotFound && v.frozen == nil {
		v.freeze() // it may have moved between two reads
		return v.follow(by, q, number)
	}
	return m, err
}

// follow finds a job that may have moved to other queues. It reports a job that has moved to a dead-letter queue as dead.
func (v *View) follow(by *access.Caller, first *fsmpb.Queue, number uint64) (*fsmpb.PeekedMessage, *fsmpb.Error) {
	for q, notes := first, 0; q != nil && notes <= limits.MaxDeadLetterChain; notes++ {
		m, found := v.readWhole(q, number)
		if found == nil {
			break
		}
		if err := by.Lacks(fsmpb.Verb_RECEIVE, q.Name); err != nil && found.Message.Sender != by.ID {
			return nil, err
		}
		if m.State != jobstate.Moved {
			if q != first {
				found.Queue = q.Name
			}
			return found, nil
		}
		if q = Get(v, store.QueueKey(m.Output), &fsmpb.Queue{}); m.Flags&jobstate.DiedHere != 0 {
			if content := v.Message(q.GetId(), number); content != nil {
				found.Message, found.StepCount = content, uint32(v.messageState(q.Id, number).Entries)
			}
			found.State, found.Queue = jobstate.Dead, m.Output
			return found, nil
		}
	}
	return nil, errcode.Reject(errcode.MessageNotFound)
}

// readWhole reads all records of a message or a note, or returns nil. Freezing the view is expensive, so it does so only if the message
// changes between the reads.
func (v *View) readWhole(q *fsmpb.Queue, number uint64) (jobstate.Message, *fsmpb.PeekedMessage) {
	m := v.messageState(q.Id, number)
	content := &fsmpb.Message{Sender: m.Sender}
	if m.State != jobstate.Moved {
		if content = v.Message(q.Id, number); content == nil {
			return m, nil
		}
	}
	var failures []*fsmpb.Failure
	if m.Failed {
		failures = Get(v, store.FailuresKey(q.Id, number), &fsmpb.Failures{}).GetFailures()
	}
	shown := m
	found := v.peeked(q, &shown, content, failures)
	if v.frozen == nil && v.messageState(q.Id, number) != m {
		v.freeze()
		return v.readWhole(q, number)
	}
	return m, found
}

// newestWithKey returns the highest number among the open or the ended jobs with a key, or 0.
func (v *View) newestWithKey(q *fsmpb.Queue, e jobstate.IndexEntry) (number uint64) {
	if q.GetKeyIndex() == nil || *e.Counter(q.KeyIndex) == 0 {
		return 0
	}
	lower, upper := store.IndexedUnder(q.Id, e.Text, e.Ended)
	v.scanFew(lower, upper, func(key, _ []byte) bool {
		number = store.IndexedNumber(key)
		return false
	})
	return number
}

// newestInIndex returns the newest open job with a key. If there is none, it returns the newest ended one on request, or 0. late is
// a job whose window has ended, but which no timer has added to the index yet.
func (v *View) newestInIndex(q *fsmpb.Queue, text string, late uint64, ended bool) uint64 {
	var lateOpen, lateEnded uint64
	if late != 0 && v.Message(q.Id, late) != nil {
		if v.messageState(q.Id, late).State < jobstate.Dead {
			lateOpen = late
		} else {
			lateEnded = late
		}
	}
	if v.frozen == nil { // the job may have entered the index since the caller has read the queue
		q = Get(v, store.QueueKey(q.Name), &fsmpb.Queue{})
	}
	if open := max(lateOpen, v.newestWithKey(q, jobstate.IndexEntry{Text: text, Ended: false})); open != 0 || !ended {
		return open
	}
	if v.frozen == nil { // it may have ended since
		q = Get(v, store.QueueKey(q.GetName()), &fsmpb.Queue{})
	}
	return max(lateEnded, v.newestWithKey(q, jobstate.IndexEntry{Text: text, Ended: true}))
}

// FindJobs looks for an ID or a key in the queues after a name. A page ends after limits.MaxPeekExamined queues, or when it is large.
func (v *View) FindJobs(by *access.Caller, c *fsmpb.FindJobs) *fsmpb.QueryResult {
	out, examined, size, last := &fsmpb.FoundJobs{}, 0, 0, ""
	lower, upper := store.QueuesAfter(c.After)
	v.Scan(lower, upper, func(key, value []byte) bool {
		name := store.QueueName(key)
		if !by.May(fsmpb.Verb_SEND, name) && !by.May(fsmpb.Verb_RECEIVE, name) {
			return true
		}
		if examined == limits.MaxPeekExamined || size >= limits.MaxReceiveBytes {
			out.Next = last
			return false
		}
		q := &fsmpb.Queue{}
		if err := codec.Decode(value, q); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		examined, last = examined+1, name
		if m := v.jobIn(by, q, c); m != nil {
			out.Jobs, size = append(out.Jobs, m), size+proto.Size(m)
		}
		return true
	})
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Found{Found: out}}
}

// jobIn returns the job of a query if it is in this queue and the caller may see it, or nil. A job that has moved is found where it
// is now.
func (v *View) jobIn(by *access.Caller, q *fsmpb.Queue, c *fsmpb.FindJobs) *fsmpb.PeekedMessage {
	m, err := v.named(by, q, &fsmpb.PeekMessages{Number: c.Number, Key: c.Key, Group: c.Group, Ended: true})
	if err != nil || m.Queue != "" {
		return nil
	}
	m.Queue = q.Name
	return m
}

// CheckLeases returns the positions of the receipts whose leases cannot be renewed, and of those whose jobs should end.
func (v *View) CheckLeases(by *access.Caller, c *fsmpb.CheckLeases) *fsmpb.QueryResult {
	q, err := v.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	lost := &fsmpb.LostLeases{}
	for i, r := range c.Receipts {
		value, _ := v.Get(store.StateKey(q.Id, r.Number))
		m, ok := jobstate.Decode(r.Number, value)
		if !ok || m.State > jobstate.Dead || r.Queue != q.Id || m.Deliveries != r.Delivery || m.Received == 0 || m.State != jobstate.Leased && q.Settings.GetFifo() != 0 {
			lost.Positions = append(lost.Positions, uint32(i))
		} else if (&queuestate.Queue{Rec: q}).IsInterrupted(&m) {
			lost.Interrupt = append(lost.Interrupt, uint32(i))
		}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_LostLeases{LostLeases: lost}}
}
