//go:build system

package console

import (
	"context"
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

func bulkStop(b *browser) {
	_, err := b.api.CreateQueue(b.Context(), "holidays", client.QueueSettings{KeepFinished: 3_600})
	b.must(err)
	b.queue("cancellations", 0)

	b.send("holidays", 3, client.Message{Body: "Lisbon"})
	var id string
	options := client.WorkerOptions{Concurrency: 1, UntilEmpty: true, OnError: func(error) {}}
	b.must(b.api.Work(b.Context(), "holidays", options, func(ctx context.Context, d client.Delivery) error {
		id = d.MessageID
		undo := client.OnRollback("cancellations", client.Message{Body: "hotel"})
		if _, err := client.Step(ctx, d, "hotel", func(context.Context) (string, error) { return "H-4711", nil }, undo); err != nil {
			return err
		}
		return d.Do(ctx, "flight", func(context.Context) error { return errors.New("airline_down: no response") }, client.Attempts(1))
	}))
	b.has("holidays", 0, 3)
	b.open("/queue/message?name=holidays&id=" + id)
	b.sees("A retry continues the job, and a stop rolls it back.", "Technical")

	b.open("/queue?name=holidays")
	b.click(b.eval("$('tbody .pick input').ariaLabel"))
	b.click("Stop 1")
	b.fill("reason", "withdrawn")
	b.click("Stop 1 message")
	b.sees("1 message is stopped")
	b.has("cancellations", 1, 0)

	b.open("/dead-letters?q=queue:holidays")
	b.click("Stop and roll back", "Stop 2 messages")
	b.sees("2 are stopped.")
	b.has("cancellations", 3, 0)

	b.open(fmt.Sprint("/queue/message?name=cancellations&id=", b.lease("cancellations", 1, "w")[0].MessageID))
	b.sees("It undoes hotel of job", "withdrawn", `"H-4711"`)
	b.click(b.eval("$('.title p a.code').innerText"))
	b.sees("Rolled back by admin: withdrawn")
	b.must(b.api.DeleteQueue(b.Context(), "holidays"))
	b.must(b.api.DeleteQueue(b.Context(), "cancellations"))
}
