//go:build system

package console

import (
	"time"

	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
)

// save changes the settings of a queue. Names and values alternate.
func (b *browser) save(queue string, pairs ...string) {
	b.Helper()
	b.open("/queue/settings?name=" + queue)
	b.fill(pairs...)
	b.click("Save " + count(len(pairs)/2, "change"))
	b.sees("Nothing yet.")
}

// choose selects an option of a list as a user does.
func (b *browser) choose(name, value string) {
	b.Helper()
	b.until(`(e => e && (e.value = %q, e.dispatchEvent(new Event('input', {bubbles: true}))))($('select[name=%s]'))`, value, name)
}

func failedShipment(b *browser) {
	b.queue("ship", 0)
	b.queue("refund", 0)
	b.save("ship", "dead_letter_queue", "refund", "keep_finished", "1h")
	b.open("/queue/settings?name=refund")
	b.choose("fresh_attempts", "true")
	b.sees("--fresh-attempts=true")
	b.click("Save 1 change", "Messages")
	b.sees("Dead letters that arrive get fresh attempts.")
	b.send("ship", 1, client.Message{Body: "parcel", Key: "order-4711"})
	b.kill("ship", 1, "carrier_down: no route")
	b.finish("refund", 1, "refunded")
	b.press("/")
	b.filter("order-4712")
	b.sees("no job that you may see has exactly this key or ID. A finished job is found only while it is kept.")
	b.filter("order-4711")
	b.sees("Died in ship after 1 attempt. Its dead letter is done.", "carrier_down no route", "Moved with fresh attempts to refund")
	b.until("!$('main').innerText.includes('Done after')")
	b.open("/queue?name=refund&q=finished")
	b.sees("Done died in ship")
}

func replacedJob(b *browser) {
	b.queue("index", 0)
	b.send("index", 1, client.Message{Body: "version 1", Key: "product-7", Keep: time.Hour})
	older := b.lease("index", 1, "indexer")[0]
	b.open("/send?name=index")
	b.fill("body", "version 2")
	b.choose("if_exists", "replace")
	b.eval("$('[name=confirmed]').click()") // the navigation has a link Send, too
	b.sees("Enter a deduplication key")
	b.fill("key", "product-7")
	b.click("Send 1 message", "Follow")
	b.sees("Waits for the job that it has replaced.")
	b.eval("$('.title p + p a').click()")
	b.sees("Leased for attempt 1.", "This attempt goes on, but there will be no retry.")
	b.until("!$('[value^=retry]')") // a return would cancel it
	_, err := b.api.Return(b.Context(), "index", client.ByReceipt(older.ReceiptHandle), client.ReturnOptions{Error: "timeout"})
	b.must(err)
	b.sees("Replaced by a newer job.")
	b.has("index", 1, 0)
}

func uniqueSchedule(b *browser) {
	b.open("/schedules")
	b.click("New schedule")
	b.fill("name", "reindex", "cron", "0 0 29 2 *", "queue", "index", "key", "product-7", "body", "version 3")
	b.choose("if_exists", "ignore")
	b.click("Create the schedule")
	b.sees("reindex is created")
	b.open("/schedules?q=reindex")
	b.click("Run now", "Run reindex")
	b.sees("reindex sent nothing")
	b.click("More for reindex", "Change times or key")
	b.until("$('#field-key')?.value == 'product-7' && $('#field-if_exists').value == 'ignore'")
	b.choose("if_exists", "update")
	b.click("Save reindex", "Run now", "Run reindex")
	b.sees("reindex has run")
	got := b.lease("index", 2, "indexer")
	b.check(len(got) == 1 && got[0].Body == "version 3", got)
}

func deleteInATimeRange(b *browser) {
	b.queue("events", 2)
	b.open("/queue?name=events")
	time.Sleep(1100 * time.Millisecond) // filters have whole seconds
	b.send("events", 3, client.Message{Body: "late event"})
	var border time.Time // by the clock of the cluster, which can lag
	for m, err := range b.api.Peek(b.Context(), "events", client.Filter{State: client.Ready, Text: "late event"}) {
		b.must(err)
		border = m.Sent.Truncate(time.Second)
	}
	b.filter("after:" + border.UTC().Format(time.RFC3339))
	b.sees("3 of 5")
	b.do(chromedp.EmulateViewport(390, 800))
	b.until("$('tbody th').innerText.trim().startsWith('late event')")
	b.do(chromedp.EmulateViewport(1440, 900))
	b.click("Select all on this page", "Select all 3", "Delete 3")
	b.sees("Only those with a send after")
	b.click("Delete 3 messages")
	b.has("events", 2, 0)
	b.check(b.lease("events", 1, "w")[0].Body != "late event", "the task has deleted earlier messages")
}

func queuesAtTheirRate(b *browser) {
	b.queue("sms", 3)
	b.save("sms", "max_per_period_per_group", "1", "rate_period", "1h")
	b.finish("sms", 1, "")
	b.click("Groups")
	b.sees("lumen-lampsAt its rate until", "1 per hour")
	b.save("sms", "max_per_period_per_group", "0", "max_per_period", "1")
	b.finish("sms", 1, "")
	b.click("Messages")
	b.sees("1 ready message waits because of a rate.", "The queue delivers at most 1 per hour.")
}
