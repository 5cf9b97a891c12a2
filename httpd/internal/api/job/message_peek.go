package job

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// PeekMessage shows messages without leasing them.
func (h *Handlers) PeekMessage(_ context.Context, r *api.Request) (any, error) {
	var in wire.PeekRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	query, err := in.Query(r.Queue)
	if err == nil {
		err = h.Polls.Begin(r)
	}
	if err != nil {
		return nil, err
	}
	defer h.Polls.Release(r.Caller.ID, 1)
	found, err := h.Peek(r.Ctx, &r.Caller, query)
	if err != nil {
		return nil, err
	}
	if after := query.GetPeekMessages().OutputAfter; after != nil {
		return wire.PeekedOutput(r.Ctx, h.Responses, r.Caller.ID, *after, found, &r.Held)
	}
	out, err := wire.Peeked(r.Ctx, h.Responses, r.Caller.ID, found, &r.Held)
	if err == nil && found.GetWhy() != nil {
		out.Messages[0].Why, err = h.why(r, found.Messages[0], found.Why)
	}
	return out, err
}

// Peek runs a query for messages.
func (h *Handlers) Peek(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.PeekResult, error) {
	result, err := readWaiting(ctx, by, query)
	if e, ok := errors.AsType[*errcode.Error](err); ok && e.Code == errcode.MessageNotFound && query.WaitMs > 0 {
		e.Code = apierror.CodeNoJobToWaitFor
	}
	return result.GetPeek(), err
}

// readWaiting runs a query, which gets its wait time in addition to wire.RequestTime.
func readWaiting(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	ctx, cancel := context.WithTimeout(ctx, wire.RequestTime+time.Duration(query.WaitMs)*time.Millisecond)
	defer cancel()
	result, err := by.Read(ctx, query)
	if e, ok := errors.AsType[*errcode.Error](err); ok && e.Code == cluster.CodeNoLeaderToRead {
		e.Code = cluster.CodeNoLeader // stale reads are not possible here
	}
	return result, err
}
