package httpd

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// newNight returns a queue in which one message is dead, one leased, one delayed and one ready.
func newNight(t *testing.T) (a *testAPI, held string) {
	t.Helper()
	a = newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","max_attempts":1}`)
	for _, body := range []string{`"order 1","MessageAttributes":{"kind":"card"}`, `"order 2"`, `"order 3"`, `"order 4","DelaySeconds":315360000`} {
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":`+body+`}`)
	}
	failed := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"w1"}`))
	a.node.advance(2 * time.Second)
	a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q,"Error":"timeout: no answer"}`, failed))
	return a, handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"w2"}`))
}

const idPrefix = "00000000-0000-0000-0000-00000000000"

func TestPeekShowsMessagesInAllStates(t *testing.T) {
	a, held := newNight(t)
	a.node.advance(3 * time.Second)
	a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ChangeMessageVisibility","ReceiptHandle":%q,"VisibilityTimeout":60}`, held))
	dead := `{"MessageId":"` + idPrefix + `1","Body":"order 1","Attributes":{"kind":"card"},"State":"dead",` + a.versionField("1") + `"Since":"2027-01-15T08:00:02Z",` +
		`"Sent":"2027-01-15T08:00:00Z","Attempts":1,"Priority":0,"Failures":[{"Received":"2027-01-15T08:00:00Z","Failed":"2027-01-15T08:00:02Z","Until":null,` +
		`"Worker":"w1","Error":"timeout: no answer"}]}`
	a.expect("POST", "/v1/queue/q", `{"Action":"PeekMessage","Filter":{"State":"any"}}`, 200, `{"Messages":[`+dead+`,`+
		`{"MessageId":"`+idPrefix+`2","Body":"order 2","Attributes":{},"State":"leased",`+a.versionField("2")+`"Since":"2027-01-15T08:00:02Z","Until":"2027-01-15T08:01:05Z",`+
		`"Worker":"w2","Renewed":"2027-01-15T08:00:05Z","Sent":"2027-01-15T08:00:00Z","Attempts":1,"Priority":0,"Failures":[]},`+
		`{"MessageId":"`+idPrefix+`4","Body":"order 4","Attributes":{},"State":"delayed",`+a.versionField("4")+`"Since":"2027-01-15T08:00:00Z","Until":"2037-01-12T08:00:00Z",`+
		`"Sent":"2027-01-15T08:00:00Z","Attempts":0,"Priority":0,"Failures":[]},`+
		`{"MessageId":"`+idPrefix+`3","Body":"order 3","Attributes":{},"State":"ready",`+a.versionField("3")+`"Since":"2027-01-15T08:00:00Z","Sent":"2027-01-15T08:00:00Z",`+
		`"Attempts":0,"Priority":0,"Failures":[]}]}`)
	a.expect("POST", "/v1/queue/q", `{"Action":"PeekMessage","MessageId":"1"}`, 200, `{"Messages":[`+dead+`]}`)
}

func TestErrorFilterFindsShortNameAfterClass(t *testing.T) {
	a := newQueueAPI(t, "")
	for _, reason := range []string{
		"bank_timeout: no response", "OSError: bank_timeout: no response\n  File", "shop.Declined: bank_timeout\n  File",
		"OSError: bank_timeouts: many", "mail: bank_timeout: no class", "OSError: the bank_timeout: later",
	} {
		_, h := a.startJob("q", "")
		a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"ReturnMessage","ReceiptHandle":%q,"Error":%q,"Dead":true}`, h, reason))
	}
	for filter, want := range map[string]int{
		"bank_timeout": 3, "bank_timeout:": 2, "bank_timeout: no r": 2, "bank_timeout: yes": 0, "bank": 1, "the": 0, "OSError": 3,
	} {
		r := a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"PeekMessage","Filter":{"Error":%q}}`, filter))
		if found, _ := r.fields["Messages"].([]any); len(found) != want {
			t.Errorf("%q finds %d messages, want %d", filter, len(found), want)
		}
	}
}

func TestPeekFilters(t *testing.T) {
	a, _ := newNight(t)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","MessageAttributes":{"n":{"DataType":"Number","StringValue":"5"}}}`)
	for filter, want := range map[string]string{
		`{"State":"dead"}`:                 "1",
		`{"State":"ready"}`:                "35",
		`{"State":"ready","Text":"order"}`: "3",
		`{"Text":"ORDER"}`:                 "",
		`{"Error":"timeout"}`:              "1",
		`{"Error":"no answer"}`:            "",
		`{"Worker":"w2"}`:                  "2",
		`{"MinAttempts":1}`:                "12",
		`{"Attributes":{"kind":"card"}}`:   "1",
		`{"Attributes":{"kind":"cash"}}`:   "",
		`{"Attributes":{"n":"5"}}`:         "5",
		`{"Attributes":{"n":{"DataType":"String","StringValue":"5"}}}`: "",
		`{"SentBefore":"2027-01-15T09:00:01+01:00"}`:                   "1243",
		`{"SentBefore":"1960-01-01T00:00:00Z"}`:                        "",
		`{"State":"any","Worker":null}`:                                "12435",
	} {
		var got strings.Builder
		after := ""
		for more := true; more; more = after != "" {
			r := a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"PeekMessage","MaxNumberOfMessages":2,"After":%q,"Filter":%s}`, after, filter))
			for _, m := range r.fields["Messages"].([]any) {
				got.WriteString(strings.TrimPrefix(m.(map[string]any)["MessageId"].(string), idPrefix))
			}
			after = r.text("Next")
		}
		if got.String() != want {
			t.Errorf("%s selects %q, want %q", filter, got.String(), want)
		}
	}
}

func TestMessageIsNamedByItsID(t *testing.T) {
	a, held := newNight(t)
	a.expect("POST", "/v1/queue/q", `{"Action":"ReturnMessage","MessageId":"`+idPrefix+`1"}`, 200, `{"State":"ready"}`)
	a.expect("POST", "/v1/queue/q", `{"Action":"ReturnMessage","MessageId":"2","DelaySeconds":60}`, 200, `{"State":"delayed","Until":"2027-01-15T08:01:02Z"}`)
	a.expectError(a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q}`, held)), 404, errcode.ReceiptSuperseded)
	a.expect("POST", "/v1/queue/q", `{"Action":"DeleteMessage","MessageId":"2"}`, 200, `{"message":"Message deleted successfully"}`)
	a.expectError(a.do("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q}`, held)), 404, errcode.MessageNotFound)
	unknown := `{"Id":"b","Code":"message_not_found","Message":"Message not found. It was already deleted, or it belongs to another queue."}`
	a.expect("POST", "/v1/queue/q", `{"Action":"ReturnMessageBatch","Entries":[{"Id":"a","MessageId":"4"},{"Id":"b","MessageId":"2"}]}`, 200,
		`{"Successful":[{"Id":"a","State":"ready"}],"Failed":[`+unknown+`]}`)
	a.expect("POST", "/v1/queue/q", `{"Action":"DeleteMessageBatch","Entries":[{"Id":"a","MessageId":"4"},{"Id":"b","MessageId":"ffffffffffffffff"}]}`, 200,
		`{"Successful":[{"Id":"a"}],"Failed":[`+unknown+`]}`)
	for _, action := range []string{"PeekMessage", "ReturnMessage", "DeleteMessage"} {
		a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"`+action+`","MessageId":"2"}`), 404, errcode.MessageNotFound)
		a.expectError(a.do("POST", "/v1/queue/other", `{"Action":"`+action+`","MessageId":"1"}`), 404, errcode.QueueNotFound)
	}
}

func TestUnclearPeeksAndNamesAreRejected(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id := "MessageId must be the ID of a message, such as 00000000-0000-0000-0000-00000000002f or 2f."
	for request, want := range map[string]string{
		`PeekMessage"`:                                                                   `Filter must be given, or the MessageId or MessageDeduplicationId of one message. {"State": "any"} selects all messages.`,
		`PeekMessage","Filter":{}`:                                                       `Filter must have a condition: State, MessageGroupId, Worker, Error, Attributes, Text, MinAttempts, SentBefore, SentAfter, Set, WaitName, SinceBefore, SinceAfter, MoreTexts, ErrorPattern. {"State": "any"} selects all messages.`,
		`PeekMessage","Filter":{"Attributes":{}}`:                                        `Filter must have a condition: State, MessageGroupId, Worker, Error, Attributes, Text, MinAttempts, SentBefore, SentAfter, Set, WaitName, SinceBefore, SinceAfter, MoreTexts, ErrorPattern. {"State": "any"} selects all messages.`,
		`PeekMessage","Filter":{"Error":""}`:                                             "Filter.Error must be a string that is not empty.",
		`PeekMessage","Filter":{"State":"visible"}`:                                      "Filter.State must be ready, delayed, leased, dead, done, cancelled, expired, finished, open or any.",
		`PeekMessage","Filter":{"Colour":"red"}`:                                         "Filter.Colour is not a field of this request. Allowed fields: State, MessageGroupId, Worker, Error, Attributes, Text, MinAttempts, SentBefore, SentAfter, Set, WaitName, SinceBefore, SinceAfter, MoreTexts, ErrorPattern.",
		`PeekMessage","Filter":{"MinAttempts":0}`:                                        "Filter.MinAttempts must be a whole number from 1 to 2147483647.",
		`PeekMessage","Filter":{"SentBefore":"1h"}`:                                      "Filter.SentBefore must be a time such as 2026-12-17T03:15:00Z.",
		`PeekMessage","Filter":{"Text":"` + "\xff" + `"}`:                                "The body must be text in UTF-8, but byte 42 is not. Save text as UTF-8, and send binary data in base64.",
		`PeekMessage","Filter":{"State":"any"},"After":"no"`:                             "After must be the Next of an earlier response.",
		`PeekMessage","Filter":{"State":"any"},"MessageId":"1"`:                          "Filter must not be given with MessageId, MessageDeduplicationId or MessageGroupId. Filter.MessageGroupId selects the messages of a group.",
		`PeekMessage","MessageId":"order 1"`:                                             id,
		`ReturnMessage","MessageId":"550e8400-e29b-41d4-a716-446655440000"`:              id,
		`ReturnMessage","MessageId":"1","ReceiptHandle":"x"`:                             "MessageId must not be given with ReceiptHandle. Name the message with one of them.",
		`ReturnMessage","MessageId":"1","Error":"x"`:                                     "Error must be given only with ReceiptHandle, because only the consumer of a message can fail an attempt.",
		`DeleteMessageBatch","Entries":[{"Id":"a","MessageId":"1","ReceiptHandle":"x"}]`: "Entries[0].MessageId must not be given with ReceiptHandle. Name the message with one of them.",
		`ChangeMessageVisibility","MessageId":"1","VisibilityTimeout":5`:                 "MessageId is not a field of this request. Allowed fields: Action, ReceiptHandle, VisibilityTimeout, Progress, Step, Try, Send, Pause, Output.",
	} {
		if r := a.do("POST", "/v1/queue/q", `{"Action":"`+request+`}`); r.status != 400 || r.text("detail") != want {
			t.Errorf("%s:\n got %d %s\nwant %s", request, r.status, r.body, want)
		}
	}
}

func TestPeekHoldsLittleMemory(t *testing.T) {
	a := newStateAPIWith(t, Config{Limits: Limits{ResponseBytes: 4 << 20}})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for range 3 {
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"`+strings.Repeat("m", 600_000)+`"}`)
	}
	peek := `{"Action":"PeekMessage","Filter":{"State":"any"}}`
	if r := a.must("POST", "/v1/queue/q", peek); len(r.fields["Messages"].([]any)) != 1 || r.text("Next") == "" {
		t.Errorf("the response has %d bytes, want one message", len(r.body))
	}
	if !a.server.responses.Large.TryTake(9, a.server.responses.Large.MaxPerUser()) {
		t.Fatal("a response still holds memory")
	}
	a.expectError(a.do("POST", "/v1/queue/q", peek), 503, cluster.CodeOverloaded)
}

func TestPeekSizeIsAnUpperBound(t *testing.T) {
	content, err := proto.Marshal(&fsmpb.Content{Body: strings.Repeat("\x01\"", 500), Attributes: []*fsmpb.Attribute{
		{Name: "b", DataType: "Binary", Value: &fsmpb.Attribute_BinaryValue{BinaryValue: make([]byte, 5_000)}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	m := &fsmpb.PeekedMessage{Message: &fsmpb.Message{Content: content}, Worker: strings.Repeat("\x02", limits.MaxWorkerBytes), UntilMs: 1, RenewedMs: 1}
	for range 10 {
		m.Failures = append(m.Failures, &fsmpb.Failure{UntilMs: 1, Worker: m.Worker, Error: strings.Repeat("\x03", limits.MaxErrorBytes)})
	}
	found := &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{m, m, m}}
	out, err := wire.PeekResponseOf(found)
	if err != nil {
		t.Fatal(err)
	}
	response, err := json.Marshal(out)
	if text, memory := wire.PeekSize(found.Messages); err != nil || int64(len(response)) > text || memory < text {
		t.Errorf("%d bytes of JSON, the bounds are %d and %d: %v", len(response), text, memory, err)
	}
}
