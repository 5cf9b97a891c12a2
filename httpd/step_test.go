package httpd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (a *testAPI) saveStep(receipt, step string) reply {
	a.t.Helper()
	return a.action("q", "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":60,"Step":{%s}`, receipt, step)
}

func (a *testAPI) beginWait(receipt, wait, more string) reply {
	a.t.Helper()
	return a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Wait":{%s}%s`, receipt, wait, more)
}

// callOf returns the fields of a wait for children.
func callOf(queue, children string) string {
	return fmt.Sprintf(`"Kind":"call","Name":"c","Queue":%q,"Children":[%s]`, queue, children)
}

func expectCounts(t *testing.T, want map[prometheus.Counter]float64) {
	t.Helper()
	for c, n := range want {
		if got := testutil.ToFloat64(c); got != n {
			t.Errorf("%s is %v, want %v", c.Desc(), got, n)
		}
	}
}

func TestJobWithEveryKindOfEntry(t *testing.T) {
	a := newQueueAPI(t, `,"max_attempts":4`)
	a.must("POST", "/v1/queues", `{"name":"kids"}`)
	next := func() string { return handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)) }
	id, h := a.startJob("q", `,"MessageDeduplicationId":"k"`)
	a.shows(a.saveStep(h, `"Name":"a","Value":"1"`), `{}`)
	a.shows(a.saveStep(h, `"Name":"b","Error":"no"`), `{}`)
	a.shows(a.beginWait(h, `"Kind":"sleep","Name":"nap"`, `,"DelaySeconds":5`), `{"State":"delayed","Until":"2027-01-15T08:00:05Z"}`)
	a.pass(5 * time.Second)

	if r := a.beginWait(next(), `"Kind":"signal","Name":"go"`, ""); r.body != `{"State":"delayed"}` {
		t.Errorf("a wait without a deadline: %s", r.body)
	}
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"delayed":1,"waiting":1}`)
	a.showsJob(a.action("q", "PeekMessage", `"Filter":{"WaitName":"go"}`), `"StepCount":3,"Waiting":{"Kind":"signal","Name":"go"}`)
	a.shows(a.action("q", "PeekMessage", `"Filter":{"WaitName":"nap"}`), `{"Messages":[]}`)
	a.shows(a.action("q", "SignalMessage", `"MessageDeduplicationId":"k","Name":"go","Value":"2"`), `{"MessageId":"`+id+`"}`)
	a.shows(a.beginWait(next(), `"Kind":"signal","Name":"go"`, `,"DelaySeconds":0`), `{"State":"ready"}`)

	a.shows(a.beginWait(next(), callOf("kids", `{"MessageBody":"x"},{"MessageBody":"y","ReadyAt":"2027-01-15T09:00:00Z"}`), ""), `{}`)
	first, second := jobid.Format(2), jobid.Format(3)
	a.showsJob(a.peekJob("kids", second), `"Until":"2027-01-15T09:00:00Z","Parent":{"Queue":"q","MessageId":"`+id+`","Index":1}`)
	a.shows(a.action("kids", "DeleteMessage", `"ReceiptHandle":%q,"Result":"3"`, handle(t, a.action("kids", "ReceiveMessage", `"Worker":"w"`))), `{}`)
	a.showsJob(a.peekJob("q", id), `"Waiting":{"Kind":"call","Name":"c","Children":2,"Open":1}`)
	a.rejectsWith(a.action("q", "ReturnMessage", `"MessageId":%q`, id), 409, "job_waits", "waits for 1 of its children")
	a.shows(a.action("kids", "ReturnMessage", `"MessageId":%q,"Dead":true`, second), `{"State":"dead"}`)
	a.rejectsWith(a.action("kids", "ReturnMessage", `"MessageId":%q`, second), 409, "has_parent", id)

	steps := `"Steps":[{"Kind":"step","Name":"a","Value":"1","By":"w","Time":"2027-01-15T08:00:00Z"},{"Kind":"step","Error":"no"},
		{"Kind":"sleep","Name":"nap","Began":"2027-01-15T08:00:00Z"},{"Kind":"signal","Value":"2","By":"admin"},{"Kind":"timeout"},
		{"Kind":"call","Queue":"kids","Children":["` + first + `","` + second + `"]},
		{"Kind":"child","Index":0,"MessageId":"` + first + `","Value":"3"},{"Kind":"child","Index":1,"Error":"dead"}]`
	a.showsJob(a.peekJob("q", id), steps)
	h = handle(t, a.shows(a.showsJob(a.action("q", "ReceiveMessage", `"History":true`), steps), `{"MaxAttempts":4}`))
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Dead":true,"Error":"e","FailedStep":"c"`, h), `{"State":"dead"}`)
	a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, id), `{"State":"ready"}`)
	if r := a.peekJob("q", id); strings.Count(r.body, `"Voided":"2027-01-15T08:00:05Z"`) != 2 {
		t.Errorf("the call and its failed child are not void: %s", r.body)
	}
	m := a.server.metrics
	expectCounts(t, map[prometheus.Counter]float64{m.StepsSaved: 1, m.StepsFailed: 1, m.Waits: 4, m.Signals: 1, m.Failed: 1, m.Sent: 3})

	for _, h := range slices.Repeat([]string{next()}, 2) { // only the failed child is sent again, and only once
		a.shows(a.beginWait(h, callOf("kids", `{"MessageBody":"x"},{"MessageBody":"y"}`), ""), `{"State":"delayed"}`)
	}
	expectCounts(t, map[prometheus.Counter]float64{m.Sent: 4})
}

func TestJobWithoutStepsHasNoNewFields(t *testing.T) {
	a := newQueueAPI(t, "")
	id := a.action("q", "SendMessage", `"MessageBody":"x"`).text("MessageId")
	for _, r := range []reply{a.peekJob("q", id), a.action("q", "ReceiveMessage", `"Worker":"w"`), a.action("q", "ReceiveMessage", `"History":true`)} {
		for _, field := range []string{"Step", "Waiting", "Parent", "MaxAttempts"} {
			if r.status != 200 || strings.Contains(r.body, field) {
				t.Errorf("%s in %d %s", field, r.status, r.body)
			}
		}
	}
}

func TestWrongStepsAndWaitsHaveNoEffect(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"small","max_length":1}`)
	a.must("POST", "/v1/queues", `{"name":"fifo","fifo":true}`)
	a.shows(a.action("small", "SendMessage", `"MessageBody":"x"`), `{}`)
	id, h := a.startJob("q", "")
	for step, detail := range map[string]string{
		`"Value":"1"`: "Step.Name must be 1 to 128 bytes",
		`"Name":"` + strings.Repeat("é", 65) + `"`:                                "this one has 130",
		`"Name":"a","Value":{"b":1}`:                                              "Step.Value must be a string",
		`"Name":"a","Value":"1","Error":"e"`:                                      "Step.Error must not be given with Value",
		`"Name":"a","Error":""`:                                                   "Step.Error must not be empty",
		`"Name":"a","Valeu":"1"`:                                                  "Valeu",
		`"Name":"a","Value":"` + strings.Repeat("x", limits.MaxStepBytes+1) + `"`: "Step.Value must be at most 262144 bytes",
	} {
		a.rejectsWith(a.saveStep(h, step), 400, errcode.Invalid, detail)
	}
	const child, sleep = `{"MessageBody":"x"}`, `"Kind":"sleep","Name":"n"`
	large := `{"MessageBody":"` + strings.Repeat("x", 600_000) + `"}`
	for _, c := range []struct {
		wait, more   string
		status       int
		code, detail string
	}{
		{`"Kind":"step","Name":"n"`, "", 400, "invalid", "Wait.Kind must be sleep, signal or call"},
		{`"Kind":"signal"`, "", 400, "invalid", "Wait.Name must be"},
		{sleep, "", 400, "invalid", "DelaySeconds must be given"},
		{sleep, `,"DelaySeconds":1,"Error":"e"`, 400, "invalid", "Wait must not be given with Error"},
		{sleep + `,"Queue":"q"`, `,"DelaySeconds":1`, 400, "invalid", "Wait.Kind must be call"},
		{callOf("q", child), `,"DelaySeconds":0`, 400, "invalid", "DelaySeconds must be at least 1"},
		{callOf("", child), "", 400, "invalid", "Wait.Queue must be"},
		{callOf("q", ""), "", 400, "invalid", "Wait.Children must be an array of 1 to 500"},
		{callOf("q", numbers(1, 501, child)), "", 400, "invalid", "at most 500"},
		{callOf("q", child+`,{"MessageBody":""}`), "", 400, "invalid", "Wait.Children[1].MessageBody must"},
		{callOf("q", `{"MessageBody":"x","MessageDeduplicationId":"k"}`), "", 400, "invalid", "Wait.Children[0] must have neither"},
		{callOf("q", `{"MessageBody":"x","Queue":"q"}`), "", 400, "invalid", "Queue"},
		{callOf("q", large+","+large), "", 400, "message_too_long", "1200000"},
		{callOf("fifo", child), "", 400, "invalid", "because Wait.Children[0] cannot be sent. The queue is a FIFO queue"},
		{callOf("none", child), "", 404, "queue_not_found", "No child was sent, because there is no queue none"},
		{callOf("small", numbers(1, 2, child)), "", 429, "queue_full", "No child was sent, because the queue small has 1"},
		{callOf("small", numbers(1, 3, child)), "", 400, "invalid_step", "can never take these 3 children"},
	} {
		a.rejectsWith(a.beginWait(h, c.wait, c.more), c.status, c.code, c.detail)
	}
	for fields, detail := range map[string]string{
		`"MessageId":"1","Wait":{"Kind":"signal","Name":"n"}`:          "Wait must be given only with ReceiptHandle",
		`"Filter":{"State":"any"},"Wait":{"Kind":"signal","Name":"n"}`: "Wait must be given only with ReceiptHandle",
		`"Filter":{"State":"any"},"Dead":true,"FailedStep":"n"`:        "FailedStep must be given only with",
		`"ReceiptHandle":"` + h + `","FailedStep":"n"`:                 "FailedStep must be given only with",
		`"ReceiptHandle":"` + h + `","Dead":true,"FailedSignal":1`:     "FailedSignal must be given only with FailedStep",
		`"ReceiptHandle":"` + h + `","Dead":true,"FailedSignal":0`:     "FailedSignal must be a whole number from 1 to 2100",
	} {
		a.rejectsWith(a.action("q", "ReturnMessage", "%s", fields), 400, errcode.Invalid, detail)
	}
	if r := a.showsJob(a.peekJob("q", id), `"State":"leased"`); strings.Contains(r.body, "Step") {
		t.Errorf("the job has entries: %s", r.body)
	}
	a.expectStored("q", 1)
	a.expectStored("small", 1)
	expectCounts(t, map[prometheus.Counter]float64{a.server.metrics.Blocked: 1, a.server.metrics.Waits: 0})
}

func TestChildrenInTheirParentsQueue(t *testing.T) {
	a := newQueueAPI(t, `,"max_length":1`)
	_, h := a.startJob("q", "")
	call := callOf("q", numbers(1, limits.MaxChildren, `{"MessageBody":"x"}`))
	a.shows(a.beginWait(h, call, ""), `{"State":"delayed"}`)
	h = handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`))
	a.rejectsWith(a.beginWait(h, call, ""), 400, "invalid_step", "would have 1001 messages, and the limit is 1000")
}

func TestStepsAndWaitsInBatches(t *testing.T) {
	a := newQueueAPI(t, "")
	_, h := a.startJob("q", "")
	save := func(first, count int) reply {
		step := `"Step":{"Name":"s#","Value":"` + strings.Repeat("x", limits.MaxStepBytes) + `"}`
		return a.action("q", "ChangeMessageVisibilityBatch", `"Entries":[%s]`,
			numbers(first, count, `{"Id":"#","VisibilityTimeout":9,"ReceiptHandle":"`+h+`",`+step+`}`))
	}
	a.rejectsWith(save(1, 5), 400, errcode.Invalid, "Step.Value and Step.Error together")
	a.shows(save(1, 4), `{"Successful":[{"Id":"1"},{"Id":"2"},{"Id":"3"}],"Failed":[{"Id":"4","Code":"invalid_step"}]}`)
	call := func(count int, wait string) reply {
		return a.action("q", "ReturnMessageBatch", `"Entries":[%s]`, numbers(1, count, `{"Id":"#","ReceiptHandle":"`+h+`","Wait":{`+wait+`}}`))
	}
	a.rejectsWith(call(3, callOf("q", numbers(1, 400, `{"MessageBody":"x"}`))), 400, errcode.Invalid, "1000 children together")
	a.shows(call(1, callOf("none", `{"MessageBody":"x"}`)),
		`{"Failed":[{"Message":"No child was sent, because there is no queue none. Create it, or choose another one."}]}`)
	a.shows(call(1, callOf("q", `{"MessageBody":"x"}`)), `{"Successful":[{"State":"delayed"}]}`)
}

func TestSignals(t *testing.T) {
	a := newQueueAPI(t, "")
	id := a.sendUnique("1", "replace")
	const signal = `{"Action":"SignalMessage","MessageDeduplicationId":"k","Name":"n","Value":"secret"}`
	a.expectReplay(a.keyed("q", signal, "i"), a.keyed("q", signal, "i"))
	a.expectError(a.keyed("q", strings.Replace(signal, `"k"`, `"another-job"`, 1), "i"), 404, errcode.MessageNotFound)
	for _, part := range []string{`"n"`, `"secret"`} {
		a.expectError(a.keyed("q", strings.Replace(signal, part, `"other"`, 1), "i"), 409, errcode.KeyReused)
	}
	a.showsJob(a.peekJob("q", id), `"StepCount":1`)
	for _, job := range []string{`"MessageId":"ff"`, `"MessageDeduplicationId":"other"`} {
		a.rejectsWith(a.action("q", "SignalMessage", `%s,"Name":"n"`, job), 404, errcode.MessageNotFound, "The signal was not stored")
	}
	a.rejectsWith(a.action("q", "SignalMessage", `"Name":"n"`), 400, errcode.Invalid, "MessageId must be given")
	large := fmt.Sprintf(`"MessageId":%q,"Name":"n","Value":%q`, id, strings.Repeat("x", limits.MaxStepBytes))
	a.shows(a.action("q", "SignalMessage", "%s", large), `{"MessageId":"`+id+`"}`)
	a.rejectsWith(a.action("q", "SignalMessage", "%s", large), 409, errcode.LimitReached, "the limit is 524288")
	a.as(a.keyWith("send q"), func() {
		a.rejectsWith(a.action("q", "SignalMessage", `"MessageId":%q,"Name":"n"`, id), 403, errcode.Forbidden, "manage q")
		own := a.action("q", "SendMessage", `"MessageBody":"x","KeepSeconds":9`).text("MessageId")
		a.shows(a.action("q", "SignalMessage", `"MessageId":%q,"Name":"n","Value":"secret"`, own), `{}`)
		if r := a.showsJob(a.peekJob("q", own), `"Steps":[{"Name":"n"}]`); strings.Contains(r.body, "secret") {
			t.Errorf("a producer sees values: %s", r.body)
		}
	})
}

func TestSQSClientGetsAJobWithEntries(t *testing.T) {
	a := newQueueAPI(t, "")
	key := a.must("POST", "/v1/auth/api-keys", `{"sqs":true,"can":["manage *"],"name":"k"}`)
	id := a.action("q", "SendMessage", `"MessageBody":"x"`).text("MessageId")
	a.shows(a.action("q", "SignalMessage", `"MessageId":%q,"Name":"n","Value":"secret"`, id), `{"MessageId":"`+id+`"}`)
	const queue = "QueueUrl=http://example.com/000000000000/q&Action="
	r := a.signedWith(key, queue+"ReceiveMessage")
	_, receipt, _ := strings.Cut(r.body, "<ReceiptHandle>")
	receipt, _, _ = strings.Cut(receipt, "<")
	if !strings.Contains(r.body, "<Body>x</Body>") || strings.Contains(r.body, "secret") {
		t.Fatalf("%d %s", r.status, r.body)
	}
	a.signedWith(key, queue+"DeleteMessage&ReceiptHandle="+receipt)
	a.expectStored("q", 0)
}
