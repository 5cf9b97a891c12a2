package httpd

import (
	"context"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// followUp is a message that DeleteMessage sends in the same step.
type followUp struct {
	Queue string `json:"Queue"`
	sendFields
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It rejects unknown fields, although DeleteMessage ignores them elsewhere.
func (f *followUp) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	type fields followUp
	return json.UnmarshalDecode(d, (*fields)(f), strictly)
}

// followUps is a JSON array of at most fsm.MaxFollowUps elements.
type followUps []followUp

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *followUps) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return readList(d, (*[]followUp)(l), fsm.MaxFollowUps)
}

// positions is a JSON array with positions of signals among the entries of a job.
type positions []uint32

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *positions) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return readList(d, (*[]uint32)(l), fsm.MaxSteps)
}

// encode validates the jobs that follow the message with this name and result.
func (l followUps) encode(name messageName, result string, clock Node) (*outgoing, error) {
	o, size := &outgoing{}, 0
	for i, f := range l {
		field := fmt.Sprintf("Send[%d].", i)
		if !isQueueName(f.Queue) {
			return nil, invalid(field+"Queue", "be the name of a queue, %s", queueNameRule)
		}
		if err := o.add(&f.sendFields, field, clock); err != nil {
			return nil, err
		}
		o.ids = append(o.ids, f.Queue+" "+name.Handle+name.MessageID) // the same key must not stand for another message or another queue
		size += f.size()
	}
	if result != "" { // or for another result
		o.ids[0] += " " + result
	}
	return o, checkSize(size)
}

// queued returns the encoded jobs with their queues.
func (l followUps) queued(o *outgoing) []*fsmpb.QueuedMessage {
	send := make([]*fsmpb.QueuedMessage, len(l))
	for i, f := range l {
		send[i] = &fsmpb.QueuedMessage{Queue: f.Queue, Message: o.messages[i]}
	}
	return send
}

// deletedMessage is the response to DeleteMessage.
type deletedMessage struct {
	statement
	Sent []sentMessage `json:"Sent,omitempty"` // for each follow-up job, in the same order
}

// deleteAndSend deletes a message and sends its follow-up jobs, or does nothing.
func (s *Server) deleteAndSend(ctx context.Context, r *request, in *deletion) (any, error) {
	o, err := in.Send.encode(in.messageName, in.Result, s.node)
	if err != nil {
		return nil, err
	}
	send := in.Send.queued(o)
	key, err := o.seal(r.http.Header[idempotencyHeader], r.action, s.node)
	if err != nil {
		return nil, err
	}
	if err := s.responses.reserve(r.ctx, r.caller.ID, &r.held, int64(len(send))*maxResultBytes); err != nil { // as in reserveEntries
		return nil, err
	}
	receipts, err := s.named(ctx, []messageName{in.messageName})
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{
		DeleteMessage: &fsmpb.DeleteMessage{
			Queue: r.queue, Receipts: receipts, Results: resultsOf(in.Result), Send: send, IdempotencyKey: key, Overflow: in.Overflow,
			UnreadSignals: in.Unread,
		},
	}})
	if err != nil {
		return nil, err
	}
	sent := result.GetDelete().GetSent()
	if err := checkResults(len(sent), len(send)); err != nil {
		return nil, err
	}
	if r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.replayed {
		s.metrics.replays.Inc()
	} else {
		s.metrics.deletedMessages(result.GetDelete().GetErrors())
		for _, one := range sent {
			s.metrics.sent.Add(float64(one.GetStored()))
		}
	}
	return deletedMessage{statement{"Message deleted successfully"}, sentFollowUps(sent)}, nil
}

func sentFollowUps(sent []*fsmpb.SendResult) (out []sentMessage) {
	for _, one := range sent {
		for _, m := range fsm.SentMessages(one, 1) {
			out = append(out, sentMessageOf(m))
		}
	}
	return out
}
