//go:build system

package console

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestSystemFormsUndoNoChangeOfOthers(t *testing.T) {
	b := startBrowser(t)
	b.queue("mail", 0)
	update := func(u client.QueueUpdate) {
		_, err := b.api.UpdateQueue(t.Context(), "mail", u)
		b.must(err)
	}
	b.logIn("admin")
	b.open("/queue/settings?name=mail")

	b.fill("delay", "4")
	b.sees("Save 1 change")
	b.fill("delay", "0", "max_attempts", "8")
	b.until(`$('#max_attempts').closest('.changed') && !$('#delay').closest('.changed')`)
	update(client.QueueUpdate{Delay: new(int64(5)), FreshAttempts: new(true), MaxAttempts: new(int64(3))})
	b.until(`$('#delay').value == '5' && $('#fresh_attempts').value == 'true' && $('#max_attempts').value == '8'`)
	b.sees("changed to 3 meanwhile")
	b.click("Save 1 change")
	b.sees("to “3” since you opened this form")
	b.until(`$('#max_attempts').value == '8'`)
	b.check(b.details("mail").MaxAttempts == 3, "the change of the colleague is lost")
	b.click("Save 1 change")
	b.sees("1 setting of mail changed")
	q := b.details("mail")
	b.check(q.MaxAttempts == 8 && q.Delay == 5 && q.FreshAttempts, q)

	_, err := b.api.CreateSchedule(t.Context(), "digest", client.ScheduleSettings{Queue: "mail", Cron: "0 3 1 1 *", Message: client.Message{Body: "x"}})
	b.must(err)
	b.open("/schedule?name=digest")
	b.click("Change times or key")
	b.fill("cron", "0 4 1 1 *", "key", "k")
	_, err = b.api.UpdateSchedule(t.Context(), "digest", client.ScheduleUpdate{Cron: new("0 5 1 1 *"), TimeZone: new("Asia/Tokyo")})
	b.must(err)
	b.click("Save digest")
	b.sees("to “0 5 1 1 *” since you opened this form")
	b.click("Save digest")
	b.sees("digest is changed")
	s, err := b.api.Schedule(t.Context(), "digest")
	b.must(err)
	b.check(s.Cron == "0 4 1 1 *" && s.TimeZone == "Asia/Tokyo" && s.Message.Key == "k", s)
}
