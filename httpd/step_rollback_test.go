package httpd

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const (
	rollbackFeatures = "tries, rollbacks"
	editionFeatures  = rollbackFeatures + ", editions"
	refundOption     = `"OnRollback":{"Queue":"refunds","MessageBody":"payment-17"}`
	chargeTry        = `"Name":"charge",` + refundOption
	shipTry          = `"Name":"ship","Commit":true`
)

// checkout is a job in the queue q, whose worker knows rollbacks.
type checkout struct {
	*testAPI
	id, receipt string
	features    string // of its worker
}

func newCheckout(t *testing.T) *checkout {
	t.Helper()
	return startCheckout(newQueueAPI(t, ""))
}

func startCheckout(a *testAPI) *checkout {
	a.t.Helper()
	a.must("PATCH", "/v1/queues/q", `{"keep_finished":600}`)
	a.must("POST", "/v1/queues", `{"name":"refunds"}`)
	c := &checkout{testAPI: a, id: a.sendUnique("x", "ignore"), features: editionFeatures}
	c.receive()
	return c
}

// work sends an action with the header of the worker.
func (c *checkout) work(action, fields string) reply {
	c.t.Helper()
	body := fmt.Sprintf(`{"Action":%q,%s}`, action, fields)
	r := httptest.NewRequest("POST", "/v1/queue/q", strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("FastQueue-Features", c.features)
	return c.send(r)
}

func (c *checkout) receive() reply {
	c.t.Helper()
	r := c.work("ReceiveMessage", `"Worker":"w"`)
	c.receipt = handle(c.t.(*testing.T), r)
	return r
}

func (c *checkout) byReceipt(action, fields string) reply {
	c.t.Helper()
	return c.work(action, fmt.Sprintf(`"ReceiptHandle":%q,%s`, c.receipt, fields))
}

func (c *checkout) byID(action string, fields ...string) reply {
	c.t.Helper()
	return c.work(action, strings.Join(append(fields, `"MessageId":"`+c.id+`"`), ","))
}

func (c *checkout) try(fields string) reply {
	c.t.Helper()
	return c.byReceipt("ChangeMessageVisibility", `"VisibilityTimeout":60,"Try":{`+fields+`}`)
}

func (c *checkout) charge() {
	c.t.Helper()
	c.shows(c.try(chargeTry), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"charge"`), `{}`)
}

// returnAs returns the job, and checks its new state.
func (c *checkout) returnAs(state, fields string) {
	c.t.Helper()
	c.shows(c.byReceipt("ReturnMessage", fields), `{"State":"`+state+`"}`)
}

// is checks the fields of the job, and the number of refunds that were sent.
func (c *checkout) is(fields string, refunds int) reply {
	c.t.Helper()
	c.expectStored("refunds", refunds)
	return c.showsJob(c.peekJob("q", c.id), fields)
}

func (c *checkout) warns(r reply, code string) {
	c.t.Helper()
	c.shows(r, `{"Warnings":[{"Code":"`+code+`"}]}`)
}

func TestStopSendsTheCompensation(t *testing.T) {
	c := newCheckout(t)
	c.shows(c.try(`"Name":"charge","OnRollback":{"Queue":"refunds","MessageBody":"first",
		"Priority":3,"MessageGroupId":"acme","MessageAttributes":{"bank":"b"}}`), `{}`)
	c.warns(c.try(chargeTry), "compensation_changed")
	c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"approval"}`)
	c.is(`"Rollback":{"State":"held","Compensations":1}`, 0)

	c.shows(c.byID("StopMessage", `"Reason":"customer"`), `{"Warnings":null}`)
	refund := jobid.Format(2)
	c.is(`"State":"cancelled","Rollback":{"State":"rolled_back"},"Stop":{"Reason":"customer"},
		"Steps":[{"Kind":"compensation","Name":"charge","Queue":"refunds","Value":"first",
		"MessageId":"`+refund+`"}]`, 1)
	c.showsJob(c.peekJob("refunds", refund),
		`"Body":"first","Priority":3,"MessageGroupId":"acme","Attributes":{"bank":"b"}`)
}

func TestRunningJobLearnsOfItsStop(t *testing.T) {
	c := newCheckout(t)
	c.shows(c.try(chargeTry), `{}`)
	c.shows(c.byID("StopMessage"), `{}`)
	c.warns(c.saveStep(c.receipt, `"Name":"charge"`), "job_stopped")
	c.rejectsWith(c.try(shipTry), 409, "job_stopped", "Return the job with Stopped")
	lease := fmt.Sprintf(`"ReceiptHandle":%q,"VisibilityTimeout":60`, c.receipt)
	batch := `"Entries":[{"Id":"a",` + lease + `,"Try":{` + shipTry + `}},
		{"Id":"b",` + lease + `,"Step":{"Name":"log"}}]`
	c.shows(c.work("ChangeMessageVisibilityBatch", batch), `{"Failed":[{"Id":"a","Code":"job_stopped"}],
		"Successful":[{"Id":"b","Warnings":[{"Code":"job_stopped"}]}]}`)
	c.is(`"State":"leased"`, 0)
	c.returnAs("cancelled", `"Stopped":true`)
	c.expectStored("refunds", 1)
}

func TestCommitOfACallDropsTheCompensations(t *testing.T) {
	c := newCheckout(t)
	c.must("POST", "/v1/queues", `{"name":"parcels"}`)
	c.charge()
	c.returnAs("delayed", `"Wait":{`+callOf("parcels", `{"MessageBody":"x"}`)+`,"Commit":true,`+refundOption+`}`)
	c.is(`"Rollback":{"State":"committing","Compensations":2,"Commit":"c"}`, 0)
	c.finishJob("parcels", handle(t, c.action("parcels", "ReceiveMessage", `"Worker":"w"`)), "1")
	c.is(`"Rollback":{"State":"committed","Compensations":0}`, 0)

	c.shows(c.receive(), `{"Rollbacks":true,"Messages":[{"Restarts":null}]}`)
	c.rejectsWith(c.try(shipTry), 400, "invalid_step", `The commit "c" has begun`)
	c.returnAs("ready", `"Restart":{"MessageBody":"y"}`)
	c.showsJob(c.receive(), `"Restarts":1`)
	c.is(`"Rollback":null`, 0)
}

func TestCommitWithoutEffectRollsBack(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.shows(c.try(shipTry), `{}`)
	c.rejectsWith(c.saveStep(c.receipt, `"Name":"ship","Error":"e"`), 400, "invalid_step", "NoEffect")
	c.shows(c.saveStep(c.receipt, `"Name":"ship","Error":"e","NoEffect":true`), `{}`)
	c.returnAs("cancelled", `"Dead":true,"RollBack":true,"Error":"no such street"`)
	c.is(`"Stop":{"Reason":"no such street"}`, 1)
}

func TestUnknownCommitRollsBackOnlyWithForce(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.shows(c.try(shipTry), `{}`)
	c.rejectsWith(c.byID("StopMessage", `"Force":true`), 409, "job_not_dead", `"ship" can still take effect`)
	c.returnAs("dead", `"Dead":true,"RollBack":true,"Error":"timeout"`)
	c.warns(c.byID("StopMessage"), "stop_after_commit")
	if r := c.is(`"State":"dead"`, 0); !strings.Contains(r.body, `"commit_unknown: `) {
		t.Errorf("the reason is missing: %s", r.body)
	}
	c.shows(c.byID("StopMessage", `"Force":true`), `{"Warnings":null}`)
	c.is(`"State":"cancelled"`, 1)
}

func TestDeleteBeforeTheCommitSendsNoFollowUps(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	request := fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,
		"Send":[{"Queue":"refunds","MessageBody":"follow-up"}]}`, c.receipt)
	first := c.shows(c.keyed("q", request, "key"), `{"Sent":null,"Warnings":null}`)
	c.expectReplay(first, c.keyed("q", request, "key"))
	c.expectError(c.do("POST", "/v1/queue/q", request), 409, "compensations_held")
	c.is(`"State":"dead","Rollback":{"State":"held"}`, 0)
	c.rejectsWith(c.byID("ReturnMessage", `"Redo":["charge"]`), 400, "invalid_step", "has on_rollback")

	c.shows(c.byID("ReturnMessage"), `{"State":"ready"}`)
	c.receive()
	c.shows(c.try(shipTry), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"ship"`), `{}`)
	c.finishJob("q", c.receipt, "1")
	c.is(`"State":"done"`, 0)
}

func TestRollbackWaitsForItsQueue(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.returnAs("ready", `"DelaySeconds":0`)
	c.must("DELETE", "/v1/queues/refunds", "")
	c.shows(c.byID("StopMessage"), `{"Warnings":null}`)
	c.must("POST", "/v1/queues", `{"name":"refunds"}`)
	c.is(`"State":"dead"`, 0)
	c.shows(c.byID("StopMessage"), `{"Warnings":null}`)
	c.is(`"State":"cancelled"`, 1)
}

func TestCancelDropsCompensationsOnlyWithForce(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.rejectsWith(c.byID("DeleteMessage"), 409, "compensations_held", "Stop it")
	c.expectError(c.byID("DeleteMessage", `"force":true`), 409, "compensations_held")
	c.shows(c.action("q", "DeleteMessageBatch", `"Entries":[{"Id":"a","MessageId":%q}]`, c.id),
		`{"Failed":[{"Code":"compensations_held"}]}`)
	c.as(c.user("producer", "send q"), func() {
		for _, action := range []string{"DeleteMessage", "StopMessage"} {
			c.rejectsWith(c.work(action, `"MessageDeduplicationId":"k","Force":true`), 403, "forbidden", "manage")
		}
	})
	c.is(`"State":"leased","Stop":null`, 0)
	c.shows(c.byID("DeleteMessage", `"Force":true`), `{}`)
	c.is(`"State":"cancelled"`, 0)
}

func TestOlderWorkerGetsNoJobWithCompensations(t *testing.T) {
	c := newCheckout(t)
	c.charge()
	c.returnAs("ready", `"DelaySeconds":0`)
	c.shows(c.receiveCounting(), `{"Messages":[]}`)
	c.pass(5 * time.Second)
	c.showsJob(c.receive(), `"Steps":[{"Kind":"compensation"},{"Kind":"step"}]`)
}

func TestInvalidRollbackOptionsChangeNothing(t *testing.T) {
	c := newCheckout(t)
	c.undocumented = true // some values are invalid
	c.must("POST", "/v1/queues", `{"name":"events","topic":true}`)
	call := callOf("refunds", `{"MessageBody":"x"}`)
	rejects := func(job string, status int, code, detail string) {
		t.Helper()
		option := `,"OnRollback":{` + job + `}`
		c.rejectsWith(c.try(`"Name":"charge"`+option), status, code, detail)
		c.rejectsWith(c.byReceipt("ReturnMessage", `"Wait":{`+call+option+`}`), status, code, detail)
	}
	const valid = `"Queue":"refunds","MessageBody":"x"`
	large := `"Queue":"refunds","MessageBody":"` + strings.Repeat("x", limits.MaxStepBytes+1) + `"`
	rejects(`"MessageBody":"x"`, 400, "invalid", "OnRollback.Queue must")
	rejects(`"Queue":"refunds"`, 400, "invalid", "OnRollback.MessageBody must")
	rejects(valid+`,"MessageDeduplicationId":"k"`, 400, "invalid", "always sends it")
	rejects(valid+`,"Set":"s"`, 400, "invalid", "always sends it")
	rejects(valid+`,"Colour":1`, 400, "invalid", "OnRollback.Colour is not a field")
	rejects(valid+`,"ReadyAt":"2027-01-16T08:00:00Z"`, 400, "invalid", "counts from the rollback")
	rejects(large, 400, "invalid", "at most 262144 bytes")
	rejects(`"Queue":"none","MessageBody":"x"`, 404, "queue_not_found", "queue none of on_rollback")
	rejects(`"Queue":"events","MessageBody":"x"`, 400, "invalid_step", "cannot name events")
	c.as(c.user("worker", "receive q"), func() { rejects(valid, 403, "forbidden", "send refunds") })

	withoutHeader := c.action("q", "ChangeMessageVisibility",
		`"ReceiptHandle":%q,"VisibilityTimeout":9,"Try":{%s}`, c.receipt, shipTry)
	c.rejectsWith(withoutHeader, 400, "invalid", rollbackFeatures)
	c.rejectsWith(c.beginWait(c.receipt, call+`,"Commit":true`, ""), 400, "invalid", rollbackFeatures)
	c.rejectsWith(c.beginWait(c.receipt, `"Kind":"signal",`+shipTry, ""), 400, "invalid", "must be call")
	c.rejectsWith(c.saveStep(c.receipt, `"Name":"a","NoEffect":true`), 400, "invalid", "only with Error")
	c.rejectsWith(c.byReceipt("ReturnMessage", `"RollBack":true`), 400, "invalid", "RollBack must")
	c.rejectsWith(c.byID("ReturnMessage", `"RollBack":true,"Dead":true`), 400, "invalid", "stop it")
	c.is(`"State":"leased","Rollback":null,"Steps":null`, 0)
}
