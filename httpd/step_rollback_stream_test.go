package httpd

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/common/expfmt"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

const (
	renewalFrame = `{$T,"RenewLease":[{"Number":%d,$Q,"ReceiptHandle":%q,"VisibilityTimeout":600,%s}]}`
	returnFrame  = `{$T,"ReturnMessage":[{"Number":%d,$Q,"ReceiptHandle":%q,%s}]}`
	stopFrame    = `{$T,"StopMessage":[{"Number":%d,$Q,"MessageDeduplicationId":"k","Force":%t}]}`
)

// beginCharge lets a restarted job with the key k hold a compensation for a new queue.
func (r *rig) beginCharge() (p *peer, receipt, refunds string) {
	return r.beginChargeWith(rollbackFeatures)
}

func (r *rig) beginChargeWith(features string) (p *peer, receipt, refunds string) {
	refunds = r.queue + "-refunds"
	r.must("POST", "/v1/queues", fmt.Sprintf(`{"name":%q}`, refunds))
	r.shows(r.action(r.queue, "SendMessage", `"MessageBody":"x","MessageDeduplicationId":"k"`), `{}`)
	header := http.Header{"Authorization": {"Bearer " + r.token}, "Fastqueue-Features": {features}}
	p = r.dialWith("http", rand.Text(), &websocket.DialOptions{HTTPHeader: header})
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":2,"Steps":true}]}`)
	_, receipt = p.nextJob()
	p.send(returnFrame, 2, receipt, `"Restart":{"MessageBody":"y"}`)
	frame, receipt := p.nextJob()
	for _, fields := range []string{`"Workflow":true,"Rollbacks":true`, `"Restarts":1`} {
		if !strings.Contains(frame, fields) {
			r.t.Errorf("the delivery lacks %s: %s", fields, frame)
		}
	}
	for field, feature := range map[string]string{`"Edition"`: "editions", `"Level"`: "level"} {
		if strings.Contains(frame, field) != strings.Contains(features, feature) {
			r.t.Errorf("a worker with the features %q gets %s", features, frame)
		}
	}
	p.send(renewalFrame, 3, receipt, `"Try":{`+strings.Replace(chargeTry, "refunds", refunds, 1)+`}`)
	p.expect(3, "")
	return p, receipt, refunds
}

func (p *peer) expectWarning(number int, code string) {
	p.t.Helper()
	if got := p.expect(number, "").Warnings; len(got) != 1 || got[0].Code != code {
		p.t.Errorf("operation %d has the warnings %v, want %s", number, got, code)
	}
}

func (r *rig) rollbacks() {
	p, receipt, refunds := r.beginCharge()
	older := r.dial()
	older.send(renewalFrame, 1, receipt, `"Try":{`+shipTry+`}`)
	older.expect(1, errcode.Invalid)
	older.send(returnFrame, 2, receipt, `"Wait":{`+callOf(refunds, `{"MessageBody":"x"}`)+`,"Commit":true}`)
	older.expect(2, errcode.Invalid)

	p.send(stopFrame, 4, true)
	p.expect(4, errcode.Invalid)
	p.send(stopFrame, 5, false)
	p.expect(5, "")
	for range 2 { // the session knows the repeat
		p.send(renewalFrame, 6, receipt, `"Step":{"Name":"charge"}`)
		p.expectWarning(6, "job_stopped")
	}
	p.send(renewalFrame, 7, receipt, `"Try":{`+shipTry+`}`)
	p.expect(7, "job_stopped")
	r.expectStored(refunds, 0)
	p.send(returnFrame, 8, receipt, `"Dead":true,"Error":"e","RollBack":true,"UnreadSignals":[]`)
	if got := p.expect(8, "").State; got != "cancelled" {
		r.t.Errorf("the job is %s", got)
	}
	r.showsJob(r.action(refunds, "ReceiveMessage", `"MaxNumberOfMessages":2`), `"Body":"payment-17"`)

	const metric = "fastqueue_queue_rolled_back_jobs_total"
	collector := r.node.QueueMetrics(func(queue string) bool { return queue == r.queue })
	page, err := testutil.CollectAndFormat(collector, expfmt.TypeTextPlain, metric)
	if !strings.Contains(string(page), fmt.Sprintf("%s{queue=%q} 1\n", metric, r.queue)) {
		r.t.Errorf("the rollback was not counted: %s, %v", page, err)
	}
}

func (r *rig) endBeforeTheCommit() {
	p, receipt, refunds := r.beginCharge()
	p.send(renewalFrame, 4, receipt, `"Try":{`+shipTry+`}`)
	p.expect(4, "")
	p.send(stopFrame, 5, false)
	p.expectWarning(5, "stop_after_commit")
	p.send(`{$T,"DeleteMessage":[{"Number":6,$Q,"ReceiptHandle":%q,"Send":[{"Queue":%q,"MessageBody":"x"}]}]}`,
		receipt, refunds)
	p.expect(6, "")

	for _, test := range []struct {
		force bool
		dead  int
	}{{false, 1}, {true, 0}} {
		r.shows(r.action(r.queue, "DeleteMessage", `"Filter":{"State":"dead"},"Force":%t`, test.force), `{}`)
		r.until("the bulk delete has ended", func() bool {
			return !strings.Contains(r.must("GET", "/v1/tasks?queue="+r.queue, "").body, `"ended":null`)
		})
		r.shows(r.do("GET", "/v1/queues/"+r.queue, ""), fmt.Sprintf(`{"dead":%d}`, test.dead))
	}
	r.expectStored(refunds, 0)
}
