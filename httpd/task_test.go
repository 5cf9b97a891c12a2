package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

func TestTaskIsStartedListedAndChanged(t *testing.T) {
	a, _ := newNight(t)
	started := a.do("POST", "/v1/queue/q", `{"Action":"ReturnMessage","Filter":{"State":"dead","Attributes":{"kind":"card"}},"PerSecond":8,"DelaySeconds":5}`)
	id := started.text("TaskId")
	if started.status != 202 || id == "" {
		t.Fatalf("start: %d %s", started.status, started.body)
	}
	task := func(status, rate, ended string) string {
		return `{"id":"` + id + `","queue":"q","action":"return","status":"` + status + `","per_second":` + rate + `,"total":0,"done":0,"skipped":0,` +
			`"filter":{"State":"dead","Attributes":{"kind":"card"}},"created":"2027-01-15T08:00:02Z","created_by":"admin","ended":` + ended + `}`
	}
	a.expect("GET", "/v1/tasks", "", 200, `{"tasks":[`+task("running", "8", "null")+`]}`)
	a.expect("GET", "/v1/tasks?queue=other", "", 200, `{"tasks":[]}`)
	a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"DeleteMessage","Filter":{"State":"any"}}`), 409, errcode.TaskRunning)
	a.expect("PATCH", "/v1/tasks/"+id, `{"paused":true}`, 200, task("paused", "8", "null"))
	a.expect("PATCH", "/v1/tasks/"+id, `{"paused":false,"per_second":0}`, 200, task("running", "0", "null"))
	a.expect("DELETE", "/v1/tasks/"+id, "", 204, "")
	a.expect("DELETE", "/v1/tasks/"+id, "", 204, "")
	a.expect("GET", "/v1/tasks", "", 200, `{"tasks":[`+task("cancelled", "0", `"2027-01-15T08:00:02Z"`)+`]}`)
	a.expectError(a.do("PATCH", "/v1/tasks/"+id, `{"paused":true}`), 409, errcode.TaskEnded)
	for _, unknown := range []string{"999", "x", "%2F"} {
		a.expectError(a.do("PATCH", "/v1/tasks/"+unknown, `{}`), 404, errcode.TaskNotFound)
		a.expectError(a.do("DELETE", "/v1/tasks/"+unknown, ""), 404, errcode.TaskNotFound)
	}
}

func TestTaskRejectsUnclearRequests(t *testing.T) {
	a, held := newNight(t)
	for fields, says := range map[string]string{
		`"Filter":{}`: "condition",
		`"Filter":{"State":"dead","Eror":"timeout"}`:                                 "Filter.Eror is not a field of this request. Allowed fields: State, MessageGroupId,",
		`"Filter":{"State":"dead","Eror":"timeout"},"x":1`:                           "is not a field of this request",
		`"Filter":["dead"]`:                                                          "Filter must be a JSON object.",
		`"Filter":{"State":"dead"},"MessageId":"1"`:                                  "Use one of them",
		`"Filter":{"State":"dead"},"ReceiptHandle":"` + held + `"`:                   "Use one of them",
		`"MessageId":"1","PerSecond":8`:                                              "Filter must be given",
		`"ReceiptHandle":"` + held + `","MaxNumberOfMessages":8`:                     "Filter must be given",
		`"Filter":{"State":"dead"},"PerSecond":-1`:                                   "PerSecond",
		`"Filter":{"State":"dead"},"MaxNumberOfMessages":0`:                          "MaxNumberOfMessages",
		`"Filter":{"State":"sleeping"}`:                                              "Filter.State",
		`"Filter":{"Text":"` + strings.Repeat("x", limits.MaxTaskFilterBytes) + `"}`: "4096 bytes",
	} {
		for _, action := range []string{"ReturnMessage", "DeleteMessage"} {
			r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"`+action+`",`+fields+`}`), 400, errcode.Invalid)
			if !strings.Contains(r.text("detail"), says) {
				t.Errorf("%s with %s: %s", action, decode.Clip(fields), r.body)
			}
		}
	}
	for fields, says := range map[string]string{`"Error":"timeout"`: "Filter.Error", `"Dead":true,"DelaySeconds":1`: "DelaySeconds"} {
		r := a.expectError(a.do("POST", "/v1/queue/q", `{"Action":"ReturnMessage","Filter":{"State":"dead"},`+fields+`}`), 400, errcode.Invalid)
		if !strings.Contains(r.text("detail"), says) {
			t.Errorf("%s: %s", fields, r.body)
		}
	}
	a.expectError(a.do("POST", "/v1/queue/missing", `{"Action":"DeleteMessage","Filter":{"State":"any"}}`), 404, errcode.QueueNotFound)
}

// A filter in a response must be the one of the request.
func TestFilterOfTask(t *testing.T) {
	a, _ := newNight(t)
	filter := `{"State":"leased","Worker":"w1","Error":"e","Attributes":{"kind":"card"},"Text":"t","MinAttempts":2,"SentBefore":"2027-01-15T08:00:00Z"}`
	if r := a.do("POST", "/v1/queue/q", `{"Action":"DeleteMessage","Filter":`+filter+`,"MaxNumberOfMessages":5}`); r.status != 202 {
		t.Fatalf("start: %s", r.body)
	}
	if r := a.must("GET", "/v1/tasks", ""); !strings.Contains(r.body, `"filter":`+filter) {
		t.Errorf("%s lacks the filter %s", r.body, filter)
	}
}
