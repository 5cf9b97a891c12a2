package httpd

import (
	"strings"
	"testing"
	"time"
)

func TestRetryWithACorrectedBody(t *testing.T) {
	a := newQueueAPI(t, `,"max_attempts":1,"max_message_bytes":1024`)
	id, receipt := a.startJob("q", `,"MessageDeduplicationId":"o-1","MessageAttributes":{"type":"order"}`)
	edit := func(body string) reply {
		return a.action("q", "ReturnMessage", `"MessageDeduplicationId":"o-1","MessageBody":%q`, body)
	}
	a.shows(a.saveStep(receipt, `"Name":"charge","Value":"1"`), `{}`)
	a.rejectsWith(edit("right"), 409, "wrong_state", "while a worker has the job")
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"bad_zip"`, receipt), `{"State":"dead"}`)
	a.expectError(edit(strings.Repeat("x", 1025)), 400, "message_too_long")
	a.as(a.user("worker", "receive q", "send q"), func() { a.rejectsWith(edit("right"), 403, "forbidden", "manage") })
	a.showsJob(a.peekJob("q", id), `"State":"dead","Body":"x"`)

	a.shows(edit("the secret"), `{"State":"ready"}`)
	a.showsJob(a.peekJob("q", id), `"Body":"the secret","MessageDeduplicationId":"o-1","Attributes":{"type":"order"},"Steps":[{"Name":"charge"}]`)
	a.as(a.adminToken(), func() {
		if audit := a.must("GET", "/v1/audit", "").body; !strings.Contains(audit, "edit_messages") || strings.Contains(audit, "the secret") {
			t.Errorf("the audit trail must have the edit without its body: %s", audit)
		}
	})
}

func TestRerunOfOneJob(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":3600,"max_length":1`)
	id, receipt := a.startJob("q", `,"MessageDeduplicationId":"i-1","IfExists":"once"`)
	rerun := func() reply { return a.action("q", "ReturnMessage", `"MessageId":%q,"Rerun":true`, id) }
	a.rejectsWith(rerun(), 409, "wrong_state", "Only a finished job")
	a.finishJob("q", receipt, "wrong")
	_, receipt = a.startJob("q", "")
	a.expectError(rerun(), 429, "queue_full")
	a.finishJob("q", receipt, "")

	again := a.shows(a.action("q", "ReturnMessage", `"MessageDeduplicationId":"i-1","Rerun":true`), `{"State":"ready"}`).text("MessageId")
	a.showsJob(a.peekJob("q", again), `"State":"ready","Body":"x","MessageDeduplicationId":"i-1"`)
	a.showsJob(a.peekJob("q", id), `"State":"done","Result":"wrong"`)
	a.rejectsWith(rerun(), 409, "key_taken", again)
}

func TestInvalidRepairs(t *testing.T) {
	a := newQueueAPI(t, "")
	id, receipt := a.startJob("q", "")
	a.undocumented = true
	for fields, detail := range map[string]string{
		`"MessageId":"ID","MessageBody":""`:                  "at least 1 byte",
		`"MessageId":"ID","MessageBody":"y","Dead":true`:     "not with Dead",
		`"ReceiptHandle":"HANDLE","MessageBody":"y"`:         "of one job",
		`"Filter":{"State":"dead"},"MessageBody":"y"`:        "of one job",
		`"ReceiptHandle":"HANDLE","Rerun":true`:              "no other option",
		`"MessageId":"ID","Rerun":true,"DelaySeconds":0`:     "no other option",
		`"MessageId":"ID","Rerun":true,"MessageBody":"y"`:    "no other option",
		`"Filter":{"State":"done"},"Rerun":true,"Queue":"q"`: "no other option",
		`"Filter":{"State":"any"},"Rerun":true`:              "be done, cancelled",
		`"Filter":{"State":"finished"},"Rerun":true`:         "Choose one",
		`"Filter":{"State":"done"}`:                          "add Rerun",
	} {
		fields = strings.NewReplacer(`"ID"`, `"`+id+`"`, "HANDLE", receipt).Replace(fields)
		a.rejectsWith(a.action("q", "ReturnMessage", "%s", fields), 400, "invalid", detail)
	}
	a.rejectsWith(a.action("q", "PeekMessage", `"Filter":{"State":"any"},"Explain":true`), 400, "invalid", "Explain")
	a.showsJob(a.peekJob("q", id), `"State":"leased","Body":"x"`)
}

func TestDeadLetterOfAnOldJobGetsItsWholeRetention(t *testing.T) {
	for retention, want := range map[string]string{"0": `"ready":1`, "86400": `"ready":0`} { // the second is the rule of SQS
		a := newStateAPI(t)
		a.must("POST", "/v1/queues", `{"name":"letters","retention":3600}`)
		a.must("POST", "/v1/queues", `{"name":"q","dead_letter_queue":"letters","retention":`+retention+`}`)
		a.sendTo("q", "")
		a.pass(2 * time.Hour)
		_, receipt := a.startJob("q", "") // it receives the old job
		a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"boom","Dead":true`, receipt), `{}`)
		a.pass(59 * time.Minute)
		a.wantIn("GET", "/v1/queues/letters", "", 200, want)
		a.pass(2 * time.Minute)
		a.wantIn("GET", "/v1/queues/letters", "", 200, `"ready":0`)
	}
}

func TestOnlyAnOpenOrDoneRerunBlocksItsOriginal(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":3600`)
	a.must("POST", "/v1/queues", `{"name":"other"}`)
	id, receipt := a.startJob("q", "")
	a.finishJob("q", receipt, "")
	rerun := func(id string) reply { return a.action("q", "ReturnMessage", `"MessageId":%q,"Rerun":true`, id) }
	start := func(id string) string { return a.shows(rerun(id), `{"State":"ready"}`).text("MessageId") }
	cancel := func(queue, id string) { a.shows(a.action(queue, "DeleteMessage", `"MessageId":%q`, id), `{}`) }

	first := start(id)
	a.rejectsWith(rerun(id), 409, "wrong_state", first)
	cancel("q", first)
	second := start(id)
	a.rejectsWith(rerun(first), 409, "wrong_state", second)
	cancel("q", second)
	third := start(second)
	a.rejectsWith(rerun(id), 409, "wrong_state", third)

	a.shows(a.action("q", "ReturnMessage", `"MessageId":%q,"Queue":"other"`, third), `{}`)
	a.rejectsWith(rerun(id), 409, "wrong_state", third)
	a.must("DELETE", "/v1/queues/other", "")
	a.must("PATCH", "/v1/queues/q", `{"keep_finished":0}`)
	last := start(id)
	_, receipt = a.startJob("q", "") // it receives the rerun
	a.finishJob("q", receipt, "")
	a.rejectsWith(rerun(id), 409, "wrong_state", last)
}
