package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// send stores messages until the queue reaches max_length. The remaining ones get an error, except for
// duplicates and messages that are invalid in this queue. parent is the job that they follow, or nil.
func (s *state) send(by *caller, q *queue, messages []*fsmpb.NewMessage, parent *message) *fsmpb.Result {
	r := &struct { // one allocation instead of three
		result fsmpb.Result
		value  fsmpb.Result_Send
		send   fsmpb.SendResult
	}{}
	r.value.Send, r.result.Value = &r.send, &r.value
	r.send.Queue, r.send.First = q.rec.Id, s.nextNumber
	limit := q.rec.Settings.GetMaxLength()
	for i, m := range messages {
		key := q.keyOf(m)
		joined, e := s.admitMessage(by, q, m, key, parent)
		if e != nil {
			e.Index = uint32(i)
			r.send.Exceptions = append(r.send.Exceptions, e)
			continue
		}
		if q.length() >= limit {
			r.send.Error = queueFull(q)
			continue
		}
		s.push(by.id, q, m, key, joined)
		r.send.Stored++
	}
	return &r.result
}

func queueFull(q *queue) *fsmpb.Error {
	return &fsmpb.Error{Code: CodeQueueFull, Count: q.length(), Limit: q.maxLength()}
}

// admitMessage returns the set that a message joins, or why the message is not stored even if the queue has room. Both can be nil.
func (s *state) admitMessage(by *caller, q *queue, n *fsmpb.NewMessage, key string, parent *message) (*set, *fsmpb.SendException) {
	if err := s.unsendable(q, n); err != nil {
		return nil, &fsmpb.SendException{Error: err}
	}
	if key != "" {
		if first := s.takenBy(q, keyText(q.rec.Settings, n.Group, key)); first != 0 {
			return nil, &fsmpb.SendException{Duplicate: first}
		}
	}
	joined, err := s.setToJoin(by, n.Set, parent)
	if err != nil {
		return nil, &fsmpb.SendException{Error: err}
	}
	return joined, nil
}

func hasDuplicate(r *fsmpb.SendResult) bool {
	return slices.ContainsFunc(r.Exceptions, func(e *fsmpb.SendException) bool { return e.Duplicate != 0 })
}
