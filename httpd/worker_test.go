package httpd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (n *fakeNode) ServeWorkers(cluster.WorkerSource) {}

// Workers lists 1,500 workers, except for the queue deserted. A node fails after the first thousand.
func (n *fakeNode) Workers(_ context.Context, queue, after string, limit uint32) (list cluster.WorkerList) {
	if queue == "deserted" {
		return list
	}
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
	return cluster.ProcessList{Missing: []cluster.MissingNode{{Name: "n2", Reason: cluster.NodeDown}}}
}

func TestListWorkers(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.expectError(a.do("GET", "/v1/queues/q/workers?limit=1001", ""), 400, errcode.Invalid)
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

func (r *rig) processes() {
	const other = "processes-2"
	r.must("POST", "/v1/queues", `{"name":"`+other+`"}`)
	r.fill(1)
	key, _ := r.newKey()
	subscribe := func(p *peer, number int, queue, fields string) {
		p.send(`{"Subscribe":[{"Number":%d,"QueueName":%q,"VisibilityTimeout":60,%s}]}`, number, queue, fields)
		p.roundTrip()
	}
	expect := func(want ...string) {
		r.t.Helper()
		var list struct{ Workers []cluster.Process }
		noError(r.t, json.Unmarshal([]byte(r.must("GET", "/v1/workers", "").body), &list))
		var got []string
		for _, w := range list.Workers {
			got = append(got, fmt.Sprintf("%s %v %d/%d %v", w.Name, w.Nodes, w.Running, w.Slots, w.Queues))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			r.t.Errorf("the processes are %q, want %q", got, want)
		}
	}
	const shared = `"Worker":"a/1","Slots":4,"Pool":"1","PoolSlots":4`
	p := r.dial()
	subscribe(p, 1, r.queue, shared+`,"Credit":1`)
	subscribe(p, 2, other, shared+`,"Credit":0`)
	p.expectJobs(1)
	p.send(`{"Heartbeat":[{"Number":3,$Q,"ReceiptHandles":[%q]}]}`, p.jobs[0].ReceiptHandle)
	p.expect(3, "")
	expect("a/1 [n1] 1/4 [{processes 4 1 false} {processes-2 4 0 false}]")
	p.send(`{"Heartbeat":[{"Number":4,$Q}]}`)
	p.expect(4, "")

	subscribe(r.dial(), 1, other, `"Worker":"a/1","Slots":2`)           // another client of that process
	subscribe(r.dialAs(key, rand.Text()), 1, r.queue, `"Worker":"a/1"`) // another caller
	stranger := r.dialAs(key, rand.Text())                              // it has no right on that queue, and would never receive
	subscribe(stranger, 1, other, `"Worker":"stranger","Credit":0`)
	stranger.expect(1, errcode.Forbidden)
	subscribe(r.dial(), 1, other, `"Slots":7`)
	subscribe(r.dial(), 1, other, `"Slots":8`)
	expect(" [n1] 0/7 [{processes-2 7 0 false}]", " [n1] 0/8 [{processes-2 8 0 false}]",
		"a/1 [n1] 0/1 [{processes 1 0 false}]", "a/1 [n1] 0/6 [{processes 4 0 false} {processes-2 6 0 false}]")
	if pages := r.follow("/v1/workers?limit=3", "workers", "id"); len(pages) != 2 {
		r.t.Errorf("the pages are %q", pages)
	}
	r.as(key, func() { expect("a/1 [n1] 0/1 [{processes 1 0 false}]", "a/1 [n1] 0/4 [{processes 4 0 false}]") })

	for i, wrong := range []string{`"Pool":"1"`, `"PoolSlots":1`, `"Pool":"1","PoolSlots":0`, `"PoolSlots":1,"Pool":"` + strings.Repeat("x", 65) + `"`} {
		subscribe(p, 10+i, r.queue, wrong)
		p.expect(10+i, errcode.Invalid)
	}
}

// workers describes the workers of the queue.
func (r *rig) workers() string {
	r.t.Helper()
	var list struct{ Workers []cluster.Process }
	noError(r.t, json.Unmarshal([]byte(r.must("GET", "/v1/queues/"+r.queue+"/workers", "").body), &list))
	var got []string
	for _, w := range list.Workers {
		got = append(got, fmt.Sprintf("%s %d/%d %t", w.Name, w.Running, w.Slots, w.Draining))
	}
	return strings.Join(got, ", ")
}

func (r *rig) expectWorkers(want string) {
	r.t.Helper()
	if got := r.workers(); got != want {
		r.t.Fatalf("the workers are %q, want %q", got, want)
	}
}

func (r *rig) drainingWorkers() {
	const subscribe = `{"Subscribe":[{"Number":%d,$Q,"VisibilityTimeout":600,"Worker":"m/1","Slots":4}]}`
	const heartbeat = `{"Heartbeat":[{"Number":%d,$Q,"Worker":%q,"ReceiptHandles":[%q]}]}`
	r.fill(1)
	p := r.dial()
	p.send(subscribe, 1)
	p.expectJobs(1)
	job := p.jobs[0].ReceiptHandle
	p.send(`{"Unsubscribe":[{"Number":1}]}`)
	p.expect(1, "")
	r.expectWorkers("m/1 1/1 true")
	if body := r.must("GET", "/v1/workers", "").body; strings.Count(body, `"draining":true`) != 2 {
		r.t.Errorf("the process or its queue is not draining: %s", body)
	}
	waiting := r.sendTo(r.queue, "")
	r.showsJob(r.action(r.queue, "PeekMessage", `"MessageId":%q,"Explain":true`, waiting), `"Why":{"Cause":"no_workers"}`)
	r.until("a silent worker leaves the list", func() bool { return r.workers() == "" })

	moved := r.dial()
	moved.send(heartbeat, 1, "stranger", "no receipt")
	moved.expect(1, "")
	moved.send(heartbeat, 2, strings.Repeat("x", limits.MaxWorkerBytes+1), job)
	moved.expect(2, errcode.Invalid)
	r.expectWorkers("")
	moved.send(heartbeat, 3, "m/1", job)
	moved.expect(3, "")
	r.expectWorkers("m/1 1/1 true")
	moved.send(subscribe, 4)
	moved.expectJobs(1)
	r.expectWorkers("m/1 1/4 false")
}

// withheldCredit has a worker that runs one job alone.
func (r *rig) withheldCredit() {
	r.fill(1)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Worker":"m/1","Slots":4}]}`)
	p.expectJobs(1)
	p.send(`{"SetCredit":[{"Number":1,"Credit":1}]}`)
	p.send(`{"Heartbeat":[{"Number":2,$Q,"ReceiptHandles":[%q]}]}`, p.jobs[0].ReceiptHandle)
	p.expect(2, "")
	r.expectWorkers("m/1 1/4 false")
}

func (r *rig) interruptions() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"interruptible":true}`)
	const keyed = `,"MessageDeduplicationId":"main","IfExists":"replace"`
	r.fill(1)
	r.sendTo(r.queue, keyed)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":3}]}`)
	p.expectJobs(2)
	other, replaced := p.jobs[0].ReceiptHandle, p.jobs[1].ReceiptHandle
	r.sendTo(r.queue, keyed)
	p.send(`{"Heartbeat":[{"Number":2,$Q,"ReceiptHandles":[%q,%q]}]}`, other, replaced)
	if got := p.expect(2, ""); !slices.Equal(got.Interrupt, []int{1}) || got.Lost != nil {
		r.t.Errorf("the heartbeat has the result %+v", got)
	}
	const change = `"ReceiptHandle":%q,"VisibilityTimeout":600`
	r.shows(r.action(r.queue, "ChangeMessageVisibility", change, other), `{"Interrupt":null}`)
	r.shows(r.action(r.queue, "ChangeMessageVisibility", change, replaced), `{"Interrupt":true}`)
	batch := r.action(r.queue, "ChangeMessageVisibilityBatch", `"Entries":[{"Id":"a",`+change+`},{"Id":"b",`+change+`}]`, other, replaced)
	r.shows(batch, `{"Successful":[{"Id":"a","Interrupt":null},{"Id":"b","Interrupt":true}]}`)
	p.expectJobs(2)
	r.shows(r.action(r.queue, "ReturnMessage", `"ReceiptHandle":%q,"Stopped":true`, replaced), `{"State":"cancelled"}`)
	p.expectJobs(3)
}
