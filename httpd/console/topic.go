package console

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// topicsRoute shows the subscribers of a topic, or the topics of a queue.
const topicsRoute = "/queue/topics"

// IsTopic reports whether the queue is a topic.
func (q *queue) IsTopic() bool { return q.Settings.GetTopic() != 0 }

// DeletedAfter returns how long a temporary queue stays without a consumer. It is 0 for a permanent one.
func (q *queue) DeletedAfter() time.Duration {
	return time.Duration(q.Settings.GetDeleteWhenIdleS()) * time.Second
}

// ShowsTopics reports whether the pages of a queue have the tab for subscriptions.
func (q *queue) ShowsTopics() bool {
	return len(q.Settings.GetTopics()) > 0 || q.page.Route == topicsRoute || slices.ContainsFunc(q.page.Queues, (*queue).IsTopic)
}

// flagBlockedTopics marks the topics that have a full blocking subscriber, as far as the user may see it.
func (p *page) flagBlockedTopics() {
	blockers := map[string]*queue{}
	for _, q := range p.queuesWith(func(q *queue) bool { return q.Flag == isFull }) {
		for _, topic := range q.Topics.GetBlocking() {
			blockers[topic] = q
		}
	}
	for _, q := range p.Queues {
		if q.Blocker = blockers[q.Name]; q.Blocker != nil {
			q.Flag = isBlocked
		}
	}
}

// pageOfTopic returns where to go instead of a page about messages that a topic cannot have, or an empty text.
func (p *page) pageOfTopic() string {
	q := p.Find(p.Query.Get("name"))
	if q == nil || !q.IsTopic() || !strings.HasPrefix(p.Route+"/", "/queue/") || p.Route == topicsRoute || p.Route == "/queue/settings" {
		return ""
	}
	return q.Link("")
}

// subscription is a row of the page. Name is the other side.
type subscription struct {
	Name                string
	Blocking, Temporary bool
	Queue               *queue // nil: it is temporary, or the user may not see it
}

func subscriptions(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	byName := map[string]*queue{}
	for _, q := range p.Queues {
		byName[q.Name] = q
	}
	var rows []subscription
	for _, name := range p.Queue.Settings.GetTopics() {
		rows = append(rows, subscription{Name: name, Blocking: slices.Contains(p.Queue.Topics.GetBlocking(), name), Queue: byName[name]})
	}
	if p.Queue.IsTopic() { // lists lack the subscribers
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: p.Queue.Name}}})
		if err != nil {
			return nil, err
		}
		for _, temporary := range []bool{false, true} {
			for _, s := range found.GetQueue().GetSubscribers() {
				if s.Temporary == temporary {
					rows = append(rows, subscription{s.Queue, s.Blocking, s.Temporary, byName[s.Queue]})
				}
			}
		}
	}
	return paged(p, "from", rows), nil
}

func createTopic(a *action) error {
	a.Title, a.Button = "New topic", "Create the topic"
	a.Text = "A topic stores nothing. It gives a copy of each message to every queue that subscribes."
	name := a.ask(field{Name: "name", Label: "Name", Hint: "Letters, digits, dots, hyphens and underscores."})
	order := a.ask(field{Name: "order", Label: "Order", Type: "radio", Value: "fair",
		Choices: []pair{{"fair", "Standard: for standard queues"}, {"fifo", "FIFO: for FIFO queues"}}})
	command := []string{"queue", "create", name, "--topic"}
	if order == "fifo" {
		command = append(command, "--fifo")
	}
	a.sends(http.MethodPost, "/v1/queues", object{"name": name, "topic": true, "fifo": order == "fifo"}, command...)
	a.done.Text, a.next = name+" is created", link(topicsRoute, "name", name)
	return nil
}

// subscribe starts on the page of a topic or of a queue, and asks for the other side.
func subscribe(a *action) error {
	p := a.page
	own, err := p.queueNamed(a.in.Get("queue"))
	if err != nil {
		return err
	}
	sides := func(other *queue) (q, topic *queue) {
		if own.IsTopic() {
			return other, own
		}
		return own, other
	}
	choice := field{Name: "other", Label: "Topic"}
	if own.IsTopic() {
		choice.Label = "Queue"
	}
	for _, other := range p.Queues {
		if p.canSubscribe(sides(other)) {
			choice.Options = append(choice.Options, pair{other.Name, other.Name})
		}
	}
	if len(choice.Options) == 0 && !a.in.Has(choice.Name) {
		return invalid("No other " + strings.ToLower(choice.Label) + " fits. Both must be FIFO or both standard, and you need " +
			"the rights manage on the queue and receive on the topic.")
	} else if len(choice.Options) > 0 {
		slices.SortFunc(choice.Options, func(a, b pair) int { return strings.Compare(a.Name, b.Name) })
		choice.Value = choice.Options[0].Name
	}
	other, err := p.queueNamed(a.ask(choice))
	if err != nil {
		return err
	}
	q, topic := sides(other)
	a.Title, a.Button, a.done.Text = "Subscribe "+q.Name+" to "+topic.Name+"?", "Subscribe", q.Name+" subscribes to "+topic.Name
	a.Text = "The queue gets a copy of each later message. The subscription is not blocking: beyond ten times its maximum length, the queue misses messages."
	if q.DeletedAfter() == 0 && p.Lacks("manage", topic.Name) == "" {
		a.Text = "The queue gets a copy of each later message. The subscription is blocking: while the queue is full, sends to the topic fail."
	}
	a.setsTopics(q, append(slices.Clone(q.Settings.GetTopics()), topic.Name))
	return nil
}

func (p *page) canSubscribe(q, topic *queue) bool {
	can := p.User.GetCan()
	return topic.IsTopic() && !q.IsTopic() && !q.IsLimiter() && topic.Settings.GetFifo() == q.Settings.GetFifo() &&
		!slices.Contains(q.Settings.GetTopics(), topic.Name) &&
		rights.MayAllow(can, fsmpb.Verb_MANAGE, q.Name) && rights.MayAllow(can, fsmpb.Verb_RECEIVE, topic.Name)
}

// setsTopics keeps the kind of the subscriptions that stay. If the user manages their topics, naming them would make them blocking.
func (a *action) setsTopics(q *queue, topics []string) {
	body, command := object{"topics": topics}, []string{"queue", "update", q.Name, "--topics", strings.Join(topics, ",")}
	nonblocking := slices.DeleteFunc(slices.Clone(q.Settings.GetTopics()), func(topic string) bool {
		return !slices.Contains(topics, topic) || slices.Contains(q.GetTopics().GetBlocking(), topic)
	})
	if len(nonblocking) > 0 {
		body["nonblocking_topics"] = nonblocking
		command = append(command, "--nonblocking-topics", strings.Join(nonblocking, ","))
	}
	a.updates(apiPath("queues", q.Name), q.SettingsVersion, body, command...)
}

// unsubscribe changes the side on whose page it starts, because the user may manage only that one.
func unsubscribe(a *action) error {
	own, err := a.page.queueNamed(a.in.Get("queue"))
	if err != nil {
		return err
	}
	name, topic := own.Name, a.in.Get("other")
	if own.IsTopic() {
		name, topic = topic, name
		a.sends(http.MethodPatch, apiPath("queues", topic), object{"remove_subscribers": []string{name}},
			"queue", "update", topic, "--remove-subscriber", name)
	} else {
		a.setsTopics(own, slices.DeleteFunc(slices.Clone(own.Settings.GetTopics()), func(t string) bool { return t == topic }))
	}
	a.Title, a.Button, a.Cancel = "End the subscription of "+name+" to "+topic+"?", "End the subscription", "Keep it"
	a.Text, a.Danger = "The queue keeps its messages. It never gets those that are sent while it does not subscribe.", true
	a.done.Text = name + " no longer subscribes to " + topic
	return nil
}

func deleteTopic(a *action) error {
	name := a.in.Get("queue")
	a.Title, a.Button, a.Cancel, a.Danger = "Delete the topic "+name+"?", "Delete "+name, "Keep it", true
	a.Text = "Sends to it will fail. End the subscriptions of permanent queues first. Temporary queues lose theirs."
	a.sends(http.MethodDelete, apiPath("queues", name), nil, "queue", "delete", name)
	a.done.Text, a.next = name+" is deleted", link("/queues")
	return nil
}
