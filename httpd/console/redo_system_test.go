//go:build system

package console

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// dieAfterSteps lets the first ready job of a queue save steps, and die of the step or call cause.
func (b *browser) dieAfterSteps(queue, cause string, steps ...client.StepOutcome) (id string) {
	b.Helper()
	job := b.lease(queue, 1, "shop-1")[0]
	for _, s := range steps {
		b.must(b.api.SaveStep(b.Context(), queue, job.ReceiptHandle, time.Hour, s))
	}
	death := client.ReturnOptions{Error: "failed: " + cause, Dead: true, FailedStep: cause}
	_, err := b.api.Return(b.Context(), queue, client.ByReceipt(job.ReceiptHandle), death)
	b.must(err)
	return job.MessageID
}

func retryOfReplacedJobs(b *browser) {
	b.queue("builds", 0)
	for range 2 {
		b.send("builds", 1, client.Message{Body: "main", Key: "main", IfExists: client.IfExistsReplace})
		b.dieAfterSteps("builds", "compile")
	}
	b.open("/dead-letters?q=queue:builds")
	b.click("Retry 2 messages", "Retry 2 messages")
	b.sees("1 was skipped.", "A retry skips")
	b.has("builds", 1, 1)
}

func redoSteps(b *browser) {
	steps := []client.StepOutcome{{Name: "upload", Error: "disk_full"}, {Name: "notify", Value: "true"}}
	b.queue("albums", 1)
	b.open("/queue/message?name=albums&id=" + b.dieAfterSteps("albums", "upload", steps...))
	b.click("Retry", "Retry 1 message")
	b.sees("Warning.", "--redo")
	b.until("!$('.steps .btn')")
	b.click("Close")
	b.until("!$('[data-stays]')")
	b.dieAfterSteps("albums", "upload")
	b.click("Redo upload", "Redo 1 message")
	b.sees("Retried to repeat upload")
	b.finish("albums", 1, "")

	b.send("albums", 2, client.Message{Body: "album"})
	b.dieAfterSteps("albums", "upload", steps...)
	b.dieAfterSteps("albums", "upload", steps...)
	b.open("/dead-letters?q=queue:albums")
	b.click("Retry 2 messages", "Retry 2 messages")
	b.has("albums", 2, 0)
	b.sees("2 messages have warnings. The first one:", "--redo")
	b.dieAfterSteps("albums", "upload")
	b.dieAfterSteps("albums", "upload", client.StepOutcome{Name: "index"})
	b.open("/dead-letters?q=queue:albums")
	b.click("Redo steps", "Redo 2 messages")
	b.sees("Enter the name of a step or call.")
	b.fill("steps", "upload\nindex\n")
	b.click("Redo 2 messages")
	b.sees("1 was skipped.", "A redo skips")
	b.has("albums", 1, 1)

	b.open("/queue?name=albums&q=dead")
	b.click("Select all on this page", "Redo 1")
	b.fill("steps", "upload")
	b.click("Redo 1 message")
	b.has("albums", 2, 0)
}

func redoChildren(b *browser) {
	b.queue("lost-tickets", 0)
	for name, settings := range map[string]client.QueueSettings{
		"trips": {}, "tickets": {DeadLetterQueue: "lost-tickets"},
	} {
		_, err := b.api.CreateQueue(b.Context(), name, settings)
		b.must(err)
	}
	call := client.JobWait{Kind: client.KindCall, Name: "book", Queue: "tickets", Children: []client.Message{{Body: "a"}}}
	b.send("trips", 1, client.Message{Body: "trip"})
	b.run("trips", call)
	child := b.dieAfterSteps("tickets", "", client.StepOutcome{Name: "reserve"})
	b.open("/queue/message?name=trips&id=" + b.dieAfterSteps("trips", "book", client.StepOutcome{Name: "notify"}))
	b.click("Redo book", "Redo 1 message")
	b.run("trips", call)
	b.sees("Waits for 1 of 1 child.", "1 open")
	b.check(b.dieAfterSteps("tickets", "") == child, "the call has sent another child")
	b.finish("trips", 1, "")
	b.open("/queue/message?name=lost-tickets&id=" + child)
	b.sees("from the call book", "(saved in tickets)")
	b.click("Redo this child", "Redo 1 message")
	b.has("tickets", 1, 0)

	b.queue("tours", 1)
	job := b.lease("tours", 1, "shop-1")[0]
	b.must(b.api.ReportProgress(b.Context(), "tours", job.ReceiptHandle, time.Hour, "booking"))
	_, err := b.api.Return(b.Context(), "tours", client.ByReceipt(job.ReceiptHandle), client.ReturnOptions{Wait: &call})
	b.must(err)
	b.open("/queue?name=tours")
	b.sees("waits for 1 of 1 child: booking")
	b.open("/queue/message?name=tours&id=" + job.MessageID)
	b.sees("Progress booking")
	b.has("tickets", 2, 0)
	b.click("Cancel")
	b.sees("Its children are stopped")
	b.click("Cancel the job")
	b.has("tickets", 1, 0)
}
