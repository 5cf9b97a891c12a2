package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

const (
	topicsOfQueue = "topics of %d: %x"
	topicOfCopy   = "copy %d/%d from %s"
)

func (q *modelQueue) isTopic() bool { return q != nil && q.settings.Topic != 0 }

func (q *modelQueue) isTemporary() bool { return q != nil && q.settings.DeleteWhenIdleS != 0 }

func (m *model) blocks(q, topic *modelQueue) bool {
	return slices.Contains(q.topics.Blocking, m.nameOf(topic))
}

// subscribers returns the queues that name a topic, in the order of their names.
func (m *model) subscribers(topic *modelQueue) (all []*modelQueue) {
	for _, name := range slices.Sorted(maps.Keys(m.queues)) {
		if slices.Contains(m.queues[name].settings.Topics, m.nameOf(topic)) {
			all = append(all, m.queues[name])
		}
	}
	return all
}

// unlessEmpty hides whether a record has ever had the part for topics.
func unlessEmpty(topics *fsmpb.QueueTopics) *fsmpb.QueueTopics {
	if proto.Size(topics) == 0 {
		return nil
	}
	return proto.CloneOf(topics)
}

// fitsTopic reports whether all settings of a topic have an effect or their default.
func fitsTopic(s *fsmpb.QueueSettings) bool {
	rest := proto.CloneOf(s)
	rest.Topic, rest.Fifo, rest.MaxMessageBytes, rest.Tags, rest.DeployRecord, rest.Labels = 0, 0, 0, nil, nil, nil
	rest.DeduplicationWindowS, rest.DeduplicateContent, rest.DeduplicatePerGroup = 0, 0, 0
	return s.DeduplicationWindowS > 0 && hasOnlyDefaults(rest)
}

func hasOnlyDefaults(rest *fsmpb.QueueSettings) bool {
	for _, option := range setting.All {
		if option.Of(rest) == option.Default {
			option.Put(rest, 0)
		}
	}
	return proto.Size(rest) == 0
}

// cannotSubscribe returns why a queue cannot have the topics of its next settings. It had the others before.
func (m *model) cannotSubscribe(by *modelCaller, before []string, next *fsmpb.QueueSettings) *fsmpb.Result {
	if code := contradicts(next); code != "" {
		return coded(code)
	}
	for _, name := range slices.Sorted(slices.Values(next.Topics)) {
		switch topic := m.queues[name]; {
		case slices.Contains(before, name):
		case by.lacks(fsmpb.Verb_RECEIVE, name) != nil:
			return by.lacks(fsmpb.Verb_RECEIVE, name)
		case topic == nil:
			return coded(errcode.QueueNotFound)
		case !topic.isTopic(), by.distrusts(topic), topic.settings.Fifo != next.Fifo:
			return coded(errcode.Invalid)
		case next.DeleteWhenIdleS == 0 && by.lacks(fsmpb.Verb_MANAGE, name) == nil:
			if len(m.blockers(topic)) >= m.budget.subscribers || len(m.subscribers(topic)) >= 2*m.budget.subscribers {
				return coded(errcode.LimitReached)
			}
		case len(m.subscribers(topic)) >= m.budget.subscribers:
			return coded(errcode.LimitReached)
		}
	}
	return nil
}

// subscribe replaces the topics of a queue. A blocking subscription that goes on stays so. by is nil if nobody has named them.
func (m *model) subscribe(by *modelCaller, q *modelQueue, topics []string) {
	blocked := q.topics.Blocking
	q.settings.Topics, q.topics.Blocking = slices.Compact(slices.Sorted(slices.Values(topics))), nil
	for _, name := range q.settings.Topics {
		if slices.Contains(blocked, name) || by != nil && !q.isTemporary() && by.lacks(fsmpb.Verb_MANAGE, name) == nil {
			q.topics.Blocking = append(q.topics.Blocking, name)
		}
	}
}

// unsubscribe ends the subscriptions to a topic of the queues with these names.
func (m *model) unsubscribe(topic *modelQueue, names []string) {
	for _, q := range m.subscribers(topic) {
		if slices.Contains(names, m.nameOf(q)) {
			q.changedMS = m.now
			m.subscribe(nil, q, slices.DeleteFunc(slices.Clone(q.settings.Topics), func(name string) bool { return m.queues[name] == topic }))
		}
	}
}

// publish gives each message to all subscribers that can take it, or to none if a blocking one cannot.
func (m *model) publish(by *modelCaller, topic *modelQueue, messages []*fsmpb.NewMessage, parent *modelMessage) *fsmpb.Result {
	isFollowUp := parent != nil
	result, subscribers := &fsmpb.SendResult{Queue: topic.id, First: m.sent + 1}, m.subscribers(topic)
	m.sent += uint64(len(messages))
	for i, n := range messages {
		isFull := func(q *modelQueue) bool {
			return m.blocks(q, topic) && (m.isTooLongFor(q, n) || m.isAtWorkersLimit(q, n))
		}
		if !isFollowUp && len(subscribers) > 0 && m.copied >= m.budget.copiesBytes {
			result.Error = &fsmpb.Error{Code: "busy"}
			break
		}
		code := m.unsendable(topic, n)
		if code == "" {
			if first, _ := m.existing(topic, n, nil); first != 0 {
				result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Duplicate: first})
				continue
			}
			code = m.cannotCopy(topic, n)
		}
		if err := by.mayNotContinue(n); code == "" && err != nil {
			result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Error: err})
			continue
		}
		if code == "" && !isFollowUp && (m.quotaRejects(by, topic, n, nil) || slices.ContainsFunc(subscribers, isFull)) {
			code = errcode.QueueFull
		}
		if code != "" {
			result.Exceptions = append(result.Exceptions, &fsmpb.SendException{Index: uint32(i), Error: &fsmpb.Error{Code: code}})
			continue
		}
		m.takeKey(topic, topic.keyOf(n), result.First+uint64(result.Stored), topic.settings.DeduplicationWindowS)
		if !isFollowUp {
			m.listened = 0
		}
		m.copy(by, topic, n, parent)
		result.Stored++
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: result}}
}

func (m *model) copiesBytes(topic *modelQueue, n *fsmpb.NewMessage) int {
	return len(m.subscribers(topic)) * max(1_024, len(n.Content))
}

// cannotCopy returns an error code if the copies are too large, or if a blocking subscriber rejects its own.
func (m *model) cannotCopy(topic *modelQueue, n *fsmpb.NewMessage) (code string) {
	if m.requiredBytes(topic, n) > m.budget.copiesBytes {
		return errcode.MessageTooLong
	}
	for _, q := range m.subscribers(topic) {
		if m.blocks(q, topic) {
			code = cmp.Or(code, m.unsendable(q, n))
		}
	}
	return code
}

func (m *model) copy(by *modelCaller, topic *modelQueue, n *fsmpb.NewMessage, parent *modelMessage) {
	m.copied += m.copiesBytes(topic, n)
	if topic.topics.Published++; len(m.subscribers(topic)) == 0 {
		topic.topics.Unheard++
	}
	served := m.servedListeners(topic, n, func(q *modelQueue) int { return len(q.messages) }, &m.listened)
	for _, q := range m.subscribers(topic) {
		if m.blocks(q, topic) || served[q] {
			m.push(by.id, q, m.inherit("a copy", m.sendingIn, parent, sharedLabels(topic, q), n), "", nil, nil).topic = m.nameOf(topic)
		} else if q.topics.Missed++; q.isTemporary() {
			topic.topics.Missed++
		}
	}
}

func (m *model) blockers(topic *modelQueue) []*modelQueue {
	return slices.DeleteFunc(m.subscribers(topic), func(q *modelQueue) bool { return !m.blocks(q, topic) })
}

// requiredBytes counts the copies that can make a message too long.
func (m *model) requiredBytes(topic *modelQueue, n *fsmpb.NewMessage) int {
	return len(m.blockers(topic)) * max(1_024, len(n.Content))
}

// servedListeners returns the subscribers that cannot block and take a copy. Permanent and old queues come first.
func (m *model) servedListeners(topic *modelQueue, n *fsmpb.NewMessage, length func(*modelQueue) int, used *int) map[*modelQueue]bool {
	served, all, size := map[*modelQueue]bool{}, m.subscribers(topic), max(1_024, len(n.Content))
	slices.SortFunc(all, func(a, b *modelQueue) int {
		return cmp.Or(cmp.Compare(a.settings.DeleteWhenIdleS, b.settings.DeleteWhenIdleS), cmp.Compare(a.id, b.id))
	})
	for _, q := range all {
		limit := int(q.settings.MaxLength)
		if !q.isTemporary() {
			limit *= 10
		}
		hasRoom := length(q) < limit && m.unsendable(q, n) == "" && !m.isAtWorkersLimit(q, n)
		if !m.blocks(q, topic) && hasRoom && *used+size <= m.budget.copiesBytes {
			served[q], *used = true, *used+size
		}
	}
	return served
}

// deleteIdleQueue never deletes a permanent queue, or one in which a consumer holds a lease.
func (m *model) deleteIdleQueue(id uint64) *fsmpb.Result {
	for _, q := range m.queues {
		if q.id == id && (!q.isTemporary() || q.count("leased") > 0) {
			return coded(errcode.QueueInUse)
		} else if q.id == id {
			return m.deleteQueue(q)
		}
	}
	return coded(errcode.QueueNotFound)
}

func (q *modelQueue) topicLines() []string {
	lines := []string{fmt.Sprintf(topicsOfQueue, q.id, encode(q.topics))}
	for _, x := range q.messages {
		if x.topic != "" {
			lines = append(lines, fmt.Sprintf(topicOfCopy, q.id, x.number, x.topic))
		}
	}
	return lines
}

// wantTopics compares the lists that replicas keep only in memory.
func (m *model) wantTopics(t *rapid.T, f *FSM) {
	v := f.View()
	defer v.Close()
	temporary := map[string]TemporaryQueue{}
	for name, q := range m.queues {
		want := &fsmpb.QueueInfo{}
		for _, one := range m.subscribers(q) {
			want.Subscribers = append(want.Subscribers, &fsmpb.Subscriber{Queue: m.nameOf(one), Blocking: m.blocks(one, q), Temporary: one.isTemporary()})
		}
		if got := (&fsmpb.QueueInfo{Subscribers: v.Queue(name).Subscribers}); !proto.Equal(got, want) {
			t.Fatalf("%s has {%v}, in the model {%v}", name, got, want)
		}
		if q.isTemporary() {
			temporary[name] = TemporaryQueue{ID: q.id, Idle: limits.MinIdle}
		}
		if m.wantNeeds(t, f, name); f.HasLeases(name) != (q.count("leased") > 0) {
			t.Fatalf("%s has leases: %t, the model counts %d", name, f.HasLeases(name), q.count("leased"))
		}
	}
	if got := f.TemporaryQueues(); !maps.Equal(got, temporary) {
		t.Fatalf("the temporary queues are %v, in the model %v", got, temporary)
	}
}
