package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// SendOptions override the declaration for one send. client.Message explains them.
type SendOptions struct {
	Key, Group, Set string
	IfExists        client.IfExists
	Delay, Keep     time.Duration
	ReadyAt         time.Time
	Priority        int

	// Attributes are set as in &app.Attributes{"source": client.StringAttribute("shop")}.
	// The pointer keeps the options comparable.
	Attributes *Attributes
}

// Attributes travel next to a payload. The handler finds them in client.Delivery.Attributes.
type Attributes map[string]client.Attribute

// sender is what job types and topics share.
type sender[In any] struct {
	*queue
	key, group func(In) string
	ifExists   client.IfExists
	debounce   time.Duration
}

// Queue returns the full name of the queue, for the methods of client.Client.
func (s sender[In]) Queue() string { return s.name }

// Message returns the message that Send would send, for the methods of client.Client.
func (s sender[In]) Message(in In, options ...SendOptions) (client.Message, error) {
	if err := validate(&in); err != nil {
		return client.Message{}, fmt.Errorf("invalid payload for %s: %w", s.name, err)
	}
	o := optional(options)
	body, attributes := partsOf(&in)
	m, err := client.JSONMessage(orEmpty(body))
	m.Attributes = map[string]client.Attribute{}
	if o.Attributes != nil {
		maps.Copy(m.Attributes, *o.Attributes)
	}
	for name, value := range attributes {
		m.Attributes[name] = client.StringAttribute(*value)
	}
	m.Delay, m.ReadyAt, m.Keep, m.Priority, m.Set = o.Delay, o.ReadyAt, o.Keep, o.Priority, o.Set
	m.Key, m.Group, m.IfExists = o.Key, o.Group, cmp.Or(o.IfExists, s.ifExists)
	if s.schedule != nil && m.Key == "" && m.Body == "null" { // no overlap with a planned run
		m.Key, m.IfExists = "cron", cmp.Or(m.IfExists, client.IfExistsIgnore)
	}
	if m.Delay == 0 && m.ReadyAt.IsZero() {
		m.Delay = s.debounce
	}
	err = cmp.Or(err, checkUnit("Delay", o.Delay), checkUnit("Keep", o.Keep),
		s.derive(&m.Key, "Key", s.key, in), s.derive(&m.Group, "Group", s.group, in))
	if err == nil && !s.isTopic && (m.Key == "") != (m.IfExists == "") {
		err = errors.New(keyRule)
	}
	return m, err
}

func (s sender[In]) derive(field *string, option string, from func(In) string, in In) error {
	if *field == "" && from != nil {
		*field = from(in)
		if *field == "" {
			return fmt.Errorf("the %s function of %s has returned an empty string", option, s.name)
		}
	}
	return nil
}

// checkUnit rejects a number of seconds that lacks its unit.
func checkUnit(option string, d time.Duration) error {
	if d > 0 && d < time.Millisecond {
		return fmt.Errorf("%s is %s: give it a unit, as in %d * time.Second", option, d, d)
	}
	return nil
}

func (s sender[In]) messages(items []In, options ...SendOptions) (all []client.Message, err error) {
	all = make([]client.Message, len(items))
	for i, in := range items {
		if all[i], err = s.Message(in, options...); err != nil {
			return nil, fmt.Errorf("item %d: %w", i, err)
		}
	}
	return all, nil
}

// checkSharedKey refuses payloads that the cluster would drop, because SendOptions has given them the key of another one.
func checkSharedKey(messages []client.Message, key string) error {
	if key == "" {
		return nil
	}
	bodies := map[string]string{}
	for _, m := range messages {
		isDeduplicated := m.IfExists == "" || m.IfExists == client.IfExistsIgnore || m.IfExists == client.IfExistsOnce
		if first, ok := bodies[m.Group]; ok && first != m.Body && isDeduplicated {
			return errors.New("SendBatch gives one Key to different payloads, so only the first would run: " +
				"declare Options.Key, or send each with its own")
		}
		bodies[m.Group] = m.Body
	}
	return nil
}

// FollowUp sends exactly once: when the job d succeeds, or inside a step when that step is saved.
func (s sender[In]) FollowUp(ctx context.Context, d client.Delivery, in In, o ...SendOptions) error {
	m, err := s.Message(in, o...)
	if err == nil {
		d.SendContext(ctx, s.name, m)
	}
	return err
}

func (s sender[In]) send(ctx context.Context, items []In, o []SendOptions) ([]client.EntryResult, error) {
	link := s.app.link.Load()
	c, noClient := link.client()
	messages, err := s.messages(items, o...)
	err = cmp.Or(err, checkSharedKey(messages, optional(o).Key))
	if err == nil && link.recorder != nil {
		return s.recordSends(ctx, link.recorder, messages...)
	}
	if err = cmp.Or(err, noClient); err != nil || len(items) == 0 {
		return nil, err
	}
	if apphook.IsReplay(ctx) {
		return make([]client.EntryResult, len(items)), nil
	}
	var sent []client.EntryResult
	err = s.whenPrepared(ctx, link, func() (err error) {
		sent, err = s.post(ctx, c, messages)
		return err
	})
	return sent, err
}

// whenPrepared creates missing queues before the first write, and after queue_not_found.
func (q *queue) whenPrepared(ctx context.Context, l *link, write func() error) error {
	for isRepeat := false; ; isRepeat = true {
		if err := q.prepare(ctx, l); err != nil {
			return advise(err)
		}
		switch err := write(); {
		case !hasCode(err, client.CodeQueueNotFound) || client.OutcomeOf(err) == client.Unknown:
			return advise(err)
		case q.isRemote:
			return fmt.Errorf("%s: another program creates it, so start its worker or run its sync: %w", q.name, err)
		case isRepeat:
			return err
		}
		l.ready.Delete(q)
	}
}

func (q *queue) post(ctx context.Context, c *client.Client, m []client.Message) ([]client.EntryResult, error) {
	if len(m) == 1 { // Send shares requests among goroutines
		sent, err := c.Send(ctx, q.name, m[0])
		return []client.EntryResult{{MessageID: sent.MessageID, Duplicate: sent.Duplicate}}, err
	}
	results, err := apphook.SendInBatches(ctx, c, q.name, m)
	return results.([]client.EntryResult), err
}

// Topic gives a copy of each message to the job types that have it in Options.On.
type Topic[In any] struct{ sender[In] }

// Send publishes a message at once. In a handler, use FollowUp.
func (t *Topic[In]) Send(ctx context.Context, in In, o ...SendOptions) error {
	return t.SendBatch(ctx, []In{in}, o...)
}

// SendBatch publishes any number of messages, as Job.SendBatch does. Its error names the failed ones.
func (t *Topic[In]) SendBatch(ctx context.Context, items []In, o ...SendOptions) error {
	_, err := t.send(ctx, items, o)
	return err
}
