package httpd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// action sends a request for messages. fields has the format of the fields after Action.
func (a *testAPI) action(queue, name, fields string, args ...any) reply {
	a.t.Helper()
	return a.do("POST", "/v1/queue/"+queue, fmt.Sprintf(`{"Action":%q,%s}`, name, fmt.Sprintf(fields, args...)))
}

// shows checks that a request has succeeded, and that its response has all that an example has.
func (a *testAPI) shows(r reply, example string) reply {
	a.t.Helper()
	var want any
	if err := json.Unmarshal([]byte(example), &want); err != nil {
		a.t.Fatal(err)
	}
	if r.status >= 300 || !includes(r.fields, want) {
		a.t.Errorf("got %d %.1000s\nwant %.1000s", r.status, r.body, example)
	}
	return r
}

// showsJob is shows for a response with one message.
func (a *testAPI) showsJob(r reply, fields string) reply {
	a.t.Helper()
	return a.shows(r, `{"Messages":[{`+fields+`}]}`)
}

// rejectsWith checks that a request had no effect, and a part of the reason.
func (a *testAPI) rejectsWith(r reply, status int, code, detail string) {
	a.t.Helper()
	if a.expectError(r, status, code); !strings.Contains(r.text("detail"), detail) || r.text("outcome") == apierror.OutcomeUnknown {
		a.t.Errorf("got %s, want %q", r.body, detail)
	}
}

// startJob sends a job with more fields to a queue without ready messages, and receives it.
func (a *testAPI) startJob(queue, fields string) (id, receipt string) {
	a.t.Helper()
	id = a.shows(a.action(queue, "SendMessage", `"MessageBody":"x"%s`, fields), `{"status":"sent"}`).text("MessageId")
	return id, handle(a.t.(*testing.T), a.action(queue, "ReceiveMessage", `"Worker":"w","VisibilityTimeout":600`))
}

func (a *testAPI) finishJob(queue, receipt, result string) {
	a.t.Helper()
	a.shows(a.action(queue, "DeleteMessage", `"ReceiptHandle":%q,"Result":%s`, receipt, wire.Encoded(result)), `{}`)
}

func (a *testAPI) peekJob(queue, id string) reply {
	a.t.Helper()
	return a.action(queue, "PeekMessage", `"MessageId":%q`, id)
}

// pass lets time go by, and the timers of the state machine run.
func (a *testAPI) pass(d time.Duration) {
	a.t.Helper()
	a.node.advance(d)
	a.token = a.adminToken()
	a.must("PATCH", "/v1/queues/q", `{}`)
}

func newQueueAPI(t *testing.T, settings string) *testAPI {
	t.Helper()
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"`+settings+`}`)
	return a
}

func TestKeptJobShowsProgressAndResult(t *testing.T) {
	a := newQueueAPI(t, "")
	id, h := a.startJob("q", `,"KeepSeconds":60,"MessageDeduplicationId":"k"`)
	for _, step := range [][2]string{{`,"Progress":"<40 %>"`, "<40 %>"}, {``, "<40 %>"}, {`,"Progress":"90"`, "90"}} {
		a.shows(a.action("q", "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":60%s`, h, step[0]), `{}`)
		a.showsJob(a.peekJob("q", id), `"State":"leased","Finished":null,"Progress":"`+step[1]+`"`)
	}
	a.shows(a.action("q", "ChangeMessageVisibilityBatch", `"Entries":[{"Id":"a","ReceiptHandle":%q,"VisibilityTimeout":60,"Progress":""}]`, h), `{"Failed":[]}`)
	a.showsJob(a.peekJob("q", id), `"State":"leased","Progress":null`)

	a.node.advance(5 * time.Second)
	a.finishJob("q", h, "<b>é\x1b</b>")
	for _, name := range []string{`"MessageId":"1"`, `"MessageDeduplicationId":"k"`, `"Filter":{"State":"done"}`} {
		a.expect("POST", "/v1/queue/q", `{"Action":"PeekMessage",`+name+`}`, 200, `{"Messages":[{"MessageId":"`+id+`","Body":"x","Attributes":{},`+
			`"State":"done",`+a.versionField(id)+`"Since":"2027-01-15T08:00:05Z","Until":"2027-01-15T08:01:05Z","Worker":"w","Sent":"2027-01-15T08:00:00Z","Attempts":1,`+
			`"Priority":0,"MessageDeduplicationId":"k","Failures":[],"KeepSeconds":60,"Received":"2027-01-15T08:00:00Z",`+
			`"Finished":"2027-01-15T08:00:05Z","Result":"<b>é\u001b</b>"}]}`)
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":0,"finished":1}`)
	a.expectError(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"Result":"another"`, h), 404, errcode.MessageNotFound)
	a.expectError(a.action("q", "ReturnMessage", `"MessageId":%q`, id), 404, errcode.MessageNotFound)
	a.pass(59 * time.Second)
	a.showsJob(a.peekJob("q", id), `"Result":"<b>é\u001b</b>"`)
	a.pass(time.Second)
	a.expectError(a.peekJob("q", id), 404, errcode.MessageNotFound)
}

func TestOnlyKeptJobsHaveTheSystemAttributeAndAResult(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	for fields, want := range map[string]string{``: `"60"`, `,"KeepSeconds":5`: `"5"`, `,"KeepSeconds":0`: `null`} {
		id := a.action("q", "SendMessage", `"MessageBody":"x"%s`, fields).text("MessageId")
		r := a.showsJob(a.action("q", "ReceiveMessage", `"SystemAttributeNames":["KeepSeconds","Set","Priority"]`), `"SystemAttributes":{"Set":null,"KeepSeconds":`+want+`}`)
		if a.finishJob("q", handle(t, r), "r"); want == "null" {
			a.expectError(a.peekJob("q", id), 404, errcode.MessageNotFound)
		} else {
			a.showsJob(a.peekJob("q", id), `"Result":"r"`)
		}
	}
}

func TestFinishedJobsMatchOnlyTheirStates(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":600,"retention":60`)
	_, h := a.startJob("q", "")
	a.finishJob("q", h, "")
	a.action("q", "SendMessageBatch", `"Entries":[%s]`, numbers(1, 2, `{"Id":"#","MessageBody":"x"}`))
	a.pass(time.Second)
	a.shows(a.action("q", "DeleteMessage", `"MessageId":"2"`), `{}`)
	a.pass(2 * time.Minute)
	a.must("POST", "/v1/queue/q", testSend)
	states := func(filter string) (all []string) { // in pages of one
		for after, more := "", true; more; more = after != "" {
			r := a.shows(a.action("q", "PeekMessage", `"Filter":%s,"MaxNumberOfMessages":1,"After":%q`, filter, after), `{}`)
			for _, m := range r.fields["Messages"].([]any) {
				all = append(all, m.(map[string]any)["State"].(string))
			}
			after = r.text("Next")
		}
		return all
	}
	for filter, want := range map[string]string{
		`{"State":"finished"}`: "expired cancelled done", `{"State":"done"}`: "done", `{"State":"cancelled"}`: "cancelled",
		`{"State":"expired"}`: "expired", `{"State":"any"}`: "ready", `{"Text":"x"}`: "ready", `{"State":"finished","Worker":"w"}`: "done",
	} {
		if got := states(filter); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s selects %v, want %s", filter, got, want)
		}
	}
	a.rejectsWith(a.action("q", "ReturnMessage", `"Filter":{"State":"done"}`), 400, errcode.Invalid, "finished jobs cannot be returned")
	a.shows(a.action("q", "DeleteMessage", `"Filter":{"State":"finished"}`), `{"TaskId":"..."}`)
	a.shows(a.do("GET", "/v1/tasks", ""), `{"tasks":[{"filter":{"State":"finished"}}]}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":1,"finished":3}`)
}

func TestResultsInBatchesAndWithFollowUps(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	first, h1 := a.startJob("q", "")
	second, h2 := a.startJob("q", "")
	third, h3 := a.startJob("q", "")
	a.shows(a.action("q", "DeleteMessageBatch", `"Entries":[{"Id":"a","ReceiptHandle":"forged","Result":"0"},{"Id":"b","ReceiptHandle":%q},`+
		`{"Id":"c","ReceiptHandle":%q,"Result":"2"}]`, h1, h2), `{"Failed":[{"Id":"a"}]}`)
	a.showsJob(a.peekJob("q", first), `"State":"done","Result":null`)
	a.showsJob(a.peekJob("q", second), `"Result":"2"`)

	const withFollowUp = `"ReceiptHandle":%q,"Result":"3","Send":[{"Queue":%q,"MessageBody":"y","KeepSeconds":7}]`
	a.expectError(a.action("q", "DeleteMessage", withFollowUp, h3, "missing"), 404, errcode.QueueNotFound)
	a.showsJob(a.peekJob("q", third), `"State":"leased","Result":null`)
	a.shows(a.action("q", "DeleteMessage", withFollowUp, h3, "q"), `{}`)
	a.showsJob(a.peekJob("q", third), `"Result":"3"`)
	a.showsJob(a.peekJob("q", "4"), `"Body":"y","KeepSeconds":7`)
}

func TestInvalidResultsChangeNothing(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	id, h := a.startJob("q", "")
	result, progress := strings.Repeat("é", limits.MaxResultBytes/2), strings.Repeat("é", limits.MaxProgressBytes/2)
	values := strings.NewReplacer("$H", `"ReceiptHandle":"`+h+`"`, "$R", result, "$P", progress)
	for _, test := range [][3]string{
		{"DeleteMessage", `$H,"Result":"$R."`, "Result must be at most 262144 bytes; this one has 262145"},
		{"DeleteMessage", `$H,"Result":"$R.","Send":[{"Queue":"q","MessageBody":"y"}]`, "Result must be at most"},
		{"DeleteMessage", `$H,"Result":{"ok":true}`, "Result must"},
		{"DeleteMessage", `"MessageId":"1","Result":"r"`, "only with ReceiptHandle"},
		{"DeleteMessage", `"Filter":{"State":"any"},"Result":"r"`, "only with ReceiptHandle"},
		{"DeleteMessageBatch", `"Entries":[{"Id":"a",$H},{"Id":"b",$H,"Result":"$R."}]`, "Entries[1].Result must be at most"},
		{"DeleteMessageBatch", `"Entries":[` + numbers(1, 5, `{"Id":"#",$H,"Result":"$R"}`) + `]`, "at most 1048576 bytes of Result together"},
		{"ChangeMessageVisibility", `$H,"VisibilityTimeout":0,"Progress":"$P."`, "Progress must be at most 1024 bytes; this one has 1025"},
		{"ChangeMessageVisibility", `$H,"VisibilityTimeout":0,"Progress":40`, "Progress must"},
		{"ChangeMessageVisibilityBatch", `"Entries":[{"Id":"a",$H,"VisibilityTimeout":0,"Progress":"$P."}]`, "Entries[0].Progress must"},
		{"SendMessage", `"MessageBody":"x","KeepSeconds":2592001`, "KeepSeconds must be a whole number from 0 to 2592000"},
		{"PeekMessage", `"MessageId":"1","WaitTimeSeconds":21`, "WaitTimeSeconds must be a whole number from 0 to 20"},
		{"PeekMessage", `"MessageId":"1","WaitFor":"key"`, "only with MessageDeduplicationId"},
		{"PeekMessage", `"MessageId":"1","WaitFor":"ever"`, "WaitFor must be end"},
		{"PeekMessage", `"MessageId":"0","WaitTimeSeconds":1`, "MessageId must"},
		{"PeekMessage", `"Filter":{"State":"done"},"WaitTimeSeconds":1`, "WaitTimeSeconds must be given only with"},
	} {
		a.rejectsWith(a.action("q", test[0], "%s", values.Replace(test[1])), 400, errcode.Invalid, test[2])
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"message_count":1,"leased":1,"finished":0}`)
	a.shows(a.action("q", "ChangeMessageVisibility", "%s", values.Replace(`$H,"VisibilityTimeout":9,"Progress":"$P"`)), `{}`)
	a.showsJob(a.peekJob("q", id), `"Progress":"`+progress+`"`)
	a.finishJob("q", h, result)
	a.showsJob(a.peekJob("q", id), `"Result":"`+result+`"`)
}

func TestProducersReadOnlyTheirOwnJobs(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	admin, producer, other := a.token, a.keyWith("send q"), a.keyWith("send q")
	a.token = producer
	a.action("q", "SendMessage", `"MessageBody":"x","MessageDeduplicationId":"k"`)
	check := func(state string) {
		for _, name := range []string{`"MessageId":"1"`, `"MessageDeduplicationId":"k"`} {
			for _, a.token = range []string{producer, a.keyWith("receive q")} {
				a.showsJob(a.action("q", "PeekMessage", "%s", name), `"State":"`+state+`"`)
			}
			for _, a.token = range []string{other, a.keyWith("look q")} {
				a.rejectsWith(a.action("q", "PeekMessage", "%s", name), 403, errcode.Forbidden, "receive q")
			}
		}
	}
	check("ready")
	a.token = admin
	a.finishJob("q", handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)), "secret")
	check("done")
	a.token = producer
	a.rejectsWith(a.action("q", "PeekMessage", `"Filter":{"State":"done"}`), 403, errcode.Forbidden, "receive q")
}

func TestKeptJobIsFoundAfterAMove(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60,"dead_letter_queue":"dead"`)
	a.must("POST", "/v1/queues", `{"name":"dead"}`)
	id, h := a.startJob("q", "")
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"broken","Dead":true`, h), `{"Queue":"dead"}`)
	const died = `"State":"dead","Queue":"dead","Finished":null,"Failures":[{"Error":"broken"}],`
	a.showsJob(a.peekJob("q", id), died+`"Body":"x","Sent":"2027-01-15T08:00:00Z"`)
	a.must("POST", "/v1/queues/dead/purge", "")
	if r := a.showsJob(a.peekJob("q", id), died+`"Body":""`); strings.Contains(r.body, "1970") {
		t.Errorf("an unknown time is shown: %s", r.body)
	}

	id, h = a.startJob("q", "")
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Queue":"dead"`, h), `{}`)
	a.finishJob("dead", handle(t, a.action("dead", "ReceiveMessage", `"Worker":"w"`)), "r")
	a.showsJob(a.peekJob("q", id), `"State":"done","Queue":"dead","Result":"r"`)
}

func TestIdempotencyKeysCoverResultsAndSets(t *testing.T) {
	a := newQueueAPI(t, "")
	for _, name := range []string{"s", "t"} {
		a.must("POST", "/v1/sets", `{"name":"`+name+`","queue":"q"}`)
	}
	check := func(key string, body func(fields string) string, first string, others ...string) {
		t.Helper()
		a.expectReplay(a.keyed("q", body(first), key), a.keyed("q", body(first), key))
		for _, other := range others {
			a.expectError(a.keyed("q", body(other), key), 409, "idempotency_key_reused")
		}
	}
	_, h := a.startJob("q", "")
	check("delete", func(fields string) string {
		return `{"Action":"DeleteMessage","ReceiptHandle":"` + h + `","Send":[{"Queue":"q","MessageBody":"y"}]` + fields + `}`
	}, `,"Result":"a"`, ``, `,"Result":"b"`)
	variants := []string{``, `,"KeepSeconds":0`, `,"KeepSeconds":1`, `,"Set":"s"`, `,"Set":"t"`, `,"Set":"s","KeepSeconds":0`}
	for i, fields := range variants {
		others := slices.Delete(slices.Clone(variants), i, i+1)
		check(fmt.Sprint("one", i), func(f string) string { return `{"Action":"SendMessage","MessageBody":"x"` + f + `}` }, fields, others...)
		check(fmt.Sprint("batch", i), func(f string) string {
			return `{"Action":"SendMessageBatch","Entries":[{"Id":"a","MessageBody":"x"` + f + `}]}`
		}, fields, others...)
	}
	a.expectStored("q", 1+2*len(variants))
	a.shows(a.do("GET", "/v1/sets/s", ""), `{"total":4}`)
}

func TestIdempotencyKeysCoverTheKeyOfACancel(t *testing.T) {
	a := newQueueAPI(t, "")
	cancel := func(name string) reply {
		return a.keyed("q", `{"Action":"DeleteMessage",`+name+`,"Send":[{"Queue":"q","MessageBody":"y"}]}`, "i")
	}
	const first, second = `"MessageDeduplicationId":"a"`, `"MessageDeduplicationId":"b"`
	for _, name := range []string{first, second} {
		a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x",`+name+`}`)
	}
	a.expectReplay(cancel(first), cancel(first))
	for _, other := range []string{second, first + `,"MessageGroupId":"g"`} {
		a.expectError(cancel(other), 409, "idempotency_key_reused")
	}
}

// The memory of a response is reserved before it is encoded.
func TestSizeOfPeekedResultsIsNotUnderestimated(t *testing.T) {
	content, err := proto.Marshal(&fsmpb.Content{Body: "x"})
	noError(t, err)
	name, control := strings.Repeat("n", limits.MaxQueueNameBytes), func(n int) string { return strings.Repeat("\x01", n) }
	for what, m := range map[string]*fsmpb.PeekedMessage{
		"result":   {State: fsmpb.MessageState_DONE, KeepS: 1, Result: control(limits.MaxResultBytes)},
		"progress": {State: fsmpb.MessageState_LEASED, Progress: control(limits.MaxProgressBytes)},
		"names":    {State: fsmpb.MessageState_CANCELLED, KeepS: 2_592_000, Queue: name, Source: name, Worker: control(128), ReceivedMs: 1},
	} {
		m.Message, m.SinceMs, m.UntilMs = &fsmpb.Message{Content: content, SentMs: 1}, 1, 1
		if m.Queue != "" {
			m.Message.Set = name
		}
		messages := []*fsmpb.PeekedMessage{m, m, m}
		response, err := wire.PeekResponseOf(&fsmpb.PeekResult{Messages: messages})
		noError(t, err)
		size := int64(len(wire.Encoded(response)))
		if text, memory := wire.PeekSize(messages); text < size+size/4 || text > size+size/4+8<<10 || memory < text+3*int64(len(m.Result)) {
			t.Errorf("%s: %d bytes of JSON, estimated were %d and %d of memory", what, size, text, memory)
		}
	}
}

func TestPagesOfLargeResultsAreShort(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":60`)
	for range 5 {
		_, h := a.startJob("q", "")
		a.finishJob("q", h, strings.Repeat("r", limits.MaxResultBytes))
	}
	r := a.action("q", "PeekMessage", `"Filter":{"State":"done"}`)
	if len(r.body) > limits.MaxReceiveBytes || r.text("Next") == "" || a.held() != 0 {
		t.Errorf("%d bytes, Next %q, and %d bytes are still reserved", len(r.body), r.text("Next"), a.held())
	}
}
