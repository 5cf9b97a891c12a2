package fsm

import (
	"bytes"
	"fmt"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Only the queues c and d become topics, because other actions must be able to replace a and b.

// addTopicSettings turns some new queues into topics, subscribers or temporary queues.
func (s *speaker) addTopicSettings(t *rapid.T, c *fsmpb.CreateQueue) {
	if c.Name == "c" && s.atLevel3(t, "topic", 3) {
		if c.Settings.Topic = 1; draw(t, "with other settings", 0, 4) < 4 {
			c.Settings = &fsmpb.QueueSettings{Topic: 1, Fifo: c.Settings.Fifo, DeduplicationWindowS: c.Settings.DeduplicationWindowS}
		}
		return
	}
	if s.atLevel3(t, "subscriber", 4) {
		c.Settings.Topics = s.topics(t)
	}
	if s.atLevel3(t, "temporary", 8) {
		c.Settings.DeleteWhenIdleS = uint32(MinIdle.Seconds())
	}
}

func (s *speaker) topics(t *rapid.T) []string {
	return one(t, "topics", [][]string{{"c"}, {"d", "c"}, {"c"}, {"c", "d", "c"}, {"d"}, nil, {"missing"}, {"c", "a"}})
}

func deleteIdleQueue(id uint64) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteIdleQueue{DeleteIdleQueue: &fsmpb.DeleteIdleQueue{Id: id}}}
}

// listener can subscribe the queues a, b and e, but does not manage the topics.
var listener = &fsmpb.Principal{ApiKey: hashOf("listener")}

// publishJobs replaces all queues by two topics and three small subscribers. Entries have several commands, which share a budget.
func (c *comparison) publishJobs(t *rapid.T) {
	s, fifo := c.speaker, one(t, "fifo", []uint32{0, 0, 1})
	if c.model.level < TopicsLevel {
		t.Skip("topics need cluster level 3")
	}
	key := &fsmpb.CreateAPIKey{Name: "listener", Hash: listener.ApiKey}
	for _, text := range []string{"manage a", "manage b", "manage e", "receive c", "send c"} {
		right, _ := ParseRight(text)
		key.Can = append(key.Can, right)
	}
	c.say(t, &fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: key}})
	for _, name := range []string{"a", "b", "e", "c", "d"} {
		c.say(t, deleteQueue(name))
	}
	c.say(t, s.newTopic(t, "c", fifo))
	c.say(t, s.newTopic(t, "d", one(t, "fifo of d", []uint32{fifo, fifo, fifo, fifo, 1 - fifo})))
	roomy := rapid.Bool().Draw(t, "roomy")
	for _, name := range []string{"a", "b", "e"} {
		create := s.newSubscriber(t, name, fifo)
		if roomy {
			create.GetCreateQueue().Settings.MaxLength = unlimited
		}
		c.add(s.now, []*fsmpb.Command{create})
	}
	for range draw(t, "steps", 10, 20) {
		var commands []*fsmpb.Command
		if roomy && rapid.Bool().Draw(t, "after a large batch") {
			commands = append(commands, send("c", 6))
			commands[0].Principal = s.users[0]
			for i, m := range commands[0].GetSendMessage().Messages {
				m.Group, m.Content = "g1", fmt.Appendf(nil, "%d at %d", i, s.now)
			}
		}
		for range one(t, "commands", []int{2, 1, 5}) {
			commands = append(commands, s.topicCommand(t, fifo))
		}
		s.now += one(t, "pause", []int64{0, 10, 300, 1_000})
		c.add(s.now, commands)
	}
	c.compare(t, c.any(t))
}

func (s *speaker) newTopic(t *rapid.T, name string, fifo uint32) *fsmpb.Command {
	c := createQueue(name)
	c.GetCreateQueue().Settings = &fsmpb.QueueSettings{
		Topic: 1, Fifo: fifo, DeduplicationWindowS: one(t, "window", []uint32{1, 4, 300}),
		DeduplicatePerGroup: fifo * uint32(draw(t, "per group", 0, 1)), DeduplicateContent: fifo * one(t, "by content", []uint32{0, 0, 1}),
	}
	return c
}

func (s *speaker) newSubscriber(t *rapid.T, name string, fifo uint32) *fsmpb.Command {
	c := createQueue(name)
	o := c.GetCreateQueue().Settings
	o.Fifo, o.VisibilityTimeoutS, o.Topics = fifo, 3, one(t, "topics", [][]string{{"c"}, {"d", "c"}})
	o.MaxLength, o.MaxMessageBytes = one(t, "max_length", []uint64{unlimited, 2, 5, 1}), one(t, "max_message_bytes", []uint32{0, 0, 1_024})
	o.DelayS, o.RetentionS = one(t, "delay", []uint32{0, 0, 2}), one(t, "retention", []uint32{0, 0, 4})
	o.DeleteWhenIdleS = one(t, "temporary", []uint32{0, 0, uint32(MinIdle.Seconds())})
	if c.Principal = s.users[0]; draw(t, "by the listener", 0, 2) == 2 {
		c.Principal, o.Topics = listener, o.Topics[len(o.Topics)-1:]
	}
	return c
}

// published returns a message that a topic usually accepts.
func (s *speaker) published(t *rapid.T, topic string) *fsmpb.NewMessage {
	m := s.message(t, topic, one(t, "content", [][]byte{fmt.Appendf(nil, "at %d", s.now), []byte("same"), bytes.Repeat([]byte("large"), 300)}))
	if draw(t, "with other options", 0, 9) < 9 {
		m.IfExists, m.KeepS, m.Set = byWindow, nil, ""
	}
	return m
}

// topicCommand is the admin's unless it has a principal.
func (s *speaker) topicCommand(t *rapid.T, fifo uint32) (c *fsmpb.Command) {
	topic, queue := one(t, "topic", []string{"c", "c", "d"}), one(t, "subscriber", []string{"a", "b", "a", "e"})
	step := one(t, "step", []string{
		"follow up", "schedule", "send", "subscribe", "end", "follow up", "send", "merged", "schedule", "end", "receive", "purge", "update", "any",
	})
	switch q := s.model.queues[queue]; {
	case q == nil:
		return s.newSubscriber(t, queue, fifo)
	case s.model.queues[topic] == nil:
		c = s.newTopic(t, topic, fifo)
	case step == "send":
		c = &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: s.send(t, topic)}}
		c.GetSendMessage().Messages = nil
		for range one(t, "messages", []int{1, 3, 6}) {
			c.GetSendMessage().Messages = append(c.GetSendMessage().Messages, s.published(t, topic))
		}
	case step == "follow up" && len(q.messages) > 0:
		d := &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{{Number: latest(t, "job", q.messages).number}}}
		for range draw(t, "follow-up jobs", 1, 4) {
			to := one(t, "to", []string{"c", "a", "d", "b", "c"})
			d.Send = append(d.Send, &fsmpb.QueuedMessage{Queue: to, Message: s.published(t, to)})
		}
		d.Overflow = rapid.Bool().Draw(t, "overflow")
		c = &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: d}}
	case step == "receive":
		c = receive(one(t, "from", []string{queue, queue, topic}), draw(t, "max", 1, 3))
	case step == "subscribe":
		c = updateQueue(&fsmpb.UpdateQueue{Name: queue, Topics: &fsmpb.TopicList{Names: s.topics(t)}})
		c.Principal = one(t, "by", []*fsmpb.Principal{nil, listener})
		if s.model.level >= 4 {
			c.GetUpdateQueue().NonblockingTopics = one(t, "not blocking", [][]string{nil, {"c"}, {"d"}})
		}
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
