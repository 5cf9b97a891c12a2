package httpd

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

func (s *Server) peekMessage(_ context.Context, r *request) (any, error) {
	var in wire.PeekRequest
	if err := decode.Strict(r.body, &in); err != nil {
		return nil, err
	}
	query, err := in.Query(r.queue)
	if err == nil {
		err = s.beginPoll(r)
	}
	if err != nil {
		return nil, err
	}
	defer s.polls.Release(r.caller.ID, 1)
	found, err := s.peek(r.ctx, &r.caller, query)
	if err != nil {
		return nil, err
	}
	if after := query.GetPeekMessages().OutputAfter; after != nil {
		return wire.PeekedOutput(r.ctx, s.responses, r.caller.ID, *after, found, &r.held)
	}
	out, err := wire.Peeked(r.ctx, s.responses, r.caller.ID, found, &r.held)
	if err == nil && found.GetWhy() != nil {
		out.Messages[0].Why, err = s.why(r, found.Messages[0], found.Why)
	}
	return out, err
}

// peek runs a query for messages.
func (s *Server) peek(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.PeekResult, error) {
	result, err := readWaiting(ctx, by, query)
	if e, ok := errors.AsType[*fsm.Error](err); ok && e.Code == fsm.CodeMessageNotFound && query.WaitMs > 0 {
		e.Code = apierror.CodeNoJobToWaitFor
	}
	return result.GetPeek(), err
}

// readWaiting runs a query, which gets its wait time in addition to wire.RequestTime.
func readWaiting(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	ctx, cancel := context.WithTimeout(ctx, wire.RequestTime+time.Duration(query.WaitMs)*time.Millisecond)
	defer cancel()
	result, err := by.Read(ctx, query)
	if e, ok := errors.AsType[*fsm.Error](err); ok && e.Code == cluster.CodeNoLeaderToRead {
		e.Code = cluster.CodeNoLeader // stale reads are not possible here
	}
	return result, err
}
