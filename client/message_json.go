package client

import (
	"encoding/json/v2"
	"fmt"
	"strconv"
	"time"
)

func newSendEntry(m Message) (entry, error) {
	e, err := newEntry("MessageBody", m.Body)
	if err != nil {
		return nil, err
	}
	if m.Set != "" {
		set, err := newEntry("Set", m.Set)
		if err != nil {
			return nil, err
		}
		e = append(append(set, ','), e...)
	}
	if m.Keep != 0 {
		e = append(entry(`"KeepSeconds":`+strconv.FormatInt(max(0, seconds(m.Keep)), 10)+","), e...)
	}
	if !m.ReadyAt.IsZero() {
		e = append(entry(`"ReadyAt":"`+m.ReadyAt.UTC().Format(time.RFC3339Nano)+`",`), e...)
	}
	if m.IfExists != "" {
		field, err := newEntry("IfExists", string(m.IfExists))
		if err != nil {
			return nil, err
		}
		e = append(append(field, ','), e...)
	}
	if m.Delay != 0 {
		e = e.withNumber("DelaySeconds", max(0, seconds(m.Delay)))
	}
	if m.Priority != 0 {
		e = e.withNumber("Priority", int64(m.Priority))
	}
	if e, err = e.withText("MessageGroupId", m.Group); err != nil {
		return nil, err
	}
	if e, err = e.withText("MessageDeduplicationId", m.Key); err != nil {
		return nil, err
	}
	if len(m.Attributes) == 0 {
		return e, nil
	}
	attributes, err := json.Marshal(m.Attributes)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	return append(append(e, `,"MessageAttributes":`...), attributes...), nil
}

// messageFields is the JSON of a message in a schedule, as in SendMessage.
type messageFields struct {
	Body       string               `json:"MessageBody"`
	Attributes map[string]Attribute `json:"MessageAttributes"`
	Delay      *int64               `json:"DelaySeconds"`
	ReadyAt    time.Time            `json:"ReadyAt"`
	Priority   int                  `json:"Priority"`
	Group      string               `json:"MessageGroupId"`
	Key        string               `json:"MessageDeduplicationId"`
	Keep       *int64               `json:"KeepSeconds"`
	Set        string               `json:"Set"`
	IfExists   IfExists             `json:"IfExists"`
}

// MarshalJSON writes the fields of SendMessage.
func (m Message) MarshalJSON() ([]byte, error) {
	e, err := newSendEntry(m)
	if err != nil {
		return nil, err
	}
	return append(append([]byte("{"), e...), '}'), nil
}

// UnmarshalJSON reads the fields of SendMessage.
func (m *Message) UnmarshalJSON(b []byte) error {
	var f messageFields
	if err := json.Unmarshal(b, &f); err != nil {
		return fmt.Errorf("message: %w", err)
	}
	*m = Message{Body: f.Body, Attributes: f.Attributes, ReadyAt: f.ReadyAt, Priority: f.Priority, Group: f.Group, Key: f.Key, Set: f.Set}
	m.Delay, m.Keep, m.IfExists = ownDuration(f.Delay), ownDuration(f.Keep), f.IfExists
	return nil
}

// ownDuration converts the seconds of a message. 0 becomes negative, because it does not mean the setting of the queue.
func ownDuration(seconds *int64) time.Duration {
	switch {
	case seconds == nil:
		return 0
	case *seconds == 0:
		return -1
	}
	return time.Duration(*seconds) * time.Second
}
