package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// TestFailedMessageIsDelayedAndThenDead lets a message fail until it has no attempts left.
func TestFailedMessageIsDelayedAndThenDead(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_attempts":2,"retry_delay":60,"max_retry_delay":60}`)
	a.must("POST", "/v1/queue/q", testSend)
	fail := func() reply {
		h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"w"}`))
		return a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q,"Error":"broken: no tea"}`, h))
	}
	until := fail()
	if until.text("State") != "delayed" || until.text("Until") < "2027-01-15T08:01:00Z" || until.text("Until") > "2027-01-15T08:01:15Z" {
		t.Errorf("after the first attempt: %s", until.body)
	}
	a.expect("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`, 200, `{"Messages":[]}`)
	a.node.advance(76e9)
	if last := fail(); last.body != `{"State":"dead"}` {
		t.Errorf("after the last attempt: %s", last.body)
	}
	if q := a.must("GET", "/v1/queues/q", ""); q.fields["dead"] != 1. || q.fields["message_count"] != 1. {
		t.Errorf("queue %s", q.body)
	}
	if failed := testutil.ToFloat64(a.server.metrics.Failed); failed != 2 {
		t.Errorf("%v failed messages", failed)
	}
}

func TestMessageIsReturnedWithoutAFailure(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_attempts":1}`)
	a.must("POST", "/v1/queue/q", testSend)
	for _, c := range []struct{ fields, want string }{
		{`,"Error":null,"DelaySeconds":60`, `{"State":"delayed","Until":"2027-01-15T08:01:00Z"}`},
		{``, `{"State":"ready"}`},
		{`,"Dead":true`, `{"State":"dead"}`},
	} {
		h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
		request := fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q%s}`, h, c.fields)
		a.expect("POST", "/v1/queue/q", request, 200, c.want)
		a.expect("POST", "/v1/queue/q", request, 200, c.want) // a retry has no other effect
		a.node.advance(60e9)
	}
}

func TestErrorsOfABatchAreLimited(t *testing.T) {
	a := newAPI(t)
	var entries []string
	for i := range 257 {
		entries = append(entries, fmt.Sprintf(`{"Id":"%d","ReceiptHandle":"r","Error":"%04096d"}`, i, i))
	}
	r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"ReturnMessageBatch","Entries":[`+strings.Join(entries, ",")+`]}`), 400, errcode.Invalid)
	if r.text("detail") != "Entries must have at most 1048576 bytes of Error together; these have 1052672." || len(a.node.commands) > 0 {
		t.Errorf("%d commands, %s", len(a.node.commands), r.body)
	}
}

func TestReturnBatchReportsEachMessage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	old := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","VisibilityTimeout":0}`))
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.expect("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessageBatch","Entries":[{"Id":"1","ReceiptHandle":%q},`+
		`{"Id":"2","ReceiptHandle":"made up"},{"Id":"3","ReceiptHandle":%q,"DelaySeconds":60}]}`, old, h), 200,
		`{"Successful":[{"Id":"3","State":"delayed","Until":"2027-01-15T08:01:00Z"}],"Failed":[`+
			`{"Id":"1","Code":"receipt_superseded","Message":"The message was received again or returned by its ID. Use the newest receipt handle."},`+
			`{"Id":"2","Code":"message_not_found","Message":"This cluster has not created this ReceiptHandle. Use the one from the response to ReceiveMessage, which has 38 characters."}]}`)
	a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"made up"}`), 404, errcode.MessageNotFound)
	a.expectError(a.do("POST", "/v1/queue/other", `{"Action":"ReturnMessage","ReceiptHandle":"made up"}`), 404, errcode.QueueNotFound)
}

func TestJobThatHasNotBegunUsesNoRate(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_per_period":1}`)
	a.node.advance(1e9)
	_, h := a.startJob("q", "")
	receipt := fmt.Sprintf(`"ReceiptHandle":%q,`, h)
	for _, fields := range []string{
		`"MessageId":"1"`, `"Filter":{"State":"any"}`, receipt + `"Error":"e"`, receipt + `"Dead":true`,
		receipt + `"Queue":"other"`, receipt + `"Wait":{"Kind":"signal","Name":"n"}`,
	} {
		a.rejectsWith(a.action("q", "ReturnMessage", `%s,"NotBegun":true`, fields), 400, errcode.Invalid, "NotBegun must be given only")
	}
	a.shows(a.action("q", "ReturnMessage", `%s"NotBegun":true`, receipt), `{"State":"ready"}`)
	h = handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q`, h), `{"State":"ready"}`)
	a.expect("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`, 200, `{"Messages":[]}`)
}
