package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// continuing sometimes lets the last messages of a send continue a job.
func (s *speaker) continuing(t *rapid.T, c *fsmpb.SendMessage) *fsmpb.SendMessage {
	if rarely(t, "continues", 4) {
		from := one(t, "continued queue", teamQueues)
		for _, n := range c.Messages[draw(t, "plain messages", 0, 1):] {
			n.Continues = from
			n.OverflowOwnQueue = rarely(t, "overflows", 2)
		}
	}
	return c
}

func (c *comparison) continueAtQuota(t *rapid.T, queue string) {
	if rarely(t, "continues", 3) {
		n := c.speaker.message(t, queue, []byte("retry"))
		n.Continues = one(t, "continued queue", []string{queue, "b"})
		n.OverflowOwnQueue = rarely(t, "overflows", 2)
		c.say(t, sendAll(queue, n))
	}
}

func (c *modelCaller) mayNotContinue(n *fsmpb.NewMessage) *fsmpb.Error {
	if n.Continues == "" {
		return nil
	}
	return c.lacks(fsmpb.Verb_RECEIVE, n.Continues).GetError()
}

func (m *model) isAtWorkersLimit(q *modelQueue, n *fsmpb.NewMessage) bool {
	if m.quotaSeesContinued(n) && m.quotaFor(n.Continues) == m.quotaOf(q) {
		return m.isAt(q, 5)
	}
	return m.isAt(q, 2)
}

func (m *model) isTooLongFor(q *modelQueue, n *fsmpb.NewMessage) bool {
	if n.OverflowOwnQueue && n.Continues == m.nameOf(q) {
		return uint64(len(q.messages)) >= 1000*q.settings.GetMaxLength()
	}
	if n.Continues != "" {
		return uint64(len(q.messages)) >= 2*q.settings.GetMaxLength()
	}
	return uint64(len(q.messages)) >= q.settings.GetMaxLength()
}

func (m *model) quotaSeesContinued(n *fsmpb.NewMessage) bool {
	return n.Continues != "" && (m.queues[n.Continues] != nil)
}
