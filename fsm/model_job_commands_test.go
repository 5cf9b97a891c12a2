package fsm

import (
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// ifExists draws the option for a message with this key. A few are invalid.
func (s *speaker) ifExists(t *rapid.T, key string) fsmpb.IfExists {
	if key == "" && !oneIn(t, "without a key", 20) {
		return fsmpb.IfExists_BY_WINDOW
	}
	if rarely(t, "once or signal", 3) {
		return one(t, "if exists", []fsmpb.IfExists{sendOnce, sendAsSignal})
	}
	return one(t, "if exists", []fsmpb.IfExists{3, 2, 0, 0, 1, 2, 3, 0, 1, 2, 3, 4, 6})
}

// say adds an entry with one command of the admin, a moment later.
func (c *comparison) say(t *rapid.T, command *fsmpb.Command) {
	command.Principal = c.speaker.users[0]
	c.speaker.addOutput(t, command)
	c.speaker.now += one(t, "pause", []int64{0, 10, 300, 1_000})
	c.add(c.speaker.now, []*fsmpb.Command{command})
}

func raiseLevel(level uint32) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level}}}
}

func updateQueue(u *fsmpb.UpdateQueue) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: u}}
}

func sendAll(queue string, messages ...*fsmpb.NewMessage) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: queue, Messages: messages}}}
}

// nameJobs lets jobs with the same few keys outlast their windows, replace each other, die and move.
func (c *comparison) nameJobs(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	for range draw(t, "steps", 15, 40) {
		c.say(t, s.namedJobCommand(t, one(t, "queue", []string{"a", "a", "a", "b"})))
	}
	c.check(t)
}

func (s *speaker) namedJobCommand(t *rapid.T, queue string) *fsmpb.Command {
	message := func(queue string) *fsmpb.NewMessage {
		m := s.message(t, queue, fmt.Appendf(nil, "at %d", s.now))
		if m.Key == "" && draw(t, "with key", 0, 4) < 4 {
			m.Key = "j1"
			s.withIfExists(m, s.ifExists(t, m.Key))
		}
		return m
	}
	receipt := s.some(t)[0]
	if all := s.model.queues[queue].all(); len(all) > 0 && draw(t, "any receipt", 0, 3) < 3 {
		x := latest(t, "job", all)
		receipt = one(t, "by", []*fsmpb.Receipt{
			{Queue: s.model.queues[queue].id, Number: x.number, Delivery: max(1, x.deliveries)}, {Number: x.number},
			{Key: "j1", Group: x.group, Ended: oneIn(t, "ended", 2)},
		})
	}
	switch one(t, "step", []string{"send", "receive", "send", "return", "receive", "follow up", "delete", "send", "return", "any"}) {
	case "send":
		c := sendAll(queue, message(queue))
		for range one(t, "more messages", []int{0, 0, 1, 3}) {
			c.GetSendMessage().Messages = append(c.GetSendMessage().Messages, message(queue))
		}
		return c
	case "receive":
		return &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: s.receive(t, queue)}}
	case "return":
		c := s.returns(t, queue)
		c.Returns[0].Receipt = receipt
		return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}}
	case "follow up":
		c := &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{receipt}, Overflow: oneIn(t, "overflow", 2)}
		for range draw(t, "follow-up jobs", 1, 5) {
			to := one(t, "to", []string{"a", "b"})
			c.Send = append(c.Send, &fsmpb.QueuedMessage{Queue: to, Message: message(to)})
		}
		return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}
	case "delete":
		c := s.withResults(t, &fsmpb.DeleteMessage{Queue: queue, Receipts: append(s.some(t)[1:], receipt)})
		return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}
	}
	return one(t, "other", []func(*rapid.T, string) *fsmpb.Command{s.scheduleCommand, s.taskCommand, s.merged})(t, queue)
}

// limitRates lets many groups reach the rates of the queue a while its settings change.
func (c *comparison) limitRates(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: "a", MaxPerPeriodPerGroup: new(uint32(2))}))
	for range draw(t, "steps", 10, 30) {
		switch n := draw(t, "step", 0, 11); {
		case n == 0 || len(c.model.queues["a"].all()) == 0:
			many := send("a", draw(t, "messages", 4, 20))
			for _, m := range many.GetSendMessage().Messages {
				m.Group = one(t, "group", []string{"g1", "g2", "g3", "g4", "g5", "g6", ""})
			}
			c.say(t, many)
		case n < 6:
			c.say(t, receive("a", draw(t, "max", 1, 10)))
		case n < 8:
			c.say(t, updateQueue(s.update(t, "a")))
		case n < 11:
			c.say(t, s.namedJobCommand(t, "a"))
		default:
			c.say(t, purgeQueue("a"))
		}
	}
	c.check(t)
}
