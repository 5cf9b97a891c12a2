package cluster

import (
	"context"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// maxListedCallers limits the response to GET /v1/cluster/callers.
const maxListedCallers = 100

// callerGatherer is a Node that can ask all members for their callers.
type callerGatherer interface {
	ServeCallers(local func() []*cluster.CallerUsage)
	Callers(ctx context.Context) cluster.CallerList
}

// ShareCallers lets the other members see the callers of this server.
func (h *Handlers) ShareCallers() {
	if node, ok := h.Node.(callerGatherer); ok {
		node.ServeCallers(h.Callers.Active)
	}
}

// GatherCallers returns the callers of all members, or only of this node if it cannot ask the others.
func (h *Handlers) GatherCallers(ctx context.Context) cluster.CallerList {
	if node, ok := h.Node.(callerGatherer); ok {
		return node.Callers(ctx)
	}
	return cluster.CallerList{Callers: h.Callers.Active()}
}

// CallerUsageView is the JSON of a caller's last minute.
type CallerUsageView struct {
	Name          string `json:"name"`
	APIKey        string `json:"api_key_id,omitempty"`
	Requests      int64  `json:"requests"`
	ReceivedBytes int64  `json:"received_bytes"`
	Rejections    int64  `json:"rejections"`
	OpenPolls     int64  `json:"open_polls"`
}

// CallerUsageList is the response to GET /v1/cluster/callers.
type CallerUsageList struct {
	Callers []CallerUsageView     `json:"callers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

// ListCallers answers GET /v1/cluster/callers.
func (h *Handlers) ListCallers(ctx context.Context, r *api.Request) (any, error) {
	if err := r.Caller.Verify(ctx, &fsmpb.Right{Verb: fsmpb.Verb_ADMIN}); err != nil {
		return nil, err
	}
	all := h.GatherCallers(ctx)
	out := CallerUsageList{Missing: all.Missing}
	for _, c := range all.Callers[:min(len(all.Callers), maxListedCallers)] {
		view := CallerUsageView{c.Name, "", c.Requests, c.ReceivedBytes, c.Rejections, c.OpenPolls}
		if c.IsApiKey {
			view.APIKey = api.FormatID(c.Id)
		}
		out.Callers = append(out.Callers, view)
	}
	return out, nil
}
