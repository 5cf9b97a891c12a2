package job

import (
	"context"
	"math"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/sample"
)

const (
	defaultSample = 100
	SamplePages   = 10 // that one request reads, so that it ends long before a client's timeout
)

// SampleRequest is the JSON of SampleMessages.
type SampleRequest struct {
	Action string         `json:"Action"`
	Size   decode.Integer `json:"Size"`
	After  string         `json:"After"`
}

// SampledMessages is the response to SampleMessages.
type SampledMessages struct {
	IDs     []string `json:"MessageIds"`
	Waiting int64    `json:"Waiting"`
	Others  int64    `json:"Others"`
	Dead    int64    `json:"Dead"`
	Next    string   `json:"Next,omitempty"`
}

// SampleMessages names the jobs that a check replays before a deploy.
func (h *Handlers) SampleMessages(_ context.Context, r *api.Request) (any, error) {
	var in SampleRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	size, err := in.Size.Between("Size", 1, math.MaxInt32, defaultSample)
	if err != nil {
		return nil, err
	}
	chosen, err := sample.New(size, in.After)
	if err != nil {
		return nil, apierror.Invalid("After", "be the Next of an earlier response")
	}
	if err := h.Polls.Begin(r); err != nil {
		return nil, err
	}
	defer h.Polls.Release(r.Caller.ID, 1)
	for range SamplePages {
		query := &fsmpb.PeekMessages{Queue: r.Queue, Limit: limits.MaxPeekExamined, After: chosen.After}
		page, err := h.Peek(r.Ctx, &r.Caller, &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: query}})
		if err != nil {
			return nil, err
		}
		for _, job := range page.GetMessages() {
			chosen.Add(job)
		}
		chosen.After = page.GetNext()
		if chosen.After == nil {
			break
		}
	}
	out := SampledMessages{Waiting: chosen.Waiting.Seen, Others: chosen.Others.Seen, Dead: chosen.Dead}
	for _, number := range chosen.Fill() {
		out.IDs = append(out.IDs, jobid.Format(number))
	}
	out.Next, err = chosen.Cursor()
	return out, err
}
