package sqs

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// maxDelay is the longest DelaySeconds of SQS.
const maxDelay = 900

// queueInput is the part of the input that names the queue.
type queueInput struct {
	QueueURL string `json:"QueueUrl"`
}

func (q *queueInput) queueURL() string { return q.QueueURL }

// newMessage is what a producer sets of a message.
type newMessage struct {
	Body       string               `json:"MessageBody"`
	Delay      integer              `json:"DelaySeconds"`
	Attributes map[string]attribute `json:"MessageAttributes" flat:"MessageAttribute,Name,Value"`
	System     map[string]attribute `json:"MessageSystemAttributes" flat:"MessageSystemAttribute,Name,Value"`
	Key        *string              `json:"MessageDeduplicationId"`
	Group      *string              `json:"MessageGroupId"`
}

// encode validates a message. The state machine checks what depends on the settings of the queue.
func (m *newMessage) encode(c *call) (*fsmpb.NewMessage, error) {
	if m.Body == "" {
		return nil, missingParameter("MessageBody")
	}
	if !isValidText(m.Body) {
		return nil, invalidContents()
	}
	out := &fsmpb.NewMessage{}
	delay, err := m.Delay.between("DelaySeconds", 0, maxDelay, 0, "DelaySeconds must be >= 0 and <= 900.")
	if err != nil {
		return nil, err
	}
	switch fifo := isFIFO(c.queue); {
	case fifo && delay > 0: // the grammar is that of SQS
		return nil, invalidValue(m.Delay.text, "DelaySeconds", "The request include parameter that is not valid for this queue type.")
	case fifo && m.Group == nil:
		return nil, missingParameter("MessageGroupId")
	case !fifo && m.Key != nil:
		return nil, invalidValue(*m.Key, "MessageDeduplicationId", "The request includes a parameter that is not valid for this queue type.")
	case !fifo && m.Delay.given:
		out.DelayS = new(uint32(delay))
	}
	if out.Group, err = label("MessageGroupId", m.Group); err != nil {
		return nil, err
	}
	if out.Key, err = label("MessageDeduplicationId", m.Key); err != nil {
		return nil, err
	}
	system := m.System
	if trace := c.HTTP.Header.Get("X-Amzn-Trace-Id"); trace != "" && len(system) == 0 {
		system = map[string]attribute{traceHeader: {DataType: "String", StringValue: &trace}}
	}
	attributes, err := attributesOf(m.Attributes, system)
	if err != nil {
		return nil, err
	}
	content := &fsmpb.Content{Body: m.Body, Attributes: attributes}
	if trace := system[traceHeader].StringValue; trace != nil && len(*trace) <= limits.MaxTraceHeaderBytes {
		content.TraceHeader = *trace
		content.Attributes = slices.DeleteFunc(attributes, func(a *fsmpb.Attribute) bool { return a.Name == traceAttribute })
	}
	if out.Content, err = content.MarshalVT(); err != nil {
		return nil, fmt.Errorf("encode message: %w", err)
	}
	return out, nil
}

// size returns how many bytes count towards the limit.
func (m *newMessage) size() int {
	n := len(m.Body)
	for name, a := range m.Attributes {
		n += len(name) + len(a.DataType) + len(a.BinaryValue)
		if a.StringValue != nil {
			n += len(*a.StringValue)
		}
	}
	return n
}

// label checks a MessageGroupId or a MessageDeduplicationId.
func label(parameter string, text *string) (string, error) {
	if text == nil {
		return "", nil
	}
	valid := len(*text) > 0 && len(*text) <= limits.MaxGroupBytes
	for i := range len(*text) {
		valid = valid && (*text)[i] > ' ' && (*text)[i] <= '~'
	}
	if !valid {
		return "", invalidValue(*text, parameter, parameter+" can only include alphanumeric and punctuation characters. 1 to 128 in length.")
	}
	return *text, nil
}

// isValidText reports whether a text has only the characters that SQS and XML allow.
func isValidText(text string) bool {
	for _, r := range text {
		if !isValidCharacter(r) {
			return false
		}
	}
	return utf8.ValidString(text)
}

func isValidCharacter(r rune) bool {
	return r >= 0x20 && r != 0xFFFE && r != 0xFFFF || r == '\t' || r == '\n' || r == '\r'
}

func invalidContents() *Error {
	return &Error{Type: "InvalidMessageContents", Message: "Invalid characters found. Valid unicode characters are " +
		"#x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF"}
}

// sentMessage describes a message that was stored, or an earlier one with the same MessageDeduplicationId. The sums are always
// those of the request.
type sentMessage struct {
	ID               string `json:"MessageId"`
	MD5              string `json:"MD5OfMessageBody"`
	MD5OfAttributes  string `json:"MD5OfMessageAttributes,omitzero"`
	MD5OfSystem      string `json:"MD5OfMessageSystemAttributes,omitzero"`
	SequenceOfNumber string `json:"SequenceNumber,omitzero"`
}

func (c *call) sent(m *newMessage, number uint64) sentMessage {
	out := sentMessage{
		ID: jobid.Format(number), MD5: md5OfText(m.Body), MD5OfAttributes: md5OfAttributes(m.Attributes), MD5OfSystem: md5OfAttributes(m.System),
	}
	if isFIFO(c.queue) {
		out.SequenceOfNumber = sequenceNumber(number)
	}
	return out
}

// sequenceNumber returns the position of a message in a FIFO queue. SQS uses 20 digits, and some clients compare them as text.
func sequenceNumber(number uint64) string {
	return fmt.Sprintf("%020s", strconv.FormatUint(number, 10))
}

type sendMessageInput struct {
	queueInput
	newMessage
}

func sendMessage(ctx context.Context, c *call, in *sendMessageInput) (any, error) {
	if in.size() > limits.MaxMessageBytes {
		return nil, tooLong(limits.MaxMessageBytes)
	}
	m, err := in.encode(c)
	if err != nil {
		return nil, err
	}
	results, err := c.send(ctx, []*fsmpb.NewMessage{m})
	if err != nil {
		return nil, err
	}
	if results[0].err != nil {
		return nil, results[0].err
	}
	return c.sent(&in.newMessage, results[0].number), nil
}

func tooLong(limit int) *Error {
	return invalidParameter("One or more parameters are invalid. Reason: Message must be shorter than %d bytes.", limit)
}

// sendResult is the result for one message.
type sendResult struct {
	number uint64
	err    error
}

// send proposes messages as one command and returns a result for each.
func (c *call) send(ctx context.Context, messages []*fsmpb.NewMessage) ([]sendResult, error) {
	send := &fsmpb.SendMessage{Queue: c.queue, Messages: messages, NeedsKeys: isFIFO(c.queue)}
	result, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: send}})
	if err != nil {
		return nil, err
	}
	results := make([]sendResult, 0, len(messages))
	for _, m := range fsm.SentMessages(result.GetSend(), len(messages)) {
		r := sendResult{number: m.Number}
		if e := rejection(m.Error, c); e != nil {
			r.err = e
		}
		results = append(results, r)
	}
	return results, nil
}
