//go:build system

package console

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func customerAndLogs(b *browser) {
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	b.queue("crm.bill", 0)
	b.queue("crm.mail", 0)
	_, err := b.api.UpdateQueue(b.Context(), "crm.bill", client.QueueUpdate{Tags: map[string]string{
		"fastqueue.link.logs": b.address + "/?trace={trace_id}&group={group}",
		"fastqueue.link.wiki": "wiki/billing",
	}})
	b.must(err)
	m := client.Message{Body: "invoice", Group: "Tea & Co", Attributes: map[string]client.Attribute{
		"traceparent": client.StringAttribute("00-" + trace + "-00f067aa0ba902b7-01"),
	}}
	b.send("crm.bill", 3, m)
	id := b.kill("crm.bill", 1, "card_declined: no funds")
	b.lease("crm.bill", 1, "biller")
	b.send("crm.mail", 1, m)
	b.send("crm.mail", 1, client.Message{Body: "invoice", Group: "another"})
	b.press("/")
	b.filter("group:Tea & Co")
	b.until("location.pathname.endsWith('/search')")
	b.sees("4 jobs of Tea & Co", "crm.bill dead, card_declined", "crm.bill leased", "crm.mail ready")

	b.open("/queue/message?name=crm.bill&id=" + id)
	b.sees("The tag fastqueue.link.wiki gives no link.")
	b.until("$('#links a').search == %q && $('#links a').innerText == location.host", "?trace="+trace+"&group=Tea%20%26%20Co")
	intercepted := b.eval(`new Promise(done => {
		addEventListener('click', e => { done(e.defaultPrevented); e.preventDefault() }, {once: true})
		$('#links a').click()
	})`)
	b.check(intercepted == "false", "the script has kept the link from the browser")

	b.send("crm.mail", 50, m)
	b.click("Tea & Co")
	b.sees("54 jobs of Tea & Co")
	b.click("Next page", "51", "More", "Purge")
	b.sees("Nobody can bring them back")
	for _, button := range []string{"Purge", "Delete crm.bill"} {
		b.open("/queue?name=crm.bill")
		b.click("More", button)
		b.sees("Nobody can bring them back")
	}
	b.must(b.api.DeleteQueue(b.Context(), "crm.bill"))
	b.must(b.api.DeleteQueue(b.Context(), "crm.mail"))
}

func TestSystemACustomerIsScheduledFoundAndErased(t *testing.T) {
	b := startBrowser(t)
	b.logIn("admin")
	b.queue("digest", 0)
	b.open("/queue/settings?name=digest")
	b.fill("labels", "order, group", "max_schedules", "10")
	b.click("Save 2 changes")
	b.until(`(e => e && !e.click())($('a[href^="/console/queue/schedules"]'))`) // the tab has the name of the link to all schedules
	b.sees("of at most 10")
	b.click("New schedule")
	const evil = `"'><img/src=x/onerror=alert(1)>`
	b.fill("id", evil, "group", "c17")
	b.click("Create the schedule")
	b.sees("1 customer schedule, of at most 10", "Every day at 03:00")
	axe := b.axe()
	b.examine(axe, "customer schedules")

	order := map[string]client.Attribute{"order": client.StringAttribute(evil)}
	b.send("digest", 2, client.Message{Body: "invoice", Group: "c17", Attributes: order})
	b.open("/queue/message?name=digest&id=" + b.kill("digest", 1, "bounced"))
	b.click(evil)
	b.sees("2 jobs with order="+evil, "digest 0 1 0 1 0 0 0")
	b.open("/search?q=group:c17")
	b.sees("2 jobs of c17", "Schedule "+evil+" in digest")
	b.examine(axe, "search")
	b.click("Erase this group")
	b.fill("typed", "erase")
	b.click("Erase c17")
	b.sees("Erased 2 jobs and 1 schedule", "0 jobs of c17")
}

func TestSystemCopiedTextFindsItsMessages(t *testing.T) {
	b := startBrowser(t)
	b.logIn("admin")
	b.queue("crm.news", 0)
	b.send("crm.news", 2, client.Message{Body: `{"customer":"c-1","url":"/?a=b"}`})
	b.kill("crm.news", 1, "bounced: no such user")
	b.send("crm.news", 1, client.Message{Body: `{"customer":"c-2"}`})
	b.open("/dead-letters")
	b.filter(`"url": "/?a=b"`)
	b.sees("Nothing matches")
	b.click(`"url":"/?a=b"`)
	b.sees("bounced: no such user in crm.news")

	b.open("/queue?name=crm.news")
	b.filter(`"customer": "c-1"`)
	b.sees("Nothing matches")
	b.send("crm.news", 1, client.Message{Body: `{"customer": "c-1"}`})
	b.sees("1 of 4")
	b.click(`"customer":"c-1"`)
	b.sees("2 of 4", `"customer": "c-1"`)
}
