package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const technicalDeath = `"Dead":true,"RollBack":true,"Technical":true,"Error":"down","FailedStep":"pack"`

// Programs and exports of the previous release can name these settings.
func TestEveryQueueHasEdition2(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"old"}`)
	a.shows(a.do("GET", "/v1/queues/old", ""), `{"edition":2}`)
	for _, r := range []reply{
		a.must("PATCH", "/v1/queues/old", `{"edition":1,"workflow":true}`),
		a.must("POST", "/v1/queues", `{"name":"new","edition":1,"workflow":true}`),
	} {
		if ignored := r.header.Get(ignoredHeader); ignored != "" {
			t.Errorf("the response names %s as unknown", ignored)
		}
		a.shows(a.do("GET", "/v1/queues/"+r.text("name"), ""), `{"edition":2,"workflow":true}`)
	}
}

func TestDeliveryShowsTheEdition(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("ready", `"DelaySeconds":0`)
	c.shows(c.receive(), `{"Workflow":true,"Rollbacks":true,"Edition":2}`)
	c.returnAs("ready", `"DelaySeconds":0`)
	c.features = rollbackFeatures
	c.shows(c.receive(), `{"Rollbacks":true,"Edition":null}`)
	c.returnAs("ready", `"DelaySeconds":0`)
	c.shows(c.receiveCounting(), `{"Workflow":true,"Edition":null}`)
}

func TestUnknownEditionChangesNothing(t *testing.T) {
	c := newCheckout(t)
	c.undocumented = true // the values are invalid
	for _, edition := range []string{"0", "3", "1.5", "true", `"two"`} {
		fields := `"max_length":7,"edition":` + edition
		c.rejectsWith(c.do("POST", "/v1/queues", `{"name":"new",`+fields+`}`), 400, "invalid", "edition must")
		c.rejectsWith(c.do("PATCH", "/v1/queues/q", `{`+fields+`}`), 400, "invalid", "edition must")
	}
	c.as(c.user("worker", "receive q"), func() {
		c.rejectsWith(c.do("PATCH", "/v1/queues/q", `{"edition":1}`), 403, "forbidden", "manage")
	})
	c.expectError(c.do("GET", "/v1/queues/new", ""), 404, "queue_not_found")
	c.shows(c.do("GET", "/v1/queues/q", ""), `{"edition":2,"workflow":false}`)
}

func TestTechnicalFailureHoldsTheJob(t *testing.T) {
	for _, test := range []struct {
		fields, state string
		refunds       int
	}{
		{technicalDeath, "dead", 0},
		{strings.Replace(technicalDeath, `"Technical":true,`, "", 1), "cancelled", 1},
	} {
		c := newCheckout(t)
		c.charge()
		c.shows(c.saveStep(c.receipt, `"Name":"pack","Error":"down","Technical":true`), `{}`)
		c.returnAs(test.state, test.fields)
		c.is(`"Steps":[{"Kind":"compensation"},{"Kind":"step","Technical":null},{"Name":"pack","Technical":true}]`, test.refunds)
	}
}

func TestRecordOfAChildShowsATechnicalFailure(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"parcels","max_attempts":1}`)
	const child = `{"MessageBody":"x"}`
	c.returnAs("delayed", `"Wait":{`+callOf("parcels", child+","+child+","+child)+`}`)
	for _, end := range []string{``, `,"Dead":true,"Technical":true`, `,"Dead":true`} {
		receipt := handle(t, c.action("parcels", "ReceiveMessage", `"Worker":"w"`))
		entry := fmt.Sprintf(`{"Id":"a","ReceiptHandle":%q,"Error":"down"%s}`, receipt, end)
		c.shows(c.action("parcels", "ReturnMessageBatch", `"Entries":[%s]`, entry), `{"Successful":[{"State":"dead"}]}`)
	}
	c.showsJob(c.receive(), `"Steps":[{"Kind":"call"},
		{"Index":0,"Technical":true},{"Index":1,"Technical":true},{"Index":2,"Technical":null}]`)
}

func TestMisplacedTechnicalMarkChangesNothing(t *testing.T) {
	c := newCheckout(t)
	const mark = `"Technical":true`
	c.rejectsWith(c.saveStep(c.receipt, `"Name":"a",`+mark), 400, "invalid", "Technical must be given only with Error")
	for _, r := range []reply{
		c.byReceipt("ReturnMessage", `"Error":"e",`+mark),
		c.byID("ReturnMessage", `"Dead":true,`+mark),
		c.work("ReturnMessage", `"Filter":{"State":"any"},"Dead":true,`+mark),
	} {
		c.rejectsWith(r, 400, "invalid", "Technical must be given only with ReceiptHandle and Dead")
	}
	c.is(`"State":"leased","Steps":null`, 0)
}

func TestCompensationShowsWhatItUndoes(t *testing.T) {
	for value, saved := range map[string]string{`"4711"`: `"Value":"4711"`, `null`: `"Error":"timeout"`} {
		c := newCheckout(t)
		c.shows(c.try(chargeTry), `{}`)
		c.shows(c.saveStep(c.receipt, `"Name":"charge",`+saved), `{}`)
		c.returnAs("cancelled", `"Dead":true,"RollBack":true,"Error":"sold out"`)

		want := fmt.Sprintf(`"Compensates":{"Queue":"q","MessageId":%q,"Step":"charge","Reason":"sold out",
			"Value":%s,"Values":null}`, c.id, value)
		c.showsJob(c.peekJob("refunds", jobid.Format(2)), want)
		c.showsJob(c.action("refunds", "ReceiveMessage", `"Worker":"w"`), want)
		c.is(`"Compensates":null`, 1)
	}
}

func TestCompensationOfACallShowsEachChild(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"parcels"}`)
	c.returnAs("delayed", `"Wait":{`+callOf("parcels", `{"MessageBody":"a"},{"MessageBody":"b"}`)+`,`+refundOption+`}`)
	nextChild := func() string { return handle(t, c.action("parcels", "ReceiveMessage", `"Worker":"w"`)) }
	c.finishJob("parcels", nextChild(), "7")
	c.shows(c.action("parcels", "ReturnMessage", `"ReceiptHandle":%q,"Dead":true`, nextChild()), `{}`)
	c.shows(c.byID("StopMessage"), `{}`)
	c.showsJob(c.action("refunds", "ReceiveMessage", `"Worker":"w"`),
		`"Compensates":{"Step":"c","Value":null,"Values":["7",null]}`)
}

func TestStopBeforeTheCommit(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.returnAs("ready", `"DelaySeconds":0`)
	c.as(c.user("producer", "send q"), func() {
		c.shows(c.work("StopMessage", `"MessageDeduplicationId":"k","BeforeCommit":true`), `{"MessageId":"`+c.id+`"}`)
	})
	c.is(`"State":"cancelled"`, 1)
}

func TestStopAfterTheCommitIsTooLate(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.shows(c.try(shipTry), `{}`)
	c.rejectsWith(c.byID("StopMessage", `"BeforeCommit":true`), 409, "stop_too_late", `"ship"`)
	c.shows(c.saveStep(c.receipt, `"Name":"ship"`), `{}`)
	c.rejectsWith(c.byID("StopMessage", `"BeforeCommit":true`), 409, "stop_too_late", `"ship"`)
	c.as(c.user("other", "send refunds"), func() { // who may not stop the job learns nothing about it
		c.expectError(c.byID("StopMessage", `"BeforeCommit":true`), 403, "forbidden")
	})
	c.is(`"State":"leased","Stop":null`, 0)
}

func TestInvalidBulkStopStartsNoTask(t *testing.T) {
	c := newCheckout(t)
	c.undocumented = true // the requests are invalid
	const all = `"Filter":{"State":"any"}`
	for fields, says := range map[string]string{
		`"Filter":{}`:                         "condition",
		`"Filter":{"State":"done"}`:           "finished jobs cannot be stopped",
		`"MessageId":"1","PerSecond":8`:       "Filter must be given",
		all + `,"MessageId":"1"`:              "Use one of them",
		all + `,"MessageDeduplicationId":"k"`: "Use one of them",
		all + `,"MessageGroupId":"g"`:         "be part of Filter",
		all + `,"Force":true`:                 "Force must not be given with Filter",
		all + `,"PerSecond":-1`:               "PerSecond",
		all + `,"MaxNumberOfMessages":0`:      "MaxNumberOfMessages",
		all + `,"Reason":"` + strings.Repeat("x", limits.MaxStopReasonBytes+1) + `"`: "at most 256",
	} {
		c.rejectsWith(c.work("StopMessage", fields), 400, "invalid", says)
	}
	c.as(c.user("worker", "send q", "receive q"), func() {
		c.rejectsWith(c.work("StopMessage", all), 403, "forbidden", "manage")
	})
	c.expect("GET", "/v1/tasks", "", 200, `{"tasks":[]}`)
}

func TestBulkStopIsATask(t *testing.T) {
	c := newCheckout(t)
	const fields = `"Filter":{"State":"leased"},"PerSecond":8,"MaxNumberOfMessages":5`
	started := c.work("StopMessage", fields)
	if started.status != 202 {
		t.Fatalf("start: %d %s", started.status, started.body)
	}
	c.shows(c.do("GET", "/v1/tasks", ""), fmt.Sprintf(
		`{"tasks":[{"id":%q,"action":"stop","per_second":8,"filter":{"State":"leased"}}]}`, started.text("TaskId")))
	c.expectError(c.work("StopMessage", fields), 409, "task_running")
}

func (r *rig) technicalFailure() {
	p, receipt, refunds := r.beginChargeWith(editionFeatures)
	p.send(renewalFrame, 4, receipt, `"Step":{"Name":"pack","Error":"down","Technical":true}`)
	p.expect(4, "")
	p.send(returnFrame, 5, receipt, technicalDeath)
	if got := p.expect(5, "").State; got != "dead" {
		r.t.Errorf("the job is %s", got)
	}
	r.expectStored(refunds, 0)

	p.send(`{$T,"StopMessage":[{"Number":6,$Q,"Filter":{"State":"dead"}}]}`)
	p.expect(6, errcode.Invalid)
	p.send(`{$T,"StopMessage":[{"Number":7,$Q,"MessageDeduplicationId":"k","Reason":"late","BeforeCommit":true}]}`)
	p.expect(7, "")
	p.send(`{"Subscribe":[{"Number":8,"QueueName":%q,"VisibilityTimeout":600,"Credit":1,"Steps":true}]}`, refunds)
	frame, _ := p.nextJob()
	for _, fields := range []string{`"Edition":2`, `"Compensates":{"Queue":"` + r.queue, `"Step":"charge","Reason":"late"}`} {
		if !strings.Contains(frame, fields) {
			r.t.Errorf("the delivery lacks %s: %s", fields, frame)
		}
	}
}

func (r *rig) stopsThatComeTooLate() {
	p, receipt, refunds := r.beginCharge()
	p.send(renewalFrame, 4, receipt, `"Try":{`+shipTry+`}`)
	p.expect(4, "")
	p.send(`{$T,"StopMessage":[{"Number":5,$Q,"MessageDeduplicationId":"k","BeforeCommit":true}]}`)
	p.expect(5, errcode.StopTooLate)

	r.shows(r.action(r.queue, "SendMessage", `"MessageBody":"x","DelaySeconds":600`), `{}`)
	r.shows(r.action(r.queue, "StopMessage", `"Filter":{"State":"any"},"BeforeCommit":true`), `{}`)
	tasks := func() reply { return r.must("GET", "/v1/tasks?queue="+r.queue, "") }
	r.until("the bulk stop has ended", func() bool { return !strings.Contains(tasks().body, `"ended":null`) })
	r.shows(tasks(), `{"tasks":[{"action":"stop","total":2,"done":1,"skipped":1}]}`)
	r.showsJob(r.action(r.queue, "PeekMessage", `"Filter":{"State":"any"}`), `"State":"leased","Stop":null`)
	r.expectStored(refunds, 0)
}
