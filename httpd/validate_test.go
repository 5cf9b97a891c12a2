package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Every error has status 400 and names the field and the allowed values. Nothing is proposed.
func TestValidation(t *testing.T) {
	long := strings.Repeat("a", 81)
	queueName := "name must be 1 to 80 characters of A-Z, a-z, 0-9, _, - and dots, and no dot at the start."
	for _, c := range []struct{ method, path, body, detail string }{
		{"POST", "/v1/queues", `{}`, queueName},
		{"POST", "/v1/queues", `{"name":null}`, queueName},
		{"POST", "/v1/queues", `{"name":"` + long + `"}`, queueName},
		{"POST", "/v1/queues", `{"name":"a b"}`, queueName},
		{"POST", "/v1/queues", `{"name":"é"}`, queueName},
		{"POST", "/v1/queues", `{"name":".."}`, queueName},
		{"POST", "/v1/queues", `{"name":"a\u0000"}`, queueName},
		{"POST", "/v1/queues", `{"name":"a.fifo"}`, `name must not end in .fifo, unless the queue is created with "fifo": true.`},
		{"POST", "/v1/queues", `{"name":7}`, "name must be a string."},
		{"POST", "/v1/queues", `{"name":"q","max_length":0}`, "max_length must be a whole number from 1 to 100000000."},
		{"POST", "/v1/queues", `{"name":"q","max_length":100000001}`, "max_length must be a whole number from 1 to 100000000."},
		{"POST", "/v1/queues", `{"name":"q","max_length":1.5}`, "max_length must be a whole number from 1 to 100000000."},
		{"POST", "/v1/queues", `{"name":"q","max_length":"five"}`, "max_length must be a whole number from 1 to 100000000."},
		{"POST", "/v1/queues", `{"name":"q","max_length":1e99}`, "max_length must be a whole number from 1 to 100000000."},
		{"POST", "/v1/queues", `{"name":"q","max_length":{"a":[]}}`, "max_length must be a whole number from 1 to 100000000."},
		{"PATCH", "/v1/queues/q", `{"visibility_timeout":-1}`, "visibility_timeout must be a whole number from 0 to 43200."},
		{"PATCH", "/v1/queues/q", `{"visibility_timeout":43201}`, "visibility_timeout must be a whole number from 0 to 43200."},
		{"PATCH", "/v1/queues/q", `{"max_length":true}`, "max_length must be a whole number from 1 to 100000000."},

		{"POST", "/v1/queue/q", `{}`, "Action must be one of ChangeMessageVisibility, ChangeMessageVisibilityBatch, DeleteMessage, DeleteMessageBatch, PeekMessage, ReceiveMessage, ReturnMessage, ReturnMessageBatch, SampleMessages, SendMessage, SendMessageBatch, SignalMessage, StopMessage."},
		{"POST", "/v1/queue/q", `{"Action":3}`, "Action must be a string."},
		{"POST", "/v1/queue/q", `{"Action":"sendMesage"}`, "Action must be one of ChangeMessageVisibility, ChangeMessageVisibilityBatch, DeleteMessage, DeleteMessageBatch, PeekMessage, ReceiveMessage, " +
			"ReturnMessage, ReturnMessageBatch, SampleMessages, SendMessage, SendMessageBatch, SignalMessage, StopMessage."},
		{"POST", "/v1/queue/q", `{"Action":"SendMessage"}`, "MessageBody must be a string of at least 1 byte."},
		{"POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":""}`, "MessageBody must be a string of at least 1 byte."},
		{"POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":{}}`, "MessageBody must be a string."},
		{"POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","DelaySeconds":315360001}`, "DelaySeconds must be a whole number from 0 to 315360000."},
		{"POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":0}`, "MaxNumberOfMessages must be a whole number from 1 to 1000."},
		{"POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":1001}`, "MaxNumberOfMessages must be a whole number from 1 to 1000."},
		{"POST", "/v1/queue/q", `{"Action":"ReceiveMessage","VisibilityTimeout":43201}`, "VisibilityTimeout must be a whole number from 0 to 43200."},
		{"POST", "/v1/queue/q", `{"Action":"ReceiveMessage","WaitTimeSeconds":21}`, "WaitTimeSeconds must be a whole number from 0 to 20."},
		{"POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"` + strings.Repeat("w", 129) + `"}`, "Worker must be at most 128 characters; this one has 129."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage"}`, "ReceiptHandle must be given, or instead MessageId or MessageDeduplicationId, or Filter for many messages."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","Filter":{"Stat":"dead"}}`, "Filter.Stat is not a field of this request. Allowed fields: State, MessageGroupId, Worker, Error, Attributes, Text, MinAttempts, SentBefore, SentAfter, Set, WaitName, SinceBefore, SinceAfter, MoreTexts, ErrorPattern."},
		{"POST", "/v1/queue/q", `{"Action":"DeleteMessage","MessageId":"2g"}`, "MessageId must be the ID of a message, such as 00000000-0000-0000-0000-00000000002f or 2f."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"r","Worker":"w"}`, "Worker is not a field of this request. Allowed fields: Action, ReceiptHandle, MessageId, MessageDeduplicationId, MessageGroupId, Ended, IfVersion, Error, DelaySeconds, Dead, Queue, Wait, FailedStep, FailedSignal, NotBegun, Redo, Restart, Stopped, Claim, RollBack, Technical, UnreadSignals, RedoCalls, KeepSignals, Pause, Output, OnlyFailed, Force, MessageBody, Rerun, Filter, PerSecond, MaxNumberOfMessages."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"r","Error":"` + strings.Repeat("e", 4097) + `"}`, "Error must be at most 4096 characters; this one has 4097."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"r","DelaySeconds":-1}`, "DelaySeconds must be a whole number from 0 to 315360000."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"r","Dead":"yes"}`, "Dead must be true or false, not a string."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessage","ReceiptHandle":"r","Dead":true,"DelaySeconds":5}`, "DelaySeconds must not be given with Dead, because consumers do not receive dead messages."},
		{"POST", "/v1/queue/q", `{"Action":"ReturnMessageBatch","Entries":[{"Id":"a"}]}`, "Entries[0].ReceiptHandle must be given, or instead MessageId or MessageDeduplicationId."},
		{"POST", "/v1/queue/q", `{"Action":"DeleteMessage"}`, "ReceiptHandle must be given, or instead MessageId or MessageDeduplicationId, or Filter for many messages."},

		{"POST", "/v1/auth/register", `{"password":"12345678"}`, "username must be 1 to 128 bytes without control or format characters and without spaces at its ends."},
		{"POST", "/v1/auth/register", `{"username":" a","password":"12345678"}`, "username must be 1 to 128 bytes without control or format characters and without spaces at its ends."},
		{"POST", "/v1/auth/register", `{"username":"a\n","password":"12345678"}`, "username must be 1 to 128 bytes without control or format characters and without spaces at its ends."},
		{"POST", "/v1/auth/register", `{"username":"a\u202eb","password":"12345678"}`, "username must be 1 to 128 bytes without control or format characters and without spaces at its ends."},
		{"POST", "/v1/auth/register", `{"username":"a\u2028b","password":"12345678"}`, "username must be 1 to 128 bytes without control or format characters and without spaces at its ends."},
		{"POST", "/v1/auth/register", `{"username":"a","password":"1234567"}`, "password must be 8 to 128 characters."},
		{"POST", "/v1/auth/register", `{"username":"a"}`, "password must be 8 to 128 characters."},
		{"POST", "/v1/auth/login", `{"password":"12345678"}`, "username must be a string that is not empty."},
		{"POST", "/v1/auth/login", `{"username":"a"}`, "password must be a string that is not empty."},
		{"POST", "/v1/auth/refresh", `{}`, "refresh_token must be a string that is not empty."},
		{"POST", "/v1/auth/change-password", `{"username":"a","new_password":"12345678"}`, "old_password must be a string that is not empty."},
		{"POST", "/v1/auth/change-password", `{"username":"a","old_password":"x","new_password":"1"}`, "new_password must be 8 to 128 characters."},
		{"POST", "/v1/auth/delete", `{"username":"a"}`, "password must be a string that is not empty."},
	} {
		t.Run(c.path+c.body, func(t *testing.T) {
			a := newAPI(t)
			r := a.expectError(a.do(c.method, c.path, c.body), 400, errcode.Invalid)
			if r.text("detail") != c.detail || r.text("outcome") != "not_applied" {
				t.Errorf("got  %s\nwant %s", r.body, c.detail)
			}
			if len(a.node.commands) != 0 {
				t.Errorf("%d commands were proposed", len(a.node.commands))
			}
		})
	}
}

// Both ends of each range are valid.
func TestLimitsAreInclusive(t *testing.T) {
	a := newAPI(t)
	for _, name := range []string{"a", strings.Repeat("z", 80), "A-z_9"} {
		a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":%q,"max_length":100000000,"visibility_timeout":43200}`, name))
	}
	a.must("PATCH", "/v1/queues/a", `{}`)
	a.must("PATCH", "/v1/queues/a", `{"max_length":1,"visibility_timeout":0}`)
	a.must("PATCH", "/v1/queues/a", `{"max_length":null}`)
	for _, ends := range [][5]int{
		{0, -limits.MaxPriority, 1, 0, 0},
		{int(limits.MaxDelay.Seconds()), limits.MaxPriority, limits.MaxReceive, int(limits.MaxVisibilityTimeout.Seconds()), int(limits.MaxWait.Seconds())},
	} {
		a.must("POST", "/v1/queue/A-z_9", fmt.Sprintf(`{"Action":"SendMessage","MessageBody":"x","DelaySeconds":%d,"Priority":%d}`, ends[0], ends[1]))
		if m := a.node.commands[len(a.node.commands)-1].GetSendMessage().Messages[0]; int(*m.DelayS) != ends[0] || int(m.Priority) != ends[1] {
			t.Errorf("the message is %v, want the delay %d and the priority %d", m, ends[0], ends[1])
		}
		a.must("POST", "/v1/queue/A-z_9", fmt.Sprintf(
			`{"Action":"ReceiveMessage","MaxNumberOfMessages":%d,"VisibilityTimeout":%d,"WaitTimeSeconds":%d}`, ends[2], ends[3], ends[4]))
	}
}

// Old clients may send them.
func TestOriginalRequestsIgnoreUnknownFields(t *testing.T) {
	a := newAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","color":"red","Name":7}`)
	a.must("PATCH", "/v1/queues/q", `{"name":["x"]}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","MaxNumberOfMessages":"ignored","extra":{"a":[1]}}`)
	a.must("POST", "/v1/queue/q", `{"extra":1,"Action":"ReceiveMessage","MessageBody":{}}`)
}
