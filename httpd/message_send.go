package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

func (s *Server) sendMessage(ctx context.Context, r *request) (any, error) {
	var in wire.NewMessage
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := wire.CheckSize(in.Size()); err != nil {
		return nil, err
	}
	var one wire.Outgoing
	if err := one.AddDirect(&in.DirectFields, "", s.node); err != nil {
		return nil, err
	}
	sent, err := s.send(ctx, r, &one)
	if err != nil {
		return nil, err
	}
	var out wire.SentMessage
	for _, m := range fsm.SentMessages(sent, 1) {
		out, err = wire.SentMessageOf(m), fsm.ErrorOf(m.Error)
	}
	return out, err
}

// send proposes messages as one command.
func (s *Server) send(ctx context.Context, r *request, o *wire.Outgoing) (*fsmpb.SendResult, error) {
	key, err := o.Seal(r.http.Header[wire.IdempotencyHeader], r.action, s.node)
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: r.queue, Messages: o.Messages, IdempotencyKey: key,
		}},
	})
	if err != nil {
		return nil, err
	}
	sent := result.GetSend()
	r.noteSent(sent)
	if sent.GetError() == nil {
		if err := apierror.CheckResults(int(sent.GetStored())+len(sent.GetExceptions()), len(o.Messages)); err != nil {
			return nil, err
		}
	}
	if r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.replayed {
		s.metrics.Replays.Inc()
	} else {
		s.metrics.Sent.Add(float64(sent.GetStored()))
		for _, e := range sent.GetExceptions() {
			if e.Duplicate != 0 {
				s.metrics.Duplicates.Inc()
			}
		}
	}
	return sent, nil
}

// reserveEntries reserves memory for the response to a batch. A batch must do it before it proposes
// anything, because its response may be read slowly or not at all.
func (s *Server) reserveEntries(r *request, ids []string) error {
	n := 0
	for _, id := range ids {
		n += len(id) + quota.MaxResultBytes
	}
	return s.responses.Reserve(r.ctx, r.caller.ID, &r.held, int64(n))
}

// readBatch returns the IDs and the entries of a batch, and reserves memory for its response.
func readBatch[E wire.BatchEntry](s *Server, r *request) ([]string, []E, error) {
	var in wire.BatchOf[E]
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, nil, err
	}
	ids, err := wire.EntryIDs(in.Entries)
	if err != nil {
		return nil, nil, err
	}
	return ids, in.Entries, s.reserveEntries(r, ids)
}

func (s *Server) sendMessageBatch(ctx context.Context, r *request) (any, error) {
	var in wire.SendBatch
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	o, err := in.Encode(s.node)
	if err != nil {
		return nil, err
	}
	if err := s.reserveEntries(r, o.IDs); err != nil {
		return nil, err
	}
	sent, err := s.send(ctx, r, o)
	if err != nil {
		return nil, err
	}
	var out wire.BatchResponse
	for i, m := range fsm.SentMessages(sent, len(o.IDs)) {
		out.Add(wire.BatchSuccess{ID: o.IDs[i], MessageID: fsm.MessageID(m.Number), Duplicate: m.Duplicate}, fsm.ErrorOf(m.Error))
	}
	return out, nil
}

// signalledMessage is the response to SignalMessage and StopMessage.
type signalledMessage struct {
	ID       string         `json:"MessageId"`
	Warnings []wire.Warning `json:"Warnings,omitempty"`
}

func (s *Server) signalMessage(ctx context.Context, r *request) (any, error) {
	var in wire.SignalRequest
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	return s.proposeSignal(ctx, r, &in)
}

func (s *Server) stopMessage(ctx context.Context, r *request) (any, error) {
	var in wire.StopRequest
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	switch task, err := in.StopTask(); {
	case err != nil:
		return nil, err
	case task != nil:
		return s.startTask(ctx, r, task)
	}
	return s.proposeSignal(ctx, r, &in)
}

// signalRequest is the JSON of a signal or a stop.
type signalRequest interface {
	Encode(idempotencyKeys []string) (*fsmpb.SignalMessage, error)
}

func (s *Server) proposeSignal(ctx context.Context, r *request, in signalRequest) (any, error) {
	signal, err := in.Encode(r.http.Header[wire.IdempotencyHeader])
	if err != nil {
		return nil, err
	}
	signal.Queue = r.queue
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: signal}})
	if err != nil {
		return nil, wire.SignalError(signal, err)
	}
	if r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.replayed {
		s.metrics.Replays.Inc()
	} else {
		s.metrics.Signalled(signal)
	}
	return signalledMessage{fsm.MessageID(result.GetSignalled()), wire.WarningsOf(result.GetWarnings(), 0)}, nil
}
