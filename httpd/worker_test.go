package httpd

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func (n *fakeNode) ServeWorkers(func(string) []*cluster.Worker) {}

// Workers lists 1,500 workers. A node fails after the first thousand.
func (n *fakeNode) Workers(_ context.Context, _, after string, limit uint32) (list cluster.WorkerList) {
	for i := range 1_500 {
		if id := fmt.Sprintf("%04d", i); id > after {
			list.Workers = append(list.Workers, &cluster.Worker{Id: id, Name: "w", Node: "n1", Slots: 4, Running: 1, SinceMs: 1_800_000_000_000})
		}
	}
	if list.More = len(list.Workers) > int(limit); list.More {
		list.Workers = list.Workers[:limit]
	}
	if after >= "0999" {
		list.Missing = []cluster.MissingNode{{Name: "n2", Reason: cluster.NodeDown}}
	}
	return list
}

func (n *fakeNode) Processes(context.Context, []*fsmpb.Right, string, uint32) cluster.ProcessList {
	return cluster.ProcessList{Missing: []cluster.MissingNode{{Name: "n2", Reason: cluster.NodeOlder}}}
}

func TestListWorkers(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.expectError(a.do("GET", "/v1/queues/q/workers?limit=1001", ""), 400, fsm.CodeInvalid)
	page := a.must("GET", "/v1/queues/q/workers?limit=1&after=0006", "")
	want := `{"workers":[{"id":"0007","name":"w","node":"n1","slots":4,"running":1,"since":"2027-01-15T08:00:00Z"}],"missing_nodes":[]}`
	if page.body != want || !strings.Contains(page.header.Get("Link"), "after=0007") {
		t.Errorf("a page: %s, %v", page.body, page.header)
	}
	all := a.must("GET", "/v1/queues/q/workers", "")
	if n := len(all.fields["workers"].([]any)); n != 1_500 || !strings.HasSuffix(all.body, `"missing_nodes":[{"name":"n2","reason":"down"}]}`) {
		t.Errorf("the list has %d workers, and ends with %s", n, all.body[len(all.body)-80:])
	}
}

func TestRunningJobsOfAWorker(t *testing.T) {
	s := newAPI(t).server
	u := &subscription{queue: "q", slots: 4}
	u.st = &stream{subscriptions: map[uint64]*subscription{1: u, 2: {queue: "other"}}}
	s.streams.open[u.st] = true
	defer clear(s.streams.open)
	for _, c := range []struct{ credit, pushed, running int64 }{{4, 0, 0}, {4, 3, 3}, {6, 3, 1}, {4, 40, 4}, {-9, 0, 4}, {99, 0, 0}} {
		u.credit, u.pushed = c.credit, c.pushed
		if got := s.workers("q"); len(got) != 1 || got[0].Running != c.running {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
