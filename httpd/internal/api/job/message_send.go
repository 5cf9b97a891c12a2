package job

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// SendMessage sends one message.
func (h *Handlers) SendMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.NewMessage
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	if err := wire.CheckSize(in.Size()); err != nil {
		return nil, err
	}
	var one wire.Outgoing
	if err := one.AddDirect(&in.DirectFields, "", h.Node); err != nil {
		return nil, err
	}
	sent, err := h.send(ctx, r, &one)
	if err != nil {
		return nil, err
	}
	var out wire.SentMessage
	for _, m := range fsm.SentMessages(sent, 1) {
		out, err = wire.SentMessageOf(m), errcode.Of(m.Error)
	}
	return out, err
}

// send proposes messages as one command.
func (h *Handlers) send(ctx context.Context, r *api.Request, o *wire.Outgoing) (*fsmpb.SendResult, error) {
	key, err := o.Seal(r.HTTP.Header[wire.IdempotencyHeader], r.Action, h.Node)
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: r.Queue, Messages: o.Messages, IdempotencyKey: key,
		}},
	})
	if err != nil {
		return nil, err
	}
	sent := result.GetSend()
	r.NoteSent(sent)
	if sent.GetError() == nil {
		if err := apierror.CheckResults(int(sent.GetStored())+len(sent.GetExceptions()), len(o.Messages)); err != nil {
			return nil, err
		}
	}
	if r.Replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.Replayed {
		h.Metrics.Replays.Inc()
	} else {
		h.Metrics.Sent.Add(float64(sent.GetStored()))
		for _, e := range sent.GetExceptions() {
			if e.Duplicate != 0 {
				h.Metrics.Duplicates.Inc()
			}
		}
	}
	return sent, nil
}

// reserveEntries reserves memory for the response to a batch. A batch must do it before it proposes
// anything, because its response may be read slowly or not at all.
func (h *Handlers) reserveEntries(r *api.Request, ids []string) error {
	n := 0
	for _, id := range ids {
		n += len(id) + quota.MaxResultBytes
	}
	return h.Responses.Reserve(r.Ctx, r.Caller.ID, &r.Held, int64(n))
}

// readBatch returns the IDs and the entries of a batch, and reserves memory for its response.
func readBatch[E wire.BatchEntry](s *Handlers, r *api.Request) ([]string, []E, error) {
	var in wire.BatchOf[E]
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, nil, err
	}
	ids, err := wire.EntryIDs(in.Entries)
	if err != nil {
		return nil, nil, err
	}
	return ids, in.Entries, s.reserveEntries(r, ids)
}

// SendMessageBatch sends several messages with one command.
func (h *Handlers) SendMessageBatch(ctx context.Context, r *api.Request) (any, error) {
	var in wire.SendBatch
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	o, err := in.Encode(h.Node)
	if err != nil {
		return nil, err
	}
	if err := h.reserveEntries(r, o.IDs); err != nil {
		return nil, err
	}
	sent, err := h.send(ctx, r, o)
	if err != nil {
		return nil, err
	}
	var out wire.BatchResponse
	for i, m := range fsm.SentMessages(sent, len(o.IDs)) {
		out.Add(wire.BatchSuccess{ID: o.IDs[i], MessageID: jobid.Format(m.Number), Duplicate: m.Duplicate}, errcode.Of(m.Error))
	}
	return out, nil
}
