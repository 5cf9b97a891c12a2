package httpd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

func (s *Server) receiveMessage(ctx context.Context, r *request) (any, error) {
	var in wire.ReceiveRequest
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	cmd, wait, err := in.Command(r.queue, s.node.WaitTime(r.queue))
	if err != nil {
		return nil, err
	}
	cmd.GetReceiveMessage().Tries = wire.CountsTries(r.http.Header)
	cmd.GetReceiveMessage().Rollbacks = wire.KnowsRollbacks(r.http.Header)
	keys, err := s.auth.Keys(ctx) // before the receive, which needs the key for its response
	if err != nil {
		return nil, err
	}
	if len(in.Delete) > 0 {
		if cmd.GetReceiveMessage().Delete, err = s.receipts(ctx, in.Delete); err != nil {
			return nil, err
		}
	}
	received, err := s.receive(r, cmd, wait)
	if err != nil {
		return nil, err
	}
	s.metrics.DeletedMessages(received.GetDeleteErrors())
	if err := s.reserveResponse(r, received, in.Delete); err != nil {
		return nil, err
	}
	out, err := wire.ReceivedResponse(keys.GetReceiptKey(), received, in.SystemAttributes)
	if err != nil {
		return nil, err
	}
	if !wire.KnowsEditions(r.http.Header) {
		out.Edition = 0
	}
	if !wire.WantsLevel(r.http.Header) {
		out.Level = 0
	}
	r.received = received
	s.metrics.Delivered(received.GetDeliveries())
	out.DeleteResults, err = wire.DeleteOutcomes(in.Delete, received.GetDeleteErrors())
	return out, err
}

// receive leases messages. It returns them to the queue if the client has disconnected.
func (s *Server) receive(r *request, cmd *fsmpb.Command, wait time.Duration) (*fsmpb.ReceiveResult, error) {
	if wait > 0 {
		if err := s.beginPoll(r); err != nil {
			return nil, err
		}
		defer s.polls.Release(r.caller.ID, 1)
	}
	ctx, cancel := context.WithTimeout(cluster.WithLease(r.ctx, &r.lease), wait+wire.RequestTime)
	defer cancel()
	result, err := r.caller.Receive(ctx, cmd, wait)
	if err != nil {
		return nil, err
	}
	received := result.GetReceive()
	if len(received.GetDeliveries()) > 0 && r.ctx.Err() != nil {
		if err := s.undoReceive(r.ctx, received); err != nil {
			return nil, err
		}
		return nil, &fsm.Error{Code: cluster.CodeTimeout, Detail: "The client has gone; its messages were returned."}
	}
	return received, nil
}

// beginPoll takes a long poll from the quota. Reads need one, too, because they can take long.
func (s *Server) beginPoll(r *request) error {
	// A request can take two polls on its one connection. A caller beside a scrape is still alone.
	if r.connection.N == 0 && r.http.URL.Path != metricsPath {
		r.connection = quota.Holding{Quota: s.connections, User: r.caller.ID}
		if !r.connection.Grow(1) {
			return quota.ConnectionsError(s.connections)
		}
	}
	if s.polls.TryTake(r.caller.ID, 1) {
		return nil
	}
	return &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"This node has reached its limit of long polls and reads: %d for all users, and %d for one who is alone. Retry later or use another node.", s.polls.Max, s.polls.MaxPerUser())}
}

// reserveResponse reserves memory for the response. If there is none in time, the messages return to the
// queue.
func (s *Server) reserveResponse(r *request, received *fsmpb.ReceiveResult, deleted []string) error {
	text, memory := quota.JSONSize(received, deleted)
	err := s.responses.Reserve(r.ctx, r.caller.ID, &r.held, memory)
	if err == nil && r.lease.IsHalfOver() {
		err = &fsm.Error{Code: cluster.CodeTimeout, Cause: wire.ErrLate}
	}
	var e *fsm.Error
	if !errors.As(err, &e) {
		r.held.Text = text
		return err
	}
	e.Unknown = slices.ContainsFunc(received.GetDeleteErrors(), func(e *fsmpb.Error) bool { return e.GetCode() == "" })
	if err := s.undoReceive(r.ctx, received); err != nil { // they are ready again when their lease expires
		e.Unknown, e.Cause = true, errors.Join(e.Cause, err)
	}
	return e
}

// returnUndelivered returns the messages of a response that the client did not get.
func (s *Server) returnUndelivered(ctx context.Context, requestID string, received *fsmpb.ReceiveResult) {
	if len(received.GetDeliveries()) == 0 {
		return
	}
	s.metrics.Undelivered.Add(float64(len(received.GetDeliveries())))
	if err := s.undoReceive(ctx, received); err != nil {
		s.logger.Debug("undelivered messages stay leased until their timeout", "request_id", requestID, "error", err)
	}
}

// undoReceive returns received messages, so that they are ready again.
func (s *Server) undoReceive(ctx context.Context, received *fsmpb.ReceiveResult) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wire.RequestTime)
	defer cancel()
	for _, d := range received.GetDeliveries() {
		d.Message, d.Steps = nil, nil // frees the memory during the request
	}
	anyone := s.auth.Anonymous() // this works even if the credential has been revoked
	if _, err := anyone.Propose(ctx, fsm.Undelivered(received)); err != nil {
		return fmt.Errorf("return undelivered messages: %w", err)
	}
	return nil
}
