package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// ReceiveMessage leases messages, and can wait for them.
func (h *Handlers) ReceiveMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.ReceiveRequest
	if err := r.Decode(&in); err != nil {
		return nil, err
	}
	cmd, wait, err := in.Command(r.Queue, h.Node.WaitTime(r.Queue))
	if err != nil {
		return nil, err
	}
	cmd.GetReceiveMessage().Tries = wire.CountsTries(r.HTTP.Header)
	cmd.GetReceiveMessage().Rollbacks = wire.KnowsRollbacks(r.HTTP.Header)
	keys, err := h.Auth.Keys(ctx) // before the receive, which needs the key for its response
	if err != nil {
		return nil, err
	}
	if len(in.Delete) > 0 {
		if cmd.GetReceiveMessage().Delete, err = h.receipts(ctx, in.Delete); err != nil {
			return nil, err
		}
	}
	received, err := h.Receive(r, cmd, wait)
	if err != nil {
		return nil, err
	}
	h.Metrics.DeletedMessages(received.GetDeleteErrors())
	if err := h.ReserveResponse(r, received, in.Delete); err != nil {
		return nil, err
	}
	out, err := wire.ReceivedResponse(keys.GetReceiptKey(), received, in.SystemAttributes)
	if err != nil {
		return nil, err
	}
	if !wire.KnowsEditions(r.HTTP.Header) {
		out.Edition = 0
	}
	if !wire.WantsLevel(r.HTTP.Header) {
		out.Level = 0
	}
	r.Received = received
	h.Metrics.Delivered(received.GetDeliveries())
	out.DeleteResults, err = wire.DeleteOutcomes(in.Delete, received.GetDeleteErrors())
	return out, err
}

// Receive leases messages. It returns them to the queue if the client has disconnected.
func (h *Handlers) Receive(r *api.Request, cmd *fsmpb.Command, wait time.Duration) (*fsmpb.ReceiveResult, error) {
	if wait > 0 {
		if err := h.Polls.Begin(r); err != nil {
			return nil, err
		}
		defer h.Polls.Release(r.Caller.ID, 1)
	}
	ctx, cancel := context.WithTimeout(cluster.WithLease(r.Ctx, &r.Lease), wait+wire.RequestTime)
	defer cancel()
	result, err := r.Caller.Receive(ctx, cmd, wait)
	if err != nil {
		return nil, err
	}
	received := result.GetReceive()
	if len(received.GetDeliveries()) > 0 && r.Ctx.Err() != nil {
		if err := h.undoReceive(r.Ctx, received); err != nil {
			return nil, err
		}
		return nil, &errcode.Error{Code: cluster.CodeTimeout, Detail: "The client has gone; its messages were returned."}
	}
	return received, nil
}

// ReserveResponse reserves memory for the response. If there is none in time, the messages return to the
// queue.
func (h *Handlers) ReserveResponse(r *api.Request, received *fsmpb.ReceiveResult, deleted []string) error {
	text, memory := quota.JSONSize(received, deleted)
	err := h.Responses.Reserve(r.Ctx, r.Caller.ID, &r.Held, memory)
	if err == nil && r.Lease.IsHalfOver() {
		err = &errcode.Error{Code: cluster.CodeTimeout, Cause: wire.ErrLate}
	}
	var e *errcode.Error
	if !errors.As(err, &e) {
		r.Held.Text = text
		return err
	}
	e.Unknown = slices.ContainsFunc(received.GetDeleteErrors(), func(e *fsmpb.Error) bool { return e.GetCode() == "" })
	if err := h.undoReceive(r.Ctx, received); err != nil { // they are ready again when their lease expires
		e.Unknown, e.Cause = true, errors.Join(e.Cause, err)
	}
	return e
}

// ReturnUndelivered returns the messages of a response that the client did not get.
func (h *Handlers) ReturnUndelivered(ctx context.Context, requestID string, received *fsmpb.ReceiveResult) {
	if len(received.GetDeliveries()) == 0 {
		return
	}
	h.Metrics.Undelivered.Add(float64(len(received.GetDeliveries())))
	if err := h.undoReceive(ctx, received); err != nil {
		h.Logger.Debug("undelivered messages stay leased until their timeout", "request_id", requestID, "error", err)
	}
}

// undoReceive returns received messages, so that they are ready again.
func (h *Handlers) undoReceive(ctx context.Context, received *fsmpb.ReceiveResult) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wire.RequestTime)
	defer cancel()
	for _, d := range received.GetDeliveries() {
		d.Message, d.Steps = nil, nil // frees the memory during the request
	}
	anyone := h.Auth.Anonymous() // this works even if the credential has been revoked
	if _, err := anyone.Propose(ctx, fsm.Undelivered(received)); err != nil {
		return fmt.Errorf("return undelivered messages: %w", err)
	}
	return nil
}
