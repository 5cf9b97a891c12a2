//go:build system

package console

import (
	"encoding/json/v2"
	"net/http"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// progress reports the progress of a job that the test has leased.
func (b *browser) progress(queue string, d client.Delivery, text string) {
	b.Helper()
	body, err := json.Marshal(object{"Action": "ChangeMessageVisibility", "ReceiptHandle": d.ReceiptHandle, "VisibilityTimeout": 3_600, "Progress": text})
	b.must(err)
	got, response := b.request(http.DefaultClient, "/v1/queue/"+queue, string(body), "Authorization", "Bearer "+b.cluster.Token(), "Content-Type", "application/json")
	b.check(got.StatusCode/100 == 2, response)
}

func (b *browser) set(name, queue string) {
	b.Helper()
	_, err := b.api.CreateSet(b.Context(), name, client.SetSettings{Queue: queue, Message: &client.Message{Body: "end of " + name}})
	b.must(err)
}

func (b *browser) finish(queue string, n int, result string) {
	b.Helper()
	for _, d := range b.lease(queue, n, "worker-2") {
		b.must(b.api.DeleteWithResult(b.Context(), queue, d.ReceiptHandle, result))
	}
}

func keptJob(b *browser) {
	b.queue("resize", 0)
	b.open("/send?name=resize")
	b.fill("body", `{"image":"a.png"}`, "keep", "2h")
	b.sees("--keep 7200")
	b.click("Send 1 message")
	b.sees("Sent from here Ready")
	job := b.lease("resize", 1, "resizer-1")[0]
	b.progress("resize", job, "3 of 8 sizes")
	b.open("/queue?name=resize")
	b.sees("Leased 3 of 8 sizes")
	b.open("/queue/message?name=resize&id=" + job.MessageID)
	b.sees("Progress 3 of 8 sizes")
	b.must(b.api.DeleteWithResult(b.Context(), "resize", job.ReceiptHandle, `{"url":"/img/a-640.png","sizes":8}`))
	b.sees("Done after 1 attempt.", "kept until", "received by resizer-1", `"url": "/img/a-640.png"`)
	b.until("!$('[value^=retry], #progress')")
	b.open("/search?q=" + job.MessageID)
	b.sees("in resize done")
}

func finishedJobs(b *browser) {
	b.open("/queue/settings?name=resize")
	b.fill("keep_finished", "1d")
	b.click("Save 1 change")
	b.sees("Nothing yet.")
	b.send("resize", 3, client.Message{Body: `{"image":"b.png"}`})
	long := strings.Repeat("r", maxShownBytes+1)
	b.finish("resize", 1, long)
	id := b.kill("resize", 1, "bad_format: not a PNG")
	b.click("Messages")
	b.sees("Last error", "bad_format", "2 of 2")
	b.must(b.api.Cancel(b.Context(), "resize", client.ByID(id)))
	b.click("Finished")
	b.sees("3 of 3 finished", "Cancelled", "bad_format", "/img/a-640.png")
	b.filter("done")
	b.sees("2 of 3 finished")
	b.eval("document.activeElement.blur()")
	b.press("j", "\r")
	b.sees("Kept until", "Download the whole result")
	b.until("!$('[value^=retry]')")
	b.check(b.eval("(await fetch($('.peek [data-file]').href)).text()") == long, "the download is not the result")
}

func movedJob(b *browser) {
	b.queue("resize.failed", 0)
	_, err := b.api.UpdateQueue(b.Context(), "resize", client.QueueUpdate{DeadLetterQueue: new("resize.failed")})
	b.must(err)
	id := b.kill("resize", 1, "too_large: 80 MB")
	b.open("/queue?name=resize&id=" + id)
	b.sees("The job has moved to resize.failed.")
	b.open("/queue/message?name=resize&id=" + id)
	b.sees("has left resize and is dead", "too_large 80 MB")
	b.click("Open it in resize.failed")
	b.sees("Died in resize")
}

func sealedSet(b *browser) {
	b.press("g", "e")
	b.sees("No sets")
	b.queue("rows", 0)
	b.queue("imports", 0)
	b.set("import-17", "imports")
	b.send("rows", 10, client.Message{Body: "row", Set: "import-17", Keep: time.Hour})
	b.finish("rows", 6, "")
	b.kill("rows", 1, "bad_row")
	b.sees("1 set. 1 is running.", "7 of 10")
	b.until("Math.round(10 * $('.parts .done').offsetWidth / $('.parts').offsetWidth) == 6")
	b.click("import-17")
	b.sees("Done 6 Dead 1 Cancelled 0 Expired 0 Open 3")
	b.click("Review 1 dead letter")
	b.sees("bad_row")
	b.until("!$('main').innerText.includes('timeout_of_bank')")
	b.open("/set?name=import-17")
	b.click("Seal", "Seal import-17")
	b.sees("import-17 is sealed")
	b.finish("rows", 3, "")
	b.sees("10 of 10 jobs have ended.", "The set has sent the message")
	b.eval("$('main a.code').click()")
	b.sees("end of import-17", `"done":9,"dead":1`)
}

func stuckSet(b *browser) {
	b.queue("reports", 0)
	b.set("report-4", "reports")
	b.must(b.api.DeleteQueue(b.Context(), "reports"))
	_, err := b.api.SealSet(b.Context(), "report-4")
	b.must(err)
	b.open("/sets")
	b.sees("1 set cannot send its message.")
	b.click("report-4")
	b.sees("The set needs the queue reports")
	b.click("Delete the set", "Delete report-4")
	b.sees("report-4 is deleted", "1 set.")
	b.open("/set?name=report-4")
	b.sees("There is no set with this name.")
}

func cancelledSet(b *browser) {
	b.set("import-18", "imports")
	b.send("rows", 4, client.Message{Body: "row", Set: "import-18"})
	const cancel = "do=cancel-set&set=import-18&confirmed=yes"
	ada := b.plainClient("ada")
	_, page := b.request(ada, "/console/sets", "")
	b.check(strings.Contains(page, "No sets"), page)
	b.request(b.plainClient("admin"), Path, "do=user-rights&name=ada&can=send+imports&confirmed=yes")
	ada = b.plainClient("ada")
	_, page = b.request(ada, "/console/set?name=import-18", "")
	b.check(strings.Contains(page, `set=import-18" >Seal`) && strings.Contains(page, `Ask admin.">Delete and cancel 4 jobs`), page)
	got, page := b.request(ada, "/console/set?name=import-18", cancel)
	b.check(got.StatusCode == http.StatusForbidden, page)
	b.has("rows", 4, 1)
	b.open("/set?name=import-18")
	b.click("Delete and cancel 4 jobs", "Delete and cancel 4 jobs")
	b.sees("import-18 is deleted", "4 are deleted. Finished")
	b.has("rows", 0, 1)
}
