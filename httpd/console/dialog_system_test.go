//go:build system

package console

import (
	"fmt"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
)

// dialogJourneys check that an action does what its button and its dialog say.
var dialogJourneys = []struct {
	name string
	walk func(*operators)
}{
	{"a retry takes only failures", func(w *operators) {
		w.running()
		w.open(w.journey())
		w.until("$('[value^=return]') && !$('[value^=retry], .title .first')")
		w.order(3 * day)
		w.open(w.journey())
		w.until("$('[value^=start]') && !$('[value^=retry], .title .first')")
		for _, clicks := range [][]string{{selectAll}, {selectAll, "Select all 4"}} {
			w.dead()
			w.open(w.list())
			w.click(append(clicks, "Retry failed", "Retry 1 message")...)
			w.has(w.orders, 1, 0)
			q := w.details(w.orders)
			w.check(q.Delayed == 1 && q.Leased > 0, q)
			w.lease(w.orders, 1, "shop-1")
		}
	}},
	{"a reminder comes due before a delete", func(w *operators) {
		w.order(3 * day)
		w.send(w.orders, 3, client.Message{Body: "spam"})
		w.open(w.list() + "&q=ready")
		w.click(selectAll, "Select all 3", "Delete 3")
		w.sees("Delete 3 messages")
		_, err := w.api.Return(w.Context(), w.orders, client.ByID(w.id), client.ReturnOptions{Delay: new(time.Second)})
		w.must(err)
		w.has(w.orders, 4, 0)
		w.confirm()
		w.sees("3 are deleted. Finished")
		left := w.lease(w.orders, 4, "shop-1")
		w.check(len(left) == 1 && left[0].MessageID == w.id, left)
	}},
	{"all means the list that was shown", func(w *operators) {
		w.send(w.orders, 3, client.Message{Body: "order"})
		repaired := w.kill(w.orders, 3, "down")
		w.open(w.list())
		w.click(selectAll, "Select all 3")
		_, err := w.api.Return(w.Context(), w.orders, client.ByID(repaired), client.ReturnOptions{})
		w.must(err)
		w.lease(w.orders, 1, "shop-1")
		w.order(0)
		w.click("Delete 3")
		w.sees("Delete 2 messages", "1 job of your list has changed")
		w.confirm()
		w.sees("2 are deleted. Finished")
		w.has(w.orders, 1, 0)
		w.check(w.details(w.orders).Leased == 1, "the running job is deleted")
	}},
	{"all finished jobs are those that were shown", func(w *operators) {
		w.done()
		w.open(w.list() + "&q=finished")
		w.click("Live")
		w.done()
		w.click("Delete jobs", "Delete 1 message")
		w.open("/queue/message?name=" + w.orders + "&id=" + w.id)
		w.sees("Done after 1 attempt")
		w.open(w.list())
		w.sees("1 is deleted. Finished", "1 finished job is kept")
	}},
	{"a cause is not its longer namesakes", func(w *operators) {
		for reason, n := range map[string]int{"timeout": 3, "timeout_db: pool exhausted": 2, "timeout while charging": 1} {
			w.send(w.orders, n, client.Message{Body: "order"})
			w.kill(w.orders, n, reason)
		}
		w.open(w.causes())
		w.send(w.orders, 5, client.Message{Body: "order"})
		w.kill(w.orders, 5, "timeout_db: pool exhausted")
		w.sees("7 have the same error")
		w.click("Delete 3 messages", "Delete 3 messages")
		w.sees("3 are deleted. Finished")
		w.has(w.orders, 0, 8)
	}},
	{"a signal with another name", func(w *operators) {
		w.order(0)
		w.run(w.orders, client.JobWait{Kind: client.KindSignal, Name: "approval", OtherNames: []string{"refusal"}})
		w.open(w.journey())
		w.click("Send signal", "Another name")
		w.fill("name", "Approval")
		w.sees("and not for Approval", "Type send to confirm")
		w.fill("typed", "send")
		w.confirm()
		w.sees("Approval (unread) by admin", "Waits for approval or refusal")
		w.click("Send signal", "Another name")
		w.fill("name", "approval ")
		w.confirm()
		w.run(w.orders, client.JobWait{Kind: client.KindSignal, Name: "review", OtherNames: []string{"refusal"}})
		w.open(w.journey())
		w.click("Send signal", "refusal", "Send the signal")
		w.sees("Signal refusal by admin")
		w.has(w.orders, 1, 0)
	}},
	{"the response to a send is lost", func(w *operators) {
		_, err := w.api.UpdateQueue(w.Context(), w.orders, client.QueueUpdate{Delay: new(int64(900))})
		w.must(err)
		w.open("/send?name=" + w.orders)
		w.click("Send 1 message")
		w.sees("The body must be")
		w.fill("body", "order", "delay", "now")
		w.loseAResponse()
		w.click("Send 1 message")
		w.sees("It may have worked")
		w.click("Send 1 message")
		w.sees("1 message sent")
		w.has(w.orders, 1, 0)
		w.click("Send 1 message") // on purpose
		w.has(w.orders, 2, 0)
	}},
	{"the response to an edit is lost", func(w *operators) {
		w.dead()
		w.open(w.journey())
		w.click("Edit and retry")
		w.fill("body", `{"zip":1}`)
		w.eval("clearTimeout(typing)")
		w.loseAResponse()
		w.confirm()
		w.until(`$('#action').innerText.includes('It may have worked') && $('#action textarea').value == '{"zip":1}'`)
		w.confirm()
		w.sees("Now it is ready.")
	}},
	{"a trial fails into its backoff", func(w *operators) {
		w.send(w.orders, 12, client.Message{Body: "order"})
		w.kill(w.orders, 12, "down: still")
		_, err := w.api.UpdateQueue(w.Context(), w.orders, client.QueueUpdate{MaxAttempts: new(int64(5)), RetryDelay: new(int64(600))})
		w.must(err)
		w.open(w.causes())
		w.click("Retry 12 messages", "Retry 5 of 12")
		w.sees("So far, 0 have failed again, and 5 have not finished yet.")
		w.finish(w.orders, 1, "")
		w.kill(w.orders, 4, "down: still")
		w.sees("So far, 4 have failed again.")
		w.click("Retry 7 messages")
		w.sees("Retry 5 of 7")
	}},
	{"erase a kept job", func(w *operators) {
		_, err := w.api.UpdateQueue(w.Context(), w.orders, client.QueueUpdate{KeepFinished: new(int64(3_600))})
		w.must(err)
		w.order(0)
		w.open(w.journey())
		w.click("Delete 1 message")
		w.sees("a deleted job stays as cancelled, with its body")
		w.click("Delete 1 message")
		w.sees("Cancelled")
		w.open(w.list() + "&q=finished&q=zip")
		w.click("Delete jobs")
		w.sees("This erases the bodies")
		w.confirm()
		w.sees("1 is deleted. Finished")
		w.open(w.journey())
		w.sees("The message has left")
	}},
	{"erase one finished job", func(w *operators) {
		w.done()
		w.done()
		w.open(w.journey())
		w.click("Delete", "Delete 1 message")
		w.sees("The message has left")
		w.open(w.list() + "&q=finished")
		w.click(selectAll, "Delete 1", "Delete 1 message")
		w.sees("No finished jobs")
	}},
	{"retry a dead letter", func(w *operators) {
		letters := w.orders + ".failed"
		w.queue(letters, 0)
		_, err := w.api.UpdateQueue(w.Context(), w.orders, client.QueueUpdate{DeadLetterQueue: &letters})
		w.must(err)
		w.order(0)
		w.open("/queue/message?name=" + letters + "&id=" + w.kill(w.orders, 1, "down"))
		w.click("Retry")
		w.sees(fmt.Sprintf("Retry 1 message in %s?", w.orders))
		w.confirm()
		w.sees("in " + w.orders + ", sent")
		w.has(w.orders, 1, 0)
	}},
	{"a dead child leads to its parent", func(w *operators) {
		parts := w.orders + ".parts"
		w.queue(parts, 0)
		w.order(0)
		w.run(w.orders, client.JobWait{Kind: client.KindCall, Name: "pack", Queue: parts, Children: []client.Message{{Body: "a"}}})
		w.open("/queue/message?name=" + parts + "&id=" + w.kill(parts, 1, "down"))
		w.until("$('.title .first').innerText == 'Open its parent' && !$('[value^=retry], [value^=edit]')")
		w.click("Open its parent")
		w.sees("1 failed")
	}},
	{"return the jobs of a worker on a phone", func(w *operators) {
		w.send(w.orders, 8, client.Message{Body: "order"})
		w.lease(w.orders, 8, "gone-1")
		w.do(chromedp.EmulateViewport(400, 800))
		defer w.do(chromedp.EmulateViewport(1440, 900))
		w.open(w.workers())
		w.click("Return 8 messages", "Return 8 messages")
		w.has(w.orders, 8, 0)
	}},
	{"a key leads to the buttons of a selection", func(w *operators) {
		w.send(w.orders, pageRows, client.Message{Body: "order"})
		w.open(w.list())
		w.press("j", "x", "b", "\t", "\r")
		w.sees("Move 1 message")
	}},
}

// loseAResponse lets the next confirmation reach the node, and drops its response.
func (b *browser) loseAResponse() {
	b.eval(`(real => window.fetch = async (url, options) => {
		const response = await real(url, options)
		if (!options.body?.has('confirmed')) return response
		window.fetch = real
		throw new TypeError('Failed to fetch')
	})(fetch.bind(window))`)
}
