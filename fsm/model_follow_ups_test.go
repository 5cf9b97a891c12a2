package fsm

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// deleteAndSend deletes a message and sends its follow-up jobs, or changes nothing.
func (m *model) deleteAndSend(by *modelCaller, q *modelQueue, c *fsmpb.DeleteMessage) *fsmpb.Result {
	for i, f := range c.Send {
		if err := by.lacks(fsmpb.Verb_SEND, f.Queue); err != nil {
			err.Error.FollowUp = uint32(i + 1)
			return err
		}
	}
	return m.onceForKey(by.id, q, c.IdempotencyKey, func() (*fsmpb.Result, bool) {
		x, code := m.named(q, c.Receipts[0])
		if code != "" {
			return coded(code), false
		}
		if i, err := m.cannotSend(by, q, x, c.Send); err != nil {
			err.FollowUp = uint32(i + 1)
			return &fsmpb.Result{Error: err}, false
		}
		m.deleteAll(q, c.Receipts, c.Results)
		result := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}}}
		for _, f := range c.Send {
			result.Sent = append(result.Sent, m.send(by, m.queues[f.Queue], []*fsmpb.NewMessage{f.Message}, x).GetSend())
		}
		return &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: result}}, true
	})
}

// cannotSend returns the first follow-up job that cannot be sent after the message x of q is deleted.
func (m *model) cannotSend(by *modelCaller, q *modelQueue, x *modelMessage, jobs []*fsmpb.QueuedMessage) (int, *fsmpb.Error) {
	added, keys := map[string]int{}, map[string]bool{}
	for i, f := range jobs {
		to := m.queues[f.Queue]
		if to == nil {
			return i, &fsmpb.Error{Code: CodeQueueNotFound}
		}
		if code := m.unsendable(to, f.Message); code != "" {
			return i, &fsmpb.Error{Code: code}
		}
		key := to.keyOf(f.Message)
		first := to.takenBy(m, key)
		if to == q && slices.ContainsFunc(q.keys, func(k *modelKey) bool { return k.text == key && k.number == x.number && k.untilMS == 0 }) {
			first = 0 // its key ends with it
		}
		if first != 0 || key != "" && keys[f.Queue+" "+key] {
			continue // a duplicate
		}
		keys[f.Queue+" "+key] = true
		if _, err := m.setToJoin(by, f.Message.Set, x); err != nil {
			return i, err
		}
		length := len(to.messages) + added[f.Queue]
		if to == q {
			length--
		}
		if uint64(length) >= to.settings.MaxLength {
			return i, &fsmpb.Error{Code: CodeQueueFull}
		}
		added[f.Queue]++
	}
	return 0, nil
}

// followUps adds follow-up jobs to the delete of one message.
func (s *speaker) followUps(t *rapid.T, queue string) *fsmpb.DeleteMessage {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: s.some(t)[:1], IdempotencyKey: s.send(t, queue).IdempotencyKey}
	if k := c.IdempotencyKey; k != nil { // nodes hash the action, too
		k.RequestHash = append(k.RequestHash, " of a delete"...)
	}
	for range draw(t, "follow-up jobs", 1, 3) {
		to := one(t, "to", []string{"a", "a", "b", "b", "c"})
		c.Send = append(c.Send, &fsmpb.QueuedMessage{Queue: to, Message: s.send(t, to).Messages[0]})
	}
	return s.withResults(t, c)
}
