package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// foundJobs is the response to GET /v1/jobs.
type foundJobs struct {
	Jobs []wire.PeekedMessage `json:"jobs"`
	Next string               `json:"next,omitempty"`
}

// findJobs looks for a key or an ID in all queues in which the caller may see the job. Without
// them, it searches.
func (s *Server) findJobs(_ context.Context, r *request) (any, error) {
	if named := r.http.URL.Query(); !named.Has("key") && !named.Has("id") {
		return s.searchJobs(r)
	}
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
	return s.showJobs(r, result.GetFound().GetJobs(), result.GetFound().GetNext())
}

func (s *Server) showJobs(r *request, jobs []*fsmpb.PeekedMessage, next string) (any, error) {
	found, err := wire.Peeked(r.ctx, s.responses, r.caller.ID, &fsmpb.PeekResult{Messages: jobs}, &r.held)
	return foundJobs{Jobs: found.Messages, Next: next}, err
}

// findOf validates the parameters that name a job.
func findOf(p parameters) (*fsmpb.FindJobs, error) {
	find := &fsmpb.FindJobs{Key: p.Get("key"), Group: p.Get("group"), After: p.Get("after")}
	switch {
	case p.Has("key") && p.Has("id"):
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

// searchJobs returns or counts one page of the jobs that match a filter.
func (s *Server) searchJobs(r *request) (any, error) {
	p, err := r.parameters("filter", "group", "prefix", "queue", "limit", "count", "after", "key", "id") // an error lists all of them
	if err != nil {
		return nil, err
	}
	search, err := wire.SearchOf(p.Values)
	if err != nil {
		return nil, err
	}
	if err := s.beginPoll(r); err != nil {
		return nil, err
	}
	defer s.polls.Release(r.caller.ID, 1)
	result, err := readWaiting(r.ctx, &r.caller, &fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: search}})
	if err != nil {
		return nil, err
	}
	found := result.GetSearch()
	if search.Count {
		return wire.CountsOf(search, found), nil
	}
	return s.showJobs(r, found.GetJobs(), wire.SearchCursor(found.GetNext(), 0))
}
