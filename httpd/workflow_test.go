package httpd

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// receiveCounting receives as a worker that counts tries.
func (a *testAPI) receiveCounting() reply {
	a.t.Helper()
	r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(`{"Action":"ReceiveMessage"}`))
	r.Header.Set("Authorization", "Bearer "+a.token)
	r.Header.Set("FastQueue-Features", "other, tries")
	return a.send(r)
}

func TestTriesOfSteps(t *testing.T) {
	a := newQueueAPI(t, `,"retry_delay":0`)
	_, h := a.startJob("q", "")
	fail := func() { a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Error":"e"`, h), `{}`) }
	try := func(fields string) reply {
		return a.action("q", "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":9,"Try":%s`, h, fields)
	}
	fail()
	h = handle(t, a.shows(a.showsJob(a.receiveCounting(), `"Uncounted":true`), `{"Workflow":true}`))
	a.rejectsWith(try(`{"Name":"pay"}`), 400, "invalid", "Try.Count must be given")
	a.rejectsWith(try(`{"Name":"pay","Count":-1}`), 400, "invalid", "Try.Count")
	a.rejectsWith(try(`{"Name":"pay","Count":1},"Step":{"Name":"pay"}`), 400, "invalid", "not be given with Step")
	a.shows(a.saveStep(h, `"Name":"first"`), `{}`)
	a.shows(try(`{"Name":"pay","Count":1,"Error":"declined"}`), `{}`)
	fail()
	r := a.showsJob(a.receiveCounting(), `"Tries":[{"Name":"pay","Count":1,"Error":"declined"}]`)
	if strings.Contains(r.body, "Uncounted") {
		t.Errorf("all attempts since the last step were counted: %s", r.body)
	}
}

func TestRedoAndWarnings(t *testing.T) {
	a := newQueueAPI(t, "")
	id, h := a.startJob("q", "")
	retry := func(fields string) reply { return a.action("q", "ReturnMessage", `"MessageId":%q%s`, id, fields) }
	a.shows(a.saveStep(h, `"Name":"ship","Error":"closed"`), `{}`)
	a.shows(a.saveStep(h, `"Name":"mail"`), `{}`)
	a.rejectsWith(retry(`,"Redo":["ship"]`), 409, "job_not_dead", "Nothing was changed")
	a.rejectsWith(retry(`,"Redo":["ship"],"Dead":true`), 400, "invalid", "Redo must")
	a.rejectsWith(retry(`,"Redo":[""]`), 400, "invalid", "Redo[0] must")
	a.shows(retry(`,"Dead":true`), `{"State":"dead"}`)
	a.rejectsWith(retry(`,"Redo":["ship","shop"]`), 400, "invalid_step", `no step "shop"`)
	a.shows(retry(""), `{"Warnings":[{"Code":"failure_stays","Names":["ship"]}]}`)
	a.shows(retry(`,"Dead":true`), `{"State":"dead"}`)
	if r := retry(`,"Redo":["ship"]`); r.body != `{"State":"ready"}` {
		t.Errorf("the redo: %s", r.body)
	}

	a.shows(a.action("q", "SignalMessage", `"MessageId":%q,"Name":"early"`, id), `{}`)
	h = handle(t, a.showsJob(a.receiveCounting(), `"Steps":[{"Voided":"2027-01-15T08:00:00Z"},{"Name":"mail"},{"Name":"early"}]`))
	a.shows(a.action("q", "SignalMessage", `"MessageId":%q,"Name":"late"`, id), `{}`)
	a.shows(a.action("q", "DeleteMessage", `"ReceiptHandle":%q,"UnreadSignals":[3]`, h),
		`{"Warnings":[{"Code":"unread_signals","Names":["early","late"]}]}`)
}

func TestCallHasHashesOfItsBodies(t *testing.T) {
	a := newQueueAPI(t, "")
	id, h := a.startJob("q", "")
	a.shows(a.beginWait(h, callOf("q", `{"MessageBody":"abc"}`)+`,"Progress":"half"`, ""), `{}`)
	a.showsJob(a.peekJob("q", id), `"Progress":"half","Steps":[{"Hashes":["ba7816bf8f01cfea"]}]`)
}

func TestRetentionSparesOnlyTheRunningJobOfAWorker(t *testing.T) {
	a := newQueueAPI(t, `,"retention":60,"visibility_timeout":600`)
	_, plain := a.startJob("q", "")
	a.shows(a.action("q", "SendMessage", `"MessageBody":"x"`), `{"status":"sent"}`)
	h := handle(t, a.receiveCounting())
	a.pass(time.Minute)
	a.shows(a.saveStep(h, `"Name":"charge"`), `{}`)
	a.rejectsWith(a.saveStep(plain, `"Name":"charge"`), 404, "message_not_found", "Message not found")
}

func TestEveryWarningIsDocumented(t *testing.T) {
	text := documentOf(t).doc.Components.Schemas["JobWarning"].Value.Properties["Code"].Value.Description
	for code := range wire.WarningTexts {
		if !strings.Contains(text, "- `"+code+"`: ") {
			t.Errorf("openapi.yaml lacks the warning %s", code)
		}
	}
}
