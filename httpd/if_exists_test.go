package httpd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// unique returns the fields of a message with the key k.
func unique(body, ifExists string) string {
	return fmt.Sprintf(`"MessageBody":%q,"MessageDeduplicationId":"k","IfExists":%q`, body, ifExists)
}

func (a *testAPI) sendUnique(body, ifExists string) (id string) {
	a.t.Helper()
	return a.shows(a.action("q", "SendMessage", "%s", unique(body, ifExists)), `{"status":"sent"}`).text("MessageId")
}

func TestNewJobWaitsForTheLeaseThatItReplaces(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	first := a.sendUnique("1", "ignore")
	a.shows(a.action("q", "SendMessage", "%s", unique("2", "ignore")), `{"Duplicate":true,"MessageId":"`+first+`"}`)
	second := a.sendUnique("3", "update")
	a.showsJob(a.peekJob("q", first), `"State":"cancelled","ReplacedBy":"`+second+`"`)
	h := handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`))
	third := a.sendUnique("4", "replace")
	a.showsJob(a.peekJob("q", second), `"State":"leased","ReplacedBy":"`+third+`"`)
	a.showsJob(a.peekJob("q", third), `"State":"delayed","WaitsFor":"`+second+`"`)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"e"`, h), `{"State":"cancelled"}`)
	a.pass(0)
	a.showsJob(a.action("q", "PeekMessage", `"MessageDeduplicationId":"k"`), `"State":"ready","Body":"4"`)
	a.expectStored("q", 1)
}

func TestWrongIfExistsHasNoEffect(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"fifo","fifo":true}`)
	_, h := a.startJob("q", "")
	for _, c := range []struct{ queue, fields, detail string }{
		{"q", `"MessageBody":"x","IfExists":"replace"`, "Give it a MessageDeduplicationId"},
		{"q", unique("x", "Replace"), "IfExists must be ignore, replace, update, once or signal"},
		{"q", unique("x", ""), "IfExists must be ignore, replace, update, once or signal"},
		{"fifo", `"MessageGroupId":"g",` + unique("x", "replace"), "IfExists can only be ignore"},
		{"fifo", `"MessageGroupId":"g",` + unique("x", "update"), "IfExists can only be ignore"},
	} {
		a.rejectsWith(a.action(c.queue, "SendMessage", "%s", c.fields), 400, errcode.Invalid, c.detail)
		a.rejectsWith(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Send":[{"Queue":"q","MessageBody":"x"},{"Queue":%q,%s}]`,
			h, c.queue, c.fields), 400, errcode.Invalid, c.detail)
		schedule := fmt.Sprintf(`{"name":"s","cron":"0 0 * * *","queue":%q,"message":{%s}}`, c.queue, c.fields)
		a.rejectsWith(a.do("POST", "/v1/schedules", schedule), 400, errcode.Invalid, c.detail)
		if r := a.action(c.queue, "SendMessageBatch", `"Entries":[{"Id":"a",%s}]`, c.fields); !strings.Contains(r.body, c.detail) {
			t.Errorf("a batch with %s: %s", c.fields, r.body)
		}
	}
	set := `{"name":"s","queue":"q","message":{"MessageBody":"x","IfExists":"ignore"}}`
	a.rejectsWith(a.do("POST", "/v1/sets", set), 400, errcode.Invalid, "message.IfExists must not be given")
	a.expectStored("q", 1)
	a.expectStored("fifo", 0)
	a.shows(a.action("fifo", "SendMessage", `"MessageGroupId":"g",%s`, unique("x", "ignore")), `{"status":"sent"}`)
}

func TestReplacementsNeedNoRoom(t *testing.T) {
	a := newQueueAPI(t, `,"max_length":1`)
	a.sendUnique("1", "replace")
	a.shows(a.action("q", "SendMessageBatch", `"Entries":[{"Id":"a","MessageBody":"x"},{"Id":"b",%s},{"Id":"c",%s},{"Id":"d",%s}]`,
		unique("2", "replace"), unique("3", "update"), unique("4", "ignore")),
		`{"Failed":[{"Id":"a","Code":"queue_full"}],"Successful":[{"Id":"b"},{"Id":"c"},{"Id":"d","Duplicate":true}]}`)
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"State":"any"}`), `"Body":"3"`)
}

// A late retry must not bring back an older payload.
func TestRetriedReplacementReplacesNothing(t *testing.T) {
	a := newQueueAPI(t, "")
	request := `{"Action":"SendMessage",` + unique("1", "replace") + `}`
	first := a.keyed("q", request, "i")
	a.sendUnique("2", "replace")
	a.expectReplay(first, a.keyed("q", request, "i"))
	a.expectError(a.keyed("q", strings.Replace(request, "replace", "update", 1), "i"), 409, errcode.KeyReused)
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"State":"any"}`), `"Body":"2"`)
}

func TestScheduleReplacesItsLastJob(t *testing.T) {
	a := newQueueAPI(t, "")
	a.shows(a.do("POST", "/v1/schedules", `{"name":"s","cron":"0 0 * * *","queue":"q","message":{`+unique("x", "replace")+`}}`),
		`{"message":{"IfExists":"replace"}}`)
	a.must("POST", "/v1/schedules/s/run", "")
	last := a.must("POST", "/v1/schedules/s/run", "").text("MessageId")
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"State":"any"}`), `"MessageId":"`+last+`"`)
}

func TestEndedFindsADeadJob(t *testing.T) {
	a := newQueueAPI(t, `,"deduplication_window":1`)
	const key, ended = `"MessageDeduplicationId":"k"`, `"MessageDeduplicationId":"k","Ended":true`
	id, h := a.startJob("q", ","+key)
	a.pass(time.Minute)
	a.showsJob(a.action("q", "PeekMessage", key), `"MessageId":"`+id+`"`)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Dead":true`, h), `{"State":"dead"}`)
	a.rejectsWith(a.action("q", "PeekMessage", key), 404, errcode.MessageNotFound, "With Ended")
	a.showsJob(a.action("q", "PeekMessage", ended), `"State":"dead"`)
	for _, action := range []string{"PeekMessage", "ReturnMessage"} {
		a.rejectsWith(a.action("q", action, `"MessageId":%q,"Ended":true`, id), 400, errcode.Invalid, "Ended must be given only with")
	}
	a.as(a.keyWith("send q", "receive q"), func() {
		a.rejectsWith(a.action("q", "DeleteMessage", ended), 403, errcode.Forbidden, "manage q")
		a.rejectsWith(a.action("q", "DeleteMessageBatch", `"Entries":[{"Id":"a",%s}]`, ended), 403, errcode.Forbidden, "manage q")
	})
	a.shows(a.action("q", "ReturnMessage", ended+`,"Dead":true`), `{"State":"dead"}`)
	a.shows(a.action("q", "DeleteMessage", ended), `{}`)
	a.expectStored("q", 0)
}

func TestHistoryOfAReceivedMessage(t *testing.T) {
	a := newQueueAPI(t, `,"max_attempts":2`)
	_, h := a.startJob("q", "")
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"e","DelaySeconds":0`, h), `{}`)
	plain := a.action("q", "ReceiveMessage", `"Worker":"w"`)
	if strings.Contains(plain.body, "LastAttempt") || strings.Contains(plain.body, "Failures") {
		t.Errorf("without History: %s", plain.body)
	}
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q`, handle(t, plain)), `{"State":"ready"}`)
	a.showsJob(a.action("q", "ReceiveMessage", `"History":true`), `"LastAttempt":true,"Failures":[{"Error":"e","Worker":"w"}]`)
}

func TestRatesOfAPeriod(t *testing.T) {
	a := newQueueAPI(t, `,"max_per_period_per_group":1,"rate_period":100`)
	for _, wrong := range []string{`"rate_period":0`, `"rate_period":86401`, `"max_per_period":-1`, `"max_per_period_per_group":1.5`} {
		name, _, _ := strings.Cut(wrong[1:], `"`)
		a.rejectsWith(a.do("POST", "/v1/queues", `{"name":"new",`+wrong+`}`), 400, errcode.Invalid, name+" must")
		a.rejectsWith(a.do("PATCH", "/v1/queues/q", `{`+wrong+`}`), 400, errcode.Invalid, name+" must")
	}
	a.startJob("q", `,"MessageGroupId":"g"`)
	if r := a.must("GET", "/v1/queues/q/groups", ""); !strings.Contains(r.body, `"limited_until":"2027-01-15T08:01:4`) {
		t.Errorf("the groups are %s", r.body)
	}
}

func TestFilterBySentAfter(t *testing.T) {
	a := newQueueAPI(t, "")
	a.startJob("q", "")
	a.pass(time.Minute)
	id, _ := a.startJob("q", "")
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"SentAfter":"2027-01-15T08:01:00Z"}`), `"MessageId":"`+id+`"`)
	a.rejectsWith(a.action("q", "PeekMessage", `"Filter":{"SentAfter":"1h"}`), 400, errcode.Invalid, "Filter.SentAfter must be a time")
	a.shows(a.action("q", "DeleteMessage", `"Filter":{"SentAfter":"2027-01-15T08:01:00Z"}`), `{}`)
	a.shows(a.do("GET", "/v1/tasks", ""), `{"tasks":[{"filter":{"SentAfter":"2027-01-15T08:01:00Z"}}]}`)
}

func TestFilterBySince(t *testing.T) {
	a := newQueueAPI(t, "")
	id, receipt := a.startJob("q", "")
	a.pass(10 * time.Second)
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Dead":true`, receipt), `{}`)
	const death = `"2027-01-15T08:00:10Z"`
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"SinceAfter":`+death+`}`), `"MessageId":"`+id+`"`)
	a.shows(a.action("q", "PeekMessage", `"Filter":{"SinceBefore":`+death+`}`), `{"Messages":[]}`)
	a.rejectsWith(a.action("q", "PeekMessage", `"Filter":{"SinceBefore":"1h"}`), 400, errcode.Invalid, "Filter.SinceBefore must be a time")
	a.shows(a.action("q", "DeleteMessage", `"Filter":{"SinceBefore":`+death+`}`), `{}`)
	a.shows(a.do("GET", "/v1/tasks", ""), `{"tasks":[{"filter":{"SinceBefore":`+death+`}}]}`)
}

func TestFindJobs(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"r","fifo":true,"deduplicate_per_group":true}`)
	a.must("POST", "/v1/queues", `{"name":"s","keep_finished":60}`)
	const key = `,"MessageDeduplicationId":"order 1"`
	id, _ := a.startJob("q", key)
	a.startJob("r", key+`,"MessageGroupId":"g"`)
	_, h := a.startJob("s", key)
	a.finishJob("s", h, "paid")
	find := func(query string) reply { return a.do("GET", "/v1/jobs?"+query, "") }
	a.shows(find("key=order+1"), `{"jobs":[{"Queue":"q","State":"leased"},{"Queue":"s","Result":"paid"}]}`)
	a.shows(find("key=order+1&group=g&after=q"), `{"jobs":[{"Queue":"r"},{"Queue":"s"}]}`)
	a.shows(find("id="+id), `{"jobs":[{"Queue":"q"}]}`)
	a.expect("GET", "/v1/jobs?key=other", "", 200, `{"jobs":[]}`)
	a.as(a.keyWith("look *", "send q", "receive s"), func() { a.shows(find("key=order+1"), `{"jobs":[{"Queue":"s"}]}`) })
	for query, detail := range map[string]string{
		"key=k&id=1": "not both", "key=": "key must be 1 to", "key=%00": "key must be 1 to",
		"id=x": "id must be the ID", "id=0": "id must be the ID", "id=1&group=g": "group must be given only with key",
		"key=k&group=": "group must be 1 to", "key=k&after=a+b": "after must", "key=k&limit=1": "not a parameter",
	} {
		a.rejectsWith(find(query), 400, errcode.Invalid, detail)
	}
	if polls := usersOf(a.server.polls.Quota); polls != 0 {
		t.Errorf("%d callers still have a poll", polls)
	}
}

func (r *rig) replacedJob() {
	p := r.dial()
	p.send(`{$T,"SendMessage":[{"Number":1,$Q,%s},{"Number":2,$Q,"MessageBody":"x","IfExists":"ignore"}]}`, unique("1", "replace"))
	p.expect(1, "")
	p.expect(2, errcode.Invalid)
	p.send(`{"Subscribe":[{"Number":3,$Q,"VisibilityTimeout":60,"Credit":2}]}`)
	p.expectJobs(1)
	p.send(`{$T,"ReturnMessage":[{"Number":4,$Q,"ReceiptHandle":%q,"Error":"e","DelaySeconds":0}]}`, p.jobs[0].ReceiptHandle)
	p.expectJobs(2)
	if len(p.jobs[0].Failures) != 0 || len(p.jobs[1].Failures) != 1 || p.jobs[1].Failures[0].Error != "e" {
		r.t.Errorf("the jobs are %+v", p.jobs)
	}
	p.send(`{$T,"SendMessage":[{"Number":5,$Q,%s}]}`, unique("2", "update"))
	p.expect(5, "")
	p.send(`{$T,"ReturnMessage":[{"Number":6,$Q,"ReceiptHandle":%q}]}`, p.jobs[1].ReceiptHandle)
	if got := p.expect(6, ""); got.State != "cancelled" {
		r.t.Errorf("the replaced job is %+v", got)
	}
}
