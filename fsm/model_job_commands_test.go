package fsm

import (
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// ifExists draws the option for a message with this key. A few are invalid.
func (s *speaker) ifExists(t *rapid.T, key string) fsmpb.IfExists {
	if s.model.level < 3 || key == "" && !s.atLevel3(t, "without a key", 20) {
		return fsmpb.IfExists_BY_WINDOW
	}
	return one(t, "if exists", []fsmpb.IfExists{3, 2, 0, 0, 1, 2, 3, 0, 1, 2, 3, 4})
}

// addJobSettings gives some new queues the settings of level 3.
func (s *speaker) addJobSettings(t *rapid.T, o *fsmpb.QueueSettings) {
	u := &fsmpb.UpdateQueue{}
	s.changeJobSettings(t, u)
	o.MaxPerPeriod, o.MaxPerPeriodPerGroup = u.GetMaxPerPeriod(), u.GetMaxPerPeriodPerGroup()
	o.RatePeriodS, o.FreshAttempts = u.GetRatePeriodS(), u.GetFreshAttempts()
}

func (s *speaker) changeJobSettings(t *rapid.T, u *fsmpb.UpdateQueue) {
	if s.atLevel3(t, "with a rate", 6) {
		u.MaxPerPeriod = new(one(t, "max_per_period", []uint32{5, 0, 2, 20}))
	}
	if s.atLevel3(t, "with a rate for groups", 3) {
		u.MaxPerPeriodPerGroup = new(one(t, "max_per_period_per_group", []uint32{2, 1, 0, 4}))
	}
	if s.atLevel3(t, "with a period", 2) {
		u.RatePeriodS = new(one(t, "rate_period", []uint32{2, 1, 5, 60, 86_400}))
	}
	if s.atLevel3(t, "with fresh attempts", 2) {
		u.FreshAttempts = new(one(t, "fresh_attempts", []uint32{1, 0}))
	}
}

// say adds an entry with one command of the admin, a moment later.
func (c *comparison) say(t *rapid.T, command *fsmpb.Command) {
	command.Principal = c.speaker.users[0]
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

// nameJobs replaces the queues a and b, and lets jobs with the same few keys outlast their windows, replace each other, die and
// move. The level can rise to 3 on the way.
func (c *comparison) nameJobs(t *rapid.T) {
	s, fifo := c.speaker, one(t, "fifo", []uint32{0, 0, 0, 0, 1})
	if c.model.level < 2 {
		t.Skip("this action needs cluster level 2")
	}
	for _, q := range [][2]string{{"b", ""}, {"a", one(t, "dead_letter_queue", []string{"b", ""})}} {
		create := createQueue(q[0])
		o := create.GetCreateQueue().Settings
		o.Fifo, o.DeadLetterQueue, o.MaxAttempts, o.VisibilityTimeoutS = fifo, q[1], uint32(draw(t, "max_attempts", 0, 2)), 3
		o.DeduplicationWindowS = one(t, "deduplication_window", []uint32{1, 0, 4})
		o.MaxLength, o.RetentionS = one(t, "max_length", []uint64{unlimited, 1, 2, 4}), one(t, "retention", []uint32{0, 0, 6})
		o.KeepFinishedS, o.MaxFinished = s.keeping(t)
		s.addJobSettings(t, o)
		c.say(t, deleteQueue(q[0]))
		c.say(t, create)
	}
	steps := draw(t, "steps", 15, 40)
	rise := draw(t, "steps before level 3", 5, 2*steps)
	for i := range steps {
		if i == rise && c.model.level < 3 {
			c.say(t, raiseLevel(3))
		}
		c.say(t, s.namedJobCommand(t, one(t, "queue", []string{"a", "a", "a", "b"})))
	}
	c.compare(t, c.any(t))
}

func (s *speaker) namedJobCommand(t *rapid.T, queue string) *fsmpb.Command {
	message := func(queue string) *fsmpb.NewMessage {
		m := s.message(t, queue, fmt.Appendf(nil, "at %d", s.now))
		if m.Key == "" && draw(t, "with key", 0, 4) < 4 {
			m.Key, m.IfExists = "j1", s.ifExists(t, "j1")
		}
		return m
	}
	receipt := s.some(t)[0]
	if all := s.model.queues[queue].all(); len(all) > 0 && draw(t, "any receipt", 0, 3) < 3 {
		x := latest(t, "job", all)
		receipt = one(t, "by", []*fsmpb.Receipt{
			{Queue: s.model.queues[queue].id, Number: x.number, Delivery: max(1, x.deliveries)}, {Number: x.number},
			{Key: "j1", Group: x.group, Ended: s.atLevel3(t, "ended", 2)},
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
		c := &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{receipt}, Overflow: s.atLevel3(t, "overflow", 2)}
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

// limitRates replaces the queue a by one with rates, and lets many groups reach them while the settings change.
func (c *comparison) limitRates(t *rapid.T) {
	s, create := c.speaker, createQueue("a")
	if c.model.level < 3 {
		t.Skip("rate periods need cluster level 3")
	}
	o := create.GetCreateQueue().Settings
	o.Fifo, o.VisibilityTimeoutS, o.RatePeriodS = one(t, "fifo", []uint32{0, 0, 1}), 1, uint32(draw(t, "rate_period", 1, 4))
	o.MaxPerPeriodPerGroup, o.MaxPerPeriod = uint32(draw(t, "for a group", 1, 3)), one(t, "for all", []uint32{0, 0, 7})
	o.MaxPerSecond, o.MaxLeasedPerGroup = one(t, "max_per_second", []uint32{0, 0, 4}), one(t, "leases", []uint64{0, 0, 1})
	c.say(t, deleteQueue("a"))
	c.say(t, create)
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
			u := &fsmpb.UpdateQueue{Name: "a"}
			s.changeJobSettings(t, u)
			c.say(t, updateQueue(u))
		case n < 11:
			c.say(t, s.namedJobCommand(t, "a"))
		default:
			c.say(t, &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "a"}}})
		}
	}
	c.compare(t, c.any(t))
}
