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
	"github.com/fastqueue/fastqueue/internal/input"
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
	if query.GetPeekMessages().OutputAfter != nil && !s.node.HasLevel(fsm.OutputLevel) { // an older leader would ignore the field
		return nil, &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
	}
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

// foundJobs is the response to GET /v1/jobs.
type foundJobs struct {
	Jobs []wire.PeekedMessage `json:"jobs"`
	Next string               `json:"next,omitempty"`
}

// findJobs looks for a key or an ID in all queues in which the caller may see the job.
func (s *Server) findJobs(_ context.Context, r *request) (any, error) {
	p, err := r.parameters("key", "group", "id", "after")
	if err != nil {
		return nil, err
	}
	find, err := findOf(p)
	if err != nil {
		return nil, err
	}
	if err := s.beginPoll(r); err != nil {
		return nil, err
	}
	defer s.polls.Release(r.caller.ID, 1)
	result, err := readWaiting(r.ctx, &r.caller, &fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: find}})
	if err != nil {
		return nil, err
	}
	found, err := wire.Peeked(r.ctx, s.responses, r.caller.ID, &fsmpb.PeekResult{Messages: result.GetFound().GetJobs()}, &r.held)
	return foundJobs{Jobs: found.Messages, Next: result.GetFound().GetNext()}, err
}

// findOf validates the parameters of a search.
func findOf(p parameters) (*fsmpb.FindJobs, error) {
	find := &fsmpb.FindJobs{Key: p.Get("key"), Group: p.Get("group"), After: p.Get("after")}
	switch {
	case p.Has("key") == p.Has("id"):
		return nil, apierror.Invalid("key", "be given, or instead id, but not both")
	case find.After != "" && !decode.IsQueueName(find.After):
		return nil, apierror.Invalid("after", "be the next of an earlier response")
	case p.Has("id") && p.Has("group"):
		return nil, apierror.Invalid("group", "be given only with key")
	case p.Has("id"):
		find.Number, _ = fsm.ParseMessageID(p.Get("id"))
		return find, wire.CheckMessageID("id", p.Get("id"))
	case !input.IsLabel(find.Key, fsm.MaxKeyBytes):
		return nil, apierror.Invalid("key", "be 1 to %d bytes of printable text", fsm.MaxKeyBytes)
	case p.Has("group") && !input.IsLabel(find.Group, fsm.MaxGroupBytes):
		return nil, apierror.Invalid("group", "be 1 to %d bytes of printable text", fsm.MaxGroupBytes)
	}
	return find, nil
}
