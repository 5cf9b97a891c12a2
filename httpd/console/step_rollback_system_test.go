//go:build system

package console

import (
	"context"
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func rollbacks(b *browser) {
	_, err := b.api.CreateQueue(b.Context(), "checkouts", client.QueueSettings{})
	b.must(err)
	b.queue("repayments", 0)
	carrier := errors.New("the carrier does not answer")
	handler := func(ctx context.Context, d client.Delivery) error {
		refund := client.OnRollback("repayments", client.Message{Body: `{"payment":"` + d.MessageID + `"}`})
		err := d.Do(ctx, "charge", func(context.Context) error { return nil }, refund)
		if err == nil && d.Body != "piano" { // a piano waits before its commit
			err = d.Do(ctx, "ship", func(context.Context) error { return carrier }, client.Commit(), client.Attempts(1))
		}
		if err == nil {
			_, err = client.WaitFor[bool](ctx, d, "approval", day)
		}
		return err
	}
	work := func() {
		b.has("checkouts", 1, 0)
		b.must(b.api.Work(b.Context(), "checkouts", client.WorkerOptions{UntilEmpty: true}, handler))
	}
	order := func(item string) {
		sent, err := b.api.Send(b.Context(), "checkouts", client.Message{Body: item, Keep: time.Hour})
		b.must(err)
		work()
		b.open("/queue/message?name=checkouts&id=" + sent.MessageID)
	}

	order("piano")
	b.sees("It holds 1 compensation until its commit.", "held back for repayments")
	b.must(b.api.DeleteQueue(b.Context(), "repayments"))
	b.click("Stop")
	b.fill("reason", "withdrawn")
	b.click("Stop the job")
	b.sees("The rollback is blocked.", "rollback_blocked")
	b.queue("repayments", 0)
	b.click("Stop", "Stop the job")
	b.sees("Rolled back by admin: withdrawn")
	b.has("repayments", 1, 0)
	b.click("job ")
	b.sees("in repayments, sent", `"payment"`)

	order("piano")
	b.click("Cancel")
	b.sees("This drops 1 compensation for good")
	b.fill("typed", "force")
	b.click("Cancel without a rollback")
	b.sees("has dropped 1 compensation")

	order("lamp")
	b.sees("Dead during its commit.", "the carrier does not answer")
	b.until("!$('.steps .btn')")
	b.click("Force a rollback")
	b.sees(`The commit "ship" may have taken effect.`)
	b.fill("typed", "force")
	b.click("Roll back")
	b.sees("Rolled back by admin.", "No effect")
	b.has("repayments", 2, 0)

	order("lamp")
	b.click("Retry")
	b.sees(`The commit "ship" runs again`)
	b.click("Retry 1 message")
	carrier = nil
	work()
	b.sees("Waits for approval", `It has committed with "ship"`, "never sent to repayments")
	b.click("Stop", "Stop the job")
	b.sees("Warning. The job is not rolled back")
	work()

	carrier = client.GiveUp(errors.New("no such address"))
	order("lamp")
	b.sees("Rolled back by", "no such address")
	b.has("repayments", 3, 0)
	b.must(b.api.DeleteQueue(b.Context(), "checkouts"))
	b.must(b.api.DeleteQueue(b.Context(), "repayments"))
}

func keptSignals(b *browser) {
	b.queue("baskets", 0)
	var id string
	for _, body := range []string{`"lamp"`, `"chair"`, `"desk"`, `"sofa"`} {
		b.send("baskets", 1, client.Message{Body: body, Key: "ada", IfExists: client.IfExistsSignal})
	}
	dieOfASignal := func() {
		b.has("baskets", 1, 0)
		o := client.WorkerOptions{UntilEmpty: true}
		b.must(b.api.Work(b.Context(), "baskets", o, func(ctx context.Context, d client.Delivery) error {
			id = d.MessageID
			_, err := client.WaitFor[int](ctx, d, "message", day)
			return err
		}))
		b.open("/queue/message?name=baskets&id=" + id)
	}
	dieOfASignal()
	b.click("Retry", "Retry 1 message")
	dieOfASignal()
	b.click("Retry", "Keep it in any case")
	b.click("Retry 1 message")
	dieOfASignal()
	b.click("Cancel", "Keep them, and start", "Cancel the job")
	dieOfASignal()
	b.until(`$('aside[aria-label=Content]').innerText.includes('chair')`) // no retry has dropped a signal
	b.click("Cancel", "Cancel the job")
	b.sees("Warning. The cancel or stop has dropped confirmed sends")
	b.must(b.api.DeleteQueue(b.Context(), "baskets"))
}
