package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/internal/input"
)

// foundJobs is the response to GET /v1/jobs.
type foundJobs struct {
	Jobs []peekedMessage `json:"jobs"`
	Next string          `json:"next,omitempty"`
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
	if err := s.checkLevel(fsm.JobsLevel); err != nil {
		return nil, err
	}
	if err := s.beginPoll(r); err != nil {
		return nil, err
	}
	defer s.polls.release(r.caller.ID, 1)
	result, err := readWaiting(r.ctx, &r.caller, &fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: find}})
	if err != nil {
		return nil, err
	}
	found, err := s.peeked(r.ctx, &r.caller, &fsmpb.PeekResult{Messages: result.GetFound().GetJobs()}, &r.held)
	return foundJobs{Jobs: found.Messages, Next: result.GetFound().GetNext()}, err
}

// findOf validates the parameters of a search.
func findOf(p parameters) (*fsmpb.FindJobs, error) {
	find := &fsmpb.FindJobs{Key: p.Get("key"), Group: p.Get("group"), After: p.Get("after")}
	switch {
	case p.Has("key") == p.Has("id"):
		return nil, invalid("key", "be given, or instead id, but not both")
	case find.After != "" && !isQueueName(find.After):
		return nil, invalid("after", "be the next of an earlier response")
	case p.Has("id") && p.Has("group"):
		return nil, invalid("group", "be given only with key")
	case p.Has("id"):
		find.Number, _ = fsm.ParseMessageID(p.Get("id"))
		return find, checkMessageID("id", p.Get("id"))
	case !input.IsLabel(find.Key, fsm.MaxKeyBytes):
		return nil, invalid("key", "be 1 to %d bytes of printable text", fsm.MaxKeyBytes)
	case p.Has("group") && !input.IsLabel(find.Group, fsm.MaxGroupBytes):
		return nil, invalid("group", "be 1 to %d bytes of printable text", fsm.MaxGroupBytes)
	}
	return find, nil
}
