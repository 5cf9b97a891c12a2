package httpd

// deleteNext deletes the next job of a subscription, and reports whether the delete was patient.
func (r *rig) deleteNext(p *peer) bool {
	count, before := len(p.jobs)+1, r.node.patient.Load()
	p.expectJobs(count)
	p.send(`{$T,"DeleteMessage":[{"Number":%d,$Q,"ReceiptHandle":%q}],"SetCredit":[{"Number":1,"Credit":%d}]}`, 100+count, p.jobs[count-1].ReceiptHandle, count+1)
	p.expect(100+count, "")
	return r.node.patient.Load() > before
}

// The result of the last delete has no frame to join.
func (r *rig) patientDeletes() {
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Patient":true}]}`)
	for range 3 {
		if r.fill(1); !r.deleteNext(p) {
			r.t.Error("the delete of a plain job is urgent")
		}
	}
	r.expectMessages(0)
}

func (r *rig) awaitedDeletes() {
	waits := r.dial()
	waits.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600}]}`)
	if r.fill(1); r.deleteNext(waits) {
		r.t.Error("a delete is patient although its worker has not said so")
	}
	waits.send(`{"Unsubscribe":[{"Number":1}]}`)
	waits.expect(1, "")

	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Patient":true}]}`)
	for _, field := range []string{`"KeepSeconds":60`, `"MessageDeduplicationId":"key"`} {
		if r.act(`{"Action":"SendMessage","MessageBody":"job",` + field + `}`); r.deleteNext(p) {
			r.t.Errorf("the delete of a job with %s is patient", field)
		}
	}
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_attempts":1}`)
	if r.fill(1); r.deleteNext(p) {
		r.t.Error("the delete of a last attempt is patient")
	}
}

// The stream has seen the first attempt, whose delete could have been patient.
func (r *rig) awaitedDeleteOfARetry() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_attempts":2}`)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Patient":true}]}`)
	r.fill(1)
	p.expectJobs(1)
	p.send(`{$T,"ReturnMessage":[{"Number":2,$Q,"ReceiptHandle":%q,"Error":"failed","DelaySeconds":0}]}`, p.jobs[0].ReceiptHandle)
	p.expect(2, "")
	if p.send(`{"SetCredit":[{"Number":1,"Credit":2}]}`); r.deleteNext(p) {
		r.t.Error("the delete of a last attempt is patient")
	}
}
