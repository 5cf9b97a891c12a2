package httpd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// processView is the JSON of a worker process.
type processView struct {
	ID      string                 `json:"id"`
	Name    string                 `json:"name"`
	Nodes   []string               `json:"nodes"`
	Slots   int64                  `json:"slots"`
	Running int64                  `json:"running"`
	Since   timestamp              `json:"since"`
	Queues  []cluster.ProcessQueue `json:"queues"`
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
		out.Workers = append(out.Workers, processView{w.ID, w.Name, w.Nodes, w.Slots, w.Running, timestampOf(w.SinceMs), w.Queues})
	}
	return pageOf(r, p, out, next), nil
}

// processID identifies the process of a subscription, and is the same on all nodes. A process can have several sessions, so its
// name counts if it has one. The caller counts, too, so that no client can add to the process of another one.
func (u *subscription) processID() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %t %s", u.st.caller.ID, u.worker == "", cmp.Or(u.worker, u.st.session)))
	return fmt.Sprintf("%x", sum[:8])
}
