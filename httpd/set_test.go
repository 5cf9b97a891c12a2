package httpd

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// newSetAPI returns a server with the queue q, and the set s whose message goes to the queue end.
func newSetAPI(t *testing.T) *testAPI {
	t.Helper()
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"end","max_length":1}`)
	a.expect("POST", "/v1/sets", `{"name":"s","queue":"end","message":{"MessageBody":"17","MessageAttributes":{"a":"b"}}}`, 201,
		`{"id":"4","name":"s","queue":"end","status":"open","sealed":false,"total":0,"open":0,"done":0,"dead":0,"cancelled":0,"expired":0,`+
			`"has_message":true,"created":"2027-01-15T08:00:00Z","created_by":"admin","ended":null}`)
	return a
}

func (a *testAPI) showsSet(fields string) reply {
	a.t.Helper()
	return a.shows(a.do("GET", "/v1/sets/s", ""), "{"+fields+"}")
}

func TestSetSendsItsMessageAfterItsLastMember(t *testing.T) {
	a := newSetAPI(t)
	_, parent := a.startJob("q", `,"Set":"s"`)
	_, dying := a.startJob("q", `,"Set":"s"`)
	a.shows(a.action("q", "SendMessageBatch", `"Entries":[%s,{"Id":"plain","MessageBody":"x","DelaySeconds":900},{"Id":"lost","MessageBody":"x","Set":"other"}]`,
		numbers(1, 2, `{"Id":"#","MessageBody":"x","Set":"s","MessageDeduplicationId":"k"}`)), `{"Failed":[{"Id":"lost","Code":"set_not_found"}]}`)
	a.shows(a.action("q", "PeekMessage", `"Filter":{"Set":"s","State":"ready"}`), `{"Messages":[{"Set":"s"}]}`)
	a.shows(a.action("q", "PeekMessage", `"Filter":{"Set":"other"}`), `{"Messages":[]}`)
	for range 2 {
		a.shows(a.do("POST", "/v1/sets/s/seal", ""), `{"status":"sealed","sealed":true,"total":3,"open":3}`)
	}
	a.shows(a.action("q", "DeleteMessage", `"MessageDeduplicationId":"k"`), `{}`)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"e","Dead":true`, dying), `{}`)
	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Send":[{"Queue":"q","MessageBody":"y","Set":"s"}]`, parent), `{}`)
	a.showsSet(`"status":"sealed","total":4,"open":1,"done":1,"dead":1,"cancelled":1,"ended":null`)
	a.expectStored("end", 0)

	last := a.showsJob(a.action("q", "ReceiveMessage", `"SystemAttributeNames":["All"]`), `"Body":"y","SystemAttributes":{"Set":"s"}`)
	a.finishJob("q", handle(t, last), "")
	id := a.showsSet(`"status":"ended","open":0,"done":2,"ended":"2027-01-15T08:00:00Z"`).text("message_id")
	a.showsJob(a.peekJob("end", id), `"Body":"17","Attributes":{"a":"b",`+
		`"fastqueue.set":"{\"name\":\"s\",\"total\":4,\"done\":2,\"dead\":1,\"cancelled\":1,\"expired\":0}"}`)
	a.must("PATCH", "/v1/queues/end", `{"max_length":9}`)
	a.must("POST", "/v1/sets/s/seal", "")
	a.pass(limits.SetLifetime)
	a.expectStored("end", 1)
	a.expectError(a.do("GET", "/v1/sets/s", ""), 404, errcode.SetNotFound)
}

func TestSetWaitsForAFullOrMissingQueue(t *testing.T) {
	a := newSetAPI(t)
	a.must("POST", "/v1/queue/end", testSend)
	a.must("POST", "/v1/sets/s/seal", "")
	expectReason := func(want string) {
		t.Helper()
		if r := a.showsSet(`"status":"sealed","ended":null`); !strings.Contains(r.text("error"), want) {
			t.Errorf("got %s, want %q", r.body, want)
		}
	}
	expectReason("max_length is 1")
	a.must("DELETE", "/v1/queues/end", "")
	a.pass(time.Minute)
	expectReason("The set needs the queue end")
	a.must("POST", "/v1/queues", `{"name":"end"}`)
	a.pass(time.Minute)
	a.showsSet(`"status":"ended","error":null`)
	a.expectStored("end", 1)
}

func TestInvalidRequestsForSetsChangeNothing(t *testing.T) {
	a := newSetAPI(t)
	a.must("POST", "/v1/queues", `{"name":"ordered","fifo":true}`)
	const named = `"name":"t","queue":"q","message":{"MessageBody":`
	for body, want := range map[string]string{
		`"name":"a/b","queue":"q"`:                               "name must",
		`"name":"t"`:                                             "queue must",
		`"name":"t","queue":"q","x":1`:                           "x is not a field",
		named + `""}`:                                            "message.MessageBody must",
		named + `"x","Set":"s"}`:                                 "Set is not a field",
		named + `"x","KeepSeconds":-1}`:                          "message.KeepSeconds must",
		named + `"x","MessageDeduplicationId":"k"}`:              "exactly once",
		named + `"x","MessageAttributes":{"fastqueue.set":"1"}}`: "not fastqueue.set",
		named + `"x","MessageAttributes":{` + numbers(1, 10, `"#":"1"`) + `}}`: "at most 9 attributes",
		named + `"` + strings.Repeat("x", limits.MaxSetBytes+1) + `"}`:         "at most 16384 bytes",
		`"name":"t","queue":"ordered","message":{"MessageBody":"x"}`:           "MessageGroupId",
	} {
		a.rejectsWith(a.do("POST", "/v1/sets", "{"+body+"}"), 400, errcode.Invalid, want)
	}
	a.rejectsWith(a.do("POST", "/v1/sets", `{"name":"s","queue":"q"}`), 409, errcode.SetExists, "already exists")
	a.rejectsWith(a.do("POST", "/v1/sets", `{"name":"t","queue":"missing"}`), 404, errcode.QueueNotFound, "needs the queue missing")
	for _, request := range []string{"GET t", "GET a%2Fb", "DELETE t", "POST t/seal"} {
		method, path, _ := strings.Cut(request, " ")
		a.expectError(a.do(method, "/v1/sets/"+path, ""), 404, errcode.SetNotFound)
	}
	for _, query := range []string{"wait=21", "wait=-1", "wait=", "wait=1s", "wait=1&consistency=stale"} {
		a.rejectsWith(a.do("GET", "/v1/sets/s?"+query, ""), 400, errcode.Invalid, "wait must")
	}
	a.rejectsWith(a.do("DELETE", "/v1/sets/s?cancel=yes", ""), 400, errcode.Invalid, "cancel must")
	a.rejectsWith(a.do("DELETE", "/v1/sets/s", `{"cancel":true}`), 400, errcode.Invalid, "cancel")
	a.shows(a.do("GET", "/v1/sets", ""), `{"sets":[{"name":"s","queue":"end","status":"open"}]}`)

	a.must("POST", "/v1/sets", `{"name":"idle","queue":"q"}`)
	a.must("POST", "/v1/sets/s/seal", "")
	a.pass(limits.SetIdleTime)
	a.shows(a.do("GET", "/v1/sets/idle", ""), `{"status":"expired","has_message":false}`)
	a.expectError(a.do("POST", "/v1/sets/idle/seal", ""), 409, errcode.SetExpired)
	join := func(set string) reply { return a.action("q", "SendMessage", `"MessageBody":"x","Set":%q`, set) }
	a.rejectsWith(join(""), 400, errcode.Invalid, "Set must")
	a.rejectsWith(join("t"), 404, errcode.SetNotFound, "Create it first")
	a.rejectsWith(join("s"), 409, errcode.SetSealed, "sealed")
	a.rejectsWith(join("idle"), 409, errcode.SetExpired, "expired")
	a.expectStored("q", 0)

	_, h := a.startJob("q", "")
	const followUp = `"ReceiptHandle":%q,"Send":[{"Queue":"q","MessageBody":"y","Set":%q}]`
	a.rejectsWith(a.action("q", "DeleteMessage", followUp, h, "s"), 409, errcode.SetSealed, "Send[0]")
	a.rejectsWith(a.action("q", "DeleteMessage", followUp, h, "gone"), 404, errcode.SetNotFound, "Send[0]")
	a.shows(a.action("q", "DeleteMessage", followUp, h, "idle"), `{}`)
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"State":"any"}`), `"Body":"y","Set":null`)
}

func TestSetsNeedRightsOnTheirQueues(t *testing.T) {
	a := newSetAPI(t)
	a.must("POST", "/v1/sets", `{"name":"t","queue":"q"}`)
	a.startJob("q", `,"Set":"s"`)
	if r := a.shows(a.do("GET", "/v1/sets?limit=1", ""), `{"sets":[{"name":"s"}]}`); !strings.Contains(r.header.Get("Link"), "after=s") {
		t.Errorf("Link: %s", r.header.Get("Link"))
	}
	a.token = a.keyWith("send q", "receive end")
	a.shows(a.do("GET", "/v1/sets", ""), `{"sets":[{"name":"t"}]}`)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","Set":"s"`), 403, errcode.Forbidden, "send end")
	a.token = a.keyWith("send *")
	a.rejectsWith(a.do("DELETE", "/v1/sets/s?cancel=true", ""), 403, errcode.Forbidden, "manage q")
	a.showsSet(`"total":1,"open":1`)
	a.token = a.keyWith("send end", "manage q")
	a.shows(a.do("DELETE", "/v1/sets/s?cancel=true", ""), `{"open":1,"tasks":["..."]}`)
	a.shows(a.do("GET", "/v1/tasks", ""), `{"tasks":[{"queue":"q","filter":{"Set":"s"}}]}`)
	a.expectStored("end", 0)
}
