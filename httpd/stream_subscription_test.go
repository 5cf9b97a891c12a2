package httpd

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func (r *rig) credit() {
	r.fill(20)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":2}]}`)
	p.expectJobs(2)
	for range 2 { // a total, so the second one adds nothing
		p.send(`{"SetCredit":[{"Number":1,"Credit":5},{"Number":99,"Credit":5}]}`)
		p.expectJobs(5)
	}
	p.send(`{"SetCredit":[{"Number":1,"Credit":-1,"Ahead":9}]}`)
	p.expectJobs(8)
	p.send(`{"Unsubscribe":[{"Number":1},{"Number":99}]}`)
	p.expect(1, "")
	p.send(`{"SetCredit":[{"Number":1,"Credit":20}]}`)
	p.expectJobs(8)

	noError(r.t, p.ws.CloseNow()) // its jobs stay leased, and their handles valid
	next := r.dial()
	next.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":20}]}`)
	next.expectJobs(12)
	next.send(`{$T,"DeleteMessage":[{"Number":2,$Q,"ReceiptHandle":%q}]}`, p.jobs[0].ReceiptHandle)
	next.expect(2, "")
	r.act(`{"Action":"DeleteMessage","ReceiptHandle":"` + p.jobs[1].ReceiptHandle + `"}`)
	r.expectMessages(18)
}

// The long poll of the subscription has begun with the higher credit.
func (r *rig) loweredCredit() {
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":3}]}`)
	r.until("the long poll", func() bool { return r.node.polls.Load() == 1 })
	p.send(`{"SetCredit":[{"Number":1,"Credit":1}]}`)
	p.roundTrip()
	r.fill(3)
	p.expectJobs(1)
	p.send(`{"SetCredit":[{"Number":1,"Credit":3}]}`)
	p.expectJobs(3)
}

// A job that the node leases and returns would count for the rate.
func (r *rig) loweredCreditWithRate() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_per_period":3,"rate_period":3600}`)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":3}]}`)
	r.until("the long poll", func() bool { return r.node.polls.Load() == 1 })
	p.send(`{"SetCredit":[{"Number":1,"Credit":1}]}`)
	r.until("a long poll for one job", func() bool { return r.node.most.Load() == 1 })
	r.fill(3)
	p.expectJobs(1)
	p.send(`{"SetCredit":[{"Number":1,"Credit":3}]}`)
	p.expectJobs(3)
}

func (r *rig) limitedQueue() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_leased":10}`)
	r.fill(10)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Ahead":5}]}`)
	p.expectJobs(1)
	p.send(`{"SetCredit":[{"Number":1,"Credit":2,"Ahead":5}]}`)
	p.expectJobs(2)
}

func (r *rig) lastAttempt() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_attempts":2,"retry_delay":0}`)
	r.fill(1)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":1}]}`)
	p.expectJobs(1)
	p.send(`{"SetCredit":[{"Number":1,"Credit":2}]}`)
	p.expectJobs(2)
	if first, last := p.jobs[0], p.jobs[1]; first.Confirm || first.Alone || !last.Confirm || !last.Alone {
		r.t.Errorf("jobs: %+v", p.jobs)
	}
}

func (r *rig) deletedQueue() {
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":30}]}`)
	r.until("the long poll", func() bool { return r.node.polls.Load() == 1 })
	r.must("DELETE", "/v1/queues/"+r.queue, "")
	p.expect(1, "queue_not_found")
}

func (r *rig) heartbeats() {
	r.fill(3)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":4}]}`)
	p.expectJobs(3)
	r.act(`{"Action":"DeleteMessage","ReceiptHandle":"` + p.jobs[1].ReceiptHandle + `"}`)
	index := func() uint64 { return r.node.Cluster().Members[0].AppliedIndex }
	before, reads := index(), r.node.reads.Load()
	for i := range 20 {
		p.send(`{"Heartbeat":[{"Number":%d,$Q,"ReceiptHandles":[%q]}]}`, 10+i, p.jobs[0].ReceiptHandle)
		if lost := p.expect(10+i, "").Lost; lost != nil || r.node.reads.Load() != reads {
			r.t.Fatalf("lost %v, after %d reads at the leader", lost, r.node.reads.Load()-reads)
		}
	}
	p.send(`{"Heartbeat":[{"Number":2,$Q,"ReceiptHandles":[%q,%q,%q,"forged"]}]}`, p.jobs[0].ReceiptHandle, p.jobs[1].ReceiptHandle, p.jobs[2].ReceiptHandle)
	if lost := p.expect(2, "").Lost; !slices.Equal(lost, []int{1, 3}) {
		r.t.Errorf("lost %v", lost)
	}
	if entries := index() - before; entries > 3 { // the node has entries of its own, such as for deleting the contents of messages
		r.t.Errorf("%d log entries for 21 heartbeats", entries)
	}
}

func (r *rig) heartbeatsWithoutLeader() {
	r.fill(1)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600}]}`)
	p.expectJobs(1)
	const busyAndIdle = `{"Heartbeat":[{"Number":%d,$Q,"ReceiptHandles":[%q]},{"Number":%d}]}`

	reads := r.node.reads.Load()
	r.node.election.Store(int64(time.Minute))
	r.node.silence.Store(1)
	p.send(busyAndIdle, 2, p.jobs[0].ReceiptHandle, 3)
	p.expect(3, "")
	r.until("the question to the leader", func() bool { return r.node.reads.Load() > reads })
	r.node.silence.Store(0)
	p.expect(2, "")

	r.node.election.Store(1)
	r.node.silence.Store(2)
	p.send(busyAndIdle, 4, p.jobs[0].ReceiptHandle, 5)
	p.expect(4, "no_leader")
	p.expect(5, "no_leader")
}

func (r *rig) numberOfSubscriptions() {
	const subscription = `{"Number":#,$Q,"VisibilityTimeout":30,"Credit":0}`
	p := r.dial()
	p.send(`{"Subscribe":[%s]}`, numbers(1, 1000, subscription))
	p.send(`{"Subscribe":[%s]}`, numbers(1000, 2, subscription))
	p.expect(1000, "invalid")
	p.expect(1001, "limit_reached")

	r.serve(Config{Limits: Limits{Connections: 8}})
	p = r.dial()
	p.send(`{"Subscribe":[%s]}`, numbers(1, 7, subscription))
	if p.expect(7, "overloaded"); len(p.results) > 0 {
		r.t.Errorf("results: %v", p.results)
	}
}

func (r *rig) unreadJobs() {
	r.serve(Config{Limits: Limits{Response: 500 * time.Millisecond}})
	p, m := r.dial(), r.server.metrics
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":100}]}`)
	sent := 0
	for ; testutil.ToFloat64(m.SlowClients) == 0 && sent < 8; sent++ { // more than the kernel accepts. Each byte takes six in JSON
		r.act(`{"Action":"SendMessage","MessageBody":"` + strings.Repeat(`\u0001`, 400<<10) + `"}`)
	}
	r.until("the end of the stream", func() bool { return r.openStreams() == 0 })
	if slow, returned := testutil.ToFloat64(m.SlowClients), testutil.ToFloat64(m.Undelivered); slow != 1 || returned == 0 {
		r.t.Errorf("%v slow clients, %v returned jobs", slow, returned)
	}
	if ready := r.act(`{"Action":"ReceiveMessage"}`).fields["Messages"].([]any); len(ready) == 0 {
		r.t.Error("no job is ready")
	}
}
