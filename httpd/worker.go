package httpd

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// workerView is the JSON of a connected worker.
type workerView struct {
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

// workerList is the response to GET /v1/queues/{name}/workers.
type workerList struct {
	Workers []workerView          `json:"workers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

func (s *Server) listWorkers(ctx context.Context, r *request) (any, error) {
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	// The query checks the right.
	if _, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.queue}}}); err != nil {
		return nil, err
	}
	me, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, err
	}
	var out workerList
	workers, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*cluster.Worker, bool, error) {
		page := s.node.Workers(ctx, r.queue, after, limit)
		out.Missing = addMissing(out.Missing, page.Missing)
		return page.Workers, page.More, nil
	}, (*cluster.Worker).GetId)
	if err != nil {
		return nil, err
	}
	for _, w := range workers {
		_, release := history.SplitWorker(w.Name)
		out.Workers = append(out.Workers, workerView{w.Id, w.Name, w.Node, w.Slots, w.Running,
			wire.TimestampOf(w.SinceMs), callerShownTo(me.GetCaller(), w.Caller), release, w.Draining})
	}
	return pageOf(r, p, out, next), nil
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

// processView is the JSON of a worker process.
type processView struct {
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

// processList is the response to GET /v1/workers.
type processList struct {
	Workers []processView         `json:"workers"`
	Missing []cluster.MissingNode `json:"missing_nodes"`
}

func (s *Server) listProcesses(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	me, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	if err != nil {
		return nil, err
	}
	var out processList
	ask := func(ctx context.Context, after string, limit uint32) ([]*cluster.Process, bool, error) {
		page := s.node.Processes(ctx, me.GetCaller().GetCan(), after, limit)
		out.Missing = addMissing(out.Missing, page.Missing)
		return page.Processes, page.More, nil
	}
	processes, next, err := collect(ctx, at, ask, func(w *cluster.Process) string { return w.ID })
	if err != nil {
		return nil, err
	}
	for _, w := range processes {
		_, release := history.SplitWorker(w.Name)
		out.Workers = append(out.Workers, processView{w.ID, w.Name, w.Nodes, w.Slots, w.Running,
			wire.TimestampOf(w.SinceMs), w.Queues, callerShownTo(me.GetCaller(), w.Caller), release, w.Draining})
	}
	return pageOf(r, p, out, next), nil
}
