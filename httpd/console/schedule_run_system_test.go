//go:build system

package console

import (
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func runsOfASchedule(b *browser) {
	b.queue("billing-runs", 0)
	m := client.Message{Body: "null", Key: "cron", IfExists: client.IfExistsIgnore, Keep: time.Hour}
	settings := client.ScheduleSettings{Cron: "0 0 29 2 *", Queue: "billing-runs", Message: m}
	_, err := b.api.CreateSchedule(b.Context(), "billing", settings)
	b.must(err)
	b.open("/schedules?q=billing")
	b.sees("None kept")
	b.click("Run now", "Run billing")
	b.has("billing-runs", 1, 0)
	b.must(b.api.DeleteWithResult(b.Context(), "billing-runs", b.lease("billing-runs", 1, "w")[0].ReceiptHandle, "1"))
	b.until("/Done.*by hand/s.test($('#schedule-billing').innerText)")

	b.until("!$('#schedule-billing a').click()")
	b.sees("The latest run is done.")
	b.click("Run now", "Run billing")
	b.has("billing-runs", 1, 0)
	b.kill("billing-runs", 1, recordedError(b, "python"))
	b.sees("The latest run is dead.", "JSONDecodeError", "Done by hand")
	axe := b.axe()
	b.examine(axe, "schedule")

	b.until("!$('tbody a').click()")
	b.sees("(char 0) In step charge", "read_reply /srv/shop/orders.py:4")
	b.until("!document.body.innerText.includes('_handler.py')")
	b.click("The whole error")
	b.sees("_handler.py")
	b.examine(axe, "failed run")

	b.must(admin.New(b.api).Register(b.Context(), "auditor", password, "look billing-runs"))
	_, page := b.request(b.plainClient("auditor"), Path+"/schedule?name=billing", "")
	b.check(strings.Contains(page, "Its runs are hidden.") && !strings.Contains(page, "JSONDecodeError"), page)
	settings.Cron, settings.TimeZone = "15 2 * * 1-5", "America/Los_Angeles" // a wide row
	_, err = b.api.CreateSchedule(b.Context(), "billing-on-each-working-day", settings)
	b.must(err)
	b.send("billing-runs", 1, m)
	b.open("/schedules")
	b.examine(axe, "schedules")
}
