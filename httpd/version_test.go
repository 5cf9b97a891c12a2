package httpd

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// version returns the version of a job of q, or nil.
func (a *testAPI) version(id string) any {
	a.t.Helper()
	return a.action("q", "PeekMessage", `"MessageId":%q`, id).fields["Messages"].([]any)[0].(map[string]any)["Version"]
}

// versionField returns that field of a peek, with its comma.
func (a *testAPI) versionField(id string) string { return fmt.Sprintf(`"Version":%q,`, a.version(id)) }

// seen returns the fields that name a job of q as a peek shows it now.
func (a *testAPI) seen(id string) string {
	a.t.Helper()
	return fmt.Sprintf(`"MessageId":%q,"IfVersion":%q`, id, a.version(id))
}

func TestEveryActionTakesAVersion(t *testing.T) {
	for _, test := range []struct{ action, fields string }{
		{"ReturnMessage", ``},
		{"ReturnMessage", `,"MessageBody":"edited"`},
		{"ReturnMessage", `,"Dead":true`},
		{"ReturnMessage", `,"Queue":"other"`},
		{"DeleteMessage", ``},
		{"DeleteMessage", `,"Send":[{"Queue":"other","MessageBody":"x"}]`},
		{"StopMessage", ``},
		{"SignalMessage", `,"Name":"approval"`},
	} {
		a := newStateAPI(t)
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		a.must("POST", "/v1/queues", `{"name":"other"}`)
		id, receipt := a.startJob("q", "")
		running := a.seen(id)
		a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"down","Dead":true`, receipt), `{"State":"dead"}`)
		dead := a.seen(id)

		a.rejectsWith(a.action("q", test.action, "%s%s", running, test.fields), 409, errcode.JobChanged, "is dead now")
		for _, batch := range []string{"ReturnMessageBatch", "DeleteMessageBatch"} {
			a.shows(a.action("q", batch, `"Entries":[{"Id":"a",%s}]`, running), `{"Failed":[{"Code":"job_changed"}]}`)
		}
		a.shows(a.action("q", test.action, "%s%s", dead, test.fields), `{}`)
	}
}

func TestConditionsAreForOperators(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id, receipt := a.startJob("q", "")
	a.rejectsWith(a.action("q", "ReturnMessage", `"MessageId":%q,"OnlyFailed":true`, id), 409, "wrong_state", "this job is leased")
	a.rejectsWith(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"OnlyFailed":true`, receipt), 400, "invalid", "OnlyFailed")
	for _, action := range []string{"ReturnMessage", "DeleteMessage"} {
		a.rejectsWith(a.action("q", action, `"ReceiptHandle":%q,"IfVersion":"v"`, receipt), 400, "invalid", "IfVersion")
	}
	for _, action := range []string{"ReturnMessage", "DeleteMessage", "StopMessage"} {
		a.rejectsWith(a.action("q", action, `"Filter":{"State":"any"},"IfVersion":"v"`), 400, "invalid", "IfVersion")
	}
}
