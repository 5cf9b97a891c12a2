package httpd

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestSendsInAStep(t *testing.T) {
	a := newQueueAPI(t, "")
	id, h := a.startJob("q", "")
	save := func(fields, queue string) reply {
		return a.action("q", "ChangeMessageVisibility",
			`"ReceiptHandle":%q,"VisibilityTimeout":9,%s"Send":[{"Queue":%q,"MessageBody":"mail"}]`, h, fields, queue)
	}
	const step = `"Step":{"Name":"ask"},`
	a.rejectsWith(save("", "q"), 400, "invalid", "only with a Step that has succeeded")
	a.rejectsWith(save(`"Step":{"Name":"ask","Error":"e"},`, "q"), 400, "invalid", "only with a Step that has succeeded")
	a.rejectsWith(save(step, "none"), 404, "queue_not_found", "Send[0] cannot be sent")
	a.shows(save(step, "q"), `{}`)
	a.shows(save(step, "q"), `{}`)
	a.showsJob(a.peekJob("q", id), `"Steps":[{"Name":"ask","Sent":1}]`)
	a.expectStored("q", 2)
}

func TestStopAndRestart(t *testing.T) {
	a := newQueueAPI(t, "")
	id, h := a.startJob("q", "")
	end := func(fields string) reply { return a.action("q", "ReturnMessage", `"ReceiptHandle":%q,%s`, h, fields) }
	const wait = `"Kind":"signal","Name":"yes","Stoppable":true,"OtherNames":["no"`
	a.rejectsWith(a.beginWait(h, wait+`]`, ""), 400, "invalid", "FastQueue-Features")
	a.rejectsWith(end(`"Restart":{}`), 400, "invalid", "Restart.MessageBody")
	a.rejectsWith(end(`"Restart":{"MessageBody":"2"},"Dead":true`), 400, "invalid", "no other field")
	a.shows(end(`"Restart":{"MessageBody":"2"}`), `{"State":"ready"}`)
	h = handle(t, a.showsJob(a.receiveCounting(), `"Body":"2"`))
	a.rejectsWith(a.beginWait(h, wait+strings.Repeat(`,"x"`, 15)+`]`, ""), 400, "invalid", "at most 15 names")
	a.shows(a.beginWait(h, wait+`]`, ""), `{"State":"delayed"}`)
	a.showsJob(a.peekJob("q", id), `"Restarts":1,"Waiting":{"Name":"yes","OtherNames":["no"]}`)

	stop := func(reason string) reply {
		return a.action("q", "StopMessage", `"MessageId":%q,"Reason":%q`, id, reason)
	}
	a.rejectsWith(stop(strings.Repeat("x", 257)), 400, "invalid", "Reason")
	a.shows(stop("customer"), `{"MessageId":"`+id+`"}`)
	a.showsJob(a.peekJob("q", id), `"Stop":{"Reason":"customer","By":"admin","Recorded":true}`)
	h = handle(t, a.showsJob(a.receiveCounting(), `"Steps":[{"Kind":"stop","Name":"yes","Ends":"signal","Value":"customer"}]`))
	a.shows(end(`"Stopped":true`), `{"State":"cancelled"}`)
	a.rejectsWith(stop(""), 404, "message_not_found", "Nothing was stopped")
	a.wantIn("GET", "/v1/audit", "", 200, "stop_message")
	expectCounts(t, map[prometheus.Counter]float64{a.server.metrics.Stops: 1, a.server.metrics.Restarts: 1})
}

func TestSendAfterAStopIsVoidAndStartsASuccessor(t *testing.T) {
	a := newQueueAPI(t, "")
	id := a.sendUnique("1", "signal")
	h := handle(t, a.showsJob(a.receiveCounting(), `"Body":"1"`))
	a.shows(a.action("q", "StopMessage", `"MessageId":%q`, id), `{"MessageId":"`+id+`"}`)
	a.shows(a.action("q", "SendMessage", "%s", unique("2", "signal")), `{"Duplicate":true}`)
	a.shows(a.beginWait(h, `"Kind":"signal","Name":"message","Stoppable":true`, ""), `{"State":"ready"}`)
	delivery := a.receiveCounting()
	if !strings.Contains(delivery.body, `"Voided"`) {
		t.Errorf("the signal is not void: %s", delivery.body)
	}
	h = handle(t, a.showsJob(delivery, `"Steps":[{"Kind":"stop"},{"Kind":"signal","Value":"2"}]`))
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Stopped":true`, h), `{"State":"cancelled"}`)
	a.showsJob(a.receiveCounting(), `"Body":"2"`)
}

func TestEmptyListOfUnreadSignalsCounts(t *testing.T) {
	a := newQueueAPI(t, "")
	id := a.sendUnique("1", "signal")
	a.shows(a.action("q", "SendMessage", "%s", unique("2", "signal")), `{"MessageId":"`+id+`","Duplicate":true}`)
	finish := func(fields string) reply {
		h := handle(t, a.showsJob(a.receiveCounting(), `"Steps":[{"Name":"message","Value":"2","Sent":1}]`))
		return a.action("q", "DeleteMessage", `"ReceiptHandle":%q%s`, h, fields)
	}
	a.shows(finish(`,"UnreadSignals":null`), `{}`)
	a.shows(a.action("q", "PeekMessage", `"MessageId":%q`, id), `{"Messages":[{"State":"dead"}]}`)
	a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, id), `{"State":"ready"}`)
	a.shows(finish(`,"UnreadSignals":[]`), `{}`)
	a.expectStored("q", 0)
}

func TestNoticeOfADeath(t *testing.T) {
	a := newQueueAPI(t, `,"on_dead":"failures"`)
	a.rejectsWith(a.do("POST", "/v1/queues", `{"name":"failures","on_dead":"q"}`), 400, "invalid", "cycle")
	id, h := a.startJob("q", "")
	a.shows(a.action("q", "ReturnMessage", `"ReceiptHandle":%q,"Dead":true,"Error":"broken"`, h), `{"State":"dead"}`)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"on_dead":"failures","pending_notices":1}`)
	a.must("POST", "/v1/queues", `{"name":"failures"}`)
	a.pass(5 * time.Second)
	a.showsJob(a.action("failures", "ReceiveMessage", `"Worker":"w"`),
		`"Body":"x","Attributes":{"fastqueue.dead.id":"`+id+`","fastqueue.dead.queue":"q","fastqueue.dead.error":"broken"}`)
}
