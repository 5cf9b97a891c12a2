//go:build system

package console

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestSystemSettingsAndPurgesLoseNothing(t *testing.T) {
	b := startBrowser(t)
	b.queue("reminders", 0)
	b.send("reminders", 3, client.Message{Body: "x", Delay: 72 * time.Hour})
	b.logIn("admin")
	b.open("/queue/settings?name=reminders")

	b.fill("dead_letter_queue", "typo")
	b.press("\r")
	b.sees("There is no queue typo")
	b.until(`(box => box.top >= 0 && box.bottom <= innerHeight)($('#problem').getBoundingClientRect())`)
	b.click("Discard")

	b.fill("max_attempts", "8")
	b.sees("Save 1 change")
	b.click("Pause", "Pause reminders", "Resume", "Resume reminders")
	b.sees("Resumed reminders")
	b.click("Save 1 change")
	b.sees("1 setting of reminders changed")
	b.check(b.details("reminders").MaxAttempts == 8, "the edit is lost")

	b.fill("retention", "60")
	b.press("\r")
	b.sees("would delete waiting messages: up to 3.")
	b.click("Save and delete")
	b.sees("Nothing was changed")
	b.check(b.details("reminders").Retention == 0, "the retention is saved without the number")
	b.fill("delete_up_to", "3")
	b.click("Save and delete")
	b.until(`!$('dialog[open]')`)
	b.check(b.details("reminders").Retention == 60, "the confirmed retention is not saved")

	b.queue("bills", 0)
	b.send("bills", 3, client.Message{Body: "x", Keep: time.Hour})
	b.finish("bills", 3, "")
	b.open("/queue/settings?name=bills")
	b.fill("max_finished", "1")
	b.press("\r")
	b.sees("Delete 2 finished jobs?")
	b.check(b.details("bills").Finished == 3, "jobs are deleted without a confirmation")
	b.click("Save and delete")
	b.sees("1 setting of bills changed", "Finished1")

	b.queue("charges", 0)
	for _, buttons := range [][2]string{{"Purge", "Purge 1 job"}, {"Delete charges", "Delete charges"}} {
		b.send("charges", 1, client.Message{Body: "x", Key: "o-1", IfExists: client.IfExistsOnce})
		b.open("/queue?name=charges")
		b.click("More", buttons[0], buttons[1])
		b.sees("may hold compensations", "Type force")
		b.has("charges", 1, 0)
		b.fill("typed", "force")
		b.click(buttons[1])
		b.until(`!$('dialog[open]')`)
	}
	b.sees("charges is deleted")
}
