package httpd

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
)

func TestAJobThatPollsCanBeStopped(t *testing.T) {
	const pause = `"Wait":{"Kind":"sleep","Name":"pause-%d"},"DelaySeconds":5`
	for action, says := range map[string]string{"stop-job": "The job has got the stop", "stop": "1 message is stopped"} {
		c := newCheckout(t)
		c.charge()
		c.returnAs("delayed", fmt.Sprintf(pause, 1))
		page := c.openPage("/queue?name=q")
		if action == "stop-job" {
			page = c.openPage("/queue/message?name=q&id=" + c.id)
		}
		dialog := page.pressButton(action, page.checkboxes()...)
		dialog.says("rolls back")

		c.pass(6 * time.Second)
		c.receive()
		c.returnAs("delayed", fmt.Sprintf(pause, 2))
		dialog.confirm().says(says)
		c.shows(c.do("GET", "/v1/queues/refunds", ""), `{"ready":1}`)
	}
}

func TestAStopSparesADeadJobThatWasRepaired(t *testing.T) {
	for _, action := range []string{"stop-job", "stop"} {
		c := newCheckout(t)
		c.charge()
		c.returnAs("dead", `"Error":"down","Dead":true`)
		page := c.openPage("/queue?name=q&q=dead")
		if action == "stop-job" {
			page = c.openPage("/queue/message?name=q&id=" + c.id)
		}
		dialog := page.pressButton(action, page.checkboxes()...)

		c.pass(time.Second)
		c.shows(c.byID("ReturnMessage"), `{"State":"ready"}`)
		dialog.confirm().says("moved on")
		c.expectStored("refunds", 0)
	}
}

func TestARefusedSignalPromisesNothingAndKeepsItsValue(t *testing.T) {
	c := newCheckout(t)
	c.returnAs("delayed", `"Wait":{"Kind":"signal","Name":"approval"}`)
	dialog := c.openPage("/queue/message?name=q&id=" + c.id).pressButton("signal")
	c.pass(time.Second)
	c.shows(c.action("q", "SignalMessage", `"MessageId":%q,"Name":"approval"`, c.id), `{}`)
	dialog.confirm("value", "checked by Ada").says("has moved on", "checked by Ada").omits("The signal stays")
}

func TestRowsOfASearchDescribeTheirJobs(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":600`)
	const job = `"MessageBody":"{\"order\":4711}","MessageGroupId":"c17","MessageDeduplicationId":"o-1"`
	a.shows(a.action("q", "SendMessage", job), `{}`)
	a.failNext("q", "ValueError: no zip")
	a.openPage("/search?q=group:c17").says("Job 1 in q dead, ValueError: no zip sent ", "UTC, key o-1 order 4711")
	a.shows(a.action("q", "ReturnMessage", `"MessageId":"1"`), `{}`)
	a.finishJob("q", handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)), "")
	a.openPage("/search?q=group:c17").says("Job 1 in q done sent ").omits("ValueError")
	a.openPage("/search?q=o-1").says("Job 1 in q done sent ", "key o-1")
}

func TestASetSaysWhereItsDeadJobsAre(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"letters"}`)
	a.must("POST", "/v1/queues", `{"name":"ship","dead_letter_queue":"letters"}`)
	a.must("POST", "/v1/sets", `{"name":"s","queue":"q"}`)
	for _, queue := range []string{"q", "ship", "ship"} {
		a.sendTo(queue, `,"Set":"s"`)
		a.failNext(queue, "down")
	}
	page := a.openPage("/set?name=s").says("Dead 3", "1 dead letter in q", "2 dead letters in letters").omits("does not find")
	page.follow("Review 2").says("2 of 2")
	page.follow("Review 1").says("down in q")

	a.shows(a.action("letters", "ReturnMessage", `"MessageId":"2"`), `{}`)
	a.finishJob("ship", handle(t, a.action("ship", "ReceiveMessage", `"Worker":"w"`)), "")
	a.openPage("/set?name=s").says("Dead 3", "1 dead letter in letters", "counts 1 job as dead that this page does not find")
}

func TestAJourneyHasOneCountOfAttempts(t *testing.T) {
	a := newQueueAPI(t, `,"keep_finished":600`)
	id := a.sendTo("q", "")
	run := func(action, fields string) {
		receipt := handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`))
		a.shows(a.action("q", action, `"ReceiptHandle":%q,"Output":{"Offset":0,"Text":"compiling"}%s`, receipt, fields), `{}`)
	}
	run("ReturnMessage", `,"Error":"down","Dead":true`)
	a.pass(time.Second)
	a.shows(a.action("q", "ReturnMessage", `"MessageId":%q`, id), `{}`)
	run("DeleteMessage", "")
	a.openPage("/queue/message?name=q&id="+id).says("Done after 1 attempt since its restart.", "new attempt").omits("ttempt 2")
}

func TestAQueueLeadsToItsDeadLetterQueue(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"ship","dead_letter_queue":"q"}`)
	a.sendTo("ship", "")
	a.failNext("ship", "no_carrier")
	a.openPage("/queue?name=ship").says("Jobs that die move to q , which has 1 job").follow("q<").says("no_carrier")
	for _, address := range []string{"/queue?name=ship", "/queue?name=ship&q=dead", "/dead-letters"} {
		a.openPage(address).says("Show 1 job in q").omits("No messages").omits("No dead letters")
	}
	a.as(a.user("bob", "manage ship"), func() { a.openPage("/queue?name=ship").omits("1 job") })
}

func TestOneFinishedJobCanBeErased(t *testing.T) {
	for level, says := range map[uint32]string{fsm.MinLevel: "has finished its upgrade", fsm.MaxLevel: "1 message is deleted"} {
		a := newStateAPIAt(t, Config{}, level)
		a.must("POST", "/v1/queues", `{"name":"q","keep_finished":600}`)
		for range 3 {
			a.sendTo("q", "")
			a.finishJob("q", handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)), "")
		}
		a.expectError(a.action("q", "DeleteMessage", `"MessageId":"1"`), 404, "message_not_found")
		a.openPage("/queue/message?name=q&id=1").pressButton("delete").confirm().says(says)
		list := a.openPage("/queue?name=q&q=finished")
		list.pressButton("delete", list.checkboxes()[:2]...).confirm().says(says)
		if level == fsm.MaxLevel {
			a.shows(a.do("GET", "/v1/queues/q", ""), `{"finished":1}`)
		}
	}
}

func TestEscapedTextIsFoundAndDeleted(t *testing.T) {
	a := newQueueAPI(t, "")
	for _, body := range []string{`{"name": "M\u00fcller"}`, `{"name": "M\u00f6ller"}`} {
		a.shows(a.action("q", "SendMessage", `"MessageBody":%q`, body), `{}`)
	}
	a.openPage("/queue?name=q&q=Müller").says("1 of 2")
	a.shows(a.action("q", "DeleteMessage", `"Filter":{"Text":"Müller"}`), `{}`)
	a.finishBulkOperations()
	a.openPage("/queue?name=q&q=Möller").says("1 of 1")
}

func TestTheSearchTakesTheConditionsOfAQueue(t *testing.T) {
	a := newCustomerAPI(t)
	const order = `,"MessageGroupId":"c17","MessageAttributes":{"order":"4711"}`
	a.sendTo("q", order)
	a.finishJob("q", handle(t, a.action("q", "ReceiveMessage", `"Worker":"w"`)), "")
	a.sendTo("q", order+`,"MessageDeduplicationId":"o-1"`)
	a.failNext("q", "card expired")
	a.sendTo("log", `,"MessageGroupId":"c17"`)
	for line, want := range map[string]string{
		"group:c17 done":       "1 job with the group c17 and the state done Job 1 in q",
		"order=4711 group:c17": "2 jobs with",
		`order="4711"`:         "2 jobs with order=4711",
		"error:card expired":   "1 job with any error that begins with card expired Job 2 in q",
		"group:c17 queue:log":  "1 job with the group c17 and the queue log Job 3 in log",
		"attempts:many":        "like this: attempts:2",
	} {
		a.openPage("/search?q=" + url.QueryEscape(line)).says(want).omits("Erase")
	}
	a.openPage("/search?q=group:c17+dead").follow("1<").says("1 of 1", "card expired")
	a.openPage("/search?q=dead").says("Dead letters")
}
