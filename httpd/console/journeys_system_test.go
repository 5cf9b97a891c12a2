//go:build system

package console

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/fastqueue/fastqueue/client"
)

// TestSystemJourneys uses the console in Chromium. Each journey continues where the one before has ended.
func TestSystemJourneys(t *testing.T) {
	shared := startBrowser(t)
	for _, j := range journeys {
		if !t.Run(j.name, func(t *testing.T) {
			b := *shared
			b.TB = t
			j.walk(&b)
		}) {
			return
		}
	}
}

var journeys = []struct {
	name string
	walk func(b *browser)
}{
	{"a browser is led to the login", func(b *browser) {
		b.do(chromedp.Navigate(b.address))
		b.sees("Username", "FastQueue cluster")
	}},
	{"wrong password", func(b *browser) {
		b.fill("username", "admin", "password", "wrong")
		b.click("Show")
		b.until("$('#password').type == 'text'")
		b.press("\t", "\r")
		b.until("$('.problem')?.checkVisibility()")
	}},
	{"the login leads to the wanted page", func(b *browser) {
		b.open("/schedules")
		b.fill("username", "admin", "password", password)
		b.press("\r")
		b.sees("No schedules yet")
	}},
	{"every node knows the login", func(b *browser) {
		b.do(chromedp.Navigate(b.cluster.Nodes[2].URL()))
		b.sees("Healthy. 3 of 3 nodes up. You can lose 1.", "No queues yet")
	}},
	{"create a queue after a typo", func(b *browser) {
		b.open("")
		b.click("Create a queue")
		b.fill("name", "my orders")
		b.click("Create the queue")
		b.sees("Nothing was changed.")
		b.fill("name", "orders")
		b.click("Create the queue")
		b.sees("orders is created", "No messages")
	}},
	{"a live update keeps the focus and typed text", func(b *browser) {
		b.fill("q", "half a wo")
		b.send("orders", 1, client.Message{Body: "first order"})
		b.sees("first order")
		b.until("document.activeElement.value == 'half a wo'")
	}},
	{"pause live updates", func(b *browser) {
		b.click("Live")
		b.sees("Paused")
	}},
	{"find out why jobs fail", func(b *browser) {
		b.queue("payments", 23)
		b.kill("payments", 3, "timeout_of_bank: closed")
		b.kill("payments", 20, "timeout: POST /v2/captures answered 504")
		b.open("")
		b.sees("payments has 23 dead letters", "The error is timeout: POST /v2/captures answered 504 in 20 of 23")
		b.click("Review 23 messages")
		b.sees("20 have the same error", "answered 504", "group lumen-lamps")
	}},
	{"the journey of a failed job", func(b *browser) {
		b.eval("$('.brief a').click()")
		b.sees("Dead after 1 attempt. timeout", "by admin", "received by worker-1", "12345678901234567890")
	}},
	{"retry five first", func(b *browser) {
		b.open("/dead-letters")
		b.click("Retry 20 messages", "Retry 5 of 20")
		b.sees("5 are ready again. Finished. So far, 0 have failed again, and 5 have not finished yet.")
		b.has("payments", 5, 18)
	}},
	{"retry all with one error, and follow the task", func(b *browser) {
		b.click("Retry 15 messages", "Retry 15 messages") // the button, then the choice
		b.until("$('[name=confirmed]').innerText == 'Retry 15 messages'")
		b.eval("$('[name=confirmed]').click()")
		b.sees("15 are ready again. Finished")
		b.has("payments", 20, 3)
	}},
	{"sum up dead letters by group", func(b *browser) {
		b.eval("$('select').focus()")
		b.press("g")
		b.sees("3 have the same group")
	}},
	{"a delete takes no more than its dialog has said", func(b *browser) {
		b.open("/dead-letters")
		b.click("Delete 3 messages")
		b.sees("Only those with the error “timeout_of_bank: closed”")
		b.kill("payments", 2, "timeout_of_bank: closed")
		b.click("Delete 3 messages")
		b.sees("3 are deleted. Finished")
		b.has("payments", 18, 2)
	}},
	{"filter by the life line", func(b *browser) {
		b.open("/queue?name=payments")
		b.eval("$('.life .dead a').click()")
		b.sees("2 of 20")
	}},
	{"save a view", func(b *browser) {
		b.click("Save view", "Remove: state dead")
		b.sees("20 of 20")
		b.click("state dead")
		b.sees("2 of 20")
	}},
	{"a filter without a match, and a wrong one", func(b *browser) {
		b.filter("group:nobody")
		b.click("Clear the filter")
		b.filter("ready, group:lumen-lamps")
		b.sees("18 of 20")
		b.filter("attempts:many")
		b.sees("like this: attempts:2")
	}},
	{"look at a message with the keyboard", func(b *browser) {
		b.open("/queue?name=orders")
		b.press("j", "\r")
		b.sees("Looking does not count", "Attempts 0 of 5")
		b.press(kb.Escape)
		b.until("!$('.peek')")
		b.has("orders", 1, 0)
	}},
	{"delete a selection with the keyboard", func(b *browser) {
		b.press("x", "\t", "\t", "\t", "\t", "\t", "\r")
		b.sees("Delete 1 message from orders?")
		b.press("\t", "\r")
		b.has("orders", 0, 0)
	}},
	{"move a selection", func(b *browser) {
		b.open("/queue?name=payments&q=ready")
		b.press("j", "x", "j", "x")
		b.click("Move 2")
		b.fill("to", "orders")
		b.click("Move 2 messages")
		b.has("orders", 2, 0)
	}},
	{"pages of messages", func(b *browser) {
		b.queue("bulk", 500)
		b.open("/queue?name=bulk")
		top := b.eval("$('tbody tr').id")
		b.click("Next page")
		b.until("$('tbody tr').id != %q", top)
		b.eval("setTimeout(() => history.back())")
		b.until("$('tbody tr').id == %q", top)
	}},
	{"pause and cancel a task", func(b *browser) {
		b.kill("bulk", 500, "down")
		b.open("/queue?name=bulk")
		b.click("Select all on this page", "Select all 500", "Retry failed", "Retry 500 messages")
		b.fill("rate", "1")
		b.press("\r")
		b.click("Pause the bulk operation", "Pause the bulk operation")
		b.sees("Resume the bulk operation")
		b.click("Cancel the rest", "Cancel the bulk operation")
		b.sees("Cancelled")
	}},
	{"a purge wants its number", func(b *browser) {
		b.click("More", "Purge 500")
		b.fill("typed", "50")
		b.click("Purge 500")
		b.sees("Type 500 to confirm.")
		q := b.details("bulk")
		b.check(q.Ready+q.Dead == 500, q)
		b.fill("typed", "500")
		b.click("Purge 500")
		b.has("bulk", 0, 0)
	}},
	{"keep a queue, then delete it", func(b *browser) {
		b.click("More", "Delete bulk", "Keep it", "More", "Delete bulk", "Delete bulk")
		b.sees("2 queues.")
	}},
	{"pause a queue", func(b *browser) {
		b.click("orders", "Pause", "The same as a command")
		b.sees("fastqueue queue pause orders", `{"paused":true}`)
		b.click("Pause orders")
		b.sees("Resume")
		b.check(b.details("orders").Paused, "not paused")
	}},
	{"resume selected queues", func(b *browser) {
		b.open("/queues")
		b.click("Paused", "Select orders", "Resume 1", "Resume orders")
		b.sees("Nothing matches")
		b.check(!b.details("orders").Paused, "still paused")
	}},
	{"sort and filter queues", func(b *browser) {
		b.open("/queues")
		b.click("Ready", "Compact rows")
		b.until("$('[aria-sort]').innerText == 'Ready' && $('tbody tr').offsetHeight < 36")
		b.click("Compact rows")
		b.filter("ord")
		b.until("$('tbody').rows.length == 1")
	}},
	{"pin a queue", func(b *browser) {
		b.click("orders", "More", "Pin to")
		b.sees("Pinned orders")
	}},
	{"a wrong setting", func(b *browser) {
		b.click("Settings")
		b.fill("max_attempts", "-1")
		b.sees("A whole number from 0 to 1000.")
	}},
	{"change a setting without undoing that of another user", func(b *browser) {
		_, err := b.api.UpdateQueue(b.Context(), "orders", client.QueueUpdate{RetryDelay: new(int64(7))})
		b.must(err)
		b.fill("max_attempts", "8")
		b.sees("was 5", "--max-attempts 8")
		b.click("Save 1 change")
		b.sees("Nothing yet.")
		q := b.details("orders")
		b.check(q.MaxAttempts == 8 && q.RetryDelay == 7, q)
	}},
	{"the cursor of the charts", func(b *browser) {
		b.click("Metrics", "6 h")
		b.until("$('.plot').dataset.minutes == 360")
		b.do(chromedp.MouseEvent("mouseMoved", 400, 340))
		b.until("$$('.cursor').length == 6")
		b.do(chromedp.MouseEvent("mouseMoved", 0, 0))
	}},
	{"groups", func(b *browser) {
		b.click("Groups")
		b.sees("lumen-lamps has 100 % of the ready messages")
	}},
	{"take the messages of a worker back", func(b *browser) {
		b.lease("orders", 2, "stuck-7")
		b.eval("$('.tabs a[href*=workers]').click()") // the navigation has a link with the same name
		b.click("Return 2 messages", "Return 2 messages")
		b.has("orders", 2, 0)
	}},
	{"workers connect and leave", connectedWorkers},
	{"send a message and follow it", func(b *browser) {
		b.queue("emails", 0)
		b.open("/send")
		b.fill("queue", "emails", "body", `{"to":"ada"}`)
		b.click("Format", "Add an attribute")
		b.fill("attribute", "type", "value", "welcome")
		b.do(chromedp.KeyEvent("\r", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
		b.sees("Sent from here Ready")
		got := b.lease("emails", 2, "w")
		b.check(len(got) == 1 && got[0].Body == "{\n  \"to\": \"ada\"\n}" && got[0].Attributes["type"].StringValue == "welcome", got)
		b.sees("Sent from here Leased")
	}},
	{"a template", func(b *browser) {
		b.click("Save as template")
		b.open("/send")
		b.click("emails {", "Send 1 message to emails")
		b.has("emails", 1, 0)
	}},
	{"send several", func(b *browser) {
		b.open("/send?name=emails")
		b.fill("body", "again", "times", "3")
		b.click("Send 3 messages")
		b.has("emails", 4, 0)
	}},
	{"search for a message by its ID", func(b *browser) {
		id := b.kill("emails", 1, "bounced")
		b.open("")
		b.press("/")
		b.filter(id)
		b.sees("Dead after 1 attempt. bounced")
	}},
	{"retry and delete one message", func(b *browser) {
		b.click("Retry", "Retry 1 message")
		b.has("emails", 4, 0)
		b.click("Delete 1 message", "Delete 1 message")
		b.sees("The message has left emails.")
	}},
	{"keys open pages", func(b *browser) {
		b.press("?")
		b.sees("Next and previous row")
		b.press(kb.Escape, "g", "t")
		b.sees("No schedules yet")
	}},
	{"add a schedule", func(b *browser) {
		b.click("New schedule")
		b.fill("name", "digest", "cron", "15 2 29 2 *", "zone", "Europe/Berln", "queue", "emails")
		b.click("Create the schedule")
		b.sees("Nothing was changed.")
		b.fill("zone", "Europe/Berlin")
		b.click("Create the schedule")
		b.sees("1 schedule.")
	}},
	{"run, pause and change a schedule", func(b *browser) {
		b.click("Run now", "Run digest", "More for digest", "Pause", "Pause digest", "More for digest", "Change times or key")
		b.fill("cron", "15 2 * * 1")
		b.click("Save digest")
		b.sees("Paused", "Every Monday at 02:15 Europe/Berlin")
		b.has("emails", 4, 0)
	}},
	{"create, renew and revoke a key", func(b *browser) {
		b.click("Access", "New key")
		b.fill("name", "mailer", "can", "receive emails", "days", "3")
		b.click("Create the key", "Copy")
		api, err := b.cluster.NewClient(client.Config{URLs: []string{b.address}, APIKey: b.eval(`$('#secret').innerText.match(/fqk_\S+/)`), RetryTimeout: patience})
		b.must(err)
		_, err = api.Queue(b.Context(), "emails")
		b.must(err)
		b.click("Close")
		b.sees("1 key expires soon")
		b.click("Renew", "Renew mailer", "More for mailer", "Revoke mailer", "Revoke mailer")
		b.sees("No API keys yet", "revoked a key")
		_, err = api.Queue(b.Context(), "emails")
		b.check(err != nil, "the key still works")
	}},
	{"create a user and ask who can", func(b *browser) {
		b.click("New user")
		b.fill("name", "ada", "password", "another password", "can", "look orders")
		b.click("Create the user", "More for ada", "Reset the password")
		b.fill("password", password)
		b.click("Reset the password")
		b.until("!$('#action')")
		b.open("/access?right=look&on=orders")
		b.sees("ada and admin")
	}},
	{"a user with fewer rights", fewerRights},
	{"log out", func(b *browser) {
		b.click("Log out")
		b.sees("Username")
		b.open("")
		b.sees("Username")
		b.logIn("admin")
	}},
	{"the theme stays", func(b *browser) {
		b.click("Switch between")
		b.open("/cluster")
		b.until("root.dataset.theme == 'dark'")
	}},
	{"the menu on a phone", func(b *browser) {
		b.do(chromedp.EmulateViewport(400, 800))
		b.click("Menu", "Queues")
		b.sees("3 queues.")
		b.do(chromedp.EmulateViewport(1440, 900))
	}},
	{"add a node", func(b *browser) {
		b.click("Cluster", "Add a node", "Create a join token")
		b.sees("FASTQUEUE_JOIN_TOKEN=", b.cluster.Nodes[1].Peer)
	}},
	{"keep a job, and see its progress and result", keptJob},
	{"list finished jobs", finishedJobs},
	{"a job moves to its dead-letter queue", movedJob},
	{"find the failed shipment of an order", failedShipment},
	{"from a customer to a job and its logs", customerAndLogs},
	{"replace a running job", replacedJob},
	{"follow a job with steps, and end its waits", runWithSteps},
	{"redo steps after a retry with a warning", redoSteps},
	{"redo a call and a child", redoChildren},
	{"a retry says why it skips a replaced job", retryOfReplacedJobs},
	{"stop a job, and redo a timeout", stopAndRedo},
	{"rollbacks: held, blocked, forced and dropped", rollbacks},
	{"a technical failure holds jobs, and a bulk stop rolls them back", bulkStop},
	{"a retry and a cancel keep signals", keptSignals},
	{"sends as signals, and notices of deaths", signalsAndNotices},
	{"a schedule with IfExists", uniqueSchedule},
	{"the runs of a schedule, and the error of one", runsOfASchedule},
	{"a topic with subscribers", topicWithSubscribers},
	{"delete the messages of a time range", deleteInATimeRange},
	{"a queue waits for a rate", queuesAtTheirRate},
	{"a process is one worker", workerProcesses},
	{"follow and seal a set", sealedSet},
	{"a set cannot send its message", stuckSet},
	{"only a manager cancels the jobs of a set", cancelledSet},
	{"cookies and forms without the script", plainRequests},
	{"hostile texts on accessible pages", hostilePages},
	{"a node dies", func(b *browser) {
		b.open("/cluster")
		b.eval("getSelection().selectAllChildren($('tbody'))") // holds the page
		b.must(b.cluster.Nodes[0].Kill())
		b.sees("Working. 2 of 3 nodes up.")
		b.eval("getSelection().empty()")
		b.do(chromedp.MouseEvent("mouseMoved", 700, 450))
		b.until("isPointing && $('table:hover')")
		b.sees("Working. 2 of 3 nodes up. You can lose none.", "Down")
		b.open("/queue/workers?name=orders")
		b.sees("n0 does not respond, so its workers are missing.")
		b.open("/cluster")
	}},
	{"the quorum is lost", func(b *browser) {
		b.must(b.cluster.Nodes[2].Kill())
		b.sees("Stopped. 1 of 3 nodes up, 2 are needed.", "accepts no changes")
	}},
	{"the connection is lost", func(b *browser) {
		b.must(b.cluster.Nodes[1].Kill())
		b.sees("Reconnecting. This page is")
	}},
	{"the nodes come back", func(b *browser) {
		for _, n := range b.cluster.Nodes {
			b.must(n.Start())
		}
		b.sees("Healthy. 3 of 3 nodes up.")
		b.until("$('#offline').hidden && $('.nodes .works')")
	}},
}
