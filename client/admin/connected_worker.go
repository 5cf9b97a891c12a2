package admin

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Worker is a call of client.Client.Work, or another subscription on a stream. Workers that receive with HTTP requests are not connected.
type Worker struct {
	ID      string    `json:"id"`   // of the subscription
	Name    string    `json:"name"` // as the worker has chosen it; may be empty
	Node    string    `json:"node"`
	Slots   int64     `json:"slots"`   // jobs that it can run at a time
	Running int64     `json:"running"` // slots in use
	Since   time.Time `json:"since"`   // of the subscription, which is new whenever its stream moves

	// Caller names its user or API key. Only admins see it.
	Caller string `json:"caller,omitempty"`
	// Release is the end of a Name such as host/4711@v1.2.3.
	Release string `json:"release,omitempty"`
	// Draining means that it takes no more jobs, and still runs some. It stays listed for up to three seconds after the last one.
	Draining bool `json:"draining,omitzero"`
}

// MissingNode is a node whose workers or callers are not in a list.
type MissingNode struct {
	Name   string `json:"name"`
	Reason string `json:"reason"` // "down"
}

// WorkerList has the connected workers of a queue, in no particular order.
type WorkerList struct {
	Workers      []Worker      `json:"workers"`
	MissingNodes []MissingNode `json:"missing_nodes"`
}

// Workers returns the connected workers of a queue at all nodes, also idle ones. A node that is down causes no error.
func (c *Client) Workers(ctx context.Context, queue string) (WorkerList, error) {
	all := WorkerList{Workers: []Worker{}, MissingNodes: []MissingNode{}}
	items := func(page *WorkerList) []Worker {
		all.MissingNodes = withMissing(all.MissingNodes, page.MissingNodes)
		return page.Workers
	}
	for w, err := range apicall.Pages(ctx, c.sender, "/queues/"+url.PathEscape(queue)+"/workers", nil, items, func(w Worker) string { return w.ID }) {
		if err != nil {
			return WorkerList{}, err
		}
		all.Workers = append(all.Workers, w)
	}
	return all, nil
}

// WorkerProcess is a process that has workers on a stream.
type WorkerProcess struct {
	ID      string         `json:"id"`
	Name    string         `json:"name"`  // as its workers have chosen it; may be empty
	Nodes   []string       `json:"nodes"` // to which it is connected
	Slots   int64          `json:"slots"` // jobs that it can run at a time. Shared slots count once
	Running int64          `json:"running"`
	Since   time.Time      `json:"since"` // of its oldest subscription
	Queues  []ProcessQueue `json:"queues"`

	// Caller names its user or API key. Only admins see it.
	Caller string `json:"caller,omitempty"`
	// Release is the end of a Name such as host/4711@v1.2.3.
	Release string `json:"release,omitempty"`
	// Draining means that it takes no more jobs, and still runs some. It stays listed for up to three seconds after the last one.
	Draining bool `json:"draining,omitzero"`
}

// ProcessQueue is a queue from which a process gets jobs.
type ProcessQueue struct {
	Name     string `json:"name"`
	Slots    int64  `json:"slots"` // jobs of this queue that the process can run at a time
	Running  int64  `json:"running"`
	Draining bool   `json:"draining,omitzero"` // the process takes no more jobs of this queue
}

// WorkerProcessList has the worker processes of a cluster.
type WorkerProcessList struct {
	Workers      []WorkerProcess `json:"workers"`
	MissingNodes []MissingNode   `json:"missing_nodes"`
}

// WorkerProcesses returns the connected worker processes at all nodes, with the queues that the caller may see. A node
// that is down causes no error.
func (c *Client) WorkerProcesses(ctx context.Context) (WorkerProcessList, error) {
	all := WorkerProcessList{Workers: []WorkerProcess{}, MissingNodes: []MissingNode{}}
	items := func(page *WorkerProcessList) []WorkerProcess {
		all.MissingNodes = withMissing(all.MissingNodes, page.MissingNodes)
		return page.Workers
	}
	for p, err := range apicall.Pages(ctx, c.sender, "/workers", nil, items, func(p WorkerProcess) string { return p.ID }) {
		if err != nil {
			return WorkerProcessList{}, err
		}
		all.Workers = append(all.Workers, p)
	}
	return all, nil
}

// withMissing adds the missing nodes of another page.
func withMissing(all, more []MissingNode) []MissingNode {
	for _, node := range more {
		if !slices.Contains(all, node) {
			all = append(all, node)
		}
	}
	return all
}
