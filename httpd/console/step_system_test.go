//go:build system

package console

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// run receives the only ready job of a queue, saves steps, and then lets the job wait. It returns the job as it was delivered.
func (b *browser) run(queue string, wait client.JobWait, steps ...client.StepOutcome) client.Delivery {
	b.Helper()
	b.has(queue, 1, 0)
	job := b.lease(queue, 1, "shop-1")[0]
	for _, s := range steps {
		b.must(b.api.SaveStep(b.Context(), queue, job.ReceiptHandle, time.Hour, s))
	}
	options := client.ReturnOptions{Wait: &wait}
	if wait.Kind != client.KindCall {
		options.Delay = new(3 * day)
	}
	_, err := b.api.Return(b.Context(), queue, client.ByReceipt(job.ReceiptHandle), options)
	b.must(err)
	return job
}

func runWithSteps(b *browser) {
	b.queue("purchases", 0)
	b.queue("stickers", 0)
	b.send("purchases", 1, client.Message{Body: "order 17", Keep: time.Hour})
	id := b.run("purchases", client.JobWait{Kind: client.KindSignal, Name: "approval"}, client.StepOutcome{Name: "charge", Value: `"PAY-1"`}).MessageID
	b.send("purchases", 1, client.Message{Body: "later", Delay: time.Hour})
	b.open("/queue?name=purchases")
	b.filter("waits-for:approval")
	b.sees("1 waits between steps", "1 of 2", "Delayed waits for approval")
	b.eval("$('tbody th a').click()")
	b.click("Open journey")
	b.sees("Waits for approval until", `Step charge by shop-1 "PAY-1"`)
	b.click("Send signal")
	b.fill("value", "{by: ada}")
	b.click("Send the signal")
	b.sees("The value is not valid JSON.")
	b.fill("value", "yes")
	b.click("Send the signal")
	b.sees(`Signal approval by admin "yes"`)

	job := b.run("purchases", client.JobWait{Kind: client.KindCall, Name: "print", Queue: "stickers", Children: []client.Message{{Body: "a"}, {Body: "b"}}})
	b.check(len(job.Steps) == 2 && job.Steps[1].Value == `"yes"`, job.Steps)
	b.finish("stickers", 1, `"label-a"`)
	b.sees("Waits for 1 of 2 children.", "1 done and 1 open", `"label-a"`)
	b.eval("$('.children .open a').click()")
	b.sees("It is a child of job")
	b.eval("$('.title p + p:not(.why) a').click()")
	b.sees("Waits for 1 of 2 children.")
	b.kill("stickers", 1, "no_paper")
	b.sees("1 done and 1 failed", "dead: no_paper")

	b.run("purchases", client.JobWait{Kind: client.KindSleep, Name: "delivery"})
	b.click("Continue now", "Continue now")
	b.sees("Waited delivery for")
	b.run("purchases", client.JobWait{Kind: client.KindSignal, Name: "review"})
	b.click("Time out now", "Time out now")
	b.sees("Timed out review after")
	b.click("Cancel", "Cancel the job")
	b.sees("Cancelled after 1 step.")
	_, value := b.request(b.plainClient("admin"), "/console/body?name=purchases&entry=0&id="+id, "")
	b.check(value == `"PAY-1"`, value)
}

func TestSystemBackKeepsTheChildrenOpen(t *testing.T) {
	b := startBrowser(t)
	b.logIn("admin")
	b.queue("albums", 1)
	b.queue("photos", 0)
	photos := slices.Repeat([]client.Message{{Body: "a"}}, maxUnfolded+1)
	job := b.run("albums", client.JobWait{Kind: client.KindCall, Name: "scale", Queue: "photos", Children: photos})
	b.open("/queue/message?name=albums&id=" + job.MessageID)
	b.click("6 open")
	b.eval("$('.children a').click()")
	b.sees("It is a child of job")
	b.eval("history.back()")
	b.until("$('.children[open]')")
}

// hostileRun adds a job with every kind of entry to another queue. It returns the parameters of its page.
func (b *browser) hostileRun(name, evil string) string {
	queue := "y" + name[1:]
	b.queue(queue, 1)
	job := b.run(queue, client.JobWait{Kind: client.KindCall, Name: evil, Queue: queue, Children: []client.Message{{Body: "a"}}},
		client.StepOutcome{Name: "a" + evil, Value: evil[:maxInlineBytes]}, client.StepOutcome{Name: "b" + evil, Value: strings.Repeat(evil, 30)},
		client.StepOutcome{Name: "c" + evil, Error: evil})
	b.finish(queue, 1, evil)
	_, err := b.api.Signal(b.Context(), queue, client.ByID(job.MessageID), evil, evil)
	b.must(err)
	b.run(queue, client.JobWait{Kind: client.KindSignal, Name: evil})
	return "name=" + queue + "&id=" + job.MessageID
}
