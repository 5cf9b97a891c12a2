//go:build system

package console

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// TestSystemWaitsAndRepairs stages jobs that wait or need a repair. Each job's page names the cause, and links to it.
func TestSystemWaitsAndRepairs(t *testing.T) {
	b := startIncident(t)
	for _, step := range []struct {
		name string
		walk func(*incident)
	}{
		{"limits", jobsAtLimits}, {"a failing FIFO head", failingHead}, {"missing workers", missingWorkers},
		{"edit and retry", editAndRetry}, {"rerun", rerunJobs},
		{"a misspelt signal", misspeltSignal}, {"a leaked key", leakedKey}, {"a missed cron job", missedCron},
	} {
		t.Run(step.name, func(t *testing.T) {
			own, tab := *b, *b.browser
			own.browser, tab.TB = &tab, t
			step.walk(&own)
		})
	}
}

// openSecond sends two jobs, leases the first, and opens the page of the second.
func (b *incident) openSecond(queue string, settings client.QueueSettings) (first client.Delivery) {
	settings.VisibilityTimeout = 3_600
	b.create(queue, settings)
	jobs := []client.Message{{Body: "first", Group: "acme", Key: "1"}, {Body: "second", Group: "acme", Key: "2"}}
	sent, err := b.api.SendBatch(b.Context(), queue, jobs)
	b.must(err)
	first = b.lease(queue, 1, "shop/1")[0]
	b.open("/queue/message?name=" + queue + "&id=" + sent[1].MessageID)
	return first
}

func jobsAtLimits(b *incident) {
	b.openSecond("leases", client.QueueSettings{MaxLeased: 1})
	b.fitsAPhone("Its queue has reached max_leased, which allows 1 job at a time.")
	b.click("Show the running jobs")
	b.sees("1 of 2", "first")

	b.openSecond("tenants", client.QueueSettings{MaxLeasedPerGroup: 1})
	b.fitsAPhone(`Its group "acme" has reached max_leased_per_group`)
	b.click("Show the running jobs")
	b.sees("group acme", "1 of 2")

	b.openSecond("rated", client.QueueSettings{MaxPerPeriod: 1, RatePeriod: 3_600})
	b.fitsAPhone("Its queue has used up its rate of 1 job in 1h")
	_, err := b.api.UpdateQueue(b.Context(), "rated", client.QueueUpdate{Paused: new(true)})
	b.must(err)
	b.sees("Its queue is paused")
	b.click("Open the queue")
	b.sees("Resume")
}

func failingHead(b *incident) {
	head := b.openSecond("bookings", client.QueueSettings{FIFO: true})
	failure := client.ReturnOptions{Error: "<img src=x>db_timeout: no answer", Delay: new(time.Hour)}
	_, err := b.api.Return(b.Context(), "bookings", client.ByReceipt(head.ReceiptHandle), failure)
	b.must(err)
	b.fitsAPhone(`Its FIFO group "acme" waits for job`, `which is delayed after the error "<img src=x>db_timeout`)
	b.examine(b.axe(), "a job behind a failing one")
	b.eval("live = true")
	b.click("Open job")
	b.sees("Delayed after 1 attempt.", "the next one is due in")
}

func missingWorkers(b *incident) {
	first := b.openSecond("plain", client.QueueSettings{})
	b.sees("the workers that hold 1 job are busy, shutting down or gone.")
	b.finish("plain", []client.Delivery{first})
	b.sees("No worker is connected to its queue, or")

	// One process serves two queues, and the other queue has taken its slots.
	b.retryingQueue("exports", 2)
	b.retryingQueue("digests", 0)
	b.hang(2, "exports", "digests")
	sent, err := b.api.SendBatch(b.Context(), "digests", []client.Message{{Body: "starves"}})
	b.must(err)
	b.open("/queue/message?name=digests&id=" + sent[0].MessageID)
	b.fitsAPhone("The workers of its queue are busy with 2 jobs of exports.")
	b.click("Show these jobs")
	b.until("$('h1').innerText == 'exports'")
}

func editAndRetry(b *incident) {
	b.queue("parcels", 1)
	id := b.dieAfterSteps("parcels", "", client.StepOutcome{Name: "charge", Value: "true"})
	b.open("/queue/message?name=parcels&id=" + id)
	b.until("!document.body.innerText.includes('Edit and resend')")
	b.click("Edit and retry")
	b.fitsAPhone("Saved steps do not run again")
	b.fill("body", `{"zip": 10115`)
	b.click("Retry with this body")
	b.sees("The old body is JSON, but the new one is not.")
	b.fill("body", `{"zip": 10115}`)
	b.click("Retry with this body")
	b.has("parcels", 1, 0)
	got := b.lease("parcels", 1, "shop/1")[0]
	b.check(got.MessageID == id && got.Body == `{"zip": 10115}` && len(got.Steps) == 1, got)
}

func rerunJobs(b *incident) {
	b.create("bills", client.QueueSettings{KeepFinished: 3_600, MaxLength: 8, VisibilityTimeout: 3_600})
	b.send("bills", 8, client.Message{Body: "bill"})
	b.finish("bills", b.lease("bills", 8, "shop/1"))
	b.open("/queue?name=bills&q=state:done")
	b.eval("$('.jobs tbody th a').click()")
	b.click("Open journey")
	b.sees("Edit and resend")
	b.click("Rerun", "Rerun 1 message")
	b.has("bills", 1, 0)

	cancelled, err := b.api.SendBatch(b.Context(), "bills", []client.Message{{Body: "withdrawn"}})
	b.must(err)
	b.open("/queue/message?name=bills&id=" + cancelled[0].MessageID)
	b.click("Delete 1 message", "Delete 1 message", "Rerun")
	b.sees("This takes back a cancellation")
	b.send("bills", 1, client.Message{Body: "new"}) // with this job and the first rerun, only six more fit
	b.open("/queue?name=bills&q=state:finished")
	b.click("Rerun jobs")
	b.fitsAPhone("Only those with the state done", "all its steps run again")
	b.click("Rerun 8 messages")
	b.sees("6 are sent again.", "Paused, because the queue or its quota is full")
	b.finish("bills", b.lease("bills", 8, "shop/1"))
	b.click("Resume the bulk operation", "Resume the bulk operation")
	b.sees("7 are sent again.", "1 was skipped")
	b.has("bills", 1, 0)
}

func misspeltSignal(b *incident) {
	b.queue("reviews", 1)
	job := b.run("reviews", client.JobWait{Kind: client.KindSignal, Name: "approval"})
	_, err := b.api.Signal(b.Context(), "reviews", client.ByID(job.MessageID), "aproval", "true")
	b.must(err)
	b.open("/queue/message?name=reviews&id=" + job.MessageID)
	b.fitsAPhone("Waits for approval", "aproval")
}

func leakedKey(b *incident) {
	b.queue("spam", 1)
	b.open("/queue?name=spam")
	b.eval("$('.jobs tbody th a').click()")
	b.click("Open journey")
	b.sees("by key test")
}

func missedCron(b *incident) {
	b.retryingQueue("settlements", 0)
	job := client.Message{Body: "null", Key: "cron", IfExists: client.IfExistsIgnore}
	_, err := b.api.CreateSchedule(b.Context(), "settle", client.ScheduleSettings{Cron: "* * * * *", Queue: "settlements", Message: job})
	b.must(err)
	b.skip(time.Minute)
	b.has("settlements", 1, 0)
	b.fail("settlements", b.lease("settlements", 1, "bank/1"), time.Hour)
	b.skip(time.Minute)
	b.open("/schedule?name=settle")
	b.fitsAPhone("was skipped, because job")
	b.eval("$('.title a.code').click()")
	b.sees("KeyError", "the next one is due in")
}
