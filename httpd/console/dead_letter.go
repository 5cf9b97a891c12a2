package console

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// maxDeadQueues limits the queues whose dead letters one page reads.
const maxDeadQueues = 20

// cause is the dead letters of one queue that have the same error or group.
type cause struct {
	Key, Name string
	Queue     *queue
	Messages  []*message // from newest to oldest
	Condition string     // selects them; empty: no filter can
	Differs   bool       // the errors have one pattern, but other values
	isSample  bool       // the page has not read all dead letters
}

// sumUp groups dead letters by error, group or queue. The largest cause comes first.
func sumUp(messages []*message, by string) []*cause {
	causes := map[string]*cause{}
	for _, m := range messages {
		name, condition := "no error", ""
		switch {
		case by == "queue":
			name, condition = "all errors", "state:dead"
		case by == "group" && m.Message.Group == "":
			name = "no group"
		case by == "group":
			name, condition = m.Message.Group, "group:"+m.Message.Group
		default:
			if pattern := m.Reason().Pattern(); pattern != "" {
				name, condition = pattern, "error-pattern:"+pattern
			}
		}
		key := m.Queue.Name + " " + condition
		if causes[key] == nil {
			causes[key] = &cause{Key: fmt.Sprintf("%.6x", sha256.Sum256([]byte(key))), Name: name, Queue: m.Queue, Condition: condition}
		}
		causes[key].Messages = append(causes[key].Messages, m)
	}
	for _, c := range causes {
		if strings.HasPrefix(c.Condition, "error-pattern:") {
			c.nameByMessage()
		}
	}
	return slices.SortedFunc(maps.Values(causes), func(a, b *cause) int {
		return cmp.Or(cmp.Compare(len(b.Messages), len(a.Messages)), cmp.Compare(a.Key, b.Key))
	})
}

// nameByMessage replaces the pattern in the name by the error itself, if all jobs have the same one.
func (c *cause) nameByMessage() {
	text := query.ErrorMessage(c.Newest().Reason().text)
	c.Differs = slices.ContainsFunc(c.Messages, func(m *message) bool { return query.ErrorMessage(m.Reason().text) != text })
	if !c.Differs {
		c.Name = text
	}
}

// Newest returns the message that died last.
func (c *cause) Newest() *message { return c.Messages[0] }

// Oldest returns the message that died first.
func (c *cause) Oldest() *message { return c.Messages[len(c.Messages)-1] }

// Examples returns a few of the newest messages, or a page of them if no filter can list them.
func (c *cause) Examples() []*message {
	if c.Condition == "" {
		return first(pageRows, c.Messages)
	}
	return first(3, c.Messages)
}

// Conditions returns the filter for these messages, which includes that of the page.
func (c *cause) Conditions() []string {
	all := c.Queue.page.Conditions()
	if c.Condition != "" && !slices.Contains(all, c.Condition) {
		all = append(all, c.Condition)
	}
	return append(slices.DeleteFunc(all, func(text string) bool {
		name, _ := parseCondition(text)
		return name == "queue" || name == "state"
	}), "state:dead")
}

// Do returns the attributes of a button that acts on these messages, and on no other cause.
func (c *cause) Do(kind string) template.HTMLAttr {
	var pairs []string
	if !c.isSample {
		pairs = append(pairs, "all", fmt.Sprint(len(c.Messages)))
	}
	return c.Queue.page.DoAll(kind, c.Queue.Name, c.Conditions(), pairs...)
}

// Link returns the address of the list of these messages.
func (c *cause) Link() string { return c.Queue.Link("", each("q", c.Conditions())...) }

// each puts a name before each value.
func each(name string, values []string) (pairs []string) {
	for _, v := range values {
		pairs = append(pairs, name, v)
	}
	return pairs
}

// Spark draws when the messages died.
func (c *cause) Spark() template.HTML { return spark(c.Queue.page.deaths(c), "dead") }

// deaths counts dead letters for each minute of the last hour.
func (p *page) deaths(causes ...*cause) []float64 {
	minutes := make([]float64, 60)
	for _, c := range causes {
		for _, m := range c.Messages {
			if ago := max(0, p.Now.Unix()/60-m.SinceMs/60_000); ago < 60 {
				minutes[59-ago]++
			}
		}
	}
	return minutes
}

// trait is an attribute or a group that several messages have.
type trait struct {
	pair
	Count int
}

// Traits returns what most of the messages have in common.
func (c *cause) Traits() (traits []trait) {
	counts := map[pair]int{}
	for _, m := range c.Messages {
		for _, a := range append(m.Attributes(), pair{"group", m.Message.Group}) {
			counts[a]++
		}
	}
	for a, n := range counts {
		if n > 1 && a.Value != "" {
			traits = append(traits, trait{a, n})
		}
	}
	slices.SortFunc(traits, func(a, b trait) int {
		return cmp.Or(b.Count-a.Count, cmp.Compare(a.Name, b.Name), cmp.Compare(a.Value, b.Value))
	})
	return first(3, traits)
}

// queuesWithDead returns the queues whose dead letters the user may read. An empty name means all.
func (p *page) queuesWithDead(name string) []*queue {
	return p.queuesWith(func(q *queue) bool {
		return q.Dead > 0 && (name == "" || q.Name == name) && p.Lacks("receive", q.Name) == ""
	})
}

// DeadLetterQueues returns the queues to which the dead jobs of others move, unless they are empty.
func (p *page) DeadLetterQueues() []*queue {
	isTarget := map[string]bool{}
	for _, q := range p.Queues {
		isTarget[q.Settings.GetDeadLetterQueue()] = true
	}
	return p.queuesWith(func(q *queue) bool { return isTarget[q.Name] && q.Length() > 0 })
}

// LettersInstead returns the dead-letter queue of the page's queue, if it has jobs and an empty list
// could be taken to mean that nothing has failed. Otherwise it returns none.
func (p *page) LettersInstead() []*queue {
	f, err := filterOf(p.Conditions(), p.Now)
	if err != nil || len(p.Conditions()) > 0 && f.query.GetState() != fsmpb.MessageState_DEAD {
		return nil
	}
	name := p.Queue.Settings.GetDeadLetterQueue()
	return p.queuesWith(func(q *queue) bool { return q.Name == name && q.Length() > 0 })
}

func deadLetters(p *page) (any, error) {
	f, err := filterOf(p.Conditions(), p.Now)
	if err != nil {
		return nil, err
	}
	if f.query.State != nil && *f.query.State != fsmpb.MessageState_DEAD {
		return nil, invalid("This page lists only dead jobs. To filter by another state, open a queue.")
	}
	f.query.State = fsmpb.MessageState_DEAD.Enum()
	queues := p.queuesWithDead(f.queue)
	isSample := len(queues) > maxDeadQueues
	var all []*message
	for _, q := range first(maxDeadQueues, queues) {
		some, more, err := q.peek(f.query, nil, queryItems)
		if err != nil {
			return nil, err
		}
		all, isSample = append(all, some...), isSample || more != nil
	}
	by := p.Query.Get("by")
	if by != "queue" && by != "group" {
		by = "error"
	}
	causes := sumUp(all, by)
	for _, c := range causes {
		c.isSample = isSample
	}
	data := map[string]any{"Table": paged(p, "from", causes), "By": by, "IsSample": isSample, "Readable": len(p.queuesWithDead("")) > 0}
	if len(causes) == 0 {
		return data, nil
	}
	c := p.chart("New dead letters per minute", 60, wholeNumber,
		line{Name: clip(40, causes[0].Name), Class: "dead", Shape: "bars", values: p.deaths(causes[0])},
		line{Name: "all others", Class: "delayed", Shape: "bars", values: p.deaths(causes[1:]...)})
	c.Class, data["Chart"], data["Largest"] = "low alone", c, causes[0]
	if i := slices.IndexFunc(causes, func(c *cause) bool { return c.Key == cmp.Or(p.Query.Get("cause"), causes[0].Key) }); i >= 0 {
		data["Selected"] = causes[i]
	}
	return data, nil
}
