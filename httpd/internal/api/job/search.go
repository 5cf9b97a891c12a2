package job

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// FoundJobs is the response to GET /v1/jobs.
type FoundJobs struct {
	Jobs []wire.PeekedMessage `json:"jobs"`
	Next string               `json:"next,omitempty"`
}

// FindJobs looks for a key or an ID in all queues in which the caller may see the job. Without
// them, it searches.
func (h *Handlers) FindJobs(_ context.Context, r *api.Request) (any, error) {
	if named := r.HTTP.URL.Query(); !named.Has("key") && !named.Has("id") {
		return h.searchJobs(r)
	}
	p, err := r.Parameters("key", "group", "id", "after")
	if err != nil {
		return nil, err
	}
	find, err := findOf(p)
	if err != nil {
		return nil, err
	}
	if err := h.Polls.Begin(r); err != nil {
		return nil, err
	}
	defer h.Polls.Release(r.Caller.ID, 1)
	result, err := readWaiting(r.Ctx, &r.Caller, &fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: find}})
	if err != nil {
		return nil, err
	}
	return h.showJobs(r, result.GetFound().GetJobs(), result.GetFound().GetNext())
}

func (h *Handlers) showJobs(r *api.Request, jobs []*fsmpb.PeekedMessage, next string) (any, error) {
	found, err := wire.Peeked(r.Ctx, h.Responses, r.Caller.ID, &fsmpb.PeekResult{Messages: jobs}, &r.Held)
	return FoundJobs{Jobs: found.Messages, Next: next}, err
}

// findOf validates the parameters that name a job.
func findOf(p api.Parameters) (*fsmpb.FindJobs, error) {
	find := &fsmpb.FindJobs{Key: p.Get("key"), Group: p.Get("group"), After: p.Get("after")}
	switch {
	case p.Has("key") && p.Has("id"):
		return nil, apierror.Invalid("key", "be given, or instead id, but not both")
	case find.After != "" && !decode.IsQueueName(find.After):
		return nil, apierror.Invalid("after", "be the next of an earlier response")
	case p.Has("id") && p.Has("group"):
		return nil, apierror.Invalid("group", "be given only with key")
	case p.Has("id"):
		find.Number, _ = jobid.Parse(p.Get("id"))
		return find, wire.CheckMessageID("id", p.Get("id"))
	case !input.IsLabel(find.Key, limits.MaxKeyBytes):
		return nil, apierror.Invalid("key", "be 1 to %d bytes of printable text", limits.MaxKeyBytes)
	case p.Has("group") && !input.IsLabel(find.Group, limits.MaxGroupBytes):
		return nil, apierror.Invalid("group", "be 1 to %d bytes of printable text", limits.MaxGroupBytes)
	}
	return find, nil
}

// searchJobs returns or counts one page of the jobs that match a filter.
func (h *Handlers) searchJobs(r *api.Request) (any, error) {
	p, err := r.Parameters("filter", "group", "prefix", "queue", "limit", "count", "after", "key", "id") // an error lists all of them
	if err != nil {
		return nil, err
	}
	search, err := wire.SearchOf(p.Values)
	if err != nil {
		return nil, err
	}
	if err := h.Polls.Begin(r); err != nil {
		return nil, err
	}
	defer h.Polls.Release(r.Caller.ID, 1)
	result, err := readWaiting(r.Ctx, &r.Caller, &fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: search}})
	if err != nil {
		return nil, err
	}
	found := result.GetSearch()
	if search.Count {
		return wire.CountsOf(search, found), nil
	}
	return h.showJobs(r, found.GetJobs(), wire.SearchCursor(found.GetNext(), 0))
}
