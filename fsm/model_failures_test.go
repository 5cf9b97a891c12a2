package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// failJobs lets jobs fail again and again. Independent random commands seldom get that far.
func (c *comparison) failJobs(t *rapid.T) {
	s := c.speaker
	say := func(command *fsmpb.Command) {
		command.Principal = s.users[0]
		s.now += int64(one(t, "pause", []int{0, 10, 300, 1_000}))
		c.add(s.now, []*fsmpb.Command{command})
	}
	c.prepareQueues(t)
	for range draw(t, "steps", 8, 25) {
		queue := one(t, "queue", []string{"a", "a", "b"})
		switch n := draw(t, "step", 0, 9); {
		case n < 2 || len(c.model.queues["a"].all()) == 0:
			m := s.withExtras(t, &fsmpb.NewMessage{Content: []byte("fails"), Group: one(t, "group", []string{"g1", "g2"}), Key: s.deduplicationKey(t)})
			say(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "a", Messages: []*fsmpb.NewMessage{m}}}})
		case n < 6:
			receive := &fsmpb.ReceiveMessage{Queue: queue, Max: 3, VisibilityTimeoutS: new(uint32(draw(t, "visibility", 0, 1))), Pushed: rapid.Bool().Draw(t, "pushed")}
			say(&fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}})
			if len(s.receipts) > 0 && rapid.Bool().Draw(t, "fails") {
				say(returnJobs(queue, &fsmpb.MessageReturn{Receipt: s.receipts[len(s.receipts)-1], Error: "failed"}))
			}
		case n < 8:
			say(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: s.returns(t, queue)}})
		case n < 9:
			say(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: s.withResults(t, &fsmpb.DeleteMessage{Queue: queue, Receipts: s.some(t)})}})
		default:
			changes := []*fsmpb.VisibilityChange{{Receipt: s.some(t)[0], VisibilityTimeoutS: uint32(draw(t, "visibility", 0, 1)), Renewal: rapid.Bool().Draw(t, "renewal")}}
			say(&fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: queue, Changes: changes}}})
		}
	}
}

// all returns the messages of a queue, which may be nil.
func (q *modelQueue) all() []*modelMessage {
	if q == nil {
		return nil
	}
	return q.messages
}
