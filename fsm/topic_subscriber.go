package fsm

import (
	"slices"
	"strings"
	"sync"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// A queue subscribes with its setting topics. A subscription is blocking if a caller with the right manage on the topic has named it
// for a permanent queue, so the right to listen is no right to stop the publishers. It then stays blocking until it ends,
// or until an update names it in nonblocking_topics.

// subscriber is a queue in the list of a topic.
type subscriber struct {
	*fsmpb.Subscriber // never changed
	q                 *queue
}

// topics has the subscribers of all topics, and the temporary queues. They are not stored, because load finds them again. The
// goroutine of the state needs the mutex only to write.
type topics struct {
	mu          sync.Mutex
	subscribers map[string][]subscriber // by the name of the topic, sorted
	temporary   map[string]TemporaryQueue
}

func newTopics() *topics {
	return &topics{subscribers: map[string][]subscriber{}, temporary: map[string]TemporaryQueue{}}
}

// subscribersOf is for views.
func (t *topics) subscribersOf(topic string) (all []*fsmpb.Subscriber) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.subscribers[topic] {
		all = append(all, one.Subscriber)
	}
	return all
}

func (f *FSM) subscribers(topic string) []*fsmpb.Subscriber {
	return f.topics.Load().subscribersOf(topic)
}

// listQueue adds a new or loaded queue to the lists of topics.
func (s *state) listQueue(q *queue) {
	s.relist(q, nil, q.Rec.Settings.GetTopics())
	s.listTemporary(q)
}

// unlistQueue undoes listQueue.
func (s *state) unlistQueue(q *queue) {
	s.relist(q, q.Rec.Settings.GetTopics(), nil)
	s.unlistTemporary(q)
}

// relist moves a queue from the subscribers of some topics to those of others.
func (s *state) relist(q *queue, before, after []string) {
	t := s.topics
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, topic := range slices.Concat(without(before, after), without(after, before)) {
		all, change := t.subscribers[topic], int32(1)
		i, found := slices.BinarySearchFunc(all, q.Rec.Name, func(one subscriber, name string) int { return strings.Compare(one.Queue, name) })
		if found {
			all, change = slices.Delete(all, i, i+1), -1
		} else {
			blocking := slices.Contains(q.Rec.Topics.GetBlocking(), topic)
			all = slices.Insert(all, i, subscriber{&fsmpb.Subscriber{Queue: q.Rec.Name, Blocking: blocking, Temporary: q.IsTemporary()}, q})
		}
		if t.subscribers[topic] = all; len(all) == 0 {
			delete(t.subscribers, topic)
		}
		if !q.IsTemporary() {
			s.needs.Add(topic, queuestate.NeedOfSubscriber, change)
		}
	}
}

// without returns the names that are not among the others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// checkTopics checks the subscriptions that new settings add. before is nil for a new queue.
func (s *state) checkTopics(by *access.Caller, before, next *fsmpb.QueueSettings) *fsmpb.Error {
	for _, name := range without(next.GetTopics(), before.GetTopics()) {
		topic, err := s.queueFor(by, fsmpb.Verb_RECEIVE, name)
		switch count := len(s.topics.subscribers[name]); {
		case err.GetCode() == errcode.QueueNotFound:
			return &fsmpb.Error{Code: errcode.TopicNotFound, Queue: name}
		case err != nil:
			return err
		case !topic.IsTopic():
			return &fsmpb.Error{Code: errcode.NotATopic, Queue: name}
		case by.Distrusts(topic.Rec):
			return &fsmpb.Error{Code: errcode.RegisteredQueue, Queue: name}
		case topic.Rec.Settings.Fifo != next.Fifo:
			return &fsmpb.Error{Code: errcode.TopicOrder, Queue: name}
		case !s.hasRoomForSubscriber(name, mayBlock(by, next, name)):
			return &fsmpb.Error{Code: errcode.TooManySubscribers, Count: uint64(count), Limit: uint64(s.budget.subscribers), Queue: name}
		}
	}
	return nil
}

// mayBlock reports whether a caller can make the subscription of a queue with these settings blocking.
func mayBlock(by *access.Caller, settings *fsmpb.QueueSettings, topic string) bool {
	return settings.DeleteWhenIdleS == 0 && by.May(fsmpb.Verb_MANAGE, topic)
}

// withBlocking returns the part of a queue record for new settings. named are the topics in the command, and nonblocking those
// that must not block. It changes old, which can be nil.
func withBlocking(by *access.Caller, old *fsmpb.QueueTopics, named, nonblocking []string, next *fsmpb.QueueSettings) *fsmpb.QueueTopics {
	var blocking []string
	for _, name := range without(next.GetTopics(), nonblocking) {
		if slices.Contains(named, name) && mayBlock(by, next, name) || slices.Contains(old.GetBlocking(), name) {
			blocking = append(blocking, name)
		}
	}
	if old == nil && len(blocking) == 0 {
		return nil
	} else if old == nil {
		old = &fsmpb.QueueTopics{}
	}
	old.Blocking = blocking
	return old
}

// putSettings gives a queue other settings, which have been checked.
func (s *state) putSettings(by *access.Caller, q *queue, named, nonblocking []string, next *fsmpb.QueueSettings) {
	s.touch(q)
	before, blocked := q.Rec.Settings, q.Rec.Topics.GetBlocking()
	q.Rec.Settings, q.Rec.ModifiedMs, q.Rec.Topics = next, s.Now, withBlocking(by, q.Rec.Topics, named, nonblocking, next)
	unchanged := without(without(before.GetTopics(), nonblocking), without(q.Rec.Topics.GetBlocking(), blocked))
	s.relist(q, before.GetTopics(), unchanged) // those that may have changed their kind join again
	s.relist(q, unchanged, next.GetTopics())
}

// unsubscribe ends a subscription if it exists. q can be nil.
func (s *state) unsubscribe(q *queue, topic string) {
	if q != nil && slices.Contains(q.Rec.Settings.GetTopics(), topic) {
		others := &fsmpb.TopicList{Names: without(q.Rec.Settings.Topics, []string{topic})}
		s.putSettings(&access.Caller{}, q, nil, nil, setting.Updated(q.Rec.Settings, &fsmpb.UpdateQueue{Topics: others}))
	}
}
