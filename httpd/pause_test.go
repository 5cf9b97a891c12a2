package httpd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

const (
	inGroupA      = `,"MessageGroupId":"a"`
	secondsOfYear = 365 * 86_400
)

func pauseOf(scope string, seconds int) string {
	return fmt.Sprintf(`"Pause":{"Scope":%q,"Seconds":%d}`, scope, seconds)
}

// pauseCarrier is a request that can have a pause.
type pauseCarrier struct{ action, fields string }

func (c pauseCarrier) send(a *testAPI, receipt, pause string) reply {
	fields := fmt.Sprintf(`"ReceiptHandle":%q,%s,%s`, receipt, c.fields, pause)
	if strings.HasSuffix(c.action, "Batch") {
		fields = `"Entries":[{"Id":"1",` + fields + `}]`
	}
	return a.action("q", c.action, "%s", fields)
}

func eachPauseCarrier(t *testing.T, test func(*testing.T, pauseCarrier)) {
	for name, c := range map[string]pauseCarrier{
		"return":  {"ReturnMessage", `"DelaySeconds":600`},
		"death":   {"ReturnMessage", `"Dead":true`},
		"returns": {"ReturnMessageBatch", `"DelaySeconds":600`},
		"lease":   {"ChangeMessageVisibility", `"VisibilityTimeout":600`},
		"step":    {"ChangeMessageVisibility", `"VisibilityTimeout":600,"Step":{"Name":"ask","Error":"429"}`},
		"leases":  {"ChangeMessageVisibilityBatch", `"VisibilityTimeout":600`},
	} {
		t.Run(name, func(t *testing.T) { test(t, c) })
	}
}

func (a *testAPI) expectNoPause() {
	a.t.Helper()
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"pause":null,"paused_groups":null}`)
}

// expectCode looks for an error or a warning, also in the items of a batch.
func (a *testAPI) expectCode(r reply, code string) {
	a.t.Helper()
	if !strings.Contains(r.body, `"`+code+`"`) {
		a.t.Errorf("%s lacks the code %s", r.body, code)
	}
}

func TestJobPauseHoldsUntilItsEnd(t *testing.T) {
	eachPauseCarrier(t, func(t *testing.T, c pauseCarrier) {
		a := newQueueAPI(t, "")
		first, ofQueue := a.startJob("q", "")
		second, ofGroup := a.startJob("q", inGroupA)
		a.shows(c.send(a, ofQueue, pauseOf("queue", 10)), `{}`)
		a.shows(c.send(a, ofGroup, pauseOf("group", 20)), `{}`)
		a.shows(a.action("q", "SendMessage", `"MessageBody":"a"`+inGroupA), `{}`)
		a.shows(a.do("GET", "/v1/queues/q", ""),
			`{"paused":false,"paused_groups":1,"pause":{"until":"2027-01-15T08:00:10Z","job":"`+first+`"}}`)
		groups := a.must("GET", "/v1/queues/q/groups", "").body
		if !strings.Contains(groups, `"pause":{"until":"2027-01-15T08:00:20Z","job":"`+second) {
			t.Errorf("the groups lack the pause: %s", groups)
		}
		a.shows(a.action("q", "SendMessage", `"MessageBody":"other"`), `{}`)
		for _, want := range []string{``, `{"Body":"other"}`, `{"Body":"a"}`} {
			a.shows(a.action("q", "ReceiveMessage", `"MaxNumberOfMessages":9`), `{"Messages":[`+want+`]}`)
			a.pass(10 * time.Second)
		}
		a.expectNoPause()
	})
}

func TestJobPauseWithBadInput(t *testing.T) {
	eachPauseCarrier(t, func(t *testing.T, c pauseCarrier) {
		a := newQueueAPI(t, "")
		_, stale := a.startJob("q", "")
		a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q`, stale), `{}`)
		receipt := handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`))
		a.expectCode(c.send(a, stale, pauseOf("queue", 9)), errcode.ReceiptSuperseded)
		a.expectError(c.send(a.withRights("send q"), receipt, pauseOf("queue", 9)), 403, errcode.Forbidden)
		for pause, detail := range map[string]string{
			pauseOf("all", 9):                  "Pause.Scope must be queue or group",
			pauseOf("queue", -1):               "Pause.Seconds must",
			pauseOf("queue", 11*secondsOfYear): "Pause.Seconds must",
			`"Pause":{"Scope":"queue"}`:        "Pause.Seconds must be given",
			`"Pause":"queue"`:                  "Pause must",
		} {
			a.rejectsWith(c.send(a, receipt, pause), 400, errcode.Invalid, detail)
		}
		a.expectNoPause()
		a.expectCode(c.send(a, receipt, pauseOf("queue", secondsOfYear)), errcode.WarnPauseShortened)
		a.shows(a.do("GET", "/v1/queues/q", ""), `{"pause":{"until":"2027-01-16T08:00:00Z"}}`)
	})
}

func TestJobPauseNeedsAReceipt(t *testing.T) {
	c := newCheckout(t)
	for _, name := range []string{`"MessageId":"` + c.id + `"`, `"MessageDeduplicationId":"k"`, `"Filter":{"State":"dead"}`} {
		c.rejectsWith(c.work("ReturnMessage", name+","+pauseOf("queue", 9)), 400, errcode.Invalid, "only with ReceiptHandle")
	}
	c.expectNoPause()
}

func TestJobPauseIsLiftedOnlyOnPurpose(t *testing.T) {
	a := newQueueAPI(t, "")
	worker, operator := a.withRights("receive q"), a.withRights("manage q")
	id, receipt := a.startJob("q", "")
	audit := func() string { return a.must("GET", "/v1/audit", "").body }
	before := audit()
	a.shows(worker.action("q", "ReturnMessage", `"ReceiptHandle":%q,%s`, receipt, pauseOf("queue", 9)), `{}`)
	if after := audit(); after != before {
		t.Errorf("a pause is in the audit trail: %s", after)
	}
	a.expectError(worker.do("PATCH", "/v1/queues/q", `{"lift_pauses":true}`), 403, errcode.Forbidden)
	a.must("PATCH", "/v1/queues/q", `{"paused":false,"lift_pauses":false}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"pause":{"job":"`+id+`"}}`)

	updates := strings.Count(audit(), "resume_queue")
	operator.must("PATCH", "/v1/queues/q", `{"lift_pauses":true}`)
	a.expectNoPause()
	if strings.Count(audit(), "resume_queue") != updates+1 {
		t.Errorf("the audit trail lacks the lift: %s", audit())
	}
}
