package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// failJobs replaces the queues a and b by a queue and its dead-letter queue, and lets jobs fail in them. Independent random
// commands seldom get that far.
func (c *comparison) failJobs(t *rapid.T) {
	s := c.speaker
	say := func(command *fsmpb.Command) {
		command.Principal = s.users[0]
		s.now += int64(one(t, "pause", []int{0, 10, 300, 1_000}))
		c.add(s.now, []*fsmpb.Command{command})
	}
	fifo := uint32(draw(t, "fifo", 0, 1))
	for _, q := range [][2]string{{"b", ""}, {"a", "b"}} {
		keep, most := s.keeping(t)
		say(&fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: q[0]}}})
		say(&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: q[0], Settings: &fsmpb.QueueSettings{
			Fifo: fifo, DeadLetterQueue: q[1], MaxAttempts: uint32(draw(t, "max_attempts", 1, 3)), MaxLength: one(t, "max_length", []uint64{unlimited, unlimited, 2}),
			RetentionS: one(t, "retention", []uint32{0, 3, 8}), MaxPerSecond: one(t, "max_per_second", []uint32{0, 0, 3}),
			KeepFinishedS: keep, MaxFinished: most,
		}}}})
	}
	for range draw(t, "steps", 8, 25) {
		queue := one(t, "queue", []string{"a", "a", "b"})
		switch n := draw(t, "step", 0, 9); {
		case n < 2 || len(c.model.queues["a"].all()) == 0:
			m := s.withExtras(t, &fsmpb.NewMessage{Content: []byte("fails"), Group: one(t, "group", []string{"g1", "g2"}), Key: s.deduplicationKey(t)})
			say(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "a", Messages: []*fsmpb.NewMessage{m}}}})
		case n < 6:
			receive := &fsmpb.ReceiveMessage{Queue: queue, Max: 3, VisibilityTimeoutS: new(uint32(draw(t, "visibility", 0, 1))), Pushed: s.atLevel2(t, "pushed")}
			say(&fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}})
		case n < 8:
			say(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: s.returns(t, queue)}})
		case n < 9:
			say(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: s.withResults(t, &fsmpb.DeleteMessage{Queue: queue, Receipts: s.some(t)})}})
		default:
			changes := []*fsmpb.VisibilityChange{{Receipt: s.some(t)[0], VisibilityTimeoutS: uint32(draw(t, "visibility", 0, 1)), Renewal: s.atLevel2(t, "renewal")}}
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
