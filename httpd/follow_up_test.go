package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// jobsFor returns the field Send with follow-up jobs.
func jobsFor(queue string, count int) string {
	return `"Send":[` + numbers(1, count, `{"Queue":"`+queue+`","MessageBody":"#"}`) + `]`
}

func TestManyFollowUps(t *testing.T) {
	a := newQueueAPI(t, "")
	_, h := a.startJob("q", "")
	deletion := func(send string) string {
		return fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,%s}`, h, send)
	}
	a.rejectsWith(a.keyed("q", deletion(jobsFor("q", 501)), "i"), 400, errcode.Invalid, "500")
	large := strings.ReplaceAll(jobsFor("q", 500), `"MessageBody":"`, `"MessageBody":"`+strings.Repeat("x", 2_100))
	a.expectError(a.keyed("q", deletion(large), "i"), 400, errcode.MessageTooLong)
	first := a.keyed("q", deletion(jobsFor("q", 500)), "i")
	if sent, _ := first.fields["Sent"].([]any); len(sent) != 500 {
		t.Fatalf("%d %.200s", first.status, first.body)
	}
	a.expectReplay(first, a.keyed("q", deletion(jobsFor("q", 500)), "i"))
	a.expectStored("q", 500)
}

func TestOverflowFillsAQueueToTwiceItsLength(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"small","max_length":2}`)
	_, first := a.startJob("q", "")
	_, second := a.startJob("q", "")
	finish := func(h string, jobs int, overflow bool) reply { // a worker keeps the idempotency key when it adds Overflow
		return a.keyed("q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,"Overflow":%t,%s}`, h, overflow, jobsFor("small", jobs)), h)
	}
	a.moved("follow_ups", map[string]float64{"follow_ups_blocked_total": 2}, func() {
		a.rejectsWith(finish(first, 3, false), 429, errcode.QueueFull, "Send[2] cannot be sent. Its queue would have more than 2 messages")
		a.rejectsWith(finish(first, 5, true), 400, errcode.Invalid, "The queue small can never take")
		a.shows(finish(first, 3, true), `{}`)
		a.rejectsWith(finish(second, 2, true), 429, errcode.QueueFull, "Send[1] cannot be sent. Its queue would have more than 4 messages")
		a.expectError(a.action("small", "SendMessage", `"MessageBody":"x"`), 429, errcode.QueueFull)
	})
	a.expectStored("small", 3)
	a.expectStored("q", 1)
}

func (r *rig) manyFollowUps() {
	r.must("PATCH", "/v1/queues/"+r.queue, `{"max_length":300}`)
	r.fill(1)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":60}]}`)
	p.expectJobs(1)
	finish := func(number int, fields string) string {
		return fmt.Sprintf(`{"Number":%d,$Q,"ReceiptHandle":%q,%s}`, number, p.jobs[0].ReceiptHandle, fields)
	}
	send, began := jobsFor(r.queue, 500), p.time
	p.send(`{$T,"DeleteMessage":[%s,%s,%s]}`, finish(2, jobsFor(r.queue, 501)), finish(3, send), finish(4, `"Overflow":true,`+send))
	p.expect(2, errcode.Invalid)
	p.expect(3, errcode.QueueFull)
	first := p.expect(4, "").Sent
	p.send(`{$T,"DeleteMessage":[%s]}`, finish(4, fmt.Sprintf(`"Repeat":%d,"Overflow":true,%s`, began, send)))
	if again := p.expect(4, "").Sent; len(first) != 500 || fmt.Sprint(again) != fmt.Sprint(first) {
		r.t.Errorf("%d jobs were sent, and the repeat has %d or others", len(first), len(again))
	}
	r.expectMessages(500)

	// The largest delete fits into a frame, and the fields of follow-up jobs count for its limit.
	attributes := numbers(1, limits.MaxAttributes, `"a#":{"DataType":"Number","StringValue":"1"}`)
	rich := strings.ReplaceAll(send, `{"Queue"`, `{"MessageAttributes":{`+attributes+`},"Queue"`)
	p.send(`{$T,"DeleteMessage":[%s]}`, finish(5, rich))
	p.expect(5, errcode.MessageNotFound)
	p.send(`{$T,"DeleteMessage":[%s,%s,%s]}`, finish(6, rich), finish(7, rich), finish(8, rich))
	p.expectClose(4400, "invalid: A frame must have at most")
}
