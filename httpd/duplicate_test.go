package httpd

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestReturnOfAMessageWhoseKeyIsTaken(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","deduplication_window":0}`)
	const send = `{"Action":"SendMessage","MessageBody":"x","MessageDeduplicationId":"k"}`
	dead := a.must("POST", "/v1/queue/q", send).text("MessageId")
	a.must("POST", "/v1/queue/q", `{"Action":"ReturnMessage","MessageId":"`+dead+`","Dead":true}`)
	other := a.must("POST", "/v1/queue/q", send).text("MessageId")
	a.wantIn("POST", "/v1/queue/q", `{"Action":"ReturnMessage","MessageId":"`+dead+`"}`, 409, `"code":"key_taken"`, other)
	a.wantIn("POST", "/v1/queue/q", `{"Action":"ReturnMessageBatch","Entries":[{"Id":"1","MessageId":"`+dead+`"}]}`, 200, `"Code":"key_taken"`)
	a.wantIn("GET", "/v1/queues/q", "", 200, `"dead":1`)
}

func TestRetryBesideARivalNeedsForce(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	const send = `{"Action":"SendMessage","MessageBody":"x","MessageDeduplicationId":"k","IfExists":"ignore"}`
	retry := `{"Action":"ReturnMessage","MessageId":"` + a.must("POST", "/v1/queue/q", send).text("MessageId") + `"`
	a.must("POST", "/v1/queue/q", retry+`,"Dead":true}`)
	rival := a.must("POST", "/v1/queue/q", send).text("MessageId")
	a.wantIn("POST", "/v1/queue/q", retry+`}`, 409, `"code":"key_taken"`, rival, "use force")
	a.wantIn("POST", "/v1/queue/q", retry+`,"Force":true,"Dead":true}`, 400, "Force must")
	a.wantIn("POST", "/v1/queue/q", retry+`,"Force":true}`, 200, `"State":"ready"`)
}

func TestSignalThatTwoJobsCouldGetNamesBoth(t *testing.T) {
	c := newCheckout(t)
	newer := c.sendUnique("y", "replace")
	const signal = `{"Action":"SignalMessage","MessageDeduplicationId":"k","Name":"approval"}`
	c.wantIn("POST", "/v1/queue/q", signal, 409, `"code":"key_taken"`, "running job "+c.id, "replacement "+newer)
}

func TestScheduleShowsASkippedDuplicate(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	created := a.must("POST", "/v1/schedules", `{"name":"s","cron":"* * * * *","queue":"q","message":{"MessageBody":"x","MessageDeduplicationId":"k"}}`)
	first := a.must("POST", "/v1/schedules/s/run", "").text("MessageId")
	due, err := time.Parse(time.RFC3339, created.text("next"))
	if err != nil {
		t.Fatal(err)
	}
	a.node.advance(time.Minute)
	fire := &fsmpb.FireSchedule{Name: "s", PlannedMs: due.UnixMilli(), NextMs: due.Add(time.Minute).UnixMilli()}
	if _, err := a.server.node.(*stateNode).Propose(t.Context(), &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}}); err != nil {
		t.Fatal(err)
	}
	a.wantIn("GET", "/v1/schedules/s", "", 200, `"error":"","duplicate_of":"`+first+`"`)
}
