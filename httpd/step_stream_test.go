package httpd

import (
	"math"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// nextJob waits for a frame with one job, and returns that frame and the receipt handle.
func (p *peer) nextJob() (frame, handle string) {
	p.t.Helper()
	for before := len(p.jobs); len(p.jobs) == before; {
		noError(p.t, p.read())
	}
	return string(p.last), p.jobs[len(p.jobs)-1].ReceiptHandle
}

func (r *rig) steps() {
	p, worker := r.dial(), r.dial()
	p.send(`{$T,"SendMessage":[{"Number":1,$Q,"MessageBody":"x","MessageDeduplicationId":"k"}]}`)
	id := p.expect(1, "").MessageID
	worker.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":2,"Steps":true}]}`)
	frame, h := worker.nextJob()
	if !strings.Contains(frame, `"MaxAttempts":`) || strings.Contains(frame, `"Steps"`) {
		r.t.Errorf("the first delivery: %s", frame)
	}
	const wait = `{$T,"ReturnMessage":[{"Number":%d,$Q,"ReceiptHandle":%q,"Wait":{%s}}]}`
	p.send(`{$T,"RenewLease":[{"Number":2,$Q,"ReceiptHandle":%q,"VisibilityTimeout":9,"Step":{"Name":"a","Value":"\"é\""}}]}`, h)
	p.expect(2, "")
	p.send(wait, 3, h, callOf("none", `{"MessageBody":"x"}`))
	if e := p.expect(3, errcode.QueueNotFound).Error; !strings.HasPrefix(e.Detail, "No child was sent") {
		r.t.Errorf("a call without its queue: %+v", e)
	}
	p.send(wait, 4, h, `"Kind":"signal","Name":"go"`)
	p.expect(4, "")
	for range 2 { // the session knows the repeat
		p.send(`{$T,"SignalMessage":[{"Number":5,$Q,"MessageDeduplicationId":"k","Name":"go","Value":"1"}]}`)
		if got := p.expect(5, "").MessageID; got != id {
			r.t.Errorf("the signal went to %q, want %s", got, id)
		}
	}
	p.send(`{$T,"SignalMessage":[{"Number":6,$Q,"MessageId":"ffff","Name":"go"}]}`)
	if e := p.expect(6, errcode.MessageNotFound).Error; !strings.HasPrefix(e.Detail, "The signal was not stored") {
		r.t.Errorf("a signal without its job: %+v", e)
	}
	frame, h = worker.nextJob()
	r.showsJob(r.peekJob(r.queue, id), `"StepCount":2`)
	if !strings.Contains(frame, `"Value":"\"é\""`) || !strings.Contains(frame, `{"Kind":"signal","Name":"go"`) {
		r.t.Errorf("the second delivery: %s", frame)
	}
	m := r.server.metrics
	expectCounts(r.t, map[prometheus.Counter]float64{m.StepsSaved: 1, m.Waits: 1, m.Signals: 1, m.Failed: 0})

	p.send(`{$T,"ReturnMessage":[{"Number":7,$Q,"ReceiptHandle":%q}]}`, h)
	p.expect(7, "")
	p.send(`{"Subscribe":[{"Number":8,$Q,"VisibilityTimeout":600}]}`)
	if frame, _ = p.nextJob(); strings.Contains(frame, "MaxAttempts") || !strings.Contains(frame, `"Steps"`) {
		r.t.Errorf("the delivery to an older worker: %s", frame)
	}
	p.send(`{$T,"StopMessage":[{"Number":9,$Q,"MessageId":%q},{"Number":10,$Q,"MessageDeduplicationId":"k","Reason":"r"}]}`, id)
	p.expect(9, errcode.Invalid)
	p.expect(10, "")
	r.showsJob(r.peekJob(r.queue, id), `"Stop":{"Reason":"r"}`)
}

func TestStepSizeIsEnough(t *testing.T) {
	text := strings.Repeat("\x01", 128)
	for kind := range fsmpb.StepKind_name {
		e := &fsmpb.Step{
			Kind: fsmpb.StepKind(kind), Name: text, Value: text, Error: text, By: text, Queue: "q",
			AtMs: 1, BeganMs: 1, VoidMs: 1, Index: math.MaxUint32, Children: make([]uint64, limits.MaxChildren),
			SavedIn: "q", ReplayMs: limits.MaxReplayMS, Parallel: true, Hashes: make([]byte, limits.MaxChildren*limits.ItemHashBytes),
		}
		if got := len(wire.Encoded(wire.StepsOf([]*fsmpb.Step{e}))); int64(got) > quota.StepSize(e) {
			t.Errorf("%s has %d bytes, and %d are reserved", e.Kind, got, quota.StepSize(e))
		}
	}
}
