//go:build system

package console

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestSystemLimiterPages(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	b.logIn("admin")
	b.open("/queues")
	b.click("New limiter")
	b.fill("name", "apis.openai")
	b.click("Create the limiter")
	b.sees("Leased in each group")
	b.check(b.eval("!!$('#max_attempts') || !!$('#limited_by')") == "false", "a limiter has settings without an effect")
	b.fill("max_leased", "1")
	b.click("Save 1 change")
	b.sees("1 setting of apis.openai changed")

	b.create("ads.describe", client.QueueSettings{})
	b.create("summarize", client.QueueSettings{})
	b.open("/send?name=apis.openai")
	b.sees("No members")
	b.click("Add a member")
	b.sees("Add ads.describe to apis.openai?")
	b.click("Add the queue")
	b.sees("ads.describe is limited by apis.openai")
	b.open("/queue/settings?name=summarize")
	b.fill("limited_by", "apis.openai")
	b.click("Save 1 change")
	b.sees("It shares the limits of the limiter apis.openai.")

	b.send("ads.describe", 1, client.Message{Body: "a"})
	_, err := b.api.Receive(b.Context(), "ads.describe", client.ReceiveOptions{VisibilityTimeout: new(time.Hour)})
	b.must(err)
	b.send("summarize", 2, client.Message{Body: "b"})
	b.open("/queue?name=summarize")
	b.sees("Waits for limiter", "Its ready jobs wait for the limiter apis.openai.")
	b.examine(b.axe(), "a member")
	b.eval("$('tbody th a').click()")
	b.sees("The queues of the limiter apis.openai have together reached its max_leased.")
	b.click("Open the limiter")
	b.sees("At its limit", "1 leased and 2 ready jobs", "summarize The limiter is at its maximum of leased jobs. 2 0")
	b.examine(b.axe(), "a limiter")

	b.click("Delete the limiter", "Delete apis.openai")
	b.sees("queues still use it (2)")
	_, err = b.api.UpdateQueue(b.Context(), "apis.openai", client.QueueUpdate{Paused: new(true)})
	b.must(err)
	b.open("/queues?view=paused")
	b.sees("apis.openaiPaused")
	b.open("/queue?name=summarize")
	b.click("Pause", "Pause summarize")
	b.sees("Paused summarize")
	b.click("Resume", "Resume summarize")
	b.sees("Resumed summarize, but its limiter apis.openai is still paused")

	b.must(b.api.DeleteQueue(b.Context(), "ads.describe"))
	b.must(b.api.DeleteQueue(b.Context(), "summarize"))
	b.open("/queues?view=limiters")
	b.click("apis.openai", "Delete the limiter", "Delete apis.openai")
	b.sees("apis.openai is deleted")
}
