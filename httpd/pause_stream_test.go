package httpd

import (
	"fmt"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func (r *rig) pauses() {
	_, grouped := r.startJob(r.queue, inGroupA)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":9,"Patient":true}]}`)
	r.fill(1)
	_, plain := p.nextJob()
	p.send(renewalFrame, 2, plain, pauseOf("all", 9))
	p.expect(2, errcode.Invalid)
	for range 2 { // the session knows the repeats
		p.send(renewalFrame, 3, plain, pauseOf("group", 600))
		p.expect(3, "")
		p.send(renewalFrame, 4, grouped, pauseOf("group", secondsOfYear))
		p.expectWarning(4, errcode.WarnPauseShortened)
		p.send(returnFrame, 5, plain, pauseOf("queue", secondsOfYear))
		p.expectWarning(5, errcode.WarnPauseShortened)
	}
	p.send(`{$T,"SendMessage":[{"Number":6,$Q,"MessageBody":"x"%s}]}`, inGroupA)
	p.expect(6, "")
	p.expectJobs(1)
	r.shows(r.do("GET", "/v1/queues/"+r.queue, ""), `{"ready":2,"demand":1}`)
	gauges := r.queueGauges()
	left := gauges["pause_end_timestamp_seconds"] - float64(r.node.Now().Unix())
	if gauges["paused"] != 0 || gauges["paused_groups"] != 2 || left < 80_000 || left > 90_000 {
		r.t.Errorf("the metrics of the pauses: %v", gauges)
	}

	r.must("PATCH", "/v1/queues/"+r.queue, `{"lift_pauses":true}`)
	p.expectJobs(3)
	p.send(renewalFrame, 7, plain, pauseOf("queue", 600))
	p.expect(7, errcode.ReceiptSuperseded)
	if gauges = r.queueGauges(); gauges["pause_end_timestamp_seconds"]+gauges["paused_groups"] != 0 {
		r.t.Errorf("the metrics after the lift: %v", gauges)
	}
}

func (r *rig) noPushFollowsAPause() {
	_, receipt := r.startJob(r.queue, "")
	r.fill(1)
	leased := func(want float64) func() bool {
		return func() bool { return r.do("GET", "/v1/queues/"+r.queue, "").fields["leased"] == want }
	}
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	r.node.holdJobs.Store(&held)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":1}]}`)
	r.until("the second job is on its way", leased(2))
	p.send(renewalFrame, 2, receipt, pauseOf("queue", 600))
	p.expect(2, "")
	release()
	r.until("the node has requeued it", leased(1))
	p.expectJobs(0)
	r.must("PATCH", "/v1/queues/"+r.queue, `{"lift_pauses":true}`)
	p.expectJobs(1)
}

func (r *rig) queueGauges() map[string]float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(r.node.QueueMetrics(func(queue string) bool { return queue == r.queue }))
	families, err := registry.Gather()
	noError(r.t, err)
	gauges := map[string]float64{}
	for _, f := range families {
		gauges[strings.TrimPrefix(f.GetName(), "fastqueue_queue_")] = f.Metric[0].GetGauge().GetValue()
	}
	return gauges
}

func (r *rig) longPollsInAPause() {
	const poll = `{"Action":"ReceiveMessage","WaitTimeSeconds":20}`
	_, receipt := r.startJob(r.queue, inGroupA)
	pause := func(scope string, seconds int) {
		r.act(fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q,%s}`, receipt, pauseOf(scope, seconds)))
	}
	for _, scope := range []string{"queue", "group"} {
		pause(scope, 1)
		receipt = handle(r.t, r.act(poll))

		pause(scope, 600)
		response, consumer := make(chan reply, 1), *r.testAPI
		go func() { response <- consumer.do("POST", "/v1/queue/"+r.queue, poll) }()
		r.until("the long poll waits", func() bool { return r.queueGauges()["long_polls"] == 1 })
		r.must("PATCH", "/v1/queues/"+r.queue, `{"lift_pauses":true}`)
		receipt = handle(r.t, <-response)
	}
}
