package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func TestDeadMessageMovesAndComesBack(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"dead"}`)
	a.must("POST", "/v1/queues", `{"name":"q","max_attempts":1,"dead_letter_queue":"dead"}`)
	if q := a.must("GET", "/v1/queues/q", ""); q.text("dead_letter_queue") != "dead" {
		t.Errorf("queue %s", q.body)
	}
	sources := a.must("GET", "/v1/queues?dead_letter_queue=dead", "")
	if !strings.HasPrefix(sources.body, `{"queues":[{"name":"q",`) || strings.Contains(sources.body, `"dead"`) {
		t.Errorf("sources %s", sources.body)
	}
	id := a.must("POST", "/v1/queue/q", testSend).text("MessageId")
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","SystemAttributeNames":["DeadLetterQueueSource"]}`))
	a.expect("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q,"Error":"x"}`, h), 200, `{"State":"ready","Queue":"dead"}`)
	if r := a.must("POST", "/v1/queue/dead", `{"Action":"ReceiveMessage","SystemAttributeNames":["All"]}`); !strings.Contains(r.body, `"DeadLetterQueueSource":"q"`) || !strings.Contains(r.body, id) {
		t.Errorf("received %s", r.body)
	}
	if r := a.must("POST", "/v1/queue/dead", fmt.Sprintf(`{"Action":"PeekMessage","MessageId":%q}`, id)); !strings.Contains(r.body, `"DeadLetterQueueSource":"q"`) {
		t.Errorf("peeked %s", r.body)
	}
	a.expect("POST", "/v1/queue/dead", fmt.Sprintf(`{"Action":"ReturnMessageBatch","Entries":[{"Id":"1","MessageId":%q}]}`, id), 200,
		`{"Successful":[{"Id":"1","State":"ready","Queue":"q"}],"Failed":[]}`)
	a.must("PATCH", "/v1/queues/q", `{"dead_letter_queue":""}`)
	if r := a.must("GET", "/v1/queues?dead_letter_queue=dead", ""); r.body != `{"queues":[]}` {
		t.Errorf("sources %s", r.body)
	}
}

func TestMessageMovesOnlyToQueuesWithRoom(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queues", `{"name":"full","max_length":1}`)
	a.must("POST", "/v1/queue/full", testSend)
	id := a.must("POST", "/v1/queue/q", testSend).text("MessageId")
	for _, test := range []struct {
		fields string
		status int
		code   string
		detail string
	}{
		{`"Queue":"full"`, 429, errcode.QueueFull, "The message was not moved, because the queue full has 1 messages, and its max_length is 1. Receive and delete messages there, or raise max_length."},
		{`"Queue":"missing"`, 404, errcode.QueueNotFound, "The message was not moved, because there is no queue missing. Create it, or choose another one."},
		{`"Queue":"no name"`, 400, errcode.Invalid, "Queue must be the name of a queue, 1 to 80 characters of A-Z, a-z, 0-9, _, - and dots, and no dot at the start."},
		{`"Queue":"full","Dead":true`, 400, errcode.Invalid, "Queue must not be given with Dead, because moved messages are ready."},
	} {
		r := a.expectError(a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","MessageId":%q,%s}`, id, test.fields)), test.status, test.code)
		if r.text("detail") != test.detail {
			t.Errorf("%s: %s", test.fields, r.text("detail"))
		}
	}
	a.expect("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","MessageId":%q}`, id), 200, `{"State":"ready"}`)
}

// One log entry moves at most 1 MiB, so the node needs several.
func TestLargeMessagesMoveTogether(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queues", `{"name":"other"}`)
	var entries []string
	for i := range 5 {
		id := a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"SendMessage","MessageBody":"%0600000d"}`, i)).text("MessageId")
		entries = append(entries, fmt.Sprintf(`{"Id":"%d","MessageId":%q,"Queue":"other"}`, i, id))
	}
	r := a.must("POST", "/v1/queue/q", `{"Action":"ReturnMessageBatch","Entries":[`+strings.Join(entries, ",")+`]}`)
	if n := strings.Count(r.body, `"State":"ready","Queue":"other"`); n != 5 {
		t.Errorf("%d messages have moved: %s", n, r.body)
	}
}

func TestDeadLetterQueueIsChecked(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"a","dead_letter_queue":"b"}`)
	for _, test := range []struct{ method, path, body, detail string }{
		{"POST", "/v1/queues", `{"name":"b","dead_letter_queue":"a"}`, "dead_letter_queue must not lead back to the same queue"},
		{"POST", "/v1/queues", `{"name":"c","dead_letter_queue":"c"}`, "dead_letter_queue must not lead back to the same queue"},
		{"PATCH", "/v1/queues/a", `{"dead_letter_queue":"a"}`, "dead_letter_queue must not lead back to the same queue"},
		{"PATCH", "/v1/queues/a", `{"dead_letter_queue":"no name"}`, "dead_letter_queue must be empty, or the name of a queue, 1 to 80 characters of"},
		{"GET", "/v1/queues?dead_letter_queue=", "", "dead_letter_queue must be the name of a queue, 1 to 80 characters of"},
	} {
		r := a.expectError(a.do(test.method, test.path, test.body), 400, errcode.Invalid)
		if !strings.HasPrefix(r.text("detail"), test.detail) {
			t.Errorf("%s %s: %s", test.path, test.body, r.text("detail"))
		}
	}
}
