package queue

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// SampleList is the response to GET /v1/history.
type SampleList struct {
	Samples  []SampleView  `json:"samples"`
	Releases []ReleaseView `json:"releases,omitempty"`
}

// ReleaseView is the JSON of a release of the workers.
type ReleaseView struct {
	Name string         `json:"name"`
	Time wire.Timestamp `json:"time"`
}

// SampleView is the JSON of one minute.
type SampleView struct {
	Time    wire.Timestamp `json:"time"`
	Delayed uint32         `json:"delayed"`
	Ready   uint32         `json:"ready"`
	Leased  uint32         `json:"leased"`
	Dead    uint32         `json:"dead"`
	Sent    uint32         `json:"sent"`
	Deleted uint32         `json:"deleted"`
	Failed  uint32         `json:"failed"`
	Died    uint32         `json:"died"`
	WaitP50 uint32         `json:"wait_p50_ms"`
	WaitP99 uint32         `json:"wait_p99_ms"`
	RunP50  uint32         `json:"run_p50_ms"`
	RunP99  uint32         `json:"run_p99_ms"`
}

// ShowHistory answers GET /v1/history.
func (h *Handlers) ShowHistory(ctx context.Context, r *api.Request) (any, error) {
	queues, err := h.queuesOfHistory(ctx, r)
	if err != nil {
		return nil, err
	}
	var out SampleList
	samples := h.Node.History().Samples(h.Node.Now(), history.MaxMinutes, queues...)
	for _, m := range samples {
		out.Samples = append(out.Samples, SampleView{
			wire.TimestampOf(m.Start.UnixMilli()), m.Delayed, m.Ready, m.Leased, m.Dead,
			m.Sent, m.Deleted, m.Failed, m.Died, m.WaitP50, m.WaitP99, m.RunP50, m.RunP99,
		})
	}
	for _, release := range h.Node.History().Releases(samples[0].Start.UnixMilli(), queues...) {
		out.Releases = append(out.Releases, ReleaseView{release.Name, wire.TimestampOf(release.FirstMS)})
	}
	return out, nil
}

// queuesOfHistory returns the queue that the request names, or all that the caller may look at.
func (h *Handlers) queuesOfHistory(ctx context.Context, r *api.Request) ([]string, error) {
	p, err := r.Parameters("queue", "consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	if name := p.Get("queue"); p.Has("queue") {
		if !decode.IsQueueName(name) {
			return nil, apierror.Invalid("queue", "be the name of a queue, %s", decode.QueueNameRule)
		}
		_, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
		return []string{name}, err
	}
	found, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, err
	}
	can := found.GetCaller().GetCan()
	isHidden := func(name string) bool {
		if !rights.IsSelfRegistered(can) {
			return !rights.Allows(can, fsmpb.Verb_LOOK, name)
		}
		_, err := r.Caller.ReadStale(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
		return err != nil
	}
	return slices.DeleteFunc(h.Node.History().Queues(), isHidden), nil
}
