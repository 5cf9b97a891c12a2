package queue

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// WorkerView is the JSON of a connected worker.
type WorkerView struct {
	ID       string         `json:"id"`
	Name     string         `json:"name"`
	Node     string         `json:"node"`
	Slots    int64          `json:"slots"`
	Running  int64          `json:"running"`
	Since    wire.Timestamp `json:"since"`
	Caller   string         `json:"caller,omitempty"`
	Release  string         `json:"release,omitempty"`
	Draining bool           `json:"draining,omitzero"`
}

// WorkerList is the response to GET /v1/queues/{name}/workers.
type WorkerList struct {
	Workers []WorkerView          `json:"workers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

// ListWorkers answers GET /v1/queues/{name}/workers.
func (h *Handlers) ListWorkers(ctx context.Context, r *api.Request) (any, error) {
	if err := api.CheckQueueInPath(r); err != nil {
		return nil, err
	}
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	// The query checks the right.
	if _, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.Queue}}}); err != nil {
		return nil, err
	}
	me, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, err
	}
	var out WorkerList
	workers, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*cluster.Worker, bool, error) {
		page := h.Node.Workers(ctx, r.Queue, after, limit)
		out.Missing = addMissing(out.Missing, page.Missing)
		return page.Workers, page.More, nil
	}, (*cluster.Worker).GetId)
	if err != nil {
		return nil, err
	}
	for _, w := range workers {
		_, release := history.SplitWorker(w.Name)
		out.Workers = append(out.Workers, WorkerView{w.Id, w.Name, w.Node, w.Slots, w.Running,
			wire.TimestampOf(w.SinceMs), callerShownTo(me.GetCaller(), w.Caller), release, w.Draining})
	}
	return api.PageOf(r, p, out, next), nil
}

// addMissing adds the nodes that a page lacks to those of the earlier pages.
func addMissing(all, more []cluster.MissingNode) []cluster.MissingNode {
	for _, node := range more {
		if !slices.Contains(all, node) {
			all = append(all, node)
		}
	}
	return all
}

// ProcessView is the JSON of a worker process.
type ProcessView struct {
	ID       string                 `json:"id"`
	Name     string                 `json:"name"`
	Nodes    []string               `json:"nodes"`
	Slots    int64                  `json:"slots"`
	Running  int64                  `json:"running"`
	Since    wire.Timestamp         `json:"since"`
	Queues   []cluster.ProcessQueue `json:"queues"`
	Caller   string                 `json:"caller,omitempty"`
	Release  string                 `json:"release,omitempty"`
	Draining bool                   `json:"draining,omitzero"`
}

// ProcessList is the response to GET /v1/workers.
type ProcessList struct {
	Workers []ProcessView         `json:"workers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

// ListProcesses answers GET /v1/workers.
func (h *Handlers) ListProcesses(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	me, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, err
	}
	var out ProcessList
	ask := func(ctx context.Context, after string, limit uint32) ([]*cluster.Process, bool, error) {
		page := h.Node.Processes(ctx, me.GetCaller().GetCan(), after, limit)
		out.Missing = addMissing(out.Missing, page.Missing)
		return page.Processes, page.More, nil
	}
	processes, next, err := api.Collect(ctx, at, ask, func(w *cluster.Process) string { return w.ID })
	if err != nil {
		return nil, err
	}
	for _, w := range processes {
		_, release := history.SplitWorker(w.Name)
		out.Workers = append(out.Workers, ProcessView{w.ID, w.Name, w.Nodes, w.Slots, w.Running,
			wire.TimestampOf(w.SinceMs), w.Queues, callerShownTo(me.GetCaller(), w.Caller), release, w.Draining})
	}
	return api.PageOf(r, p, out, next), nil
}

// callerShownTo returns the name of a worker's caller for admins. Nobody else may list the names of
// users and API keys.
func callerShownTo(viewer *fsmpb.Caller, name string) string {
	if rights.Allows(viewer.GetCan(), fsmpb.Verb_ADMIN, "") {
		return name
	}
	return ""
}
