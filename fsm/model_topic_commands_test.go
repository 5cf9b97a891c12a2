package fsm

import (
	"bytes"
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

func (s *speaker) topics(t *rapid.T) []string {
	return one(t, "topics", [][]string{{"t"}, {"u", "t"}, {"t"}, {"t", "u", "t"}, {"u"}, nil, {"missing"}, {"t", "a"}})
}

func deleteIdleQueue(id uint64) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteIdleQueue{DeleteIdleQueue: &fsmpb.DeleteIdleQueue{Id: id}}}
}

// listener can subscribe all queues, but does not manage the topics.
var listener = &fsmpb.Principal{ApiKey: hashOf("listener")}

// publishJobs subscribes the queues, and sends to topics. Entries have several commands, which share a budget.
func (c *comparison) publishJobs(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	c.say(t, createKey(listener, "manage a", "manage b", "manage c", "receive t", "send t"))
	for _, name := range sharedQueues {
		subscribe := updateQueue(&fsmpb.UpdateQueue{Name: name, Topics: &fsmpb.TopicList{Names: s.topics(t)}})
		subscribe.Principal = one(t, "by", []*fsmpb.Principal{s.users[0], listener})
		c.add(s.now, []*fsmpb.Command{subscribe})
	}
	for range draw(t, "steps", 10, 20) {
		var commands []*fsmpb.Command
		if rarely(t, "after a large batch", 5) {
			commands = append(commands, send("t", 6))
			commands[0].Principal = s.users[0]
			for i, m := range commands[0].GetSendMessage().Messages {
				m.Group, m.Content = "g1", fmt.Appendf(nil, "%d at %d", i, s.now)
			}
		}
		for range one(t, "commands", []int{2, 1, 5}) {
			commands = append(commands, s.topicCommand(t))
		}
		s.now += one(t, "pause", []int64{0, 10, 300, 1_000})
		c.add(s.now, commands)
	}
	c.check(t)
}

// published returns a message that a topic usually accepts.
func (s *speaker) published(t *rapid.T, topic string) *fsmpb.NewMessage {
	m := s.message(t, topic, one(t, "content", [][]byte{fmt.Appendf(nil, "at %d", s.now), []byte("same"), bytes.Repeat([]byte("large"), 300)}))
	if draw(t, "with other options", 0, 9) < 9 {
		m.IfExists, m.KeepS, m.Set = jobstate.ByWindow, nil, ""
	}
	return m
}

// topicCommand is the admin's unless it has a principal.
func (s *speaker) topicCommand(t *rapid.T) (c *fsmpb.Command) {
	topic, queue := one(t, "topic", []string{"t", "t", "u"}), one(t, "subscriber", []string{"a", "b", "a", "c"})
	step := one(t, "step", []string{
		"follow up", "schedule", "send", "subscribe", "end", "follow up", "send", "merged", "schedule", "end", "receive", "purge", "update", "any",
	})
	switch q := s.model.queues[queue]; {
	case q == nil:
		c = s.create(t, queue)
		c.Principal = one(t, "by", []*fsmpb.Principal{nil, listener})
	case s.model.queues[topic] == nil:
		c = s.create(t, topic)
	case step == "send":
		c = &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: s.send(t, topic)}}
		c.GetSendMessage().Messages = nil
		for range one(t, "messages", []int{1, 3, 6}) {
			c.GetSendMessage().Messages = append(c.GetSendMessage().Messages, s.published(t, topic))
		}
	case step == "follow up" && len(q.messages) > 0:
		d := &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{{Number: latest(t, "job", q.messages).number}}}
		for range draw(t, "follow-up jobs", 1, 4) {
			to := one(t, "to", []string{"t", "a", "u", "b", "t"})
			d.Send = append(d.Send, &fsmpb.QueuedMessage{Queue: to, Message: s.published(t, to)})
		}
		d.Overflow = rapid.Bool().Draw(t, "overflow")
		c = &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: d}}
	case step == "receive":
		c = receive(one(t, "from", []string{queue, queue, topic}), draw(t, "max", 1, 3))
	case step == "subscribe":
		c = updateQueue(&fsmpb.UpdateQueue{Name: queue, Topics: &fsmpb.TopicList{Names: s.topics(t)}})
		c.Principal = one(t, "by", []*fsmpb.Principal{nil, listener})
		c.GetUpdateQueue().NonblockingTopics = one(t, "not blocking", [][]string{nil, {"t"}, {"u"}})
	case step == "end":
		c = one(t, "end", []*fsmpb.Command{
			updateQueue(&fsmpb.UpdateQueue{Name: topic, RemoveSubscribers: []string{queue, "missing"}}), deleteIdleQueue(q.id),
			deleteQueue(topic), deleteIdleQueue(q.id), deleteQueue(queue), deleteIdleQueue(q.id + 1),
			updateQueue(&fsmpb.UpdateQueue{Name: queue, RemoveSubscribers: []string{"a"}}),
		})
	case step == "purge":
		purge := &fsmpb.PurgeQueue{Name: one(t, "purge", []string{queue, topic})}
		c = &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: purge}}
	case step == "schedule":
		c = s.scheduleCommand(t, topic)
		if r := c.GetCreateSchedule().GetSchedule(); r != nil {
			r.Message = s.published(t, topic)
		}
	case step == "update":
		c = updateQueue(s.update(t, topic))
	case step == "merged":
		c = s.merged(t, topic)
	default:
		c = s.namedJobCommand(t, queue)
	}
	if c.Principal == nil && c.GetFireSchedule().GetPlannedMs() == 0 && c.GetDeleteIdleQueue() == nil {
		c.Principal = s.users[0]
	}
	return c
}
