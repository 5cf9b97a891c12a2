package wire

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// FollowUp is a message that DeleteMessage sends in the same step.
type FollowUp struct {
	Queue string `json:"Queue"`
	SendFields
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It rejects unknown fields, although DeleteMessage ignores them elsewhere.
func (f *FollowUp) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	type fields FollowUp
	return json.UnmarshalDecode(d, (*fields)(f), decode.Strictly)
}

// FollowUps is a JSON array of at most limits.MaxFollowUps elements.
type FollowUps []FollowUp

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *FollowUps) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return decode.ReadList(d, (*[]FollowUp)(l), limits.MaxFollowUps)
}

// Positions is a JSON array with positions of signals among the entries of a job.
type Positions []uint32

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *Positions) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	isList := d.PeekKind() == '['
	err := decode.ReadList(d, (*[]uint32)(l), limits.MaxSteps)
	if isList && *l == nil {
		*l = Positions{}
	}
	return err
}

// IsEmptyList reports whether a worker has said that it has read all signals.
func (l Positions) IsEmptyList() bool { return l != nil && len(l) == 0 }

// encodeAll validates the jobs of a step or a restart, which need no idempotency key.
func (l FollowUps) encodeAll(clock Clock) ([]*fsmpb.QueuedMessage, error) {
	if len(l) == 0 {
		return nil, nil
	}
	o, err := l.Encode(MessageName{}, "", clock)
	if err != nil {
		return nil, err
	}
	_, err = o.Seal(nil, "", clock)
	return l.Queued(o), err
}

// Encode validates the jobs that follow the message with this name and result.
func (l FollowUps) Encode(name MessageName, result string, clock Clock) (*Outgoing, error) {
	o, size := &Outgoing{}, 0
	for i, f := range l {
		field := fmt.Sprintf("Send[%d].", i)
		if !decode.IsQueueName(f.Queue) {
			return nil, apierror.Invalid(field+"Queue", "be the name of a queue, %s", decode.QueueNameRule)
		}
		if err := o.Add(&f.SendFields, field, clock); err != nil {
			return nil, err
		}
		o.IDs = append(o.IDs, f.Queue+" "+name.Handle+name.MessageID) // the same key must not stand for another message or another queue
		size += f.Size()
	}
	if name.Key != "" {
		o.IDs[0] += fmt.Sprintf("%q%q", name.Group, name.Key)
	}
	if result != "" { // Nor may it stand for another result.
		o.IDs[0] += " " + result
	}
	return o, CheckSize(size)
}

// Queued returns the encoded jobs with their queues.
func (l FollowUps) Queued(o *Outgoing) []*fsmpb.QueuedMessage {
	send := make([]*fsmpb.QueuedMessage, len(l))
	for i, f := range l {
		send[i] = &fsmpb.QueuedMessage{Queue: f.Queue, Message: o.Messages[i]}
	}
	return send
}

func SentFollowUps(sent []*fsmpb.SendResult) (out []SentMessage) {
	for _, one := range sent {
		for _, m := range fsm.SentMessages(one, 1) {
			out = append(out, SentMessageOf(m))
		}
	}
	return out
}
