//go:build system

package console

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// askForLoan restarts once, asks for a decision, and dies after a step if none comes.
func askForLoan(ctx context.Context, d client.Delivery) error {
	if d.Body == "draft" {
		return d.Restart(ctx, "loan")
	}
	err := d.Do(ctx, "ask", func(context.Context) error {
		d.Send("loan-mails", client.Message{Body: "please approve"})
		return nil
	})
	if err == nil {
		_, _, err = client.WaitAny[string](ctx, d, []string{"approve", "reject"}, day)
	}
	if client.IsFailure(err) {
		if err := d.Do(ctx, "apologize", func(context.Context) error { return nil }); err != nil {
			return err
		}
	}
	return err
}

func stopAndRedo(b *browser) {
	b.queue("loans", 0)
	b.queue("loan-mails", 0)
	work := func() {
		b.has("loans", 1, 0)
		b.must(b.api.Work(b.Context(), "loans", client.WorkerOptions{UntilEmpty: true}, askForLoan))
	}
	sent, err := b.api.Send(b.Context(), "loans", client.Message{Body: "draft", Keep: time.Hour})
	b.must(err)
	work()
	b.open("/queue/message?name=loans&id=" + sent.MessageID)
	b.sees("Waits for approve or reject until", "1 time by its handler", "ask (sent 1 job) by", "Jobs that wait for reject")
	b.click("Time out now")
	b.sees("Let approve or reject time out now?")
	b.click("Time out now")
	work()
	b.click("Redo approve", "Redo 1 message")
	work()
	b.sees("Retried to repeat approve", "Waits for approve or reject until")

	b.click("Stop")
	b.fill("reason", "<b>withdrawn")
	b.click("Stop the job")
	b.sees("Stop requested by admin: <b>withdrawn. The handler can now clean up.", "Stopped at approve by admin")
	work()
	b.sees("Cancelled after 2 steps", "Stopped at approve by admin")
}

func signalsAndNotices(b *browser) {
	b.queue("trolleys", 0)
	b.queue("trolley-alerts", 0)
	b.open("/queue/settings?name=trolleys")
	b.fill("on_dead", "trolley-alerts")
	b.sees("Jobs that are dead already send no notice.")
	b.click("Save 1 change")
	b.sees("1 setting of trolleys changed")
	b.must(b.api.DeleteQueue(b.Context(), "trolley-alerts"))
	b.send("trolleys", 1, client.Message{Body: "lamp", Key: "ada"})
	id := b.kill("trolleys", 1, "no_price")
	b.open("/queue/settings?name=trolleys")
	b.sees("1 notice waits, because trolley-alerts is full or missing.")
	b.until("$('#on_dead').value == 'trolley-alerts'")

	b.open("/send?name=trolleys")
	b.until("($('#if_exists').value = 'signal') == $('#if_exists').value")
	b.fill("body", "chair", "key", "ada")
	b.click("Send 1 message")
	b.sees("1 as a signal for the job with this key")
	b.open("/queue/message?name=trolleys&id=" + id)
	b.sees("message (unread) from a send by admin")
	b.click("Stop", "Stop the job")
	b.sees("Stop requested by admin. The job has died, so it keeps the stop for its retry.")

	m := client.Message{Body: "offer", Key: "ada", IfExists: client.IfExistsSignal}
	_, err := b.api.CreateSchedule(b.Context(), "offers", client.ScheduleSettings{Cron: "@yearly", Queue: "trolleys", Message: m})
	b.must(err)
	b.open("/schedules")
	b.until("!$('#schedule-offers .btn').click()")
	b.sees("It sends its message to trolleys now.")
	b.click("Run")
	b.sees("offers has run")
	b.must(b.api.DeleteSchedule(b.Context(), "offers"))
	b.must(b.api.DeleteQueue(b.Context(), "trolleys"))
}
