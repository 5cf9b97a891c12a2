package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A topic is a queue that stores nothing. A send to it stores a copy in each subscriber, in the same command. If a blocking
// subscriber cannot take its copy, nobody gets one. Other subscribers miss the message instead (see topic_subscriber.go).

// TopicsLevel is the level of topics and temporary queues.
const TopicsLevel = 3

// topicSettings are the numbers and switches that have an effect in a topic.
var topicSettings = []string{"topic", "fifo", "max_message_bytes", "deduplication_window", "deduplicate_content", "deduplicate_per_group"}

// IsTopicSetting reports whether a number or a switch has an effect in a topic.
func IsTopicSetting(name string) bool { return slices.Contains(topicSettings, name) }

func (q *queue) isTopic() bool { return q.rec.Settings.GetTopic() != 0 }

func isTopic(q *queue) *fsmpb.Error { return &fsmpb.Error{Code: CodeIsTopic, Queue: q.rec.Name} }

// unfitForTopic returns an error if these are the settings of a topic, and one of them would have no effect.
func unfitForTopic(s *fsmpb.QueueSettings) *fsmpb.Error {
	switch {
	case s.GetTopic() == 0:
		return nil
	case s.DeduplicationWindowS == 0: // a key would last as long as its message
		return reject(CodeTopicWindow)
	case len(s.Topics) > 0:
		return &fsmpb.Error{Code: CodeTopicSetting, Queue: "topics"}
	case s.DeadLetterQueue != "":
		return &fsmpb.Error{Code: CodeTopicSetting, Queue: "dead_letter_queue"}
	}
	for _, setting := range QueueSettings {
		if value := setting.Of(s); value != 0 && value != setting.Default && !IsTopicSetting(setting.Name) {
			return &fsmpb.Error{Code: CodeTopicSetting, Queue: setting.Name}
		}
	}
	return nil
}

// publish is send for a topic. The messages get successive numbers, and their copies get later ones. If the copies of a message do
// not fit into this log entry, the result has CodeTooManyCopies for it and all that follow.
func (s *state) publish(by *caller, topic *queue, messages []*fsmpb.NewMessage, parent *message) *fsmpb.SendResult {
	r := &fsmpb.SendResult{Queue: topic.rec.Id, First: s.nextNumber}
	s.nextNumber += uint64(len(messages))
	for i, n := range messages {
		a, e := s.admitMessage(by, topic, n, parent)
		size := 0
		if e == nil {
			size, e = s.admitCopies(topic, n, parent != nil)
		}
		if e != nil {
			e.Index = uint32(i)
			r.Exceptions = append(r.Exceptions, e)
			continue
		}
		if parent == nil && size > 0 && !s.hasRoomForCopies(size) {
			r.Error = reject(CodeTooManyCopies)
			break
		}
		if s.copied += size; a.key != "" {
			s.takeKey(topic, &message{number: r.First + uint64(r.Stored), group: n.Group}, a.key, topic.rec.Settings.DeduplicationWindowS)
		}
		s.storeCopies(by, topic, n)
		r.Stored++
	}
	return r
}

// admitCopies returns the size of the copies of a message, or why nobody gets one. checkFollowUps has found room for a follow-up job.
func (s *state) admitCopies(topic *queue, n *fsmpb.NewMessage, isFollowUp bool) (int, *fsmpb.SendException) {
	blocking, size, err := s.checkCopies(topic, n)
	if err != nil {
		return 0, &fsmpb.SendException{Error: err}
	}
	for _, q := range blocking {
		if !isFollowUp && q.length() >= q.maxLength() {
			full := &fsmpb.Error{Code: CodeSubscriberFull, Count: q.length(), Limit: q.maxLength(), Queue: q.rec.Name}
			return 0, &fsmpb.SendException{Error: full}
		}
	}
	return size, nil
}

// checkCopies returns the blocking subscribers of a topic and the size of all copies of a message. It checks everything but room.
func (s *state) checkCopies(topic *queue, n *fsmpb.NewMessage) (blocking []*queue, size int, err *fsmpb.Error) {
	all := s.topics.subscribers[topic.rec.Name]
	if size = len(all) * max(len(n.Content), minCopyBytes); size > s.budget.copiesBytes {
		return nil, 0, copiesTooLarge(size, s.budget.copiesBytes)
	}
	for _, one := range all {
		if !one.Blocking {
			continue
		}
		if err := s.unsendable(one.q, n); err != nil { // the topic has checked the rest
			code := CodeCopyTooLate
			if err.Code == CodeMessageTooLong {
				code = CodeCopyTooLong
			}
			return nil, 0, &fsmpb.Error{Code: code, Count: err.Count, Limit: err.Limit, Queue: one.Queue}
		}
		blocking = append(blocking, one.q)
	}
	return blocking, size, nil
}

func copiesTooLarge(size, limit int) *fsmpb.Error {
	return &fsmpb.Error{Code: CodeCopiesTooLarge, Count: uint64(size), Limit: uint64(limit)}
}

// hasRoomForCopies reports whether this log entry can store more copies. After a no, it takes none at all, because a smaller
// message must not overtake.
func (s *state) hasRoomForCopies(size int) bool {
	if s.copied+size > s.budget.copiesBytes {
		s.copied = s.budget.copiesBytes
		return false
	}
	return true
}

// storeCopies gives a message to the subscribers of a topic.
func (s *state) storeCopies(by *caller, topic *queue, n *fsmpb.NewMessage) {
	all := s.topics.subscribers[topic.rec.Name]
	for _, one := range all {
		if one.Blocking || one.q.length() < one.q.maxLength() && s.unsendable(one.q, n) == nil {
			s.push(by.id, one.q, n, admission{topic: topic.rec.Name})
		} else {
			s.topicsOf(one.q).Missed++
		}
	}
	counts := s.topicsOf(topic)
	if counts.Published++; len(all) == 0 {
		counts.Unheard++
	}
	topic.activity.Sent++
}

// topicsOf returns the part of a queue record that the caller wants to change.
func (s *state) topicsOf(q *queue) *fsmpb.QueueTopics {
	if s.touch(q); q.rec.Topics == nil {
		q.rec.Topics = &fsmpb.QueueTopics{}
	}
	return q.rec.Topics
}
