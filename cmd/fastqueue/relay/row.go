package relay

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// maxRejectionBytes limits the error in a row, which can quote the names of its attributes.
const maxRejectionBytes = 1000

// row is a locked row of the table.
type row struct {
	id           string
	seq          int64
	size         int64 // of body and attributes, which are left out above maxRowBytes
	body         string
	attributes   []byte // JSON, or nil
	group        string
	priority     int
	delaySeconds *int32 // nil: the delay of the queue

	message   client.Message
	options   *sendOptions // nil: the row is not of a job type
	blocksKey bool         // it waits for a reason that other keys may not have
	confirmed bool
	rejection string

	// Of an action
	mustWait     bool   // for an earlier row of its key
	unsentBefore string // ID of an earlier row of its key that needs an operator; empty: none
}

func (r *row) reject(reason string) {
	r.rejection = strings.ToValidUTF8(reason[:min(len(reason), maxRejectionBytes)], "?")
}

// parse sets the message. It checks only what cannot be put into a request, and the nodes check the rest.
func (r *row) parse() (err error) {
	switch {
	case r.size > maxRowBytes:
		return fmt.Errorf("%s: body and attributes have %d bytes, and the limit is %d", errcode.MessageTooLong, r.size, limits.MaxMessageBytes)
	case !utf8.ValidString(r.body) || !utf8.ValidString(r.group):
		return errors.New("invalid: body and message_group must be UTF-8")
	case r.delaySeconds != nil && *r.delaySeconds < 0:
		return fmt.Errorf("invalid: delay_seconds must be 0 or more; this is %d", *r.delaySeconds)
	}
	r.message = client.Message{Body: r.body, Key: r.id, Group: r.group, Priority: r.priority}
	if r.delaySeconds != nil {
		if r.message.Delay = time.Duration(*r.delaySeconds) * time.Second; r.message.Delay == 0 {
			r.message.Delay = -1 // not the delay of the queue
		}
	}
	if r.attributes != nil {
		r.message.Attributes, err = r.parseAttributes(r.attributes)
	}
	if err == nil && r.options != nil {
		return r.checkAction()
	}
	return err
}

func (r *row) parseAttributes(text []byte) (map[string]client.Attribute, error) {
	var values map[string]jsontext.Value
	if json.Unmarshal(text, &values) != nil {
		return nil, errors.New(`invalid: attributes must be a JSON object, such as {"source": "shop"}`)
	}
	attributes := make(map[string]client.Attribute, len(values))
	for name, value := range values {
		var a client.Attribute
		// The client would send any other object as an empty string.
		if a.UnmarshalJSON(value) == nil && (value.Kind() == '"' || a.DataType != "" && (hasStringValue(value) || a.BinaryValue != nil)) {
			attributes[name] = a
		} else if name != optionsName || value.Kind() != '{' {
			return nil, fmt.Errorf("invalid: the attribute %+q must be a string, or an object with a DataType and a StringValue or BinaryValue", name)
		} else if err := r.parseOptions(value); err != nil {
			return nil, err
		}
	}
	return attributes, nil
}

func hasStringValue(attribute jsontext.Value) bool {
	var a struct {
		StringValue *string `json:",case:ignore"`
	}
	return json.Unmarshal(attribute, &a) == nil && a.StringValue != nil
}

// mayFailAlone reports whether a FIFO queue may reject the row and store the later ones of its batch.
func (r *row) mayFailAlone(q *client.QueueDetails) bool {
	return r.group == "" || r.priority != 0 || r.delaySeconds != nil || int64(len(r.body)+len(r.attributes)) > q.MaxMessageBytes
}

// mayNotFitSubscribers is like mayFailAlone for the limits that the settings of a topic do not show: the max_message_bytes of
// its subscribers, and the size of all copies.
func (r *row) mayNotFitSubscribers(q *client.QueueDetails) bool {
	return q.Topic && int64(len(r.body)+len(r.attributes)) > setting.Named("max_message_bytes").Min
}
