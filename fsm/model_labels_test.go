package fsm

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// These are the rules of the setting labels. The model has no index, only the work of its timer.

func textAttribute(name, value string) *fsmpb.Attribute {
	return &fsmpb.Attribute{Name: name, Value: &fsmpb.Attribute_StringValue{StringValue: value}}
}

var (
	orderValues  = []string{"1", "2", "", strings.Repeat("3", 256), strings.Repeat("4", 257)}
	regionValues = []string{"eu", "1"}
)

func (s *speaker) labels(t *rapid.T) []string {
	return slices.Clone(one(t, "labels", [][]string{{"order", "region"}, nil, {"order"}, {"group", "order", "region"}, nil, {"group"}}))
}

// withLabels gives some contents attributes. One of them has the name group, which makes it no label.
func withLabels(t *rapid.T, content []byte) []byte {
	if len(content) > 100 || !rarely(t, "attributes", 2) {
		return content
	}
	all := []*fsmpb.Attribute{
		textAttribute("group", "g1"), textAttribute("order", one(t, "order", orderValues)), textAttribute("region", one(t, "region", regionValues)),
	}
	return encode(&fsmpb.Content{Body: codec.ContentOf(content).Body, Attributes: one(t, "of these", [][]*fsmpb.Attribute{all[1:], all[1:2], all, all[2:]})})
}

// readLabels pays for the content of a job that sends others.
func (m *model) readLabels(q *modelQueue, x *modelMessage) {
	if len(q.settings.Labels) > 0 {
		m.copied += len(x.content)
	}
}

func (m *model) cannotReadLabels(q *modelQueue) bool {
	return len(q.settings.Labels) > 0 && m.copied >= m.budget.copiesBytes
}

// inherit returns a new message for the queue to with the labels of the job x in q. x can be nil.
func (m *model) inherit(kind string, q *modelQueue, x *modelMessage, to *modelQueue, n *fsmpb.NewMessage) *fsmpb.NewMessage {
	if x == nil {
		return n
	}
	if kind == "a copy" && n.Group == "" && slices.Contains(q.settings.Labels, "group") && slices.Contains(to.settings.Labels, "group") {
		n = proto.CloneOf(n)
		n.Group = x.group
	}
	for _, a := range codec.ContentOf(x.content).Attributes {
		content := codec.ContentOf(n.Content)
		isShared := a.Name != "group" && slices.Contains(q.settings.Labels, a.Name) && slices.Contains(to.settings.Labels, a.Name)
		hasOwn := slices.ContainsFunc(content.Attributes, func(own *fsmpb.Attribute) bool { return own.Name == a.Name })
		if isShared && !hasOwn && len(a.GetStringValue()) <= 256 {
			m.note("a child inherits a label", kind == "a child")
			m.note("a follow-up job inherits a label", kind == "a follow-up job")
			m.note("a compensation inherits a label", kind == "a compensation")
			m.note("a copy from a topic inherits a label", kind == "a copy")
			a.Inherited, n = true, proto.CloneOf(n)
			content.Attributes = append(content.Attributes, a)
			slices.SortFunc(content.Attributes, func(a, b *fsmpb.Attribute) int { return cmp.Compare(a.Name, b.Name) })
			n.Content = encode(content)
		}
	}
	return n
}

// sharedLabels returns a queue with only the labels that a topic and its subscriber both name.
func sharedLabels(topic, q *modelQueue) *modelQueue {
	isOther := func(label string) bool { return !slices.Contains(topic.settings.Labels, label) }
	return &modelQueue{settings: &fsmpb.QueueSettings{Labels: slices.DeleteFunc(slices.Clone(q.settings.Labels), isOther)}}
}

func (m *model) setLabels(q *modelQueue, labels []string) {
	if slices.Equal(q.settings.Labels, labels) {
		return
	}
	q.settings.Labels, q.indexedUpTo, q.indexFrom = labels, 0, m.sent+1
	if m.unplan(q, "labels"); len(labels) > 0 && len(q.messages)+len(q.finished) > 0 {
		m.wakeBy(q, "labels", m.now)
	}
}

// withContents returns the open and finished jobs of a queue, oldest first.
func (q *modelQueue) withContents() []*modelMessage {
	jobs := slices.DeleteFunc(slices.Concat(q.messages, q.finished), func(x *modelMessage) bool { return x.place == "moved" })
	slices.SortFunc(jobs, func(a, b *modelMessage) int { return cmp.Compare(a.number, b.number) })
	return jobs
}

// labelsDue indexes the older jobs of one turn. A large one counts as several.
func (m *model) labelsDue(q *modelQueue) (work int, more bool) {
	m.unplan(q, "labels")
	for _, x := range q.withContents() {
		if x.number < q.indexedUpTo || x.number >= q.indexFrom {
			continue
		}
		if work >= m.budget.duePerTurn {
			m.note("older jobs need several turns for their labels", true)
			q.indexedUpTo = x.number
			return work, true
		}
		work += 1 + len(x.content)*m.budget.duePerEntry/m.budget.expiredBytes
	}
	return work, false
}

// wantLabels compares the candidates for a filter with a scan of the model. A complete index of the
// filter's only label has no other candidates.
func (m *model) wantLabels(t *rapid.T, f *FSM) {
	v := f.View()
	defer v.Close()
	order, region := textAttribute("order", one(t, "order", orderValues)), textAttribute("region", one(t, "region", regionValues))
	filters := []*fsmpb.MessageFilter{
		{Group: "g1"}, {Attributes: []*fsmpb.Attribute{order}}, {Attributes: []*fsmpb.Attribute{textAttribute("group", "g1")}},
		{Attributes: []*fsmpb.Attribute{order, region}}, {Group: "g2", Attributes: []*fsmpb.Attribute{region}},
	}
	after := m.sent * uint64(draw(t, "tenths before the cursor", 0, 9)) / 10
	for name, q := range m.queues {
		for i, filter := range filters {
			var got, want []uint64
			v.ScanCandidates(f.state.queues[name].Rec, filter, after, func(number uint64, _ []byte) bool {
				got = append(got, number)
				return true
			})
			for _, x := range q.withContents() {
				if x.number > after && x.hasLabels(filter) {
					want = append(want, x.number)
				}
			}
			isExact := i < 2 && slices.Contains(q.settings.Labels, []string{"group", "order"}[i]) && q.timers["labels"] == 0
			if !isExact {
				got = slices.DeleteFunc(got, func(number uint64) bool { return number > after && !slices.Contains(want, number) })
			}
			if !slices.Equal(got, want) {
				t.Fatalf("after %d, %s has the jobs %v for %v, and the model has %v", after, name, got, filter, want)
			}
		}
	}
}

func (x *modelMessage) hasLabels(f *fsmpb.MessageFilter) bool {
	for _, wanted := range f.Attributes {
		isIt := func(a *fsmpb.Attribute) bool {
			return a.Name == wanted.Name && a.GetStringValue() == wanted.GetStringValue()
		}
		if !slices.ContainsFunc(codec.ContentOf(x.content).Attributes, isIt) {
			return false
		}
	}
	return f.Group == "" || f.Group == x.group
}

// relabel changes the labels of queues that have jobs, and moves jobs while the timer indexes them.
func (c *comparison) relabel(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	for range draw(t, "changes", 1, 3) {
		queue := one(t, "queue", sharedQueues)
		var jobs []*fsmpb.NewMessage
		for range draw(t, "jobs", 1, 12) {
			jobs = append(jobs, s.message(t, queue, withBody("labelled").Content))
		}
		c.say(t, sendAll(queue, jobs...))
		c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: queue, Labels: &fsmpb.LabelList{Names: s.labels(t)}}))
		for range draw(t, "moves", 0, 3) {
			if all := c.model.jobs(); len(all) > 0 {
				from, x := c.model.locate(one(t, "job", all).number)
				move := &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: x.number}, Queue: one(t, "to", sharedQueues)}
				returns := &fsmpb.ReturnMessage{Queue: c.model.nameOf(from), Returns: []*fsmpb.MessageReturn{move}}
				c.say(t, &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: returns}})
			}
		}
		c.check(t)
	}
}
