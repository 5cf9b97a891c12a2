package sqs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

type receiveInput struct {
	queueInput
	Max        integer  `json:"MaxNumberOfMessages"`
	Visibility integer  `json:"VisibilityTimeout"`
	Wait       integer  `json:"WaitTimeSeconds"`
	System     []string `json:"MessageSystemAttributeNames" flat:"MessageSystemAttributeName"`
	OldSystem  []string `json:"AttributeNames" flat:"AttributeName"` // earlier name of the same list
	Attributes []string `json:"MessageAttributeNames" flat:"MessageAttributeName"`
	AttemptID  *string  `json:"ReceiveRequestAttemptId"`
}

type receiveOutput struct {
	Messages []receivedMessage `json:"Messages,omitempty" flat:"Message"`
}

type receivedMessage struct {
	ID              string               `json:"MessageId"`
	Handle          string               `json:"ReceiptHandle"`
	MD5             string               `json:"MD5OfBody"`
	Body            string               `json:"Body"`
	System          map[string]string    `json:"Attributes,omitempty" flat:"Attribute,Name,Value"`
	MD5OfAttributes string               `json:"MD5OfMessageAttributes,omitzero"`
	Attributes      map[string]attribute `json:"MessageAttributes,omitempty" flat:"MessageAttribute,Name,Value"`
}

func receiveMessage(ctx context.Context, c *call, in *receiveInput) (any, error) {
	most, err := in.Max.between("MaxNumberOfMessages", 1, maxEntries, 1, "Must be between 1 and 10, if provided.")
	if err != nil {
		return nil, err
	}
	visibility, err := in.Visibility.between("VisibilityTimeout", 0, int64(limits.MaxVisibilityTimeout.Seconds()), 0, "Must be between 0 and 43200, if provided.")
	if err != nil {
		return nil, err
	}
	wait, err := in.Wait.between("WaitTimeSeconds", 0, int64(limits.MaxWait.Seconds()), -1, "Must be >= 0 and <= 20, if provided.")
	if err != nil {
		return nil, err
	}
	receive := &fsmpb.ReceiveMessage{Queue: c.queue, Max: uint32(most)}
	if in.Visibility.given {
		receive.VisibilityTimeoutS = proto.Uint32(uint32(visibility))
	}
	if isFIFO(c.queue) {
		if receive.AttemptId, err = label("ReceiveRequestAttemptId", in.AttemptID); err != nil {
			return nil, err
		}
	}
	received, err := c.Caller.Receive(ctx, &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}}, time.Duration(wait)*time.Second)
	if err != nil {
		return nil, err
	}
	out, encoder := &receiveOutput{}, jobid.NewReceipts(c.ReceiptKey)
	for _, d := range received.GetDeliveries() {
		if d.GetMessage() == nil { // deleted in the meantime
			continue
		}
		m, err := c.received(d, append(in.System, in.OldSystem...), in.Attributes)
		if err != nil {
			return nil, err
		}
		m.Handle = encoder.Encode(&fsmpb.Receipt{Queue: received.GetQueue(), Number: d.GetNumber(), Delivery: d.GetDelivery()})
		out.Messages = append(out.Messages, m)
	}
	return out, nil
}

// received returns a message with the attributes that the client has asked for.
func (c *call) received(d *fsmpb.Delivery, system, attributes []string) (receivedMessage, error) {
	content := &fsmpb.Content{}
	if err := content.UnmarshalVT(d.GetMessage().GetContent()); err != nil {
		return receivedMessage{}, fmt.Errorf("decode message %s: %w", jobid.Format(d.GetNumber()), err)
	}
	body := c.protocol.readable(content.Body) // the sums must fit what the client gets
	m := receivedMessage{ID: jobid.Format(d.GetNumber()), MD5: md5OfText(body), Body: body}
	trace := content.TraceHeader
	for _, a := range content.Attributes {
		if a.Name == traceAttribute {
			trace = a.GetStringValue()
			continue
		}
		if selects(attributes, a.Name) {
			if m.Attributes == nil {
				m.Attributes = map[string]attribute{}
			}
			m.Attributes[c.protocol.readable(a.Name)] = c.attributeOf(a)
		}
	}
	m.MD5OfAttributes = md5OfAttributes(m.Attributes)
	if len(system) > 0 {
		m.System = c.systemAttributes(d, trace, system)
	}
	return m, nil
}

func (c *call) systemAttributes(d *fsmpb.Delivery, trace string, names []string) map[string]string {
	out := map[string]string{}
	add := func(name, value string) {
		if value != "" && (slices.Contains(names, "All") || slices.Contains(names, name)) {
			out[name] = value
		}
	}
	m := d.GetMessage()
	add("SenderId", strconv.FormatUint(m.GetSender(), 10))
	add("SentTimestamp", strconv.FormatInt(cmp.Or(m.GetDeadLetterMs(), m.GetSentMs()), 10))
	add("ApproximateReceiveCount", strconv.FormatUint(uint64(d.GetCount()), 10))
	add("ApproximateFirstReceiveTimestamp", strconv.FormatInt(d.GetFirstReceiveMs(), 10))
	add("MessageGroupId", m.GetGroup())
	add("MessageDeduplicationId", m.GetKey())
	add(traceHeader, trace)
	if isFIFO(c.queue) {
		add("SequenceNumber", sequenceNumber(d.GetNumber()))
	}
	if isFIFO(c.queue) && d.GetSource() != "" { // dead letters of several queues can have the same key
		add("MessageDeduplicationId", jobid.Format(d.GetNumber()))
	}
	if d.GetSource() != "" {
		add("DeadLetterQueueSourceArn", c.arn(d.GetSource()))
	}
	return out
}
