package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestFieldsOfAMessage sends all fields and reads them again.
func TestFieldsOfAMessage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	const fields = `"Priority":-9,"MessageGroupId":"shop-17","MessageDeduplicationId":"order-4711"`
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"a",`+fields+`}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"b",`+strings.Replace(fields, "4711", "4712", 1)+`}]}`)
	peeked := a.must("POST", "/v1/queue/q", `{"Action":"PeekMessage","Filter":{"MessageGroupId":"shop-17"}}`)
	received := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":2,"SystemAttributeNames":["Priority","MessageGroupId","MessageDeduplicationId","SequenceNumber"]}`)
	for i, key := range []string{"order-4711", "order-4712"} {
		if want := strings.Replace(fields, "order-4711", key, 1); !strings.Contains(peeked.body, want) {
			t.Errorf("peeked %s, want %s", peeked.body, want)
		}
		got := received.fields["Messages"].([]any)[i].(map[string]any)["SystemAttributes"]
		want := map[string]any{"Priority": "-9", "MessageGroupId": "shop-17", "MessageDeduplicationId": key, "SequenceNumber": fmt.Sprint(i + 1)}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("received %v, want %v", got, want)
		}
	}
	if r := a.must("POST", "/v1/queue/q", `{"Action":"PeekMessage","Filter":{"MessageGroupId":"shop"}}`); r.body != `{"Messages":[]}` {
		t.Errorf("another group has %s", r.body)
	}
}

func TestWrongFieldsOfAMessage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	const label = "must be 1 to 128 bytes of printable UTF-8."
	for field, want := range map[string]string{
		`"Priority":10`:                  "Priority must be a whole number from -9 to 9.",
		`"Priority":"high"`:              "Priority must be a whole number from -9 to 9.",
		`"MessageGroupId":""`:            "MessageGroupId " + label,
		`"MessageGroupId":"shop\t17"`:    "MessageGroupId " + label,
		`"MessageGroupId":17`:            "MessageGroupId must be a string.",
		`"MessageDeduplicationId":""`:    "MessageDeduplicationId " + label,
		`"MessageDeduplicationId":"é\n"`: "MessageDeduplicationId " + label,
		`"MessageDeduplicationId":"` + strings.Repeat("a", limits.MaxKeyBytes+1) + `"`: "MessageDeduplicationId " + label,
	} {
		if r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x",`+field+`}`), 400, errcode.Invalid); r.text("detail") != want {
			t.Errorf("%s: %s, want %s", field, r.text("detail"), want)
		}
		batch := `{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"x",` + field + `}]}`
		if r := a.expectError(a.do("POST", "/v1/queue/q", batch), 400, errcode.Invalid); r.text("detail") != "Entries[0]."+want {
			t.Errorf("%s: %s, want Entries[0].%s", batch, r.text("detail"), want)
		}
	}
}

// The result of a command counts only plain messages. Duplicates and invalid messages are exceptions.
func TestResultsOfABatch(t *testing.T) {
	full := &fsmpb.Error{Code: errcode.QueueFull, Count: 5, Limit: 5}
	wrong := &fsmpb.Error{Code: errcode.Invalid}
	sent := &fsmpb.SendResult{First: 100, Stored: 2, Error: full, Exceptions: []*fsmpb.SendException{
		{Index: 0, Duplicate: 7}, {Index: 2, Error: wrong}, {Index: 4, Duplicate: 101},
	}}
	want := []fsm.SentMessage{{Number: 7, Duplicate: true}, {Number: 100}, {Error: wrong}, {Number: 101}, {Number: 101, Duplicate: true}, {Error: full}}
	for i, got := range fsm.SentMessages(sent, len(want)) {
		if got != want[i] {
			t.Errorf("message %d: %+v, want %+v", i, got, want[i])
		}
	}
}

// A typo in a follow-up job must not change what it does.
func TestFollowUpsRejectUnknownFields(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	r := a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,"x":1,"Send":[{"Queue":"q","MessageBody":"b","DelaySecond":5}]}`, h))
	if a.expectError(r, 400, errcode.Invalid); !strings.HasPrefix(r.text("detail"), "Send[0].DelaySecond is not a field of this request. Allowed fields: Queue, MessageBody,") {
		t.Errorf("got %s", r.body)
	}
}

// One request names a message in one way.
func TestNamesOfAMessage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for fields, want := range map[string]string{
		`"X":1`: "ReceiptHandle must be given, or instead MessageId or MessageDeduplicationId, or Filter for many messages.",
		`"ReceiptHandle":"r","MessageDeduplicationId":"k"`:   "MessageDeduplicationId must not be given with ReceiptHandle or MessageId. Name the message with one of them.",
		`"MessageId":"1","MessageDeduplicationId":"k"`:       "MessageDeduplicationId must not be given with ReceiptHandle or MessageId. Name the message with one of them.",
		`"MessageGroupId":"g"`:                               "MessageGroupId must be part of Filter to select a group, or be given with MessageDeduplicationId.",
		`"ReceiptHandle":"r","MessageGroupId":"g"`:           "MessageGroupId must be given only with MessageDeduplicationId.",
		`"MessageDeduplicationId":"a\tb"`:                    "MessageDeduplicationId must be 1 to 128 bytes of printable UTF-8.",
		`"MessageDeduplicationId":"k","MessageGroupId":"\n"`: "MessageGroupId must be 1 to 128 bytes of printable UTF-8.",
		`"MessageGroupId":"g","Filter":{"State":"any"}`:      "MessageGroupId must be part of Filter to select a group, or be given with MessageDeduplicationId.",
	} {
		r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"DeleteMessage",`+fields+`}`), 400, errcode.Invalid)
		if r.text("detail") != want {
			t.Errorf("%s: %s, want %s", fields, r.text("detail"), want)
		}
	}
	r := a.do("POST", "/v1/queue/q", `{"Action":"ReturnMessage","MessageDeduplicationId":"k","Error":"x"}`)
	if r.text("detail") != "Error must be given only with ReceiptHandle, because only the consumer of a message can fail an attempt." {
		t.Errorf("a failure by key: %s", r.body)
	}
}
